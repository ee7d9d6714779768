// `doctor trace` shows one application of a diagnosis. It takes every conclusion about pools and members from that diagnosis, so that it
// cannot disagree with `doctor`.

import { findUnreadPart } from '../../model/bigip/device-state.ts';
import { describeUnreadPart } from '../../model/bigip/restricted-access.ts';
import { CliError, EXIT } from '../../model/errors.ts';
import type { Application } from '../../traffic/applications.ts';
import type { PoolFrontend } from '../../traffic/pool-usage.ts';
import type { Pool } from '../../traffic/pools.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { pluralize, truncatedList, withFullStop } from '../../util/wording.ts';
import { describeLostMembers, describePoolProblem } from '../application-wording.ts';
import { type Check, isReadFailure } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';
import { arePoolsKnown } from '../impact.ts';
import { findCauses } from './causes.ts';
import { resolveTarget, selectPools, type TraceSubject } from './target.ts';

export interface Trace {
  readonly subject: TraceSubject;
  /** True if an active unit has an enabled virtual server, a serving member and no broken hop. */
  readonly ok: boolean;
  /** The verdict for the user, in complete sentences. */
  readonly message: string;
  /** This cluster's pools on the active units, or on the standby units if no active unit has one. */
  readonly pools: readonly TracedPool[];
  /** Sentences about the standby units, and about what was not traced. They do not affect `ok`. */
  readonly notes: readonly string[];
  /** The results of `doctor` that explain the problems of `pools`. */
  readonly causes: readonly Check[];
}

/** One pool on one BIG-IP. */
export interface TracedPool {
  readonly traffic: Traffic;
  readonly application: Application;
  /** The pool's virtual servers. If the target is a virtual server, the others are left out. */
  readonly virtualServers: readonly PoolFrontend[];
}

const KIND_LABELS = { service: 'Service', pool: 'Pool', 'virtual-server': 'Virtual server' };

/**
 * Follows one application through a diagnosis. It does no I/O.
 *
 * @param target a Service as `NAMESPACE/NAME`, the name of a pool, or the name or address of a virtual server
 * @throws CliError if no BIG-IP's pools were read, or if the target is unknown or ambiguous
 */
export function traceApplication(diagnosis: Diagnosis, target: string): Trace {
  const { trafficByBigip, observed } = diagnosis;
  const units = [...trafficByBigip.values()].filter(({ bigip }) =>
    arePoolsKnown(bigip.name, observed),
  );
  if (units.length === 0) throw createUnreadError(diagnosis);

  requireVirtualServers(units);

  const subject = resolveTarget(target, units, observed);
  const allPools = units.flatMap((traffic) => tracePools(subject, traffic, diagnosis));
  const activePools = allPools.filter(({ traffic }) => traffic.isActive);
  const pools = activePools.length > 0 ? activePools : allPools;
  const untracedNotes = describeUntracedPools(subject, units, allPools);

  const label = `${KIND_LABELS[subject.kind]} ${truncatedList(subject.names)}`;
  const causes = pools.flatMap(({ application, traffic }) =>
    findCauses(application, traffic.bigip.name, diagnosis),
  );
  const trace = {
    subject,
    ok: false,
    pools,
    causes: diagnosis.checks.filter((check) => causes.includes(check)),
    notes: describeUnreadSystems(diagnosis),
  };
  if (pools.length === 0)
    return {
      ...trace,
      message: describeMissingPool(subject, label, units, untracedNotes),
    };

  const notes = [...untracedNotes, ...trace.notes];
  if (activePools.length === 0)
    return { ...trace, notes, message: describeMissingActiveUnit(label, pools, units) };

  const standbyNotes = units
    .filter(({ isActive }) => !isActive)
    .map((standby) => describeStandby(standby, allPools));
  const fault = findFault(pools);
  return {
    ...trace,
    ok: fault === null,
    message: fault === null ? describeSuccess(label, pools) : `${label} ${fault}`,
    notes: [...standbyNotes, ...notes],
  };
}

function tracePools(subject: TraceSubject, traffic: Traffic, diagnosis: Diagnosis): TracedPool[] {
  const paths = new Set(selectPools(subject, traffic.pools).map(({ path }) => path));
  const applications = diagnosis.applications.get(traffic.bigip.name) ?? [];
  return applications
    .filter(({ pool }) => paths.has(pool.path))
    .map((application) => ({
      traffic,
      application,
      virtualServers: application.pool.virtualServers.filter(
        ({ path }) => subject.kind !== 'virtual-server' || subject.names.includes(path),
      ),
    }));
}

/**
 * Says why the pools fail their clients, as the rest of a sentence about the application. Returns null if they work. A pool without an
 * enabled virtual server does not count against another pool that has one.
 */
