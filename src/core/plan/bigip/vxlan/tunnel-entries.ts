// To reach a node's pods through the tunnel, a BIG-IP needs three entries: a route from the pod subnet to a next hop, an ARP entry
// from that next hop to the node's VTEP MAC, and an FDB record from that MAC to the node's IP. The next hop is an unused address
// in the BIG-IP's own subnet. No host has that address, and the node forwards each packet by its destination.

import {
  formatAddress,
  formatSubnet,
  type Subnet,
  subnetRange,
} from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { ipv4Subnet, type Lease } from '../../../flannel/lease.ts';
import { isRoutableSubnet, storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { advise, asSiteEdit, citeCommand } from '../../../model/advice.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripMask,
} from '../../../model/bigip/addresses.ts';
import type { Attributes } from '../../../model/bigip/attributes.ts';
import {
  type DeviceState,
  listCisArpEntries,
  listTunnelSelfIps,
  scopeToRouteDomain,
} from '../../../model/bigip/device-state.ts';
import type { FdbRecord } from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import type { Site, TunnelBigIp } from '../../../site/site.ts';
import { omitObjectsOfOtherClusters } from '../../../traffic/foreign-tunnels.ts';
import {
  buildOwnedObjectName,
  formatOwnerTag,
  formatRouteNetwork,
  hasFormerOwnerTag,
  hasSiteOwnerTag,
  isOwnedArpEntry,
  listOwnedFdbRecords,
  listOwnedRoutes,
} from '../../../traffic/site-objects.ts';
import { toValidVxlanLease } from '../../nodes/match-nodes.ts';
import { checkLeftoverNodes } from '../../nodes/shared-subnet.ts';
import type { DevicePlanTask } from '../../options.ts';
import { buildPartitionPath, type DesiredDevice } from '../desired.ts';
import { checkConflictingRoute, checkRouteFolderSync } from '../routes/route-findings.ts';
import { chooseRouteFolder, compareRoutes, type RouteComparison } from '../routes/routes.ts';
import { buildDeleteSteps, buildDeviceStep, type StepPlan, toManualSteps } from '../step.ts';
import {
  findRecordedNextHops,
  groupVtepsSharingMac,
  type NodeVtep,
  omitSupersededVteps,
  rankNextHop,
} from './shared-macs.ts';

type TunnelTask = Pick<
  DevicePlanTask<TunnelBigIp>,
  | 'bigip'
  | 'site'
  | 'device'
  | 'leases'
  | 'leftovers'
  | 'canMoveRoutes'
  | 'adopt'
  | 'foreignTunnels'
>;

/** The steps for FDB records, ARP entries or routes. Upserts run before deletions, so that traffic always has a path. */
type EntrySteps = Pick<RouteComparison, 'upserts' | 'deletions'>;

const NO_STEPS: EntrySteps = { upserts: [], deletions: [] };
const NO_ROUTE_STEPS: RouteComparison = {
  ...NO_STEPS,
  findings: [],
  isWaitingForPeer: false,
  isWaitingForSync: false,
};

/**
 * Plans the FDB record, the ARP entry and the route for each node. If CIS manages the FDB, no FDB records are planned. Only the
 * site's own entries are changed or deleted.
 *
 * @param task its `device` must already include the desired tunnel and self IP
 */
