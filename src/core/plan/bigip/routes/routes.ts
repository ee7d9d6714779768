import { groupBy } from '../../../../util/group-by.ts';
import {
  addressToString,
  clearHostBits,
  parseAddress,
  type Subnet,
} from '../../../../util/net/address.ts';
import { isNodeLease, isReadableLeaseValue, type Lease } from '../../../flannel/lease.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import {
  isRoutableSubnet,
  listServedSubnets,
  storesSubnetsInKubernetes,
} from '../../../leases/leases.ts';
import { advise, citeCommand } from '../../../model/advice.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripMask,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import { getParentFolder } from '../../../model/bigip/full-paths.ts';
import {
  isCisRoute,
  LOCAL_FOLDER,
  type Named,
  type SelfIp,
  type StaticRoute,
} from '../../../model/bigip/objects.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { hasAddressFamily, type RoutedBigIp, type Site } from '../../../site/site.ts';
import {
  findLeasedNetwork,
  groupTemporaryRoutes,
  isStaleRoute,
} from '../../../traffic/route-subnets.ts';
import { listConnectedNetworks } from '../../../traffic/routing/connected-networks.ts';
import { leadsToNode } from '../../../traffic/routing/next-hops.ts';
import {
  buildOwnedObjectName,
  collectLeasedNetworks,
  formatOwnerTag,
  formatRouteNetwork,
  getRouteNote,
  isAdoptableRoute,
  listOwnedRoutes,
  listTunnelRoutes,
} from '../../../traffic/site-objects.ts';
import { checkCniMatchesCluster } from '../../nodes/cluster-checks.ts';
import { checkLeftoverNodes } from '../../nodes/shared-subnet.ts';
import type { DevicePlanInput } from '../../options.ts';
import { buildDeleteSteps, type DeviceStep, type StepPlan } from '../step.ts';
import { GatewayFinder, isGatewayAddress, isOffLinkNode } from './gateways.ts';
import { type OffLinkNode, reportOffLinkNodes } from './off-link-nodes.ts';
import {
  checkConflictingRoute,
  checkConflictingSelfIp,
  checkRouteFolderSync,
  createDuplicateSubnetFinding,
  createNodesWithoutFlannelWarning,
  createNoLeasesWarning,
  createStaleRouteWarnings,
  reportRetainedStaleRoutes,
} from './route-findings.ts';
import {
  chooseNetworkRoutes,
  type DesiredRoute,
  type DeviceRoute,
  type NetworkRoutes,
  planLocalFolderSteps,
  planRouteSteps,
  type RouteOptions,
} from './route-steps.ts';

export interface RoutesPlan extends StepPlan {
  /** The node addresses that the desired routes use as gateways, with their route domain. */
  readonly gateways: readonly string[];
  /** True if the routes are outdated, and only a ConfigSync from the HA peer can update them. */
  readonly isWaitingForSync: boolean;
}

type RoutesInput = Pick<
  DevicePlanInput<RoutedBigIp>,
  | 'bigip'
  | 'site'
  | 'device'
  | 'leases'
  | 'cluster'
  | 'pods'
  | 'prune'
  | 'canMoveRoutes'
  | 'adopt'
  | 'unreadPools'
  | 'outageRules'
>;

/**
 * Plans one static route for each pod subnet, and deletes the routes of nodes that have left. Routes that do not belong to the site
 * are left unchanged unless they are adopted.
 *
 * @param receivesRoutesBySync true if this BIG-IP gets its routes from its HA peer through ConfigSync
 */
