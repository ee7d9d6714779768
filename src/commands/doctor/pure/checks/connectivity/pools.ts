/** Reports what a BIG-IP's health monitors say about this cluster. The traffic model makes the decisions. */

import { parseRouteDomain } from '../../../../../core/model/bigip/addresses.ts';
import { getRouteDomain } from '../../../../../core/site/route-domain.ts';
import type { Application } from '../../../../../core/traffic/applications.ts';
import {
  haveSeveralAddresses,
  isMarkedDown,
  isMarkedUp,
  isOnlyPinged,
  type MemberState,
} from '../../../../../core/traffic/member-state.ts';
import type { NodePaths } from '../../../../../core/traffic/paths/paths.ts';
import type { PoolState } from '../../../../../core/traffic/pools/pools.ts';
import { listDownNodes, type Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_NOTHING, packetLossOn } from '../../findings.ts';
import { reportUnmatchedNodeMembers } from './node-members.ts';
import { suggestFixForDownMembers } from './pool-advice.ts';
import { formatPools, formatPoolsOfMembers } from './pool-members.ts';
import { isEveryMemberDown, listNodes, reportPoolProblems } from './pool-problems.ts';
import { reportPossiblePools, reportUnreadServices } from './possible-pools.ts';

const CHECK_ID = 'bigip-pools';

const OTHER_STATE_LABELS: readonly (readonly [MemberState | 'unknown', string])[] = [
  ['down', 'down'],
  ['disabled', 'disabled'],
  ['forced-offline', 'forced offline'],
  ['checking', 'being checked'],
  ['unmonitored', 'without a monitor'],
  ['unknown', 'in an unknown state'],
];

/** Reports the health of a BIG-IP's pools, including each pool and each node whose members are all down. */
export function checkPoolHealth(traffic: Traffic, context: CheckContext): void {
  const applications = context.applications.get(traffic.bigip.name) ?? [];
  reportPossiblePools(traffic, context);
  reportUnreadServices(traffic, context);
  if (applications.length === 0) {
    reportNoPools(traffic, context);
    return;
  }

  reportDownNodes(applications, traffic, context);
  reportPoolProblems(applications, traffic, context);
  reportUnknownStates(traffic, context);
  reportPoolsWithoutMonitorResults(traffic, context);
  reportUnmatchedNodeMembers(traffic, context);
  reportUpMembers(traffic, context);
}

function reportNoPools(traffic: Traffic, { site, leases, report }: CheckContext): void {
  const {
    bigip: { name: bigipName },
    device,
    cluster,
  } = traffic;
  const routeDomain = getRouteDomain(site, bigipName);
  const hasPodIPsInOtherDomain = device.members.some(
    ({ address }) =>
      parseRouteDomain(address) !== routeDomain && cluster.findLease(address) !== undefined,
  );
  const scopeNote = hasPodIPsInOtherDomain
    ? ` in route domain ${routeDomain}. Pool members in other route domains are ignored`
    : '';
  const message = `${bigipName}: no health monitors for pods${scopeNote}${describeIgnoredPools(traffic)}`;
  if (leases === null) report.skipWithoutLeases(CHECK_ID, bigipName);
  else report.skip(CHECK_ID, { message, subjects: [bigipName] });
}

/** Reports the nodes whose pods are all down. If their pools are down as a whole or have no weight, `reportPoolProblems` reports the pools instead. */
function reportDownNodes(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const { name: bigipName } = traffic.bigip;
  const downPools = new Set(
    applications
      .filter((application) => isEveryMemberDown(application) || application.hasZeroWeight)
      .map(({ pool }) => pool.path),
  );
  const reportedNodes = listDownNodes(traffic).filter(({ evidence }) =>
    evidence.members.some(({ pool }) => !downPools.has(pool)),
  );

  // A single pod that is down does not condemn its node, because the pod itself may be broken.
  const classify = ({ cause, evidence }: NodePaths) =>
    cause === 'no-path' || haveSeveralAddresses(evidence.members) ? cause : 'single-pod';
  for (const [kind, nodes] of groupBy(reportedNodes, classify)) {
    const members = nodes.flatMap(({ evidence }) => evidence.members);
    const nodeNames = nodes.map(({ node }) => node);
    context.report.problem(CHECK_ID, {
      message: `${bigipName} marks every pool member on ${truncatedList(nodeNames)} as down.`,
      subjects: [bigipName],
      pools: [...new Set(members.map(({ pool }) => pool))],
      advice: suggestFixForDownMembers(members, traffic, context),
      impact:
        kind === 'single-pod' ? BREAKS_NOTHING : [{ what: 'missing-paths', nodes: nodeNames }],
      causedBy: [packetLossOn(bigipName, nodeNames)],
    });
  }
}

