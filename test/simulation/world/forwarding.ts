/** Models how a BIG-IP forwards a packet to a pod. It shares no code with the planner's model of the same thing. */
import {
  type ConfigObject,
  fdbRecordsCollection,
  type SimulatorConfiguration,
} from '../../support/bigip/configuration.ts';
import type { SiteOptions } from '../histories/history.ts';
import {
  getPodSubnet,
  listEnclosingNetworks,
  removeRouteDomain,
  toIpv4NodeAddress,
} from './addresses.ts';
import type { Cluster } from './cluster.ts';

/** The router behind the wider route that works. It delivers packets to every running pod. */
export const POD_ROUTER = '10.1.10.1';

/** The gateway of the default route and of the summary route. It reaches virtual machines, but no pods. */
export const DEFAULT_GATEWAY = '10.1.10.2';

const TUNNEL_PATH = '/Common/fl-tunnel';

/** A configuration object that takes part in forwarding. */
export interface Entry {
  readonly kind: 'route' | 'arp' | 'fdb' | 'tunnel' | 'self-ip';
  /** Identifies the object on its BIG-IP. */
  readonly id: string;
  readonly path: string;
  readonly description: string | null;
  /** What the entry is looked up by: a route's network, an ARP entry's IP or an FDB record's MAC. */
  readonly match: string;
  /** What the lookup yields: a route's gateway, an ARP entry's MAC or an FDB record's endpoint. Null for a blackhole route. */
  readonly target: string | null;
}

export type Entries = readonly Entry[];

/** Where a packet goes. It has a MAC if it goes through the tunnel. */
export interface NextHop {
  readonly address: string;
  readonly mac: string | null;
}

const ENTRY_SOURCES = [
  ['route', 'net/route', 'network', 'gw'],
  ['arp', 'net/arp', 'ipAddress', 'macAddress'],
  ['fdb', fdbRecordsCollection(TUNNEL_PATH), 'name', 'endpoint'],
  ['tunnel', 'net/tunnels/tunnel', 'fullPath', 'localAddress'],
  ['self-ip', 'net/self', 'address', 'vlan'],
] as const;

/** Stands for the routes that a routing protocol has learned. A static route to a pod subnet overrides them. */
const LEARNED_ROUTES: Entry = {
  kind: 'route',
  id: 'learned routes',
  path: '',
  description: null,
  match: '10.244.0.0/16',
  target: POD_ROUTER,
};

/** These fields hold an IP address or network, which includes its route domain. */
const ADDRESS_FIELDS = ['network', 'gw', 'ipAddress', 'endpoint'];

export function usesBgp({ widerRoute }: SiteOptions): boolean {
  return widerRoute === 'bgp' || widerRoute === 'unlisted-bgp';
}

/** The addresses in the result omit the site's route domain. */
export function readEntries(configuration: SimulatorConfiguration, options: SiteOptions): Entries {
  const { routeDomain = 0 } = options;
  const readField = (object: ConfigObject, field: string) => {
    const value = (object[field] as string | undefined) ?? null;
    return value && ADDRESS_FIELDS.includes(field) ? removeRouteDomain(value, routeDomain) : value;
  };
  const entries = ENTRY_SOURCES.flatMap(([kind, collection, matchField, targetField]) =>
    configuration.all(collection).map((object) => ({
      kind,
      id: `${kind} ${object.fullPath}`,
      path: object.fullPath,
      description: readField(object, 'description'),
      match: String(readField(object, matchField)),
      target: readField(object, targetField),
    })),
  );
  return usesBgp(options) ? [...entries, LEARNED_ROUTES] : entries;
}

export function isSameEntry(a: Entry | undefined, b: Entry | undefined): boolean {
  return (
    a?.id === b?.id &&
    a?.match === b?.match &&
    a?.target === b?.target &&
    a?.description === b?.description
  );
}

export function findEntry(
  entries: Entries,
  kind: Entry['kind'],
  match: string | null,
): Entry | undefined {
  return entries.find((entry) => entry.kind === kind && entry.match === match);
}

export function hasTunnel(entries: Entries): boolean {
  return entries.some(({ kind, target }) => kind === 'self-ip' && target === TUNNEL_PATH);
}

/** Returns the next hop of the most specific route to a pod, or null if the packet is dropped. */
export function findNextHop(entries: Entries, pod: string): NextHop | null {
  for (const network of listEnclosingNetworks(pod)) {
    const route = findEntry(entries, 'route', network);
    if (route) return resolveRoute(entries, route);
  }
  return null;
}

/** Follows a route to the node network. A gateway in the tunnel leads there through an ARP entry and an FDB record. */
export function resolveRoute(entries: Entries, { target: gateway }: Entry): NextHop | null {
  if (gateway === null) return null;
  const address = toIpv4NodeAddress(gateway);
  if (address.startsWith('10.1.10.')) return { address, mac: null };

  const mac = findEntry(entries, 'arp', gateway)?.target ?? null;
  const endpoint = findEntry(entries, 'fdb', mac)?.target;
  return endpoint && hasTunnel(entries) ? { address: endpoint, mac } : null;
}

export function leadsToNode(hop: NextHop | null, node: NextHop): boolean {
  return hop?.address === node.address && (hop.mac === null || hop.mac === node.mac);
}

/** Returns whether a BIG-IP with these entries truly reaches a pod. */
export function reachesPod(entries: Entries, pod: string, cluster: Cluster): boolean {
  const host = cluster.findHost(getPodSubnet(pod));
  const hop = findNextHop(entries, pod);
  return host !== undefined && (hop?.address === POD_ROUTER || leadsToNode(hop, host.record));
}

/** Returns whether a BIG-IP with these entries gets a reply from a router, a node, or an address in a pod subnet. */
export function answersPing(entries: Entries, address: string, cluster: Cluster): boolean {
  const isNode = cluster.machines.some(
    ({ isRunning, record }) => isRunning && record.address === address,
  );
  const isRouter = [POD_ROUTER, DEFAULT_GATEWAY].includes(address);
  return isNode || isRouter || reachesPod(entries, address, cluster);
}
