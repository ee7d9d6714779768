/** Models how a BIG-IP forwards a packet to a pod. It shares no code with the planner's model of the same thing. */
import {
  fdbRecordsCollection,
  type SimulatorConfiguration,
} from '../../support/bigip/configuration.ts';
import type { Cluster } from './cluster.ts';

/** The router behind the wider route that works. It delivers packets to every running pod. */
export const POD_ROUTER = '10.1.10.1';

/** The gateway of the default route. It reaches no pods. */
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

export function readEntries(configuration: SimulatorConfiguration): Entries {
  const runsProtocol = configuration.get('net/route-domain', '/Common/0')?.['routingProtocol'];
  return [...readConfiguredEntries(configuration), ...(runsProtocol ? [LEARNED_ROUTES] : [])];
}

function readConfiguredEntries(configuration: SimulatorConfiguration): Entries {
  return ENTRY_SOURCES.flatMap(([kind, collection, matchField, targetField]) =>
    configuration.all(collection).map((object) => ({
      kind,
      id: `${kind} ${object.fullPath}`,
      path: object.fullPath,
      description: (object['description'] as string | undefined) ?? null,
      match: String(object[matchField]),
      target: (object[targetField] as string | undefined) ?? null,
    })),
  );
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

/** Lists the networks that a route to a pod can have in the simulation, most specific first. */
function listEnclosingNetworks(pod: string): string[] {
  const lastDot = pod.lastIndexOf('.');
  const prefix = pod.slice(0, lastDot);
  const half = Number(pod.slice(lastDot + 1)) < 128 ? 0 : 128;
  return [`${prefix}.${half}/25`, `${prefix}.0/24`, '10.244.0.0/16', '0.0.0.0/0'];
}

/** Follows a route to the node network. A gateway in the tunnel leads there through an ARP entry and an FDB record. */
export function resolveRoute(entries: Entries, { target: gateway }: Entry): NextHop | null {
  if (gateway === null) return null;
  if (gateway.startsWith('10.1.10.')) return { address: gateway, mac: null };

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

export function getPodSubnet(pod: string): string {
  return pod.replace(/\d+$/, '0/24');
}