export function planRoutes(input: RoutesInput, receivesRoutesBySync = false): RoutesPlan {
  const { bigip, site, device, leases } = input;
  const nodes = filterPodLeases(leases ?? [], site);
  const emptyPlan = { steps: [], gateways: [], isWaitingForPeer: false, isWaitingForSync: false };
  if (nodes.length === 0)
    return { ...emptyPlan, findings: leases ? [createNoLeasesWarning(bigip, site)] : [] };
  const cniMismatch = checkCniMatchesCluster(nodes, site, input.pods);
  if (cniMismatch?.severity === 'error') return { ...emptyPlan, findings: [cniMismatch] };

  const isInEnabledFamily = (subnet: Subnet | null) =>
    subnet !== null && hasAddressFamily(bigip, subnet.family);
  const ownedRoutes = listOwnedRoutes(device, site);
  const currentRoutes = ownedRoutes.filter((route) =>
    isInEnabledFamily(parseBigipSubnet(route.network)),
  );
  const { partition } = bigip.names;
  const folder =
    partition === undefined ? chooseRouteFolder(device, currentRoutes) : `/${partition}`;

  const leasedNetworks = collectLeasedNetworks(nodes, resolveDeviceNames(bigip).routeDomain);
  // A file with a list of Nodes may be outdated, so stale routes are deleted only with --prune.
  const retainsStaleRoutes = site.kubernetes.nodeList !== undefined && !input.prune;
  const managedRoutes = retainsStaleRoutes
    ? currentRoutes.filter((route) => !isStaleRoute(route, leasedNetworks))
    : currentRoutes;

  const desired = buildDesiredRoutes(input, nodes, currentRoutes, folder);
  const comparison = compareRoutes(input, desired.onLinkRoutes, managedRoutes, leasedNetworks, {
    folder,
    receivesRoutesBySync,
  });
  const disabledFamilyDeletions = buildDeleteSteps('route', subtract(ownedRoutes, currentRoutes));
  const deletions = [...comparison.deletions, ...disabledFamilyDeletions].filter(
    ({ path }) => !receivesRoutesBySync || getParentFolder(path) !== folder,
  );

  // Routes through an old tunnel have no node addresses as gateways, so they cannot show whether the Nodes are from the right
  // cluster.
  const directRoutes = subtract(currentRoutes, listTunnelRoutes(site, device)).map((route) => ({
    ...route,
    network: findLeasedNetwork(route, leasedNetworks) ?? route.network,
  }));

  return {
    steps: [...deletions, ...comparison.upserts],
    findings: [
      ...reportOffLinkNodes(input, desired.offLinkNodes, currentRoutes),
      ...desired.findings,
      ...checkLeftoverNodes(nodes, site),
      ...(cniMismatch ? [cniMismatch] : []),
      ...(partition === undefined ? checkRouteFolderSync(input, folder) : []),
      ...comparison.findings,
      ...reportRetainedStaleRoutes(subtract(currentRoutes, managedRoutes)),
      ...(storesSubnetsInKubernetes(site) ? checkRoutesMatchNodes(input, directRoutes, nodes) : []),
    ],
    isWaitingForPeer: comparison.isWaitingForPeer,
    isWaitingForSync:
      comparison.isWaitingForSync || (receivesRoutesBySync && disabledFamilyDeletions.length > 0),
    gateways: desired.routes.map(({ gateway }) => gateway),
  };
}

/** Returns the items that are not excluded. It uses a set because a cluster may have 20,000 subnets. */
function subtract<T>(items: readonly T[], excluded: readonly T[]): readonly T[] {
  const excludedSet = new Set(excluded);
  return items.filter((item) => !excludedSet.has(item));
}

interface DesiredRoutes {
  readonly routes: readonly DesiredRoute[];
  /** The routes that the BIG-IP accepts, because their gateway is in a connected network. */
  readonly onLinkRoutes: readonly DesiredRoute[];
  readonly offLinkNodes: readonly OffLinkNode[];
  readonly findings: readonly Finding[];
}