function reportUnknownStates({ bigip, clusterMembers }: Traffic, { report }: CheckContext): void {
  const affectedMembers = clusterMembers.filter(({ unknownState }) => unknownState);
  for (const [state, members] of groupBy(affectedMembers, ({ unknownState }) => unknownState)) {
    const addresses = truncatedList([...new Set(members.map(({ address }) => address))]);
    report.warn(CHECK_ID, {
      message: `${bigip.name} reports the state "${state}" for ${addresses} in ${formatPoolsOfMembers(members)}. flannel-bigip does not know this state, and counts such members as unmonitored.`,
      subjects: [bigip.name],
      pools: [...new Set(members.map(({ pool }) => pool))],
      advice: `To see whether the members are available, run this on ${bigip.name}:\n  tmsh show ltm pool ${quoteShellWord(members[0].pool)} members`,
    });
  }
}

function reportPoolsWithoutMonitorResults(traffic: Traffic, { report }: CheckContext): void {
  const { name: bigipName } = traffic.bigip;
  const checkingPools = listPoolNames(traffic, 'checking');
  if (checkingPools.length > 0) {
    const message = `${bigipName}: the health monitors of ${formatPools(checkingPools)} have no result yet`;
    report.inconclusive(CHECK_ID, { message, subjects: [bigipName] });
  }

  const unmonitoredPools = listPoolNames(traffic, 'unmonitored');
  if (unmonitoredPools.length > 0) {
    const message = `${bigipName}: no health monitors for members of ${formatPools(unmonitoredPools)}`;
    report.skip(CHECK_ID, { message, subjects: [bigipName] });
  }

  const pingedMembers = traffic.clusterMembers.filter(isOnlyPinged);
  if (pingedMembers.length > 0) {
    const message = `${bigipName}: the monitors of ${formatPoolsOfMembers(pingedMembers)} only ping the members, and do not test their ports`;
    report.skip(CHECK_ID, { message, subjects: [bigipName] });
  }
}

/** Records a pass that counts the members in each state. The members that are up verify the traffic to their nodes. */
function reportUpMembers(traffic: Traffic, { report }: CheckContext): void {
  const { name: bigipName } = traffic.bigip;
  const pools = traffic.clusterPools.filter(({ isRetired }) => !isRetired);
  const members = pools.flatMap(({ clusterMembers }) => clusterMembers);
  const membersByState = groupBy(members, ({ state, unknownState }) =>
    unknownState ? 'unknown' : state,
  );
  const upMembers = members.filter(isMarkedUp);
  if (upMembers.length === 0) return;

  const otherCounts = OTHER_STATE_LABELS.flatMap(([state, label]) => {
    const count = membersByState.get(state)?.length;
    return count === undefined ? [] : [`, ${count} ${label}`];
  });
  const total = `${pluralize(members.length, 'member')} in ${pluralize(pools.length, 'pool')}`;
  report.confirm(CHECK_ID, {
    message: `${bigipName} has ${total}: ${membersByState.get('up')?.length ?? 0} up${otherCounts.join('')}${describeDownNodePorts(traffic)}${describeIgnoredPools(traffic)}`,
    subjects: [bigipName],
  });
}

/** Names the nodes on which a working pool's node port is down. Without the Services, it is unknown whether `externalTrafficPolicy: Local` explains that. */
function describeDownNodePorts({ clusterPools, cluster }: Traffic): string {
  const members = clusterPools
    .filter(
      ({ state, service }) =>
        state === 'up' && !cluster.getServiceDirectory().get(service?.name ?? ''),
    )
    .flatMap(({ clusterMembers }) => clusterMembers.filter(isMarkedDown))
    .filter(({ kind, endpoint }) => kind === 'node' && endpoint === 'unknown');
  if (members.length === 0) return '';
  return `. Node ports are down on ${truncatedList(listNodes(members))}. Unless the Service has externalTrafficPolicy: Local, check kube-proxy and packet forwarding there`;
}

function describeIgnoredPools({ pools }: Traffic): string {
  const ignoredPools = pools.filter(({ isIgnored }) => isIgnored).map(({ path }) => path);
  return ignoredPools.length === 0 ? '' : `. Ignored: ${formatPools(ignoredPools)}`;
}

function listPoolNames({ clusterPools }: Traffic, state: PoolState): string[] {
  return clusterPools
    .filter((pool) => pool.state === state && !pool.isRetired)
    .filter(({ clusterMembers }) => !clusterMembers.some(({ unknownState }) => unknownState))
    .map(({ path }) => path);
}
