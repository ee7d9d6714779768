import { addressToString, type Subnet } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { CCCL_FLANNEL_NAME_WARNING, CIS_START_WARNING } from '../../../cis/advice.ts';
import { FALLBACK_CNI } from '../../../cni/registry.ts';
import type { Lease } from '../../../flannel/lease.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import {
  createLeaseLookupByNodeAddress,
  formatLeaseSubnets,
} from '../../../leases/former-subnets.ts';
import { storesSubnetsInKubernetes, usesPodCidr } from '../../../leases/leases.ts';
import { advise, citeCommand } from '../../../model/advice.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import {
  type ArpEntry,
  isCisRoute,
  type Named,
  type StaticRoute,
} from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { UNALLOCATED_SUBNET } from '../../../site/allocated-subnet.ts';
import type { RoutedBigIp, Site } from '../../../site/site.ts';
import { canRunWatch } from '../../../site/site.ts';
import { suggestCniEdit } from '../../../site/snippets.ts';
import { getResolver } from '../../../traffic/routing/resolver.ts';
import { findRouteSite, formatOwnerTag } from '../../../traffic/site-objects.ts';
import { adviseOnSharedSubnet } from '../../nodes/shared-subnet.ts';
import type { DevicePlanInput } from '../../options.ts';
import { buildDeleteSteps, buildDeviceStep, getObjectAttributes, toManualSteps } from '../step.ts';

const DISABLE_CIS_ROUTES_FIX = `Restart CIS without --static-routing-mode. ${CIS_START_WARNING} Then run these commands on the BIG-IP:`;

const ROUTE_DOMAIN_HINT =
  'Two sites with the same cluster CIDR need separate route domains (management.routeDomain).';

interface RouteTarget {
  readonly network: string;
  readonly gateway: string;
}

/** Warns that a BIG-IP's routes are left unchanged because no node has a pod subnet. */
export function createNoLeasesWarning({ name }: RoutedBigIp, site: Site): Finding {
  const isInKubernetes = storesSubnetsInKubernetes(site);
  const message = `No cluster node has a ${isInKubernetes ? 'pod subnet' : 'subnet lease'}, so the routes on ${name} are left unchanged.`;
  const fix = isInKubernetes
    ? `Check that you are connected to the right cluster, and that ${usesPodCidr(site) ? 'its Nodes have a podCIDR' : `it runs ${site.cni}`}.`
    : 'Check that flanneld is running, and that --prefix matches its etcd prefix.';
  return liveWarning('routes-no-leases', undefined, message, fix);
}

/**
 * Warns that Nodes without flannel's annotations get no route. Their podCIDR is not enough, because Kubernetes also assigns
 * podCIDRs under Calico and Cilium, which do not use them.
 */
export function createNodesWithoutFlannelWarning(
  { name }: RoutedBigIp,
  leases: readonly Lease[],
  site: Site,
): Finding {
  const nodeNames = truncatedList(leases.map(({ object }) => object));
  const [likelyCni = FALLBACK_CNI] = leases.flatMap((lease) => lease.network ?? []);
  const message = `${name} gets no new route to the pods on ${nodeNames}, because flannel's Node annotations are missing. Either flanneld has not started there yet, or the cluster uses another CNI plugin.`;
  const fix = advise`Check the flannel pods on these nodes. If only these nodes run without flannel, add one of their labels to kubernetes.ignoreNodes. If the cluster does not use flannel, tell flannel-bigip which CNI plugin it uses. ${suggestCniEdit(likelyCni, site)}`;
  // flanneld annotates its Node at startup, so a Node without annotations has not run it yet (source: flannel's `subnet/kube`).
  return liveWarning('node-without-flannel', leases[0]?.object ?? '', message, fix);
}

