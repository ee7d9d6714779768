/** Selects the addresses that a BIG-IP pings in each round. */

import { stripRouteDomainAndMask } from '../../../../core/model/bigip/addresses.ts';
import type { BigipPingResults } from '../../../../core/model/state.ts';
import { type Application, evaluateApplications } from '../../../../core/traffic/applications.ts';
import {
  formatMemberKey,
  isMarkedDown,
  isSelectable,
  isUntested,
} from '../../../../core/traffic/member-state.ts';
import type { MemberService } from '../../../../core/traffic/pools/member-service.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { collectClosedNodePorts, findPingAnswer } from '../causes/silent-targets.ts';
import { MAX_PODS_PER_NODE, type ProbeTarget } from './probe-targets.ts';

/**
 * Selects the addresses for a BIG-IP's first round of pings. A node with a healthy pool member needs no ping, unless the BIG-IP seems to
 * have no route to that member. Other nodes are pinged at the first of these that exists: one pod that Kubernetes lists, several possible
 * pod IPs, the flannel interface.
 */
export function selectInitialPings(targets: readonly ProbeTarget[]): readonly string[] {
  const unverifiedTargets = targets.filter(({ evidence }) => evidence.monitor !== 'up');
  const doubtedIPs = targets.flatMap(({ doubtedMember }) => doubtedMember?.ip ?? []);
  const unverifiedIPs = unverifiedTargets.flatMap(({ pods, arePodsConfirmed, flannelDeviceIP }) => {
    const podIPs = pods.slice(0, arePodsConfirmed ? 1 : MAX_PODS_PER_NODE).map(({ ip }) => ip);
    return podIPs.length > 0 ? podIPs : (flannelDeviceIP ?? []);
  });
  const staleIPs = targets.flatMap(({ staleMemberIP }) => staleMemberIP ?? []);
  return [...new Set([...doubtedIPs, ...unverifiedIPs, ...staleIPs])];
}

/** Limits how many nodes, and how many Services, the second round of pings covers. */
const MAX_FOLLOW_UPS = 5;

/**
 * Selects the addresses for a second round of pings, which narrows down why pods did not reply: the
 * affected nodes, their other pods, and pods of the same Services on healthy nodes for comparison.
 *
 * @param targets must include the evidence of the first round
 */
export function selectFollowUpPings(
  targets: readonly ProbeTarget[],
  { answers }: BigipPingResults,
): readonly string[] {
  const unresponsive = targets.filter(({ evidence }) => evidence.unansweredPing !== null);
  const affectedNodeIPs = unresponsive
    .slice(0, MAX_FOLLOW_UPS)
    .flatMap(({ flannelDeviceIP, nextHop, pods }) => [
      flannelDeviceIP,
      nextHop,
      ...pods.map(({ ip }) => ip),
    ])
    .filter((ip) => ip !== null);

  const silentPods = unresponsive.flatMap(({ pods, doubtedMember }) => doubtedMember ?? pods);
  const services = new Set(silentPods.map(({ service }) => service));
  const healthyPods = targets
    .filter(({ evidence }) => evidence.monitor === 'up' && evidence.unansweredPing === null)
    .flatMap(({ pods, members }) => [...pods, ...members]);
  const similarPods = healthyPods.filter(({ service }) => services.has(service));
  // Without a similar pod, a reply from any other pod casts doubt on the HTTP status of a member that is down.
  const hasDownMembers = unresponsive.some(({ evidence }) => evidence.monitor === 'down');
  const comparisonPods = similarPods.length === 0 && hasDownMembers ? healthyPods : similarPods;
  const comparisonIPByService = new Map(comparisonPods.map(({ service, ip }) => [service, ip]));
  const comparisonIPs = [...comparisonIPByService.values()].slice(0, MAX_FOLLOW_UPS);

  const addresses = new Set([...affectedNodeIPs, ...comparisonIPs]);
  return [...addresses].filter((ip) => answers[ip] === undefined);
}

const MAX_NOT_READY_NODES = 20;
const MAX_COMPARISON_NODES = 3;

/**
 * Selects the addresses of NotReady nodes that still get clients, because no monitor removes them from their pools. Some Ready nodes of
 * the same pools are added, to show whether nodes reply to pings at all.
 */
export function selectNodePings({ clusterMembers, cluster }: Traffic): readonly string[] {
  const listNodeMembers = (isReady: boolean) =>
    clusterMembers.filter(
      ({ kind, node }) => kind === 'node' && node !== null && cluster.isNodeReady(node) === isReady,
    );
  const listIPs = (members: readonly Member[]) => [
    ...new Set(members.map(({ address }) => toCanonicalIP(address))),
  ];

  const suspects = listNodeMembers(false).filter(
    (member) => isUntested(member) && isSelectable(member),
  );
  const affectedPools = new Set(suspects.map(({ pool }) => pool));
  const neighbours = listNodeMembers(true).filter(({ pool }) => affectedPools.has(pool));
  return [
    ...listIPs(suspects).slice(0, MAX_NOT_READY_NODES),
    ...listIPs(neighbours).slice(0, MAX_COMPARISON_NODES),
  ];
}

const MAX_FAILING_POOLS = 20;

/**
 * Selects one member of each pool that fails its monitor for an unknown reason, unless such a member has been pinged. Pools that lose
 * traffic come first.
 *
 * @param traffic must include the results of the earlier rounds
 */
export function selectDownMemberPings(traffic: Traffic): readonly string[] {
  if (!traffic.clusterMembers.some(isMarkedDown)) return [];

  const applications = evaluateApplications(traffic);
  const closedPorts = collectClosedNodePorts(applications, traffic);
  const isUnexplained = ({ member, problem }: MemberService, { loss }: Application) =>
    (member.kind === 'pod' || member.kind === 'node') &&
    isMarkedDown(member) &&
    traffic.findHttpStatus(member) === null &&
    (problem === 'closed-node-port'
      ? loss !== null && !closedPorts.has(formatMemberKey(member))
      : problem === 'monitor-down' || problem === 'node-silent');

  const selectedIPs = new Set<string>();
  const isPinged = (ip: string) => selectedIPs.has(ip) || findPingAnswer(ip, traffic) !== undefined;
  const losingFirst = applications.toSorted((a, b) => Number(!a.loss) - Number(!b.loss));
  for (const application of losingFirst) {
    const ips = application.members
      .filter((service) => isUnexplained(service, application))
      .map(({ member }) => stripRouteDomainAndMask(member.address));
    if (ips[0] !== undefined && !ips.some(isPinged)) selectedIPs.add(ips[0]);
  }
  return [...selectedIPs].slice(0, MAX_FAILING_POOLS);
}
