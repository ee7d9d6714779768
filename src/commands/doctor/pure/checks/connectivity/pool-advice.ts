/** Builds the advice for pool members that are down although no other check has found a cause. */

import { type Advice, joinAdvice } from '../../../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../../../core/model/bigip/addresses.ts';
import type { DownReason } from '../../../../../core/model/state.ts';
import { parseHttpStatus } from '../../../../../core/traffic/http-status.ts';
import { formatMemberKey, isMarkedUp } from '../../../../../core/traffic/member-state.ts';
import {
  hasUnusedNodePort,
  hasWrongPort,
} from '../../../../../core/traffic/pools/member-service.ts';
import type { Member, Pool } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import { adviseOnSilence } from '../../causes/silence-advice.ts';
import { collectClosedNodePorts, describeDownMembers } from '../../causes/silent-targets.ts';
import type { CheckContext } from '../../check-context.ts';
import { formatObjectCommand } from '../../fixes/kubectl-command.ts';
import { describeSendDefects, suggestMonitorRequests } from '../../fixes/test-member.ts';
import { suspectDockerDefaultNetwork } from '../routes/pods-outside-network.ts';
import { describeMissingPodNodes, describeUnusedNodePorts } from './node-members.ts';
import { adviseOnOutdatedPools } from './outdated-pools.ts';
import { WRONG_PORT_ADVICE } from './pool-members.ts';

/** This reason only repeats that the member is down. */
const GENERIC_REASON = 'Pool member has been marked down by a monitor';

/** Returns one paragraph for each possible reason why the members are down. */
export function suggestFixForDownMembers(
  members: readonly Member[],
  traffic: Traffic,
  context: CheckContext,
): Advice {
  const answeringMembers = selectMembersExplainedByStatus(members, traffic);
  const otherMembers = members.filter((member) => !answeringMembers.has(member));
  const membersByStatus = groupBy([...answeringMembers], (member) =>
    traffic.findHttpStatus(member),
  );

  const paragraphs = [...membersByStatus].flatMap(([status, group]) =>
    status === null
      ? []
      : [adviseOnHttpStatus(status, group, traffic), ...suggestRepeatingRequest(group, traffic)],
  );
  if (paragraphs.length > 0 && otherMembers.length > 0)
    paragraphs.push(
      `These members may be down for another reason: ${formatAddresses(otherMembers)}.`,
    );
  return joinAdvice([...paragraphs, ...adviseOnOtherReasons(otherMembers, traffic, context)], '\n');
}

/** An outdated or wrong member needs its own fix, whatever it answers. */
function selectMembersExplainedByStatus(
  members: readonly Member[],
  traffic: Traffic,
): ReadonlySet<Member> {
  const membersByPool = groupBy(
    members.filter((member) => traffic.findHttpStatus(member) !== null),
    ({ pool }) => pool,
  );
  const isCurrent = (member: Member, pool: Pool) =>
    !['stale', 'not-ready'].includes(member.endpoint) && !hasWrongPort(member, pool, traffic);
  return new Set(
    traffic.clusterPools
      .filter(
        (pool) =>
          membersByPool.has(pool.path) && describeMissingPodNodes([pool], traffic).length === 0,
      )
      .flatMap(
        (pool) => membersByPool.get(pool.path)?.filter((member) => isCurrent(member, pool)) ?? [],
      ),
  );
}

/** A monitor can have a destination of its own, so the advice does not claim that the members themselves answer. */
function adviseOnHttpStatus(status: number, members: readonly Member[], traffic: Traffic): string {
  if (status < 400)
    return `The monitor of ${formatAddresses(members)} reports HTTP status ${status}. Check that the monitor's receive string matches the response. If it does, the status is from an earlier check, and the members may have stopped answering.`;

  const observation = `The monitor of ${formatAddresses(members)} gets HTTP status ${status}, so the monitored address and port answer.`;
  if (status >= 500) {
    const service = listPoolsOf(members, traffic)[0]?.service?.name;
    const ending = service ? `:${formatObjectCommand('logs', 'service', service)}` : '.';
    return `${observation} The application reports an error. Check the services that it depends on, and its logs${ending}`;
  }

  const monitors = members.flatMap((member) => traffic.listMonitors(member));
  const defects = status === 400 ? describeSendDefects(monitors) : null;
  return defects === null
    ? `${observation} The application rejects the monitor's request. Check the monitor's send string for a wrong path or a missing Host header.`
    : `${observation} ${defects}`;
}

