// `init` asks for the mode of each BIG-IP. The recommendation comes from the tunnels and self IPs
// that were read from the device, and it is also the value that non-interactive runs use.

import { CNI_DRIVERS } from '../cni/registry.ts';
import { isAddressInSubnet, parseBigipSubnet, toPlainAddress } from '../model/bigip/addresses.ts';
import { formatAddress } from '../net/address.ts';
import {
  type Answers,
  findDiscoveredBigip,
  findExistingTunnel,
  type InitFacts,
  isStaticRoutesSelected,
} from './answers.ts';
import { listDirectRoutes } from './existing-path.ts';
import { listNodeIpv4Addresses, listNodeLeases } from './node-addresses.ts';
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
  hasVxlanBackend: boolean,
  answers: Answers,
  facts: InitFacts,
): Question {
  const supportsTunnel = hasVxlanBackend && usesFlannel(facts);
  const recommendation = supportsTunnel
    ? recommendMode(index, answers, facts)
    : requireStaticRoutes(index, answers, facts);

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

  const coverage = measureNodeCoverage(index, answers, facts);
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
    // Existing routes show that the other nodes may be left out on purpose, so a tunnel would replace a working setup.
    const initial = hasRoutesToNodes(index, answers, facts) ? 'static-routes' : 'vxlan';
    return { initial, warning: formatPartialCoverage(selfIp, totalNodes) };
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
  return device !== undefined && listDirectRoutes(device, listNodeLeases(facts)).length > 0;
}

/** Selects static routes without prompting, because a tunnel requires flannel's vxlan backend. */
function requireStaticRoutes(index: number, answers: Answers, facts: InitFacts): Recommendation {
  const staticRoutes = { initial: 'static-routes', isSettled: true };
  const coverage = measureNodeCoverage(index, answers, facts);
  if (coverage === null) return staticRoutes;

  const { selfIp, totalNodes } = coverage;
  if (selfIp === undefined) {
    const secondaryInterfaceWarning = describeSecondaryInterface(index, answers, facts);
    if (secondaryInterfaceWarning) return { ...staticRoutes, warning: secondaryInterfaceWarning };

    const [nodeAddress = 0n] = listNodeIpv4Addresses(facts).flat();
    const alternative = usesFlannel(facts)
      ? " A tunnel is not an option, because it requires flannel's vxlan backend."
      : '';
    const warning = `Static routes require a self IP in the nodes' network, but this BIG-IP has none there. Create a self IP in the same network as the node ${formatAddress(4, nodeAddress)} first.${alternative}`;
    return { ...staticRoutes, warning };
  }
  if (selfIp.connectedNodes < totalNodes) {
    return { ...staticRoutes, warning: formatPartialCoverage(selfIp, totalNodes) };
  }
  const note = `The BIG-IP's self IP ${selfIp.address} is in the nodes' network, so one static route per node is sufficient.`;
  return { ...staticRoutes, note };
}

/** Explains how to use a self IP in the network of the nodes' second interface. Returns null if the BIG-IP has none there. */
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

  return `This BIG-IP shares a network only with the nodes' second interface. To use that interface, choose ${toPlainAddress(selfIp)} as publicIP, and list the nodes' IPs there under kubernetes.nodes in the site file. The cluster also needs ipForwarding set to Global.`;
}

/** Counts the nodes that share a network with the BIG-IP. Returns null if self IPs or nodes are unknown. */
function measureNodeCoverage(index: number, answers: Answers, facts: InitFacts) {
  const selfIps = findDiscoveredBigip(index, answers, facts)?.selfIps;
  const totalNodes = listNodeIpv4Addresses(facts).length;
  if (!selfIps || totalNodes === 0) return null;
  return { selfIp: findSelfIpInNodeNetwork(selfIps, facts), totalNodes };
}

function formatPartialCoverage(
  { address, connectedNodes }: { readonly address: string; readonly connectedNodes: number },
  totalNodes: number,
): string {
  return `Only ${connectedNodes} of ${totalNodes} nodes ${connectedNodes === 1 ? 'shares' : 'share'} a network with a self IP of this BIG-IP, such as ${address}. To reach the other nodes with static routes, the BIG-IP also needs a self IP in their network.`;
}

function usesFlannel({ cluster }: InitFacts): boolean {
  return (cluster?.cni ?? 'flannel') === 'flannel';
}
