import path from 'node:path';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import { citePipedTmshDiff } from '../../../core/plan/bigip/tmsh-list-command.ts';
import type { BigIp } from '../../../core/site/site.ts';
import { canPrompt } from '../../../io/output/runtime.ts';
import { askConfirmation } from '../../../io/output/terminal/ask.ts';
import { suggestDiff } from '../output/new-site-file.ts';
import type { InitOptions } from '../pure/options.ts';
import { type SiteDraft, validateDraft } from '../pure/site-draft.ts';
import type { WizardContext } from './context.ts';

/** Offers `apply` for a valid new site file, or suggests `diff` if the run is not interactive. */
export async function continueWithNewSite(
  draft: SiteDraft,
  file: string,
  flags: InitOptions,
  context: WizardContext,
): Promise<ExitCode> {
  const { runtime, providers } = context;
  const { etcd, kubernetes } = draft;
  const site = validateDraft(draft).parsedSite;
  // `apply` can do nothing for BIG-IPs with static routes and no management URL.
  const isManual = ({ mode, management }: BigIp) => mode === 'static-routes' && !management;
  if (site && site.bigips.length > 0 && site.bigips.every(isManual)) {
    for (const bigip of site.bigips) suggestDiff(file, runtime, citePipedTmshDiff(bigip, site));
    return EXIT.done;
  }
  if (flags.yes || !canPrompt(runtime)) {
    suggestDiff(file, runtime);
    return EXIT.done;
  }

  // `apply` rejects `--node-list` if the leases are in etcd.
  const target = kubernetes ? { file } : { file, nodeList: undefined };
  if (!providers.hasEtcdSetting('endpoints', flags, runtime)) return offerApply(target, context);

  // The flag or variable would override the site file in `apply`, although the user may have corrected the endpoints at a prompt.
  const siteFolder = path.resolve(runtime.cwd, path.dirname(file));
  const endpoints = etcd.endpoints?.map((url) => resolveFileEndpoint(url, siteFolder)).join(',');
  return offerApply({ ...target, endpoints }, context);
}

/** Makes the path of a `file:` endpoint absolute, because a flag is not relative to the site file's folder. */
function resolveFileEndpoint(endpoint: string, siteFolder: string): string {
  const [, storePath] = /^file:([^~].*)/.exec(endpoint) ?? [];
  return storePath === undefined ? endpoint : `file:${path.resolve(siteFolder, storePath)}`;
}

/**
 * Asks whether to continue with `apply`, after an interactive run has written a valid site file.
 *
 * @returns the exit status of `apply`, or 0 if the user declines
 */
export async function offerApply(
  target: Pick<InitOptions, 'endpoints' | 'nodeList'> & { readonly file: string },
  { runtime, runApply }: WizardContext,
): Promise<ExitCode> {
  const message = 'Continue with apply? It shows the plan, and asks before it changes anything.';
  const isAccepted = await askConfirmation(runtime, message, 'Run apply.').catch((error) => {
    if (!(error instanceof CliError) || error.exit !== EXIT.interrupted) throw error;
    const interruption = `Interrupted at the prompt. ${target.file} was written, but not applied.`;
    throw new CliError(interruption, { exit: error.exit });
  });
  if (isAccepted) return runApply(target);

  suggestDiff(target.file, runtime);
  return EXIT.done;
}
