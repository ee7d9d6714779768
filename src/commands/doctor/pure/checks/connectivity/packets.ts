import { effectiveVxlanPort } from '../../../../../core/flannel/compare-config.ts';
import { type Advice, advise, ifSiteFile, joinAdvice } from '../../../../../core/model/advice.ts';
import { isAddressInSubnet } from '../../../../../core/model/bigip/addresses.ts';
import type { PacketTrace } from '../../../../../core/model/host.ts';
import { getObservedDevice } from '../../../../../core/model/state.ts';
import { describeAssumedPort } from '../../../../../core/plan/bigip/vxlan/assumed-port.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { type TunnelBigIp, vxlanBigips } from '../../../../../core/site/site.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { addressToString } from '../../../../../util/net/address.ts';
import { explainLocalSelfIp } from '../../causes/local-self-ip.ts';
import {
  describeLocalLoss,
  haveLeftHost,
  type LocatedTrace,
  locateForwardingLoss,
  suggestFixForUnexplainedLoss,
} from '../../causes/loss-location.ts';
import {
  checkStrictRpFilter,
  type DropCause,
  explainForwardDrop,
  explainInputDrop,
  explainLocalDrop,
  explainRpFilterDrop,
  explainWrongRoute,
} from '../../causes/packet-drops.ts';
import { selectPingLossCause } from '../../causes/ping-loss-cause.ts';
import { explainPingsFromDevice } from '../../causes/pings-from-device.ts';
import { listBigipSilenceCauses } from '../../causes/silent-bigip.ts';
import { describeTunnelBypass, TUNNEL_BYPASS_ADVICE } from '../../causes/tunnel-bypass.ts';
import { hasNoPacketLoss, listSectionCheckIds } from '../../check.ts';
import type { CheckContextWithLeases } from '../../check-context.ts';
import {
  BREAKS_CHECKS,
  type Cause,
  failureOf,
  type Impact,
  MAY_BREAK_ALL_PATHS,
  MAY_BREAK_LOCAL_NODE,
  type Report,
} from '../../findings.ts';
import { findHiddenBridge } from '../host/own-subnet-routes.ts';

const REQUIRES_ROOT = {
  message: 'Requires root to send test packets from a pod',
  requiresRoot: true,
} as const;

const PING_CHECK_IDS = [
  'linux-packet-filter',
  'linux-rp-filter',
  'linux-underlay',
  'packets',
] as const;

/** If one of these checks fails, the kernel may not have the route and FDB entry that it needs to send a ping. */
const KERNEL_ENTRY_PREREQUISITES = [
  ...listSectionCheckIds('etcd'),
  ...(['linux-device', 'linux-flanneld', 'linux-route', 'linux-fdb'] as const),
];

/** A BIG-IP or pod that the local node has pinged. */
interface Destination {
  readonly name: string;
  /** True if the BIG-IP's monitors reach pods on the local node, which makes a lost ping inconclusive. */
  readonly monitorsLocalPods: boolean;
  /**
   * A note for the user that flannel's VXLAN port could not be read, so a default was used. It is
   * null if the port is known, or if the destination is a pod.
   */
  readonly assumedPortNote: string | null;
  /** The reasons for which the BIG-IP itself may not reply, each with its fix. Empty for a pod. */
  readonly silenceCauses: readonly Advice[];
  /** Explains that the pings may be lost only because they have the flannel device's address. It is null if that cannot be the cause. */
  readonly sourceAddressCause: Advice | null;
  /** Sentences that say how the pings bypass the BIG-IP's tunnel. It is null if they do not, or if the destination is a pod. */
  readonly bypassNote: string | null;
  /** The failures of other checks that would explain a loss. */
  readonly lossCause: Cause;
  /** The failure of an old route that keeps all replies from the pod that has sent the pings. Empty without such a route or pod. */
  readonly oldRouteCauses: readonly Cause[];
}

