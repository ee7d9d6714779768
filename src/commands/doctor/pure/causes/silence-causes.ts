// The possible reasons why pods or node ports do not respond although the BIG-IP's path to them is correct. docs/troubleshooting.md
// explains each of them under the same title.

import { extractNamespace } from '../../../../core/cis/publication.ts';
import { CNI_DRIVERS } from '../../../../core/cni/registry.ts';
import { effectiveVxlanPort } from '../../../../core/flannel/compare-config.ts';
import { isVxlan } from '../../../../core/flannel/network-config.ts';
import { type Advice, joinAdvice } from '../../../../core/model/advice.ts';
import type { KubeServicePort } from '../../../../core/model/service.ts';
import { formatFlannelDeviceName } from '../../../../core/plan/host/pinned-device.ts';
import { testsOtherAddress } from '../../../../core/traffic/monitor-strength.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import { describeIdleTunnel } from '../../../../core/traffic/routing/idle-tunnel.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { formatObjectCommand } from '../fixes/kubectl-command.ts';
import { describeMonitors, describeSendDefects } from '../fixes/test-member.ts';
import type { SilentTarget } from './silent-targets.ts';
import {
  describeDistantEndpoints,
  describeMacComparison,
  hasUnreadMac,
  listDistantEndpoints,
} from './tunnel-faults.ts';

export interface Silence {
  readonly traffic: Traffic;
  readonly targets: readonly SilentTarget[];
  /** A pool of these targets that may still serve its clients. */
  readonly servingPool: Pool | undefined;
}

/**
 * `certain`: the fault itself was observed. `likely`: any other cause would need several faults at once. `supported`: an observation points
 * to it. `unlikely`: one points away from it.
 */
export const LIKELIHOODS = ['certain', 'likely', 'supported', 'possible', 'unlikely'] as const;

type Likelihood = (typeof LIKELIHOODS)[number];

export interface SilenceCause {
  readonly title: string;
  readonly isPolicy?: true;
  /** Returns false if the site cannot have this fault. */
  readonly fitsSite?: (traffic: Traffic) => boolean;
  /** Returns false if an observation rules the cause out for one target. */
  readonly explains: (target: SilentTarget, traffic: Traffic) => boolean;
  /** Gets only the targets that the cause explains, as does `hint`. The default is `possible`. */
  readonly weigh?: (silence: Silence) => Likelihood;
  readonly hint: (silence: Silence) => Advice;
}

const usesTunnel = ({ bigip }: Traffic) => bigip.mode === 'vxlan';
export const isPod = ({ kind }: SilentTarget) => kind === 'pod';
const isPodOnUnreachedNode = (target: SilentTarget) => isPod(target) && !target.isNodeReached;
const failsOnPort = ({ monitoredPort }: SilentTarget) => monitoredPort !== null;
const supportedIf = (condition: boolean): Likelihood => (condition ? 'supported' : 'possible');

export const NETWORK_UNAVAILABLE: SilenceCause = {
  title: "The node's pod network is not set up",
  explains: ({ kind, node }, { cluster }) =>
    kind !== 'host-network-pod' && cluster.isNetworkUnavailable(node ?? ''),
  weigh: () => 'certain',
  hint: ({ targets }) =>
    `The NetworkUnavailable condition is true on ${formatNodes(targets)}. Check the CNI plugin's pod there, and its log.`,
};

export const OTHER_DESTINATION: SilenceCause = {
  title: 'The monitor tests another address or port',
  explains: (target, traffic) => listOtherDestinations(target, traffic).length > 0,
  weigh: ({ targets }) =>
    targets.every(({ isPoolUpElsewhere }) => isPoolUpElsewhere) ? 'unlikely' : 'supported',
  hint: ({ targets, traffic }) =>
    `Check that this destination is intended, and that it answers: ${formatDistinct(targets.flatMap((target) => listOtherDestinations(target, traffic)))}.`,
};

