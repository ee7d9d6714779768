/** Sums up what the traffic model shows about the clients of the BIG-IPs. */

import { findUnexpectedClusterId } from '../leases/cluster-id.ts';
import { stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { findUnreadPart } from '../model/bigip/device-state.ts';
import type { ProviderFilter } from '../plan/options.ts';
import type { Application, PoolProblem } from '../traffic/applications.ts';
import { hasOnlyDisabledVirtualServers } from '../traffic/member-service.ts';
import { hasAnsweredMonitor, isMarkedDown, provesPath } from '../traffic/member-state.ts';
import { type Destination, isInMaintenance } from '../traffic/paths.ts';
import type { Traffic } from '../traffic/traffic.ts';
import { groupBy } from '../util/group-by.ts';
import { pluralize, truncatedList } from '../util/wording.ts';
import { describeLostMembers, nameApplication } from './application-wording.ts';
import { type Check, type CheckId, findFirstFailure } from './check.ts';
import type { CheckContext } from './check-context.ts';
import { isProviderNeededForChecks } from './check-selection.ts';
import { listBigipsWithoutPools, mayRepliesBeForeign } from './cluster-identity.ts';
import { isUnpublished, listResourceNames } from './publications/results.ts';

export interface Verdict {
  readonly traffic: 'verified' | 'lost' | 'not-verified';
  /** True if a failover, a reboot, an expiry, a new node or a new pod would lose traffic. */
  readonly atRisk: boolean;
  /** The number of resources that ask CIS for something that is missing on an active unit. */
  readonly unpublished: number;
  /** The verdict for the user, in complete sentences. */
  readonly message: string;
}

interface VerdictInput
  extends Pick<CheckContext, 'site' | 'observed' | 'trafficByBigip' | 'publications'> {
  /** The results that `--only` selects. */
  readonly checks: readonly Check[];
  readonly allChecks: readonly Check[];
  readonly applications: ReadonlyMap<string, readonly Application[]>;
  readonly isSelected: ProviderFilter;
}

/** These problems are the application's own state. The verdict mentions them, although they fail nothing. */
const APPLICATION_STATES: Partial<Record<PoolProblem, string>> = {
  'pods-not-ready': 'has no ready pod',
  'no-endpoints': 'has no endpoints',
  'empty-without-service': 'is empty',
  disabled: 'has only disabled members',
  'virtual-server-disabled': 'has a disabled virtual server',
};

/** With these problems, an application still serves clients, and nothing proves that it loses any. The verdict mentions them too. */
const APPLICATION_WARNINGS: Partial<Record<PoolProblem, string>> = {
  'monitor-down': 'has members that are down',
  'served-elsewhere': 'is served only from outside this cluster',
  stale: 'has members without a known pod',
  'other-service': 'has members of another Service',
  'wrong-port': 'has members with the wrong port',
  misplaced: 'has members in another route domain',
  'not-ready': 'has members that are not ready',
  'node-not-ready': 'has members on NotReady nodes',
  'closed-node-port': 'has members whose node port is closed',
};

/** These checks report the monitors and pings that verify traffic. */
const EVIDENCE_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-to-pods'];

export function reachVerdict(input: VerdictInput): Verdict {
  const verdict = summarizeTraffic(input);
  if (findUnexpectedClusterId(input.site, input.observed) === null) return verdict;
  const message = `This may be the wrong cluster, because its ID differs from clusterId in the site file. ${verdict.message}`;
  return { ...verdict, message };
}

function summarizeTraffic(input: VerdictInput): Verdict {
  const { checks, trafficByBigip, applications } = input;
  const failures = checks.filter(({ status }) => status === 'fail');
  const atRisk = failures.some(({ effect }) => effect === 'broken' || effect === 'later');
  const activeUnits = [...trafficByBigip.values()].filter(({ isActive }) => isActive);
  const liveApplications = activeUnits.flatMap(({ bigip }) => applications.get(bigip.name) ?? []);
  const firstFailure = findFirstFailure(checks);
  const testedUnits = activeUnits.length > 0 ? activeUnits : [...trafficByBigip.values()];
  const unpublished = listUnpublishedResources(testedUnits, input);
  const unpublishedNote =
    unpublished.length > 0 ? [`Not published: ${truncatedList(unpublished)}.`] : [];

  const losses = liveApplications.filter(({ loss }) => loss !== null);
  // Without the pools, only the checks can show a loss.
  if (losses.length > 0 || failures.some(({ effect }) => effect === 'lost')) {
    return {
      traffic: 'lost',
      atRisk,
      unpublished: unpublished.length,
      message: [
        `Traffic is lost${describeLosses(losses, liveApplications)}.`,
        ...unpublishedNote,
        ...describePossiblePools(testedUnits),
        pointToCauseOfLoss(input),
      ].join(' '),
    };
  }

  const doubt = explainMissingEvidence(testedUnits, input);
  const isVerified = doubt === null && activeUnits.length > 0;
  const sentences = [
    ...describeVerification(testedUnits, doubt, input),
    ...(isVerified ? describeUdpEvidence(testedUnits) : []),
    ...(isVerified ? describeUnselectedEvidence(input) : []),
    ...describeMissingPools(input),
    ...describePossiblePools(testedUnits),
    ...unpublishedNote,
    ...describeApplications('Not serving', APPLICATION_STATES, liveApplications),
    ...describeApplications('Needs attention', APPLICATION_WARNINGS, liveApplications),
    ...(firstFailure ? describeRisk(firstFailure, doubt === null, input) : []),
  ];
  return {
    traffic: isVerified ? 'verified' : 'not-verified',
    atRisk,
    unpublished: unpublished.length,
    message: sentences.join(' '),
  };
}

/** @param doubt the reason why the units have no evidence of working traffic, if there is one */
function describeVerification(
  units: readonly Traffic[],
  doubt: string | null,
  input: VerdictInput,
): string[] {
  const activeUnits = units.filter(({ isActive }) => isActive);
  if (doubt !== null)
    return [`Traffic is not verified: ${doubt}.`, ...describeActiveUnits(activeUnits, input)];

  const coverage = describeCoverage(units, input);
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

function pointToCauseOfLoss({ checks, allChecks }: VerdictInput): string {
  const showsLoss = ({ status, effect }: Check) => status === 'fail' && effect === 'lost';
  const unselectedCause = checks.some(showsLoss) ? undefined : allChecks.find(showsLoss);
  const runAllChecks = 'Run doctor without --only to find the cause.';
  if (unselectedCause) return `${describeUnselectedCheck(unselectedCause)} ${runAllChecks}`;

  const firstFailure = findFirstFailure(checks);
  return firstFailure ? `Start with the failed check ${firstFailure.id}.` : runAllChecks;
}

function describeUnselectedEvidence({ checks, allChecks }: VerdictInput): string[] {
  const isEvidence = ({ id, status }: Check) => status === 'pass' && EVIDENCE_CHECKS.includes(id);
  const unselectedEvidence = checks.some(isEvidence) ? undefined : allChecks.find(isEvidence);
  return unselectedEvidence ? [describeUnselectedCheck(unselectedEvidence)] : [];
}

function describeUnselectedCheck({ id }: Check): string {
  return `This verdict rests on the check ${id}, which was not selected.`;
}

function describeUdpEvidence(units: readonly Traffic[]): string[] {
  const nodes = units
    .flatMap((unit): readonly Destination[] =>
      unit.needsPodPaths ? [...unit.nodes.values()] : unit.addressPaths,
    )
    .filter(({ evidence }) => evidence.caveat === 'udp-monitor')
    .map(({ node }) => node);
  if (nodes.length === 0) return [];
  return [
    `The only evidence for ${truncatedList([...new Set(nodes)])} is a UDP monitor, which may stay up without any reply.`,
  ];
}

function describePossiblePools(units: readonly Traffic[]): string[] {
  const paths = units
    .flatMap(({ pools }) => pools)
    .filter(({ mayBeOurs }) => mayBeOurs)
    .map(({ path }) => path);
  if (paths.length === 0) return [];
  return [
    `No member is up in pools that may belong to this cluster: ${truncatedList([...new Set(paths)])}.`,
  ];
}

function listUnpublishedResources(
  units: readonly Traffic[],
  { publications }: VerdictInput,
): string[] {
  const results = publications.filter(isUnpublished);
  return listResourceNames(
    results.filter((result) => units.some(({ bigip }) => bigip.name === result.bigip)),
  );
}

function describeLosses(
  losses: readonly Application[],
  applications: readonly Application[],
): string {
  if (losses.length === 0) return '';
  const isTotal = applications.every(
    ({ servingCount, pool }) => servingCount === 0 || pool.isRetired || pool.isControlPlane,
  );
  if (isTotal && losses.length > 1) return ': no pool of this cluster serves its clients';

  // A Service may have several pools, or a pool on several active units.
  const services = [...groupBy(losses, nameApplication)].map(([name, pools]) => ({
    name,
    lostMembers: describeLostMembers(pools),
  }));
  const degradedServices = services.filter(({ lostMembers }) => lostMembers !== null);
  const failingNames = services
    .filter(({ lostMembers }) => lostMembers === null)
    .map(({ name }) => name);
  const servedNames = new Set(applications.filter(servesClients).map(nameApplication));
  const deadNames = failingNames.filter((name) => !servedNames.has(name));
  const partlyServedNames = failingNames.filter((name) => servedNames.has(name));

  const clauses: string[] = [];
  if (deadNames.length > 0) clauses.push(`all requests to ${truncatedList(deadNames)} fail`);
  if (partlyServedNames.length > 0)
    clauses.push(`some requests to ${truncatedList(partlyServedNames)} fail`);
  if (degradedServices.length > 0) {
    const names = degradedServices.map(({ name }) => name);
    const predicate =
      names.length === 1 ? degradedServices[0]?.lostMembers : 'have lost some members';
    clauses.push(`${truncatedList(names)} ${predicate}`);
  }
  return `: ${clauses.join(', and ')}`;
}

function servesClients({ pool, servingCount }: Application): boolean {
  return servingCount > 0 && !hasOnlyDisabledVirtualServers(pool);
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

/** Lists the BIG-IPs that were selected, but not read. */
function listUnreadBigips({ site, trafficByBigip, isSelected }: VerdictInput): string[] {
  return site.bigips
    .map(({ name }) => name)
    .filter((name) => isProviderNeededForChecks(name, isSelected) && !trafficByBigip.has(name));
}

/** Explains in a clause why some BIG-IP has no evidence of working traffic. Returns null if each of them has. */
function explainMissingEvidence(units: readonly Traffic[], input: VerdictInput): string | null {
  const unreadNames = listUnreadBigips(input);
  if (unreadNames.length > 0) return `doctor did not read ${truncatedList(unreadNames)}`;
  if (units.length === 0) return 'no BIG-IP was checked';

  const unitsWithoutPools = units.filter(({ device }) => findUnreadPart(device, 'pools'));
  if (unitsWithoutPools.length > 0)
    return `doctor could not read all pools of ${listNames(unitsWithoutPools)}`;

  const untestedUnits = units.filter((traffic) => !hasEvidence(traffic));
  if (untestedUnits.length === 0)
    return mayRepliesBeForeign(input) ? 'the replies to pings may come from another cluster' : null;
  if (untestedUnits.every(hasDownMemberThatReplies))
    return `pods reply to pings from ${listNames(untestedUnits)}, but their health monitors fail`;
  const hasPodUp = ({ clusterMembers }: Traffic) =>
    clusterMembers.some((member) => member.kind === 'pod' && hasAnsweredMonitor(member));
  return untestedUnits.every(hasPodUp)
    ? 'some pool members are up, but doctor cannot tell on which nodes they run'
    : `no health monitor or ping on ${listNames(untestedUnits)} proves a path to the pods`;
}

function hasEvidence(traffic: Traffic): boolean {
  return listVerifiedNodes(traffic).length > 0 || hasLoadBalancerUp(traffic);
}

function hasDownMemberThatReplies({ clusterMembers, options }: Traffic): boolean {
  return clusterMembers.some(
    (member) =>
      member.kind === 'pod' &&
      isMarkedDown(member) &&
      options.pings?.answers[stripRouteDomainAndMask(member.address)] === true,
  );
}

/** If any pool holds pod addresses, a node port that responds verifies nothing. */
function listVerifiedNodes({ needsPodPaths, nodes, clusterMembers }: Traffic): string[] {
  if (!needsPodPaths) return clusterMembers.filter(provesPath).flatMap(({ node }) => node ?? []);
  return [...nodes.values()].filter(({ state }) => state === 'verified').map(({ node }) => node);
}

function hasLoadBalancerUp({ needsPodPaths, clusterMembers }: Traffic): boolean {
  return !needsPodPaths && clusterMembers.some(provesPath);
}

function countServingPools(units: readonly Traffic[], { applications }: VerdictInput): number {
  const pools = new Set(
    units
      .flatMap(({ bigip }) => applications.get(bigip.name) ?? [])
      .filter(servesClientsFromCluster)
      .map(({ pool }) => pool.path),
  );
  return pools.size;
}

function describeCoverage(units: readonly Traffic[], input: VerdictInput): string {
  const poolCount = countServingPools(units, input);
  const verifiedNodes = new Set(units.flatMap(listVerifiedNodes));
  const untestedNodes = units
    .flatMap(({ needsPodPaths, nodes }) => (needsPodPaths ? [...nodes.values()] : []))
    .filter((node) => node.state !== 'verified' && node.paths.length > 0 && !isInMaintenance(node))
    .map(({ node }) => node);

  const scope = [
    ...(poolCount > 0 ? [`for ${pluralize(poolCount, 'pool')}`] : []),
    ...(verifiedNodes.size > 0 ? [`on ${pluralize(verifiedNodes.size, 'node')}`] : []),
  ].join(' ');
  // A load balancer's address is on no node, and its pool may be idle.
  if (scope === '') return 'as far as the load balancer addresses';
  return untestedNodes.length > 0
    ? `${scope}, but not on ${truncatedList([...new Set(untestedNodes)])}`
    : scope;
}

function servesClientsFromCluster({ pool, servingCount, problem }: Application): boolean {
  const isIdle = problem === 'virtual-server-disabled' || problem === 'served-elsewhere';
  return servingCount > 0 && !isIdle && !pool.isRetired && !pool.isControlPlane;
}

function describeMissingPools(input: VerdictInput): string[] {
  const names = listBigipsWithoutPools(input);
  return names.length > 0 ? [`No pool on ${truncatedList(names)} belongs to this cluster.`] : [];
}

function describeApplications(
  label: string,
  clauseByProblem: Partial<Record<PoolProblem, string>>,
  applications: readonly Application[],
): string[] {
  const clauses = applications.flatMap((application) => {
    const state = application.problem && clauseByProblem[application.problem];
    return state ? `${nameApplication(application)} ${state}` : [];
  });
  return clauses.length > 0 ? [`${label}: ${truncatedList([...new Set(clauses)])}.`] : [];
}

function describeRisk(
  { id, effect, subjects }: Check,
  isVerified: boolean,
  { trafficByBigip }: VerdictInput,
): string[] {
  if (effect === undefined)
    return isVerified ? [`Some checks did not run, because ${id} failed.`] : [];

  const hasActiveUnit = [...trafficByBigip.values()].some(({ isActive }) => isActive);
  const isOnStandby =
    subjects.length > 0 && subjects.every((name) => trafficByBigip.get(name)?.isActive === false);
  if (!isOnStandby) return [`Traffic may be lost later, because ${id} failed.`];
  const risk = `failover to ${truncatedList(subjects)} would lose traffic, because ${id} failed there.`;
  return [hasActiveUnit && isVerified ? `Clients are served now, but a ${risk}` : `A ${risk}`];
}

function listNames(units: readonly Traffic[]): string {
  return truncatedList(units.map(({ bigip }) => bigip.name));
}
