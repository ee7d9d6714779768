import { checkClusterId } from '../../core/cluster/cluster-id.ts';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { getKubernetesProvider } from '../../engine/providers.ts';
import { describeAsWarning } from './log.ts';
import type { Reconciler, WatchSession } from './session.ts';
import { SLICE_READ_PATIENCE_MS } from './timing.ts';

export type ClusterIdContext = Pick<
  WatchSession,
  'observed' | 'updateObserved' | 'waitForRead' | 'watched'
>;

/** Reads the ID of the Kubernetes cluster if the site file has one. Returns undefined after a failure. etcd's ID comes with its keys. */
export async function readClusterId(session: ClusterIdContext): Promise<string | undefined> {
  const { site, access } = session.watched;
  if (site.clusterId === undefined || !storesSubnetsInKubernetes(site)) return undefined;
  const kubernetes = getKubernetesProvider(access);
  if (kubernetes === null) return undefined;

  const result = await session.waitForRead(kubernetes.readClusterId(), SLICE_READ_PATIENCE_MS);
  return result?.kubernetesClusterId;
}

/** Adds the result of `readClusterId` to the observed state. After a failure, the last known ID remains. */
export function publishClusterId(
  session: ClusterIdContext,
  kubernetesClusterId: string | undefined,
): void {
  if (kubernetesClusterId && kubernetesClusterId !== session.observed.kubernetesClusterId)
    session.updateObserved({ kubernetesClusterId });
}

/** Warns while the cluster's ID differs from the site file. */
export function createClusterIdReporter(
  session: Pick<WatchSession, 'metrics' | 'observed' | 'watched'>,
): Reconciler {
  return {
    async runRound() {
      const mismatches = checkClusterId(session.watched.site, session.observed);
      session.metrics.hasOtherClusterId.set(mismatches.length);
      const conditions = mismatches.map((finding) =>
        describeAsWarning('cluster ID', 'The cluster ID differs from the site file', finding),
      );
      return { conditions, isDone: true };
    },
  };
}