/** Reports that several nodes have the same pod subnet. This is a warning if a route to the subnet exists, and otherwise an error. */
export function createDuplicateSubnetFinding(
  network: string,
  leases: readonly Lease[],
  hasRoute: boolean,
  site: Site,
): Finding {
  const nodeNames = truncatedList(leases.map(({ object }) => object));
  const message = `Nodes ${nodeNames} have the same pod subnet ${network}, so its gateway cannot be determined.${hasRoute ? ' The existing route is left unchanged.' : ''}`;
  const fix = adviseOnSharedSubnet(network.replace(/%\d+/, ''), leases, site);
  return (hasRoute ? liveWarning : liveError)('gateway-shared', network, message, fix);
}

/**
 * Warns about stale routes that are kept. The Nodes were read from a file, which may be outdated,
 * so only `--prune` deletes routes for missing Nodes.
 */
export function reportRetainedStaleRoutes(routes: readonly Named<StaticRoute>[]): Finding[] {
  const [example] = routes;
  if (example === undefined) return [];
  const networks = truncatedList(routes.map(({ network }) => network));
  const message = `No Node in the node list has the pod subnet ${networks}. The existing routes are kept, because the list may be outdated.`;
  const fix = advise`If these nodes were removed, run ${citeCommand('apply', '--prune')}.`;
  // Even a node that returns leaves a stale route, because it gets a different podCIDR (kube-controller-manager 1.34.3).
  return [liveWarning('route-without-lease', example.path, message, fix)];
}

/** Reports an error if the folder for routes belongs to a device group, because ConfigSync would copy the routes to the HA peer. */
export function checkRouteFolderSync(
  { bigip, device }: Pick<DevicePlanInput, 'bigip' | 'device'>,
  folder: string,
): Finding[] {
  const deviceGroup = device.folders.find(({ path }) => path === folder)?.deviceGroup ?? 'none';
  if (deviceGroup === 'none') return [];
  const message = `The folder ${folder} on ${bigip.name} is in the device group ${deviceGroup}. ConfigSync copies its routes to the HA peer, and fails if the peer cannot reach a gateway.`;
  const step = buildDeviceStep('folder', folder, { deviceGroup }, { deviceGroup: 'none' });
  // One route that is invalid on the peer fails the whole sync (BIG-IP error 01070330).
  return [{ ...liveError('folder-synchronised', folder, message), byHand: toManualSteps([step]) }];
}

/**
 * Warns about each route that is deleted because its subnet has no lease. The node may have left, it may have returned with
 * another subnet, or only its flanneld may have stopped.
 */
export function createStaleRouteWarnings(
  routes: readonly Named<StaticRoute>[],
  { device, site, leases }: Pick<DevicePlanInput, 'device' | 'site' | 'leases'>,
): Finding[] {
  if (routes.length === 0) return [];
  const { ownerOfSubnet, adviseForNode } = getStaleRouteWording(site);
  const findReturnedNode = createLeaseLookupByNodeAddress(
    filterPodLeases(leases ?? [], site),
    site,
  );
  const resolver = getResolver(device);

  return routes.map((route) => {
    const message = `No ${ownerOfSubnet} ${route.network}, so the route to that subnet is stale and will be deleted.`;
    const nodeAddress = resolver.identifyNode(route);
    const lease = findReturnedNode(nodeAddress);
    const family = parseBigipSubnet(route.network)?.family;
    if (!lease?.subnets.some((subnet) => subnet.family === family)) {
      return liveWarning('route-without-lease', route.path, message, adviseForNode(nodeAddress));
    }

    const diagnosis = `The node at ${nodeAddress} has returned with another subnet, ${formatLeaseSubnets(lease)}. The route to its former subnet ${route.network} is stale.`;
    const fix = advise`Recreate the pods that still have addresses in ${route.network}. ${citeCommand('doctor')} lists them.`;
    const warning = liveWarning('route-without-lease', route.path, diagnosis, fix);
    return { ...warning, nodes: [lease.name] };
  });
}

interface StaleRouteWording {
  /** The middle of a sentence such as "No Node has the pod subnet 10.244.1.0/24". */
  readonly ownerOfSubnet: string;
  /** The end of a clause such as "because no Node has those pod subnets". */
  readonly ownerOfSubnets: string;
  /** The fix for a stale route that pool members still use. */
  readonly ifInUse: string;
  /** Returns the fix for a stale route that is about to be deleted. */
  readonly adviseForNode: (nodeAddress: string) => string;
}