/** Causes that are equally likely are listed in this order. */
export const SILENCE_CAUSES: readonly SilenceCause[] = [
  NETWORK_UNAVAILABLE,
  OTHER_DESTINATION,
  {
    title: 'OVN-Kubernetes translates the replies',
    fitsSite: ({ cluster }) => CNI_DRIVERS[cluster.site.cni].needsReturnPath === true,
    explains: (target) => isPod(target) && !target.answersPings,
    weigh: () => 'supported',
    hint: () =>
      "Replies get the node's IP as their source, unless the namespace has an AdminPolicyBasedExternalRoute.",
  },
  {
    title: "The nodes have an old MAC for the BIG-IP's tunnel",
    fitsSite: (traffic) => usesTunnel(traffic) && hasUnreadMac(traffic),
    explains: isPodOnUnreachedNode,
    hint({ traffic }) {
      const idleTunnel = describeIdleTunnel(traffic.bigip.name, traffic.device);
      const cause = idleTunnel?.cause ?? "Only a BIG-IP Administrator can read the tunnel's MAC.";
      return `${cause} ${describeMacComparison(traffic)}`;
    },
  },
  {
    title: 'flannel uses the wrong interface',
    fitsSite: (traffic) => listDistantEndpoints(traffic).length > 0,
    explains: isPodOnUnreachedNode,
    hint: ({ traffic }) => describeDistantEndpoints(traffic) ?? '',
  },
  {
    title: 'The BIG-IP does not reach the node',
    explains: (target, traffic) =>
      !target.isNodeReached && (!isPod(target) || mayLackRoute(target, traffic)),
    weigh: ({ targets }) => supportedIf(targets.some(({ answersPings }) => answersPings === false)),
    hint: ({ targets, traffic }) =>
      targets.some((target) => mayLackRoute(target, traffic))
        ? `The route to the pods on ${formatNodes(targets)} may be missing. The BIG-IP uses its default route, so check that the router forwards the pod subnets.`
        : `Check the VLAN, routers and security groups between the BIG-IP and ${formatNodes(targets)}.`,
  },
  {
    title: 'The node does not forward to pods on other nodes',
    explains: (target, { cluster }) =>
      isPod(target)
        ? CNI_DRIVERS[cluster.site.cni].borrowsAddresses === true &&
          !target.answersPings &&
          cluster.findBorrowingNode(target.ip) !== undefined
        : target.kind === 'node-port' && target.isUpOnlyBesidePods,
    weigh: () => 'supported',
    hint: ({ targets }) => {
      const reason = targets.every(isPod)
        ? 'The node that has the subnet must forward the packets to the node that runs the pod.'
        : 'The node port is up only on the nodes that run a pod of the Service.';
      return `${reason} Check the FORWARD chain, and the pod network between the nodes.`;
    },
  },
  {
    title: 'kube-proxy does not serve the node ports',
    explains: (target) =>
      target.mayNeedKubeProxy && failsOnPort(target) && !target.doesNodePortAnswer,
    weigh: ({ targets }) =>
      supportedIf(affectsSeveralServices(targets) || targets.some(isOnlyNodeAffected)),
    hint: ({ targets }) =>
      `No monitor gets an answer from a node port on ${formatNodes(targets)}. Check that kube-proxy, or its replacement, runs there, and read its log.`,
  },
  {
    title: 'The Service has no pod behind the port',
    explains: (target, traffic) =>
      target.kind === 'node-port' && failsOnPort(target) && !arePodsKnown(target, traffic),
    hint: () =>
      'Check that the Service has ready pods, and that the members use its current node port or host port. With externalTrafficPolicy: Local, only the nodes that run a ready pod answer.',
  },
  {
    title: 'A host firewall drops forwarded packets',
    explains: (target) => isPod(target) && !target.doNeighboursRespond,
    weigh: weighPortFilter,
    hint: ({ targets }) =>
      targets.every(({ isNodeReached }) => isNodeReached)
        ? "On the node, check that the FORWARD chain accepts the BIG-IP's connections, and not only its pings."
        : 'On the node, check that net.ipv4.ip_forward is 1, and that the FORWARD chain accepts traffic from the BIG-IP.',
  },
  {
    title: "A firewall blocks the tunnel's UDP port",
    fitsSite: usesTunnel,
    explains: isPodOnUnreachedNode,
    hint: ({ traffic }) =>
      `Allow UDP port ${effectiveVxlanPort(traffic.cluster.site.network.config)} between the BIG-IP and the nodes, in both directions, also in each node's own firewall.`,
  },
  {
    title: 'A network policy blocks the BIG-IP',
    isPolicy: true,
    explains: (target, traffic) =>
      mayPolicyApply(target) && listPolicies(target, traffic)?.length !== 0,
    weigh: ({ targets, traffic }) =>
      supportedIf(
        targets.some((target) => listPolicies(target, traffic) !== null) ||
          targets.some((target) => isPod(target) && isAloneInLosingPings(target)),
      ),
    hint: describePolicies,
  },
  {
    title: "The monitor's send string is malformed",
    explains: ({ malformedMonitors, cannotConnect }) =>
      malformedMonitors.length > 0 && !cannotConnect,
    weigh: ({ targets }) => supportedIf(targets.some(({ answersPings }) => answersPings !== false)),
    hint: ({ targets }) =>
      describeSendDefects(targets.flatMap(({ malformedMonitors }) => malformedMonitors)) ?? '',
  },
  {
    title: 'The pods do not answer the monitor',
    explains: (target, traffic) =>
      failsOnPort(target) && !(target.isPoolUpElsewhere && forwardsToEveryPod(target, traffic)),
    weigh: ({ targets }) =>
      supportedIf(!pointsToNodes(targets) && targets.some(({ answersPings }) => answersPings)),
    hint: describePortChecks,
  },
  {
    title: 'A firewall blocks the port',
    explains: (target) => !isPod(target),
    weigh: ({ targets }) => (doOnlyPingsReachNodes(targets) ? 'likely' : 'possible'),
    hint: ({ targets }) =>
      `Allow ${formatDistinct(targets.map(namePort))} from the BIG-IP to ${formatNodes(targets)}, in the host firewall and in security groups.`,
  },
  {
    title: 'The hypervisor or cloud drops pod addresses',
    fitsSite: (traffic) => !usesTunnel(traffic),
    explains: isPodOnUnreachedNode,
    hint: () => 'Check that its port security lets the nodes send packets from pod IPs.',
  },
  {
    title: 'The reverse path filter drops requests',
    explains: ({ isNodeReached }) => !isNodeReached,
    hint: () => 'On nodes with several interfaces, check that rp_filter is not 1.',
  },
  {
    // Pings are unaffected, because their checksum is not offloaded.
    title: 'Checksum offload corrupts TCP packets in the tunnel',
    fitsSite: (traffic) => !hasUnreadMac(traffic),
    explains: (target, traffic) => failsOnPort(target) && mayOnlyTcpFailInTunnel(target, traffic),
    weigh: weighPortFilter,
    hint: ({ traffic }) =>
      `If the BIG-IP can ping the pods, disable it on the nodes:\n  ethtool -K ${formatFlannelDeviceName('ipv4', traffic.cluster.site.network.config.vxlan.vni)} tx-checksum-ip-generic off`,
  },
  {
    title: 'A policy of the CNI plugin blocks the BIG-IP',
    isPolicy: true,
    explains: (target, traffic) =>
      mayPolicyApply(target) && listPolicies(target, traffic)?.length === 0,
    weigh: () => 'unlikely',
    hint: ({ targets }) =>
      `No NetworkPolicy restricts ingress in ${formatDistinct(targets.flatMap((target) => getNamespace(target) ?? []))}. Check the plugin's own kinds of policy, if it has any.`,
  },
];

