import { listPoolDataGroupPaths } from '../../core/cis/irules.ts';
import { parseRouteDomain } from '../../core/model/bigip/addresses.ts';
import {
  type DeviceState,
  listAllVirtualServers,
  type PoolListing,
  type RouteDomains,
} from '../../core/model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../core/model/bigip/full-paths.ts';
import {
  type FdbRecord,
  type Folder,
  LOCAL_FOLDER,
  type Named,
  TUNNEL_CONFIGSYNC_VARIABLE,
  type Tunnel,
  type VxlanProfile,
} from '../../core/model/bigip/objects.ts';
import { isOlderRelease } from '../../core/model/bigip/release.ts';
import type { DeviceNames } from '../../core/site/site.ts';
import { hasIdleTunnel, type TunnelState } from '../../core/traffic/routing/idle-tunnel.ts';
import type { DeviceReader } from './client.ts';
import { ignoreDeviceRejection } from './errors.ts';
import { LtmAddresses } from './ltm/ltm-addresses.ts';
import type { MonitorCache } from './ltm/monitors.ts';
import { readPoolDataGroups } from './ltm/read-data-groups.ts';
import { readPools } from './ltm/read-pools.ts';
import { readVirtualServers } from './ltm/read-virtual-servers.ts';
import {
  getCollectionItems,
  getStringField,
  getSubcollectionItems,
  parseRestArpEntry,
  parseRestFdbRecord,
  parseRestFolder,
  parseRestProfile,
  parseRestRoute,
  parseRestSelfIp,
  parseRestTunnel,
} from './objects.ts';
import { OptionalReads } from './optional-reads.ts';
import { readCollection } from './read-collection.ts';
import { checkMacIsReadable, readTunnelMac } from './read-mac.ts';
import type { RestObject } from './reply.ts';
import { indexRoutingProtocolsByRouteDomain, readRouteDomains } from './route-domains.ts';
import {
  collectionUrl,
  DATA_GROUP_NAMES_URL,
  DEVICE_GROUPS_URL,
  DEVICES_URL,
  fdbRecordsUrl,
  objectUrl,
  POLICIES_URL,
  stripQuery,
} from './urls.ts';

/** Every BIG-IP has these tunnels by default. Neither uses VXLAN. */
const BUILT_IN_TUNNELS = ['/Common/http-tunnel', '/Common/socks-tunnel'];

export interface ReadDeviceOptions {
  /** If true, the read fails unless the tunnel's MAC is readable, which requires the Administrator role. */
  readonly needsMac: boolean;
  /** Set to false to skip the pools, which may have thousands of members, the LTM policies and the data groups. */
  readonly withPools?: boolean;
  /** Set to false to skip the tunnel's MAC, whose read runs a shell command. */
  readonly withMac?: boolean;
  /** Set to false for static routes. The settings that only a tunnel needs are then skipped, unless the BIG-IP has the site's tunnel. */
  readonly needsTunnel?: boolean;
  readonly monitorCache?: MonitorCache;
}

/**
 * Reads the BIG-IP objects that planning and checks depend on. If the account may not read an `OptionalPart`, the result lists it in
 * `unreadParts`.
 *
 * @throws DeviceError
 */
