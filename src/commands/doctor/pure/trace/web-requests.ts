// Finds the requests that a host name or a URL stands for on one BIG-IP. The resources of the cluster come first, because they also show
// what is missing. The BIG-IP's policies and data groups cover the hosts, ports and paths that no resource declares.

import type { Publication } from '../../../../core/cis/publication.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import {
  filterByDestination,
  parseDestination,
} from '../../../../core/traffic/requests/destination.ts';
import type { Listener } from '../../../../core/traffic/requests/selection.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import type { DeclaredRequest, TracedRequest } from './requests.ts';
import { DEFAULT_PORTS, type WebTarget } from './web-target.ts';

/** The iRules with which CIS and AS3 redirect to HTTPS. CIS appends the HTTPS port to the name. */
const REDIRECT_RULE = /(?:http_redirect_irule(?:_nohost)?(?:_(\d+))?|\/_sys_https_redirect)$/;

interface LocatedTarget extends WebTarget {
  /** The addresses in the status of the Ingresses and Gateways that have the host. */
  readonly routeAddresses: readonly string[];
}

export function findWebRequests(
  target: LocatedTarget,
  traffic: Traffic,
  allDeclared: readonly DeclaredRequest[],
): TracedRequest[] {
  const declared = allDeclared.filter((request) => isAtAddress(request, target));
  const ownRequests = declared.filter(({ result }) => result.isRelevant);
  const matches = matchDeclaredRequests(target, ownRequests);
  if (matches.length > 0) return matches.map((request) => applyTarget(request, target));

  const undeclaredRequests = findListeners(target, traffic, ownRequests).flatMap((listener) => {
    const port = target.scheme === 'https' ? null : findRedirectPort(listener);
    if (port === null) return selectOnBigip(target, traffic, listener);

    const redirected = findWebRequests({ ...target, scheme: 'https', port }, traffic, declared);
    return redirected.map((request) => ({ ...request, redirectedBy: listener }));
  });
  const requestsWithPool = undeclaredRequests.filter(({ pools }) => pools.length > 0);
  if (requestsWithPool.length > 0) return requestsWithPool;

  const foreignMatches = matchDeclaredRequests(target, declared);
  return foreignMatches.length > 0 ? foreignMatches : undeclaredRequests;
}

/** Finds the requests that a virtual server sends to the Service of an ingress controller, although nothing names the virtual server. */
export function findControllerRequests(
  target: WebTarget,
  traffic: Traffic,
  controllerServices: readonly string[],
): TracedRequest[] {
  const pools = traffic.ownPools.filter(({ services }) =>
    services.some((service) => controllerServices.includes(service)),
  );
  const routeAddresses = pools
    .flatMap(({ virtualServers }) => virtualServers)
    .flatMap(({ destination }) => parseDestination(destination ?? '')?.ip ?? []);
  return findWebRequests({ ...target, routeAddresses }, traffic, []).filter((request) =>
    pools.some(({ path }) => request.pools.includes(path)),
  );
}

function isAtAddress({ result, listener }: DeclaredRequest, { address }: WebTarget): boolean {
  if (address === undefined) return true;
  return listener
    ? filterByDestination([listener], address).length > 0
    : result.publication.address === address.ip;
}

/** A URL selects the most specific publications on its port. A host selects those of every path. */
export function matchDeclaredRequests<Request extends Pick<DeclaredRequest, 'result'>>(
  target: WebTarget,
  declared: readonly Request[],
): Request[] {
  const hostRequests = new Set(filterByHost(target, declared));
  const addresses = new Set([...hostRequests].map(({ result }) => result.publication.address));
  const takesAnyHost = ({ host, address }: Publication) =>
    target.port !== null && host === null && address !== null && addresses.has(address);

  const candidates = declared
    .filter((request) => hostRequests.has(request) || takesAnyHost(request.result.publication))
    .filter(({ result }) => acceptsPortAndPath(result.publication, target));
  const groups = groupBy(candidates, ({ result }) => target.port ?? result.publication.port);
  return [...groups.values()].flatMap((group) => {
    if (target.path === null) return selectHighest(group, rankHost);

    const rules = selectHighest(group, ({ isDefaultBackend }) => (isDefaultBackend ? 0 : 1));
    return selectHighest(selectHighest(rules, rankHost), ({ path }) => splitPath(path).length);
  });
}

