// Docker accepts only the connections that its containers start. If the policy of FORWARD or a final REJECT blocks all others, a pod's
// pings succeed while clients cannot connect, so this file evaluates the rules themselves.

import { ipv4Subnet } from '../../../../core/flannel/lease.ts';
import { isVxlan } from '../../../../core/flannel/network-config.ts';
import type { DropRule } from '../../../../core/model/host.ts';
import type { ForwardingTable } from '../../../../core/model/iptables.ts';
import type { HostNode } from '../../../../core/plan/host/host-node.ts';
import { hasOnlyStaticRoutes } from '../../../../core/site/site.ts';
import { hasAnsweredMonitor } from '../../../../core/traffic/member-state.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { CheckContext } from '../check-context.ts';
import { DOCKER_BRIDGE, listPodBridges } from '../checks/host/pod-bridge.ts';
import { type FirstPacket, listPossibleOutcomes } from './iptables-outcomes.ts';
import { isLocalPod } from './local-pod.ts';

type ForwardingContext = Pick<CheckContext, 'site' | 'trafficByBigip' | 'pings'>;

/** Finds the rule or policy that keeps a BIG-IP from connecting to the pods on Docker's bridge. */
export function findRuleBlockingPods(
  node: HostNode,
  context: ForwardingContext,
): DropRule | undefined {
  const { host, config, deviceName, lease } = node;
  const { site } = context;
  const subnet = ipv4Subnet(lease);
  if (!subnet || !config.ipv4 || !isVxlan(config) || hasOnlyStaticRoutes(site)) return undefined;

  const bridges = listPodBridges(host, subnet);
  const arePodsOnDockerBridge = bridges.length === 1 && bridges[0]?.name === DOCKER_BRIDGE;
  if (!arePodsOnDockerBridge) return undefined;

  const flow = {
    source: config.ipv4.network,
    destination: subnet,
    inInterface: deviceName,
    outInterface: DOCKER_BRIDGE,
  };
  const findDrop = (protocol: FirstPacket['protocol']) =>
    host.forwardingTables?.flatMap(
      (table) => findCertainDrop(table, { ...flow, protocol }) ?? [],
    )[0];
  if (findDrop('not-icmp') === undefined) return undefined;

  // firewalld and ufw forward pings, but no connections. A reply contradicts only rules that would drop the ping too.
  const doPingsCount = findDrop('icmp') !== undefined;
  if (doesBigipReachLocalPod(node, doPingsCount, context)) return undefined;

  // Some firewalls reject TCP before all other protocols, and the fix must precede that rule.
  return findDrop('tcp');
}

/** Returns the last rule or policy that a packet can reach in FORWARD, if nothing can accept the packet. */
function findCertainDrop(table: ForwardingTable, packet: FirstPacket): DropRule | null {
  if (table.builtInChain !== 'FORWARD') return null;

  const outcomes = listPossibleOutcomes(table, packet);
  const lastOutcome = outcomes.at(-1);
  const isDropped = outcomes.every(({ target }) => target === 'DROP' || target === 'REJECT');
  if (!isDropped || lastOutcome === undefined) return null;

  const { chain, number, target } = lastOutcome;
  const rule =
    number === null ? `-P ${chain} ${target}` : `${target} in rule ${number} of ${chain}`;
  return { tool: table.tool, table: 'filter', chain, number, rule, packets: 0 };
}

function doesBigipReachLocalPod(
  node: HostNode,
  doPingsCount: boolean,
  { trafficByBigip, pings }: ForwardingContext,
): boolean {
  const respondingIPs = [...pings.values()].flatMap(({ answers, activeMembers = [] }) => [
    ...Object.keys(answers).filter((ip) => doPingsCount && answers[ip]),
    ...activeMembers,
  ]);
  const nodeName = node.lease?.name ?? '';
  const hasMonitorReply = (traffic: Traffic) =>
    doPingsCount
      ? traffic.hasRespondingPodOn(nodeName)
      : traffic.nodes
          .get(nodeName)
          ?.members.some((member) => hasAnsweredMonitor(member) && member.monitorKind !== 'icmp');
  return (
    respondingIPs.some((ip) => isLocalPod(ip, node)) ||
    trafficByBigip.values().some(hasMonitorReply)
  );
}
