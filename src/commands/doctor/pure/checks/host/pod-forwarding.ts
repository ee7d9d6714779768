// Checks that the local node's firewall forwards new connections from the BIG-IPs to its pods. A drop that a BIG-IP's ping has shown is a
// failure. A drop that only the rules predict is a warning.

import { stripRouteDomainAndMask } from '../../../../../core/model/bigip/addresses.ts';
import type { DropRule } from '../../../../../core/model/host.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { routedBigips, type Site, vxlanBigips } from '../../../../../core/site/site.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { formatSubnet } from '../../../../../util/net/address.ts';
import { findRuleBlockingPods } from '../../causes/blocking-rule.ts';
import { explainForwardDrop } from '../../causes/packet-drops.ts';
import { selectPingLossCause } from '../../causes/ping-loss-cause.ts';
import type { CheckContext } from '../../check-context.ts';
import { failureOf, MAY_BREAK_LOCAL_NODE } from '../../findings.ts';
import { listNodeFacingVlans } from '../../node-facing-vlans.ts';
import { DOCKER_BRIDGE } from './pod-bridge.ts';

/** Call it after the checks whose failure could explain a lost ping. */
export function checkForwardingToPods(node: HostNode, context: CheckContext): void {
  const blockingRule = findRuleBlockingPods(node, context);
  for (const traffic of context.trafficByBigip.values()) {
    if (node.lease && traffic.nodes.get(node.lease.name)?.evidence.proof) {
      const message = 'The firewall allows traffic between pods and BIG-IPs';
      context.report.pass('linux-packet-filter', message, traffic.bigip.name);
    }
    reportObservedDrop(traffic, blockingRule, node, context);
  }
  if (blockingRule) reportPredictedDrop(blockingRule, node, context);
}

function reportObservedDrop(
  traffic: Traffic,
  blockingRule: DropRule | undefined,
  node: HostNode,
  context: CheckContext,
): void {
  const { site, pings, requestedPodIPs, report } = context;
  const { name } = traffic.bigip;
  const { drops, answers = {} } = pings.get(name) ?? {};
  // `doctor ping` fails only for the pods that the user has named.
  const haveRequestedPodsReplied = requestedPodIPs?.every((ip) => answers[ip] !== false);
  if (!drops || haveRequestedPodsReplied) return;

  const selfIPs = listNodeFacingSelfIps(traffic, site);
  const cause = explainForwardDrop(drops, node, selfIPs);
  if (cause === null) return;

  // If an earlier rule blocks TCP, a fix in front of the rule that dropped the pings would restore only pings.
  const droppedBy = drops.droppedBy ?? [];
  const isBlockedEarlier =
    blockingRule && droppedBy.some((rule) => isLaterInChain(rule, blockingRule));
  const fix = isBlockedEarlier ? explainRule(blockingRule, node, selfIPs) : cause;

  const localNodes = node.lease ? [node.lease.name] : [];
  const localPodIPs = node.host.pod ? [node.host.pod] : [];
  report.problem(cause.id, {
    ...cause,
    remediation: fix?.remediation,
    subjects: [name],
    impact: MAY_BREAK_LOCAL_NODE,
    supersededBy: [
      failureOf(['linux-packet-filter']),
      // If no firewall rule counted a dropped packet, suspect the firewall only when no other check explains the loss.
      ...(droppedBy.length > 0
        ? []
        : [selectPingLossCause(name, localNodes, context, localPodIPs)]),
    ],
  });
}

function reportPredictedDrop(rule: DropRule, node: HostNode, context: CheckContext): void {
  const { config, deviceName } = node;
  const { chain, number } = rule;
  const culprit = number === null ? 'The DROP policy of FORWARD' : `Rule ${number} of ${chain}`;
  const network = config.ipv4 ? formatSubnet(config.ipv4.network) : "flannel's network";

  context.report.warn('linux-packet-filter', {
    ...explainRule(rule, node),
    message: `${culprit} blocks new connections from ${network} through ${deviceName} to the pods on ${DOCKER_BRIDGE}, and no earlier iptables rule accepts them. A BIG-IP's tunnel needs those connections, even if pings succeed.`,
    found: `${rule.tool}: ${rule.rule}`,
    subjects: vxlanBigips(context.site).map(({ name }) => name),
    supersededBy: hasDroppedTestPackets(rule, node, context)
      ? [failureOf(['linux-packet-filter'])]
      : [],
  });
}

function explainRule(rule: DropRule, node: HostNode, selfIPs: readonly string[] = []) {
  return explainForwardDrop({ droppedBy: [rule], nftChains: [] }, node, selfIPs);
}

/** Lists the source addresses of a BIG-IP in static-routes mode. A tunnel's self IP is in the cluster CIDR, and needs no rule of its own. */
function listNodeFacingSelfIps({ bigip: { name }, device }: Traffic, site: Site): string[] {
  const bigip = routedBigips(site).find((candidate) => candidate.name === name);
  const vlans = bigip ? listNodeFacingVlans(bigip, device, site) : [];
  return device.selfIps
    .filter(({ vlan }) => vlans.includes(vlan))
    .map(({ address }) => stripRouteDomainAndMask(address));
}

/** A policy has no number, and follows all rules. */
function isLaterInChain(rule: DropRule, other: DropRule): boolean {
  const isSameChain =
    rule.tool === other.tool && rule.table === other.table && rule.chain === other.chain;
  return isSameChain && (rule.number ?? Infinity) > (other.number ?? Infinity);
}

function hasDroppedTestPackets(
  drop: DropRule,
  { host }: HostNode,
  { pings }: CheckContext,
): boolean {
  const tests = [...(host.traces ?? []), ...[...pings.values()].map(({ drops }) => drops)];
  return tests
    .flatMap((test) => test?.droppedBy ?? [])
    .some(({ chain, number }) => chain === drop.chain && number === drop.number);
}
