import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import type { Advice } from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import { hasClusterWithoutSite, isRunningInPod } from '../../engine/connect/nodes.ts';
import {
  loadOptionalSiteWithFindings,
  parseBundledSite,
  type SiteWithFindings,
} from '../../engine/connect/site-file.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import { openProbeContext, parseCheckFilter } from './connect.ts';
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
): Promise<Diagnosis<Advice>> {
  if (flags.from !== undefined) return diagnoseBundleFile(flags.from, flags, context);
  if (flags.bigip !== undefined) {
    const { diagnoseExistingSetup } = await import('./existing-setup.ts');
    return (await diagnoseExistingSetup(flags, context, timeLimitMs)).diagnosis;
  }

  const loaded = await loadOptionalSiteWithFindings(flags, context.runtime);
  if (selectsOnlyCisChecks(flags.only) && usesClusterOfKubectl(flags, loaded, context)) {
    const { diagnoseCisWithoutSite } = await import('./cis-only.ts');
    return diagnoseCisWithoutSite(flags, context, { timeLimitMs });
  }
  if (flags.namespace !== undefined) {
    throw usageError(
      '--namespace works only without a BIG-IP, whose pools belong to all namespaces.',
      'Use it with `doctor --only cis` or `doctor trace`, in a folder without a site file.',
    );
  }
  return diagnoseLive(flags, await openProbeContext(flags, loaded, context), {
    limit: timeLimitMs,
  });
}

export function hasSiteFile({ file }: DiagnosisFlags, { runtime }: CommandContext): boolean {
  return (file ?? findDefaultSiteFile(runtime.cwd)) !== null;
}

/** If neither the site file nor a flag names a cluster, kubectl's may not be the site's. It is then checked without the BIG-IPs. */
function usesClusterOfKubectl(
  flags: DiagnosisFlags,
  loaded: SiteWithFindings | null,
  { runtime }: CommandContext,
): boolean {
  if (loaded === null) return true;

  const { kubeconfig, context: kubeContext, nodeList } = loaded.site.kubernetes;
  const runsInSiteCluster = storesSubnetsInKubernetes(loaded.site) && isRunningInPod(runtime);
  const namesCluster = flags.kubeconfig || kubeconfig || kubeContext || nodeList;
  return !namesCluster && !runsInSiteCluster && hasClusterWithoutSite(flags, runtime);
}

async function diagnoseBundleFile(
  archive: string,
  { only, ignore }: DiagnosisFlags,
  { runtime }: CommandContext,
): Promise<Diagnosis<Advice>> {
  const bundle = await readSupportBundle(archive, runtime.cwd);
  const isGenerated = bundle.derivation !== undefined;
  const siteFile = await parseBundledSite(bundle.site, archive, { isGenerated });
  const filter = parseCheckFilter(only, siteFile.site);
  return diagnoseSupportBundle(archive, bundle, { ...siteFile, ignoredNames: ignore }, filter);
}
