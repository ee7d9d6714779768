/** Builds the sentences of the verdict. */

import type { Application, PoolProblem } from '../../../../core/traffic/applications.ts';
import { isMarkedUp } from '../../../../core/traffic/member-state.ts';
import type { MonitorKind } from '../../../../core/traffic/monitor-strength.ts';
import { type Destination, isPathNeeded } from '../../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import { type Check, type CheckId, findFirstFailure } from '../check.ts';
import { sharesTunnelWithPeer } from '../checks/bigip/shared-tunnel.ts';
import { listBigipsWithoutPools } from '../cluster-identity.ts';
import {
  describeLostMembers,
  isServedByLowerPriority,
  nameApplication,
  ONCE_PODS_STOP,
  rankProblem,
} from '../report/application-wording.ts';
import {
  countServingPools,
  hasEvidence,
  hasTestedPort,
  listDownApplications,
  listLiveApplications,
  listServingPools,
  listUnpublishedResources,
  listUnreadBigips,
  listVerifiedNodes,
  type SiteApplications,
  servesClients,
  type VerdictInput,
} from './verdict-evidence.ts';

/** These problems are the application's own state. The verdict mentions them, although they fail nothing. */
export const APPLICATION_STATES: Partial<Record<PoolProblem, string>> = {
  'pods-not-ready': 'has no ready pod',
  'no-endpoints': 'has no endpoints',
  'empty-without-service': 'is empty',
  disabled: 'has only disabled members',
  'virtual-server-disabled': 'has a disabled virtual server',
};

/** With these problems, an application still serves clients, and nothing proves that it loses any. The verdict mentions them too. */
export const APPLICATION_WARNINGS: Partial<Record<PoolProblem, string>> = {
  'monitor-down': 'has members that are down',
  'all-down': 'has a pool with a weight of 0 that is down',
  'served-elsewhere': 'is served only from outside this cluster',
  stale: 'has members without a known pod',
  'other-service': 'has members of another Service',
  'wrong-port': 'has members with the wrong port',
  misplaced: 'has members in another route domain',
  'not-ready': 'has members that are not ready',
  'node-not-ready': 'has members on NotReady nodes',
  'closed-node-port': 'has members whose node port is closed',
  'unused-node-port': 'uses a node port that no Service has',
  'one-way': 'has members that send no packets back',
};

/** These checks report the monitors and pings that verify traffic. */
const EVIDENCE_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-to-pods'];

/**
 * @param doubt the reason why the units have no evidence of working traffic, if there is one
 * @param outage the clause about applications that are down, or null to omit it
 */
export function describeVerification(
  units: readonly Traffic[],
  doubt: string | null,
  input: VerdictInput,
  outage: string | null,
): string[] {
  const activeUnits = units.filter(({ isActive }) => isActive);
  if (doubt !== null)
    return [
      `Traffic is not verified: ${doubt}.`,
      ...(outage ? [`${outage}.`] : []),
      ...describeActiveUnits(activeUnits, input),
    ];

  const coverage = describeCoverage(units, input, outage);
  if (activeUnits.length === 0)
    return [
      'Traffic is not verified: doctor read no active unit.',
      `The paths from ${listNames(units)} work ${coverage}.`,
    ];

  const awaitsFirstApplication =
    countServingPools(units, input) === 0 && listUnpublishedResources(units, input).length > 0;
  return awaitsFirstApplication
    ? [`Only the network paths are verified, ${coverage}.`]
    : [`Traffic is verified ${coverage}.`];
}

/** Lists the pools that the verdict mentions although they lose no traffic. Those whose problem may be intended come last. */
export function listMentionedApplications(model: SiteApplications): Application[] {
  return listLiveApplications(model)
    .filter(
      ({ problem }) => problem && (APPLICATION_STATES[problem] ?? APPLICATION_WARNINGS[problem]),
    )
    .toSorted((a, b) => rankProblem(a.problem) - rankProblem(b.problem));
}

/** Returns a clause such as `1 application is down`, or null if none is. */
export function describeDownApplications(model: SiteApplications): string | null {
  const { size } = new Set(listDownApplications(model).map(nameApplication));
  return size > 0 ? `${pluralize(size, 'application')} ${size === 1 ? 'is' : 'are'} down` : null;
}

export function describeUnselectedCause({ checks, allChecks }: VerdictInput): string[] {
  const showsLoss = ({ status, effect }: Check<unknown>) => status === 'fail' && effect === 'lost';
  const unselectedCause = checks.some(showsLoss) ? undefined : allChecks.find(showsLoss);
  const runAllChecks = 'Run doctor without --only to find the cause.';
  if (unselectedCause) return [describeUnselectedCheck(unselectedCause), runAllChecks];
  return findFirstFailure(checks) ? [] : [runAllChecks];
}

