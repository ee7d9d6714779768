// Decides what `doctor trace --probe` sends: a request wherever the trace has a `curl` command or a virtual server has an HTTP profile, and
// otherwise only a connection.

import { listAllVirtualServers } from '../../../../../core/model/bigip/device-state.ts';
import { parseDestination } from '../../../../../core/traffic/requests/destination.ts';
import type { Listener } from '../../../../../core/traffic/requests/selection.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import type { ServerSchemes } from '../../diagnose.ts';
import { type DirectRequest, toDirectRequest } from '../curl.ts';
import type { TracedRequest } from '../requests.ts';
import type { TracedPool } from '../traced-pools.ts';
import { formatWebTarget } from '../web-target.ts';
import { findReasonToRefuse } from './refused-addresses.ts';

/** A BIG-IP spreads connections over the members, so several requests are needed to meet a member that fails. */
const REQUESTS_PER_MEMBER = 2;
const MIN_REQUESTS = 2;
const MAX_REQUESTS = 10;
const MAX_TOTAL_REQUESTS = 50;
/** Reading the profiles of a virtual server takes one request to the BIG-IP. */
const MAX_PROFILE_READS = 10;

export interface Probe {
  /** The URL, or the virtual server's destination if there is no request. */
  readonly target: string;
  /** Null if no BIG-IP was read. */
  readonly virtualServer: string | null;
  readonly address: string;
  readonly port: number;
  readonly routeDomain: number;
  /** Null if the probe only opens a connection. */
  readonly request: DirectRequest | null;
  /** The number of connections. It is 0 if the probe is skipped. */
  readonly count: number;
  readonly skippedBecause: string | null;
}

interface TracedObjects {
  readonly requests: readonly TracedRequest[];
  readonly pools: readonly TracedPool[];
}

/** One request to one virtual server, with the number of backends that may answer it. */
export interface EntryPoint {
  /** The path is null if the virtual server is only declared. */
  readonly listener: Pick<Listener, 'destination' | 'protocol' | 'isDisabled'> & {
    readonly path: string | null;
  };
  readonly request: DirectRequest | null;
  /** The number of members or ready pods, by pool or Service. */
  readonly serverCounts: ReadonlyMap<string, number>;
}

interface BigipEntryPoint extends EntryPoint {
  readonly listener: Listener;
  readonly traffic: Traffic;
  /** The host and path that the target or a resource names. */
  readonly traced?: TracedRequest;
}

export function planProbes(trace: TracedObjects, schemes: ServerSchemes = new Map()): Probe[] {
  const entryPoints = listEntryPoints(trace).map((entryPoint): EntryPoint => {
    const { request, listener, traffic } = entryPoint;
    const scheme = request ? undefined : schemes.get(traffic.bigip.name)?.get(listener.path);
    if (scheme === undefined) return entryPoint;
    return { ...entryPoint, request: buildRequestForProfile(entryPoint, scheme, trace) };
  });
  return planProbesOf(entryPoints);
}

/** Lists the virtual servers to which `--probe` could only connect without their profiles, by the BIG-IP's name. */
export function listServersWithoutScheme(trace: TracedObjects): Map<string, string[]> {
  const entryPoints = listEntryPoints(trace).filter(
    (entryPoint) => entryPoint.request === null && buildProbe(entryPoint).count > 0,
  );
  return new Map(
    [...groupBy(entryPoints, ({ traffic }) => traffic.bigip.name)].map(([name, group]) => [
      name,
      [...new Set(group.map(({ listener }) => listener.path))].slice(0, MAX_PROFILE_READS),
    ]),
  );
}

/** Returns null if the virtual server would give the request to another application, whose failures say nothing about the target. */
function buildRequestForProfile(
  { listener, traffic, traced }: BigipEntryPoint,
  scheme: DirectRequest['scheme'],
  { pools }: TracedObjects,
): DirectRequest | null {
  const { host = null, path = null } = traced ?? {};
  const request = toDirectRequest({ result: null, listener, scheme, host, path });
  if (request === null || host !== null) return request;

  const isTraced = (selected: { readonly path: string }) =>
    pools.some(({ application }) => application.pool.path === selected.path);
  const selection = traffic.selector.select(listener, request);
  return selection.pools.every(isTraced) ? { ...request, isHostUnknown: true } : null;
}