/** Builds one route for each pod subnet, and reports the subnets for which no gateway can be chosen. */
function buildDesiredRoutes(
  { bigip, site, device }: RoutesInput,
  nodes: readonly Lease[],
  currentRoutes: readonly StaticRoute[],
  folder: string,
): DesiredRoutes {
  const { routeDomain } = resolveDeviceNames(bigip);
  const currentGateways = new Map(currentRoutes.map(({ network, gateway }) => [network, gateway]));
  const podSubnets = listServedSubnets(nodes, bigip).filter(({ subnet }) =>
    isRoutableSubnet(subnet, site),
  );
  const routedLeases = new Set(podSubnets.map(({ lease }) => lease));
  // With the same list, the finder shares the packet tracer's index of node addresses.
  const leases = routedLeases.size === nodes.length ? nodes : [...routedLeases];
  const finder = new GatewayFinder(leases, bigip, site, device);
  const isOnLink = createOnLinkPredicate(device);
  const claimsByNetwork = groupBy(podSubnets, ({ subnet }) =>
    formatRouteNetwork(subnet, routeDomain),
  );

  const routes: DesiredRoute[] = [];
  const onLinkRoutes: DesiredRoute[] = [];
  const offLinkNodes: OffLinkNode[] = [];
  const findings: Finding[] = [];
  for (const [network, claims] of claimsByNetwork) {
    const currentGateway = parseAddress(
      stripRouteDomainAndMask(currentGateways.get(network) ?? ''),
    );
    const results = claims.flatMap(
      ({ lease, subnet }) => finder.findGateway(lease, subnet, currentGateway) ?? [],
    );
    offLinkNodes.push(...results.filter(isOffLinkNode));
    findings.push(
      ...results.flatMap((result) =>
        isGatewayAddress(result) || isOffLinkNode(result) ? [] : result,
      ),
    );

    const addresses = results.filter(isGatewayAddress);
    if (new Set(addresses.map(addressToString)).size > 1) {
      const conflictingLeases = claims.map(({ lease }) => lease);
      findings.push(
        createDuplicateSubnetFinding(network, conflictingLeases, currentGateway !== null, site),
      );
      continue;
    }
    const [address] = addresses;
    if (address === undefined) continue;
    const gateway = appendRouteDomain(addressToString(address), routeDomain);
    // A lease that points at a self IP is the BIG-IP's own, left over from VXLAN mode.
    if (device.selfIps.some((selfIp) => stripMask(selfIp.address) === gateway)) continue;

    const path = `${folder}/${buildOwnedObjectName(site, network)}`;
    const route = { path, network, gateway, description: formatOwnerTag(site) };
    routes.push(route);
    if (isOnLink(gateway)) onLinkRoutes.push(route);
    else
      offLinkNodes.push(
        ...claims.map(({ lease }) => ({ lease, address, isCutOff: isNodeLease(lease) })),
      );
  }

  const leasesWithoutFlannel = leases.filter(({ value }) => !isReadableLeaseValue(value));
  if (storesSubnetsInKubernetes(site) && leasesWithoutFlannel.length > 0) {
    findings.push(createNodesWithoutFlannelWarning(bigip, leasesWithoutFlannel, site));
  }
  return { routes, onLinkRoutes, offLinkNodes, findings };
}

/**
 * Creates a function that tests whether a gateway is in a connected network. It returns true if the connected networks are unknown.
 * A BIG-IP rejects a route with any other gateway, even one that arrives through ConfigSync.
 */
function createOnLinkPredicate(device: DeviceState): (gateway: string) => boolean {
  const networks = listConnectedNetworks(device).map(({ network }) => ({
    routeDomain: parseRouteDomain(network),
    subnet: parseBigipSubnet(network),
  }));
  return (gateway) =>
    networks.length === 0 ||
    networks.some(
      ({ routeDomain, subnet }) =>
        routeDomain === parseRouteDomain(gateway) && isAddressInSubnet(gateway, subnet),
    );
}

/**
 * Warns if no existing route matches a Node, which suggests a kubeconfig for the wrong cluster. Most clusters use the same cluster
 * CIDR, so only the gateways tell them apart. With etcd, the prefix and the endpoints identify the cluster instead.
 */
