// Finds what the argument of `doctor trace` names. A Service, pool or virtual server takes precedence over a host with the same name.

import { formatResource, isNameOfResource } from '../../../../core/cis/publication.ts';
import { formatRoute } from '../../../../core/ingress/attachments.ts';
import { listAllVirtualServers } from '../../../../core/model/bigip/device-state.ts';
import { getObjectName } from '../../../../core/model/bigip/full-paths.ts';
import { CliError } from '../../../../core/model/errors.ts';
import { getReadValue } from '../../../../core/model/reading.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import {
  filterByDestination,
  parseDestination,
} from '../../../../core/traffic/requests/destination.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Observations } from '../check.ts';
import { evaluatePublications } from '../publications/results.ts';
import {
  listPaths,
  listServiceNames,
  type NamedObject,
  type TargetSources,
} from './known-targets.ts';
import { type DeclaredRequest, isForOtherController, listDeclaredRequests } from './requests.ts';
import { findServicesAt } from './routes/status-addresses.ts';
import { findRoutesOfHost } from './routes/traced-routes.ts';
import { type ResolvedTarget, selectPools, type TraceSubject } from './subject.ts';
import {
  createAmbiguityError,
  createMissingListenerError,
  createUnknownTargetError,
} from './target-errors.ts';
import { filterByHost, findControllerRequests, findWebRequests } from './web-requests.ts';
import { formatWebTarget, parseWebTarget, type WebTarget } from './web-target.ts';

/** The arguments of `doctor trace`. */
export interface TraceQuery {
  readonly target: string;
  /** With an address, the target is always a host or a URL. */
  readonly address?: string | undefined;
}

/** @throws CliError with exit status 2 if nothing matches, and 64 if several applications do */
export function resolveTarget(
  { target, address }: TraceQuery,
  units: readonly Traffic[],
  sources: TargetSources,
): ResolvedTarget {
  const pools = units.flatMap((traffic) => traffic.pools);
  const servers = units.flatMap(({ device }) => listAllVirtualServers(device));
  const declared = units.flatMap((traffic) => listDeclaredRequests(traffic, sources));

  const findNamedObject = () =>
    findService(target, sources) ??
    findByAddress(target, servers, pools) ??
    findByName(target, servers, pools) ??
    findResource(target, sources);
  const subject = address === undefined ? findNamedObject() : null;
  if (subject !== null)
    return { subject, requests: declared.filter((request) => concernsSubject(request, subject)) };

  const parsed = parseWebTarget(target);
  const webTarget = parsed && { ...parsed, address: parseDestination(address ?? '') ?? undefined };
  const resolved = webTarget && resolveWebTarget(webTarget, units, declared, sources);
  if (resolved !== null) return resolved;
  if (webTarget?.address) throw createMissingListenerError(webTarget, webTarget.address, servers);
  throw createUnknownTargetError(target, servers, pools, sources);
}

/** Lists the pools of a target before the diagnosis. If the target cannot be resolved, the trace reports that later. */
export function listTargetPools(
  query: TraceQuery,
  units: readonly Traffic[],
  readings: Pick<Observations, 'observed' | 'cisDeployments' | 'cisResources'>,
): string[] {
  try {
    const publications = evaluatePublications(readings, units);
    const target = resolveTarget(query, units, { ...readings, publications });
    return units.flatMap((traffic) => selectPools(target, traffic)).map(({ path }) => path);
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}

function concernsSubject(
  { result, listener, pools }: DeclaredRequest,
  { kind, names }: TraceSubject,
): boolean {
  const { resource, service } = result.publication;
  if (kind === 'resource') return names.includes(formatResource(resource));
  if (kind === 'service') return service !== null && names.includes(service);
  if (kind === 'pool') return pools.some((pool) => names.includes(pool));
  return result.isRelevant && listener !== null && names.includes(listener.path);
}

/** A Service that does not exist is also found if a resource names it, so that the trace can report that cause. */
export function findService(
  name: string,
  { observed, publications }: TargetSources,
): TraceSubject | null {
  const isKnown =
    listServiceNames(observed).includes(name) ||
    publications.some(({ publication }) => publication.service === name);
  return isKnown ? { kind: 'service', names: [name] } : null;
}

/** As in kubectl, the case of the kind does not matter. `Service/NAMESPACE/NAME` also names a Service that publishes nothing itself. */
export function findResource(target: string, sources: TargetSources): TraceSubject | null {
  const resource = sources.publications
    .map(({ publication }) => publication.resource)
    .find((candidate) => isNameOfResource(target, candidate));
  if (resource !== undefined) return { kind: 'resource', names: [formatResource(resource)] };
  return findService(target.replace(/^service\//i, ''), sources);
}

function resolveWebTarget(
  webTarget: WebTarget,
  units: readonly Traffic[],
  declared: readonly DeclaredRequest[],
  sources: TargetSources,
): ResolvedTarget | null {
  const kind = webTarget.path === null ? 'host' : 'url';
  const subject = { kind, names: [formatWebTarget(webTarget)] } as const;

  const { routes, addresses: routeAddresses } = findRoutesOfHost(webTarget.host, sources);
  const requests = units.flatMap((unit) => {
    const unitRequests = declared.filter(
      (request) => request.traffic === unit && !isForOtherController(request),
    );
    return findWebRequests({ ...webTarget, routeAddresses }, unit, unitRequests);
  });
  if (requests.length > 0) return { subject, requests, webTarget };

  const controllers = routeAddresses
    .map((address) => findServicesAt([address], sources.observed))
    .flatMap((owners) => (owners.length === 1 ? owners : []));
  const controllerRequests = units.flatMap((unit) =>
    findControllerRequests(webTarget, unit, controllers),
  );
  if (controllerRequests.length > 0) return { subject, requests: controllerRequests, webTarget };

  // The resources that CIS might publish also include OpenShift's Routes, and the Ingresses in a support bundle of an earlier release.
  const readRoutes = new Set(getReadValue(sources.observed.webRoutes)?.routes.map(formatRoute));
  const otherResources = filterByHost(webTarget, declared.filter(isForOtherController))
    .map(({ result }) => formatResource(result.publication.resource))
    .filter((name) => !readRoutes.has(name));
  const unjoinedResources = [...new Set([...routes.map(formatRoute), ...otherResources])];
  if (unjoinedResources.length === 0 || webTarget.address) return null;
  return { subject, requests, webTarget, unjoinedResources };
}

/** Virtual servers that share an address are one application if they have the same pools. One without a pool, such as a redirect, is left out. */
function findByAddress(
  target: string,
  servers: readonly NamedObject[],
  pools: readonly Pool[],
): TraceSubject | null {
  const destination = parseDestination(target);
  const matches = destination ? filterByDestination(servers, destination) : [];
  if (matches.length === 0) return null;

  const joinPoolPaths = ({ path }: NamedObject) =>
    listPaths(
      pools.filter(({ virtualServers }) => virtualServers.some((server) => server.path === path)),
    ).join(' ');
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
  servers: readonly NamedObject[],
  pools: readonly Pool[],
): TraceSubject | null {
  const hasName = ({ path }: NamedObject) => path === target || getObjectName(path) === target;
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

function describeVirtualServer({ path, destination }: NamedObject): string {
  return `virtual server ${path}${destination ? ` (${destination})` : ''}`;
}
