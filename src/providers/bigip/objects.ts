/**
 * Converts iControl REST objects to the model's types.
 *
 * A BIG-IP omits the route domain from addresses that are in their partition's default route
 * domain. The model instead writes `%N` for every route domain except 0, so the parsers take the
 * partition's default as `defaultDomain`.
 */
import { stripDefaultRouteDomain } from '../../core/model/bigip/addresses.ts';
import type {
  ArpEntry,
  FdbRecord,
  Folder,
  Named,
  RouteDomain,
  SelfIp,
  StaticRoute,
  Tunnel,
  VxlanProfile,
} from '../../core/model/bigip/objects.ts';
import { parseMac } from '../../util/net/mac.ts';
import type { RestObject } from './reply.ts';

/** Returns the objects of an iControl REST collection. An empty collection may omit `items`. */
export function getCollectionItems(body: RestObject | null): RestObject[] {
  const items = body?.['items'];
  if (!Array.isArray(items)) return [];
  return items.filter((item): item is RestObject => typeof item === 'object' && item !== null);
}

/** Returns the objects of a subcollection, such as a pool's `members`, from a reply to a request with `expandSubcollections`. */
export function getSubcollectionItems(body: RestObject, name: string): RestObject[] {
  return getCollectionItems((body[`${name}Reference`] ?? null) as RestObject | null);
}

/** Returns a string or number field as a string, or an empty string for any other value. */
export function getStringField(body: RestObject, field: string): string {
  const value = body[field];
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** Returns a list field as strings. iControl REST omits a list that is empty. */
export function getStringListField(body: RestObject, field: string): readonly string[] {
  const values = body[field];
  return Array.isArray(values) ? values.map(String) : [];
}

/** Returns an object's `address` field, with a `%N` suffix unless its route domain is 0. */
export function parseRestAddress(body: RestObject, defaultDomain: number): string {
  return getAddressField(body, 'address', defaultDomain);
}

export function parseRestProfile(body: RestObject): Named<VxlanProfile> {
  return {
    path: getFullPath(body),
    port: Number(body['port'] ?? 4789),
    flooding: getStringField(body, 'floodingType') || 'multicast',
  };
}

export function parseRestTunnel(body: RestObject, defaultDomain: number): Named<Tunnel> {
  const profile = getStringField(body, 'profile');
  return {
    path: getFullPath(body),
    key: Number(body['key'] ?? 0),
    localAddress: getAddressField(body, 'localAddress', defaultDomain),
    profile: profile.startsWith('/') ? profile : `/Common/${profile}`,
  };
}

export function parseRestSelfIp(body: RestObject, defaultDomain: number): Named<SelfIp> {
  return {
    path: getFullPath(body),
    address: getAddressField(body, 'address', defaultDomain),
    vlan: getStringField(body, 'vlan'),
    allowService: parseAllowService(body['allowService']),
    trafficGroup: getStringField(body, 'trafficGroup'),
  };
}

export function parseRestFdbRecord(body: RestObject, defaultDomain: number): FdbRecord {
  return {
    mac: normalizeMac(getStringField(body, 'name')),
    endpoint: getAddressField(body, 'endpoint', defaultDomain),
    description: getStringField(body, 'description') || null,
  };
}

export function parseRestArpEntry(body: RestObject, defaultDomain: number): Named<ArpEntry> {
  return {
    path: getFullPath(body),
    ipAddress: getAddressField(body, 'ipAddress', defaultDomain),
    macAddress: normalizeMac(getStringField(body, 'macAddress')),
    description: getStringField(body, 'description') || null,
  };
}

export function parseRestRoute(body: RestObject, defaultDomain: number): Named<StaticRoute> {
  const tmInterface = getStringField(body, 'tmInterface');
  const pool = getStringField(body, 'pool');
  const mtu = Number(getStringField(body, 'mtu'));
  return {
    path: getFullPath(body),
    network: getAddressField(body, 'network', defaultDomain),
    gateway: getAddressField(body, 'gw', defaultDomain) || null,
    ...(tmInterface ? { interface: tmInterface } : {}),
    ...(pool ? { pool } : {}),
    ...(body['blackhole'] === true ? { blackhole: true } : {}),
    ...(mtu > 0 ? { mtu } : {}),
    description: getStringField(body, 'description') || null,
  };
}

export function parseRestRouteDomain(body: RestObject): Named<RouteDomain> {
  const routingProtocols = getStringListField(body, 'routingProtocol');
  return {
    path: getFullPath(body),
    id: Number(body['id'] ?? 0),
    vlans: getStringListField(body, 'vlans'),
    ...(routingProtocols.length > 0 ? { routingProtocols } : {}),
  };
}

export function parseRestFolder(body: RestObject): Named<Folder> {
  return {
    path: getFullPath(body),
    deviceGroup: getStringField(body, 'deviceGroup') || 'none',
    trafficGroup: getStringField(body, 'trafficGroup'),
  };
}

function getAddressField(body: RestObject, field: string, defaultDomain: number): string {
  const address = getStringField(body, field);
  const needsSuffix = !address.includes('%') && defaultDomain !== 0;
  const qualified = needsSuffix ? address.replace(/(?=\/|$)/, `%${defaultDomain}`) : address;
  return stripDefaultRouteDomain(qualified);
}

function getFullPath(body: RestObject): string {
  return getStringField(body, 'fullPath') || `/Common/${getStringField(body, 'name')}`;
}

function normalizeMac(value: string): string {
  return parseMac(value) ?? value.toLowerCase();
}

/** iControl REST returns `allowService` as a string or a list, and omits it for `none`. */
function parseAllowService(value: unknown): string {
  if (typeof value === 'string' && value !== '') return value;
  return Array.isArray(value) && value.length > 0 ? value.join(' ') : 'none';
}