/** Evaluates the pings that the local node sent to BIG-IPs and pods. Call it after the checks whose failure could explain packet loss. */
export function checkHostPings(node: HostNode, context: CheckContextWithLeases): void {
  const { site, report } = context;
  const { host } = node;
  const bigips = vxlanBigips(site);
  for (const bigip of bigips) {
    const { ipv4 } = bigip;
    const observedTrace = host.traces?.find(
      ({ to }) => ipv4.selfIP !== null && to === addressToString(ipv4.selfIP),
    );
    const localSelfIp = explainLocalSelfIp(bigip, host);
    if (localSelfIp !== null) {
      report.problem('packets', { ...localSelfIp, impact: MAY_BREAK_LOCAL_NODE });
    } else if (observedTrace !== undefined) {
      checkBigipPings(bigip, observedTrace, node, context);
    } else {
      skipUnpingedBigip(bigip, report);
    }
  }
  checkPodPings(node, bigips, context);

  if (bigips.length === 0 && !host.isRoot) report.skip('linux-packet-filter', REQUIRES_ROOT);
  checkStrictRpFilter(node, report);
  const hasSentPackets = host.traces?.some(({ pings }) => pings.some(({ sent }) => sent > 0));
  if (hasSentPackets)
    report.pass('linux-rp-filter', 'Reverse path filtering dropped no test packets');
}

function checkBigipPings(
  bigip: TunnelBigIp,
  observedTrace: PacketTrace,
  node: HostNode,
  context: CheckContextWithLeases,
): void {
  const { site, observed, trafficByBigip, report } = context;
  const { name, ipv4 } = bigip;
  const traffic = trafficByBigip.get(name);
  if (isSilenceExpected(observedTrace, node, traffic)) {
    const message = `This host has no Ready Node, and ${name} has no path for the replies to its pings. To test the tunnel, run this command on a node`;
    report.skip(PING_CHECK_IDS, { message, subjects: [name] });
    return;
  }

  const monitorsLocalPods = traffic?.hasPodUpOn(node.lease?.name ?? '') ?? false;
  const trace = locateForwardingLoss(observedTrace, node, monitorsLocalPods);
  const device = getObservedDevice(observed, name);
  const sourceAddressCause = isSilenceUnexplained(trace, name, node)
    ? explainPingsFromDevice(bigip, trace, node, monitorsLocalPods, context)
    : null;
  const silenceCauses = listBigipSilenceCauses(bigip, device, trace, node, context);
  const bypassNote = describeTunnelBypass(trace, addressToString(ipv4.publicIP), node);
  const destination = {
    name,
    monitorsLocalPods,
    assumedPortNote: describeAssumedPort(site, observed),
    silenceCauses,
    sourceAddressCause,
    bypassNote,
    lossCause: selectPingLossCause(name, [], context),
    oldRouteCauses: listOldRouteCauses(trace, node, context),
  };
  reportPingResult(trace, destination, node, report);
}

/** CIS writes no FDB record for a host that runs flanneld without a Node, such as a bastion. */
function isSilenceExpected(
  { pings }: PacketTrace,
  { lease }: HostNode,
  traffic: Traffic | undefined,
): boolean {
  const localPaths = traffic?.nodes.get(lease?.name ?? '');
  const lacksPath = localPaths?.isIdleLease === true && localPaths.cause === 'no-path';
  return lacksPath && pings.every(({ received }) => received === 0);
}

function listOldRouteCauses(
  { pings }: PacketTrace,
  node: HostNode,
  { leases }: CheckContextWithLeases,
): Cause[] {
  const isSenderCutOff = pings[0]?.isPod && findHiddenBridge(node, leases) !== null;
  return isSenderCutOff ? [failureOf(['linux-route'])] : [];
}

