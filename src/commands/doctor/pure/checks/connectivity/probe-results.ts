/** Reports the results of a BIG-IP's pings, monitors and connection statistics. */

import { type Advice, advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { BigipPingResults } from '../../../../../core/model/state.ts';
import { describeAssumedPort } from '../../../../../core/plan/bigip/vxlan/assumed-port.ts';
import { vxlanBigips } from '../../../../../core/site/site.ts';
import { hasAnyResponse, PROOFS } from '../../../../../core/traffic/paths/evidence.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../../util/wording.ts';
import { selectPingLossCause } from '../../causes/ping-loss-cause.ts';
import { adviseOnLocatedSilence, adviseOnSilence } from '../../causes/silence-advice.ts';
import type { Silence } from '../../causes/silence-causes.ts';
import { describeSilentPod } from '../../causes/silent-targets.ts';
import { describeDistantEndpoints } from '../../causes/tunnel-faults.ts';
import type { CheckContext } from '../../check-context.ts';
import type { Report } from '../../findings.ts';
import { failureOf } from '../../findings.ts';
import type { ProbeTarget } from '../../paths/probe-targets.ts';
import { selectProbeTargets } from '../../paths/probe-targets.ts';

/** Empty ping results for the status page of `watch`, which never sends pings. */
const NO_PINGS: BigipPingResults = {
  answers: {},
  drops: null,
  failure: 'watch does not send pings',
};

/** Reports whether a BIG-IP reaches the pods on each node, based on its client traffic, monitors and pings. */
export function checkBigipToPods(traffic: Traffic, context: CheckContext): void {
  const { observed, report } = context;
  const { name: bigipName } = traffic.bigip;
  const pings = context.pings.get(bigipName) ?? NO_PINGS;
  const targets = selectProbeTargets(traffic, observed);
  const unproven = groupBy(
    targets.filter(({ evidence }) => !hasAnyResponse(evidence)),
    ({ evidence }) => evidence.unansweredPing,
  );
  const lost = unproven.get('lost') ?? [];
  const silent = unproven.get('silent') ?? [];
  const untested = unproven.get(null) ?? [];
  const unattributed = targets.filter(({ evidence }) => evidence.caveat === 'unknown-responder');
  const reachable = PROOFS.flatMap((proof) =>
    targets.filter(({ evidence }) => evidence.proof === proof),
  );

  const subjects = [bigipName];
  const reportLoss = (unreachable: readonly ProbeTarget[], message: string, advice: Advice) => {
    const nodes = listNodeNames(unreachable);
    const causedBy = [selectPingLossCause(bigipName, nodes, context)];
    report.problem('bigip-to-pods', {
      message,
      subjects,
      advice,
      impact: [{ what: 'missing-paths', nodes }],
      causedBy,
    });
  };
  const adviseOn = (unreachable: readonly ProbeTarget[], locatedFix: Advice | null) => {
    const silence = describeUnansweredPings(unreachable, traffic, context);
    return locatedFix === null
      ? adviseOnSilence(silence)
      : adviseOnLocatedSilence(silence, locatedFix);
  };
  if (lost.length > 0) {
    const message = `${bigipName} gets no reply from any pod on ${formatNodeNames(lost)}.`;
    reportLoss(lost, message, adviseOn(lost, suggestFixForSilentNodes(lost, pings)));
  } else if (reachable.length > 0) {
    const message = `${bigipName}: ${describeReachablePods(reachable, targets.length)}${describeAssumption(reachable, traffic)}`;
    report.confirm('bigip-to-pods', { message, subjects });
  } else if (silent.length > 0 && unattributed.length === 0) {
    const locatedFix = areNodesSilent(silent, pings) ? adviseOnSilentNodeNetwork(traffic) : null;
    const advice = adviseOn(silent, locatedFix);
    reportLoss(
      silent,
      describeTotalLoss(bigipName, silent, pings),
      prependAssumedPortNote(advice, bigipName, context),
    );
  }

  if (silent.length > 0 && reachable.length + lost.length + unattributed.length > 0) {
    // No pod of the same Service replied on another node, so a network policy may be blocking the pings.
    const message = `Pods on ${formatNodeNames(silent)} do not reply to pings from ${bigipName}. The result is inconclusive, because a network policy may block pings`;
    const supersededBy = [failureOf(['bigip-way-back'], bigipName)];
    report.inconclusive('bigip-to-pods', { message, subjects, supersededBy });
  }
  if (untested.length > 0) reportUntestedNodes(bigipName, untested, pings, report);
  if (unattributed.length > 0) {
    const message = `Pings from ${bigipName} to the pods on ${formatNodeNames(unattributed)} get replies, but through a gateway that is no node of this cluster. The replies may come from another cluster with the same pod network`;
    report.inconclusive('bigip-to-pods', { message, subjects });
  }

  const unconfirmed = targets.filter(({ evidence }) => evidence.unansweredPing === 'unconfirmed');
  if (unconfirmed.length > 0) {
    const message = `Pods on ${formatNodeNames(unconfirmed)} do not reply to pings from ${bigipName}. Either pings are blocked, or the path is broken, even if a monitor is still up`;
    report.inconclusive('bigip-to-pods', { message, subjects });
  }
}

function describeUnansweredPings(
  targets: readonly ProbeTarget[],
  traffic: Traffic,
  { applications }: CheckContext,
): Silence {
  const { cluster, options } = traffic;
  const silentIPs = Object.keys(options.pings?.answers ?? {}).filter(
    (ip) => options.pings?.answers[ip] === false && cluster.mayPodReply(ip),
  );
  const ipsByNode = groupBy(silentIPs, (ip) => {
    const podNode = cluster.findPod(ip)?.node ?? '';
    return traffic.nodes.has(podNode) ? podNode : cluster.findNodeByPodAddress(ip);
  });
  // The flannel interface of a node stands in for its pods only if none of them was pinged.
  const pods = targets.flatMap(({ node, flannelDeviceIP }) => {
    const ips = ipsByNode.get(node) ?? [];
    const podIPs = ips.filter((ip) => ip !== flannelDeviceIP);
    return (podIPs.length > 0 ? podIPs : ips).map((ip) => ({
      ...describeSilentPod(ip, node, traffic),
      isFlannelDevice: ip === flannelDeviceIP,
    }));
  });
  const poolPaths = new Set(
    targets.flatMap(({ members }) => members.map(({ service }) => service)),
  );
  const servingApplication = applications
    .get(traffic.bigip.name)
    ?.find(({ pool, loss }) => poolPaths.has(pool.path) && loss === null);
  return {
    traffic,
    targets: pods,
    servingPool: servingApplication?.pool,
  };
}

function adviseOnSilentNodeNetwork(traffic: Traffic): string {
  const endpointAdvice = describeDistantEndpoints(traffic);
  return endpointAdvice === null
    ? `Check that ${traffic.bigip.name} is on the same VLAN as the nodes. Then check the firewalls and security groups between them.`
    : `${endpointAdvice} Otherwise, check the routers and firewalls between them.`;
}

/** Puts a note about an assumed VXLAN port before the advice, because a wrong port is the first thing to rule out. */
function prependAssumedPortNote(
  advice: Advice,
  bigipName: string,
  { site, observed }: CheckContext,
): Advice {
  const hasTunnel = vxlanBigips(site).some(({ name }) => name === bigipName);
  const assumedPort = hasTunnel ? describeAssumedPort(site, observed) : null;
  return assumedPort === null
    ? advice
    : advise`${assumedPort}\nIf the port is correct, look for another cause. ${advice}`;
}

function reportUntestedNodes(
  bigipName: string,
  untested: readonly ProbeTarget[],
  { answers: replies, failure: evidenceFailure, downMemberPings }: BigipPingResults,
  report: Report,
): void {
  const failure = evidenceFailure ?? downMemberPings?.failure ?? null;
  const haveNodesReplied = untested.every(
    ({ flannelDeviceIP }) => flannelDeviceIP !== null && replies[flannelDeviceIP],
  );
  const explanation = haveNodesReplied
    ? 'The nodes respond, but no pod on them has a health monitor'
    : 'No pool member on those nodes is up, and no pod IP is available for the BIG-IP to ping';
  const hint = advise`To test a pod, run ${citeCommand('doctor ping', 'ADDRESS')}`;
  const summary = `Cannot verify that ${bigipName} reaches pods on ${formatNodeNames(untested)}`;
  const message =
    failure === null ? advise`${summary}. ${explanation}. ${hint}` : `${summary}: ${failure}`;
  report.skip('bigip-to-pods', { message, subjects: [bigipName] });
}

function describeAssumption(reachable: readonly ProbeTarget[], traffic: Traffic): string {
  const restsOnUnreadMonitors = ({ evidence: { proof, monitor, members } }: ProbeTarget) =>
    proof === 'monitors' &&
    monitor === 'up' &&
    members.every((member) => traffic.hasUnreadMonitor(member));
  return reachable.some(restsOnUnreadMonitors)
    ? '. Some monitors were not read, and are assumed to test the pods'
    : '';
}

function describeReachablePods(reachable: readonly ProbeTarget[], nodeCount: number): string {
  const state = reachable.every(hasOnlyWeakMonitors) ? 'presumed reachable' : 'reachable';
  return `pods ${state} on ${reachable.length}/${pluralize(nodeCount, 'node')} ${summarizeEvidence(reachable)}`;
}

/**
 * Formats how many nodes were verified by client traffic, by monitors and by pings. Only client
 * traffic uses the SNAT address, so without it the text notes that this address was not tested.
 */
function summarizeEvidence(reachable: readonly ProbeTarget[]): string {
  const verified = reachable.filter((target) => !hasOnlyWeakMonitors(target));
  const targetsByProof = groupBy(verified, ({ evidence }) => evidence.proof);
  const labels = { clients: 'client traffic', monitors: 'health monitor', pings: 'ping' };
  const counts = PROOFS.flatMap((kind) => {
    const count = targetsByProof.get(kind)?.length ?? 0;
    return count > 0 ? `${count} verified by ${labels[kind]}` : [];
  });
  const presumedCount = reachable.length - verified.length;
  if (presumedCount > 0)
    counts.push(`${presumedCount} with only a monitor that stays up without a reply from the pods`);

  const caveat =
    verified.length === 0 || targetsByProof.has('clients')
      ? ''
      : '. Tested from the non-floating self IP. Client traffic may use a floating or SNAT address, which was not tested';
  return `(${counts.join(', ')})${caveat}`;
}

function hasOnlyWeakMonitors({ evidence }: ProbeTarget): boolean {
  return evidence.weakMonitors !== undefined;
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

function areNodesSilent(targets: readonly ProbeTarget[], pings: BigipPingResults): boolean {
  const nodeReplies = listNodeReplies('nextHop', targets, pings);
  return nodeReplies.length > 0 && !nodeReplies.some(Boolean);
}

/** Suggests a fix if the nodes' own addresses show where the packets stop. */
function suggestFixForSilentNodes(
  lost: readonly ProbeTarget[],
  pings: BigipPingResults,
): Advice | null {
  if (areNodesSilent(lost, pings))
    return 'Check that the nodes are running and are on the correct VLAN, because their own IPs do not respond either.';

  const deviceReplies = listNodeReplies('flannelDeviceIP', lost, pings);
  return deviceReplies.length > 0 && deviceReplies.every(Boolean)
    ? advise`Run ${citeCommand('doctor')} as root on the affected nodes. Either IP forwarding is disabled there, or the firewall drops new connections.`
    : null;
}

/** Describes the case that no pod replies at all, which is common in a new installation. */
function describeTotalLoss(
  bigipName: string,
  silent: readonly ProbeTarget[],
  pings: BigipPingResults,
): string {
  const wereNodesPinged = listNodeReplies('nextHop', silent, pings).length > 0;
  const nodeNote = areNodesSilent(silent, pings)
    ? ' The node IPs do not respond either.'
    : ' The node IPs do respond.';
  const pinged = silent.some(({ pods }) => pods.length > 0) ? 'pod' : 'flannel interface';
  return `${bigipName}: no ${pinged} replied to pings on ${pluralize(silent.length, 'node')}.${wereNodesPinged ? nodeNote : ''}`;
}

function formatNodeNames(targets: readonly ProbeTarget[]): string {
  return truncatedList(listNodeNames(targets));
}

function listNodeNames(targets: readonly ProbeTarget[]): string[] {
  return targets.map(({ node }) => node);
}
