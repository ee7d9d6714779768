import path from 'node:path';
import { maskConfigSecrets } from '../../../core/flannel/compare-config.ts';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import { tryReadSiteFile } from '../../../io/files/read-site-file.ts';
import { canPrompt, type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle, escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { backUpSiteFile, siteFileExists, writeSiteFile } from '../files/new-site-file.ts';
import { DEFAULT_SITE_FILE_NAME, reviewNewSiteFile } from '../output/new-site-file.ts';
import type { NewSite } from '../pure/new-site.ts';
import type { InitOptions } from '../pure/options.ts';
import { rejectPlaceholderFlags } from '../pure/questions/placeholders.ts';
import type { Question } from '../pure/questions/question.ts';
import { renderSiteFile } from '../pure/render-site.ts';
import type { SiteDraft } from '../pure/site-draft.ts';
import { addBigipsInteractively } from './add.ts';
import type { WizardContext } from './context.ts';
import { CHANGE_A_VALUE } from './interview.ts';
import { continueWithNewSite } from './next-step.ts';
import { offerToExtendSite } from './open-site.ts';
import { askForSite } from './script.ts';

const GENERATED_FILE = { fileName: DEFAULT_SITE_FILE_NAME, isGenerated: true };

/** Runs `init`: writes a new site file, or adds BIG-IPs to an existing one if the user chooses to. */
export async function runWizard(flags: InitOptions, context: WizardContext): Promise<ExitCode> {
  const { runtime, providers, optionNames } = context;
  rejectPlaceholderFlags(flags, optionNames);

  const { file = DEFAULT_SITE_FILE_NAME } = flags;
  const isInteractive = canPrompt(runtime) && !flags.yes;
  const fileExists = file !== '-' && siteFileExists(file, runtime.cwd);
  if (fileExists && !isInteractive && !flags.force) {
    throw new CliError(`${file} already exists and was not changed.`, {
      fix: 'Pass --force to replace it, or choose another file with --file.',
    });
  }

  const opened = isInteractive ? await offerToExtendSite(flags, runtime, providers) : null;
  if (opened !== null) return addBigipsInteractively(opened, flags, context);

  const isStdout = file === '-';
  const sitePath = path.resolve(runtime.cwd, isStdout ? DEFAULT_SITE_FILE_NAME : file);
  const needsConfirmation = isInteractive && !isStdout;
  const confirm = (site: NewSite) =>
    needsConfirmation ? buildConfirmation(site, file, fileExists, runtime) : null;
  const site = await askForSite(flags, sitePath, isInteractive, context, confirm);

  const text = renderSiteFile(site.draft, site.notes);
  const findings = reviewNewSiteFile(text, site, file, runtime, GENERATED_FILE);
  // If the user was asked to confirm the file, that prompt has already shown the errors and warnings.
  if (!needsConfirmation) runtime.stderr.write(findings.text);
  if (!findings.isValid && !isInteractive && !flags.fromLive) {
    throw new CliError('The resulting site file would be invalid. Nothing was written.', {
      exit: EXIT.invalid,
    });
  }

  if (isStdout) {
    runtime.stdout.write(text);
    return EXIT.done;
  }
  await saveSite(site, file, fileExists, runtime);
  return findings.isValid ? continueWithNewSite(site.draft, file, flags, context) : EXIT.done;
}

function maskDraftSecrets(draft: SiteDraft): SiteDraft {
  return { ...draft, network: maskConfigSecrets(draft.network) as SiteDraft['network'] };
}

/** Builds the final question, which shows the new site file and asks whether to write it. */
function buildConfirmation(
  site: NewSite,
  file: string,
  fileExists: boolean,
  runtime: Runtime,
): Question {
  const draft = maskDraftSecrets(site.draft);
  const oldSite = fileExists ? tryReadSiteFile(file, runtime.cwd) : null;
  const droppedBigips = (oldSite?.bigips ?? [])
    .map(({ name }) => name)
    .filter((name) => !draft.bigips.some((bigip) => bigip.name === name))
    .join(', ');

  const { bold } = detectStyle(runtime.stderr, runtime.env).colour;
  const text = renderSiteFile(draft, site.notes);
  const findings = reviewNewSiteFile(text, site, file, runtime, GENERATED_FILE);
  return {
    id: 'write',
    message: `${fileExists ? 'Replace' : 'Write'} ${file}?`,
    preview: `\n${bold(escapeUnprintable(file))}\n${text}\n${findings.text}`,
    ...(droppedBigips && {
      warning: `The new file omits ${droppedBigips}, which the current ${file} declares. Copy the missing entries from the old file, or add the new BIG-IP to the old file instead.`,
    }),
    initial: findings.isValid ? 'yes' : CHANGE_A_VALUE.value,
    choices: [
      { value: 'yes', name: fileExists ? 'Yes, and keep a backup of the old file' : 'Yes' },
      CHANGE_A_VALUE,
    ],
  };
}

async function saveSite(
  { draft, notes }: NewSite,
  file: string,
  replace: boolean,
  { cwd, stdout }: Runtime,
): Promise<void> {
  const hasSecret = JSON.stringify(maskDraftSecrets(draft)) !== JSON.stringify(draft);
  const backupFile = replace ? backUpSiteFile(file, cwd) : null;
  await writeSiteFile(file, cwd, renderSiteFile(draft, notes), { secret: hasSecret, replace });

  const secretNote = hasSecret ? ' (readable only by its owner, because it contains a secret)' : '';
  writeLine(stdout, escapeUnprintable(`Wrote ${file}${secretNote}`));
  if (backupFile !== null)
    writeLine(stdout, escapeUnprintable(`Saved the old file as ${backupFile}`));
}
