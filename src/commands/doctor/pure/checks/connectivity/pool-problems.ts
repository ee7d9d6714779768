/** Reports the pools that have a problem, with one result for each kind of problem. The traffic model makes the decisions. */

import { CNI_DRIVERS } from '../../../../../core/cni/registry.ts';
import { joinAdvice } from '../../../../../core/model/advice.ts';
import {
  type Application,
  HARMLESS_IF_DOWN,
  type PoolProblem,
} from '../../../../../core/traffic/applications.ts';
import {
  isInService,
  isMarkedDown,
  isSelectable,
} from '../../../../../core/traffic/member-state.ts';
import type { Member } from '../../../../../core/traffic/pools/pools.ts';
import { listDownPoolsOfOtherClusters } from '../../../../../core/traffic/splits.ts';
import { listDownNodes, type Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckId } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import { isUpdatedByRunningCis } from '../../cis-availability.ts';
import {
  BREAKS_APPLICATIONS,
  BREAKS_NOTHING,
  type Cause,
  failureOf,
  packetLossOn,
} from '../../findings.ts';
import {
  classifyServiceOfEmptyPool,
  isServedByLowerPriority,
} from '../../report/application-wording.ts';
import { describeOtherReadings } from './other-readings.ts';
import { suggestFixForDownMembers } from './pool-advice.ts';
import { formatPools } from './pool-members.ts';
import {
  describeProblem,
  findResultOfEmptyPools,
  formatPoolsOf,
  listPoolPaths,
} from './pool-problem-messages.ts';

/** Only these failures can cut off some pods of a node while other pods on it are up. */
const PER_POD_CAUSES: readonly CheckId[] = ['linux-packet-filter', 'bigip-arp', 'bigip-way-back'];

/** These differences between a pool and its Service are normal during a rollout, so `bigip-pool-members` reports them unless they lose traffic. */
const MEMBERSHIP_PROBLEMS: readonly PoolProblem[] = [
  'stale',
  'missing-pods',
  'wrong-port',
  'misplaced',
];

/** A pool gets these problems if CIS stops updating it. */
const OUTDATED_POOL_PROBLEMS: readonly (PoolProblem | null)[] = ['stale', 'other-service', 'empty'];

/** Returns whether a pool loses all its traffic, and its monitors show that. */
export function isEveryMemberDown({ loss, pool }: Application): boolean {
  return (
    loss === 'all' &&
    pool.clusterMembers.some(isMarkedDown) &&
    !pool.clusterMembers.some(isInService)
  );
}

export function reportPoolProblems(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const downPools = applications.filter(
    (application) => isEveryMemberDown(application) && !hasOwnReport(application),
  );
  for (const group of groupBy(downPools, (application) =>
    classifyDownPool(application, traffic),
  ).values())
    reportDownPools(group, traffic, context);

  const reportedPools = new Set(downPools);
  const otherPools = applications.filter(
    (application) => !reportedPools.has(application) && needsResult(application, traffic),
  );
  const identifyResult = (application: Application) => {
    const { problem, loss, hasZeroWeight, isDraining } = application;
    // The advice for an empty pool comes from the cause that its resource shows.
    const result =
      problem === 'empty' ? findResultOfEmptyPools([application], traffic, context) : undefined;
    const serviceState = classifyServiceOfEmptyPool(application, traffic);
    return `${problem} ${serviceState} ${loss !== null} ${hasZeroWeight} ${isDraining} ${result?.cause?.id}`;
  };
  for (const group of groupBy(otherPools, identifyResult).values())
    reportProblem(group, traffic, context);
}

/** The monitors of these pools only confirm a cause that the model can name. */
function hasOwnReport({ problem, members }: Application): boolean {
  const lacksPathToNode = members.some(
    (service) => service.problem === 'no-path' && service.member.kind === 'node',
  );
  return problem === 'pods-lost-with-nodes' || lacksPathToNode;
}

/** Returns false for a problem that the check of the nodes, or of the pool's membership, reports. */
function needsResult({ problem, loss, members }: Application, traffic: Traffic): boolean {
  if (problem === null || problem === 'node-silent') return false;
  if (loss !== null) return true;
  // `bigip-pool-members` knows only whether some Service uses a port, and not which of a Service's ports the pool is for.
  if (problem === 'wrong-port')
    return members.every(({ member }) => member.endpoint !== 'wrong-port');
  if (problem !== 'monitor-down') return !MEMBERSHIP_PROBLEMS.includes(problem);
  const isOnDownNode = ({ kind, node }: Member) =>
    kind === 'pod' &&
    traffic.nodes.get(node ?? '')?.evidence.monitor === 'down' &&
    !CNI_DRIVERS[traffic.cluster.site.cni].needsReturnPath;
  return members.some((service) => service.problem === problem && !isOnDownNode(service.member));
}