function skipUnpingedBigip({ name, ipv4 }: TunnelBigIp, report: Report): void {
  if (ipv4.selfIP === null) {
    const message = advise`Cannot ping ${name}, because ${ifSiteFile('the site file sets no selfIP for it', 'its tunnel has no self IP')}`;
    report.skip(PING_CHECK_IDS, { message, subjects: [name] });
  } else {
    const cause = failureOf(['linux-device']);
    report.skip(PING_CHECK_IDS, {
      message: 'Cannot send packets through the flannel device',
      subjects: [name],
      causedBy: [cause],
    });
  }
}

/** Evaluates the pings from the local node to pods, which only `doctor ping` sends. */
function checkPodPings(
  node: HostNode,
  bigips: readonly TunnelBigIp[],
  context: CheckContextWithLeases,
): void {
  const { leases, report } = context;
  const selfIPs = bigips.map(({ ipv4: { selfIP } }) => selfIP && addressToString(selfIP));
  for (const trace of node.host.traces ?? []) {
    const { to: address } = trace;
    if (selfIPs.includes(address)) continue;

    if (
      leases.some(({ subnets }) => subnets.some((subnet) => isAddressInSubnet(address, subnet)))
    ) {
      const destination = {
        name: address,
        monitorsLocalPods: false,
        assumedPortNote: null,
        silenceCauses: [],
        sourceAddressCause: null,
        bypassNote: null,
        lossCause: selectPingLossCause(address, [], context),
        oldRouteCauses: listOldRouteCauses(trace, node, context),
      };
      reportPingResult(locateForwardingLoss(trace, node, false), destination, node, report);
    } else {
      const message = `${address} is not a pod IP, because it is outside every node's pod subnet.`;
      report.problem('packets', { message, subjects: [address], impact: BREAKS_CHECKS });
    }
  }
}

function reportPingResult(
  trace: LocatedTrace,
  destination: Destination,
  node: HostNode,
  report: Report,
): void {
  const { name, bypassNote } = destination;
  const [smallPing, largePing] = trace.pings;
  if (smallPing === undefined || largePing === undefined) return;
  const { sent, said: pingError } = smallPing;
  if (sent === 0 && pingError === null) {
    report.skip(PING_CHECK_IDS, {
      message: 'The ping command is missing, is not permitted, or has unknown output',
      subjects: [name],
    });
    return;
  }

  const source = `${smallPing.isPod ? 'a pod' : 'this node'} (${smallPing.from})`;
  const path = `from ${source} to ${name === trace.to ? 'the pod' : name} (${trace.to})`;
  if (!hasNoPacketLoss(smallPing) || !hasNoPacketLoss(largePing)) {
    const reportLoss = bypassNote === null ? reportPacketLoss : reportLossOutsideTunnel;
    reportLoss(trace, destination, path, node, report);
    return;
  }

  const success = `Small and large pings ${path} succeed`;
  if (bypassNote === null) {
    report.pass('packets', success, name);
  } else {
    const message = `${success}. ${bypassNote}`;
    report.warn('packets', { message, subjects: [name], advice: TUNNEL_BYPASS_ADVICE });
  }
  report.pass('linux-underlay', `${name} is reachable over the underlay network`, name);
  if (smallPing.isPod) {
    report.pass(
      'linux-packet-filter',
      'The firewall allows pings from a pod, and their replies',
      name,
    );
  } else if (!node.host.isRoot) {
    report.skip('linux-packet-filter', { ...REQUIRES_ROOT, subjects: [name] });
  }
}

