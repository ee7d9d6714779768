import { groupBy } from '../../../util/group-by.ts';
import { isAssignableMac } from '../../../util/net/mac.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import type { Lease } from '../../flannel/lease.ts';
import type { FdbEntry, HostState, KernelRoute, KernelTable, Neighbour } from '../../model/host.ts';
import { buildLeaseEntries, type LeaseEntries, selectIpCommand } from './entries.ts';
import { type HostNode, writesOnlyFdbEntries } from './host-node.ts';

/** Whether the kernel has a route, ARP entry or FDB entry that a lease requires. */
export interface EntryState {
  readonly is: 'right' | 'missing' | 'wrong' | 'not compared';
  /** The kernel's actual route, ARP entry or FDB entry as text, if `is` is `wrong`. */
  readonly found?: string;
  /** True for an ARP entry whose MAC differs from the lease's. */
  readonly hasOtherMac?: true;
}

/** A lease's route, ARP entry and FDB entry, compared with what flanneld would write. */
export interface ComparedEntries {
  readonly entries: LeaseEntries;
  readonly route: EntryState;
  readonly arp: EntryState;
  readonly fdb: EntryState;
  /** The FDB entries that have the lease's MAC but the wrong destination. A correct entry may exist as well. */
  readonly misdirectedFdb: readonly FdbEntry[];
}

/** The routes, ARP entries and FDB entries that flanneld has left on its devices, although they belong to no lease. */
interface StaleEntries {
  readonly routes: readonly KernelRoute[];
  readonly neighbours: readonly Neighbour[];
  readonly fdb: readonly FdbEntry[];
}

const RIGHT: EntryState = { is: 'right' };
const MISSING: EntryState = { is: 'missing' };
const NOT_COMPARED: EntryState = { is: 'not compared' };

export function isEntryFaulty({ is }: EntryState): boolean {
  return is === 'missing' || is === 'wrong';
}

/** Lists the kernel tables that were read, and in which this host's flanneld has an entry for each lease. */
export function listComparableTables(node: HostNode): KernelTable[] {
  const tables: KernelTable[] =
    writesOnlyFdbEntries(node) === false ? ['route', 'arp', 'fdb'] : ['fdb'];
  return tables.filter((table) => !node.host.unreadTables?.includes(table));
}

/** Compares a host's route, neighbour and FDB tables with the entries that the leases of other nodes and BIG-IPs require. */
export function compareKernelEntries(
  node: HostNode,
  leases: readonly Lease[],
): { readonly compared: readonly ComparedEntries[]; readonly stale: StaleEntries } {
  const { host, config } = node;
  const tables = listComparableTables(node);
  const ifComparable = (table: KernelTable, state: EntryState) =>
    tables.includes(table) ? state : NOT_COMPARED;
  // flannel before v0.9 ignores `DirectRouting`.
  const directRouting = config.vxlan.directRouting && !writesOnlyFdbEntries(node);
  const effectiveConfig = { ...config, vxlan: { ...config.vxlan, directRouting } };
  const expected = leases
    .filter((lease) => lease !== node.lease)
    .flatMap((lease) => buildLeaseEntries(lease, effectiveConfig, host));

  // The tables are indexed, because there can be thousands of leases.
  const routes = groupBy(host.routes, ({ dst }) => dst);
  const neighbours = new Map(host.neighbours.map((entry) => [`${entry.dev} ${entry.dst}`, entry]));
  const fdb = groupBy(host.fdb, ({ dev, mac }) => `${dev} ${mac}`);

  const compared = expected.map((entries) => {
    const { subnet, dev, overlay, mac, publicIP, direct } = entries;
    const fdbEntries = fdb.get(`${dev} ${mac}`) ?? [];
    const misdirectedFdb = fdbEntries.filter(({ dst }) => dst !== publicIP);
    const neighbour = neighbours.get(`${dev} ${overlay}`);
    const usesTunnel = direct === null;
    return {
      entries,
      route: ifComparable('route', compareRoute(routes.get(subnet) ?? [], entries)),
      arp: ifComparable('arp', usesTunnel ? compareNeighbour(neighbour, mac) : RIGHT),
      fdb: ifComparable('fdb', usesTunnel ? compareFdb(fdbEntries, misdirectedFdb) : RIGHT),
      misdirectedFdb,
    };
  });

  const stale = findStaleEntries(host, node.deviceName, expected);
  return {
    compared,
    stale: {
      routes: tables.includes('route') ? stale.routes : [],
      neighbours: tables.includes('arp') ? stale.neighbours : [],
      fdb: stale.fdb,
    },
  };
}