function checkRoutesMatchNodes(
  { bigip, site }: RoutesInput,
  currentRoutes: readonly Named<StaticRoute>[],
  nodes: readonly Lease[],
): Finding[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  // Two Nodes can have the same subnet, and a Node counts even if it gets no route because its gateway is ambiguous.
  const holdersByNetwork = groupBy(listServedSubnets(nodes, bigip), ({ subnet }) =>
    formatRouteNetwork(subnet, routeDomain),
  );
  const routesInDomain = currentRoutes.filter(
    ({ gateway }) => parseRouteDomain(gateway ?? '') === routeDomain,
  );
  const hasMatch = routesInDomain.some(({ network, gateway }) =>
    holdersByNetwork
      .get(network)
      ?.some(({ lease }) => leadsToNode({ network, target: gateway }, lease, { bigip, site })),
  );
  const [example] = currentRoutes;
  if (example === undefined || hasMatch) return [];

  const message = `The Nodes may belong to another cluster. No Node matches any route that ${bigip.name} has for site ${site.name}, such as ${example.network} via ${example.gateway}.`;
  const fix = advise`Check the kubeconfig and its context, or the node list. If the cluster is correct, run ${citeCommand('apply')}.`;
  return [liveWarning('other-cluster', undefined, message, fix)];
}

/** The steps that turn a site's current routes on a BIG-IP into the desired ones. */
export interface RouteComparison extends Omit<RoutesPlan, 'steps' | 'gateways'> {
  /** The steps that create, update or recreate the desired routes. */
  readonly upserts: readonly DeviceStep[];
  /** The steps that delete the routes to subnets that are no longer leased. */
  readonly deletions: readonly DeviceStep[];
}

/**
 * Compares a site's routes with the desired ones. Routes that do not belong to the site are left unchanged unless they are adopted.
 *
 * @param managedRoutes the site's routes that this run may change
 * @param leasedNetworks the subnets of all leases, including those for which no gateway is known
 */
export function compareRoutes(
  input: Pick<DevicePlanInput, 'bigip' | 'site' | 'device' | 'leases' | 'canMoveRoutes' | 'adopt'>,
  desiredRoutes: readonly DesiredRoute[],
  managedRoutes: readonly Named<StaticRoute>[],
  leasedNetworks: ReadonlySet<string | null>,
  { folder, receivesRoutesBySync }: Pick<RouteOptions, 'folder' | 'receivesRoutesBySync'>,
): RouteComparison {
  const { site, device, canMoveRoutes } = input;
  const managedByNetwork = indexByNetwork(managedRoutes);
  const foreignRoutes = device.routes.filter(
    ({ network, path }) => managedByNetwork.get(network)?.path !== path,
  );
  const isAdopted = (route: DeviceRoute) => input.adopt === '' && isAdoptableRoute(route);
  const adoptedByNetwork = indexByNetwork(foreignRoutes.filter(isAdopted));
  const conflictByNetwork = indexByNetwork(foreignRoutes.filter((route) => !isAdopted(route)));
  const selfIpByNetwork = new Map(
    device.selfIps.map((selfIp) => [formatSelfIpNetwork(selfIp), selfIp.path]),
  );

  const staleRoutes = managedRoutes.filter((route) => isStaleRoute(route, leasedNetworks));
  const temporaryByNetwork = groupTemporaryRoutes(managedRoutes, leasedNetworks);

  const options: RouteOptions = {
    site,
    folder: device.peers.length > 0 ? LOCAL_FOLDER : folder,
    canMoveRoutes,
    receivesRoutesBySync,
    foreignNetworks: new Set(foreignRoutes.map(({ network }) => network)),
  };
  const transitions = desiredRoutes.flatMap((route) => {
    const { network } = route;
    const conflict = conflictByNetwork.get(network);
    const temporaryRoutes = temporaryByNetwork.get(network) ?? [];
    // More-specific routes override a conflicting route if CIS maintains it, or if an interrupted `--adopt` has already created
    // them.
    const overridesConflict =
      conflict !== undefined && (isCisRoute(conflict) || temporaryRoutes.length > 0);
    if (selfIpByNetwork.has(network) || (conflict && !overridesConflict)) return [];

    const existing = managedByNetwork.get(network) ?? adoptedByNetwork.get(network);
    const desired = inheritMtuAndNote(existing ?? conflict ?? temporaryRoutes[0], route, site);
    const current = { whole: existing ? [existing] : [], parts: temporaryRoutes };
    return [planRoutesOfNetwork(desired, current, overridesConflict, options)];
  });
  const steps = planRouteSteps(transitions, options);

  return {
    isWaitingForPeer: transitions.some(({ isWaitingForPeer }) => isWaitingForPeer),
    isWaitingForSync:
      transitions.some(({ isWaitingForSync }) => isWaitingForSync) ||
      (receivesRoutesBySync && staleRoutes.length > 0),
    upserts: [...planLocalFolderSteps(steps, device), ...steps],
    deletions: buildDeleteSteps('route', staleRoutes),
    findings: [
      ...createStaleRouteWarnings(staleRoutes, input),
      ...desiredRoutes.flatMap((route) =>
        checkConflictingRoute(route, input, conflictByNetwork.get(route.network)),
      ),
      ...desiredRoutes.flatMap((route) =>
        checkConflictingSelfIp(route, selfIpByNetwork.get(route.network)),
      ),
    ],
  };
}

