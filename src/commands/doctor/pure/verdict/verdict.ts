/** Sums up what the traffic model shows about the clients of the BIG-IPs. */

import { findUnexpectedClusterId } from '../../../../core/cluster/cluster-id.ts';
import { findUnreadPart } from '../../../../core/model/bigip/device-state.ts';
import { hasAnsweredMonitor } from '../../../../core/traffic/member-state.ts';
import { isPathUnverified } from '../../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { type Check, CIS_CHECKS, findFirstFailure } from '../check.ts';
import { mayRepliesBeForeign } from '../cluster-identity.ts';
import {
  describeUncheckedProblems,
  describeUnreadCisInputs,
  summarizeResources,
} from './cis-summary.ts';
import {
  hasDownMemberThatReplies,
  hasEvidence,
  isDown,
  isLossUncertain,
  listLiveApplications,
  listUnpublishedResources,
  listUnreadBigips,
  type VerdictInput,
} from './verdict-evidence.ts';
import {
  APPLICATION_STATES,
  APPLICATION_WARNINGS,
  describeApplications,
  describeDownApplications,
  describeLosses,
  describeMissingPools,
  describePossiblePools,
  describeRisk,
  describeUnreadMonitors,
  describeUnselectedCause,
  describeUnselectedEvidence,
  describeUntestedPorts,
  describeVerification,
  describeWeakEvidence,
  listNames,
  pointToFirstFailure,
} from './verdict-wording.ts';

export interface Verdict {
  readonly traffic: 'verified' | 'lost' | 'not-verified';
  /** True if `traffic` is `lost`, but a healthy site could give the same observations. */
  readonly isLossUncertain?: boolean;
  /** True if a failover, a reboot, an expiry, a new node or a new pod would lose traffic. */
  readonly atRisk: boolean;
  /** The number of resources that ask CIS for something that is missing on an active unit, or that CIS certainly cannot publish. */
  readonly unpublished: number;
  /** The verdict in complete sentences, for a terminal or a page that goes on with the cause. An outage comes first. */
  readonly statement: string;
  /** The statement, followed by where the cause is, or by the applications that are down. */
  readonly fullStatement: string;
  /** The full statement for pipes and JSON. It starts with the state of the traffic, because scripts may match that. */
  readonly message: string;
}

interface Summary extends Omit<Verdict, 'statement' | 'fullStatement' | 'message'> {
  /** The sentences that precede `sentences` in `Verdict.message`. */
  readonly opening?: readonly string[];
  /** The sentences that precede `sentences` in `Verdict.statement`. */
  readonly openingWithOutageFirst?: readonly string[];
  readonly sentences: readonly string[];
  readonly closingSentences?: readonly string[];
}

const OTHER_CLUSTER_WARNING =
  'This may be the wrong cluster, because its ID differs from clusterId in the site file.';

export function reachVerdict(input: VerdictInput): Verdict {
  const {
    opening = [],
    openingWithOutageFirst = opening,
    sentences,
    closingSentences = [],
    ...summary
  } = summarizeTraffic(input);
  const isOtherCluster = findUnexpectedClusterId(input.site, input.observed) !== null;
  const warnings = isOtherCluster ? [OTHER_CLUSTER_WARNING] : [];
  const statement = [...warnings, ...openingWithOutageFirst, ...sentences].join(' ');
  return {
    ...summary,
    statement,
    fullStatement: [statement, ...closingSentences].join(' '),
    message: [...warnings, ...opening, ...sentences, ...closingSentences].join(' '),
  };
}