/** Returns the phrases for messages about routes whose subnet has no node. They depend on where the site's subnets are stored. */
export function getStaleRouteWording(site: Site): StaleRouteWording {
  if (!storesSubnetsInKubernetes(site)) {
    return {
      ownerOfSubnet: 'node has a lease for',
      ownerOfSubnets: 'node has a lease for those subnets',
      ifInUse: 'Check flanneld on the node, which may be running without a lease.',
      adviseForNode: (node) =>
        `If the node (${node}) is still running, restart flanneld on it instead of deleting the route.`,
    };
  }

  const { cni } = site;
  const ownerPhrases = {
    ownerOfSubnet: 'Node has the pod subnet',
    ownerOfSubnets: 'Node has those pod subnets',
  };
  if (usesPodCidr(site)) {
    // A Node that the kubelet registers again gets a different podCIDR, and other nodes ignore it until flanneld has annotated it.
    const recreateNode = `recreate its Node object with the same podCIDR. Then restart the kubelet${cni === 'flannel' ? ' and flanneld' : ''} on the node.`;
    return {
      ...ownerPhrases,
      ifInUse: `If the node is still running, ${recreateNode}`,
      adviseForNode: (node) =>
        `If the node (${node}) is still running, do not apply this plan. Instead, ${recreateNode}`,
    };
  }
  return {
    ...ownerPhrases,
    ifInUse: `Check the ${cni} pod on the node.`,
    adviseForNode: (node) =>
      `If pods still have IPs in that subnet, check the ${cni} pod on their node (${node}) instead of deleting the route.`,
  };
}

/**
 * Reports that a route which does not belong to the site already exists for the network of a desired route.
 *
 * @param existing the conflicting route; without one, there is no finding
 * @param extraFlags the flags that `apply` needs in addition to --adopt to take the route over
 */
export function checkConflictingRoute(
  { network, gateway }: RouteTarget,
  { bigip, site }: Pick<DevicePlanInput, 'bigip' | 'site'>,
  existing?: Named<StaticRoute>,
  extraFlags: readonly string[] = [],
): Finding[] {
  if (existing === undefined) return [];
  const hasCorrectGateway = existing.gateway === gateway;
  const isFromCis = isCisRoute(existing);
  const otherSite = findRouteSite(existing);
  const origin = otherSite ? `belongs to a site named ${otherSite}` : 'was created by another user';
  const awaitsSubnet = isAddressInSubnet(gateway, UNALLOCATED_SUBNET);
  const nextHop = awaitsSubnet ? "an address in the BIG-IP's future subnet" : gateway;
  const mismatch = hasCorrectGateway
    ? ''
    : ` It points to ${existing.gateway ?? describeNonGatewayNextHop(existing)} instead of ${nextHop}.`;
  const message = `The existing route to ${network} (${existing.path}) ${origin}.${mismatch}`;

  if (isFromCis) {
    const takeover = `CIS maintains the route to ${network} (${existing.path}).${mismatch} flannel-bigip takes over its traffic with more-specific routes.`;
    const upkeep = canRunWatch(site)
      ? advise`Keep ${citeCommand('watch')} running`
      : advise`Run ${citeCommand('apply')} with a current node list whenever nodes change`;
    const fix = advise`${upkeep}, because updates that CIS makes to its own route will no longer have any effect. ${DISABLE_CIS_ROUTES_FIX}`;
    // A BIG-IP rejects a route to a network that already has a route or self IP (errors 01070734 and 01070666).
    const finding = liveWarning('network-taken', existing.path, takeover, fix);
    return [{ ...finding, byHand: toManualSteps(buildDeleteSteps('route', [existing])) }];
  }

  const finding = (hasCorrectGateway ? liveWarning : liveError)(
    'network-taken',
    existing.path,
    message,
  );
  if (existing.gateway === null) {
    const fix = `A route without a gateway cannot be adopted. If the route is no longer needed, set its gateway to ${nextHop} or delete it.`;
    return [{ ...finding, fix }];
  }
  if (bigip.management === null && awaitsSubnet)
    return [{ ...finding, fix: 'The route can be corrected once that subnet is allocated.' }];
  if (bigip.management === null)
    return [{ ...finding, ...planManualCorrection(existing, gateway, site) }];

  const fix = otherSite
    ? advise`${ROUTE_DOMAIN_HINT} If ${otherSite} is this site's former name, run ${citeCommand('apply', ...extraFlags, `--adopt=${quoteShellWord(otherSite)}`)}.`
    : advise`Run ${citeCommand('apply', ...extraFlags, '--adopt')} to let flannel-bigip manage the route and keep its gateway up to date.`;
  return [{ ...finding, fix }];
}

