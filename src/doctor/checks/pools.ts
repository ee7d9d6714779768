/** Reports what a BIG-IP's health monitors say about this cluster. The traffic model makes the decisions. */

import { parseRouteDomain } from '../../model/bigip/addresses.ts';
import { getRouteDomain } from '../../site/route-domain.ts';
import { isMarkedDown, type MemberState, provesPath } from '../../traffic/member-state.ts';
import type { NodePaths } from '../../traffic/paths.ts';
import type { Member, Pool, PoolState } from '../../traffic/pools.ts';
import { listDownNodes, type Traffic } from '../../traffic/traffic.ts';
import { groupBy } from '../../util/group-by.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckId } from '../check.ts';
import { suggestFixForDownMembers, suggestIgnoringPools } from './pool-advice.ts';
import { formatPools } from './pool-members.ts';

const CHECK_ID = 'bigip-pools';

/** Only these failures can cut off some pods of a node while other pods on it are up. */
const PER_POD_CAUSES: readonly CheckId[] = ['linux-packet-filter', 'bigip-arp', 'bigip-way-back'];

const OTHER_STATE_LABELS: readonly (readonly [MemberState, string])[] = [
  ['down', 'down'],
  ['disabled', 'disabled'],
  ['forced-offline', 'forced offline'],
  ['checking', 'being checked'],
  ['unmonitored', 'without a monitor'],
];

/** Reports the health of a BIG-IP's pools, including each pool and each node whose members are all down. */
export function checkPoolMonitors(traffic: Traffic, context: CheckContext): void {
  if (traffic.clusterPools.length === 0) {
    reportNoPools(traffic, context);
    return;
  }

  const downNodes = listDownNodes(traffic);
  reportDownNodes(downNodes, traffic, context);
  reportDownPools(downNodes, traffic, context);
  reportPoolsNotServingCluster(traffic, context);
  reportPoolsWithoutMonitorResults(traffic, context);
  reportUpMembers(traffic, context);
}

function reportNoPools(traffic: Traffic, { site, leases, results }: CheckContext): void {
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
  if (leases === null) results.skipWithoutLeases(CHECK_ID, bigipName);
  else results.skip(CHECK_ID, message, undefined, bigipName);
}

