// Decides whether the target of a trace works, and says why.

import { isPathUnverified } from '../../../../core/traffic/paths/paths.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import {
  describeLostMembers,
  describePoolProblem,
  ONCE_PODS_STOP,
} from '../report/application-wording.ts';
import { listNames } from '../verdict/verdict-wording.ts';
import { describeUnservedRequest } from './request-wording.ts';
import { isMissingOnBigip, type TracedRequest } from './requests.ts';
import { nameSubject, startsFromRequests, type TraceSubject } from './subject.ts';
import type { TracedPool } from './traced-pools.ts';

export interface TraceVerdict {
  /** True if an active unit has an enabled virtual server, a serving member and no broken hop. */
  readonly ok: boolean;
  /** The verdict for the user, in complete sentences. */
  readonly message: string;
}

/** What a trace has found on some of the units. */
interface TraceFindings {
  readonly subject: TraceSubject;
  readonly requests: readonly TracedRequest[];
  readonly pools: readonly TracedPool[];
}

export function decideTraceVerdict(
  findings: TraceFindings,
  units: readonly Traffic[],
  untracedNotes: readonly string[],
): TraceVerdict {
  const { subject, pools } = findings;
  const label = nameSubject(subject);
  if (pools.length === 0)
    return { ok: false, message: describeMissingPool(findings, units, untracedNotes) };
  if (!pools.some(({ traffic }) => traffic.isActive))
    return { ok: false, message: describeMissingActiveUnit(label, pools, units) };

  const failure = describeRequestFailure(findings) ?? describePoolFailure(pools);
  if (failure !== null) return { ok: false, message: `${label} ${failure}` };
  return { ok: true, message: describeSuccess(subject, pools) };
}

export function rejectUnjoinedHost(
  resources: readonly string[],
  units: readonly Traffic[],
): TraceVerdict {
  const message = `The host belongs to ${truncatedList(resources)}, but no virtual server on ${listNames(units)} is known to lead there. If one sends clients to the ingress controller, pass its address in --address.`;
  return { ok: false, message };
}

export function describeStandby(standby: Traffic, findings: TraceFindings): string {
  const pools = findings.pools.filter(({ traffic }) => traffic === standby);
  const requests = findings.requests.filter(({ traffic }) => traffic === standby);
  const failure =
    pools.length > 0
      ? (describeRequestFailure({ ...findings, requests }) ?? describePoolFailure(pools))
      : 'has no pool.';
  return `After a failover to ${standby.bigip.name}, the application ${failure ?? `has no broken hop.${describeUnverifiedPath(pools)}`}`;
}

/** Says which request fails although the subject has pools, as the rest of a sentence about the application. */
function describeRequestFailure({ subject, requests }: TraceFindings): string | null {
  if (!startsFromRequests(subject)) return null;

  const unpublished = findUnpublishedRequest(requests);
  return unpublished ? `is only partly published. ${describeUnservedRequest(unpublished)}` : null;
}

function findUnpublishedRequest(requests: readonly TracedRequest[]): TracedRequest | undefined {
  return requests.find(({ result }) => result !== null && isMissingOnBigip(result));
}

/**
 * Says why the pools fail their clients, as the rest of a sentence about the application. Returns null if they work. A pool without an
 * enabled virtual server does not count against another pool that has one.
 */
function describePoolFailure(allPools: readonly TracedPool[]): string | null {
  const pools = allPools.filter(({ isIdleInSplit }) => !isIdleInSplit);
  if (pools.length === 0) return null;

  const exposedPools = pools.filter(isExposed);
  const failingPool =
    pools.find(({ application }) => application.loss !== null) ??
    exposedPools.find(({ application }) => application.servingCount === 0);
  if (failingPool) {
    const { application, traffic } = failingPool;
    const isPartlyServed = exposedPools.some(
      (pool) => pool.application.servingCount > 0 || pool.application.isDraining,
    );
    const losingPools = pools.map((pool) => pool.application).filter(({ loss }) => loss !== null);
    const currentLoss =
      describeLostMembers(losingPools) ??
      (isPartlyServed ? 'loses some requests' : 'loses all requests');
    const loss = losingPools.every(({ isDraining }) => isDraining)
      ? `loses requests ${ONCE_PODS_STOP}`
      : currentLoss;
    const effect = application.loss === null ? 'has no serving member in a pool' : loss;
    const problem = describePoolProblem(application, traffic) ?? 'No member serves';
    return `${effect}. ${problem}.`;
  }

  if (exposedPools.length > 0) return describeSilentNodes(exposedPools);
  return pools.some(({ virtualServers }) => virtualServers.length > 0)
    ? 'accepts no clients, because the virtual server is disabled.'
    : 'has no virtual server. If an iRule selects the pool, doctor cannot follow it.';
}