/** Weighs a fault of the nodes that may let pings through. It is unlikely if one application fails while pods on other nodes are up. */
function weighPortFilter({ targets, traffic }: Silence): Likelihood {
  if (pointsToNodes(targets)) return 'supported';
  const isAnyPodUp = traffic.paths.some(({ evidence }) => evidence.monitor === 'up');
  return isAnyPodUp && targets.every(({ answersPings }) => answersPings) ? 'unlikely' : 'possible';
}

/** Returns whether pings reach a node on which no member responds, and one broken application or pod would not explain that. */
function pointsToNodes(targets: readonly SilentTarget[]): boolean {
  const suspects = targets.filter((target) => target.isNodeReached && !target.doNeighboursRespond);
  const ofWorkingPools = suspects.filter(({ isPoolUpElsewhere }) => isPoolUpElsewhere);
  return affectsSeveralServices(suspects) || differOnOneNode(ofWorkingPools, ({ ip }) => ip);
}

/** Returns whether several nodes reply to pings, while the node ports of several Services are silent on every node. */
function doOnlyPingsReachNodes(targets: readonly SilentTarget[]): boolean {
  const isSilentEverywhere = (target: SilentTarget) =>
    !target.isPoolUpElsewhere && !target.doesNodePortAnswer && target.answersPings !== false;
  return (
    new Set(targets.map(({ node }) => node)).size > 1 &&
    affectsSeveralServices(targets) &&
    targets.every(isSilentEverywhere) &&
    targets.some(({ answersPings }) => answersPings)
  );
}

