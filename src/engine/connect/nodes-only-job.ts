import { type Advice, advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import { planAnnotationsWithoutSite } from '../../core/plan/nodes/annotations.ts';
import { adviseOnNewAnnotations } from '../../core/plan/nodes/cis-restart.ts';
import { describePrecautions } from '../../core/plan/precautions.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import type { Job } from '../job.ts';
import { NO_PROVIDERS, openForReading, type ProviderAccess } from '../providers.ts';
import { openNodesForAnnotations } from './nodes.ts';
import { type ConnectionFlags, resolveEtcdAccess } from './providers.ts';

/**
 * Prepares the job for `--only nodes` without a site file, which derives the annotations of all
 * Nodes from the leases in etcd.
 *
 * @returns null if there is a site file, or if `--only` selects anything else
 */
export async function prepareNodesOnlyJob(
  flags: ConnectionFlags & { readonly file?: string | undefined },
  runtime: Runtime,
): Promise<{ readonly access: ProviderAccess; readonly job: Job } | null> {
  const hasSiteFile = flags.file !== undefined || findDefaultSiteFile(runtime.cwd) !== null;
  if (hasSiteFile || flags.only !== 'nodes') return null;

  const nodes = openNodesForAnnotations(flags, null, 'write', runtime);
  const etcd = openForReading(new EtcdProvider(await resolveEtcdAccess(flags, null, runtime)));
  return {
    access: {
      ...NO_PROVIDERS,
      etcd,
      nodes,
      getLeaseSource: () => 'etcd',
      leftoverLeaseCheck: { site: null },
    },
    job: {
      siteName: null,
      summaryVerb: 'Applied',
      noChangesMessage: 'The annotations of the Nodes that have a lease in etcd are up to date.',
      plan: planAnnotationsWithoutSite,
      adviseOnWrites: (report) => adviseOnNewAnnotations(report, null),
      describePrecautions: (report) => describePrecautions(report, null),
    },
  };
}

/** Offers `--only nodes` to a run that has no site file. The list is empty without `--kubeconfig`, which that job needs. */
export function offerNodesOnlyJob(
  command: 'apply' | 'diff',
  { kubeconfig }: ConnectionFlags,
): Advice[] {
  if (!kubeconfig) return [];
  const verb = command === 'apply' ? 'update' : 'check';
  const nodesOnly = onOwnLine(citeCommand(command, '--only nodes'));
  return [advise`To ${verb} the Node annotations without a site file, run:${nodesOnly}`];
}
