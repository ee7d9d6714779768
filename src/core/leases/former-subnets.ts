/**
 * A node gets another pod subnet if it returns after its lease has expired, or after its Node object was deleted. The pods that kept
 * running still have addresses from the former subnet. Restarting flanneld does not change those addresses.
 */

import { formatSubnet } from '../../util/net/address.ts';
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import type { Site } from '../site/site.ts';
import { usesPodCidr } from './leases.ts';
import { listLeaseNodeIps } from './node-addresses.ts';

/**
 * Returns a function that finds a node's current lease by the node's IP, to detect that the node's subnet has changed. With a
 * plugin such as Calico, where nodes routinely gain and release subnets, the function always returns undefined.
 */
export function createLeaseLookupByNodeAddress(
  leases: readonly Lease[],
  site: Site,
): (nodeAddress: string) => Lease | undefined {
  const nodeLeases = hasOneSubnetPerNode(site)
    ? leases.filter((lease) => isNodeLease(lease) && lease.subnets.length > 0)
    : [];
  const leaseByAddress = new Map(
    nodeLeases.flatMap((lease) => listLeaseNodeIps(lease).map((ip) => [ip, lease])),
  );
  return (nodeAddress) => leaseByAddress.get(nodeAddress);
}

/** Returns whether the site's CNI plugin gives each node one fixed pod subnet per address family, unlike Calico's blocks. */
function hasOneSubnetPerNode(site: Site): boolean {
  return site.cni === 'flannel' || usesPodCidr(site);
}

/** Formats the subnets of a lease for a message, e.g. `10.244.1.0/24 and fd00:1::/64`. */
export function formatLeaseSubnets({ subnets }: Lease): string {
  return subnets.map(formatSubnet).join(' and ');
}