/** Neither the tunnel's MAC and port nor the counters of the flannel device can explain the loss of pings that bypass the tunnel. */
function reportLossOutsideTunnel(
  trace: LocatedTrace,
  { name, monitorsLocalPods, bypassNote, oldRouteCauses }: Destination,
  path: string,
  node: HostNode,
  report: Report,
): void {
  const subjects = [name];
  const forwardDrop = trace.isForwardingBroken ? explainForwardDrop(trace, node) : null;
  if (forwardDrop)
    report.problem(forwardDrop.id, {
      subjects,
      ...forwardDrop,
      supersededBy: trace.droppedBy?.length ? [] : oldRouteCauses,
      impact: MAY_BREAK_LOCAL_NODE,
    });

  const [smallPing] = trace.pings;
  const lostPings = smallPing && hasNoPacketLoss(smallPing) ? 'Large pings' : 'Pings';
  const details = {
    message: `${lostPings} ${path} are lost. ${bypassNote}`,
    subjects,
    advice: TUNNEL_BYPASS_ADVICE,
    causedBy: [...oldRouteCauses, ...(forwardDrop ? [failureOf([forwardDrop.id], name)] : [])],
  };
  if (monitorsLocalPods) report.warn('packets', details);
  else report.problem('packets', { ...details, impact: MAY_BREAK_LOCAL_NODE });
}

function reportPacketLoss(
  trace: LocatedTrace,
  destination: Destination,
  path: string,
  node: HostNode,
  report: Report,
): void {
  const { name, monitorsLocalPods, assumedPortNote, silenceCauses, sourceAddressCause } =
    destination;
  reportDropCauses(trace, destination, node, report);

  const [smallPing, largePing] = trace.pings;
  const areOnlyLargeLost = smallPing !== undefined && hasNoPacketLoss(smallPing);
  const otherCauses = [...destination.oldRouteCauses, destination.lossCause];
  const inputDrop = areOnlyLargeLost ? null : explainInputDrop(trace, name, node);
  if (inputDrop)
    report.problem(inputDrop.id, {
      subjects: [name],
      ...inputDrop,
      supersededBy: otherCauses,
      impact: MAY_BREAK_LOCAL_NODE,
    });

  const localLoss = describeLocalLoss(trace);
  const isLostRemotely = !areOnlyLargeLost && localLoss === null;
  if (monitorsLocalPods && isLostRemotely) {
    report.warn('packets', {
      causedBy: otherCauses,
      message: `Pings ${path} get no reply. The result is inconclusive, because the health monitors of ${name} do reach pods on this node.`,
      subjects: [name],
      advice:
        sourceAddressCause ??
        'A self IP with allow-service none may not reply to pings. To test the tunnel without pings, send a request from a pod to a virtual server, or check the counters with `tmsh show net tunnels tunnel`.',
    });
    return;
  }

  const message = areOnlyLargeLost
    ? `Large pings (${largePing?.size} bytes) ${path} are lost, but small pings succeed. A link on the path has a smaller MTU.`
    : `Pings ${path} are lost. ${localLoss ?? 'The pings leave this host, but no reply arrives.'}`;
  const generalAdvice = suggestFixForUnexplainedLoss(trace, areOnlyLargeLost, node);
  const causes = sourceAddressCause ? [sourceAddressCause, ...silenceCauses] : silenceCauses;
  const isBigipSilent = causes.length > 0 && smallPing?.received === 0 && haveLeftHost(trace);
  const causeAdvice = isBigipSilent
    ? joinAdvice(
        ['Possible causes:', ...causes, `Packets are dropped on the way. ${generalAdvice}`],
        '\n- ',
      )
    : generalAdvice;
  const advice =
    isLostRemotely && assumedPortNote
      ? advise`${assumedPortNote}\nIf the port is correct, look for another cause. ${causeAdvice}`
      : causeAdvice;
  const impact: Impact = sourceAddressCause
    ? MAY_BREAK_ALL_PATHS
    : [{ what: 'paths', nodes: 'local' }, ...MAY_BREAK_ALL_PATHS];
  report.problem('packets', { message, subjects: [name], advice, impact, causedBy: otherCauses });
}

/** Returns whether all of the first sender's pings left through the tunnel without a reply, and no drop or closed port was observed. */
function isSilenceUnexplained(trace: LocatedTrace, name: string, node: HostNode): boolean {
  const { pings, droppedBy, underlay } = trace;
  if (pings[0]?.received !== 0 || !haveLeftHost(trace) || droppedBy?.length) return false;
  if (underlay && (underlay.udp !== 'silent' || underlay.ping === 'unreachable')) return false;

  const localCause =
    explainWrongRoute(trace, node) ??
    explainInputDrop(trace, name, node) ??
    explainRpFilterDrop(trace, node);
  return localCause === null;
}

