import { filterPodLeases } from '../leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { resolveSite } from '../leases/resolve-site.ts';
import {
  isAddressInSubnet,
  parseRouteDestination,
  stripRouteDomain,
} from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { StaticRoute } from '../model/bigip/objects.ts';
import { type KubeNode, parsePodSubnets } from '../model/kube-node.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { formatSubnet } from '../net/address.ts';
import { createOverlapTest, type FamilyRange, parseRange } from '../net/overlap.ts';
import { findNetworksWithPoolMembers, findPodSubnet } from '../plan/bigip/routes/route-steps.ts';
import type { SubnetFact } from '../plan/gate/approval.ts';
import { scopeToSite } from '../site/route-domain.ts';
import type { Site } from '../site/site.ts';
import { Resolver } from '../traffic/resolver.ts';
import { listOwnedRoutes } from '../traffic/site-objects.ts';
import { findSubnetsBehindWiderRoutes } from '../traffic/wider-routes.ts';
import type { NodeHistory } from './nodes/node-history.ts';
import { listNodeAddresses } from './routes/stale-routes.ts';

/**
 * Tracks the history of the pod subnets for one BIG-IP, such as a node's change of address. The safety gate normally withholds risky
 * changes from `watch`, but allows a few if this history explains them (`plan/gate/exceptions.ts`).
 */
export class SubnetFacts {
  /**
   * The pod subnets that existed at startup and have had no route from flannel-bigip since. Null until the leases are read. A subnet that
   * disappears stays in the set, because Nodes and Calico blocks are read separately, so it may be missing only briefly.
   */
  #unroutedSinceStart: ReadonlySet<string> | null = null;
  /** The destinations of the site's routes when the BIG-IP was first read. Null until then. */
  #routedAtStart: ReadonlySet<string> | null = null;
  /** The destinations, without a route domain, of all routes that the site has had since startup. */
  readonly #routedEarlier = new Map<string, FamilyRange | null>();
  #lastSeenDevice: DeviceState | null = null;

  constructor(
    readonly bigipName: string,
    readonly site: Site,
    readonly nodeHistory: NodeHistory,
  ) {}

