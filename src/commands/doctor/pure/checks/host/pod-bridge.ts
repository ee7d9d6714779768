import { ipv4Subnet } from '../../../../../core/flannel/lease.ts';
import { isAddressInSubnet } from '../../../../../core/model/bigip/addresses.ts';
import {
  findIpv4Address,
  findLink,
  type HostState,
  type Link,
} from '../../../../../core/model/host.ts';
import type { HostNode } from '../../../../../core/plan/host/host-node.ts';
import { formatAddress, formatSubnet, type Subnet } from '../../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../../util/shell-quote.ts';
import { failureOf, MAY_BREAK_LOCAL_NODE, type Report } from '../../findings.ts';
import { createNonDisruptiveFix, LIVE_RESTORE_ADVICE } from '../../fixes/remediation.ts';

export const DOCKER_BRIDGE = 'docker0';

const POD_BRIDGE_NAMES = [DOCKER_BRIDGE, 'cni0', 'cbr0'];

const MISSING_BIP_ADVICE = `If these containers are not pods and need no flannel address, change nothing. Otherwise, make dockerd start with that \`--bip\`, usually through the environment file that flannel writes for Docker. Then restart Docker, which stops all containers on this node. ${LIVE_RESTORE_ADVICE} Finally, recreate the pods that keep their old address.`;

/** Checks that the bridge of the local node's pods is up, and has an address in the node's subnet. */
export function checkPodBridge(node: HostNode, report: Report): void {
  const { host, lease, config } = node;
  const subnet = ipv4Subnet(lease);
  const clusterCidr = config.ipv4?.network;
  if (!subnet || !clusterCidr) {
    const cause = failureOf(['linux-node']);
    report.skip('linux-bridge', {
      message: "This node's pod subnet is unknown",
      causedBy: [cause],
    });
    return;
  }

  const subnetText = formatSubnet(subnet);
  const [bridge] = listPodBridges(host, subnet);
  const namedBridge = host.links.find(({ name }) => POD_BRIDGE_NAMES.includes(name));
  const staleAddress = namedBridge && findAddressInSubnet(namedBridge, clusterCidr);
  const missingBip = describeMissingBip(node);

  if (bridge?.isUp) {
    report.pass('linux-bridge', `Bridge ${bridge.name} is up with subnet ${subnetText}`);
  } else if (bridge) {
    report.problem('linux-bridge', {
      message: `The bridge ${bridge.name} is down, so the pods on this node have no connectivity.`,
      remediation: createNonDisruptiveFix(`ip link set dev ${quoteShellWord(bridge.name)} up`),
      needsNoLease: true,
      impact: MAY_BREAK_LOCAL_NODE,
    });
  } else if (staleAddress) {
    const { name } = namedBridge;
    const current = `${staleAddress.address}/${staleAddress.length}`;
    const desired = formatBridgeAddress(subnet);
    report.problem('linux-bridge', {
      message: `This node's subnet is now ${subnetText}, but the bridge ${name} still has an address from another subnet. Pods on that bridge have IPs that are not routed to this node.`,
      expected: desired,
      found: current,
      remediation: {
        commands: [
          `ip addr add ${desired} dev ${quoteShellWord(name)}`,
          `ip addr del ${current} dev ${quoteShellWord(name)}`,
        ],
        interrupts: `Pods and other containers on ${name} lose connectivity and must be recreated.`,
      },
      advice: `If Docker reads subnet.env, restart Docker instead of running these commands. ${LIVE_RESTORE_ADVICE} Then recreate the pods. Restarting flanneld does not change their addresses.`,
      impact: MAY_BREAK_LOCAL_NODE,
    });
  } else if (missingBip !== null) {
    report.warn('linux-bridge', { message: missingBip, advice: MISSING_BIP_ADVICE });
  } else {
    report.skip('linux-bridge', explainMissingBridge(host, subnet));
  }
}

/** Lists the interfaces, except flannel's own, that have an address in the node's pod subnet. */
export function listPodBridges({ links }: HostState, subnet: Subnet): Link[] {
  return links.filter((link) => !link.vxlan && findAddressInSubnet(link, subnet));
}

/**
 * Says that Docker runs containers outside the node's subnet. Returns null unless it is known that nothing else gives that subnet to pods,
 * because plain Docker containers are normal beside a CNI plugin.
 */
export function describeMissingBip({ host, lease }: HostNode): string | null {
  const subnet = ipv4Subnet(lease);
  const dockerAddress = findDockerAddress(host);
  const hasContainer = host.links.some(
    ({ kind, master }) => kind === 'veth' && master === DOCKER_BRIDGE,
  );
  if (!subnet || dockerAddress === null || !hasContainer) return null;
  if (host.hasCniConfig !== false || mayHavePodsInSubnet(host, subnet)) return null;

  return `Docker runs containers on ${DOCKER_BRIDGE} (${dockerAddress}), outside this node's subnet, and no CNI config was found. If they are pods, Docker is missing flannel's \`--bip=${formatBridgeAddress(subnet)}\`, and a BIG-IP cannot reach them.`;
}

/** Canal has no bridge, and routes each pod's address to its veth. */
function mayHavePodsInSubnet(host: HostState, subnet: Subnet): boolean {
  if (listPodBridges(host, subnet).length > 0 || host.unreadTables?.includes('route')) return true;
  return host.routes.some(
    ({ dst, dev }) => isAddressInSubnet(dst, subnet) && findLink(host, dev ?? '')?.kind === 'veth',
  );
}

/** A Docker that has started without flannel's options can look like an unused Docker on a CNI node that has no pod yet. */
function explainMissingBridge(host: HostState, subnet: Subnet): string {
  const observation = `No bridge has an IP in ${formatSubnet(subnet)}. With a CNI plugin, that is normal until the first pod starts`;
  const dockerAddress = findDockerAddress(host);
  if (dockerAddress === null) return observation;

  return `${observation}. ${DOCKER_BRIDGE} has ${dockerAddress}. If pods use that bridge, Docker needs flannel's \`--bip=${formatBridgeAddress(subnet)}\``;
}

/** Returns the IPv4 address of Docker's bridge with its prefix length, or null if there is none. */
function findDockerAddress(host: HostState): string | null {
  const ipv4 = findIpv4Address(findLink(host, DOCKER_BRIDGE));
  return ipv4 ? `${ipv4.address}/${ipv4.length}` : null;
}

function formatBridgeAddress({ base, length }: Subnet): string {
  return `${formatAddress(4, base + 1n)}/${length}`;
}

function findAddressInSubnet({ addresses }: Link, subnet: Subnet) {
  return addresses.find(({ address }) => isAddressInSubnet(address, subnet));
}