function compareRoute(
  routes: readonly KernelRoute[],
  { overlay, dev, direct, publicIP }: LeaseEntries,
): EntryState {
  // The kernel uses the route with the lowest metric.
  const [route] = routes.toSorted((a, b) => a.metric - b.metric);
  if (route === undefined) return MISSING;

  const expected = direct === null ? { dev, gateway: overlay } : { dev: direct, gateway: publicIP };
  const isCorrect = route.dev === expected.dev && route.gateway === expected.gateway;
  return isCorrect ? RIGHT : { is: 'wrong', found: formatKernelRoute(route) };
}

function compareNeighbour(entry: Neighbour | undefined, expectedMac: string): EntryState {
  // A neighbour entry has no MAC if the kernel failed to resolve the address.
  if (entry?.mac == null) return MISSING;
  const entryText = `${entry.dst} lladdr ${entry.mac} dev ${entry.dev}`;
  if (entry.mac !== expectedMac) return { is: 'wrong', found: entryText, hasOtherMac: true };
  return entry.isPermanent ? RIGHT : { is: 'wrong', found: `${entryText}, not permanent` };
}

function compareFdb(entries: readonly FdbEntry[], misdirected: readonly FdbEntry[]): EntryState {
  if (entries.length === 0) return MISSING;
  if (misdirected.length === 0) return RIGHT;
  return { is: 'wrong', found: entries.map(formatFdbEntry).join('; ') };
}

/** Formats a route in the syntax of `ip route`. */
export function formatKernelRoute({ dst, gateway, dev, type }: KernelRoute): string {
  const typePrefix = type === 'unicast' ? '' : `${type} `;
  const via = gateway === null ? '' : ` via ${gateway}`;
  const device = dev === null ? '' : ` dev ${quoteShellWord(dev)}`;
  return `${typePrefix}${dst}${via}${device}`;
}

function formatFdbEntry({ mac, dst, dev }: FdbEntry): string {
  return `${mac}${dst === null ? '' : ` dst ${dst}`} dev ${dev}`;
}

function findStaleEntries(
  host: HostState,
  deviceName: string,
  expected: readonly LeaseEntries[],
): StaleEntries {
  const devices = new Set([deviceName, ...expected.map(({ dev }) => dev)]);
  const subnets = new Set(expected.map(({ subnet }) => subnet));
  const overlays = new Set(expected.map(({ dev, overlay }) => `${dev} ${overlay}`));
  const macs = new Set(expected.map(({ dev, mac }) => `${dev} ${mac}`));

  return {
    // flanneld's gateway is the first address of the subnet. Other routes, such as one to clients through a BIG-IP, are not flanneld's.
    routes: host.routes.filter(
      ({ dst, dev, gateway }) =>
        devices.has(dev ?? '') && dst.startsWith(`${gateway}/`) && !subnets.has(dst),
    ),
    neighbours: host.neighbours.filter(
      ({ dev, dst, mac, isPermanent }) =>
        devices.has(dev) && isPermanent && mac !== null && !overlays.has(`${dev} ${dst}`),
    ),
    fdb: host.fdb.filter(
      ({ dev, mac, dst, isPermanent }) =>
        devices.has(dev) &&
        isPermanent &&
        dst !== null &&
        isAssignableMac(mac) &&
        !macs.has(`${dev} ${mac}`),
    ),
  };
}

/** Builds the iproute2 commands that delete stale routes, neighbour entries and FDB entries. */
export function buildStaleEntryRemovalCommands(stale: StaleEntries): string[] {
  return [
    ...stale.routes.map(
      (route) => `${selectIpCommand(route.dst)} route del ${formatKernelRoute(route)}`,
    ),
    ...stale.neighbours.map(
      ({ dst, dev }) => `${selectIpCommand(dst)} neigh del ${dst} dev ${dev}`,
    ),
    ...stale.fdb.map(buildFdbRemovalCommand),
  ];
}

export function buildFdbRemovalCommand({ mac, dst, dev }: FdbEntry): string {
  return `bridge fdb del ${mac} dev ${quoteShellWord(dev)}${dst === null ? '' : ` dst ${dst}`} self`;
}
