// A second cluster can take the pods of the first in three ways: its site file names the first one's tunnel, its CIS shares that
// tunnel's partition, or its plan routes or deletes what those pods need. `traffic/foreign-tunnels.ts` finds such a tunnel.

import { stripMask, stripRouteDomain } from '../../../model/bigip/addresses.ts';
import { type DeviceState, listCisArpEntries } from '../../../model/bigip/device-state.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { Risk, Suspicion } from '../../../model/risk.ts';
import { areEndpointsPending } from '../../../traffic/cluster-view.ts';
import {
  type ForeignTunnel,
  findForeignTunnels,
  getEgressInterface,
  listMembersAt,
  type TunnelDestination,
} from '../../../traffic/foreign-tunnels.ts';
import { isMarkedUp } from '../../../traffic/member-state.ts';
import { toCanonicalIP } from '../../../traffic/pools/service-index.ts';
import { getResolver, type ResolvedAddress } from '../../../traffic/routing/resolver.ts';
import { listOwnedRoutes } from '../../../traffic/site-objects.ts';
import type { DevicePlanInput } from '../../options.ts';
import { connectAwaitedNetwork } from './awaited-subnet.ts';
import { adviseOnConflict, describeConflict } from './foreign-tunnel-wording.ts';
import type { TunnelConflict } from './tunnel-conflict.ts';

/** Returns whether a finding is about a foreign tunnel. The other findings of its rule concern all routes, and name no object. */
export function isAboutForeignTunnel({ rule, object }: Finding): boolean {
  return rule === 'other-cluster' && object !== undefined;
}

/** Finds the foreign tunnels of the BIG-IP that is being planned. The output of `tmsh list` has no pools. */
export function findForeignTunnelsForPlan(input: DevicePlanInput): readonly ForeignTunnel[] {
  const arePoolsKnown = input.unreadPools === undefined && !input.isFromTmsh;
  return findForeignTunnels(input.device, input.cluster, arePoolsKnown);
}

/** Finds the conflicts that follow from the site file alone. They exist even if the plan changes nothing on the BIG-IP. */
export function findConflictsWithSiteFile(
  { bigip, device }: DevicePlanInput,
  foreignTunnels: readonly ForeignTunnel[],
): TunnelConflict[] {
  if (bigip.mode !== 'vxlan') return [];

  return foreignTunnels.flatMap((tunnel): TunnelConflict[] => {
    // CIS deletes every entry in its tunnel's partition whose name starts with `k8s`, in any route domain (its `f5-cccl` library).
    const entriesThatCisDeletes = new Set(bigip.cis ? listCisArpEntries(device) : []);
    const destinations = tunnel.hasSiteName
      ? tunnel.destinations
      : tunnel.destinations.filter(
          ({ entry }) => entry !== null && entriesThatCisDeletes.has(entry),
        );
    const cause = tunnel.hasSiteName ? 'same-tunnel' : 'same-partition';
    return destinations.length > 0 ? [{ tunnel, cause, destinations, networks: [] }] : [];
  });
}

/** Finds the conflicts that a plan causes, by following the packets to each destination before and after the plan. */
export function findConflictsWithPlan(
  { site, device: before, unreadPools }: DevicePlanInput,
  foreignTunnels: readonly ForeignTunnel[],
  plannedDevice: DeviceState,
): TunnelConflict[] {
  if (plannedDevice === before || foreignTunnels.length === 0) return [];
  const resolverBefore = getResolver(before);
  const resolverAfter = getResolver(connectAwaitedNetwork(plannedDevice, site));
  const existingPaths = new Set([...before.routes, ...before.selfIps].map(({ path }) => path));

  return foreignTunnels.flatMap((tunnel): TunnelConflict[] => {
    // Without ARP entries, only the pools show who uses a tunnel, so `watch` must read them before it adds a route over that tunnel.
    const awaitsPools = tunnel.entries.length === 0 && unreadPools?.state === 'not-requested';
    const candidates = awaitsPools
      ? listRoutedDestinations(tunnel, before, plannedDevice)
      : tunnel.destinations;
    const destinations = candidates.filter(
      ({ address }) =>
        !isSamePath(resolverBefore.resolveAddress(address), resolverAfter.resolveAddress(address)),
    );
    if (destinations.length === 0) return [];

    const newEntries = destinations
      .flatMap(({ address }) => resolverAfter.resolveAddress(address)?.entry ?? [])
      .filter(({ object }) => !existingPaths.has(object.path));
    const networks = newEntries.flatMap((entry) =>
      entry.kind === 'route' ? stripRouteDomain(entry.object.network) : [],
    );
    const cause = newEntries.length > 0 ? 'overlap' : 'deletion';
    return [{ tunnel, cause, destinations, networks: [...new Set(networks)] }];
  });
}

/** Lists the first address of each planned route whose traffic now goes into a tunnel. */
function listRoutedDestinations(
  { path }: ForeignTunnel,
  before: DeviceState,
  after: DeviceState,
): TunnelDestination[] {
  const resolver = getResolver(before);
  const existingRoutes = new Set(before.routes);
  return after.routes
    .filter((route) => !existingRoutes.has(route))
    .map(({ network }) => stripMask(network))
    .filter((address) => getEgressInterface(resolver.resolveAddress(address)) === path)
    .map((address) => ({ address, member: null, entry: null }));
}

function isSamePath(before: ResolvedAddress | null, after: ResolvedAddress | null): boolean {
  return (
    getEgressInterface(before) === getEgressInterface(after) &&
    before?.target === after?.target &&
    before?.arpEntry?.macAddress === after?.arpEntry?.macAddress
  );
}

/** Reports a conflict as a risk, and as a warning with the same message, because only a warning carries advice. */
export function reportTunnelConflict(
  conflict: TunnelConflict,
  input: DevicePlanInput,
): { readonly risk: Risk; readonly finding: Finding } {
  const { bigip, site, device, cluster } = input;
  const { tunnel, cause, destinations, networks } = conflict;
  const message = describeConflict(conflict, input);

  // A site that is already running must not lose its repairs because one new node overlaps.
  const isLimitedToRoutes = cause === 'overlap' && listOwnedRoutes(device, site).length > 0;
  const objects = isLimitedToRoutes ? networks : [];
  const suspicion = buildSuspicion(destinations, input);
  const nodes = destinations.flatMap(
    ({ address }) => cluster.findLease(toCanonicalIP(address))?.name ?? [],
  );
  return {
    risk: { id: 'other-cluster', place: bigip.name, objects, message, suspicion },
    finding: {
      ...liveWarning('other-cluster', tunnel.path, message, adviseOnConflict(conflict, input)),
      place: bigip.name,
      blamesSiteFile: true,
      ...(cause === 'overlap' && { nodes: [...new Set(nodes)] }),
    },
  };
}

function buildSuspicion(
  destinations: readonly TunnelDestination[],
  { cluster }: DevicePlanInput,
): Suspicion {
  const members = listMembersAt(destinations);
  const mayBeOwnPods = !members.some(isMarkedUp) && areEndpointsPending(cluster.state);
  const needsRead = members.length === 0 || mayBeOwnPods;
  return needsRead ? { reason: 'not-read', members: [] } : { reason: 'foreign-tunnel', members };
}
