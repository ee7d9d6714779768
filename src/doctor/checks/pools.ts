/** Reports what a BIG-IP's health monitors say about this cluster. `pool-health.ts` makes the decisions. */
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import { parseRouteDomain, toPlainAddress } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { parseAddress } from '../../net/address.ts';
import { getRouteDomain, resolveDeviceNames } from '../../site/route-domain.ts';
import type { RoutedBigIp, Site } from '../../site/site.ts';
import { findPublicIpVlan } from '../../traffic/connected-networks.ts';
import { ForwardingTable } from '../../traffic/forwarding-table.ts';
import { listOwnedRoutes } from '../../traffic/site-objects.ts';
import { groupBy } from '../../util/group-by.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckId } from '../check.ts';
import {
  type ClusterHealth,
  type EvaluatedMember,
  evaluatePoolHealth,
  listDownNodes,
  type MemberState,
  type NodeHealth,
  type PoolHealth,
  type PoolState,
} from '../pool-health.ts';
import { suggestFixForDownMembers, suggestIgnoringPools } from './pool-advice.ts';
import { formatPools } from './pool-members.ts';

const CHECK_ID = 'bigip-pools';

/** Only these failures can cut off some pods of a node while other pods on it are up. */
const PER_POD_CAUSES: readonly CheckId[] = ['linux-packet-filter', 'bigip-arp', 'bigip-way-back'];

const OTHER_STATE_LABELS: readonly (readonly [MemberState, string])[] = [
  ['down', 'down'],
  ['forced-offline', 'forced offline'],
  ['checking', 'being checked'],
  ['unmonitored', 'without a monitor'],
];

/** Reports the health of a BIG-IP's pools, including each pool and each node whose members are all down. */
export function checkPoolMonitors(
  bigipName: string,
  device: DeviceState,
  context: CheckContext,
): void {
  const { site, observed, leases } = context;
  const health = evaluatePoolHealth(bigipName, site, observed, leases ?? []);
  if (health.pools.length === 0) {
    reportNoPools(bigipName, device, health, context);
    return;
  }

  const downNodes = listDownNodes(health, site);
  reportDownNodes(bigipName, downNodes, health, context);
  reportDownPools(bigipName, downNodes, health, context);
  reportPoolsNotServingCluster(bigipName, health, context);
  reportPoolsWithoutMonitorResults(bigipName, health, context);
  reportUpMembers(bigipName, health, context);
}

function reportNoPools(
  bigipName: string,
  device: DeviceState,
  health: ClusterHealth,
  { site, leases, results }: CheckContext,
): void {
  const findLease = createLeaseLookupByAddress(filterPodLeases(leases ?? [], site));
  const routeDomain = getRouteDomain(site, bigipName);
  const hasPodIPsInOtherDomain = device.members.some(
    ({ address }) => parseRouteDomain(address) !== routeDomain && findLease(address) !== undefined,
  );
  const scopeNote = hasPodIPsInOtherDomain
    ? ` in route domain ${routeDomain}. Pool members in other route domains are ignored`
    : '';
  const message = `${bigipName}: no health monitors for pods${scopeNote}${describeIgnoredPools(health)}`;
  if (leases === null) results.skipWithoutLeases(CHECK_ID, bigipName);
  else results.skip(CHECK_ID, message, undefined, bigipName);
}

/** Reports the nodes whose pods are all down. If their pools are down as a whole, `reportDownPools` names the nodes instead. */
function reportDownNodes(
  bigipName: string,
  downNodes: readonly NodeHealth[],
  health: ClusterHealth,
  context: CheckContext,
): void {
  const downPools = new Set(listPoolNames(health, 'down'));
  const reportedNodes = downNodes.filter(({ members }) =>
    members.some(({ pool }) => !downPools.has(pool)),
  );

  const { results } = context;
  const findCause = ({ node }: NodeHealth) => results.findPacketLossCause(bigipName, [node]);
  for (const [cause, nodes] of groupBy(reportedNodes, findCause)) {
    const members = nodes.flatMap((node) => node.members);
    const nodeNames = nodes.map(({ node }) => node);
    const details = {
      message: `${bigipName} marks every pool member on ${truncatedList(nodeNames)} as down.`,
      subjects: [bigipName],
      advice: suggestFixForDownMembers(bigipName, members, health, context).join('\n'),
    };
    // A single member that is down is only a warning, because the pod itself may be broken.
    if (members.length === 1 && !cause) results.warn(CHECK_ID, details);
    else
      results.fail(CHECK_ID, { ...details, traffic: { state: 'lost', nodes: nodeNames } }, cause);
  }
}