  /** Records which subnets have had a route since startup. Call this after every change of the observed state. */
  update(observed: ObservedState): void {
    const device = getObservedDevice(observed, this.bigipName);
    if (device === this.#lastSeenDevice && this.#unroutedSinceStart?.size === 0) return;
    this.#lastSeenDevice = device;

    const routes = device === null ? [] : listOwnedRoutes(device, this.site);
    for (const network of routes.map((route) => stripRouteDomain(route.network))) {
      if (!this.#routedEarlier.has(network)) this.#routedEarlier.set(network, parseRange(network));
    }
    if (device !== null) this.#routedAtStart ??= new Set(routes.map(({ network }) => network));
    if (this.#unroutedSinceStart?.size === 0) return;

    const subnets = listPodSubnets(this.site, observed);
    if (subnets === null) return;

    const routedSubnets = new Set(routes.map(({ network }) => findPodSubnet(network, subnets)));
    const candidates = [...(this.#unroutedSinceStart ?? subnets)];
    this.#unroutedSinceStart = new Set(candidates.filter((subnet) => !routedSubnets.has(subnet)));
  }

  list(observed: ObservedState): SubnetFact[] {
    const { bigipName: place } = this;
    const device = getObservedDevice(observed, place);
    const unroutedSinceStart = this.#unroutedSinceStart;
    if (device === null || unroutedSinceStart === null) return [];

    const createFacts = (kind: SubnetFact['kind'], subnets: Iterable<string>) =>
      [...subnets].map((subnet) => ({ kind, place, subnet }));
    const podSubnets = listPodSubnets(this.site, observed) ?? new Set<string>();
    const routedEarlier = this.selectSubnetsRoutedEarlier(podSubnets);
    const newOrRouted = [...podSubnets].filter((subnet) => !unroutedSinceStart.has(subnet));
    const newSubnets = newOrRouted.filter((subnet) => !routedEarlier.has(subnet));
    const wereAllRouted = this.#routedEarlier.size > 0 && unroutedSinceStart.size === 0;
    const { nodes } = observed;
    const hasNodeSubnets = storesSubnetsInKubernetes(this.site) && nodes.state === 'read';
    return [
      ...createFacts('new-or-routed-earlier', newOrRouted),
      ...createFacts('routed-earlier', routedEarlier),
      ...(wereAllRouted ? createFacts('new-on-routed-bigip', newSubnets) : []),
      ...(unroutedSinceStart.size > 0 ? this.findSubnetsBesideRoutedOnes(device, observed) : []),
      ...(hasNodeSubnets ? this.explainOutdatedRoutes(device, nodes.value) : []),
    ];
  }

  /** A route may cover half of a pod subnet, and the gate looks up the facts of the whole subnet. */
  private selectSubnetsRoutedEarlier(podSubnets: ReadonlySet<string>): ReadonlySet<string> {
    const overlapsPodSubnet = createOverlapTest([...podSubnets].map(parseRange));
    const selected = new Set<string>();
    for (const [network, range] of this.#routedEarlier) {
      if (overlapsPodSubnet(range)) selected.add(findPodSubnet(network, podSubnets));
    }
    return selected;
  }

  /**
   * Finds the subnets behind a wider route under which the site already routes pool members directly. Only routes that existed at
   * startup count, so that the route of one new node does not take all other nodes off the wider route.
   */
  private findSubnetsBesideRoutedOnes(device: DeviceState, observed: ObservedState): SubnetFact[] {
    const { bigipName: place } = this;
    const site = resolveSite(this.site, observed);
    const bigip = site.bigips.find(({ name }) => name === place);
    const leases = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
    if (bigip === undefined) return [];

    const networks = listOwnedRoutes(device, site)
      .map(({ network }) => network)
      .filter((network) => this.#routedAtStart?.has(network));
    const { members } = scopeToSite(device, site, place);
    const networksWithMembers = [...findNetworksWithPoolMembers(members, new Set(networks))];
    const coversRoutedMembers = ({ network: destination }: StaticRoute) =>
      networksWithMembers.some(
        (network) => network && isAddressInSubnet(network, parseRouteDestination(destination)),
      );
    return findSubnetsBehindWiderRoutes(leases, device, bigip, site)
      .filter(({ route }) => coversRoutedMembers(route))
      .map(({ subnet }) => ({ kind: 'beside-routed-subnet', place, subnet: formatSubnet(subnet) }));
  }

  /** Finds the routes that are outdated for a reason that `watch` has observed: the Node changed its address, or the subnet moved to another Ready Node. */
  private explainOutdatedRoutes(device: DeviceState, nodes: readonly KubeNode[]): SubnetFact[] {
    const { bigipName: place, nodeHistory } = this;
    const resolver = new Resolver(device);
    const readyAddresses = new Set(
      nodes.filter(({ isReady }) => isReady).flatMap(listNodeAddresses),
    );
    const nodeBySubnet = new Map(
      nodes.flatMap((node) => parsePodSubnets(node).map((subnet) => [formatSubnet(subnet), node])),
    );

    return listOwnedRoutes(device, this.site).flatMap((route): SubnetFact[] => {
      const subnet = findPodSubnet(route.network, nodeBySubnet);
      const node = nodeBySubnet.get(subnet);
      const { target, vtepMac } = resolver.resolveRoute(route);
      if (node === undefined || target === null) return [];

      const leadsToNode = listNodeAddresses(node).includes(target);
      const outdatedAddress = leadsToNode ? vtepMac : target;
      if (outdatedAddress !== null && nodeHistory.hadAddress(node, outdatedAddress))
        return [{ kind: 'node-readdressed', place, subnet }];
      if (leadsToNode) return [];

      const areBothReady =
        node.isReady && readyAddresses.has(target) && nodeHistory.isReadyStatusCurrent(subnet);
      return areBothReady ? [{ kind: 'moved-between-ready-nodes', place, subnet }] : [];
    });
  }
}

/** Lists the subnets of the nodes in plain CIDR notation. Returns null if the leases were not read. */
export function listPodSubnets(site: Site, observed: ObservedState): ReadonlySet<string> | null {
  const leases = getObservedLeases(observed, site);
  if (leases === null) return null;
  return new Set(filterPodLeases(leases, site).flatMap(({ subnets }) => subnets.map(formatSubnet)));
}
