// Builds the errors for a target of `doctor trace` that matches nothing, or several applications.

import { formatResource } from '../../../../core/cis/publication.ts';
import { appendPort, appendRouteDomain } from '../../../../core/model/bigip/addresses.ts';
import { getObjectName } from '../../../../core/model/bigip/full-paths.ts';
import { CliError, EXIT, usageError } from '../../../../core/model/errors.ts';
import { getReadValue } from '../../../../core/model/reading.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import {
  filterByDestination,
  type ListenerAddress,
  parseDestination,
} from '../../../../core/traffic/requests/destination.ts';
import { findClosestWord } from '../../../../util/suggest.ts';
import { truncatedList } from '../../../../util/wording.ts';
import {
  listPaths,
  listServiceNames,
  type NamedObject,
  type TargetSources,
} from './known-targets.ts';
import { describeUnreadResources } from './notes.ts';
import { formatWebTarget, parseWebTarget, type WebTarget } from './web-target.ts';

const MAX_LISTED_MATCHES = 5;

function formatMatches(matches: readonly string[]): string {
  return truncatedList([...new Set(matches)], MAX_LISTED_MATCHES);
}

export function createAmbiguityError(target: string, matches: readonly string[]): CliError {
  return usageError(
    `"${target}" is ambiguous. It matches ${formatMatches(matches)}.`,
    'Pass one of the full paths.',
  );
}

export function createMissingListenerError(
  { port }: WebTarget,
  { ip, routeDomain }: ListenerAddress,
  servers: readonly NamedObject[],
): CliError {
  const address = appendRouteDomain(ip, routeDomain ?? 0);
  const destinations = findNearMatches(ip, [], servers, []);
  return new CliError(
    `No virtual server accepts TCP on ${port === null ? address : appendPort(address, port)}.`,
    {
      exit: EXIT.found,
      fix:
        destinations.length > 0
          ? `Virtual servers listen on ${formatMatches(destinations)}. Put the port into the URL.`
          : 'Pass the address of the virtual server to which clients connect in --address.',
    },
  );
}

export function createUnknownTargetError(
  target: string,
  servers: readonly NamedObject[],
  pools: readonly Pool[],
  { observed, publications, cisResources }: TargetSources,
): CliError {
  const isClusterOnly = observed.bigips.size === 0;
  const webTarget = parseWebTarget(target);
  const shownTarget = webTarget?.path ? formatWebTarget(webTarget) : target;
  const clusterNames = [
    ...listServiceNames(observed),
    ...publications.map(({ publication }) => formatResource(publication.resource)),
  ];
  const nearMatches = [
    ...(webTarget ? findSimilarUrls(webTarget.host, publications) : []),
    ...findNearMatches(webTarget?.path ? webTarget.host : target, clusterNames, servers, pools),
  ];
  const areServicesUnread =
    observed.services.state !== 'read' && observed.serviceSlices.state !== 'read';
  const advice = [
    nearMatches.length > 0
      ? `Similar targets: ${formatMatches(nearMatches)}.`
      : 'Pass a URL, a host, a resource as KIND/NAMESPACE/NAME, a Service as NAMESPACE/NAME, the name of a pool, or the name or address of a virtual server.',
    ...(webTarget?.host.includes('.') && webTarget.ip === null && !isClusterOnly
      ? ['If a virtual server takes this host without naming it, pass its address in --address.']
      : []),
    ...(areServicesUnread
      ? [
          `The Services were not read from Kubernetes${isClusterOnly ? '' : ', so only the BIG-IP was searched'}.`,
        ]
      : []),
    ...(areServicesUnread && !isClusterOnly ? [] : describeUnreadResources(cisResources)),
    ...describeUnreadResources(getReadValue(observed.webRoutes)),
    ...(cisResources?.namespace ? [`Only the namespace ${cisResources.namespace} was read.`] : []),
    ...(isClusterOnly ? ['To search a BIG-IP too, pass --file or --bigip.'] : []),
  ];
  const searched = isClusterOnly
    ? 'resource or Service that was read'
    : 'resource, Service, pool or virtual server';
  return new CliError(`No ${searched} matches "${shownTarget}".`, {
    exit: EXIT.found,
    fix: [...new Set(advice)].join(' '),
  });
}

/** For an address, lists its other ports and the pools that have it as a member. For a name, lists the names that resemble or contain it. */
function findNearMatches(
  target: string,
  clusterNames: readonly string[],
  servers: readonly NamedObject[],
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

  const names = [...new Set([...clusterNames, ...listPaths(pools), ...listPaths(servers)])];
  const shortTarget = getObjectName(target).toLowerCase();
  const closestName = findClosestWord(target, names);
  const closestShortName = findClosestWord(shortTarget, [...new Set(names.map(getObjectName))]);
  return [
    ...(closestName === undefined ? [] : [closestName]),
    ...names.filter((name) => getObjectName(name) === closestShortName),
    ...names.filter((name) => shortTarget !== '' && name.toLowerCase().includes(shortTarget)),
  ];
}

/** Lists the declared URLs of the same host, or else of the host that resembles it most. */
function findSimilarUrls(wantedHost: string, results: TargetSources['publications']): string[] {
  const urls = results.flatMap(({ publication: { scheme, host, port, path } }) =>
    host === null ? [] : { scheme, host, port, path },
  );
  const hosts = new Set(urls.map(({ host }) => host));
  const closestHost = hosts.has(wantedHost) ? wantedHost : findClosestWord(wantedHost, [...hosts]);
  return urls.filter(({ host }) => host === closestHost).map(formatWebTarget);
}
