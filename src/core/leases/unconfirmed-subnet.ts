// A site file can ignore the rule that the allocation range excludes the BIG-IPs' subnets, as after `add --keep-range`. A BIG-IP's subnet
// may then be one that flannel has allocated to a node. Such a subnet is "unconfirmed" until etcd or the BIG-IP shows that the BIG-IP uses it.

import { isNodeLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';
import { isAddressInSubnet } from '../model/bigip/addresses.ts';
import { listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { hasReservationKey, isBigipLease } from './bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from './leases.ts';
import { listSubnetsInAllocationRange } from './unmanaged-config.ts';

/**
 * Returns whether the site's allocation range includes a BIG-IP's subnet, and the BIG-IP is known to have neither the lease nor a tunnel
 * self IP in that subnet. A lease that `watch` saw earlier counts too.
 */
export function isSubnetUnconfirmed(
  bigip: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): boolean {
  const { etcd, watchHistory } = observed;
  if (etcd.state !== 'read' || storesSubnetsInKubernetes(site)) return false;
  if (listSubnetsInAllocationRange(bigip, site.network.config).length === 0) return false;

  const lastLease = watchHistory?.lastLeases?.get(bigip.name);
  const knownLeases = [...etcd.value.keys.leases, ...(lastLease ? [lastLease] : [])];
  if (knownLeases.some((lease) => isBigipLease(lease, bigip))) return false;

  const device = getObservedDevice(observed, bigip.name);
  const selfIps = device ? listTunnelSelfIps(device) : [];
  return !selfIps.some(({ address }) => isAddressInSubnet(address, bigip.ipv4.subnet));
}

/**
 * Finds the lease without TTL that reserves a BIG-IP's unconfirmed subnet for another public IP. The lease may belong to a node, or to the
 * BIG-IP before its public IP changed.
 */
export function findReservationInUnconfirmedSubnet(
  bigip: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): Lease | undefined {
  if (!isSubnetUnconfirmed(bigip, site, observed)) return undefined;
  return getObservedLeases(observed, site)?.find(
    (lease) =>
      hasReservationKey(lease, bigip) && !isNodeLease(lease) && leasePublicIPs(lease).length > 0,
  );
}

/** Says what is known about the self IP of a BIG-IP whose subnet is unconfirmed. */
export function describeMissingSelfIp({ name }: TunnelBigIp, observed: ObservedState): string {
  return getObservedDevice(observed, name)
    ? `${name} has no tunnel with a self IP in that subnet.`
    : `The self IPs of ${name} were not read.`;
}

/** Warns about each BIG-IP whose subnet is unconfirmed, even if the site file ignores the rule. */
export function checkUnconfirmedSubnets(site: Site, observed: ObservedState): Finding[] {
  return vxlanBigips(site)
    .filter((bigip) => isSubnetUnconfirmed(bigip, site, observed))
    .map((bigip) => {
      const { name } = bigip;
      const [subnet] = listSubnetsInAllocationRange(bigip, site.network.config);
      const message = `The allocation range includes ${subnet}, and ${name} does not have the lease of that subnet. ${describeMissingSelfIp(bigip, observed)}`;
      const fix = `If ${name} is new, give it a subnet outside the allocation range. Inside the range, only a lease keeps flannel from allocating the subnet to a node.`;
      const warning = liveWarning('range-includes-bigip', undefined, message, fix);
      return { ...warning, place: 'etcd', about: name };
    });
}
