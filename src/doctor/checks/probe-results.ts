/** Reports the results of a BIG-IP's pings, monitors and connection statistics. */

import { CNI_DRIVERS } from '../../cni/registry.ts';
import { toPlainAddress } from '../../model/bigip/addresses.ts';
import type { BigipPingResults, ObservedState } from '../../model/state.ts';
import { describeAssumedPort } from '../../plan/bigip/vxlan/assumed-port.ts';
import type { HostNode } from '../../plan/host/host-node.ts';
import { routedBigips, type Site, vxlanBigips } from '../../site/site.ts';
import { PROOFS } from '../../traffic/evidence.ts';
import type { Traffic } from '../../traffic/traffic.ts';
import { groupBy } from '../../util/group-by.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import type { CheckContext, CheckResults } from '../check.ts';
import { listNodeFacingVlans } from '../node-facing-vlans.ts';
import { explainForwardDrop } from '../packet-drops.ts';
import type { ProbeTarget } from '../paths/probe-targets.ts';
import { selectProbeTargets } from '../paths/probe-targets.ts';

/** Empty ping results for the status page of `watch`, which never sends pings. */
const NO_PINGS: BigipPingResults = {
  answers: {},
  drops: null,
  failure: 'watch does not send pings',
};

/** Checks that the packet filter of the local node accepts new connections from a BIG-IP to pods. */
export function checkInboundPacketFilter(
  { bigip: { name: bigipName }, device, nodes }: Traffic,
  node: HostNode,
  { site, pings, results }: CheckContext,
): void {
  const localNodes = node.lease ? [node.lease.name] : [];
  if (localNodes.some((name) => nodes.get(name)?.evidence.proof)) {
    results.pass(
      'linux-packet-filter',
      'The firewall allows traffic between pods and BIG-IPs',
      bigipName,
    );
  }

  const drops = pings.get(bigipName)?.drops;
  // If no firewall rule counted a dropped packet, suspect the firewall only when no other check explains the loss.
  if (!drops || (!drops.droppedBy?.length && results.findPacketLossCause(bigipName, localNodes)))
    return;
  if (results.findFailure(['linux-packet-filter'])) return;

  const bigip = routedBigips(site).find(({ name }) => name === bigipName);
  const vlans = bigip ? listNodeFacingVlans(bigip, device, site) : [];
  const selfIPs = device.selfIps
    .filter(({ vlan }) => vlans.includes(vlan))
    .map(({ address }) => toPlainAddress(address));
  const cause = explainForwardDrop(drops, node, selfIPs);
  if (cause) results.fail(cause.id, { ...cause, subjects: [bigipName] });
}

/** Reports whether a BIG-IP reaches the pods on each node, based on its client traffic, monitors and pings. */
export function checkBigipToPods(traffic: Traffic, context: CheckContext): void {
  const { site, observed, results } = context;
  const { name: bigipName } = traffic.bigip;
  const pings = context.pings.get(bigipName) ?? NO_PINGS;
  const targets = selectProbeTargets(traffic, observed);
  const unproven = groupBy(
    targets.filter(({ evidence }) => evidence.proof === null),
    ({ evidence }) => evidence.unansweredPing,
  );
  const lost = unproven.get('lost') ?? [];
  const silent = unproven.get('silent') ?? [];
  const untested = unproven.get(null) ?? [];
  const reachable = PROOFS.flatMap((proof) =>
    targets.filter(({ evidence }) => evidence.proof === proof),
  );

  const subjects = [bigipName];
  const reportLoss = (unreachable: readonly ProbeTarget[], message: string, advice: string) => {
    const nodes = listNodeNames(unreachable);
    const cause = results.findPacketLossCause(bigipName, nodes);
    results.fail(
      'bigip-to-pods',
      { message, subjects, advice, traffic: { state: 'lost', nodes } },
      cause,
    );
  };
  if (lost.length > 0) {
    const message = `${bigipName} gets no reply from any pod on ${formatNodeNames(lost)}.`;
    reportLoss(lost, message, suggestPartialLossFix(lost, pings));
  } else if (reachable.length > 0) {
    const message = `${bigipName}: pods reachable on ${reachable.length}/${pluralize(targets.length, 'node')} ${summarizeEvidence(reachable)}`;
    const nodes = listNodeNames(reachable);
    results.add('bigip-to-pods', 'pass', {
      message,
      subjects,
      traffic: { state: 'verified', nodes },
    });
  } else if (silent.length > 0) {
    const { message, advice } = describeTotalLoss(bigipName, silent, pings, site);
    reportLoss(silent, message, prependAssumedPortNote(advice, bigipName, site, observed));
  }

  if (silent.length > 0 && reachable.length + lost.length > 0) {
    reportInconclusivePings(bigipName, silent, results);
  }
  if (untested.length > 0) reportUntestedNodes(bigipName, untested, pings, results);

  const unconfirmed = reachable.filter(({ evidence }) => evidence.unansweredPing === 'unconfirmed');
  if (unconfirmed.length > 0) {
    const message = `Pool members on ${formatNodeNames(unconfirmed)} are up, but do not reply to pings from ${bigipName}. Either pings are blocked, or the path broke in the last 16 seconds and the monitors have not noticed yet`;
    results.reportInconclusive('bigip-to-pods', message, bigipName);
  }
}