function suggestRepeatingRequest([member]: readonly Member[], traffic: Traffic): Advice[] {
  const isRequestKnown = member && traffic.listMonitors(member).some(({ request }) => request);
  return isRequestKnown ? suggestMonitorRequests(member, traffic) : [];
}

function adviseOnOtherReasons(
  members: readonly Member[],
  traffic: Traffic,
  context: CheckContext,
): Advice[] {
  const reasons = findDownReasons(members, traffic);
  const nodeMonitorReasons = reasons.filter(({ cause }) => cause === 'node-monitor');
  const downAddresses = new Set(nodeMonitorReasons.map(({ address }) => address));
  const otherMembers = members.filter(({ address }) => !downAddresses.has(address));
  const monitorReason = reasons.find(
    ({ cause, text }) => cause === 'member-monitor' && !text.startsWith(GENERIC_REASON),
  );

  return [
    ...adviseOnNodeMonitor(nodeMonitorReasons),
    ...(monitorReason ? [quoteReason(monitorReason)] : []),
    ...(otherMembers.length > 0 ? adviseOnFailedMonitors(otherMembers, traffic, context) : []),
  ];
}

function quoteReason({ text }: DownReason): string {
  const caveat = parseHttpStatus(text) === null ? '' : '. The status may be from an earlier check.';
  return `The BIG-IP gives this reason: "${text}"${caveat}`;
}

function adviseOnNodeMonitor(reasons: readonly DownReason[]): string[] {
  const [example] = reasons;
  if (example === undefined) return [];
  return [
    `The monitor of the LTM node, and not the pool's own monitor, marks ${formatAddresses(reasons)} as down: "${example.text}". A node monitor usually pings the address, which hosts and network policies may drop. Allow the pings, or remove the node monitor. To see the default one, run:`,
    '  tmsh list ltm default-node-monitor',
  ];
}

function adviseOnFailedMonitors(
  members: readonly Member[],
  traffic: Traffic,
  context: CheckContext,
): Advice[] {
  const poolByPath = new Map(listPoolsOf(members, traffic).map((pool) => [pool.path, pool]));
  const usesWrongPort = (member: Member) => {
    const pool = poolByPath.get(member.pool);
    return pool !== undefined && member.endpoint !== 'stale' && hasWrongPort(member, pool, traffic);
  };
  const wrongPort = members.filter(usesWrongPort);
  const otherMembers = members.filter((member) => !usesWrongPort(member));
  const podMembers = otherMembers.filter(({ kind }) => kind === 'pod');
  const nodeMembers = otherMembers.filter(({ kind }) => kind === 'node');
  const loadBalancerMembers = otherMembers.filter(({ kind }) => kind === 'load-balancer');
  const outsideMembers = otherMembers.filter(({ kind }) => kind === 'foreign');
  const selectMembers = (...states: readonly Member['endpoint'][]) =>
    podMembers.filter(({ endpoint }) => states.includes(endpoint));
  const stale = selectMembers('stale');
  const notReady = selectMembers('not-ready');
  const unexplained = selectMembers('ready', 'unknown');

  const unexplainedIPs = unexplained.map(({ address }) => stripRouteDomainAndMask(address));
  const paragraphs: Advice[] = suspectDockerDefaultNetwork(unexplainedIPs, context);
  if (stale.length > 0) {
    paragraphs.push(`These pool members are not pods of any Service: ${formatAddresses(stale)}.`);
  }
  if (notReady.length > 0) {
    paragraphs.push(`The pods of these members are not ready: ${formatAddresses(notReady)}.`);
  }
  // If every pod is unready, this advice is requested only when the Service has other, ready pods. CIS should have added those.
  if (stale.length > 0 || notReady.length === members.length) {
    paragraphs.push(adviseOnOutdatedPools([...poolByPath.values()], traffic, context));
  }
  if (wrongPort.length > 0) paragraphs.push(adviseOnWrongPorts(wrongPort, traffic));
  paragraphs.push(...adviseOnSilentMembers(unexplained, traffic));
  if (outsideMembers.length > 0) {
    paragraphs.push(
      `These members are outside the cluster: ${formatAddresses(outsideMembers)}. Check the servers, and the network between them and the BIG-IP.`,
    );
  }
  if (loadBalancerMembers.length > 0) {
    paragraphs.push(
      `Nothing answers the monitor at these load balancer addresses: ${formatAddresses(loadBalancerMembers)}. Check that the cluster's load balancer, such as MetalLB, announces them to the BIG-IP's network, and that the members use a port of the Service.`,
    );
  }
  return [...paragraphs, ...adviseOnNodeMembers(nodeMembers, traffic, context)];
}

