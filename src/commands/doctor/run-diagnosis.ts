import { parseBundledSiteDraft } from '../../engine/connect/site-file.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import { loadProbeContext, parseCheckFilter } from './connect.ts';
import { readSupportBundle } from './files/support-bundle.ts';
import type { DiagnosisFlags } from './options.ts';
import { diagnoseLive } from './probes/collect.ts';
import { diagnoseSupportBundle } from './pure/bundle/diagnose-bundle.ts';
import { selectsOnlyCisChecks } from './pure/check-selection.ts';
import type { Diagnosis } from './pure/diagnose.ts';

/**
 * Runs the checks on a support bundle, on the BIG-IPs in `--bigip`, on the systems in the site file, or on CIS alone.
 *
 * @param timeLimitMs how long to repeat the checks while any of them fails
 */
export async function runDiagnosis(
  flags: DiagnosisFlags & { readonly from?: string | undefined },
  context: CommandContext,
  timeLimitMs = 0,
): Promise<Diagnosis> {
  if (flags.from !== undefined) return diagnoseBundleFile(flags.from, flags.only, context);
  if (flags.bigip !== undefined) {
    const { diagnoseExistingSetup } = await import('./existing-setup.ts');
    return (await diagnoseExistingSetup(flags, context, timeLimitMs)).diagnosis;
  }

  const siteFile = flags.file ?? findDefaultSiteFile(context.runtime.cwd);
  if (siteFile === null && selectsOnlyCisChecks(flags.only)) {
    const { diagnoseCisWithoutSite } = await import('./cis-only.ts');
    return diagnoseCisWithoutSite(flags, context, timeLimitMs);
  }
  return diagnoseLive(flags, await loadProbeContext(flags, context), { limit: timeLimitMs });
}

async function diagnoseBundleFile(
  archive: string,
  only: string | undefined,
  { runtime, formatCommand }: CommandContext,
): Promise<Diagnosis> {
  const bundle = await readSupportBundle(archive, runtime.cwd);
  const draft = await parseBundledSiteDraft(bundle.site, archive);
  const filter = parseCheckFilter(only, draft.site);
  return diagnoseSupportBundle(archive, bundle, draft, filter, formatCommand);
}
