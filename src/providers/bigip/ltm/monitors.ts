// Reads the monitors that pools use. A pool names its monitors without their types, and iControl REST has one list for each type.

import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import type { Monitor, MonitorRule } from '../../../core/model/bigip/objects.ts';
import type { Clock } from '../../../util/clock.ts';
import type { DeviceReader } from '../client.ts';
import { getStringField } from '../objects.ts';
import type { RestObject } from '../reply.ts';
import { monitorsUrl } from '../urls.ts';

/** The common built-in monitors, which cannot be modified. */
const BUILT_IN_MONITORS = indexByPath(
  ['gateway-icmp', 'http', 'https', 'inband', 'tcp', 'tcp-half-open', 'udp'].map((type) => ({
    path: `/Common/${type.replaceAll('-', '_')}`,
    type,
    ...(type.startsWith('http') && {
      request: { method: 'GET', path: '/' },
      sendDefect: 'no-version',
    }),
    needsReply: false,
  })),
);

const MONITOR_LIFETIME_MS = 600_000;

/** The types whose lists are read, with the fields that are requested. Other fields can hold passwords. */
const FIELDS_BY_TYPE: Readonly<Record<string, readonly string[]>> = {
  udp: ['destination', 'recv'],
  'gateway-icmp': ['destination'],
  inband: [],
  http: ['destination', 'send', 'recv'],
  tcp: ['destination', 'send', 'recv'],
  https: ['destination', 'send', 'recv'],
  http2: ['destination', 'send', 'recv'],
  'tcp-half-open': ['destination'],
  external: ['destination'],
};

/** The types that are presumed from a monitor's name if their list cannot be read. */
const PRESUMABLE_TYPES = ['udp', 'gateway-icmp'];

const TYPE_BY_WORD = new Map([
  ...['udp', 'tcp', 'http', 'https', 'inband'].map((type) => [type, type] as const),
  ['icmp', 'gateway-icmp'],
]);

const PORT_BY_SERVICE = new Map([
  ['http', 80],
  ['https', 443],
]);

/** A send string has its line breaks either as they are, or as `\r` and `\n`. */
const LINE_BREAK = /\\+r\\+n|\r\n|\\+[rn]|[\r\n]/;
const REQUEST_LINE = /^(GET|HEAD|POST|PUT|OPTIONS|PATCH|DELETE|TRACE) +(\S+)(?: +HTTP\/.*)? *$/;

/** Parses the rule of a pool or member, such as `/Common/a and /Common/b` or `min 1 of { /Common/a /Common/b }`. */
export function parseMonitorRule(poolOrMember: RestObject): MonitorRule {
  const rule = getStringField(poolOrMember, 'monitor');
  const [, minimum] = /^\s*min (\d+) of/.exec(rule) ?? [];
  const monitors = rule.match(/\/[^\s{}]+/g) ?? [];
  return { monitors, ...(minimum !== undefined && { minimum: Number(minimum) }) };
}

/** Remembers the monitors of one BIG-IP. CIS creates one for each pool, and they rarely change, so most reads of the pools need no list. */
export class MonitorCache {
  private readonly clock: Clock | undefined;
  /** The value is null for a monitor that was not found. */
  readonly #monitors = new Map<string, Monitor | null>();
  #expiresAt = Number.NEGATIVE_INFINITY;

  /** @param clock without one, the monitors never expire */
  constructor(clock?: Clock) {
    this.clock = clock;
  }