export function planProbesOf(entryPoints: readonly EntryPoint[]): Probe[] {
  const entryPointsByTarget = groupBy(
    entryPoints,
    ({ listener, request }) =>
      `${listener.destination} ${listener.protocol} ${request && formatWebTarget(request)}`,
  );
  const probes = [...entryPointsByTarget.values()].map((group) => {
    const serverCounts = new Map(group.flatMap((entryPoint) => [...entryPoint.serverCounts]));
    return buildProbe({ ...group[0], serverCounts });
  });
  return limitTotal(probes);
}

/** Leaves out a virtual server that is not known to select the pool, because that server may belong to another application. */
function listEntryPoints({ requests, pools }: TracedObjects): BigipEntryPoint[] {
  const requestEntryPoints = requests.flatMap((traced): BigipEntryPoint[] => {
    const { listener, traffic } = traced;
    const serverCounts = countServers(pools.filter((pool) => pool.requests.includes(traced)));
    return listener
      ? [{ listener, traffic, traced, request: toDirectRequest(traced), serverCounts }]
      : [];
  });

  const coveredPaths = new Set(requestEntryPoints.map(({ listener }) => listener.path));
  const poolEntryPoints = pools.flatMap((pool) => {
    const paths = pool.virtualServers.map(({ path }) => path);
    return listAllVirtualServers(pool.traffic.device)
      .filter(({ path }) => paths.includes(path) && !coveredPaths.has(path))
      .map((listener) => ({
        listener,
        traffic: pool.traffic,
        request: null,
        serverCounts: countServers([pool]),
      }));
  });
  return [...requestEntryPoints, ...poolEntryPoints];
}

function buildProbe(entryPoint: EntryPoint): Probe {
  const { listener, request, serverCounts } = entryPoint;
  const destination = parseDestination(listener.destination ?? '');
  const address = destination?.ip ?? '';
  const port = Number(destination?.port) || 0;
  const skippedBecause = findReasonToSkip(entryPoint, address, port);
  const wantedCount = request === null ? 1 : countRequests(serverCounts);
  return {
    target: request ? formatWebTarget(request) : (listener.destination ?? listener.path ?? ''),
    virtualServer: listener.path,
    address,
    port,
    routeDomain: destination?.routeDomain ?? 0,
    request,
    count: skippedBecause === null ? wantedCount : 0,
    skippedBecause,
  };
}

function findReasonToSkip(
  { listener, request }: EntryPoint,
  address: string,
  port: number,
): string | null {
  const { protocol = 'tcp', isDisabled } = listener;
  if (protocol !== 'tcp' && protocol !== 'any')
    return `the virtual server uses ${protocol.toUpperCase()}`;
  if (isDisabled) return 'the virtual server is disabled';
  if (request && !URL.canParse(formatWebTarget(request))) return 'the host is not valid in a URL';
  return (
    findReasonToRefuse(address) ?? (port === 0 ? 'the virtual server listens on all ports' : null)
  );
}

/** A node port leads to any of the pods, so a pool can have more pods than members. */
function countServers(pools: readonly TracedPool[]): EntryPoint['serverCounts'] {
  return new Map(
    pools.map(({ application: { pool, members, pods } }) => [
      pool.path,
      Math.max(members.length, pods?.filter(({ isReady }) => isReady).length ?? 0),
    ]),
  );
}

function countRequests(serverCounts: EntryPoint['serverCounts']): number {
  const total = serverCounts.values().reduce((sum, count) => sum + count, 0) * REQUESTS_PER_MEMBER;
  return Math.min(Math.max(total, MIN_REQUESTS), MAX_REQUESTS);
}

/** Lowers the highest counts until all fit into the total. If that is not enough, the last probes are skipped. */
function limitTotal(probes: readonly Probe[]): Probe[] {
  const sumCappedAt = (cap: number) =>
    probes.reduce((sum, { count }) => sum + Math.min(count, cap), 0);
  let cap = MAX_REQUESTS;
  while (cap > MIN_REQUESTS && sumCappedAt(cap) > MAX_TOTAL_REQUESTS) cap--;

  let remaining = MAX_TOTAL_REQUESTS;
  return probes.map((probe) => {
    const count = Math.min(probe.count, cap);
    if (count > remaining) {
      const skippedBecause = `a trace sends at most ${MAX_TOTAL_REQUESTS} requests`;
      return { ...probe, count: 0, skippedBecause };
    }
    remaining -= count;
    return { ...probe, count };
  });
}