export async function readDevice(
  client: DeviceReader,
  names: DeviceNames,
  {
    needsMac,
    withPools = true,
    withMac = true,
    needsTunnel = true,
    monitorCache,
  }: ReadDeviceOptions,
): Promise<DeviceState> {
  const optional = new OptionalReads();
  const toFullPath = (name: string) => `/${names.partition}/${name}`;
  const partitionPrefix = toFullPath('');
  const tunnelPath = toFullPath(names.tunnel);

  const { version, build } = await client.version();
  const units = await readFailoverUnits(client, optional);
  const tunnels = await readCollection(client, collectionUrl('tunnel'), parseRestTunnel);
  const tunnel = tunnels.find(({ path }) => path === tunnelPath) ?? null;
  const otherTunnels = tunnels.filter(
    (other) => other !== tunnel && !BUILT_IN_TUNNELS.includes(other.path),
  );
  const withTunnelSettings = needsTunnel || tunnel !== null;
  const { arpEntries, ...tunnelSettings } = await readTunnelObjects(client, optional, {
    tunnel,
    profilePath: withTunnelSettings ? toFullPath(names.profile) : null,
  });
  const foreignArpEntries = arpEntries.filter(({ path }) => !path.startsWith(partitionPrefix));

  const folders = units.length > 1 ? await readFolders(client, optional, names.partition) : [];
  const folderPaths = folders.map(({ path }) => path);
  const selfIps = await readCollection(client, collectionUrl('self-ip'), parseRestSelfIp);
  const routeDomains = await readDefaultRouteDomains(client, [partitionPrefix, ...folderPaths]);
  const allRouteDomains = await optional.attempt('route-domains', () => readRouteDomains(client));

  // A route domain other than 0 may be in use although the site file names none, so also check the tunnel, the self IPs
  // and the partitions.
  const usesRouteDomains = [
    names.routeDomain,
    parseRouteDomain(tunnel?.localAddress ?? ''),
    ...selfIps.map(({ address }) => parseRouteDomain(address)),
    ...Object.values(routeDomains),
  ].some((id) => id !== 0);
  const mayAddTunnelToDomainZero = withTunnelSettings && names.partition !== 'Common';

  const addresses = new LtmAddresses(client, optional);
  const device = {
    version,
    build,
    ...parseFailoverUnits(units),
    ...tunnelSettings,
    tunnel,
    otherTunnels,
    selfIps,
    arp: arpEntries.filter(({ path }) => path.startsWith(partitionPrefix)),
    ...(foreignArpEntries.length > 0 ? { arpInOtherPartitions: foreignArpEntries } : {}),
    addressesInUse: [
      ...(withTunnelSettings ? await addresses.listAll() : []),
      ...foreignArpEntries.map(({ ipAddress }) => ipAddress),
    ],
    routes: await readCollection(client, collectionUrl('route'), parseRestRoute),
    folders,
    routeDomains,
    ...includeVlanListsIf(usesRouteDomains || mayAddTunnelToDomainZero, allRouteDomains),
    ...indexRoutingProtocolsByRouteDomain(allRouteDomains),
  };

  const pools = withPools
    ? await readPoolsIfPermitted(client, optional, monitorCache)
    : { members: [] };
  const withPolicies = Boolean(pools.policies?.length);
  const virtualServers = await readVirtualServers(client, optional, addresses, withPolicies);
  const dataGroupPaths = listAllVirtualServers(virtualServers).flatMap(listPoolDataGroupPaths);
  const { unreadParts } = optional;
  return {
    ...device,
    ...pools,
    ...virtualServers,
    ...(withPools && (await readDataGroupsIfPermitted(client, optional, dataGroupPaths))),
    mac: withMac ? await readUsableMac(client, device, needsMac) : null,
    ...(tunnel === null && needsMac ? await checkMacIsReadable(client, tunnelPath) : {}),
    ...(unreadParts.length > 0 ? { unreadParts } : {}),
  };
}

function includeVlanListsIf(
  areNeeded: boolean,
  routeDomains: DeviceState['routeDomainVlans'] | null,
): Pick<DeviceState, 'routeDomainVlans'> {
  return areNeeded ? { routeDomainVlans: routeDomains ?? [] } : {};
}

/** Reads the objects around the site's tunnel. Without a `profilePath`, only the ARP entries are read, which also affect static routes. */
async function readTunnelObjects(
  client: DeviceReader,
  optional: OptionalReads,
  { tunnel, profilePath }: { tunnel: Named<Tunnel> | null; profilePath: string | null },
) {
  // The paths through an existing tunnel cannot be traced without these objects.
  const attempt = <T>(read: () => Promise<T>) =>
    tunnel === null ? optional.attempt('tunnel-objects', read) : read();

  const configsync =
    profilePath === null
      ? null
      : await optional.attempt('tunnel-sync', () => readTunnelConfigsync(client));
  const profile =
    profilePath === null ? null : await attempt(() => readProfile(client, profilePath));
  const arpEntries = await attempt(() =>
    readCollection(client, collectionUrl('arp-entry'), parseRestArpEntry),
  );
  return {
    configsync,
    profile,
    tunnelProfile: await readTunnelProfileIfDifferent(client, tunnel, profile),
    fdb: tunnel === null ? [] : await readFdbRecords(client, tunnel.path),
    arpEntries: arpEntries ?? [],
  };
}