/** Describes where a route without a gateway sends its traffic. */
function describeNonGatewayNextHop(route: StaticRoute): string {
  if (route.blackhole) return 'a blackhole';
  if (route.pool) return `the pool ${route.pool}`;
  return route.interface ? `the interface ${route.interface}` : 'no gateway';
}

/** Plans the manual step that corrects a conflicting route on a BIG-IP without REST access. A correct route needs no step. */
function planManualCorrection(
  route: Named<StaticRoute>,
  gateway: string,
  site: Site,
): Pick<Finding, 'fix' | 'byHand'> {
  const otherSite = findRouteSite(route);
  const corrections = {
    ...(route.gateway === gateway ? {} : { gateway }),
    ...(otherSite === null ? {} : { description: formatOwnerTag(site) }),
  };
  if (Object.keys(corrections).length === 0) return {};

  const fix = otherSite
    ? `${ROUTE_DOMAIN_HINT} If ${otherSite} is this site's former name, run these commands on the BIG-IP:`
    : 'To point the route at the correct node, run these commands on the BIG-IP:';
  const step = buildDeviceStep('route', route.path, getObjectAttributes(route), corrections);
  return { fix, byHand: toManualSteps([step]) };
}

/**
 * Reports a self IP that occupies the network of a desired route. This happens when a node gets the subnet of an old tunnel.
 *
 * @param selfIpPath the conflicting self IP; without one, there is no finding
 */
export function checkConflictingSelfIp({ network }: RouteTarget, selfIpPath?: string): Finding[] {
  if (selfIpPath === undefined) return [];
  const message = `The pods in ${network} are unreachable, because the self IP ${selfIpPath} is in the same network. A BIG-IP rejects a route to the network of a self IP.`;
  const fix = advise`If the self IP is left over from an old tunnel, run ${citeCommand('apply')}. Then run ${citeCommand('apply', '--prune')}.`;
  return [liveError('network-taken', selfIpPath, message, fix)];
}

/**
 * Checks a BIG-IP in static-routes mode for a missing self IP, for competing routes from CIS, and for SNAT addresses to which pods
 * cannot reply.
 */
export function checkStaticRoutesPrerequisites(
  bigip: RoutedBigIp,
  site: Pick<Site, 'network' | 'subnetManager'>,
  device: DeviceState,
): Finding[] {
  const clusterCidrs = site.network.pods;
  return [
    ...checkPublicIPsExist(bigip, device),
    ...checkCisRoutes(device, clusterCidrs, storesSubnetsInKubernetes(site)),
    ...checkSnatPools(bigip, device, clusterCidrs),
  ];
}

function isInClusterCidr(address: string, clusterCidrs: readonly Subnet[]): boolean {
  return clusterCidrs.some((cidr) => isAddressInSubnet(address, cidr));
}