export function planTunnelEntries(
  task: TunnelTask,
  { names, tunnel }: DesiredDevice,
  nodes: readonly Lease[],
): StepPlan {
  const { bigip, site, device } = task;
  const { cis } = bigip;
  const vteps = listNodeVteps(nodes, names.routeDomain);
  // An empty list of nodes may come from the wrong etcd cluster, API version or prefix, so nothing is deleted.
  if (vteps.length === 0) {
    const hasManagedRecords = !cis && device.fdb.some(({ description }) => description !== null);
    return {
      steps: [],
      findings: hasManagedRecords ? [createNoLeasesError(tunnel.path, site)] : [],
      isWaitingForPeer: false,
    };
  }

  // A node whose lease cannot be parsed may still be running. A route, ARP entry or FDB record that looks stale may belong to that
  // node, so none is deleted unless every lease was parsed.
  const knowsAllNodes = vteps.length === nodes.length;
  const cisErrors = cis
    ? []
    : checkForCisFdbAndArpEntries(
        omitObjectsOfOtherClusters(device, task.foreignTunnels),
        tunnel.path,
        vteps,
        site,
        knowsAllNodes,
      );
  const isFdbLeftToCis = cis || cisErrors.length > 0;
  const { arpEntries, routes, findings, nextHopByNetwork } = planNextHopsAndRoutes(
    { ...task, bigip: { ...bigip, cis: isFdbLeftToCis } },
    vteps,
  );
  const fdbVteps = omitSupersededVteps(vteps, nextHopByNetwork, device.fdb);
  const records = isFdbLeftToCis
    ? NO_STEPS
    : compareFdbRecords(tunnel.path, device, fdbVteps, site);
  const fdbFindings = cis
    ? []
    : [...cisErrors, ...checkForeignFdbRecords(tunnel.path, device.fdb, fdbVteps, site)];

  return {
    // A route depends on its ARP entry, and that on its FDB record. They are created in this dependency order, and deleted in
    // reverse.
    steps: [
      ...records.upserts,
      ...arpEntries.upserts,
      ...routes.upserts,
      ...(knowsAllNodes
        ? [...routes.deletions, ...arpEntries.deletions, ...records.deletions]
        : []),
    ],
    isWaitingForPeer: routes.isWaitingForPeer,
    findings: [
      ...fdbFindings,
      ...findings,
      ...routes.findings,
      ...checkLeftoverNodes(nodes, site),
    ].filter(({ rule }) => knowsAllNodes || rule !== 'route-without-lease'),
  };
}

function listNodeVteps(nodes: readonly Lease[], routeDomain: number): NodeVtep[] {
  return nodes.flatMap((lease) => {
    const usable = toValidVxlanLease(lease);
    if (usable === null) return [];
    const subnet = ipv4Subnet(lease);
    const network = subnet && formatRouteNetwork(subnet, routeDomain);
    const endpoint = appendRouteDomain(usable.publicIP, routeDomain);
    return [{ lease, mac: usable.mac, endpoint, network }];
  });
}

function planNextHopsAndRoutes(task: TunnelTask, vteps: readonly NodeVtep[]) {
  const { bigip, device } = task;
  // Without a self IP on the tunnel, no next hop is in a connected network.
  if (listTunnelSelfIps(device).length === 0) {
    const nextHopByNetwork = new Map<string, string>();
    return { arpEntries: NO_STEPS, routes: NO_ROUTE_STEPS, findings: [], nextHopByNetwork };
  }

  // A node may have taken the BIG-IP's own subnet. A route to that subnet would cover the next hops of all other nodes.
  const routableVteps = vteps.filter(
    ({ network }) => !isAddressInSubnet(network ?? '', bigip.ipv4.subnet),
  );
  const { nextHopByNetwork, findings } = assignNextHops(task, routableVteps);

  // If CIS manages the FDB, a node is unreachable until CIS has written its record.
  const endpointByMac = new Map(device.fdb.map(({ mac, endpoint }) => [mac, endpoint]));
  const isReady = ({ mac, endpoint }: NodeVtep) =>
    !bigip.cis || endpointByMac.get(mac) === endpoint;
  const macByNextHop = new Map<string, string>();
  for (const { network, mac } of vteps.filter(isReady)) {
    const nextHop = nextHopByNetwork.get(network ?? '');
    if (nextHop !== undefined) macByNextHop.set(nextHop, mac);
  }
  const pendingVteps = vteps.filter((vtep) => !isReady(vtep));

  return {
    nextHopByNetwork,
    arpEntries: compareArpEntries(task, macByNextHop, new Set(nextHopByNetwork.values())),
    routes: compareTunnelRoutes(task, vteps, nextHopByNetwork, macByNextHop),
    findings: [
      ...findings,
      ...(pendingVteps.length > 0 ? [createWaitingForCisWarning(bigip, pendingVteps)] : []),
    ],
  };
}