/** No pod on these nodes responds to anything, which proves neither a working nor a broken path. */
function describeSilentNodes(pools: readonly TracedPool[]): string | null {
  const nodes = pools.flatMap(({ application, traffic }) =>
    application.members
      .filter(({ member, isServing }) => isServing && member.kind === 'pod')
      .flatMap(({ member }) => member.node ?? [])
      .filter((node) => traffic.nodes.get(node)?.cause === 'no-reply'),
  );
  if (nodes.length === 0) return null;
  return `is not verified, because no pod on ${truncatedList([...new Set(nodes)])} answers pings. Either the path is broken, or the pods only ignore pings. To find out, send real requests.`;
}

function isExposed({ virtualServers, possibleServers }: TracedPool): boolean {
  return virtualServers.some(({ isEnabled }) => isEnabled) || possibleServers.length > 0;
}

function describeSuccess(subject: TraceSubject, pools: readonly TracedPool[]): string {
  const label = nameSubject(subject);
  const servingCount = pools.reduce((sum, { application }) => sum + application.servingCount, 0);
  if (pools.every(({ isIdleInSplit }) => isIdleInSplit))
    return subject.kind === 'service' || subject.kind === 'pool'
      ? `${label} gets no requests, but another pool of its A/B split serves the clients.`
      : `${label} is served only by a pool of its split that was not traced.`;

  const isUnchecked = pools.some(({ possibleServers }) => possibleServers.length > 0);
  const caveat = isUnchecked ? ' Whether a virtual server selects the pool was not checked.' : '';
  return `${label} has ${pluralize(servingCount, 'serving member')} and no broken hop.${describeUnverifiedPath(pools)}${caveat}`;
}

function describeUnverifiedPath(pools: readonly TracedPool[]): string {
  const isUnverified = pools.some(({ application, traffic }) =>
    traffic.paths
      .filter(isPathUnverified)
      .some(({ members }) => members.some(({ pool }) => pool === application.pool.path)),
  );
  return isUnverified
    ? ' The path to the pods follows the default route, and is not verified.'
    : '';
}

function describeMissingActiveUnit(
  label: string,
  pools: readonly TracedPool[],
  units: readonly Traffic[],
): string {
  const standbys = listNames(pools.map(({ traffic }) => traffic));
  return units.some(({ isActive }) => isActive)
    ? `${label} has a pool only on ${standbys}, which is not the active unit. Check ConfigSync.`
    : `${label} was traced only on ${standbys}, which is not the active unit. Today's traffic was not checked.`;
}

function describeMissingPool(
  { subject, requests }: TraceFindings,
  units: readonly Traffic[],
  untracedNotes: readonly string[],
): string {
  const { kind } = subject;
  const label = nameSubject(subject);
  const mayBeHidden = kind === 'service' && units.some(({ device }) => device.partitionAccess);
  const hostPortPools = kind === 'service' ? units.flatMap(listUnmatchedNodePools) : [];
  const finding =
    hostPortPools.length > 0 ? `No pool could be matched to ${label}` : `${label} has no pool`;
  const summary = mayBeHidden
    ? `${finding} in the partitions that the account can see on ${listNames(units)}. Other partitions were not checked.`
    : `${finding} on ${listNames(units)}.`;
  const unserved =
    findUnpublishedRequest(requests) ?? requests.find(({ pools }) => pools.length === 0);
  if (unserved) {
    const reason = describeUnservedRequest(unserved);
    return startsFromRequests(subject) ? reason : `${summary} ${reason}`;
  }

  const explanation = untracedNotes.join(' ');
  if (explanation !== '')
    return kind === 'service' ? `${label} has no pool to trace. ${explanation}` : explanation;

  if (hostPortPools.length > 0) return `${summary} ${suggestTracingVirtualServers(hostPortPools)}`;

  const advice =
    kind === 'service'
      ? 'Check that an Ingress, Route, VirtualServer or AS3 declaration names the Service, and that CIS watches its namespace.'
      : 'If an iRule selects its pool, trace that pool instead.';
  return `${summary} ${advice}`;
}

/** Lists the pools of nodes that have no known Service. They may hold the host ports of any pods, which no EndpointSlice lists. */
function listUnmatchedNodePools({ clusterPools }: Traffic): Pool[] {
  return clusterPools.filter(
    ({ service, isControlPlane, clusterMembers }) =>
      service === null && !isControlPlane && clusterMembers.some(({ kind }) => kind === 'node'),
  );
}

function suggestTracingVirtualServers(pools: readonly Pool[]): string {
  const targets = pools.flatMap(({ path, virtualServers }) =>
    virtualServers.length > 0 ? virtualServers.map((server) => server.path) : path,
  );
  return `If a pool has the pods' host ports, pass the name or address of its virtual server to doctor trace, such as ${truncatedList([...new Set(targets)])}. Otherwise, check that a resource for CIS names the Service.`;
}