function checkPublicIPsExist(
  { name, publicIPs }: RoutedBigIp,
  { selfIps }: DeviceState,
): Finding[] {
  const selfIpAddresses = selfIps.map(({ address }) => stripRouteDomainAndMask(address));
  // Without access to the BIG-IP, its self IPs are unknown.
  if (selfIpAddresses.length === 0) return [];

  const missingAddresses = publicIPs
    .map(addressToString)
    .filter((address) => !selfIpAddresses.includes(address));
  const fix = `Set publicIP to the BIG-IP's self IP in the node network. Its self IPs are ${truncatedList(selfIpAddresses, 5)}.`;
  return missingAddresses.map((address) => {
    const message = `The publicIP of ${name} is ${address}, but the BIG-IP has no such self IP.`;
    return liveError('local-address-no-self-ip', address, message, fix);
  });
}

/**
 * Warns about the routes that CIS writes for each Node's podCIDR when it runs with `--static-routing-mode`.
 *
 * @param usesSameSubnets false if flannel stores its leases in etcd, where they are unrelated to podCIDRs
 */
function checkCisRoutes(
  { routes }: DeviceState,
  clusterCidrs: readonly Subnet[],
  usesSameSubnets: boolean,
): Finding[] {
  const cisRoutes = routes.filter(
    (route) => isCisRoute(route) && isInClusterCidr(route.network, clusterCidrs),
  );
  const [example] = cisRoutes;
  if (example === undefined) return [];

  const remainder = cisRoutes.length === 1 ? '' : `, and ${cisRoutes.length - 1} more`;
  const explanation = usesSameSubnets
    ? 'A BIG-IP allows only one route per network.'
    : "CIS routes to each Node's podCIDR, but flannel takes its subnets from etcd instead.";
  const message = `CIS also manages static routes to pods (${example.path} to ${example.network}${remainder}). ${explanation}`;
  const fix = DISABLE_CIS_ROUTES_FIX;
  const steps = buildDeleteSteps('route', cisRoutes);
  // Source for how CIS derives its routes from podCIDRs: `node_poll_handler.go` in CIS 2.13 to 2.20.
  return [
    { ...liveWarning('cis-routes', example.path, message, fix), byHand: toManualSteps(steps) },
  ];
}

/** Reports SNAT addresses inside the cluster CIDR. Nodes send replies for those into flannel's tunnel instead of to the BIG-IP. */
function checkSnatPools(
  { name }: RoutedBigIp,
  device: DeviceState,
  clusterCidrs: readonly Subnet[],
): Finding[] {
  return device.snatPools.flatMap(({ path, addresses }): Finding[] => {
    const podAddress = addresses.find((address) => isInClusterCidr(address, clusterCidrs));
    if (podAddress === undefined) return [];
    const message = `${name} translates client traffic to the SNAT address ${stripRouteDomainAndMask(podAddress)}, which is inside the cluster CIDR. Nodes send the replies into the pod network instead of to the BIG-IP.`;
    const fix = `Change the addresses of the SNAT pool ${path} to addresses in the node network.`;
    // The lost replies were reproduced with a Linux host acting as the BIG-IP, not with a real BIG-IP.
    return [liveError('snat-from-pods', path, message, fix)];
  });
}

/**
 * Reports an ARP entry that maps a node's own address to its VTEP MAC, which breaks the static route through that node. CIS writes
 * such an entry for a pod with hostNetwork.
 */
export function createArpEntryForNodeIpError(entry: Named<ArpEntry>): Finding {
  const { path, ipAddress } = entry;
  const message = `The ARP entry ${path} maps the node IP ${stripRouteDomainAndMask(ipAddress)} to the node's VTEP MAC. This breaks the static route to the node's pods.`;
  const fix = `Restart CIS without --flannel-name. ${CCCL_FLANNEL_NAME_WARNING} ${CIS_START_WARNING} Then run these commands on the BIG-IP:`;
  const steps = buildDeleteSteps('arp-entry', [entry]);
  // CIS 1.14 to 2.20 creates such ARP entries for `hostNetwork` pods (source: `vxlanMgr.go`). The broken route was reproduced
  // with a Linux host acting as the BIG-IP, not with a real BIG-IP.
  return { ...liveError('node-arp-entry', path, message, fix), byHand: toManualSteps(steps) };
}