/**
 * Compares the site's ARP entries with the desired MAC of each next hop.
 *
 * @param assignedNextHops all next hops in use, including those of nodes for which CIS has not written an FDB record yet
 */
function compareArpEntries(
  { bigip, site, device }: TunnelTask,
  macByNextHop: ReadonlyMap<string, string>,
  assignedNextHops: ReadonlySet<string>,
): EntrySteps {
  const ownedEntries = device.arp.filter((entry) => isOwnedArpEntry(entry, site));
  const entryByAddress = new Map(ownedEntries.map((entry) => [entry.ipAddress, entry]));
  const description = formatOwnerTag(site);

  const upserts = [...macByNextHop].flatMap(([ipAddress, macAddress]) => {
    const entry = entryByAddress.get(ipAddress);
    if (entry === undefined) {
      const path = buildPartitionPath(
        resolveDeviceNames(bigip),
        buildOwnedObjectName(site, ipAddress),
      );
      return [buildDeviceStep('arp-entry', path, null, { ipAddress, macAddress, description })];
    }
    const needsNewTag = hasFormerOwnerTag(entry.description, site);
    if (entry.macAddress === macAddress && !needsNewTag) return [];
    const before = { macAddress: entry.macAddress, description: entry.description };
    const after = needsNewTag ? { macAddress, description } : { macAddress };
    return [buildDeviceStep('arp-entry', entry.path, before, after)];
  });
  const staleEntries = ownedEntries.filter((entry) => !assignedNextHops.has(entry.ipAddress));
  return { upserts, deletions: buildDeleteSteps('arp-entry', staleEntries) };
}

function compareTunnelRoutes(
  task: TunnelTask,
  vteps: readonly NodeVtep[],
  nextHopByNetwork: ReadonlyMap<string, string>,
  macByNextHop: ReadonlyMap<string, string>,
): RouteComparison {
  const { site, device } = task;
  const ownedRoutes = listOwnedRoutes(device, site);
  const folder = chooseRouteFolder(device, ownedRoutes);
  const clusterCidr = site.network.config.ipv4?.network ?? null;

  // Routes that bypass the tunnel stay until --prune, because they are the only path to pods before the tunnel works. This site's
  // blackhole routes carry no traffic, so they do not count as a bypass and are repaired at once.
  const ownedRouteSet = new Set(ownedRoutes);
  const isBypass = (route: DeviceState['routes'][number]) =>
    !isAddressInSubnet(route.gateway ?? '', clusterCidr) &&
    !(route.blackhole && ownedRouteSet.has(route));
  const bypassRoutes = task.leftovers === 'goes' ? [] : device.routes.filter(isBypass);
  const bypassedNetworks = new Set(bypassRoutes.map(({ network }) => network));
  const isNotBypassed = ({ network }: { network: string }) => !bypassedNetworks.has(network);

  const desiredRoutes = [...nextHopByNetwork].flatMap(([network, gateway]) => {
    if (!macByNextHop.has(gateway) || bypassedNetworks.has(network)) return [];
    if (!isRoutableSubnet(parseBigipSubnet(network), site)) return [];
    const path = `${folder}/${buildOwnedObjectName(site, network)}`;
    return [{ path, network, gateway, description: formatOwnerTag(site) }];
  });
  const comparison = compareRoutes(
    { ...task, device: { ...device, routes: device.routes.filter(isNotBypassed) } },
    desiredRoutes,
    ownedRoutes.filter(isNotBypassed),
    new Set(vteps.map(({ network }) => network)),
    { folder, receivesRoutesBySync: false },
  );

  const conflicts = bypassRoutes
    .filter((route) => !ownedRouteSet.has(route))
    .flatMap((route) => {
      const gateway = nextHopByNetwork.get(route.network);
      return gateway ? checkConflictingRoute({ ...route, gateway }, task, route, ['--prune']) : [];
    });
  return {
    ...comparison,
    findings: [...checkRouteFolderSync(task, folder), ...comparison.findings, ...conflicts],
  };
}

