import type { KubeSubnetManager } from '../../../core/flannel/annotations.ts';
import { getKnownEtcdLeases, type ObservedState } from '../../../core/model/state.ts';
import { getKubernetesProvider, type ProviderSet } from '../../../engine/providers.ts';
import { isEtcdUsedByNodes } from '../pure/lease-store.ts';
import type { PartialAddRequest } from '../pure/request.ts';

/** Looks for flannel's DaemonSet if etcd does not show that nodes use it. */
export async function findDaemonSetIfNeeded(
  given: PartialAddRequest,
  { etcd, nodes }: ObservedState,
  { access }: ProviderSet,
): Promise<KubeSubnetManager | null> {
  if (nodes.state !== 'read') return null;
  const leases = getKnownEtcdLeases(etcd);
  if (isEtcdUsedByNodes(leases, nodes.value, given)) return null;
  return (await getKubernetesProvider(access)?.findKubeSubnetManager()) ?? null;
}
