// Reads the kernel's interfaces and tables with iproute2. Releases before 5.0 have JSON for only some commands, and with other fields, so
// only their text is read.

import { readlink } from 'node:fs/promises';
import { ignoreCliError } from '../../core/model/errors.ts';
import {
  findLongestMatch,
  type HostState,
  type KernelRoute,
  type KernelTable,
  type Link,
  type PacketTrace,
  UnknownIprouteOutputError,
} from '../../core/model/host.ts';
import { JsonUnsupportedError, parseIprouteJson, runBridge, runIp } from './ip.ts';
import {
  type FdbJson,
  type LinkJson,
  type NeighbourJson,
  parseFdbJson,
  parseLinkJson,
  parseNeighbourJson,
  parseRouteJson,
  type RouteJson,
} from './iproute-json.ts';
import { findWordAfter, parseLinksText } from './link-text.ts';
import { runHostProgram } from './run.ts';
import { parseFdbText, parseNeighboursText, parseRoutesText } from './table-text.ts';

export interface KernelState
  extends Pick<HostState, 'links' | 'routes' | 'neighbours' | 'fdb' | 'unreadTables'> {
  readonly format: 'json' | 'text';
}

const LINK_ARGS = ['-d', 'addr', 'show'];
const ROUTE_ARGS = ['-d', 'route', 'show', 'table', 'main'];

/** Up to 5.7, `ip -V` prints the date of the release as `ssYYMMDD`. This is the date of 5.0. */
const FIRST_SNAPSHOT_WITH_JSON = 190319;

/**
 * @throws UnknownIprouteOutputError if the text of `ip` does not show the interfaces
 * @throws CliError (exit 1) if iproute2 is missing or fails
 */
export async function readKernelState(): Promise<KernelState> {
  if (isOldIproute((await runHostProgram('ip', ['-V'])).stdout)) return readAsText();
  try {
    return (await readAsJson()) ?? (await readAsText());
  } catch (error) {
    if (error instanceof JsonUnsupportedError) return readAsText();
    throw error;
  }
}

function isOldIproute(versionText: string): boolean {
  const [, snapshot, major] = /iproute2-(?:ss(\d{6})|v?(\d+)\.)/.exec(versionText) ?? [];
  return Number(snapshot) < FIRST_SNAPSHOT_WITH_JSON || Number(major) < 5;
}

/** Returns null if the JSON has an unknown format. */
async function readAsJson(): Promise<KernelState | null> {
  const readIpJson = async <T>(args: readonly string[], requiredField: keyof T) =>
    parseIprouteJson<T>(await runIp('-j', ...args), requiredField);
  const [links, ipv4Routes, ipv6Routes, neighbours, fdb] = await Promise.all([
    runIp('-j', ...LINK_ARGS).then(parseLinksJson),
    readIpJson<RouteJson>(ROUTE_ARGS, 'dst'),
    readIpJson<RouteJson>(['-6', ...ROUTE_ARGS], 'dst'),
    readIpJson<NeighbourJson>(['neigh', 'show'], 'dev'),
    runBridge('-j', 'fdb', 'show').then((text) => parseIprouteJson<FdbJson>(text, 'ifname')),
  ]);
  if (!links || !ipv4Routes || !ipv6Routes || !neighbours || !fdb) return null;
  return {
    format: 'json',
    links,
    routes: [...ipv4Routes, ...ipv6Routes].map(parseRouteJson),
    neighbours: neighbours.map(parseNeighbourJson),
    fdb: fdb.map(parseFdbJson),
  };
}

