// A plan for thousands of nodes takes about a second, and a new node should not wait that long for its route. Once a whole plan has left
// nothing to do, its nodes and routes count as settled. Later plans may omit those that have not changed, provided that they have no
// address in common with a node that has. Nothing here does I/O.

import { isDeepStrictEqual } from 'node:util';
import { isNodeLease, type Lease } from '../../../core/flannel/lease.ts';
import { filterLeaseSources, forEachLeaseSource } from '../../../core/leases/lease-sources.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { listLeaseNodeAddresses } from '../../../core/leases/node-addresses.ts';
import { parseAddressAsRange, stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState, PoolListing } from '../../../core/model/bigip/device-state.ts';
import { getParentFolder } from '../../../core/model/bigip/full-paths.ts';
import type { Named, StaticRoute } from '../../../core/model/bigip/objects.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import { explainHiddenPools } from '../../../core/traffic/pools/hidden-partitions.ts';
import { listOwnedRoutes } from '../../../core/traffic/site-objects.ts';
import { groupBy } from '../../../util/group-by.ts';
import {
  addressToRange,
  createOverlapTest,
  type FamilyRange,
  parseRange,
  subnetToRange,
} from '../../../util/net/overlap.ts';

interface NodeRanges {
  /** The name of the Node, or the key of the lease in etcd. */
  readonly key: string;
  readonly subnets: readonly FamilyRange[];
  /** The node's pod subnets and its own addresses. */
  readonly addresses: readonly FamilyRange[];
}

interface RouteRanges {
  readonly route: Named<StaticRoute>;
  readonly network: FamilyRange | null;
  readonly gateway: FamilyRange | null;
}

export class SettledCluster {
  readonly site: Site;
  readonly bigipNames: readonly string[];
  readonly settledState: ObservedState;
  readonly #sources = new Map<string, object>();
  readonly #nodes: readonly NodeRanges[];
  readonly #routes: readonly RouteRanges[];
  readonly #omittableKeys: ReadonlySet<string>;
  readonly #omittableRoutes: ReadonlySet<StaticRoute>;

