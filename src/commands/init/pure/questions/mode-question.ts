// `init` asks for the mode of each BIG-IP. It recommends a mode based on the BIG-IP's tunnels and self IPs. Non-interactive
// runs use the recommended mode.

import { CNI_DRIVERS } from '../../../../core/cni/registry.ts';
import {
  explainTunnelNeedsStatedBackend,
  STATE_VXLAN_ADVICE,
} from '../../../../core/flannel/default-backend.ts';
import { isVxlan, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import { formatAddress } from '../../../../util/net/address.ts';
import {
  type Answers,
  findDiscoveredBigip,
  findExistingTunnel,
  getAnsweredManagementUrl,
  type InitFacts,
  isStaticRoutesSelected,
} from '../answers.ts';
import { listPodRoutesViaNodes } from '../existing/existing-path.ts';
import { findUnmanageableTunnelWarning } from '../existing/existing-tunnels.ts';
import { listNodeIpv4Addresses, listNodeLeases } from '../node-addresses.ts';
import type { Question } from './question.ts';
import { findSelfIpInNodeNetwork } from './suggest-self-ip.ts';

const MODES = [
  { value: 'static-routes', name: "Static routes: requires a self IP in the nodes' network" },
  { value: 'vxlan', name: "VXLAN tunnel: works in the nodes' network and across routers" },
] as const;

type Recommendation = Pick<Question, 'initial' | 'isGuess' | 'isSettled' | 'note' | 'warning'>;

/** Builds the question that chooses between static routes and a VXLAN tunnel for the BIG-IP at `index`. */
export function buildModeQuestion(
  index: number,
  config: NetworkConfig,
  answers: Answers,
  facts: InitFacts,
): Question {
  const supportsTunnel = isVxlan(config) && usesFlannel(facts);
  const recommendation = supportsTunnel
    ? recommendMode(index, answers, facts)
    : selectStaticRoutesWithoutPrompt(index, config, answers, facts);

  const recommendedMode = recommendation.isGuess ? undefined : recommendation.initial;
  const choices = MODES.map(({ value, name }) => ({
    value,
    name: value === recommendedMode ? `${name} (recommended)` : name,
  }));
  const message = `BIG-IP ${index + 1}: mode:`;
  return { id: `bigips.${index}.mode`, message, choices, ...recommendation };
}

function recommendMode(index: number, answers: Answers, facts: InitFacts): Recommendation {
  const tunnel = findExistingTunnel(index, answers, facts);
  if (tunnel !== undefined) {
    const note = `The BIG-IP's tunnel ${tunnel.names.tunnel} is already connected to the pod network.`;
    return { initial: 'vxlan', note };
  }

  const recommendation = recommendModeByNetwork(index, answers, facts);
  const tunnelWarning = findUnmanageableTunnelWarning(index, answers, facts);
  if (tunnelWarning === null) return recommendation;
  const warning = [tunnelWarning, recommendation.warning].filter(Boolean).join(' ');
  return { ...recommendation, isSettled: false, warning };
}

function recommendModeByNetwork(index: number, answers: Answers, facts: InitFacts): Recommendation {
  const coverage = countNodesOnBigipNetworks(index, answers, facts);
  const hasRestAccess = getAnsweredManagementUrl(index, answers) !== '';
  if (!hasRestAccess && facts.cluster === null) {
    const note =
      'Without REST access, a tunnel needs less upkeep, because static routes must be entered in tmsh for each new node.';
    return { initial: 'vxlan', isGuess: true, note };
  }
  if (coverage === null) {
    const note =
      "Static routes are recommended if the BIG-IP has a self IP in the nodes' network. Otherwise, choose the tunnel.";
    return { initial: 'static-routes', isGuess: true, note };
  }
  const { selfIp, totalNodes } = coverage;
  if (selfIp === undefined) {
    const note = "The BIG-IP has no self IP in the nodes' network, so it needs a VXLAN tunnel.";
    return { initial: 'vxlan', isSettled: true, note };
  }
  if (selfIp.connectedNodes < totalNodes) {
    // If the BIG-IP already has routes to some nodes, the others may be excluded on purpose. A tunnel would then replace a
    // working setup.
    const initial = hasRoutesToNodes(index, answers, facts) ? 'static-routes' : 'vxlan';
    return { initial, warning: formatNodesOutsideNetworkWarning(selfIp, totalNodes) };
  }

  const isHaPeer = answers.get(`bigips.${index}`)?.startsWith('https:');
  if (isHaPeer) {
    return isStaticRoutesSelected(index - 1, answers)
      ? { initial: 'static-routes', isSettled: true }
      : { initial: 'vxlan', note: "The BIG-IP's HA peer uses a VXLAN tunnel." };
  }
  const note = `The BIG-IP's self IP ${selfIp.address} is in the nodes' network, so both modes work. Static routes are simpler.`;
  return { initial: 'static-routes', note };
}

function hasRoutesToNodes(index: number, answers: Answers, facts: InitFacts): boolean {
  const device = findDiscoveredBigip(index, answers, facts)?.device;
  return device !== undefined && listPodRoutesViaNodes(device, listNodeLeases(facts)).length > 0;
}

/** Selects static routes without prompting, because a tunnel requires flannel's vxlan backend. */
function selectStaticRoutesWithoutPrompt(
  index: number,
  config: NetworkConfig,
  answers: Answers,
  facts: InitFacts,
): Recommendation {
  const staticRoutes = { initial: 'static-routes', isSettled: true };
  const coverage = countNodesOnBigipNetworks(index, answers, facts);
  if (coverage === null) return staticRoutes;

  const { selfIp, totalNodes } = coverage;
  if (selfIp === undefined) {
    const secondaryInterfaceWarning = describeSecondaryInterface(index, answers, facts);
    if (secondaryInterfaceWarning) return { ...staticRoutes, warning: secondaryInterfaceWarning };

    const [nodeAddress = 0n] = listNodeIpv4Addresses(facts).flat();
    const alternative = usesFlannel(facts) ? ` ${explainWhyNoTunnel(config)}` : '';
    const warning = `Static routes require a self IP in the nodes' network, but this BIG-IP has none there. Create a self IP in the same network as the node ${formatAddress(4, nodeAddress)} first.${alternative}`;
    return { ...staticRoutes, warning };
  }
  if (selfIp.connectedNodes < totalNodes) {
    return { ...staticRoutes, warning: formatNodesOutsideNetworkWarning(selfIp, totalNodes) };
  }
  const note = `The BIG-IP's self IP ${selfIp.address} is in the nodes' network, so one static route per node is sufficient.`;
  return { ...staticRoutes, note };
}

function explainWhyNoTunnel(config: NetworkConfig): string {
  return config.usesDefaultBackend
    ? `${explainTunnelNeedsStatedBackend(config)} ${STATE_VXLAN_ADVICE}`
    : "A tunnel is not an option, because it requires flannel's vxlan backend.";
}

/** Returns instructions for routing through the nodes' second interface, or null if the BIG-IP has no self IP in that interface's network. */
function describeSecondaryInterface(
  index: number,
  answers: Answers,
  facts: InitFacts,
): string | null {
  const { cni = 'flannel', nodes = [] } = facts.cluster ?? {};
  const networks = nodes
    .flatMap((node) => CNI_DRIVERS[cni].secondaryInterfaces?.listAddresses(node) ?? [])
    .map(parseBigipSubnet);
  const selfIp = findDiscoveredBigip(index, answers, facts)?.selfIps?.find((address) =>
    networks.some((network) => isAddressInSubnet(address, network)),
  );
  if (selfIp === undefined) return null;

  return `This BIG-IP shares a network only with the nodes' second interface. To use that interface, choose ${stripRouteDomainAndMask(selfIp)} as publicIP, and list the nodes' IPs on that interface under kubernetes.nodes in the site file. OVN-Kubernetes also needs ipForwarding set to Global.`;
}

/** Counts the nodes that share a network with the BIG-IP. Returns null if self IPs or nodes are unknown. */
function countNodesOnBigipNetworks(index: number, answers: Answers, facts: InitFacts) {
  const selfIps = findDiscoveredBigip(index, answers, facts)?.selfIps;
  const totalNodes = listNodeIpv4Addresses(facts).length;
  if (!selfIps || totalNodes === 0) return null;
  return { selfIp: findSelfIpInNodeNetwork(selfIps, facts), totalNodes };
}

function formatNodesOutsideNetworkWarning(
  { address, connectedNodes }: { readonly address: string; readonly connectedNodes: number },
  totalNodes: number,
): string {
  return `Only ${connectedNodes} of ${totalNodes} nodes ${connectedNodes === 1 ? 'shares' : 'share'} a network with a self IP of this BIG-IP, such as ${address}. To reach the other nodes with static routes, the BIG-IP also needs a self IP in their network.`;
}

function usesFlannel({ cluster }: InitFacts): boolean {
  return (cluster?.cni ?? 'flannel') === 'flannel';
}
