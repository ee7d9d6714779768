// Answers whether a route leads to a node. The next hop may be an address that the node reports, or one that the site file declares.

import { ownValue } from '../../../util/json-object.ts';
import {
  type Address,
  addressToString,
  formatSubnet,
  parseAddress,
  type Subnet,
  sameAddress,
} from '../../../util/net/address.ts';
import type { Lease } from '../../flannel/lease.ts';
import { listLeaseNodeAddresses, listLeaseNodeIps } from '../../leases/node-addresses.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { BigIp, Site } from '../../site/site.ts';

/** The parts of the site file that can declare a next hop. */
interface Declarations {
  readonly bigip: BigIp;
  readonly site: Site;
}

interface ResolvedRoute {
  /** The pod subnet, or the part of it that the route serves, in BIG-IP or CIDR notation. */
  readonly network: string;
  /** The address to which the BIG-IP sends the packets. Null if the route leads nowhere. */
  readonly target: string | null;
}

/**
 * What ties a next hop to a node: the node reports the address, or a key of the site file declares it. `gateways` names a subnet and no
 * node, so it fits every cluster that uses the subnet.
 */
type NextHopSource = 'node' | 'kubernetes.nodes' | 'gateways';

/** Returns whether a route leads to the node that has a lease. */
export function leadsToNode(
  route: ResolvedRoute,
  lease: Lease,
  declarations: Declarations,
): boolean {
  return findNextHopSource(route, lease, declarations) !== null;
}

/** Says how we know that a route leads to the node that has a lease. Returns null if it leads elsewhere. */
export function findNextHopSource(
  { network, target }: ResolvedRoute,
  lease: Lease,
  { bigip, site }: Declarations,
): NextHopSource | null {
  const nextHop = parseAddress(stripRouteDomainAndMask(target ?? ''));
  if (nextHop === null) return null;

  const isNextHop = (address: Address | null) => address !== null && sameAddress(address, nextHop);
  if (listLeaseNodeAddresses(lease, nextHop.family).some(isNextHop)) return 'node';

  const subnet = lease.subnets.find((candidate) => isAddressInSubnet(network, candidate));
  if (subnet === undefined) return null;
  if (isNextHop(findNodeGateway(lease, site))) return 'kubernetes.nodes';
  return isNextHop(findSubnetGateway(subnet, bigip)) ? 'gateways' : null;
}

/** Lists the next hops of a pod subnet in the site file: first the one in the BIG-IP's `gateways`, then the one in `kubernetes.nodes`. */
export function listDeclaredNextHops(
  lease: Lease,
  subnet: Subnet,
  { bigip, site }: Declarations,
): Address[] {
  const nextHops = [findSubnetGateway(subnet, bigip), findNodeGateway(lease, site)];
  return nextHops.filter((address) => address !== null);
}

function findSubnetGateway(subnet: Subnet, bigip: BigIp): Address | null {
  return bigip.mode === 'static-routes' ? (bigip.gateways.get(formatSubnet(subnet)) ?? null) : null;
}

function findNodeGateway(lease: Lease, site: Site): Address | null {
  return parseAddress(ownValue(site.kubernetes.nodes, lease.object) ?? '');
}

/**
 * Collects the next hops that lead to any node of the cluster, for routes whose subnet has no lease or may have changed its node.
 * It includes the Nodes without a lease, whose flanneld may only have stopped. Of these Nodes, only the internal IPs count,
 * because a route never gets an external IP as its gateway.
 */
export function collectClusterNextHops(
  { bigip, site, leases }: Declarations & { readonly leases: readonly Lease[] | null },
  { nodes }: Pick<ObservedState, 'nodes'>,
): ReadonlySet<string> {
  const declaredGateways = bigip.mode === 'static-routes' ? bigip.gateways.values() : [];
  const nodeAddresses = [
    ...Object.values(site.kubernetes.nodes ?? {}),
    ...getKnownNodes(nodes).flatMap(({ internalIPs }) => internalIPs),
  ].flatMap((text) => parseAddress(text) ?? []);
  return new Set([
    ...(leases ?? []).flatMap(listLeaseNodeIps),
    ...[...declaredGateways, ...nodeAddresses].map(addressToString),
  ]);
}

/**
 * Creates a function that tests whether two next hops are addresses of the same node. Unlike `leadsToNode`, it does not trust the site
 * file, so that moving a working route to a mistyped gateway remains a risk.
 */
export function createSameNodePredicate(
  nodes: readonly Lease[],
): (a: string, b: string) => boolean {
  const nodeByAddress = new Map<string, string>();
  for (const lease of nodes) {
    for (const ip of listLeaseNodeIps(lease)) nodeByAddress.set(ip, lease.object);
  }
  return (a, b) =>
    a === b || (nodeByAddress.has(a) && nodeByAddress.get(a) === nodeByAddress.get(b));
}