  /** @param settledState a state for which the plan of these BIG-IPs had nothing to write, withhold or reject */
  constructor(site: Site, bigipNames: readonly string[], settledState: ObservedState) {
    this.site = site;
    this.bigipNames = bigipNames;
    this.settledState = settledState;
    forEachLeaseSource(site, settledState, (key, source) => this.#sources.set(key, source));
    const leases = getObservedLeases(settledState, site) ?? [];
    this.#nodes = leases.filter(isNodeLease).map(toNodeRanges);
    const routesByBigip = this.listDevices(settledState).map((device) =>
      listOwnedRoutes(device, site).map(toRouteRanges),
    );
    this.#routes = routesByBigip.flat();

    const isSample = createOverlapTest(chooseSampleRanges(routesByBigip, this.#nodes));
    const omittableNodes = this.#nodes.filter(({ subnets }) => !subnets.some(isSample));
    const omittableRoutes = this.#routes.filter(
      ({ network, gateway }) => gateway !== null && !isSample(network),
    );
    this.#omittableKeys = new Set(omittableNodes.map(({ key }) => key));
    this.#omittableRoutes = new Set(omittableRoutes.map(({ route }) => route));
  }

  /**
   * Returns the state without the settled nodes, their routes and the pool members. Returns null if the whole cluster must be planned,
   * because more has changed than some nodes and their new routes, or because one of those nodes may affect another.
   */
  omitFrom(observed: ObservedState): ObservedState | null {
    const changedKeys = this.hasSameConfiguration(observed) && this.findChangedKeys(observed);
    if (!changedKeys) return null;

    const currentState = filterLeaseSources(this.site, observed, (key) => changedKeys.has(key));
    const changedNodes = [
      ...this.#nodes.filter(({ key }) => changedKeys.has(key)),
      ...(getObservedLeases(currentState, this.site) ?? []).map(toNodeRanges),
    ];
    const overlapsNode = createOverlapTest(changedNodes.flatMap(({ addresses }) => addresses));
    const overlapsSubnet = createOverlapTest(changedNodes.flatMap(({ subnets }) => subnets));
    const mayAffectOthers =
      this.#nodes.some(
        ({ key, addresses }) => addresses.some(overlapsNode) && !changedKeys.has(key),
      ) || this.#routes.some(({ gateway }) => overlapsSubnet(gateway));
    if (mayAffectOthers || this.hasHiddenPools(observed)) return null;

    const affectedRoutes = new Set<StaticRoute>(
      this.#routes.filter(({ network }) => overlapsNode(network)).map(({ route }) => route),
    );
    const isKeyKept = (key: string) => !this.#omittableKeys.has(key) || changedKeys.has(key);
    const isRouteKept = (route: StaticRoute) =>
      !this.#omittableRoutes.has(route) || affectedRoutes.has(route);
    return {
      ...filterLeaseSources(this.site, observed, isKeyKept),
      bigips: this.filterRoutesAndDropPools(observed, isRouteKept),
    };
  }

  /** Returns whether everything but the leases, the pools and added routes is as it was. */
  private hasSameConfiguration(observed: ObservedState): boolean {
    const getNetworkConfig = ({ etcd }: ObservedState) =>
      etcd.state === 'read' ? etcd.value.keys.config : null;
    const isSameDevice = (name: string) => {
      const settled = getObservedDevice(this.settledState, name);
      const current = getObservedDevice(observed, name);
      return settled !== null && current !== null && hasOnlyGainedRoutes(settled, current);
    };
    return (
      observed.serviceSlices.state === 'not-requested' &&
      isDeepStrictEqual(getNetworkConfig(this.settledState), getNetworkConfig(observed)) &&
      this.bigipNames.every(isSameDevice)
    );
  }

  /** Returns the keys of the Nodes or leases that were added or changed. Returns null if one was deleted. */
  private findChangedKeys(observed: ObservedState): ReadonlySet<string> | null {
    const changedKeys = new Set<string>();
    let remainingCount = 0;
    forEachLeaseSource(this.site, observed, (key, source) => {
      const settled = this.#sources.get(key);
      if (settled !== undefined) remainingCount++;
      if (settled !== source && !isDeepStrictEqual(settled, source)) changedKeys.add(key);
    });
    return remainingCount === this.#sources.size ? changedKeys : null;
  }

  private hasHiddenPools(observed: ObservedState): boolean {
    return this.site.bigips.some((bigip) => {
      const device = getObservedDevice(observed, bigip.name);
      return device !== null && explainHiddenPools(bigip, device, this.site, observed) !== null;
    });
  }

  private listDevices(observed: ObservedState): DeviceState[] {
    return this.bigipNames.flatMap((name) => getObservedDevice(observed, name) ?? []);
  }

  private filterRoutesAndDropPools(
    observed: ObservedState,
    isKept: (route: StaticRoute) => boolean,
  ): ObservedState['bigips'] {
    const bigips = new Map(observed.bigips);
    for (const name of this.bigipNames) {
      const result = bigips.get(name);
      if (result?.state !== 'read') continue;
      // With `partitionAccess`, the dropped pools would seem to be hidden from the account.
      const { partitionAccess: _, routes, ...otherFields } = result.value.device;
      const device = { ...otherFields, routes: routes.filter(isKept), members: [], emptyPools: [] };
      bigips.set(name, { ...result, value: { ...result.value, device } });
    }
    return bigips;
  }
}

/**
 * Chooses one route in each folder of each BIG-IP, and returns its destination and all subnets of its node. Every plan keeps them,
 * because the site's routes decide in which folder new ones are created.
 */
function chooseSampleRanges(
  routesByBigip: readonly (readonly RouteRanges[])[],
  nodes: readonly NodeRanges[],
): (FamilyRange | null)[] {
  const isLeased = createOverlapTest(nodes.flatMap(({ subnets }) => subnets));
  const routesByFolder = routesByBigip.flatMap((routes) => [
    ...groupBy(routes, ({ route }) => getParentFolder(route.path)).values(),
  ]);
  const networks = routesByFolder.map(
    (routes) => (routes.find(({ network }) => isLeased(network)) ?? routes[0])?.network ?? null,
  );

  const overlapsNetwork = createOverlapTest(networks);
  const sampleNodes = nodes.filter(({ subnets }) => subnets.some(overlapsNetwork));
  return [...networks, ...sampleNodes.flatMap(({ subnets }) => subnets)];
}

function hasOnlyGainedRoutes(settled: DeviceState, current: DeviceState): boolean {
  const ignored: Record<keyof PoolListing | 'routes', null> = {
    routes: null,
    members: null,
    emptyPools: null,
    poolsIncompleteBecause: null,
    fqdnTemplates: null,
    monitorRules: null,
    monitors: null,
    policies: null,
    dataGroups: null,
    partitionAccess: null,
  };
  return (
    settled.routes.every((route, index) => route === current.routes[index]) &&
    isDeepStrictEqual({ ...settled, ...ignored }, { ...current, ...ignored })
  );
}

function toNodeRanges(lease: Lease): NodeRanges {
  const ips = [...listLeaseNodeAddresses(lease, 4), ...listLeaseNodeAddresses(lease, 6)];
  const subnets = lease.subnets.map(subnetToRange);
  return { key: lease.object, subnets, addresses: [...subnets, ...ips.map(addressToRange)] };
}

function toRouteRanges(route: Named<StaticRoute>): RouteRanges {
  const network = parseRange(stripRouteDomain(route.network));
  return { route, network, gateway: parseAddressAsRange(route.gateway ?? '') };
}