/**
 * Chooses the routes that one pod subnet has after this run. Also determines whether the desired route must wait for a run that
 * includes the HA peer, or for a ConfigSync.
 */
function planRoutesOfNetwork(
  desired: DesiredRoute,
  current: NetworkRoutes,
  hasForeignRoute: boolean,
  options: RouteOptions,
) {
  const chooseWith = (overrides: Partial<RouteOptions>) =>
    chooseNetworkRoutes(desired, current, hasForeignRoute, { ...options, ...overrides });
  const result = chooseNetworkRoutes(desired, current, hasForeignRoute, options);
  const resultWithPeer = options.canMoveRoutes ? result : chooseWith({ canMoveRoutes: true });
  const planStepsWithoutSync = () => {
    const next = chooseWith({ receivesRoutesBySync: false });
    return planRouteSteps([{ wanted: desired, now: current, next }], options);
  };

  return {
    wanted: desired,
    now: current,
    next: result,
    isWaitingForPeer: resultWithPeer.whole[0]?.path !== result.whole[0]?.path,
    isWaitingForSync: options.receivesRoutesBySync && planStepsWithoutSync().length > 0,
  };
}

export function indexByNetwork(routes: readonly DeviceRoute[]): ReadonlyMap<string, DeviceRoute> {
  return new Map(routes.map((route) => [route.network, route]));
}

/**
 * Copies the MTU and the note of a replaced route to the new route, because the site file can declare neither.
 * After an interrupted run, `replaced` may be a temporary route.
 */
function inheritMtuAndNote(
  replaced: DeviceRoute | undefined,
  route: DesiredRoute,
  site: Site,
): DesiredRoute {
  if (replaced === undefined) return route;
  const note = getRouteNote(replaced, site);
  const withNote = note === '' ? route : { ...route, description: `${route.description}${note}` };
  return replaced.mtu === undefined ? withNote : { ...withNote, mtu: replaced.mtu };
}

/** Formats the network of a self IP in the notation of a route's network. */
function formatSelfIpNetwork({ address }: SelfIp): string | null {
  const subnet = parseBigipSubnet(address);
  return subnet && formatRouteNetwork(clearHostBits(subnet), parseRouteDomain(address));
}

/**
 * Chooses the default folder for a site's routes. An HA pair uses a folder that ConfigSync does not copy, because a gateway that
 * the peer cannot reach would make the sync fail.
 */
export function chooseRouteFolder(
  { peers }: DeviceState,
  ownedRoutes: readonly Named<StaticRoute>[],
): string {
  // Routes that are already in the unsynchronized folder stay there, even if the BIG-IP no longer has an HA peer.
  const usesLocalFolder = ownedRoutes.some(({ path }) => path.startsWith(`${LOCAL_FOLDER}/`));
  return usesLocalFolder || peers.length > 0 ? LOCAL_FOLDER : '/Common';
}
