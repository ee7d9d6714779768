// Finds the Service, pool or virtual server that the argument of `doctor trace` names.

import { getObjectName } from '../../model/bigip/full-paths.ts';
import { CliError, EXIT, usageError } from '../../model/errors.ts';
import type { ObservedState } from '../../model/state.ts';
import { filterByDestination, parseDestination } from '../../traffic/destination.ts';
import type { Pool } from '../../traffic/pools.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { findClosestWord } from '../../util/suggest.ts';
import { truncatedList } from '../../util/wording.ts';

export interface TraceSubject {
  readonly kind: 'service' | 'pool' | 'virtual-server';
  /** The Service's `NAMESPACE/NAME`, or full paths. Only an address can stand for several virtual servers. */
  readonly names: readonly string[];
}

interface Listener {
  readonly path: string;
  readonly destination?: string;
}

const MAX_LISTED_MATCHES = 5;

/** @throws CliError with exit status 2 if nothing matches, and 64 if several applications do */
export function resolveTarget(
  target: string,
  units: readonly Traffic[],
  observed: ObservedState,
): TraceSubject {
  if (listServiceNames(observed).includes(target)) return { kind: 'service', names: [target] };

  const pools = units.flatMap((traffic) => traffic.pools);
  const servers = listVirtualServers(units);
  const subject = findByAddress(target, servers, pools) ?? findByName(target, servers, pools);
  if (subject === null) throw createUnknownTargetError(target, servers, pools, observed);
  return subject;
}

/** Selects the pools of one BIG-IP that belong to the subject, including those of other clusters. */
export function selectPools({ kind, names }: TraceSubject, pools: readonly Pool[]): Pool[] {
  return pools.filter(({ service, path, virtualServers }) => {
    if (kind === 'service') return service !== null && names.includes(service.name);
    if (kind === 'pool') return names.includes(path);
    return virtualServers.some((server) => names.includes(server.path));
  });
}

function listVirtualServers(units: readonly Traffic[]): Listener[] {
  return units.flatMap(({ device }) => [...device.automap, ...(device.otherVirtuals ?? [])]);
}

function listServiceNames({ services, serviceSlices }: ObservedState): string[] {
  return [
    ...(typeof services === 'object' ? services.map(({ name }) => name) : []),
    ...(typeof serviceSlices === 'object' ? serviceSlices.map(({ service }) => service) : []),
  ];
}

/** Virtual servers that share an address are one application if they have the same pools. One without a pool, such as a redirect, is left out. */
function findByAddress(
  target: string,
  servers: readonly Listener[],
  pools: readonly Pool[],
): TraceSubject | null {
  const destination = parseDestination(target);
  const matches = destination ? filterByDestination(servers, destination) : [];
  if (matches.length === 0) return null;

  const joinPoolPaths = ({ path }: Listener) =>
    listPaths(selectPools({ kind: 'virtual-server', names: [path] }, pools)).join(' ');
  const matchesWithPool = matches.filter((server) => joinPoolPaths(server) !== '');
  if (new Set(matchesWithPool.map(joinPoolPaths)).size > 1)
    throw createAmbiguityError(target, matchesWithPool.map(describeVirtualServer));
  return {
    kind: 'virtual-server',
    names: listPaths(matchesWithPool.length > 0 ? matchesWithPool : matches),
  };
}

/** If a pool and a virtual server have the same full path, the pool is meant, because the virtual server also has an address. */
function findByName(
  target: string,
  servers: readonly Listener[],
  pools: readonly Pool[],
): TraceSubject | null {
  const hasName = ({ path }: Listener) => path === target || getObjectName(path) === target;
  const poolPaths = listPaths(pools.filter(hasName));
  const namedServers = servers.filter(
    (server) => hasName(server) && !poolPaths.includes(server.path),
  );
  const names = [...poolPaths, ...listPaths(namedServers)];
  if (names.length > 1) {
    const poolLabels = poolPaths.map((path) => `pool ${path}`);
    throw createAmbiguityError(target, [...poolLabels, ...namedServers.map(describeVirtualServer)]);
  }
  if (names.length === 0) return null;
  return { kind: poolPaths.length > 0 ? 'pool' : 'virtual-server', names };
}

function listPaths(objects: readonly Listener[]): string[] {
  return [...new Set(objects.map(({ path }) => path))];
}

function describeVirtualServer({ path, destination }: Listener): string {
  return `virtual server ${path}${destination ? ` (${destination})` : ''}`;
}

function formatMatches(matches: readonly string[]): string {
  return truncatedList([...new Set(matches)], MAX_LISTED_MATCHES);
}

function createAmbiguityError(target: string, matches: readonly string[]): CliError {
  return usageError(
    `"${target}" is ambiguous. It matches ${formatMatches(matches)}.`,
    'Pass one of the full paths.',
  );
}

function createUnknownTargetError(
  target: string,
  servers: readonly Listener[],
  pools: readonly Pool[],
  observed: ObservedState,
): CliError {
  const services = listServiceNames(observed);
  const nearMatches = findNearMatches(target, services, servers, pools);
  const areServicesUnread =
    typeof observed.services !== 'object' && typeof observed.serviceSlices !== 'object';
  const advice = [
    nearMatches.length > 0
      ? `Similar targets: ${formatMatches(nearMatches)}.`
      : 'Pass a Service as NAMESPACE/NAME, the name of a pool, or the name or address of a virtual server.',
    ...(areServicesUnread
      ? ['The Services were not read from Kubernetes, so only the BIG-IP was searched.']
      : []),
  ];
  return new CliError(`No Service, pool or virtual server matches "${target}".`, {
    exit: EXIT.found,
    fix: advice.join(' '),
  });
}

/** For an address, lists its other ports and the pools that have it as a member. For a name, lists the names that resemble or contain it. */
function findNearMatches(
  target: string,
  services: readonly string[],
  servers: readonly Listener[],
  pools: readonly Pool[],
): string[] {
  const ip = parseDestination(target)?.ip;
  if (ip !== undefined) {
    const listeners = filterByDestination(servers, { ip, routeDomain: undefined, port: undefined });
    const poolsWithMember = pools.filter(({ members }) =>
      members.some(({ address }) => parseDestination(address)?.ip === ip),
    );
    return [
      ...listeners.flatMap(({ destination }) => destination ?? []),
      ...listPaths(poolsWithMember),
    ];
  }

  const names = [...new Set([...services, ...listPaths(pools), ...listPaths(servers)])];
  const shortTarget = getObjectName(target).toLowerCase();
  const closestName = findClosestWord(target, names);
  const closestShortName = findClosestWord(shortTarget, [...new Set(names.map(getObjectName))]);
  return [
    ...(closestName === undefined ? [] : [closestName]),
    ...names.filter((name) => getObjectName(name) === closestShortName),
    ...names.filter((name) => shortTarget !== '' && name.toLowerCase().includes(shortTarget)),
  ];
}
