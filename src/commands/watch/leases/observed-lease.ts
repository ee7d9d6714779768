// Finds the values of a BIG-IP's lease in the observed state. With leases in Kubernetes, the lease is the BIG-IP's Node.

import { PUBLIC_IP } from '../../../core/flannel/annotations.ts';
import { isReadableLeaseValue, type LeaseValue } from '../../../core/flannel/lease.ts';
import { findBigipForLease, hasReservationKey } from '../../../core/leases/bigip-lease.ts';
import { parseFlannelAnnotations } from '../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import {
  type AddressHistory,
  readLeaseHistory,
  readNodeHistory,
} from '../../../core/leases/replaced-addresses.ts';
import {
  getKnownEtcdLeases,
  getKnownNodes,
  type ObservedState,
} from '../../../core/model/state.ts';
import { formatLeasePublicIP } from '../../../core/plan/nodes/match-nodes.ts';
import { findBigipNode } from '../../../core/site/allocated-subnet.ts';
import type { Site, TunnelBigIp } from '../../../core/site/site.ts';

/** Returns the current and the replaced addresses of a BIG-IP's lease or Node. */
export function readAddressHistory(
  bigip: TunnelBigIp,
  site: Site,
  { etcd, nodes }: ObservedState,
): AddressHistory {
  if (storesSubnetsInKubernetes(site)) {
    return readNodeHistory(findBigipNode(bigip, getKnownNodes(nodes))?.annotations ?? null);
  }
  const leases = getKnownEtcdLeases(etcd);
  return readLeaseHistory(leases.find((lease) => hasReservationKey(lease, bigip))?.stored.value);
}

/** Returns null if a node has taken the lease, which then has that node's IP. */
export function findLeaseIP(
  bigip: TunnelBigIp,
  site: Site,
  { etcd, nodes }: ObservedState,
): string | null {
  if (storesSubnetsInKubernetes(site))
    return findBigipNode(bigip, getKnownNodes(nodes))?.annotations[PUBLIC_IP] ?? null;

  const leases = getKnownEtcdLeases(etcd);
  const lease = leases.find((candidate) => findBigipForLease(candidate, [bigip]));
  return lease ? formatLeasePublicIP(lease) : null;
}

export function findLeaseValue(
  bigip: TunnelBigIp,
  site: Site,
  { etcd, nodes }: ObservedState,
): LeaseValue | null {
  const leases = getKnownEtcdLeases(etcd);
  const node = storesSubnetsInKubernetes(site) && findBigipNode(bigip, getKnownNodes(nodes));
  const value = node
    ? parseFlannelAnnotations(node)
    : leases.find((lease) => hasReservationKey(lease, bigip))?.value;
  return value !== undefined && isReadableLeaseValue(value) ? value : null;
}
