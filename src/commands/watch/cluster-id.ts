import { checkClusterId } from '../../core/leases/cluster-id.ts';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import type { Finding } from '../../core/model/finding.ts';
import { getKubernetesProvider } from '../../engine/providers.ts';
import type { Condition } from './log.ts';
import type { Reconciler, WatchSession } from './session.ts';
import { SLICE_READ_PATIENCE_MS } from './timing.ts';

export type ClusterIdContext = Pick<
  WatchSession,
  'lastRelistAt' | 'metrics' | 'observed' | 'updateObserved' | 'waitForRead' | 'watched'
>;

/** Reads the ID of the Kubernetes cluster if the site file has one. After a failure, the last known ID remains. etcd's ID comes with its keys. */
export async function refreshClusterId(session: ClusterIdContext): Promise<void> {
  const { site, access } = session.watched;
  if (site.clusterId === undefined || !storesSubnetsInKubernetes(site)) return;
  const kubernetes = getKubernetesProvider(access);
  if (kubernetes === null || session.observed.nodes.state !== 'read') return;

  const result = await session.waitForRead(kubernetes.readClusterId(), SLICE_READ_PATIENCE_MS);
  const kubernetesClusterId = result?.kubernetesClusterId;
  if (kubernetesClusterId && kubernetesClusterId !== session.observed.kubernetesClusterId)
    session.updateObserved({ kubernetesClusterId });
}

/** Warns while the cluster's ID differs from the site file. The ID is read again after each list of the Nodes, which may come from another cluster. */
export function createClusterIdReporter(session: ClusterIdContext): Reconciler {
  let checkedRelistAt: number | null = null;
  return {
    async runRound() {
      if (session.observed.nodes.state === 'read' && checkedRelistAt !== session.lastRelistAt) {
        checkedRelistAt = session.lastRelistAt;
        await refreshClusterId(session);
      }
      const mismatches = checkClusterId(session.watched.site, session.observed);
      session.metrics.hasOtherClusterId.set(mismatches.length);
      return { conditions: mismatches.map(describeMismatch), isDone: true };
    },
  };
}

function describeMismatch({ rule, message, fix }: Finding): Condition {
  return {
    about: 'cluster ID',
    message: 'The cluster ID differs from the site file',
    reason: message,
    fix,
    level: 'warn',
    isHarmless: true,
    logFields: { rule },
  };
}