async function readTunnelConfigsync(client: DeviceReader): Promise<boolean | null> {
  const variable = await client.get(objectUrl('db', TUNNEL_CONFIGSYNC_VARIABLE));
  return variable === null ? null : getStringField(variable, 'value') === 'enable';
}

async function readPoolsIfPermitted(
  client: DeviceReader,
  optional: OptionalReads,
  monitorCache: MonitorCache | undefined,
): Promise<PoolListing> {
  const pools = await optional.attempt('pools', () => readPools(client, undefined, monitorCache));
  if (pools !== null && pools.policies === undefined) {
    const reason = `The request GET ${stripQuery(POLICIES_URL)} failed or was denied.`;
    optional.unreadParts.push({ part: 'policies', reason });
  }
  return pools ?? { members: [] };
}

async function readDataGroupsIfPermitted(
  client: DeviceReader,
  optional: OptionalReads,
  paths: readonly string[],
): Promise<Pick<PoolListing, 'dataGroups'>> {
  if (paths.length === 0) return {};
  const dataGroups = await readPoolDataGroups(client, paths);
  if (dataGroups !== null) return { dataGroups };

  const reason = `The request GET ${stripQuery(DATA_GROUP_NAMES_URL)} failed or was denied.`;
  optional.unreadParts.push({ part: 'data-groups', reason });
  return {};
}

/** Reads the default route domain of each path's partition. Partitions that use 0 are omitted. */
async function readDefaultRouteDomains(
  client: DeviceReader,
  paths: readonly string[],
): Promise<RouteDomains> {
  const routeDomains: Record<string, number> = {};
  for (const partition of new Set(paths.map(getPartition))) {
    const routeDomain = await client.defaultRouteDomain(partition);
    if (routeDomain !== 0) routeDomains[partition] = routeDomain;
  }
  return routeDomains;
}

/** Returns null if the tunnel is missing or idle, or if the account may not read a MAC that is not required. */
async function readUsableMac(
  client: DeviceReader,
  device: TunnelState,
  isRequired: boolean,
): Promise<string | null> {
  if (device.tunnel === null || hasIdleTunnel(device)) return null;
  const mac = readTunnelMac(client, device.tunnel.path);
  return isRequired ? mac : mac.catch(ignoreDeviceRejection);
}

/** Reads this BIG-IP and its failover peers. Devices that only share configuration are omitted. */
async function readFailoverUnits(
  client: DeviceReader,
  optional: OptionalReads,
): Promise<RestObject[]> {
  const units = await client.list(DEVICES_URL);
  if (units.length < 2) return units;

  const self = units.find(isSelfDevice);
  const groups =
    (await optional.attempt('sync-settings', () => client.list(DEVICE_GROUPS_URL))) ?? [];
  if (self === undefined || groups.length === 0) return units;

  const selfName = getUnitName(self);
  const peerNames = groups
    .filter((group) => getStringField(group, 'type') === 'sync-failover')
    .map((group) => getSubcollectionItems(group, 'devices').map(getUnitName))
    .filter((members) => members.includes(selfName))
    .flat();
  const unitNames = new Set([selfName, ...peerNames]);
  return units.filter((unit) => unitNames.has(getUnitName(unit)));
}

function parseFailoverUnits(
  units: readonly RestObject[],
): Pick<
  DeviceState,
  'hostname' | 'chassisId' | 'baseMac' | 'managementAddress' | 'failoverState' | 'peers'