function findFault(pools: readonly TracedPool[]): string | null {
  const exposedPools = pools.filter(({ virtualServers }) =>
    virtualServers.some(({ isEnabled }) => isEnabled),
  );
  const faultyPool =
    pools.find(({ application }) => application.loss !== null) ??
    exposedPools.find(({ application }) => application.servingCount === 0);
  if (faultyPool) {
    const { application, traffic } = faultyPool;
    const isPartlyServed = exposedPools.some((pool) => pool.application.servingCount > 0);
    const losingPools = pools.map((pool) => pool.application).filter(({ loss }) => loss !== null);
    const loss = isPartlyServed
      ? (describeLostMembers(losingPools) ?? 'loses some requests')
      : 'loses all requests';
    const problem = describePoolProblem(application, traffic) ?? 'No member serves';
    return `${application.loss === null ? 'has no serving member in a pool' : loss}. ${problem}.`;
  }

  if (exposedPools.length > 0) return null;
  return pools.some(({ virtualServers }) => virtualServers.length > 0)
    ? 'accepts no clients, because the virtual server is disabled.'
    : 'has no virtual server. If an iRule selects the pool, doctor cannot follow it.';
}

function describeSuccess(label: string, pools: readonly TracedPool[]): string {
  const servingCount = pools.reduce((sum, { application }) => sum + application.servingCount, 0);
  return `${label} has ${pluralize(servingCount, 'serving member')} and no broken hop.`;
}

function describeStandby(standby: Traffic, allPools: readonly TracedPool[]): string {
  const pools = allPools.filter(({ traffic }) => traffic === standby);
  const fault = pools.length > 0 ? findFault(pools) : 'has no pool.';
  return `After a failover to ${standby.bigip.name}, the application ${fault ?? 'has no broken hop.'}`;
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
  { kind }: TraceSubject,
  label: string,
  units: readonly Traffic[],
  untracedNotes: readonly string[],
): string {
  const explanation = untracedNotes.join(' ');
  if (explanation !== '')
    return kind === 'service' ? `${label} has no pool to trace. ${explanation}` : explanation;

  const advice =
    kind === 'service'
      ? 'Check that an Ingress, Route, VirtualServer or AS3 declaration names the Service, and that CIS watches its namespace.'
      : 'If an iRule selects its pool, trace that pool instead.';
  return `${label} has no pool on ${listNames(units)}. ${advice}`;
}

/** Explains each pool of the subject for which the diagnosis has no application. */
function describeUntracedPools(
  subject: TraceSubject,
  units: readonly Traffic[],
  tracedPools: readonly TracedPool[],
): string[] {
  const tracedPaths = new Set(tracedPools.map(({ application }) => application.pool.path));
  const explain = ({ path, isIgnored, owner, members }: Pool) => {
    if (isIgnored)
      return `Pool ${path} is not traced, because the site file lists it in ignorePools.`;
    if (members.length === 0)
      return `Pool ${path} is empty, and nothing shows that it belongs to this cluster.`;
    return owner === 'unknown'
      ? `Cannot tell whether pool ${path} belongs to this cluster, because the EndpointSlices were not read.`
      : `Pool ${path} does not belong to this cluster.`;
  };
  const pools = units.flatMap((traffic) => [
    ...selectPools(subject, traffic.pools),
    ...listPoolsNamedAfter(subject, traffic),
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

function describeUnreadSystems({ checks }: Diagnosis): string[] {
  return checks.filter(isReadFailure).map(({ message }) => `Not read: ${withFullStop(message)}`);
}

/** Without the virtual servers, every application would seem to have none. */
function requireVirtualServers(units: readonly Traffic[]): void {
  for (const { bigip, device } of units) {
    const unread = findUnreadPart(device, 'virtual-servers');
    if (unread === undefined) continue;
    throw new CliError(describeUnreadPart(bigip.name, unread), {
      exit: EXIT.found,
      fix: unread.fix,
    });
  }
}

function createUnreadError({ checks, observed }: Diagnosis): CliError {
  const reasons = [...observed.bigips].flatMap(([name, result]) => {
    if (result.state === 'failed') return `${name}: ${result.why.message}`;
    const reason = result.state === 'read' ? result.value.poolsUnknownBecause : result.why;
    return reason === undefined ? [] : `${name}: ${reason}`;
  });
  const sentences = ['Cannot trace an application without the pools of a BIG-IP', ...reasons];
  return new CliError(sentences.map(withFullStop).join(' '), {
    exit: EXIT.found,
    fix: checks.find(({ id, status }) => id === 'bigip-reachable' && status === 'fail')?.advice,
  });
}

function listNames(units: readonly Traffic[]): string {
  return truncatedList([...new Set(units.map(({ bigip }) => bigip.name))]);
}
