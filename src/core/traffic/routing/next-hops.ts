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

interface NextHop {
  /** The pod subnet, or the part of it that the route serves, in BIG-IP or CIDR notation. */
  readonly network: string;
  /** The address to which the BIG-IP sends the packets. Null if the route leads nowhere. */
  readonly target: string | null;
}

/** Returns whether a route leads to the node that has a lease. */
export function leadsToNode(
  { network, target }: NextHop,
  lease: Lease,
  declarations: Declarations,
): boolean {
  const nextHop = parseAddress(stripRouteDomainAndMask(target ?? ''));
  if (nextHop === null) return false;

  const isNextHop = (address: Address) => sameAddress(address, nextHop);
  if (listLeaseNodeAddresses(lease, nextHop.family).some(isNextHop)) return true;

  const subnet = lease.subnets.find((candidate) => isAddressInSubnet(network, candidate));
  return subnet !== undefined && listDeclaredNextHops(lease, subnet, declarations).some(isNextHop);
}

/** Lists the next hops of a pod subnet in the site file: first the one in the BIG-IP's `gateways`, then the one in `kubernetes.nodes`. */
export function listDeclaredNextHops(
  lease: Lease,
  subnet: Subnet,
  { bigip, site }: Declarations,
): Address[] {
  const subnetGateway =
    bigip.mode === 'static-routes' ? bigip.gateways.get(formatSubnet(subnet)) : undefined;
  const nodeGateway = parseAddress(ownValue(site.kubernetes.nodes, lease.object) ?? '');
  return [subnetGateway ?? null, nodeGateway].filter((address) => address !== null);
}

/**
 * Collects the next hops that lead to any node of the cluster, for routes whose subnet has no lease or may have changed its node.
 * It includes the Nodes without a lease, whose flanneld may only have stopped.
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
  const nodeByAddress = new Map(
    nodes.flatMap((lease) => listLeaseNodeIps(lease).map((ip) => [ip, lease.object])),
  );
  return (a, b) =>
    a === b || (nodeByAddress.has(a) && nodeByAddress.get(a) === nodeByAddress.get(b));
}
