// A tunnel has no owner tag, but its ARP entries and FDB records show whose nodes it serves. A tunnel is foreign if they point to none of
// this cluster's nodes. That is also true of the cluster's own tunnel after all nodes were replaced, so a foreign tunnel matters only while
// it serves pool members.

import { groupBy } from '../../util/group-by.ts';
import { oncePerObject, oncePerObjectAndSettings } from '../../util/once-per-object.ts';
import { readMacLikeFlanneld } from '../flannel/annotations.ts';
import { getLeaseVtepMac, isNodeLease } from '../flannel/lease.ts';
import { isMachineNode } from '../leases/from-nodes.ts';
import { listLeaseNodeIps, listNodeIps } from '../leases/node-addresses.ts';
import { stripMask, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { ArpEntry, FdbRecord, Named, PoolMember } from '../model/bigip/objects.ts';
import { getKnownNodes } from '../model/state.ts';
import type { ClusterView } from './cluster-view.ts';
import { isInService, isMarkedUp } from './member-state.ts';
import { toCanonicalIP } from './pools/service-index.ts';
import { getInterfacePath } from './routing/forwarding-table.ts';
import { getResolver, type ResolvedAddress } from './routing/resolver.ts';
import { hasSiteOwnerTag, isOwnedArpEntry } from './site-objects.ts';

export interface ForeignTunnel {
  readonly path: string;
  /** True if the tunnel has the site's partition and tunnel name. */
  readonly hasSiteName: boolean;
  /** The static ARP entries on the tunnel, from all partitions. */
  readonly entries: readonly Named<ArpEntry>[];
  /** Null if the tunnel's FDB was not read. */
  readonly records: readonly FdbRecord[] | null;
  readonly destinations: readonly TunnelDestination[];
}

/** An address whose clients may depend on a foreign tunnel. */
export interface TunnelDestination {
  /** The address in BIG-IP notation. */
  readonly address: string;
  /** Null if the pools are unknown. Every address behind an ARP entry then counts as a destination. */
  readonly member: PoolMember | null;
  /** Null for a member that is up through a tunnel without entries. BIG-IP 13.1 lists none, and some CNI plugins need none. */
  readonly entry: Named<ArpEntry> | null;
}

type TunnelWithEntries = Omit<ForeignTunnel, 'destinations'>;

/** Finds the tunnels that point to none of the cluster's nodes. If no node is known, as after etcd has lost its keys, no tunnel is foreign. */
export function findForeignTunnels(
  device: DeviceState,
  cluster: ClusterView,
  arePoolsKnown: boolean,
): readonly ForeignTunnel[] {
  return getFinder(cluster)(device, arePoolsKnown);
}

/** The planner and the traffic model ask about the same device, whose tunnels may have thousands of entries. */
const getFinder = oncePerObject((cluster: ClusterView) =>
  oncePerObjectAndSettings((device: DeviceState, arePoolsKnown: boolean) =>
    listTunnelsWithEntries(device)
      .filter((tunnel) => isForeign(tunnel, cluster))
      .map((tunnel) => ({
        ...tunnel,
        destinations: listDestinations(tunnel, device, cluster, arePoolsKnown),
      })),
  ),
);

/** Returns a view of a device without the ARP entries and members that another cluster has on a tunnel of its own. */
export function omitObjectsOfOtherClusters(
  device: DeviceState,
  foreignTunnels: readonly ForeignTunnel[],
): DeviceState {
  const otherTunnels = foreignTunnels.filter(({ hasSiteName }) => !hasSiteName);
  if (otherTunnels.length === 0) return device;

  const entries = new Set(otherTunnels.flatMap((tunnel) => tunnel.entries));
  const members = new Set(otherTunnels.flatMap(({ destinations }) => listMembersAt(destinations)));
  return {
    ...device,
    arp: device.arp.filter((entry) => !entries.has(entry)),
    members: device.members.filter((member) => !members.has(member)),
  };
}

/** Lists the pool members at some destinations. The list is empty if the pools are unknown. */
export function listMembersAt(destinations: readonly TunnelDestination[]): PoolMember[] {
  return destinations.flatMap(({ member }) => member ?? []);
}

/** Returns the VLAN or tunnel through which a packet leaves, or undefined if its next hop is not directly connected. */
export function getEgressInterface(path: ResolvedAddress | null): string | undefined {
  return path?.link ? getInterfacePath(path.link) : undefined;
}

function listTunnelsWithEntries(device: DeviceState): TunnelWithEntries[] {
  const { tunnel, otherTunnels, arp, arpInOtherPartitions = [] } = device;
  const tunnels = tunnel === null ? otherTunnels : [tunnel, ...otherTunnels];
  if (tunnels.length === 0) return [];

  const resolver = getResolver(device);
  const entriesByInterface = groupBy([...arp, ...arpInOtherPartitions], ({ ipAddress }) =>
    resolver.findInterface(ipAddress),
  );
  return tunnels.map(({ path }) => ({
    path,
    hasSiteName: path === tunnel?.path,
    entries: entriesByInterface.get(path) ?? [],
    records: path === tunnel?.path ? device.fdb : (device.otherFdbs?.[path] ?? null),
  }));
}

/** A tunnel with entries that carry the site's owner tag is never foreign. The guards that count routes protect such entries. */
function isForeign(tunnel: TunnelWithEntries, cluster: ClusterView): boolean {
  const { entries } = tunnel;
  const records = tunnel.records ?? [];
  if (entries.length === 0 && records.length === 0) return false;
  const nodeAddresses = collectNodeAddresses(cluster);
  if (nodeAddresses === null) return false;

  const { site } = cluster;
  const isOwnEntry = (entry: Named<ArpEntry>) =>
    nodeAddresses.has(entry.macAddress) || isOwnedArpEntry(entry, site);
  const isOwnRecord = ({ mac, endpoint, description }: FdbRecord) =>
    nodeAddresses.has(mac) ||
    nodeAddresses.has(stripRouteDomainAndMask(endpoint)) ||
    hasSiteOwnerTag(description, site);
  return !records.some(isOwnRecord) && !entries.some(isOwnEntry);
}

/**
 * Collects the IPs and VTEP MACs of the cluster's nodes, from their leases and their Nodes. Returns null if no node is known. A BIG-IP is
 * no node, because two clusters can both have its lease.
 */
const collectNodeAddresses = oncePerObject(
  ({ leases, state, site }: ClusterView): ReadonlySet<string> | null => {
    const machines = getKnownNodes(state.nodes).filter(isMachineNode);
    const nodeIps = machines.flatMap((node) =>
      listNodeIps(node, { includesAnnotations: true, declaredIn: site }),
    );
    // A reservation may be that of an HA peer which the site file omits.
    const hasNodeLease = leases.some(
      (lease) => isNodeLease(lease) && listLeaseNodeIps(lease).length > 0,
    );
    if (nodeIps.length === 0 && !hasNodeLease) return null;

    const nodeMacs = machines.flatMap(({ annotations }) => readMacLikeFlanneld(annotations) ?? []);
    const leaseMacs = leases.flatMap((lease) => getLeaseVtepMac(lease) ?? []);
    return new Set([...nodeIps, ...nodeMacs, ...leases.flatMap(listLeaseNodeIps), ...leaseMacs]);
  },
);

function listDestinations(
  tunnel: TunnelWithEntries,
  device: DeviceState,
  cluster: ClusterView,
  arePoolsKnown: boolean,
): TunnelDestination[] {
  const resolver = getResolver(device);
  // An entry without an FDB record carries no traffic.
  const recordedMacs = tunnel.records && new Set(tunnel.records.map(({ mac }) => mac));
  const usableEntries = tunnel.entries.filter(
    ({ macAddress }) => recordedMacs?.has(macAddress) ?? true,
  );
  const entryByAddress = new Map(usableEntries.map((entry) => [entry.ipAddress, entry]));
  const candidates = arePoolsKnown
    ? device.members.filter(isInService).map((member) => ({ address: member.address, member }))
    : listAddressesBehind(entryByAddress, device).map((address) => ({ address, member: null }));

  const destinations = candidates.flatMap(({ address, member }) => {
    const path = resolver.resolveAddress(address);
    if (path === null || getEgressInterface(path) !== tunnel.path) return [];

    const gateway = path.entry.kind === 'route' ? path.entry.object.gateway : null;
    const entry = entryByAddress.get(gateway ?? address) ?? null;
    // If other members have an entry, one that is up without it has another path, such as BGP.
    const needsNoEntry = tunnel.entries.length === 0 && member !== null && isMarkedUp(member);
    return entry !== null || needsNoEntry ? [{ address, member, entry }] : [];
  });
  return omitOwnPods(destinations, device, cluster);
}

/** Lists the address of each ARP entry, and the first address of each route that has such an entry as its next hop. */
function listAddressesBehind(
  entryByAddress: ReadonlyMap<string, Named<ArpEntry>>,
  { routes }: DeviceState,
): string[] {
  const routedAddresses = routes
    .filter(({ gateway }) => entryByAddress.has(gateway ?? ''))
    .map(({ network }) => stripMask(network));
  return [...entryByAddress.keys(), ...routedAddresses];
}

/**
 * Omits the members without a monitor that Kubernetes lists as this cluster's pods, because they never go down. Two clusters often have
 * pods with the same address, so that holds only for a pool in which most members are listed, and only while no member is up through
 * the tunnel.
 */
function omitOwnPods(
  destinations: TunnelDestination[],
  device: DeviceState,
  cluster: ClusterView,
): TunnelDestination[] {
  const members = listMembersAt(destinations);
  if (members.length === 0 || members.some(isMarkedUp)) return destinations;

  const isListedPod = ({ address, port }: PoolMember) => {
    const ip = toCanonicalIP(address);
    return cluster.isEndpoint(ip) && !cluster.getEndpoints()?.isWrongPort(ip, port);
  };
  const ownPods = new Set(
    [...groupBy(device.members, ({ pool }) => pool).values()].flatMap((poolMembers) => {
      const listedPods = poolMembers.filter(isListedPod);
      return listedPods.length * 2 > poolMembers.length ? listedPods : [];
    }),
  );
  return destinations.filter(({ member }) => member === null || !ownPods.has(member));
}