function affectsSeveralServices(targets: readonly SilentTarget[]): boolean {
  return differOnOneNode(targets, ({ service, member }) => service ?? member?.pool);
}

function differOnOneNode(
  targets: readonly SilentTarget[],
  getValue: (target: SilentTarget) => string | undefined,
): boolean {
  const targetsByNode = groupBy(targets, ({ node }) => node);
  return targetsByNode.values().some((neighbours) => new Set(neighbours.map(getValue)).size > 1);
}

/** A node port uses flannel's tunnel between the nodes, whatever the mode of the BIG-IP. */
function mayOnlyTcpFailInTunnel(target: SilentTarget, traffic: Traffic): boolean {
  const { cni, network } = traffic.cluster.site;
  if (!isPod(target))
    return target.isUpOnlyBesidePods && cni === 'flannel' && isVxlan(network.config);
  const mayPingsArrive = target.isNodeReached || target.answersPings === undefined;
  return usesTunnel(traffic) && !target.doNeighboursRespond && mayPingsArrive;
}

function mayLackRoute({ ip }: SilentTarget, traffic: Traffic): boolean {
  return traffic.findPath(ip)?.routeDoubt === 'unverified';
}

function isOnlyNodeAffected({ isPoolUpElsewhere, answersPings }: SilentTarget): boolean {
  return isPoolUpElsewhere && answersPings !== false;
}

function isAloneInLosingPings({ isNodeReached, answersPings }: SilentTarget): boolean {
  return isNodeReached && answersPings === false;
}

/** If the pods are known, a node port that their absence closes is reported as such, and does not become a target. */
function arePodsKnown({ service = '' }: SilentTarget, { cluster }: Traffic): boolean {
  const ports = cluster.getServiceDirectory().get(service)?.ports ?? [];
  return cluster.getEndpoints() !== null && ports.some(({ nodePort }) => nodePort !== undefined);
}

/** A host port, and a node port with `externalTrafficPolicy: Local`, lead only to the pods of their own node. */
function forwardsToEveryPod(
  { mayNeedKubeProxy, service = '' }: SilentTarget,
  { cluster }: Traffic,
): boolean {
  const definition = cluster.getServiceDirectory().get(service);
  return mayNeedKubeProxy && definition !== undefined && !definition.isTrafficPolicyLocal;
}

