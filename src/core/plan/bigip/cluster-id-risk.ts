// A cluster whose ID differs from `clusterId` is either another cluster, or the site's own cluster after a restore. A restore keeps the
// machines, so the machines to which the site's routes lead tell the two apart.

import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet, parseAddress, sameAddress } from '../../../util/net/address.ts';
import { describeOtherClusterId } from '../../cluster/cluster-id.ts';
import type { Lease } from '../../flannel/lease.ts';
import { listLeaseNodeIps } from '../../leases/node-addresses.ts';
import { type Change, isNotConfigSave } from '../../model/change.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import type { BigIp } from '../../site/site.ts';
import { findPodSubnet, isInSiteNetwork } from '../../traffic/route-subnets.ts';
import { leadsToNode } from '../../traffic/routing/next-hops.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../options.ts';

type RiskInput = Pick<DevicePlanInput, 'bigip' | 'site' | 'device' | 'cluster' | 'otherClusterId'>;

interface RouteToMachine {
  readonly network: string;
  /** The address of the machine that receives the route's packets. */
  readonly target: string;
}

/** All known addresses of one of the cluster's machines. Two routes lead to the same machine if their sets overlap. */
type MachineAddresses = ReadonlySet<string>;

/**
 * Reports every write to a BIG-IP while the cluster has another ID, unless all of the site's routes, or those to two machines, lead to
 * the node that has their subnet. One machine is not enough, because two clusters can share a node address. Without routes,
 * nothing shows that the cluster is the site's own.
 *
 * @param input must have all of the BIG-IP's routes, including those that may belong to another site of the same name
 */
export function assessOtherClusterId(input: RiskInput, changes: readonly Change[]): Risk[] {
  const { bigip, site, otherClusterId = null } = input;
  if (otherClusterId === null || !changes.some(isNotConfigSave)) return [];

  const doubt = describeDoubtAboutRoutes(input);
  if (doubt === null) return [];

  const message = `${doubt} Following the wrong cluster would cut off the pods of site ${site.name}. ${describeOtherClusterId(otherClusterId)}`;
  return [{ id: 'cluster-id-differs', place: bigip.name, objects: [], message }];
}

/** Says why the site's routes do not show the cluster's machines. Returns null if they do. */
function describeDoubtAboutRoutes(input: RiskInput): string | null {
  const { name } = input.bigip;
  const routes = listRoutesToMachines(input);
  if (routes.length === 0)
    return `${name} has no routes to nodes that would show whether this is the right cluster.`;

  const machines = routes.map(createMachineLookup(input));
  const unfittingRoute = routes.find((_, index) => machines[index] === null);
  if (unfittingRoute === undefined) return null;
  if (includesTwoMachines(machines.filter((machine) => machine !== null))) return null;

  const { network, target } = unfittingRoute;
  return `The routes on ${name} do not fit this cluster. For example, the route to ${network} leads to ${target}, which is not a node with that subnet.`;
}

/** Lists the site's routes that say something about the cluster. An address in `gateways` fits every cluster. */
function listRoutesToMachines({ bigip, site, device }: RiskInput): RouteToMachine[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const resolver = getResolver(device);
  return listOwnedRoutes(device, site).flatMap((route) => {
    const { network } = route;
    const { target } = resolver.resolveRoute(route);
    const isCounted =
      target !== null &&
      isMachineAddress(target, bigip) &&
      isInSiteNetwork(network, site, routeDomain);
    return isCounted ? { network, target } : [];
  });
}

function isMachineAddress(target: string, bigip: BigIp): boolean {
  const address = parseAddress(target);
  const gateways = bigip.mode === 'static-routes' ? [...bigip.gateways.values()] : [];
  return address !== null && !gateways.some((gateway) => sameAddress(gateway, address));
}

/**
 * Creates a function that finds the cluster's machine to which a route leads: the node that has the route's subnet, or that had it
 * before an event. The function returns null if the route leads elsewhere.
 */
function createMachineLookup(input: RiskInput) {
  const { leases, state } = input.cluster;
  const formerAddressesBySubnet = state.watchHistory?.leaseEvents?.formerAddresses;
  const holdersBySubnet = groupBy(leases.flatMap(listHeldSubnets), ({ subnet }) => subnet);
  const knownSubnets = new Set([
    ...holdersBySubnet.keys(),
    ...(formerAddressesBySubnet?.keys() ?? []),
  ]);

  return (route: RouteToMachine): MachineAddresses | null => {
    const podSubnet = findPodSubnet(route.network, knownSubnets);
    const holders = (holdersBySubnet.get(podSubnet) ?? []).map(({ lease }) => lease);
    const holder = holders.find((lease) => leadsToNode(route, lease, input));
    if (holder) return new Set([route.target, ...listLeaseNodeIps(holder)]);

    // The current addresses are included, because the node's other routes may already have followed it.
    const formerAddresses = formerAddressesBySubnet?.get(podSubnet);
    if (!formerAddresses?.has(route.target)) return null;
    return new Set([...formerAddresses, ...holders.flatMap(listLeaseNodeIps)]);
  };
}

/** Lists the subnets of a node, and of the leftover Nodes that it has replaced. A route may still lead to such a leftover Node. */
function listHeldSubnets(successor: Lease) {
  return [successor, ...(successor.leftoverNodes ?? [])].flatMap((lease) =>
    lease.subnets.map((subnet) => ({ subnet: formatSubnet(subnet), lease })),
  );
}

function includesTwoMachines(machines: readonly MachineAddresses[]): boolean {
  const areDistinct = (first: MachineAddresses, second: MachineAddresses) =>
    first.isDisjointFrom(second);
  return machines.some((first) => machines.some((second) => areDistinct(first, second)));
}