> {
  const self = units.find(isSelfDevice) ?? units[0];
  const { hostname, failoverState, address } = parseFailoverUnit(self ?? {});
  const chassisId = getStringField(self ?? {}, 'chassisId');
  const baseMac = getStringField(self ?? {}, 'baseMac');
  return {
    hostname,
    ...(chassisId ? { chassisId } : {}),
    ...(baseMac ? { baseMac } : {}),
    ...(address ? { managementAddress: address } : {}),
    failoverState,
    peers: units.filter((unit) => unit !== self).map(parseFailoverUnit),
  };
}

function parseFailoverUnit(unit: RestObject) {
  const address = getStringField(unit, 'managementIp');
  return {
    hostname: getStringField(unit, 'hostname') || getStringField(unit, 'name'),
    failoverState: getStringField(unit, 'failoverState') || null,
    ...(address ? { address } : {}),
  };
}

function isSelfDevice(unit: RestObject): boolean {
  return getStringField(unit, 'selfDevice') === 'true';
}

/**
 * Returns a device's name without its partition. Before BIG-IP 11.6, devices and device groups
 * disagree on including the partition.
 */
function getUnitName(unit: RestObject): string {
  return getObjectName(getStringField(unit, 'name'));
}

/** Reads `LOCAL_FOLDER` and the partition's folder, omitting any that does not exist. */
async function readFolders(
  client: DeviceReader,
  optional: OptionalReads,
  partition: string,
): Promise<Named<Folder>[]> {
  const paths = new Set([LOCAL_FOLDER, `/${partition}`]);
  const bodies = await optional.attempt('sync-settings', () =>
    Promise.all([...paths].map((path) => client.get(objectUrl('folder', path)))),
  );
  return (bodies ?? []).filter((body) => body !== null).map(parseRestFolder);
}

async function readProfile(
  client: DeviceReader,
  path: string,
): Promise<Named<VxlanProfile> | null> {
  const body = await client.get(objectUrl('profile', path));
  return body === null ? null : parseRestProfile(body);
}

/**
 * Reads the VXLAN profile that the tunnel uses. Returns null if the tunnel uses `siteProfile`,
 * which has already been read.
 */
async function readTunnelProfileIfDifferent(
  client: DeviceReader,
  tunnel: Named<Tunnel> | null,
  siteProfile: Named<VxlanProfile> | null,
): Promise<Named<VxlanProfile> | null> {
  if (tunnel === null || tunnel.profile === siteProfile?.path) return null;
  return readProfile(client, tunnel.profile);
}

/** Reads the FDB records of a tunnel, sorted by MAC. */
export async function readFdbRecords(client: DeviceReader, tunnel: string): Promise<FdbRecord[]> {
  const { version } = await client.version();
  const routeDomain = await readEndpointRouteDomain(client, tunnel);
  const collection = hasInlineFdbRecordsOnly(version)
    ? { items: (await client.get(objectUrl('fdb', tunnel)))?.['records'] }
    : { items: await client.list(fdbRecordsUrl(tunnel)) };
  return getCollectionItems(collection)
    .map((record) => parseRestFdbRecord(record, routeDomain))
    .toSorted((a, b) => (a.mac < b.mac ? -1 : 1));
}

/**
 * Returns the route domain of a tunnel's FDB endpoints that the BIG-IP reports without a `%N` suffix.
 *
 * It is unknown whether a missing suffix means 0 in a reply, as it does in a request. The route domain of the tunnel's
 * local address is assumed, because a BIG-IP accepts no endpoint in any other.
 */
export async function readEndpointRouteDomain(
  client: DeviceReader,
  tunnel: string,
): Promise<number> {
  const defaultDomain = await client.defaultRouteDomain(getPartition(tunnel));
  if (defaultDomain === 0) return 0;

  const body = await client.get(objectUrl('tunnel', tunnel));
  return body === null ? 0 : parseRouteDomain(parseRestTunnel(body, defaultDomain).localAddress);
}

/**
 * Returns whether a BIG-IP release is older than 12.1. Such releases expose a tunnel's FDB records
 * only as one list, so records cannot be read or written individually.
 */
export function hasInlineFdbRecordsOnly(version: string): boolean {
  return isOlderRelease(version, 12, 1);
}
