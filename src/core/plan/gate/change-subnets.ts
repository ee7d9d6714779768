// Risks on a BIG-IP name pod subnets, and changes name objects. This file connects the two: a route leads to its subnet, an
// ARP entry resolves the next hop of a route, and an FDB record resolves the MAC of an ARP entry.

import { groupBy } from '../../../util/group-by.ts';
import { createOverlapTest, type FamilyRange, parseRange } from '../../../util/net/overlap.ts';
import { stripRouteDomain } from '../../model/bigip/addresses.ts';
import { applyAttributes } from '../../model/bigip/attributes.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { ResourceKind } from '../../model/bigip/kinds.ts';
import type { Named } from '../../model/bigip/objects.ts';
import { type Change, type DeviceChange, filterDeviceChanges } from '../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findEnclosingNetwork } from '../../traffic/route-subnets.ts';

/** The pod subnets whose traffic each change affects. Only changes to routes, ARP entries and FDB records have any. */
export type SubnetsByChange = ReadonlyMap<Change, readonly string[]>;

/** @param changes all changes of a plan, because an ARP entry or FDB record may serve a route that the plan has yet to create */
export function mapChangesToSubnets(
  changes: readonly Change[],
  observed: ObservedState,
): SubnetsByChange {
  const entries = [...observed.bigips.keys()].flatMap((name) => {
    const device = getObservedDevice(observed, name);
    const deviceChanges = filterDeviceChanges(changes, name);
    if (device === null || deviceChanges.length === 0) return [];
    const listSubnets = createChangeSubnetLister(deviceChanges, device);
    return deviceChanges.map((change) => [change, [...new Set(listSubnets(change))]] as const);
  });
  return new Map(entries);
}

function createChangeSubnetLister(changes: readonly DeviceChange[], device: DeviceState) {
  const routes = listCurrentAndPlannedObjects('route', device.routes, changes);
  const arpEntries = listCurrentAndPlannedObjects('arp-entry', device.arp, changes);
  const routesByPath = groupBy(routes, ({ path }) => path);
  const routesByNextHop = groupBy(routes, ({ gateway }) => gateway);
  const arpEntriesByPath = groupBy(arpEntries, ({ path }) => path);
  const arpEntriesByMac = groupBy(arpEntries, ({ macAddress }) => macAddress);

  const listRoutesVia = (entries: typeof arpEntries | undefined) =>
    (entries ?? []).flatMap(({ ipAddress }) => routesByNextHop.get(ipAddress) ?? []);
  const listRoutes = ({ target, object }: DeviceChange) => {
    if (target === 'route') return routesByPath.get(object) ?? [];
    if (target === 'arp-entry') return listRoutesVia(arpEntriesByPath.get(object));
    if (target !== 'fdb-record') return [];
    const [, mac = ''] = object.split(' ');
    return listRoutesVia(arpEntriesByMac.get(mac));
  };
  return (change: DeviceChange) =>
    listRoutes(change).map(({ network }) => stripRouteDomain(network));
}

/** Lists the current BIG-IP objects of one kind, followed by the version that each creation or update would produce. */
function listCurrentAndPlannedObjects<T extends Named<object>>(
  kind: ResourceKind,
  objects: readonly T[],
  changes: readonly DeviceChange[],
): readonly T[] {
  const objectByPath = new Map(objects.map((object) => [object.path, object]));
  const written = changes.flatMap(({ target, object: path, after }) => {
    if (target !== kind || after === null) return [];
    return [{ ...applyAttributes(objectByPath.get(path) ?? {}, after), path } as T];
  });
  return [...objects, ...written];
}

/**
 * Selects the subnets that equal, contain or lie inside a network that a risk names (`objects`). Equality is not enough, because a
 * temporary route covers half of a pod subnet, and a stale route may cover several.
 */
export function selectOverlappingSubnets(
  subnets: ReadonlySet<string>,
  objects: ReadonlySet<string>,
): ReadonlySet<string> {
  const overlapsObject = createOverlapTest([...objects].map(parseNetworkRange));
  const isInsideObject = (network: string) =>
    overlapsObject(parseNetworkRange(network)) &&
    findEnclosingNetwork({ network }, objects) !== null;
  const inside = [...subnets].filter((network) => objects.has(network) || isInsideObject(network));
  const enclosing = [...objects]
    .filter((network) => !subnets.has(network))
    .flatMap((network) => findEnclosingNetwork({ network }, subnets) ?? []);
  return new Set([...inside, ...enclosing]);
}

function parseNetworkRange(network: string): FamilyRange | null {
  return parseRange(stripRouteDomain(network));
}