function adviseOnNodeMembers(
  members: readonly Member[],
  traffic: Traffic,
  { applications }: CheckContext,
): Advice[] {
  if (members.length === 0) return [];
  const missingNodes = describeMissingPodNodes(listPoolsOf(members, traffic), traffic);
  const withoutService = members.filter((member) => hasUnusedNodePort(member, traffic));
  const closedPorts = collectClosedNodePorts(applications.get(traffic.bigip.name) ?? [], traffic);

  const {
    closed = [],
    unready = [],
    onLostNode = [],
    silent = [],
  } = Object.fromEntries(
    groupBy(members, (member) => {
      if (hasUnusedNodePort(member, traffic)) return 'unused';
      if (traffic.cluster.isNodeReady(member.node ?? '') === false) return 'onLostNode';
      if (member.endpoint === 'not-ready') return 'unready';
      return closedPorts.has(formatMemberKey(member)) ? 'closed' : 'silent';
    }),
  );
  const describe = (group: readonly Member[], text: string) =>
    group.length > 0 ? [`${text}: ${formatAddresses(group)}.`] : [];
  const isLocal = ({ service }: Pool) =>
    traffic.cluster.getServiceDirectory().get(service?.name ?? '')?.isTrafficPolicyLocal;
  const closure = listPoolsOf(closed, traffic).some(isLocal)
    ? 'With externalTrafficPolicy: Local, the node port is closed on the nodes without a ready pod'
    : 'The node port is closed on these nodes, because the Service has no ready pod';
  return [
    ...(missingNodes.length > 0 ? missingNodes : describe(closed, closure)),
    ...describeUnusedNodePorts(withoutService),
    ...describe(onLostNode, 'The nodes of these members are NotReady'),
    ...describe(unready, 'The pods of these members are not ready'),
    ...adviseOnSilentMembers(silent, traffic),
  ];
}

/** Compares the port of the members with the port of the Service after which their pool is named. */
export function adviseOnWrongPorts(members: readonly Member[], traffic: Traffic): string {
  const directory = traffic.cluster.getServiceDirectory();
  for (const { path, service } of listPoolsOf(members, traffic)) {
    const member = members.find(({ pool }) => pool === path);
    const [servicePort] = service ? directory.listPortsNamedByPool(path, service) : [];
    const isNodePort = member?.kind === 'node' && member.endpoint === 'unknown';
    const expectedPort = isNodePort ? servicePort?.nodePort : servicePort?.targetPort;
    if (typeof expectedPort !== 'number' || expectedPort === member?.port) continue;

    return `Pool ${path} has members with port ${member?.port}, but the ${isNodePort ? 'nodePort' : 'targetPort'} for port ${servicePort?.port} of ${service?.name} is ${expectedPort}. Check the port in the resource that declares the pool. If it is correct, look for errors in the log of CIS.`;
  }
  return `These pool members use a port that no Service targets: ${formatAddresses(members)}. ${WRONG_PORT_ADVICE}`;
}

function findDownReasons(members: readonly Member[], { options }: Traffic): readonly DownReason[] {
  const keys = new Set(members.map(formatMemberKey));
  return options.pings?.downReasons?.filter((reason) => keys.has(formatMemberKey(reason))) ?? [];
}

function adviseOnSilentMembers(members: readonly Member[], traffic: Traffic): Advice[] {
  if (members.length === 0) return [];
  const pools = listPoolsOf(members, traffic);
  const targets = describeDownMembers(members, pools, traffic);
  const servingPool = pools.find((pool) => pool.clusterMembers.some(isMarkedUp));
  return [adviseOnSilence({ traffic, targets, servingPool })];
}

function listPoolsOf(members: readonly Member[], { clusterPools }: Traffic): Pool[] {
  const paths = new Set(members.map(({ pool }) => pool));
  return clusterPools.filter(({ path }) => paths.has(path));
}

function formatAddresses(members: readonly Pick<Member, 'address'>[]): string {
  return truncatedList([...new Set(members.map(({ address }) => address))]);
}