function reportDownPools(
  bigipName: string,
  downNodes: readonly NodeHealth[],
  health: ClusterHealth,
  context: CheckContext,
): void {
  const downPools = health.pools.filter(({ state }) => state === 'down');
  const upNodes = new Set(
    health.nodes.filter(({ state }) => state === 'up').map(({ node }) => node),
  );
  const findCause = (pool: PoolHealth) => findCauseOfDownPool(bigipName, pool, upNodes, context);

  for (const [cause, pools] of groupBy(downPools, findCause)) {
    const poolNames = pools.map(({ pool }) => pool);
    const members = pools.flatMap(listDownMembers);
    const nodes = listNodeNames(members);
    const poolNodes = new Set(nodes);
    const silentNodes = downNodes.map(({ node }) => node).filter((node) => poolNodes.has(node));
    const nodeNote =
      silentNodes.length > 0 ? ` No pod on ${truncatedList(silentNodes)} is up in any pool.` : '';
    const advice = [
      ...suggestFixForDownMembers(bigipName, members, health, context),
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
  bigipName: string,
  pool: PoolHealth,
  upNodes: ReadonlySet<string>,
  { results }: CheckContext,
): CheckId | undefined {
  const members = listDownMembers(pool);
  if (members.some(({ kind, node }) => kind === 'node' || node === null)) return undefined;

  const nodes = listNodeNames(members);
  const cause = results.findPacketLossCause(bigipName, nodes);
  const isPathProven = nodes.some((node) => upNodes.has(node));
  return cause && isPathProven && !PER_POD_CAUSES.includes(cause) ? undefined : cause;
}

/**
 * Warns about pools that send no traffic to this cluster, because their pods are not ready, their members are forced offline, or only
 * members outside the cluster are up.
 */
function reportPoolsNotServingCluster(
  bigipName: string,
  health: ClusterHealth,
  context: CheckContext,
): void {
  const warn = (state: PoolState, describe: (pools: string) => string, advice: string) => {
    const pools = listPoolNames(health, state);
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

function reportPoolsWithoutMonitorResults(
  bigipName: string,
  health: ClusterHealth,
  { results }: CheckContext,
): void {
  const checkingPools = listPoolNames(health, 'checking');
  if (checkingPools.length > 0) {
    const message = `${bigipName}: the health monitors of ${formatPools(checkingPools)} have no result yet`;
    results.reportInconclusive(CHECK_ID, message, bigipName);
  }

  const unmonitoredPools = listPoolNames(health, 'unmonitored');
  if (unmonitoredPools.length > 0) {
    const message = `${bigipName}: no health monitors for members of ${formatPools(unmonitoredPools)}`;
    results.skip(CHECK_ID, message, undefined, bigipName);
  }
}

/** Records a pass that counts the members in each state. The members that are up verify the traffic to their nodes. */
function reportUpMembers(
  bigipName: string,
  health: ClusterHealth,
  { results }: CheckContext,
): void {
  const members = health.pools.flatMap((pool) => pool.members);
  const membersByState = groupBy(members, ({ state }) => state);
  const upMembers = membersByState.get('up');
  if (upMembers === undefined) return;

  const otherCounts = OTHER_STATE_LABELS.flatMap(([state, label]) => {
    const count = membersByState.get(state)?.length;
    return count === undefined ? [] : [`, ${count} ${label}`];
  });
  const total = `${pluralize(members.length, 'member')} in ${pluralize(health.pools.length, 'pool')}`;
  // If any pool uses pod addresses, only pods can verify the path. A node port that responds does not.
  const usesPods = members.some(({ kind, state }) => kind === 'pod' && state !== 'forced-offline');
  const provingMembers = usesPods ? upMembers.filter(({ kind }) => kind === 'pod') : upMembers;
  const traffic = { state: 'verified', nodes: listNodeNames(provingMembers) } as const;
  results.add(CHECK_ID, 'pass', {
    message: `${bigipName} has ${total}: ${upMembers.length} up${otherCounts.join('')}${describeDownNodePorts(health)}${describeIgnoredPools(health)}`,
    subjects: [bigipName],
    traffic: provingMembers.length > 0 ? traffic : undefined,
  });
}

/** Names the nodes on which a working pool's node port is down. That is normal with `externalTrafficPolicy: Local`, which `doctor` does not read. */
function describeDownNodePorts({ pools }: ClusterHealth): string {
  const members = pools
    .filter(({ state }) => state === 'up')
    .flatMap(listDownMembers)
    .filter(({ kind, endpoint }) => kind === 'node' && endpoint === 'unknown');
  if (members.length === 0) return '';
  return `. Node ports are down on ${truncatedList(listNodeNames(members))}. Unless the Service has externalTrafficPolicy: Local, check kube-proxy and packet forwarding there`;
}

function describeIgnoredPools({ ignoredPools }: ClusterHealth): string {
  return ignoredPools.length === 0 ? '' : `. The site file ignores ${formatPools(ignoredPools)}`;
}

function listPoolNames({ pools }: ClusterHealth, state: PoolState): string[] {
  return pools.filter((pool) => pool.state === state).map(({ pool }) => pool);
}

function listDownMembers({ members }: PoolHealth): EvaluatedMember[] {
  return members.filter(({ state }) => state === 'down');
}

function listNodeNames(members: readonly EvaluatedMember[]): string[] {
  return [...new Set(members.flatMap(({ node }) => node ?? []))];
}

/** Lists the VLANs through which a BIG-IP in static-routes mode reaches nodes. The VLAN of the self IP in the site file comes first. */
export function listNodeFacingVlans(
  bigip: RoutedBigIp,
  device: DeviceState,
  site: Site,
): readonly string[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const table = new ForwardingTable(device, routeDomain);
  const routes = listOwnedRoutes(device, site).filter(
    ({ network }) => parseRouteDomain(network) === routeDomain,
  );
  const gateways = new Set(routes.map(({ gateway }) => toPlainAddress(gateway ?? '')));
  const gatewayVlans = [...gateways].flatMap((gateway) => {
    const address = parseAddress(gateway);
    const entry = address && table.lookup(address);
    return entry?.kind === 'self-ip' ? entry.object.vlan : [];
  });

  const vlans = new Set([findPublicIpVlan(bigip, device) ?? [], gatewayVlans].flat());
  // Routes through the tunnel are leftovers from VXLAN mode, and the tunnel is not a VLAN.
  return [...vlans].filter((vlan) => vlan !== device.tunnel?.path);
}
