/** Gives access to a site's leases, whether they are stored in etcd or in Kubernetes. */

import { formatSubnet, type Subnet, subnetContains } from '../../util/net/address.ts';
import { oncePerObject } from '../../util/once-per-object.ts';
import { CNI_DRIVERS } from '../cni/registry.ts';
import type { Lease } from '../flannel/lease.ts';
import { listReadItems } from '../model/reading.ts';
import { isStateUnknown, type ObservedState } from '../model/state.ts';
import { type BigIp, hasAddressFamily, type Site } from '../site/site.ts';
import { buildLeasesFromNodes } from './from-nodes.ts';
import { dropSubnetsOfSuccessors, linkLeftoverNodes } from './leftover-nodes.ts';
import { dropStaleSubnetAssignments } from './pod-placement.ts';

/** Returns the site's leases from etcd or from the Nodes, whichever stores them. Returns null if they are unread or leftovers. */
export function getObservedLeases(
  {
    etcd,
    nodes,
    pods,
    leftoverLeases,
  }: Pick<ObservedState, 'etcd' | 'nodes' | 'pods' | 'leftoverLeases'>,
  site: Site | null,
): readonly Lease[] | null {
  if (site !== null && storesSubnetsInKubernetes(site)) {
    if (nodes.state !== 'read') return null;
    const leases = resolveLeftoverNodes(buildLeasesFromNodes(nodes.value, site));
    // The pods of a NotReady Node stay listed after its machine is gone, so the Ready condition decides first.
    return dropStaleSubnetAssignments(leases, listReadItems(pods));
  }
  return etcd.state === 'read' && !leftoverLeases ? etcd.value.keys.leases : null;
}

const resolveLeftoverNodes = oncePerObject((leases: readonly Lease[]) =>
  dropSubnetsOfSuccessors(linkLeftoverNodes(leases)),
);

/** Returns whether the site's leases are unknown: their read failed, is pending or is outdated, or they are leftovers. */
export function areLeasesUnknown(observed: ObservedState, site: Site): boolean {
  const result = observed[getLeaseProviderName(site)];
  return isStateUnknown(result) || observed.leftoverLeases !== undefined;
}

/** Returns the name of the provider that stores the site's leases. Without a site file, that is etcd. */
export function getLeaseProviderName(site: Pick<Site, 'subnetManager'> | null): 'etcd' | 'nodes' {
  return site !== null && storesSubnetsInKubernetes(site) ? 'nodes' : 'etcd';
}

/**
 * Returns whether a BIG-IP may get a route to a subnet. A subnet from Kubernetes must be inside the site's pod network.
 * Otherwise, anyone who can edit a Node could redirect any destination of a shared BIG-IP to that node.
 */
export function isRoutableSubnet(subnet: Subnet | null, site: Site): boolean {
  if (!storesSubnetsInKubernetes(site)) return true;
  return subnet !== null && site.network.pods.some((network) => subnetContains(network, subnet));
}

/** Returns whether the site's pod subnets are the podCIDRs that Kubernetes allocates to Nodes. */
export function usesPodCidr({ cni, subnetManager }: Pick<Site, 'cni' | 'subnetManager'>): boolean {
  if (cni === 'flannel') return storesSubnetsInKubernetes({ subnetManager });
  return CNI_DRIVERS[cni].usesNodePodCidr ?? false;
}

/** Returns whether pod subnets are stored in Kubernetes instead of etcd. This is true for every CNI plugin but flannel on etcd. */
export function storesSubnetsInKubernetes({ subnetManager }: Pick<Site, 'subnetManager'>): boolean {
  return subnetManager === 'kubernetes';
}

/**
 * Lists the pod subnets that a BIG-IP must reach, each paired with its lease. Subnets of an address family that the
 * BIG-IP does not use are omitted.
 */
export function listServedSubnets(leases: readonly Lease[], bigip: BigIp) {
  return leases.flatMap((lease) =>
    lease.subnets
      .filter(({ family }) => hasAddressFamily(bigip, family))
      .map((subnet) => ({ lease, subnet })),
  );
}

/** Indexes leases by their subnets in CIDR notation. Of several leases with the same subnet, the last one counts. */
export function indexLeasesBySubnet(leases: readonly Lease[]): ReadonlyMap<string, Lease> {
  return new Map(
    leases.flatMap((lease) => lease.subnets.map((subnet) => [formatSubnet(subnet), lease])),
  );
}
