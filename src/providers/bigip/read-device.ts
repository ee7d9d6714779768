import { parseRouteDomain } from '../../model/bigip/addresses.ts';
import type { DeviceState, PoolListing, RouteDomains } from '../../model/bigip/device-state.ts';
import { getObjectName, getPartition } from '../../model/bigip/full-paths.ts';
import {
  type FdbRecord,
  type Folder,
  LOCAL_FOLDER,
  type Named,
  TUNNEL_CONFIGSYNC_VARIABLE,
  type Tunnel,
  type VxlanProfile,
} from '../../model/bigip/objects.ts';
import { isOlderRelease } from '../../model/bigip/release.ts';
import type { DeviceNames } from '../../site/site.ts';
import type { DeviceReader } from './client.ts';
import { isDeviceRejection } from './errors.ts';
import {
  getCollectionItems,
  getStringField,
  getSubcollectionItems,
  parseRestAddress,
  parseRestArpEntry,
  parseRestFdbRecord,
  parseRestFolder,
  parseRestProfile,
  parseRestRoute,
  parseRestSelfIp,
  parseRestTunnel,
} from './objects.ts';
import { parseWithDefaultRouteDomains, readCollection } from './read-collection.ts';
import { checkMacIsReadable, readTunnelMac } from './read-mac.ts';
import { readPools } from './read-pools.ts';
import { parseRestVirtualAddress, readVirtualServers } from './read-virtual-servers.ts';
import type { RestObject } from './reply.ts';
import { indexRoutingProtocolsByRouteDomain, readRouteDomains } from './route-domains.ts';
import {
  collectionUrl,
  DEVICE_GROUPS_URL,
  DEVICES_URL,
  fdbRecordsUrl,
  objectUrl,
  SNAT_ADDRESSES_URL,
  VIRTUAL_ADDRESSES_URL,
} from './urls.ts';

/** Every BIG-IP has these tunnels by default. Neither uses VXLAN. */
const BUILT_IN_TUNNELS = ['/Common/http-tunnel', '/Common/socks-tunnel'];

interface ReadDeviceOptions {
  /** If true, the read fails unless the tunnel's MAC is readable, which requires the Administrator role. */
  readonly needsMac: boolean;
  /** Set to false to skip the pools, which may have thousands of members, and the LTM policies. */
  readonly withPools?: boolean;
}

/**
 * Reads the BIG-IP objects that planning and checks depend on.
 *
 * @throws DeviceError
 */