function createNoLeasesError(tunnelPath: string, site: Site): Finding {
  if (storesSubnetsInKubernetes(site)) {
    const message = `No Node has both a pod subnet and flannel's VXLAN annotations, so the FDB of ${tunnelPath} is left unchanged.`;
    const fix =
      'Check that the kubeconfig and its context, or the node list, belong to this cluster, and that flannel is running.';
    return liveError('fdb-no-leases', tunnelPath, message, fix);
  }
  const message = `No node has a subnet lease in etcd, so the FDB of ${tunnelPath} is left unchanged.`;
  const fix = advise`Check --endpoints, --prefix and --etcd-api. Run ${citeCommand('list')} to see which leases are found.`;
  return liveError('fdb-no-leases', tunnelPath, message, fix);
}

function createWaitingForCisWarning({ name }: TunnelBigIp, vteps: readonly NodeVtep[]): Finding {
  const endpoints = vteps.map(({ endpoint }) => endpoint);
  const message = `CIS has not written an FDB record for ${truncatedList(endpoints)} on ${name} yet. Routes to the pods on these nodes will be created once CIS has written the record.`;
  const fix = advise`If this warning persists, run ${citeCommand('doctor')}.`;
  // CIS writes one FDB record per node (true of CIS 1.4 to 2.20), so the wait normally ends by itself.
  const warning = liveWarning('next-hop-waits', undefined, message, fix);
  return { ...warning, nodes: vteps.map(({ lease }) => lease.name) };
}

/**
 * Assigns each node an unused address in the BIG-IP's subnet, which serves as the next hop of the
 * route to that node. A node keeps the address in its existing route or ARP entry, unless another
 * object now uses it. A new node gets the lowest free address, unless it shares its MAC (see
 * `shared-macs.ts`). All addresses include the route domain.
 */
function assignNextHops({ bigip, site, device }: TunnelTask, vteps: readonly NodeVtep[]) {
  const { subnet } = bigip.ipv4;
  const ownedEntries = device.arp.filter((entry) => isOwnedArpEntry(entry, site));
  const foreignAddresses = new Set([
    ...device.selfIps.map(({ address }) => stripMask(address)),
    ...device.addressesInUse,
    ...device.arp
      .filter((entry) => !isOwnedArpEntry(entry, site))
      .map(({ ipAddress }) => ipAddress),
  ]);

  const nextHopByNetwork = new Map<string, string>();
  const assignedAddresses = new Set<string>();
  const tryAssign = (network: string | null, nextHop: string | null | undefined) => {
    if (
      network === null ||
      !nextHop ||
      nextHopByNetwork.has(network) ||
      assignedAddresses.has(nextHop)
    )
      return;
    if (!isAddressInSubnet(nextHop, subnet) || foreignAddresses.has(nextHop)) return;
    nextHopByNetwork.set(network, nextHop);
    assignedAddresses.add(nextHop);
  };
  const needsNextHop = ({ network }: NodeVtep) =>
    network !== null && !nextHopByNetwork.has(network);

  const gatewayByNetwork = new Map(
    listOwnedRoutes(device, site).map(({ network, gateway }) => [network, gateway]),
  );
  const sharingGroups = bigip.cis ? [] : groupVtepsSharingMac(vteps);
  const sharingVteps = new Set(sharingGroups.flat());
  const uniqueVteps = vteps.filter((vtep) => !sharingVteps.has(vtep));
  // If two routes have the same next hop, the node to which that next hop leads keeps it.
  const macByAddress = new Map(
    ownedEntries.map(({ ipAddress, macAddress }) => [ipAddress, macAddress]),
  );
  const reachedVteps = uniqueVteps.filter(({ network, mac }) => {
    const gateway = gatewayByNetwork.get(network ?? '');
    return macByAddress.get(gateway ?? '') === mac;
  });
  for (const { network } of [...reachedVteps, ...uniqueVteps])
    tryAssign(network, gatewayByNetwork.get(network ?? ''));
  const recordedNextHops = sharingGroups.flatMap((group) => [
    ...findRecordedNextHops(group, device, site),
  ]);
  for (const [{ network }, nextHop] of recordedNextHops) tryAssign(network, nextHop);
  const addressByMac = new Map(
    ownedEntries.map(({ macAddress, ipAddress }) => [macAddress, ipAddress]),
  );
  for (const { network, mac } of uniqueVteps) tryAssign(network, addressByMac.get(mac));

  const unavailableAddresses = new Set([
    ...assignedAddresses,
    ...foreignAddresses,
    ...ownedEntries.map(({ ipAddress }) => ipAddress),
    // The gateway of any existing route may be the next hop of a node that is still running.
    ...device.routes.flatMap(({ gateway }) => gateway ?? []),
  ]);
  const { routeDomain } = resolveDeviceNames(bigip);
  for (const group of sharingGroups) {
    for (const vtep of group.filter(needsNextHop)) {
      const ranks = group.map(({ network }) => rankNextHop(nextHopByNetwork.get(network ?? '')));
      const nextHop = findFreeAddressAbove(
        Math.max(...ranks),
        generateFreeAddresses(subnet, routeDomain, unavailableAddresses),
      );
      if (nextHop !== undefined) unavailableAddresses.add(nextHop);
      tryAssign(vtep.network, nextHop);
    }
  }

  const freeAddresses = generateFreeAddresses(subnet, routeDomain, unavailableAddresses);
  for (const vtep of vteps) {
    if (needsNextHop(vtep)) tryAssign(vtep.network, freeAddresses.next().value);
  }

  const findings = vteps.some(needsNextHop)
    ? [createSubnetExhaustedError(bigip, vteps.length)]
    : [];
  return { nextHopByNetwork, findings };
}