function listOtherDestinations({ member }: SilentTarget, traffic: Traffic): string[] {
  if (member === null) return [];
  return traffic.listMonitors(member).flatMap((monitor) => {
    const differences = [
      testsOtherAddress(monitor, member) ? `${monitor.address}` : [],
      monitor.port !== undefined && monitor.port !== member.port ? `port ${monitor.port}` : [],
    ].flat();
    return differences.length > 0 ? `${differences.join(' ')} (${monitor.path})` : [];
  });
}

/** Policies do not apply to the host network, and an ICMP monitor of a node port does not reach a pod. */
function mayPolicyApply(target: SilentTarget): boolean {
  return isPod(target)
    ? !target.isFlannelDevice
    : target.kind === 'node-port' && failsOnPort(target);
}

function getNamespace({ service }: SilentTarget): string | undefined {
  return service && extractNamespace(service);
}

/** Lists the NetworkPolicies that restrict ingress in a target's namespace, as `NAMESPACE/NAME`. Null if they are unknown. */
function listPolicies(target: SilentTarget, { cluster }: Traffic): string[] | null {
  const namespace = getNamespace(target);
  const names = namespace === undefined ? null : cluster.listIngressPolicies(namespace);
  return names?.map((name) => `${namespace}/${name}`) ?? null;
}

/** Neither TLS nor the response matters to a monitor that cannot connect. */
function describePortChecks({ targets, traffic }: Silence): Advice {
  const [firstPort, ...otherPorts] = new Set(
    targets.map((target) => nameTargetPort(target, traffic)),
  );
  const port = firstPort && otherPorts.length === 0 ? firstPort : 'the monitored port';
  const portCheck = `Check that they listen on ${port}, and not only on 127.0.0.1`;
  const members = targets.flatMap(({ member, cannotConnect }) =>
    cannotConnect ? [] : (member ?? []),
  );
  if (members.length === 0) return `${portCheck}.`;
  const responseCheck = `${portCheck}, and that the pool's monitor expects their response.`;
  return joinAdvice([responseCheck, ...describeMonitors(members, traffic)], ' ');
}

/** Names the Service's `targetPort` if the monitor tests it. A Service can name a port on which its ready pods do not listen. */
function nameTargetPort(target: SilentTarget, { cluster }: Traffic): string | null {
  const { kind, service = '', monitoredPort, member } = target;
  const ports = cluster.getServiceDirectory().get(service)?.ports ?? [];
  const isMemberPort = ({ nodePort, targetPort }: KubeServicePort) => {
    if (kind === 'node-port') return nodePort === member?.port;
    return typeof targetPort === 'string' ? ports.length === 1 : targetPort === member?.port;
  };
  const servicePort = monitoredPort === member?.port && ports.find(isMemberPort);
  return servicePort
    ? `port ${servicePort.targetPort}, which is the targetPort of the Service ${service}`
    : null;
}

function describePolicies({ targets, traffic }: Silence): string {
  const policies = targets.flatMap((target) => listPolicies(target, traffic) ?? []);
  const [example] = policies;
  const sentences = [
    policies.length > 0 &&
      `These NetworkPolicies restrict ingress, and their rules were not evaluated: ${formatDistinct(policies)}.`,
    "Allow the BIG-IP's self IPs and SNAT addresses.",
    targets.every(isPod)
      ? !usesTunnel(traffic) &&
        'The check bigip-self-ip, which --verbose lists, shows the rule to add.'
      : "Behind a node port, allow the nodes' addresses too, because a node may replace the source address.",
  ].filter((sentence) => sentence !== false);
  const command = example ? formatObjectCommand('describe', 'networkpolicy', example) : '';
  return `${sentences.join(' ')}${command}`;
}

function namePort({ monitoredPort }: SilentTarget): string {
  if (monitoredPort === null) return 'ICMP';
  return monitoredPort === 0 ? 'all ports' : `port ${monitoredPort}`;
}

function formatNodes(targets: readonly SilentTarget[]): string {
  return formatDistinct(targets.map(({ node, ip }) => node ?? ip));
}

export function formatDistinct(items: readonly string[]): string {
  return items.length === 0 ? '' : truncatedList([...new Set(items)]);
}