export async function readDevice(
  client: DeviceReader,
  names: DeviceNames,
  { needsMac, withPools = true }: ReadDeviceOptions,
): Promise<DeviceState> {
  const toFullPath = (name: string) => `/${names.partition}/${name}`;
  const partitionPrefix = toFullPath('');
  const tunnelPath = toFullPath(names.tunnel);

  const { version, build } = await client.version();
  const units = await readFailoverUnits(client);
  const configsync = await client.get(objectUrl('db', TUNNEL_CONFIGSYNC_VARIABLE));
  const tunnels = await readCollection(client, collectionUrl('tunnel'), parseRestTunnel);
  const tunnel = tunnels.find(({ path }) => path === tunnelPath) ?? null;
  const profile = await readProfile(client, toFullPath(names.profile));
  const arpEntries = await readCollection(client, collectionUrl('arp-entry'), parseRestArpEntry);
  const foreignArpEntries = arpEntries.filter(({ path }) => !path.startsWith(partitionPrefix));
  const folders = units.length > 1 ? await readFolders(client, names.partition) : [];
  const folderPaths = folders.map(({ path }) => path);
  const virtualAddresses = await readCollection(
    client,
    VIRTUAL_ADDRESSES_URL,
    parseRestVirtualAddress,
  );
  const snatAddresses = await client.list(SNAT_ADDRESSES_URL);
  const selfIps = await readCollection(client, collectionUrl('self-ip'), parseRestSelfIp);
  const routeDomains = await readDefaultRouteDomains(client, [partitionPrefix, ...folderPaths]);

  const allRouteDomains = await readRouteDomains(client);

  // A route domain other than 0 may be in use although the site file names none, so also check the tunnel, the self IPs
  // and the partitions.
  const usesRouteDomains = [
    names.routeDomain,
    parseRouteDomain(tunnel?.localAddress ?? ''),
    ...selfIps.map(({ address }) => parseRouteDomain(address)),
    ...Object.values(routeDomains),
  ].some((id) => id !== 0);

  const device = {
    version,
    build,
    ...parseFailoverUnits(units),
    configsync: configsync === null ? null : getStringField(configsync, 'value') === 'enable',
    profile,
    tunnel,
    tunnelProfile: await readTunnelProfileIfDifferent(client, tunnel, profile),
    otherTunnels: tunnels.filter(
      (other) => other !== tunnel && !BUILT_IN_TUNNELS.includes(other.path),
    ),
    selfIps,
    fdb: tunnel === null ? [] : await readFdbRecords(client, tunnel.path),
    arp: arpEntries.filter(({ path }) => path.startsWith(partitionPrefix)),
    addressesInUse: [
      ...virtualAddresses.map(({ address }) => address),
      ...(await parseWithDefaultRouteDomains(client, snatAddresses, parseRestAddress)),
      ...foreignArpEntries.map(({ ipAddress }) => ipAddress),
    ],
    routes: await readCollection(client, collectionUrl('route'), parseRestRoute),
    folders,
    routeDomains,
    ...(usesRouteDomains ? { routeDomainVlans: allRouteDomains ?? [] } : {}),
    ...indexRoutingProtocolsByRouteDomain(allRouteDomains),
  };

  const pools: PoolListing = withPools ? await readPools(client) : { members: [] };
  const withPolicies = (pools.policies ?? []).length > 0;
  return {
    ...device,
    ...pools,
    ...(await readVirtualServers(client, { virtualAddresses, snatAddresses, withPolicies })),
    mac: tunnel === null ? null : await readMacIfPermitted(client, tunnel.path, needsMac),
    ...(tunnel === null && needsMac ? await checkMacIsReadable(client, tunnelPath) : {}),
  };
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

async function readMacIfPermitted(client: DeviceReader, tunnel: string, isRequired: boolean) {
  try {
    return await readTunnelMac(client, tunnel);
  } catch (error) {
    if (isRequired || !isDeviceRejection(error)) throw error;
    return null;
  }
}

/** Reads this BIG-IP and its failover peers. Devices that only share configuration are omitted. */
async function readFailoverUnits(client: DeviceReader): Promise<RestObject[]> {
  const units = getCollectionItems(await client.get(DEVICES_URL));
  if (units.length < 2) return units;

  const self = units.find(isSelfDevice);
  const groups = getCollectionItems(await client.get(DEVICE_GROUPS_URL));
  if (self === undefined || groups.length === 0) return units;

  const selfName = getUnitName(self);
  const peerNames = groups
    .filter((group) => getStringField(group, 'type') === 'sync-failover')
    .map(listGroupMembers)
    .filter((members) => members.includes(selfName))
    .flat();
  const unitNames = new Set([selfName, ...peerNames]);
  return units.filter((unit) => unitNames.has(getUnitName(unit)));
}

function listGroupMembers(deviceGroup: RestObject): string[] {
  return getSubcollectionItems(deviceGroup, 'devices').map(getUnitName);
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
async function readFolders(client: DeviceReader, partition: string): Promise<Named<Folder>[]> {
  const paths = new Set([LOCAL_FOLDER, `/${partition}`]);
  const bodies = await Promise.all([...paths].map((path) => client.get(objectUrl('folder', path))));
  return bodies.filter((body) => body !== null).map(parseRestFolder);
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
    : await client.get(fdbRecordsUrl(tunnel));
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
