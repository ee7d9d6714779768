import type { ExitCode } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/finding.ts';
import { isRemoval } from '../../core/plan/cut-off/named-deletions.ts';
import { planAnnotationsRemovalByNodeName } from '../../core/plan/nodes/remove-annotations.ts';
import { checkForKubeSubnetManager } from '../../core/plan/nodes/subnet-manager.ts';
import type { Site } from '../../core/site/site.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { NO_PROVIDERS, type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import { withEtcd } from '../../engine/with-etcd.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import type { EtcdProviderOptions } from '../../providers/etcd/provider.ts';
import { truncatedList } from '../../util/wording.ts';

interface AnnotationAccess {
  readonly nodes: ProviderAccess['nodes'];
  /**
   * Returns the settings for connecting to etcd. It is called only if flannel might store its leases in the Node annotations. If
   * etcd has the leases, the annotations are safe to remove.
   */
  readonly openEtcd: () => Promise<EtcdProviderOptions>;
}

/** Removes flannel's annotations from the named Nodes, or from all Nodes if `names` is empty. */
export async function removeAnnotations(
  names: readonly string[],
  site: Site | null,
  access: AnnotationAccess,
  { options, runtime, formatRollback }: JobContext,
): Promise<ExitCode> {
  const subnetManagerFinding = await detectLeasesInAnnotations(access, site, runtime);
  const job: Job = {
    getDesiredState: () => site,
    siteName: site?.name ?? null,
    summaryVerb: 'Removed',
    commandName: 'remove',
    formatRollback,
    isDeletedByName: isRemoval,
    noChangesMessage:
      names.length === 0
        ? 'No Node has flannel annotations.'
        : `There are no flannel annotations on ${truncatedList(names)}.`,
    plan: (observed) =>
      planAnnotationsRemovalByNodeName(names, observed, site, subnetManagerFinding),
  };
  return withProviders({ ...NO_PROVIDERS, nodes: access.nodes }, runtime, (providers) =>
    executeJob(job, providers, options),
  );
}

/**
 * Returns a finding if flannel may store its leases in the Node annotations, so that removing them would break the cluster. If
 * the annotations look as if flanneld wrote them, etcd is checked too: node leases there prove that they are safe to remove.
 */
async function detectLeasesInAnnotations(
  { nodes, openEtcd }: AnnotationAccess,
  site: Site | null,
  runtime: Runtime,
): Promise<Finding | null> {
  const bigips = site?.bigips ?? [];
  const observed = await withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) =>
    providers.read(),
  );
  const kubeNodes = observed.nodes.state === 'read' ? observed.nodes.value : [];
  if (checkForKubeSubnetManager(null, kubeNodes, bigips) === null) return null;

  const access = await openEtcd();
  const { etcd } = await withEtcd(access, runtime, (providers) => providers.read());
  const leases = etcd.state === 'read' ? etcd.value.keys.leases : null;
  return checkForKubeSubnetManager(leases, kubeNodes, bigips);
}