/** Reports the nodes whose pods are all down. If their pools are down as a whole, `reportDownPools` names the nodes instead. */
function reportDownNodes(
  downNodes: readonly NodePaths[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const { name: bigipName } = traffic.bigip;
  const downPools = new Set(listPoolNames(traffic, 'down'));
  const reportedNodes = downNodes.filter(({ evidence }) =>
    evidence.members.some(({ pool }) => !downPools.has(pool)),
  );

  const { results } = context;
  const findCause = ({ node }: NodePaths) => results.findPacketLossCause(bigipName, [node]);
  for (const [cause, nodes] of groupBy(reportedNodes, findCause)) {
    const members = nodes.flatMap(({ evidence }) => evidence.members);
    const nodeNames = nodes.map(({ node }) => node);
    const details = {
      message: `${bigipName} marks every pool member on ${truncatedList(nodeNames)} as down.`,
      subjects: [bigipName],
      advice: suggestFixForDownMembers(members, traffic, context).join('\n'),
    };
    // A single member that is down is only a warning, because the pod itself may be broken.
    if (members.length === 1 && !cause) results.warn(CHECK_ID, details);
    else
      results.fail(CHECK_ID, { ...details, traffic: { state: 'lost', nodes: nodeNames } }, cause);
  }
}

function reportDownPools(
  downNodes: readonly NodePaths[],
  traffic: Traffic,
  context: CheckContext,
): void {
  const { name: bigipName } = traffic.bigip;
  const downPools = traffic.clusterPools.filter(({ state }) => state === 'down');
  const findCause = (pool: Pool) => findCauseOfDownPool(pool, traffic, context);

  for (const [cause, pools] of groupBy(downPools, findCause)) {
    const poolNames = pools.map(({ path }) => path);
    const members = pools.flatMap(listDownMembers);
    const nodes = listNodeNames(members);
    const poolNodes = new Set(nodes);
    const silentNodes = downNodes.map(({ node }) => node).filter((node) => poolNodes.has(node));
    const nodeNote =
      silentNodes.length > 0 ? ` No pod on ${truncatedList(silentNodes)} is up in any pool.` : '';
    const advice = [
      ...suggestFixForDownMembers(members, traffic, context),
      suggestIgnoringPools(poolNames, context),
    ];
    const details = {
      message: `${bigipName} marks every member of ${formatPools(poolNames)} as down.${nodeNote}`,
      subjects: [bigipName],
      advice: advice.join('\n'),
    };
    context.results.fail(CHECK_ID, { ...details, traffic: { state: 'lost', nodes } }, cause);
  }
}

/**
 * Finds an earlier failed check that explains why all members of a pool are down. Earlier checks cover only the path to pods, so they never
 * explain a member with a node address.
 */
function findCauseOfDownPool(
  pool: Pool,
  traffic: Traffic,
  { results }: CheckContext,
): CheckId | undefined {
  const members = listDownMembers(pool);
  if (members.some(({ kind, node }) => kind === 'node' || node === null)) return undefined;

  const nodes = listNodeNames(members);
  const cause = results.findPacketLossCause(traffic.bigip.name, nodes);
  const isPathProven = nodes.some((node) => traffic.hasPodUpOn(node));
  return cause && isPathProven && !PER_POD_CAUSES.includes(cause) ? undefined : cause;
}

/**
 * Warns about pools that send no traffic to this cluster, because their pods are not ready, their members are disabled or forced offline, or only
 * members outside the cluster are up.
 */
function reportPoolsNotServingCluster(traffic: Traffic, context: CheckContext): void {
  const { name: bigipName } = traffic.bigip;
  const warn = (state: PoolState, describe: (pools: string) => string, advice: string) => {
    const pools = listPoolNames(traffic, state);
    if (pools.length === 0) return;
    context.results.warn(CHECK_ID, {
      message: describe(formatPools(pools)),
      subjects: [bigipName],
      advice: `${advice}\n${suggestIgnoringPools(pools, context)}`,
    });
  };

  warn(
    'not-ready',
    (pools) =>
      `${bigipName} marks every member of ${pools} as down, and Kubernetes reports that those pods are not ready.`,
    'Check the application: the events, logs and readiness probes of its pods.',
  );
  warn(
    'disabled',
    (pools) => `${bigipName}: every available member of ${pools} in this cluster is disabled.`,
    'These members serve no new clients. Enable them on the BIG-IP, or in the declaration that manages the pool.',
  );
  warn(
    'forced-offline',
    (pools) => `${bigipName}: every member of ${pools} in this cluster is forced offline.`,
    'These members get no new connections. Enable them on the BIG-IP, or in the declaration that manages the pool.',
  );
  warn(
    'served-elsewhere',
    (pools) =>
      `${bigipName} marks every member of ${pools} in this cluster as down. Only members outside the cluster serve clients.`,
    'Check that the members in this cluster respond on the monitored port.',
  );
}

function reportPoolsWithoutMonitorResults(traffic: Traffic, { results }: CheckContext): void {
  const { name: bigipName } = traffic.bigip;
  const checkingPools = listPoolNames(traffic, 'checking');
  if (checkingPools.length > 0) {
    const message = `${bigipName}: the health monitors of ${formatPools(checkingPools)} have no result yet`;
    results.reportInconclusive(CHECK_ID, message, bigipName);
  }

  const unmonitoredPools = listPoolNames(traffic, 'unmonitored');
  if (unmonitoredPools.length > 0) {
    const message = `${bigipName}: no health monitors for members of ${formatPools(unmonitoredPools)}`;
    results.skip(CHECK_ID, message, undefined, bigipName);
  }
}

/** Records a pass that counts the members in each state. The members that are up verify the traffic to their nodes. */
function reportUpMembers(traffic: Traffic, { results }: CheckContext): void {
  const { name: bigipName } = traffic.bigip;
  const members = traffic.clusterMembers;
  const membersByState = groupBy(members, ({ state }) => state);
  const upMembers = members.filter(provesPath);
  if (upMembers.length === 0) return;

  const otherCounts = OTHER_STATE_LABELS.flatMap(([state, label]) => {
    const count = membersByState.get(state)?.length;
    return count === undefined ? [] : [`, ${count} ${label}`];
  });
  const total = `${pluralize(members.length, 'member')} in ${pluralize(traffic.clusterPools.length, 'pool')}`;
  // If any pool uses pod addresses, only pods can verify the path. A node port that responds does not.
  const usesPods = members.some(({ kind, state }) => kind === 'pod' && state !== 'forced-offline');
  const provingMembers = usesPods ? upMembers.filter(({ kind }) => kind === 'pod') : upMembers;
  const evidence = { state: 'verified', nodes: listNodeNames(provingMembers) } as const;
  results.add(CHECK_ID, 'pass', {
    message: `${bigipName} has ${total}: ${membersByState.get('up')?.length ?? 0} up${otherCounts.join('')}${describeDownNodePorts(traffic)}${describeIgnoredPools(traffic)}`,
    subjects: [bigipName],
    traffic: provingMembers.length > 0 ? evidence : undefined,
  });
}

/** Names the nodes on which a working pool's node port is down. That is normal with `externalTrafficPolicy: Local`, which `doctor` does not read. */
function describeDownNodePorts({ clusterPools }: Traffic): string {
  const members = clusterPools
    .filter(({ state }) => state === 'up')
    .flatMap(listDownMembers)
    .filter(({ kind, endpoint }) => kind === 'node' && endpoint === 'unknown');
  if (members.length === 0) return '';
  return `. Node ports are down on ${truncatedList(listNodeNames(members))}. Unless the Service has externalTrafficPolicy: Local, check kube-proxy and packet forwarding there`;
}

function describeIgnoredPools({ pools }: Traffic): string {
  const ignoredPools = pools.filter(({ isIgnored }) => isIgnored).map(({ path }) => path);
  return ignoredPools.length === 0 ? '' : `. The site file ignores ${formatPools(ignoredPools)}`;
}

function listPoolNames({ clusterPools }: Traffic, state: PoolState): string[] {
  return clusterPools.filter((pool) => pool.state === state).map(({ path }) => path);
}

function listDownMembers({ clusterMembers }: Pool): Member[] {
  return clusterMembers.filter(isMarkedDown);
}

function listNodeNames(members: readonly Member[]): string[] {
  return [...new Set(members.flatMap(({ node }) => node ?? []))];
}