/** Tells which failures can explain a pool that is down. The checks of paths cover only pods whose node is known. */
function classifyDownPool(
  { pool, members: services }: Application,
  traffic: Traffic,
): 'answering' | 'unplaced' | 'beside-working-pods' | 'no-path' | 'silent' {
  const members = pool.clusterMembers.filter(isMarkedDown);
  // No network fault explains a member that fails its monitor with an HTTP status.
  if (members.some((member) => traffic.findHttpStatus(member) !== null)) return 'answering';
  if (members.some(({ kind, node }) => kind !== 'pod' || node === null)) return 'unplaced';
  const hasWorkingNeighbour = (member: Member) =>
    traffic.hasRespondingPodOn(member.node ?? '') && !traffic.cluster.hasBorrowedAddress(member);
  if (members.some(hasWorkingNeighbour)) return 'beside-working-pods';
  return services.every(({ problem }) => problem === 'no-path') ? 'no-path' : 'silent';
}

function reportDownPools(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const { name: bigipName } = traffic.bigip;
  const members = applications.flatMap(({ pool }) => pool.clusterMembers.filter(isMarkedDown));
  const nodes = listNodes(members);
  const downNodes = new Set(listDownNodes(traffic).map(({ node }) => node));
  const silentNodes = nodes.filter((node) => downNodes.has(node));
  const nodeNote =
    silentNodes.length > 0 ? ` No pod on ${truncatedList(silentNodes)} is up in any pool.` : '';

  const exception = applications.some(isServedByLowerPriority)
    ? ', except those of lower priority'
    : '';

  const kind = applications[0] && classifyDownPool(applications[0], traffic);
  const causeIds = kind === 'beside-working-pods' ? PER_POD_CAUSES : undefined;
  const fix = suggestFixForDownMembers(members, traffic, context);
  context.report.problem('bigip-pools', {
    message: `${bigipName} marks every member of ${formatPoolsOf(applications)} as down${exception}.${nodeNote}`,
    subjects: [bigipName],
    advice: joinAdvice([fix, ...describeOtherReadings(applications, traffic, context)], '\n'),
    pools: listPoolPaths(applications),
    impact: BREAKS_APPLICATIONS,
    causedBy: [
      ...suspectStoppedCis(applications, traffic),
      { kind: 'cut-off-members', members },
      ...(kind === 'unplaced' || kind === 'answering'
        ? []
        : [packetLossOn(bigipName, nodes, causeIds)]),
    ],
  });
}

/** @param applications pools with the same problem */
function reportProblem(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const [first] = applications;
  if (!first?.problem) return;

  const { name: bigipName } = traffic.bigip;
  const { problem, loss } = first;
  const members = applications.flatMap((application) =>
    application.members
      .filter((service) => service.problem === problem)
      .map(({ member }) => member)
      .filter((member) => isSelectable(member) || !HARMLESS_IF_DOWN.includes(problem)),
  );
  const isSilentPod = (member: Member) =>
    member.kind === 'pod' && member.node !== null && traffic.findHttpStatus(member) === null;
  const pathFailure =
    members.length > 0 && members.every(isSilentPod)
      ? [packetLossOn(bigipName, listNodes(members))]
      : [];
  // A pod that is not ready is selected for a moment during every rollout.
  const id = problem === 'not-ready' ? 'bigip-pool-members' : 'bigip-pools';
  const { message, advice } = describeProblem(problem, { applications, members, traffic, context });
  const paragraphs = [advice ?? [], describeOtherReadings(applications, traffic, context)].flat();
  context.report.problem(id, {
    message: [message, ...describeSplits(applications, traffic)].join(' '),
    advice: joinAdvice(paragraphs, '\n') || undefined,
    subjects: [bigipName],
    pools: listPoolPaths(applications),
    impact: loss === null ? BREAKS_NOTHING : BREAKS_APPLICATIONS,
    supersededBy: problem === 'no-path' ? pathFailure : [],
    causedBy: [
      ...(problem === 'monitor-down' || problem === 'served-elsewhere'
        ? pathFailure
        : suspectStoppedCis(applications, traffic)),
      { kind: 'cut-off-members', members },
    ],
  });
}

function suspectStoppedCis(applications: readonly Application[], traffic: Traffic): Cause[] {
  const isOutdated = ({ problem, pool }: Application) =>
    OUTDATED_POOL_PROBLEMS.includes(problem) && !isUpdatedByRunningCis(pool.path, traffic);
  return applications.every(isOutdated) ? [failureOf(['cis-running'], traffic.bigip.name)] : [];
}

export function listNodes(members: readonly Member[]): string[] {
  return [...new Set(members.flatMap(({ node }) => node ?? []))];
}

/** Says what a pool's problem means for the A/B split that the pool belongs to. */
function describeSplits(applications: readonly Application[], traffic: Traffic): string[] {
  const notes: string[] = [];
  if (applications[0]?.hasZeroWeight)
    notes.push('No traffic is lost, because the backend has a weight of 0.');

  const downPools = new Set(
    applications.flatMap(({ pool }) => listDownPoolsOfOtherClusters(pool, traffic)),
  );
  if (downPools.size > 0)
    notes.push(
      `No member is available in ${formatPools([...downPools])} either, which CIS fills from another cluster.`,
    );
  return notes;
}
