// The risks of a plan are assessed with the leases and the pool members. If either could not be read, every change that could
// divert traffic counts as a risk. A new route that overrides no other route does not.

import { truncatedList } from '../../../util/wording.ts';
import { stripRouteDomain } from '../../model/bigip/addresses.ts';
import { mayRunRoutingProtocol } from '../../model/bigip/device-state.ts';
import { explainUnreadPools } from '../../model/bigip/restricted-access.ts';
import type { Change } from '../../model/change.ts';
import type { Risk } from '../../model/risk.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { needsNewTunnel } from '../gate/unattended-changes.ts';
import type { DevicePlanInput } from '../options.ts';
import { classifyNewRoutes, type RouteMove } from './route-moves.ts';

/** Reports the changes on a BIG-IP whose risks cannot be assessed, because the leases or the pools are unknown. */
export function assessRisksOfUnreadState(
  input: DevicePlanInput,
  changes: readonly Change[],
  moves: readonly RouteMove[],
): Risk[] {
  return [
    ...assessUnknownLeases(input, changes, moves),
    ...assessUnknownPools(input, moves),
    ...assessTunnelChangesWithUnknownPools(input, changes),
  ];
}

/** A self IP on a tunnel attracts the traffic to its whole network, without any route. The tunnel's port decides whether that traffic arrives. */
function assessTunnelChangesWithUnknownPools(
  { bigip, unreadPools }: DevicePlanInput,
  changes: readonly Change[],
): Risk[] {
  if (unreadPools === undefined || unreadPools.state === 'not-requested') return [];
  const objects = changes.filter(mayDivertTunnelTraffic).map(({ object }) => object);
  if (objects.length === 0) return [];

  const message = `The pools of ${bigip.name} were not read, so it is unknown whether changing ${truncatedList(objects)} would interrupt live traffic. ${explainUnreadPools(unreadPools)}`;
  return [{ id: 'pools-unknown', place: bigip.name, objects, message }];
}

function mayDivertTunnelTraffic(change: Change): boolean {
  if (change.kind !== 'device') return false;
  if (change.target === 'self-ip') return change.action === 'create' || altersExistingPath(change);
  return ['tunnel', 'profile'].includes(change.target) && altersExistingPath(change);
}

function assessUnknownPools(input: DevicePlanInput, moves: readonly RouteMove[]): Risk[] {
  const { bigip, unreadPools } = input;
  if (unreadPools === undefined) return [];
  const subnets = [
    ...listSubnetsWithChangedRoute(moves),
    ...listSubnetsWhoseNewRouteMayDivertTraffic(input, moves),
  ];
  if (subnets.length === 0) return [];

  const message = `The pools of ${bigip.name} were not read, so it is unknown whether changing the routes to ${truncatedList(subnets)} would interrupt live traffic. ${explainUnreadPools(unreadPools)}`;
  return [{ id: 'pools-unknown', place: bigip.name, objects: subnets, message }];
}

function assessUnknownLeases(
  input: DevicePlanInput,
  changes: readonly Change[],
  moves: readonly RouteMove[],
): Risk[] {
  const { bigip, leases, areLeasesUnknown } = input;
  if (!areLeasesUnknown) return [];
  const risk = { id: 'leases-unknown', place: bigip.name } as const;

  // `watch` may still have the leases from an earlier read. They are good enough to recreate a missing route, but not to change an
  // existing one.
  if (leases !== null) {
    const subnets = listSubnetsWithChangedRoute(moves);
    const message = `The pod subnets from the last successful read may be outdated, so it is unknown whether the routes to ${truncatedList(subnets)} on ${bigip.name} need to change.`;
    return subnets.length > 0 ? [{ ...risk, objects: subnets, message }] : [];
  }

  if (needsNewTunnel(changes)) {
    const message = `flannel's leases could not be read, so it is unknown whether the tunnel on ${bigip.name} fits the cluster. A node may already have the subnet of its self IP, and the nodes may use another port or VNI.`;
    return [{ ...risk, objects: [], message }];
  }

  const mayDisrupt =
    changes.some(altersExistingPath) ||
    listSubnetsWhoseNewRouteMayDivertTraffic(input, moves).length > 0;
  const message = `The pod subnets could not be read, so it is unknown whether ${bigip.name} would still reach all pods after these changes.`;
  return mayDisrupt ? [{ ...risk, objects: [], message }] : [];
}

/** Lists the subnets whose route currently leads somewhere, and would lead elsewhere or be deleted. */
function listSubnetsWithChangedRoute(moves: readonly RouteMove[]): string[] {
  return moves.filter(({ from }) => from !== null).map(({ network }) => stripRouteDomain(network));
}

/** Lists the subnets whose new route could take traffic from a wider route or from a routing protocol. */
function listSubnetsWhoseNewRouteMayDivertTraffic(
  { bigip, device }: DevicePlanInput,
  moves: readonly RouteMove[],
): string[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const { covered, uncovered } = classifyNewRoutes(moves, device, routeDomain);
  const mayRunProtocol = mayRunRoutingProtocol(device, routeDomain);
  return [...covered, ...(mayRunProtocol ? uncovered : [])].map(stripRouteDomain);
}

/** Returns whether a change deletes or alters an object that packets to pods may pass through. */
function altersExistingPath(change: Change): boolean {
  if (change.kind !== 'device' || change.action === 'create') return false;
  if (change.target === 'self-ip') return change.after === null || 'address' in change.after;
  if (change.target === 'profile') return change.after !== null && 'port' in change.after;
  return ['route', 'arp-entry', 'fdb-record', 'fdb', 'tunnel'].includes(change.target);
}