/** Puts a note about an assumed VXLAN port before the advice, because a wrong port is the first thing to rule out. */
function prependAssumedPortNote(
  advice: string,
  bigipName: string,
  site: Site,
  observed: ObservedState,
): string {
  const hasTunnel = vxlanBigips(site).some(({ name }) => name === bigipName);
  const assumedPort = hasTunnel ? describeAssumedPort(site, observed) : null;
  return assumedPort === null
    ? advice
    : `${assumedPort}\nIf the port is correct, look for another cause. ${advice}`;
}

/**
 * Reports unanswered pings as inconclusive. No pod of the same Service replied on another node, so
 * a network policy may be blocking the pings.
 */
function reportInconclusivePings(
  bigipName: string,
  silent: readonly ProbeTarget[],
  results: CheckResults,
): void {
  const returnPathFailure = results.findFailure(['bigip-way-back'], bigipName);
  const policyNote = '. The result is inconclusive, because a network policy may block pings';
  const message = `Pods on ${formatNodeNames(silent)} do not reply to pings from ${bigipName}${returnPathFailure ? '' : policyNote}`;
  const traffic = { state: 'unverified', nodes: listNodeNames(silent) } as const;
  results.add('bigip-to-pods', 'skip', {
    message,
    subjects: [bigipName],
    traffic,
    because: returnPathFailure,
    outcome: returnPathFailure ? 'fail' : 'inconclusive',
  });
}

function reportUntestedNodes(
  bigipName: string,
  untested: readonly ProbeTarget[],
  { answers: replies, failure }: BigipPingResults,
  results: CheckResults,
): void {
  const haveNodesReplied = untested.every(
    ({ flannelDeviceIP }) => flannelDeviceIP !== null && replies[flannelDeviceIP],
  );
  const explanation = haveNodesReplied
    ? 'The nodes respond, but no pod on them has a health monitor'
    : 'No pool member on those nodes is up, and no pod IP is available for the BIG-IP to ping';
  const hint = `To test a pod, run \`${results.formatCommand('doctor ping ADDRESS')}\``;
  const summary = `Cannot verify that ${bigipName} reaches pods on ${formatNodeNames(untested)}`;
  const message =
    failure === null ? `${summary}. ${explanation}. ${hint}` : `${summary}: ${failure}`;
  const traffic = { state: 'unverified', nodes: listNodeNames(untested) } as const;
  results.add('bigip-to-pods', 'skip', { message, subjects: [bigipName], traffic });
}

/**
 * Formats how many nodes were verified by client traffic, by monitors and by pings. Only client
 * traffic uses the SNAT address, so without it the text notes that this address was not tested.
 */
function summarizeEvidence(reachable: readonly ProbeTarget[]): string {
  const targetsByProof = groupBy(reachable, ({ evidence }) => evidence.proof);
  const labels = { clients: 'client traffic', monitors: 'health monitor', pings: 'ping' };
  const counts = PROOFS.flatMap((kind) => {
    const count = targetsByProof.get(kind)?.length ?? 0;
    return count > 0 ? `${count} verified by ${labels[kind]}` : [];
  });
  const caveat = targetsByProof.has('clients')
    ? ''
    : '. Tested from the non-floating self IP. Client traffic may use a floating or SNAT address, which was not tested';
  return `(${counts.join(', ')})${caveat}`;
}