/** Reports each route, packet filter or underlay problem that explains a lost ping. */
function reportDropCauses(
  trace: LocatedTrace,
  { name, oldRouteCauses }: Destination,
  node: HostNode,
  report: Report,
): void {
  // If the destination is a BIG-IP, only failures that concern it can be the cause. Failures never name a pod, so for a pod all of them are
  // considered.
  const subject = name === trace.to ? undefined : name;
  const missingKernelEntries = [
    failureOf(KERNEL_ENTRY_PREREQUISITES, subject),
    failureOf(['etcd-leases']),
  ];
  const reportCause = (cause: DropCause | null, supersededBy: readonly Cause[] = []) => {
    if (cause)
      report.problem(cause.id, {
        subjects: [name],
        ...cause,
        supersededBy,
        impact: MAY_BREAK_LOCAL_NODE,
      });
  };

  reportCause(explainWrongRoute(trace, node), missingKernelEntries);
  // Without a rule that counted the packets, the firewall is suspected only if the kernel has the entries to send them.
  const { isForwardingBroken } = trace;
  const certainDrop = explainLocalDrop(trace, node, false, isForwardingBroken);
  if (certainDrop) reportCause(certainDrop, trace.droppedBy?.length ? [] : oldRouteCauses);
  else reportCause(explainLocalDrop(trace, node, true, isForwardingBroken), missingKernelEntries);
  // A strict reverse path filter drops the packets of a pod whose route leads to another interface.
  const rpFilterDrop = explainRpFilterDrop(trace, node);
  reportCause(rpFilterDrop && { ...rpFilterDrop, causedBy: oldRouteCauses });

  const [smallPing] = trace.pings;
  if (trace.droppedBy === null || trace.isIncomplete) {
    report.skipIfNoResult(
      'linux-packet-filter',
      "Cannot read all rules of this host's firewall",
      name,
    );
  } else if (smallPing?.sent && trace.nftChains.length === 0) {
    report.pass('linux-packet-filter', 'The firewall dropped no test packets', name);
  }
  checkUnderlay(trace, name, node, report);
}

function checkUnderlay(
  { underlay }: LocatedTrace,
  name: string,
  { config, device }: HostNode,
  report: Report,
): void {
  if (underlay === null || underlay.ping === null) return;

  const interfaceName = device?.vxlan?.underlay ?? 'the underlay network';
  const subjects = [name];
  if (underlay.ping === 'unreachable' || underlay.udp === 'unreachable') {
    const message = `The VTEP address of ${name} is unreachable through ${interfaceName}. Check that the BIG-IP's VLAN and self IP are up.`;
    report.problem('linux-underlay', { message, subjects, impact: MAY_BREAK_ALL_PATHS });
  } else if (underlay.udp === 'refused') {
    const message = `${name} rejects packets to flannel's UDP port ${effectiveVxlanPort(config)}. It has no tunnel on its VTEP address, or its tunnel uses another port.`;
    report.problem('linux-underlay', {
      message,
      advice:
        "On the BIG-IP, check the tunnel's local address with `tmsh list net tunnels tunnel`, and the port of its profile with `tmsh list net tunnels vxlan all-properties`.",
      subjects,
      impact: MAY_BREAK_ALL_PATHS,
      causedBy: [failureOf(['bigip-tunnel'], name)],
    });
  } else if (underlay.ping === 'silent') {
    const message = `The VTEP address of ${name} does not reply to pings. Either the BIG-IP is down, or a firewall drops the pings.`;
    report.warn('linux-underlay', { message, subjects });
  } else {
    report.pass(
      'linux-underlay',
      `The VTEP address of ${name} responds through ${interfaceName}`,
      name,
    );
  }
}
