import type { JsonFields } from './types.ts';

/** The schema of the objects in one collection. */
export interface CollectionSchema {
  /** The name of the object type in error messages. */
  readonly type: string;
  /** The fields that a client may set, in addition to name, partition, subPath and description. */
  readonly fields: readonly string[];
  /** The fields that cannot be changed after creation. */
  readonly immutableFields?: readonly string[];
  readonly defaults?: JsonFields;
  /** True if the objects do not belong to a partition. */
  readonly isGlobal?: boolean;
}

/** A route has exactly one of these fields. */
export const NEXT_HOP_FIELDS = ['gw', 'tmInterface', 'pool', 'blackhole'];

const FDB_RECORD_KIND: CollectionSchema = {
  type: 'tunnel FDB record',
  fields: ['endpoint'],
  isGlobal: true,
};

function describeMonitor(...fields: string[]): CollectionSchema {
  return { type: 'monitor', fields: ['destination', ...fields], defaults: { destination: '*:*' } };
}

const KINDS: Readonly<Record<string, CollectionSchema>> = {
  'net/tunnels/vxlan': {
    type: 'VXLAN profile',
    fields: ['defaultsFrom', 'port', 'floodingType'],
    defaults: { port: 4789, floodingType: 'multicast' },
  },
  'net/tunnels/tunnel': {
    type: 'Tunnel',
    fields: ['profile', 'key', 'localAddress'],
    immutableFields: ['profile', 'key', 'localAddress'],
  },
  'net/vlan': { type: 'VLAN', fields: [] },
  'net/route-domain': { type: 'route domain', fields: ['id', 'vlans'], immutableFields: ['id'] },
  'net/routing/bgp': {
    type: 'BGP instance',
    fields: ['localAs', 'routeDomain'],
    defaults: { routeDomain: '/Common/0' },
  },
  'net/self': {
    type: 'self IP',
    fields: ['address', 'vlan', 'trafficGroup', 'allowService'],
    defaults: { trafficGroup: '/Common/traffic-group-local-only' },
  },
  'net/arp': {
    type: 'static ARP entry',
    fields: ['ipAddress', 'macAddress'],
    immutableFields: ['ipAddress'],
  },
  'net/route': {
    type: 'static route',
    fields: ['network', 'mtu', ...NEXT_HOP_FIELDS],
    immutableFields: ['network'],
    defaults: { mtu: 0 },
  },
  'sys/folder': {
    type: 'folder',
    fields: ['deviceGroup', 'trafficGroup'],
    isGlobal: true,
  },
  'sys/db': { type: 'DB variable', fields: ['value'], isGlobal: true },
  'auth/partition': { type: 'partition', fields: ['defaultRouteDomain'], isGlobal: true },
  'auth/user': { type: 'user', fields: ['password', 'partitionAccess', 'shell'], isGlobal: true },
  'cm/device': { type: 'device', fields: [] },
  'cm/device-group': { type: 'device group', fields: [] },
  'ltm/data-group/internal': { type: 'value list', fields: ['type', 'records'] },
  'ltm/global-settings': { type: 'setting', fields: ['acceptIpOptions'], isGlobal: true },
  'ltm/monitor/external': describeMonitor('run'),
  'ltm/monitor/gateway-icmp': describeMonitor(),
  'ltm/monitor/http': describeMonitor('send', 'recv', 'username', 'password'),
  'ltm/monitor/http2': describeMonitor('send', 'recv', 'username', 'password'),
  'ltm/monitor/https': describeMonitor('send', 'recv', 'username', 'password'),
  // An inband monitor sends nothing, so it has no destination.
  'ltm/monitor/inband': { type: 'monitor', fields: ['failures', 'retryTime'] },
  'ltm/monitor/tcp': describeMonitor('send', 'recv'),
  'ltm/monitor/tcp-half-open': describeMonitor(),
  'ltm/monitor/udp': describeMonitor('send', 'recv'),
  'ltm/node': { type: 'Node', fields: ['address', 'monitor'] },
  'ltm/policy': { type: 'Policy', fields: ['legacy', 'strategy', 'controls', 'requires', 'rules'] },
  'ltm/pool': { type: 'Pool', fields: ['members', 'monitor', 'minActiveMembers'] },
  'ltm/profile/client-ssl': { type: 'ClientSSL Profile', fields: ['defaultsFrom'] },
  'ltm/profile/http': { type: 'HTTP Profile', fields: ['defaultsFrom'] },
  // The text of an iRule is stored, but not parsed.
  'ltm/rule': { type: 'iRule', fields: ['apiAnonymous'] },
  'ltm/snat-translation': { type: 'SNAT Translation', fields: [] },
  'ltm/snatpool': { type: 'SNAT Pool', fields: ['members'] },
  'ltm/virtual': {
    type: 'Virtual Server',
    fields: ['destination', 'disabled', 'ipProtocol', 'profiles', 'policies'],
  },
  'ltm/virtual-address': { type: 'Virtual Address', fields: ['address', 'arp', 'enabled'] },
};

/** Returns the schema of a collection, or null if the simulator does not have that collection. */
export function findCollectionSchema(collection: string): CollectionSchema | null {
  return /^net\/fdb\/tunnel\/~[^/]+\/records$/.test(collection)
    ? FDB_RECORD_KIND
    : (KINDS[collection] ?? null);
}
