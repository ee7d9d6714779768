// The existing route to a node outside the BIG-IP's networks may lead to a second interface of that node, or to an address that the
// node no longer has. Only the monitors can tell these apart.

import type { Address } from '../../../../util/net/address.ts';
import type { Lease } from '../../../flannel/lease.ts';
import type { StaticRoute } from '../../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import type { RoutedBigIp } from '../../../site/site.ts';
import { haveSeveralAddresses, isMarkedDown, isMarkedUp } from '../../../traffic/member-state.ts';
import { groupMembersByNetwork } from '../../../traffic/members-by-subnet.ts';
import { formatRouteNetwork } from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';

type DeadRoutesInput = Pick<
  DevicePlanInput<RoutedBigIp>,
  'bigip' | 'device' | 'cluster' | 'unreadPools' | 'outageRules'
>;

/**
 * Selects the off-link nodes whose own routes no longer work. The Ready nodes are evaluated together, because one member may be down for
 * any reason. Members count by subnet, because those from before a reinstallation of the cluster are no longer pods.
 *
 * @param currentRoutes the site's routes on the BIG-IP
 */
export function findNodesBehindDeadRoutes<
  Node extends { readonly lease: Lease; readonly address: Address },
>(
  { bigip, device, cluster, unreadPools, outageRules }: DeadRoutesInput,
  offLinkNodes: readonly Node[],
  currentRoutes: readonly StaticRoute[],
): readonly Node[] {
  if (!outageRules.includes('gateway-unreachable') || unreadPools !== undefined) return [];

  const { routeDomain } = resolveDeviceNames(bigip);
  const routedNetworks = new Set(currentRoutes.map(({ network }) => network));
  const listRoutedNetworks = ({ lease, address }: Node) =>
    lease.subnets
      .filter(({ family }) => family === address.family)
      .map((subnet) => formatRouteNetwork(subnet, routeDomain))
      .filter((network) => routedNetworks.has(network));
  const nodes = offLinkNodes.filter((node) => listRoutedNetworks(node).length > 0);

  const membersByNetwork = groupMembersByNetwork(device.members, nodes.flatMap(listRoutedNetworks));
  const listMembers = (node: Node) =>
    listRoutedNetworks(node).flatMap((network) => membersByNetwork.get(network) ?? []);

  // A lease in etcd has no Ready condition unless the Nodes were read.
  const readyNodes = nodes.filter(({ lease }) => cluster.isNodeReady(lease.name) !== false);
  const members = readyNodes.flatMap(listMembers);
  if (members.some(isMarkedUp) || !haveSeveralAddresses(members.filter(isMarkedDown))) return [];
  return nodes.filter((node) => !listMembers(node).some(isMarkedUp));
}