/** Yields the unused addresses of a subnet. Skips the broadcast address, and the network address, which flannel uses for the VTEP. */
function* generateFreeAddresses(
  subnet: Subnet,
  routeDomain: number,
  unavailable: ReadonlySet<string>,
): Generator<string, undefined> {
  for (let value = subnet.base + 1n; value < subnetRange(subnet).last; value++) {
    const address = appendRouteDomain(formatAddress(4, value), routeDomain);
    if (!unavailable.has(address)) yield address;
  }
  return undefined;
}

function findFreeAddressAbove(rank: number, freeAddresses: Iterable<string>): string | undefined {
  for (const address of freeAddresses) {
    if (rankNextHop(address) > rank) return address;
  }
  return undefined;
}

function createSubnetExhaustedError(
  { name, ipv4: { subnet } }: TunnelBigIp,
  nodeCount: number,
): Finding {
  // Three addresses cannot be next hops: the first, the last and the self IP.
  const requiredLength = 32 - Math.ceil(Math.log2(nodeCount + 3));
  const message = `The subnet ${formatSubnet(subnet)} of ${name} has too few free addresses for ${nodeCount} nodes. Each node needs one as its next hop, so some nodes get no route.`;
  const fix = `Give ${name} a /${Math.min(requiredLength, subnet.length - 1)} or larger subnet, or free up addresses in the current subnet.`;
  return liveError('next-hops-exhausted', undefined, message, fix);
}

function buildFdbRecordStep(
  tunnelPath: string,
  mac: string,
  before: Attributes | null,
  after: Attributes | null,
) {
  return buildDeviceStep('fdb-record', `${tunnelPath} ${mac}`, before, after);
}

/** Compares a tunnel's FDB with the nodes. Only records whose description names this site are changed or deleted. */
function compareFdbRecords(
  tunnelPath: string,
  device: Pick<DeviceState, 'fdb' | 'arp'>,
  vteps: readonly NodeVtep[],
  site: Site,
): EntrySteps {
  const recordByMac = new Map(device.fdb.map((record) => [record.mac, record]));
  const desiredEndpoints = new Map(vteps.map(({ mac, endpoint }) => [mac, endpoint]));
  const description = formatOwnerTag(site);

  const upserts = [...desiredEndpoints].flatMap(([mac, endpoint]) => {
    const record = recordByMac.get(mac);
    if (record === undefined)
      return [buildFdbRecordStep(tunnelPath, mac, null, { endpoint, description })];
    const needsNewTag = hasFormerOwnerTag(record.description, site);
    const isInSync = record.endpoint === endpoint && !needsNewTag;
    if (!hasSiteOwnerTag(record.description, site) || isInSync) return [];
    const before = { endpoint: record.endpoint, description: record.description };
    const after = needsNewTag ? { endpoint, description } : { endpoint };
    return [buildFdbRecordStep(tunnelPath, mac, before, after)];
  });
  const deletions = listOwnedFdbRecords(device, site)
    .filter(({ mac }) => !desiredEndpoints.has(mac))
    .map(({ mac, ...before }) => buildFdbRecordStep(tunnelPath, mac, before, null));
  return { upserts, deletions };
}

