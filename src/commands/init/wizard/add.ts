import path from 'node:path';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import { formatListItemLines } from '../../../core/site/snippets.ts';
import { replaceFileIfUnchanged } from '../../../io/files/replace-file.ts';
import { formatUnifiedDiff } from '../../../io/output/formats/unified-diff.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle, escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { reviewNewSiteFile } from '../output/new-site-file.ts';
import { addBigipsToSiteText } from '../pure/add-bigips.ts';
import type { NewSite } from '../pure/new-site.ts';
import type { InitOptions } from '../pure/options.ts';
import type { Question } from '../pure/questions/question.ts';
import type { WizardContext } from './context.ts';
import { CHANGE_A_VALUE } from './interview.ts';
import { offerApply } from './next-step.ts';
import type { OpenedSite } from './open-site.ts';
import { askForSite } from './script.ts';

/** Prompts for additional BIG-IPs, and adds them to an existing site file after confirmation. */
export async function addBigipsInteractively(
  opened: OpenedSite,
  flags: InitOptions,
  context: WizardContext,
): Promise<ExitCode> {
  const { runtime } = context;
  const { file, text } = opened;
  const sitePath = path.resolve(runtime.cwd, file);
  const confirm = (site: NewSite) => buildConfirmation(site, opened, runtime);
  const site = await askForSite(flags, sitePath, true, context, confirm, opened);

  const newText = renderExtendedFile(site, opened);
  await runtime.whileWriting(() => replaceFileIfUnchanged(file, runtime.cwd, text, newText));
  writeLine(runtime.stdout, escapeUnprintable(`Wrote ${file}`));
  const { isValid } = reviewNewSiteFile(newText, site, file, runtime);
  return isValid ? offerApply({ file }, context) : EXIT.done;
}

/** Builds the final question, which shows the diff of the site file and asks whether to write it. */
function buildConfirmation(site: NewSite, opened: OpenedSite, runtime: Runtime): Question {
  const { file, text } = opened;
  const newText = renderExtendedFile(site, opened);
  const findings = reviewNewSiteFile(newText, site, file, runtime);
  const diff = formatUnifiedDiff(file, text, newText, detectStyle(runtime.stderr, runtime.env));
  return {
    id: 'write',
    message: `Write these changes to ${file}?`,
    preview: `\n${diff}\n${findings.text}`,
    initial: findings.isValid ? 'yes' : CHANGE_A_VALUE.value,
    choices: [{ value: 'yes', name: 'Yes' }, CHANGE_A_VALUE],
  };
}

function renderExtendedFile({ draft }: NewSite, { file, text, facts }: OpenedSite): string {
  const newText = addBigipsToSiteText(text, file, draft);
  if (newText !== null) return newText;

  const newLines = draft.bigips.slice(facts.existing.bigips.length).flatMap(formatListItemLines);
  throw new CliError(`Cannot edit ${file} automatically because of its formatting.`, {
    fix: `Exclude any BIG-IP subnet from flannel's allocation range, and add these lines under bigips:\n${newLines.map((line) => `  ${line}`).join('\n')}`,
  });
}