  /** Reads the monitors that are new, or all of them if the cache has expired. */
  async update(client: DeviceReader, paths: ReadonlySet<string>): Promise<void> {
    const now = this.clock?.monotonicMs() ?? 0;
    const hasExpired = now >= this.#expiresAt;
    const duePaths = [...paths].filter(
      (path) => !BUILT_IN_MONITORS.has(path) && (hasExpired || !this.#monitors.has(path)),
    );
    const found = await readMonitors(client, duePaths);

    if (hasExpired) this.#expiresAt = now + MONITOR_LIFETIME_MS;
    for (const path of this.#monitors.keys()) if (!paths.has(path)) this.#monitors.delete(path);
    for (const path of duePaths) {
      const monitor = found.get(path) ?? null;
      // After a failed read, the earlier definition is a better guess than the name.
      const isRead = monitor !== null && !monitor.isPresumed;
      this.#monitors.set(path, isRead ? monitor : (this.#monitors.get(path) ?? monitor));
    }
  }

  select(paths: ReadonlySet<string>): Monitor[] {
    return [...paths].flatMap(
      (path) => BUILT_IN_MONITORS.get(path) ?? this.#monitors.get(path) ?? [],
    );
  }
}

/** Reads monitors by their full paths, with at most one list for each type. The result omits those that were not found. */
async function readMonitors(
  client: DeviceReader,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Monitor>> {
  const missingPaths = new Set(paths);
  const monitors: Monitor[] = [];
  const likelyTypes = [...missingPaths].flatMap((path) => guessType(path) ?? []);
  const listedTypes = new Set<string>();
  let hasFailed = false;

  for (const type of new Set([...likelyTypes, ...Object.keys(FIELDS_BY_TYPE)])) {
    if (missingPaths.size === 0) break;
    // The next list would probably fail too, perhaps only after a timeout.
    if (hasFailed && !PRESUMABLE_TYPES.includes(type)) continue;

    const bodies = await client.listIfAvailable(monitorsUrl(type, FIELDS_BY_TYPE[type] ?? []));
    hasFailed ||= bodies === null;
    // A complete list contains at least the built-in monitor of its type.
    if (bodies?.length) listedTypes.add(type);
    const used = bodies?.filter((body) => missingPaths.delete(getStringField(body, 'fullPath')));
    monitors.push(...(used ?? []).map((body) => parseMonitor(body, type)));
  }
  const presumed = [...missingPaths].flatMap((path) => presumeMonitor(path, listedTypes));
  return indexByPath([...monitors, ...presumed]);
}

function indexByPath(monitors: readonly Monitor[]): ReadonlyMap<string, Monitor> {
  return new Map(monitors.map((monitor) => [monitor.path, monitor]));
}

function presumeMonitor(path: string, listedTypes: ReadonlySet<string>): Monitor[] {
  const type = guessType(path) ?? '';
  const isPresumed = PRESUMABLE_TYPES.includes(type) && !listedTypes.has(type);
  return isPresumed ? [{ path, type, isPresumed }] : [];
}

function parseMonitor(body: RestObject, type: string): Monitor {
  const hasString = (field: string) => !['', 'none'].includes(getStringField(body, field));
  const send = getStringField(body, 'send');
  const request = parseRequest(send);
  const isHttp1 = type === 'http' || type === 'https';
  const hasDefect = isHttp1 && hasString('send') && !startsWithVersionedRequest(send);
  return {
    path: getStringField(body, 'fullPath'),
    type,
    ...parseDestination(getStringField(body, 'destination')),
    ...(request && { request }),
    ...(hasDefect && { sendDefect: request ? 'no-version' : 'no-request' }),
    needsReply: hasString('recv'),
  };
}

/** Accepts any method and target, including those that `parseRequest` drops. */
function startsWithVersionedRequest(send: string): boolean {
  const requestLine = send.split(LINE_BREAK).find((line) => line !== '') ?? '';
  return /^\S+ +\S+ +HTTP\/\d/.test(requestLine);
}

/** Parses a destination such as `*:*`, `*:10254`, `10.1.1.5%2:http` or `fd00::5.80`. */
function parseDestination(destination: string): Pick<Monitor, 'address' | 'port'> {
  const [, address = '*', service = ''] = /^(.+)[.:]([^.:]+)$/.exec(destination) ?? [];
  const isAnyAddress = /^(\*|any6?|0\.0\.0\.0|::)(%\d+)?$/.test(address);
  const port = Number(service) || PORT_BY_SERVICE.get(service);
  return { ...(!isAnyAddress && { address }), ...(port !== undefined && { port }) };
}

/** Keeps only the parts of an HTTP request that hold no credentials. Returns null for any other send string. */
function parseRequest(send: string): NonNullable<Monitor['request']> | null {
  const [requestLine = '', ...lines] = send.split(LINE_BREAK);
  const [, method, target = ''] = REQUEST_LINE.exec(requestLine) ?? [];
  const [, authority, rest] = /^(?:https?:\/\/([^/?#]*)|(?=\/))(.*)/i.exec(target) ?? [];
  if (method === undefined || rest === undefined) return null;
  // A password with a slash in it would pass for a host and a path.
  if (authority !== undefined && rest.includes('@')) return null;

  // A semicolon or an ampersand may start a session ID or a key, and a backslash an escaped question mark or line break.
  const path = rest.replace(/[?#;&\\].*/, '').replace(/\p{C}/gu, encodeCharacter) || '/';
  const headers = lines.slice(0, lines.includes('') ? lines.indexOf('') : undefined);
  const hostHeader = headers.find((line) => /^host:/i.test(line))?.slice('host:'.length);
  const [host] =
    /^[\w.:[\]-]+/.exec((hostHeader ?? authority ?? '').replace(/^.*@|^\s+/s, '')) ?? [];
  return { method, path, ...(host && { host }) };
}

function encodeCharacter(character: string): string {
  return Buffer.from(character).toString('hex').toUpperCase().replace(/../g, '%$&');
}

/** The last type in a name counts, because the name may start with that of a Service, such as `udp-echo`. */
function guessType(path: string): string | undefined {
  const words = getObjectName(path)
    .toLowerCase()
    .split(/[^a-z]+/);
  return words.map((word) => TYPE_BY_WORD.get(word)).findLast((type) => type !== undefined);
}