/**
 * Reports FDB records and ARP entries that CIS may have written. CIS replaces the whole FDB, so two writers would keep reverting each
 * other's changes. CIS writes no descriptions, so a record with a description is not one of its records.
 */
function checkForCisFdbAndArpEntries(
  device: DeviceState,
  tunnelPath: string,
  vteps: readonly NodeVtep[],
  site: Site,
  knowsAllNodes: boolean,
): Finding[] {
  const records = device.fdb.filter(({ description }) => description === null);
  // The CIS of another site may also have ARP entries on this BIG-IP.
  const clusterCidr = site.network.config.ipv4?.network ?? null;
  const scoped = scopeToRouteDomain(device, parseRouteDomain(device.tunnel?.localAddress ?? ''));
  const arpEntries = listCisArpEntries(scoped).filter(({ ipAddress }) =>
    isAddressInSubnet(ipAddress, clusterCidr),
  );
  if (records.length === 0 && arpEntries.length === 0) return [];

  const summary = [
    ...(records.length > 0 ? [`FDB records without a description (${records.length})`] : []),
    ...(arpEntries.length > 0 ? [`ARP entries created by CIS (${arpEntries.length})`] : []),
  ].join(' and ');
  const message = `The tunnel ${tunnelPath} has ${summary}. Its FDB is left unchanged, because CIS would revert every change.`;
  const fix = asSiteEdit(
    'If CIS is still running, set cis: true in the site file. Otherwise, add a description to any FDB record that another system needs, so that it is not mistaken for a leftover of CIS. Then run these commands on the BIG-IP:',
  );

  const nodeMacs = new Set(vteps.map(({ mac }) => mac));
  const mayBeNeeded = (mac: string) => nodeMacs.has(mac) || !knowsAllNodes;
  const steps = [
    ...records.map(({ mac, ...before }) =>
      buildFdbRecordStep(
        tunnelPath,
        mac,
        before,
        mayBeNeeded(mac) ? { description: formatOwnerTag(site) } : null,
      ),
    ),
    ...buildDeleteSteps('arp-entry', arpEntries),
  ];
  // Source for how CIS 1.4 to 2.20 writes FDB records and ARP entries: its `f5-cccl` library.
  return [
    {
      ...liveError('fdb-not-ours', tunnelPath, message, fix),
      leavesOut: true,
      byHand: toManualSteps(steps),
    },
  ];
}

/** Warns about FDB records that have a node's MAC and the wrong endpoint, but do not belong to the site. */
function checkForeignFdbRecords(
  tunnelPath: string,
  fdb: readonly FdbRecord[],
  vteps: readonly NodeVtep[],
  site: Site,
): Finding[] {
  const recordByMac = new Map(fdb.map((record) => [record.mac, record]));
  return vteps.flatMap(({ mac, endpoint }): Finding[] => {
    const record = recordByMac.get(mac);
    if (!record || hasSiteOwnerTag(record.description, site) || record.endpoint === endpoint)
      return [];

    const message = `The FDB record for ${mac} points to ${record.endpoint} instead of ${endpoint}. This site did not create the record, so it is left unchanged.`;
    const before = { endpoint: record.endpoint, description: record.description };
    const after = { endpoint, description: formatOwnerTag(site) };
    const step = buildFdbRecordStep(tunnelPath, mac, before, after);
    // An FDB record maps a MAC to one endpoint (F5's reference for `net fdb tunnel`).
    return [{ ...liveWarning('fdb-record-wrong', mac, message), byHand: toManualSteps([step]) }];
  });
}