async function readAsText(): Promise<KernelState> {
  const readTable = async <T>(
    output: Promise<string | null>,
    parse: (text: string) => T[] | null,
  ) => {
    const text = await output.catch(ignoreCliError);
    return text === null ? null : parse(text);
  };
  const [linkText, ipv4Routes, ipv6Routes, neighbours, fdb] = await Promise.all([
    runIp(...LINK_ARGS),
    readTable(runIp(...ROUTE_ARGS), parseRoutesText),
    readTable(runIp('-6', ...ROUTE_ARGS), parseRoutesText),
    readTable(runIp('neigh', 'show'), parseNeighboursText),
    readTable(runBridge('fdb', 'show'), parseFdbText),
  ]);
  const links = parseLinksText(linkText ?? '');
  if (links === null) throw new UnknownIprouteOutputError();

  const routes = ipv4Routes && ipv6Routes && [...ipv4Routes, ...ipv6Routes];
  const tables: Record<KernelTable, unknown> = { route: routes, arp: neighbours, fdb };
  const unreadTables = (['route', 'arp', 'fdb'] as const).filter((name) => tables[name] === null);
  return {
    format: 'text',
    links,
    routes: routes ?? [],
    neighbours: neighbours ?? [],
    fdb: fdb ?? [],
    ...(unreadTables.length > 0 ? { unreadTables } : {}),
  };
}

/** Every network namespace has a loopback interface, so an empty list is an unknown format too. */
function parseLinksJson(text: string | null): Link[] | null {
  const links = parseIprouteJson<LinkJson>(text, 'ifname');
  return links?.length ? links.map(parseLinkJson) : null;
}

/** Returns the command prefix that runs a program in the network namespace of a process. */
export function buildNsenterPrefix(pid: string): [string, ...string[]] {
  return ['nsenter', '-t', pid, '-n'];
}

/** Reads the interfaces in the network namespace of a process. Returns none if it has exited, and null if they cannot be read. */
export async function readLinksInNamespace(
  pid: string,
  { format }: KernelState,
): Promise<Link[] | null> {
  const [program, ...nsenterArgs] = buildNsenterPrefix(pid);
  const formatFlags = format === 'json' ? ['-j'] : [];
  const { stdout } = await runHostProgram(program, [
    ...nsenterArgs,
    'ip',
    ...formatFlags,
    ...LINK_ARGS,
  ]);
  const links = format === 'json' ? parseLinksJson(stdout) : parseLinksText(stdout);
  if (links !== null) return links;

  const namespace = await readlink(`/proc/${pid}/ns/net`).catch(() => null);
  return namespace === null ? [] : null;
}

/** Returns the route that the kernel selects, including policy routing, or the kernel's error. An empty string means that neither is known. */
export async function lookUpRoute(
  destination: string,
  source: string,
  { format, routes }: KernelState,
): Promise<PacketTrace['route']> {
  // `fibmatch`, which prints the matching route instead of only the next hop, needs iproute2 and Linux 4.13.
  const command = format === 'json' ? ['-j', 'route', 'get', 'fibmatch'] : ['route', 'get'];
  const { error, stdout, stderr } = await runHostProgram('ip', [
    ...command,
    destination,
    'from',
    source,
  ]);
  const failure = /^RTNETLINK answers: (.*)/m.exec(stderr)?.[1] ?? '';
  if (error) return failure;

  if (format === 'json') {
    const [route] = parseIprouteJson<RouteJson & { table?: string }>(stdout, 'dst') ?? [];
    return route ? { ...parseRouteJson(route), table: route.table ?? null } : failure;
  }

  const [nextHop] = parseRoutesText(stdout) ?? [];
  if (nextHop === undefined) return failure;
  const table = findWordAfter(stdout.split(/\s+/), 'table');
  const mainRoute = findLongestMatch(routes, destination);
  if (table === null && mainRoute && mayLeadTo(mainRoute, nextHop)) return { ...mainRoute, table };
  // Before Linux 4.4, the kernel does not name the table.
  return { ...nextHop, table: table ?? 'unknown' };
}

function mayLeadTo(route: KernelRoute, { dev, gateway }: KernelRoute): boolean {
  const isMultipath = route.type === 'unicast' && route.dev === null;
  return isMultipath || (route.dev === dev && route.gateway === gateway);
}