export function pointToFirstFailure(input: VerdictInput): string[] {
  const firstFailure = findFirstFailure(input.checks);
  const isCauseSelected = firstFailure && describeUnselectedCause(input).length === 0;
  return isCauseSelected ? [`Start with the failed check ${firstFailure.id}.`] : [];
}

export function describeUnselectedEvidence({ checks, allChecks }: VerdictInput): string[] {
  const isEvidence = ({ id, status }: Check<unknown>) =>
    status === 'pass' && EVIDENCE_CHECKS.includes(id);
  const unselectedEvidence = checks.some(isEvidence) ? undefined : allChecks.find(isEvidence);
  return unselectedEvidence ? [describeUnselectedCheck(unselectedEvidence)] : [];
}

function describeUnselectedCheck({ id }: Check<unknown>): string {
  return `This verdict rests on the check ${id}, which was not selected.`;
}

const WEAK_MONITOR_DESCRIPTIONS: Partial<Record<MonitorKind, string>> = {
  udp: 'a UDP monitor, which may stay up without any reply',
  inband: 'an inband monitor, which stays up until clients fail',
  'other-address': 'a monitor of another address, which does not test the members',
};

export function describeWeakEvidence(units: readonly Traffic[]): string[] {
  const destinations = units.flatMap((unit): readonly Destination[] =>
    unit.needsPodPaths ? [...unit.nodes.values()] : unit.addressPaths,
  );
  const describeMonitors = ({ evidence: { weakMonitors = [] } }: Destination) =>
    weakMonitors
      .flatMap((kind) => WEAK_MONITOR_DESCRIPTIONS[kind] ?? [])
      .sort()
      .join(', and ');
  return [...groupBy(destinations, describeMonitors)]
    .filter(([description]) => description !== '')
    .map(([description, group]) => {
      const nodes = [...new Set(group.map(({ node }) => node))];
      return `The only evidence for ${truncatedList(nodes)} is ${description}.`;
    });
}

export function describeUnreadMonitors(units: readonly Traffic[]): string[] {
  const members = units.flatMap((unit) =>
    unit.clusterMembers.filter((member) => isMarkedUp(member) && unit.hasUnreadMonitor(member)),
  );
  const paths = [...new Set(members.map(({ pool }) => pool))];
  if (paths.length === 0) return [];
  return [
    `The kind of monitor is assumed for ${truncatedList(paths)}, because the monitors were not read.`,
  ];
}

export function describeUntestedPorts(units: readonly Traffic[], input: VerdictInput): string[] {
  const untestedPools = listServingPools(units, input).filter((pool) => !hasTestedPort(pool));
  const paths = [...new Set(untestedPools.map(({ path }) => path))];
  if (paths.length === 0) return [];
  const ports = paths.length === 1 ? 'port of pool' : 'ports of pools';
  return [`No monitor has tested the ${ports} ${truncatedList(paths)}.`];
}

export function describePossiblePools(units: readonly Traffic[]): string[] {
  const paths = units
    .flatMap(({ pools }) => pools)
    .filter(({ mayBeOurs }) => mayBeOurs)
    .map(({ path }) => path);
  if (paths.length === 0) return [];
  return [
    `No member is up in pools that may belong to this cluster: ${truncatedList([...new Set(paths)])}.`,
  ];
}

export function describeLosses(
  losses: readonly Application[],
  applications: readonly Application[],
  isUncertain: boolean,
): string {
  if (losses.length === 0) return '';
  const isTotal = applications.every(
    ({ servingCount, isDraining, pool }) =>
      (servingCount === 0 && !isDraining) || pool.isRetired || pool.isControlPlane,
  );
  if (isTotal && losses.length > 1 && !isUncertain && !losses.some(isServedByLowerPriority))
    return ': no pool of this cluster serves its clients';

  // A Service may have several pools, or a pool on several active units.
  const currentLosses = losses.filter(({ isDraining }) => !isDraining);
  const drainingNames = new Set(losses.filter(({ isDraining }) => isDraining).map(nameApplication));
  const services = [...groupBy(currentLosses, nameApplication)].map(([name, pools]) => ({
    name,
    lostMembers: describeLostMembers(pools),
  }));
  const degradedServices = services.filter(({ lostMembers }) => lostMembers !== null);
  const failingNames = services
    .filter(({ lostMembers }) => lostMembers === null)
    .map(({ name }) => name);
  const servedNames = new Set([
    ...applications.filter(servesClients).map(nameApplication),
    ...drainingNames,
  ]);
  const deadNames = failingNames.filter((name) => !servedNames.has(name));
  const partlyServedNames = failingNames.filter((name) => servedNames.has(name));

  const clauses: string[] = [];
  const fail = isUncertain ? 'may fail' : 'fail';
  if (deadNames.length > 0) clauses.push(`all requests to ${truncatedList(deadNames)} ${fail}`);
  if (partlyServedNames.length > 0)
    clauses.push(`some requests to ${truncatedList(partlyServedNames)} ${fail}`);
  if (degradedServices.length > 0) {
    const names = degradedServices.map(({ name }) => name);
    const predicate =
      names.length === 1 ? degradedServices[0]?.lostMembers : 'have lost some members';
    clauses.push(`${truncatedList(names)} ${predicate}`);
  }
  if (drainingNames.size > 0)
    clauses.push(`requests to ${truncatedList([...drainingNames])} fail ${ONCE_PODS_STOP}`);
  return `: ${clauses.join(', and ')}`;
}