export function filterByHost<Request extends Pick<DeclaredRequest, 'result'>>(
  target: WebTarget,
  declared: readonly Request[],
): Request[] {
  return declared.filter(({ result }) => {
    const { host, address } = result.publication;
    if (host === null) return target.ip !== null && address === target.ip;
    return host.startsWith('*.') ? target.host.endsWith(host.slice(1)) : host === target.host;
  });
}

function acceptsPortAndPath({ port, protocol, path }: Publication, target: WebTarget): boolean {
  if (port !== null && target.port !== null && port !== target.port) return false;
  if (target.path === null) return true;

  const segments = splitPath(target.path);
  const isPrefix = splitPath(path).every((segment, index) => segment === segments[index]);
  return isPrefix && (protocol ?? 'tcp') === 'tcp';
}

function splitPath(path: string | null): string[] {
  return (path ?? '').split('/').filter((segment) => segment !== '');
}

/** An exact host outranks every wildcard, and a longer wildcard outranks a shorter one. */
function rankHost({ host }: Publication): number {
  if (host === null) return 0;
  return host.startsWith('*.') ? host.length : Number.POSITIVE_INFINITY;
}

function selectHighest<Request extends Pick<DeclaredRequest, 'result'>>(
  requests: readonly Request[],
  rank: (publication: Publication) => number,
): Request[] {
  const highest = Math.max(...requests.map(({ result }) => rank(result.publication)));
  return requests.filter(({ result }) => rank(result.publication) === highest);
}

/** Narrows a request to the target. The BIG-IP may have a more specific rule for the target, which no resource declares. */
function applyTarget(request: DeclaredRequest, target: WebTarget): TracedRequest {
  const { traffic, listener, selection, pools } = request;
  const narrowed = {
    ...request,
    scheme: request.scheme ?? target.scheme,
    host: target.host,
    path: target.path ?? request.path,
  };
  const selectsDeclaredPool = selection?.pools.some(({ path }) => pools.includes(path));
  if (target.path === null || listener === null || !selectsDeclaredPool) return narrowed;

  const actual = selectOnBigip(target, traffic, listener);
  return actual.pools.some((pool) => pools.includes(pool)) ? narrowed : actual;
}

function selectOnBigip(
  { scheme, host, path }: WebTarget,
  traffic: Traffic,
  listener: Listener,
): TracedRequest {
  const selection = traffic.selector.select(listener, { host, path: path ?? '/' });
  const pools = selection.pools.map((pool) => pool.path);
  return { traffic, result: null, scheme, host, path, listener, selection, pools };
}

/** Finds the virtual servers that name the host, or else those on the target's port of the host's addresses. DNS is not consulted. */
function findListeners(
  target: LocatedTarget,
  { selector }: Traffic,
  declared: readonly DeclaredRequest[],
): readonly Listener[] {
  const { host, ip, port, address, routeAddresses } = target;
  const findAt = (wantedIP: string, routeDomain: number | null) =>
    selector.findListeners({ address: wantedIP, routeDomain, port, protocol: 'tcp' });
  if (address) return preferWebPorts(findAt(address.ip, address.routeDomain ?? null));
  if (ip !== null) return findAt(ip, null);

  const namingListeners = selector.findListenersByHost(host, port);
  if (namingListeners.length > 0) return namingListeners;

  const hostListeners = [
    ...selector.findListenersByHost(host, null),
    ...filterByHost(target, declared).flatMap(({ listener }) => listener ?? []),
  ];
  const listeners = hostListeners
    .flatMap(({ destination }) => parseDestination(destination ?? '') ?? [])
    .flatMap((destination) => findAt(destination.ip, destination.routeDomain ?? 0));
  const routeListeners = routeAddresses.flatMap((text) => findAt(toCanonicalIP(text), null));
  return [...new Set([...listeners, ...preferWebPorts(routeListeners)])];
}

/** A host without a port does not stand for the other services at its address, such as a database. */
function preferWebPorts(listeners: readonly Listener[]): readonly Listener[] {
  const webListeners = listeners.filter(({ destination }) =>
    Object.values(DEFAULT_PORTS).includes(Number(parseDestination(destination ?? '')?.port)),
  );
  return webListeners.length > 0 ? webListeners : listeners;
}

/** Returns the HTTPS port to which a virtual server redirects, or null if it has no known redirect. */
export function findRedirectPort({ rules = [] }: Listener): number | null {
  const redirect = rules.map((rule) => REDIRECT_RULE.exec(rule)).find((match) => match !== null);
  return redirect ? Number(redirect[1] ?? DEFAULT_PORTS.https) : null;
}
