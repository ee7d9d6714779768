// A backup lists planned writes, and an interrupted run may not have made all of them. This file regroups the list by network, so
// that a rollback knows the original routes of each network and can recognize every intermediate state.

import { groupBy } from '../../../../util/group-by.ts';
import { parseBigipSubnet } from '../../../model/bigip/addresses.ts';
import { type Attributes, applyAttributes } from '../../../model/bigip/attributes.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { parseOwnerTag } from '../../../traffic/site-objects.ts';
import { type DeviceRoute, splitNetworkInHalf } from '../../bigip/routes/route-steps.ts';

/** One write to a route, as recorded in a backup. */
export interface RecordedWrite {
  /** The index of the write among all writes to the BIG-IP. */
  readonly position: number;
  readonly object: string;
  readonly before: Attributes | null;
  /** The attributes that were written. Absent in backups of release 0.3 and earlier. */
  readonly after?: Attributes | null;
}

/** A recorded write with the complete route before and after it. */
export interface RouteWrite {
  readonly position: number;
  readonly path: string;
  readonly network: string;
  readonly before: DeviceRoute | null;
  /** Undefined if the backup does not record what was written. */
  readonly after: DeviceRoute | null | undefined;
}

/** The recorded writes to the routes of one network. */
export interface NetworkHistory {
  readonly network: string;
  /** The writes to routes for the whole network, oldest first. */
  readonly writes: readonly RouteWrite[];
  /**
   * The destinations of this network's temporary routes, such as the two /25s of a /24. Excludes a /25 that is itself a node's
   * pod subnet, or whose route flannel-bigip did not create.
   */
  readonly temporaryNetworks: readonly string[];
  readonly temporaryWrites: readonly RouteWrite[];
}

export interface RouteHistory {
  readonly networks: readonly NetworkHistory[];
  /** The paths of routes that the backed-up run updated, and that no longer exist. The backup has too few attributes to recreate them. */
  readonly deletedPaths: readonly string[];
}

/**
 * Groups the route writes in a backup by network, and assigns the writes of temporary routes to the network that they cover.
 *
 * @param podNetworks the pod subnets of nodes, whose routes are never temporary
 */
export function readRouteHistory(
  recorded: readonly RecordedWrite[],
  device: DeviceState,
  podNetworks: ReadonlySet<string>,
): RouteHistory {
  const currentByPath = new Map(device.routes.map((route) => [route.path, route]));
  const completed = [...groupBy(recorded, ({ object }) => object)].map(([path, writes]) => ({
    path,
    writes: fillInUnrecordedRouteAttributes(path, writes, currentByPath.get(path)),
  }));
  const writesByNetwork = groupBy(
    completed.flatMap(({ writes }) => writes).toSorted((a, b) => a.position - b.position),
    ({ network }) => network,
  );

  const isTemporary = (network: string) =>
    !podNetworks.has(network) && (writesByNetwork.get(network) ?? []).every(hasOwnerTag);
  const widestFirst = [...writesByNetwork]
    .map(([network, writes]) => ({
      network,
      writes,
      length: parseBigipSubnet(network)?.length ?? 0,
    }))
    .toSorted((a, b) => a.length - b.length);
  const allTemporaryNetworks = new Set<string>();
  const networks: NetworkHistory[] = [];
  for (const { network, writes } of widestFirst) {
    if (allTemporaryNetworks.has(network)) continue;
    const temporaryNetworks = splitNetworkInHalf(network).filter(isTemporary);
    for (const half of temporaryNetworks) allTemporaryNetworks.add(half);
    const temporaryWrites = temporaryNetworks.flatMap((half) => writesByNetwork.get(half) ?? []);
    networks.push({ network, writes, temporaryNetworks, temporaryWrites });
  }

  const deletedPaths = completed
    .filter(({ writes }) => writes.length === 0)
    .map(({ path }) => path);
  return { networks, deletedPaths };
}

function hasOwnerTag({ before, after }: RouteWrite): boolean {
  return parseOwnerTag((before ?? after)?.description ?? null) !== null;
}

/**
 * Expands the backup entries of one route into complete routes. An entry for an update records only
 * some attributes. The others are taken from an entry that created or deleted the route, or from
 * the current route.
 */
function fillInUnrecordedRouteAttributes(
  path: string,
  recorded: readonly RecordedWrite[],
  current: DeviceRoute | undefined,
): RouteWrite[] {
  const complete = recorded
    .flatMap(({ before, after }) => [before, after])
    .find((values) => typeof values?.['network'] === 'string');
  if (!complete && !current) return [];

  let latest = { ...(complete ?? current), path } as DeviceRoute;
  const applyValues = (values: Attributes): DeviceRoute => {
    latest = { ...applyAttributes('network' in values ? {} : latest, values), path } as DeviceRoute;
    return latest;
  };
  return recorded.map(({ position, ...values }) => {
    const before = values.before && applyValues(values.before);
    const after = values.after && applyValues(values.after);
    return { position, path, network: latest.network, before, after };
  });
}

/** Reconstructs from a backup's writes which routes existed just before the write with the index `position`. */
export function listRoutesBefore(writes: readonly RouteWrite[], position: number): DeviceRoute[] {
  return [...groupBy(writes, ({ path }) => path).values()].flatMap((writesToPath) => {
    const nextWrite = writesToPath.find((write) => write.position >= position);
    return (nextWrite ? nextWrite.before : writesToPath.at(-1)?.after) ?? [];
  });
}

/** Lists every version of a route that the writes replaced or produced. */
export function listRecordedRoutes(writes: readonly RouteWrite[]): DeviceRoute[] {
  return writes.flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
}