/** Says what is known about today's traffic if only some units were read. */
function describeActiveUnits(activeUnits: readonly Traffic[], input: VerdictInput): string[] {
  const units = [...input.trafficByBigip.values()];
  if (units.length === 0) return [];
  if (activeUnits.length === 0) {
    const state = units.length === 1 ? 'is not the active unit' : 'are not active';
    return [`Today's traffic was not checked, because ${listNames(units)} ${state}.`];
  }
  return listUnreadBigips(input).length > 0 && activeUnits.every(hasEvidence)
    ? [`On ${listNames(activeUnits)}, it is verified ${describeCoverage(activeUnits, input)}.`]
    : [];
}

function describeCoverage(
  units: readonly Traffic[],
  input: VerdictInput,
  outage: string | null = null,
): string {
  const poolCount = countServingPools(units, input);
  const verifiedNodes = new Set(units.flatMap(listVerifiedNodes));
  const untestedNodes = units
    .flatMap(({ needsPodPaths, nodes }) => (needsPodPaths ? [...nodes.values()] : []))
    .filter((node) => node.state !== 'verified' && node.paths.length > 0 && isPathNeeded(node))
    .map(({ node }) => node);

  const scope = [
    ...(poolCount > 0 ? [`for ${pluralize(poolCount, 'pool')}`] : []),
    ...(verifiedNodes.size > 0 ? [`on ${pluralize(verifiedNodes.size, 'node')}`] : []),
  ].join(' ');
  const exceptions = [
    ...(scope !== '' && untestedNodes.length > 0
      ? [`not on ${truncatedList([...new Set(untestedNodes)])}`]
      : []),
    ...(outage ? [outage] : []),
  ];
  // A load balancer's address is on no node, and its pool may be idle.
  const extent = scope || 'as far as the load balancer addresses';
  return exceptions.length > 0 ? `${extent}, but ${exceptions.join(', and ')}` : extent;
}

export function describeMissingPools(input: VerdictInput): string[] {
  const names = listBigipsWithoutPools(input);
  return names.length > 0 ? [`No pool on ${truncatedList(names)} belongs to this cluster.`] : [];
}

export function describeApplications(
  label: string,
  clauseByProblem: Partial<Record<PoolProblem, string>>,
  applications: readonly Application[],
): string[] {
  const sorted = applications.toSorted((a, b) => rankProblem(a.problem) - rankProblem(b.problem));
  const clauses = sorted.flatMap((application) => {
    const state = application.problem && clauseByProblem[application.problem];
    return state ? `${nameApplication(application)} ${state}` : [];
  });
  return clauses.length > 0 ? [`${label}: ${truncatedList([...new Set(clauses)])}.`] : [];
}

export function describeRisk(
  { id, effect, subjects }: Check<unknown>,
  isVerified: boolean,
  input: VerdictInput,
): string[] {
  const { trafficByBigip } = input;
  if (effect === undefined)
    return isVerified ? [`Some checks did not run, because ${id} failed.`] : [];

  const hasActiveUnit = trafficByBigip.values().some(({ isActive }) => isActive);
  const isOnStandby =
    subjects.length > 0 && subjects.every((name) => trafficByBigip.get(name)?.isActive === false);
  const mayHaveActiveUnit = hasActiveUnit || trafficByBigip.size === 0;
  if (mayHaveActiveUnit && !isOnStandby && !isVerified && effect === 'broken')
    return [`Traffic may be lost, because ${id} failed.`];
  if (!isOnStandby) return [`Traffic may be lost later, because ${id} failed.`];

  const isTunnelShared = trafficByBigip
    .values()
    .some(
      ({ bigip, device }) => subjects.includes(bigip.name) && sharesTunnelWithPeer(device, input),
    );
  if (isTunnelShared)
    return [
      `${id} failed, but the effect on a failover is unknown, because a standby unit cannot use a shared tunnel.`,
    ];
  const risk = `failover to ${truncatedList(subjects)} would lose traffic, because ${id} failed there.`;
  return [hasActiveUnit && isVerified ? `Clients are served now, but a ${risk}` : `A ${risk}`];
}

export function listNames(units: readonly Traffic[]): string {
  return truncatedList([...new Set(units.map(({ bigip }) => bigip.name))]);
}
