// A node that gets the subnet of a removed host can still have flanneld's route to that host. The pod bridge adds a second route to the
// same subnet. If the kernel prefers the old route, no packet reaches the node's pods.

import { ipv4Subnet, type Lease } from '../../../../../core/flannel/lease.ts';
import { isAddressInSubnet } from '../../../../../core/model/bigip/addresses.ts';
import { findLongestMatch, type KernelRoute } from '../../../../../core/model/host.ts';
import { formatKernelRoute } from '../../../../../core/plan/host/compare-entries.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { formatSubnet, sameSubnet } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { MAY_BREAK_LOCAL_NODE, type Report } from '../../findings.ts';
import { listPodBridges } from './pod-bridge.ts';

/** The old routes that take the packets for this node's pods away from their bridge. */
export interface HiddenBridge {
  readonly name: string;
  readonly subnet: string;
  readonly oldRoutes: readonly KernelRoute[];
  /** False if an old route has replaced the route of the bridge. */
  readonly hasOwnRoute: boolean;
}

/** Returns null unless the kernel prefers an old route to the route of the pod bridge. */
export function findHiddenBridge(node: HostNode, leases: readonly Lease[]): HiddenBridge | null {
  const bridge = findActiveBridge(node);
  if (bridge === undefined || isSubnetShared(node, leases)) return null;

  const { name, subnet, address } = bridge;
  const { routes } = node.host;
  const candidates = listRoutesToOwnSubnet(node).filter(({ dev }) => dev !== name);
  const selectRouteWith = (candidate: KernelRoute | null) =>
    findLongestMatch(
      routes.filter((route) => route === candidate || !candidates.includes(route)),
      address,
    );

  const oldRoutes = candidates.filter((route) => selectRouteWith(route) === route);
  if (oldRoutes.length === 0) return null;
  return { name, subnet, oldRoutes, hasOwnRoute: selectRouteWith(null)?.dev === name };
}

export function reportHiddenBridge(
  { name, subnet, oldRoutes, hasOwnRoute }: HiddenBridge,
  report: Report,
): void {
  const routeTexts = oldRoutes.map(formatKernelRoute);
  const deletions = routeTexts.map((route) => `ip route del ${route}`);
  const additions = hasOwnRoute ? [] : [`ip route add ${subnet} dev ${quoteShellWord(name)}`];
  report.problem('linux-route', {
    message: `An old route to this node's own subnet ${subnet} keeps packets from the bridge ${name}, so the pods on this node are unreachable.`,
    found: routeTexts.join('; '),
    remediation: {
      commands: [...deletions, ...additions],
      interrupts: `If another host still uses ${subnet}, this node can no longer reach it there.`,
    },
    impact: MAY_BREAK_LOCAL_NODE,
  });
}

/** The kernel puts the route of a new bridge behind an old route to the same subnet. */
export function mayHideFutureBridge(node: HostNode): boolean {
  return findActiveBridge(node) === undefined && listRoutesToOwnSubnet(node).length > 0;
}

/** With DirectRouting, flanneld's routes have a gateway on the underlay network instead of the flannel device. */
function listRoutesToOwnSubnet({ host, lease, deviceName }: HostNode): KernelRoute[] {
  const subnet = ipv4Subnet(lease);
  const subnetText = subnet && formatSubnet(subnet);
  return host.routes.filter(
    ({ dst, dev, gateway }) => dst === subnetText && (dev === deviceName || gateway !== null),
  );
}

/** An interface with a /32 address is no bridge. It leads to a single pod, which has its own route. */
function findActiveBridge({ host, lease }: HostNode) {
  const subnet = ipv4Subnet(lease);
  if (!subnet) return undefined;

  const bridges = listPodBridges(host, subnet).filter(({ isUp }) => isUp);
  return bridges.flatMap(({ name, addresses }) =>
    addresses
      .filter(({ address, length }) => length < 32 && isAddressInSubnet(address, subnet))
      .map(({ address }) => ({ name, address, subnet: formatSubnet(subnet) })),
  )[0];
}

/** If another lease has the same subnet, flanneld's route to it is not old. The checks of the leases report that conflict. */
function isSubnetShared({ lease }: HostNode, leases: readonly Lease[]): boolean {
  const ownSubnet = ipv4Subnet(lease);
  const otherSubnets = leases.filter((other) => other !== lease).flatMap(({ subnets }) => subnets);
  return ownSubnet !== null && otherSubnets.some((subnet) => sameSubnet(subnet, ownSubnet));
}
