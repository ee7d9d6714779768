import type { KubeSubnetManager } from '../../../core/flannel/annotations.ts';
import type { ObservedState } from '../../../core/model/state.ts';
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
  const leases = etcd.state === 'read' ? etcd.value.keys.leases : [];
  if (isEtcdUsedByNodes(leases, nodes.value, given)) return null;
  return (await getKubernetesProvider(access)?.findKubeSubnetManager()) ?? null;
}