function summarizeTraffic(input: VerdictInput): Summary {
  const { checks, trafficByBigip } = input;
  const failures = checks.filter(({ status }) => status === 'fail');
  const atRisk = failures.some(({ effect }) => effect === 'broken' || effect === 'later');
  const activeUnits = [...trafficByBigip.values()].filter(({ isActive }) => isActive);
  const liveApplications = listLiveApplications(input);
  const firstFailure = findFirstFailure(checks);
  const testedUnits = activeUnits.length > 0 ? activeUnits : [...trafficByBigip.values()];
  const unpublished = listUnpublishedResources(testedUnits, input);
  const unpublishedNote =
    unpublished.length > 0 ? [`Not published: ${truncatedList(unpublished)}.`] : [];

  const downNote = describeApplications(
    'Down',
    APPLICATION_STATES,
    liveApplications.filter(isDown),
  );
  const otherApplications = liveApplications.filter((application) => !isDown(application));
  const notServingNote = describeApplications('Not serving', APPLICATION_STATES, otherApplications);

  const losses = liveApplications.filter(({ loss }) => loss !== null);
  // Without the pools, only the checks can show a loss.
  if (losses.length > 0 || failures.some(({ effect }) => effect === 'lost')) {
    const isUncertain = isLossUncertain(losses, activeUnits, input);
    return {
      traffic: 'lost',
      isLossUncertain: isUncertain,
      atRisk,
      unpublished: unpublished.length,
      sentences: [
        `Traffic ${isUncertain ? 'may be' : 'is'} lost${describeLosses(losses, liveApplications, isUncertain)}.`,
        ...downNote,
        ...notServingNote,
        ...unpublishedNote,
        ...describeUncheckedProblems(input),
        ...describePossiblePools(testedUnits),
        ...describeUnreadCisInputs(input),
        ...describeUnselectedCause(input),
      ],
      closingSentences: pointToFirstFailure(input),
    };
  }

  const doubt = explainMissingEvidence(testedUnits, input);
  const isVerified = doubt === null && activeUnits.length > 0;
  const outage = describeDownApplications(input);
  const verification = describeVerification(testedUnits, doubt, input, outage);
  if (checksOnlyCluster(input)) {
    const sentences = [
      ...summarizeResources(input),
      ...verification,
      ...(firstFailure ? describeRisk(firstFailure, false, input) : []),
    ];
    return { traffic: 'not-verified', atRisk, unpublished: unpublished.length, sentences };
  }

  const sentences = [
    ...(isVerified ? describeLimitsOfEvidence(testedUnits, input) : []),
    ...describeMissingPools(input),
    ...describePossiblePools(testedUnits),
    ...notServingNote,
    ...unpublishedNote,
    ...describeUncheckedProblems(input),
    ...describeApplications('Needs attention', APPLICATION_WARNINGS, liveApplications),
    ...describeUnreadCisInputs(input),
    ...(firstFailure ? describeRisk(firstFailure, doubt === null, input) : []),
  ];
  return {
    traffic: isVerified ? 'verified' : 'not-verified',
    atRisk,
    unpublished: unpublished.length,
    opening: verification,
    openingWithOutageFirst: outage
      ? [`${outage}.`, ...describeVerification(testedUnits, doubt, input, null)]
      : verification,
    sentences,
    closingSentences: downNote,
  };
}

function describeLimitsOfEvidence(units: readonly Traffic[], input: VerdictInput): string[] {
  return [
    ...describeWeakEvidence(units),
    ...describeUnreadMonitors(units),
    ...describeUntestedPorts(units, input),
    ...describeUnselectedEvidence(input),
  ];
}

function checksOnlyCluster({ checks, trafficByBigip }: VerdictInput): boolean {
  const isAboutCis = ({ id }: Check<unknown>) => CIS_CHECKS.includes(id);
  const isAboutCluster = (check: Check<unknown>) =>
    isAboutCis(check) || check.id === 'nodes-reachable';
  return trafficByBigip.size === 0 && checks.some(isAboutCis) && checks.every(isAboutCluster);
}

/** Explains in a clause why some BIG-IP has no evidence of working traffic. Returns null if each of them has. */
function explainMissingEvidence(units: readonly Traffic[], input: VerdictInput): string | null {
  const unreadNames = listUnreadBigips(input);
  if (unreadNames.length > 0) return `doctor did not read ${truncatedList(unreadNames)}`;
  if (units.length === 0) return 'no BIG-IP was checked';

  const unitsWithoutPools = units.filter(({ device }) => findUnreadPart(device, 'pools'));
  if (unitsWithoutPools.length > 0)
    return `doctor could not read all pools of ${listNames(unitsWithoutPools)}`;

  const unverifiedUnits = units.filter(({ paths }) => paths.some(isPathUnverified));
  if (unverifiedUnits.length > 0)
    return `nothing shows whether the default route of ${listNames(unverifiedUnits)} leads to the pods`;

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
