// Says what a trace did not cover.

import type { WebRoutes } from '../../../../core/model/web-route.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { truncatedList, withFullStop } from '../../../../util/wording.ts';
import { isReadFailure } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import type { TracedRequest } from './requests.ts';
import { type ResolvedTarget, selectPools, type TraceSubject } from './subject.ts';
import type { TracedPool } from './traced-pools.ts';

/** Explains each pool of the subject for which the diagnosis has no application. */
export function describeUntracedPools(
  target: ResolvedTarget,
  units: readonly Traffic[],
  tracedPools: readonly TracedPool[],
): string[] {
  const tracedPaths = new Set(tracedPools.map(({ application }) => application.pool.path));
  const explain = ({ path, isIgnored, owner, reason, members }: Pool) => {
    if (isIgnored)
      return `Pool ${path} is not traced, because the site file lists it in ignorePools.`;
    if (reason === 'other-cluster')
      return `Pool ${path} is not traced, because CIS fills it from another cluster.`;
    if (members.length === 0)
      return `Pool ${path} is empty, and nothing shows that it belongs to this cluster.`;
    return owner === 'unknown'
      ? `Cannot tell whether pool ${path} belongs to this cluster, because the EndpointSlices were not read.`
      : `Pool ${path} does not belong to this cluster.`;
  };
  const pools = units.flatMap((traffic) => [
    ...selectPools(target, traffic),
    ...listPoolsNamedAfter(target.subject, traffic),
  ]);
  return [...new Set(pools.filter(({ path }) => !tracedPaths.has(path)).map(explain))];
}

/** The model gives a foreign pool no Service, even if the pool's name or the Service's labels tie the two together. */
function listPoolsNamedAfter({ kind, names }: TraceSubject, { pools, cluster }: Traffic): Pool[] {
  if (kind !== 'service') return [];
  const directory = cluster.getServiceDirectory();
  return pools.filter(({ path }) =>
    names.includes(directory.findServiceOfPool(path, [], () => false)?.name ?? ''),
  );
}

export function describeUnreadSystems({ checks }: Diagnosis): string[] {
  return checks.filter(isReadFailure).map(({ message }) => `Not read: ${withFullStop(message)}`);
}

export function describeRedirects(requests: readonly TracedRequest[]): string[] {
  const servers = new Set(requests.flatMap(({ redirectedBy }) => redirectedBy?.path ?? []));
  if (servers.size === 0) return [];
  return [
    `Virtual server ${truncatedList([...servers])} redirects to HTTPS, so the HTTPS request was traced.`,
  ];
}

export function describeUnreadResources(
  resources: Pick<WebRoutes, 'unread'> | null | undefined,
): string[] {
  return (resources?.unread ?? []).map(
    ({ kind, reason }) => `${kind} resources were not read: ${withFullStop(reason)}`,
  );
}