/** Lists whether each node replied at the chosen address. Nodes that were not pinged at that address are omitted. */
function listNodeReplies(
  addressField: keyof Pick<ProbeTarget, 'flannelDeviceIP' | 'nextHop'>,
  targets: readonly ProbeTarget[],
  { answers: replies }: BigipPingResults,
): readonly boolean[] {
  return targets
    .map((target) => replies[target[addressField] ?? ''])
    .filter((hasReplied) => hasReplied !== undefined);
}

/** Suggests what to investigate when the pods on some nodes are unreachable, while others reply. */
function suggestPartialLossFix(lost: readonly ProbeTarget[], pings: BigipPingResults): string {
  const nodeReplies = listNodeReplies('nextHop', lost, pings);
  if (nodeReplies.length > 0 && !nodeReplies.some(Boolean)) {
    return 'Check that the nodes are running and are on the correct VLAN, because their own IPs do not respond either.';
  }

  const deviceReplies = listNodeReplies('flannelDeviceIP', lost, pings);
  return deviceReplies.length > 0 && deviceReplies.every(Boolean)
    ? 'Run `flannel-bigip doctor` as root on the affected nodes. Either IP forwarding is disabled there, or the firewall drops new connections.'
    : 'Check that hypervisor or cloud port security lets these nodes send packets from pod IPs. Also check that rp_filter is not 1 on the nodes.';
}

const OVN_SNAT_CAUSE =
  "OVN-Kubernetes SNAT. It changes the source of a pod's replies to the node's IP, unless the namespace has an AdminPolicyBasedExternalRoute.";

/** Describes the case that no pod replies at all, which is common in a new installation, and lists the likely causes in order. */
function describeTotalLoss(
  bigipName: string,
  silent: readonly ProbeTarget[],
  pings: BigipPingResults,
  site: Site,
): { readonly message: string; readonly advice: string } {
  const nodeReplies = listNodeReplies('nextHop', silent, pings);
  const areNodesUnreachable = nodeReplies.length > 0 && !nodeReplies.some(Boolean);
  const nodeNote = areNodesUnreachable
    ? ' The node IPs do not respond either.'
    : ' The node IPs do respond.';
  const pinged = silent.some(({ pods }) => pods.length > 0) ? 'pod' : 'flannel interface';
  const message = `${bigipName}: no ${pinged} replied to pings on ${pluralize(silent.length, 'node')}.${nodeReplies.length > 0 ? nodeNote : ''}`;
  if (areNodesUnreachable) {
    const advice = `Check that ${bigipName} is on the same VLAN as the nodes. Then check the firewalls and security groups between them.`;
    return { message, advice };
  }

  const isRouted = routedBigips(site).some(({ name }) => name === bigipName);
  const causes = [
    ...(CNI_DRIVERS[site.cni].needsReturnPath ? [OVN_SNAT_CAUSE] : []),
    "The nodes' host firewall, or disabled IP forwarding (net.ipv4.ip_forward=0).",
    ...(isRouted ? [] : ["Firewalls that block the tunnel's UDP port."]),
    `Network policies that block the BIG-IP.${isRouted ? ' The bigip-self-ip check shows the rule to add.' : ''}`,
    'Strict reverse path filtering (rp_filter=1) on nodes with several interfaces.',
    ...(isRouted ? ['Hypervisor or cloud port security that drops packets from pod IPs.'] : []),
  ];
  const numberedCauses = causes.map((cause, index) => `${index + 1}. ${cause}`);
  return {
    message,
    advice: ['Check these possible causes in order:', ...numberedCauses].join('\n'),
  };
}

function formatNodeNames(targets: readonly ProbeTarget[]): string {
  return truncatedList(listNodeNames(targets));
}

function listNodeNames(targets: readonly ProbeTarget[]): string[] {
  return targets.map(({ node }) => node);
}
