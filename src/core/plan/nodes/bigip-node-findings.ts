/** The findings about the placeholder Nodes that represent BIG-IPs, which `bigip-nodes.ts` plans. */

import {
  addressToString,
  formatSubnet,
  parseSubnet,
  type Subnet,
  sameSubnet,
  subnetContains,
  subnetsOverlap,
} from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { truncatedList } from '../../../util/wording.ts';
import { PUBLIC_IP } from '../../flannel/annotations.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import { type Advice, advise, asSiteEdit, citeCommand } from '../../model/advice.ts';
import { isAddressInSubnet } from '../../model/bigip/addresses.ts';
import { type Finding, liveError, liveWarning, type RuleId } from '../../model/finding.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../../model/kube-node.ts';
import { getReadValue, listReadItems } from '../../model/reading.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { isUnallocatedSubnet } from '../../site/allocated-subnet.ts';
import type { Site, TunnelBigIp } from '../../site/site.ts';
import { suggestStaticRoutesEdit } from '../../site/snippets.ts';
import { describeIdleTunnel } from '../../traffic/routing/idle-tunnel.ts';
import { sharesNetworkWithNode } from './node-network.ts';

/** Advises recreating a BIG-IP's tunnel, which is the only way to give the tunnel a different MAC. */
export function adviseRecreatingTunnel(name: string): Advice {
  return advise`Recreate the tunnel so that it gets a different MAC. Run ${citeCommand('remove', name, '--only', name)}, then ${citeCommand('apply')}. ${name} cannot reach any pods between the two commands.`;
}

/** Creates the error for a BIG-IP whose tunnel has the same MAC as another Node. */
export function reportSharedTunnelMac(
  { name }: TunnelBigIp,
  mac: string,
  otherNode: string,
): Finding {
  const message = `The tunnel of ${name} has MAC ${mac}, which ${otherNode} also uses. Nodes can send traffic to only one of them.`;
  const fix = advise`Is the Node ${otherNode} left over from this BIG-IP, for example from its former address? If so, delete that Node, and then restart flanneld on every node. If it is another host, the MAC has to change. ${adviseRecreatingTunnel(name)}`;
  return { ...liveError('vtep-mac-shared', name, message, fix), leavesOut: true };
}

/** Creates the error for a BIG-IP whose Node cannot be written because its tunnel's MAC is unknown. */
export function reportUnknownTunnelMac({ name }: TunnelBigIp, observed: ObservedState): Finding {
  const idleTunnel = describeIdleTunnel(name, getObservedDevice(observed, name));
  if (idleTunnel) {
    const message = `Cannot write the placeholder Node for ${name}, which needs the MAC of the active unit's tunnel. ${idleTunnel.cause}`;
    return liveError('tunnel-missing', name, message, idleTunnel.fix);
  }

  const message = `Cannot write the placeholder Node for ${name}. The Node needs the tunnel's MAC, which was not read from the BIG-IP.`;
  const fix = advise`Run ${citeCommand('apply')} with access to the BIG-IP.`;
  return liveError('tunnel-missing', name, message, fix);
}

/** Creates the error for a MAC that was read from a BIG-IP or its Node, and that the site file would reject as `vtepMAC`. */
export function reportUnusableTunnelMac({ name }: TunnelBigIp, mac: string): Finding {
  const message = `The VTEP MAC ${mac} of ${name} is not a valid unicast MAC, so nodes cannot send traffic to it.`;
  const fix = advise`Check the tunnel's MAC on the BIG-IP. Then run ${citeCommand('apply')} with access to the BIG-IP.`;
  return { ...liveError('vtep-mac-unusable', name, message, fix), leavesOut: true };
}

/** The `providerID` patterns of clouds whose controller deletes any Node that has no matching machine. */
const NODE_DELETING_PROVIDERS = [
  /^(alicloud|aws|azure|civo|digitalocean|equinixmetal|exoscale|external-cloudstack|gce|harvester):/,
  /^(hcloud|hrobot|ibm|linode|nutanix|oci|openstack|packet|scaleway|tencentcloud|upcloud):/,
  /^(vmware-cloud-director|vsphere|vultr|yandex):/,
  // Oracle and Alibaba IDs may have no scheme: `ocid1.instance.oc1...`, `cn-hangzhou.i-...`.
  /^ocid1\.|^[\w-]+\.i-/,
];

/** Matches the `providerID` of platforms that retain a Node that has no machine, such as a BIG-IP's placeholder Node. */
const NODE_PRESERVING_PROVIDERS = /^(k3s|rke2|kind|metal3):/;

/**
 * Checks that a BIG-IP can have a Node with its name and subnet. Returns the error that prevents it, or null.
 *
 * @param bigipNode the BIG-IP's existing Node, if any
 */
export function checkBigipNodeAllowed(
  bigip: TunnelBigIp,
  nodes: readonly KubeNode[],
  bigipNode: KubeNode | undefined,
  observed: ObservedState,
): Finding | null {
  const { name, ipv4, entry } = bigip;
  const toError = (rule: RuleId, message: string, fix: Advice, object = name): Finding => ({
    ...liveError(rule, object, message, fix),
    about: name,
    leavesOut: true,
  });

  if (nodes.some((node) => node.name === name && node !== bigipNode)) {
    const message = `Cannot create a placeholder Node for the BIG-IP ${name}, because a real Node with a kubelet already has this name. That Node is left unchanged.`;
    return toError('node-name-taken', message, asSiteEdit('Rename the BIG-IP in the site file.'));
  }

  const cloudId = listProviderIds(nodes).find((id) =>
    NODE_DELETING_PROVIDERS.some((pattern) => pattern.test(id)),
  );
  if (cloudId && bigipNode === undefined) {
    const message = `Cannot create a placeholder Node for ${name}. The cluster's cloud controller (${getProviderScheme(cloudId)}) deletes any Node without a matching machine within seconds.`;
    // Kubernetes' cloud node lifecycle controller deletes a Node that has no machine (CIS issue 1817).
    return toError('cloud-deletes-node', message, suggestStaticRoutesEdit([entry]));
  }

  if (isUnallocatedSubnet(ipv4.subnet)) return null;
  const subnet = formatSubnet(ipv4.subnet);
  const keys = nameKeysThatSetSubnet(bigip);
  // A Node's podCIDR is immutable, so a Node that already has the unusable subnet must be deleted.
  const currentSubnet = bigipNode && parseIpv4PodSubnet(bigipNode);
  const mustDeleteNode = keys === null || (currentSubnet && sameSubnet(currentSubnet, ipv4.subnet));
  const adviseNewSubnet = (removeFlags: readonly string[], nextSteps: Advice) => {
    const omitSubnet = asSiteEdit(
      `Remove ${keys} from the site file, so that Kubernetes allocates a free subnet.`,
    );
    if (!mustDeleteNode) return omitSubnet;
    const removeCommand = citeCommand('remove', name, ...removeFlags);
    if (keys === null) return advise`Run ${removeCommand}. ${nextSteps}`;
    return advise`${omitSubnet} Next, run ${removeCommand}. ${nextSteps}`;
  };

  const clusterRange = findIpv4ClusterCidr(observed);
  if (clusterRange && !subnetContains(clusterRange, ipv4.subnet)) {
    const message = `Subnet ${subnet} of ${name} is outside the cluster CIDR ${formatSubnet(clusterRange)} (--cluster-cidr). kube-controller-manager cannot restart while a Node has such a podCIDR.`;
    // The suggested `remove` command deletes the self IP as well as the Node. Otherwise, the new Node would get the same subnet
    // from that self IP.
    const fix = adviseNewSubnet(
      [],
      advise`Then run ${citeCommand('apply')}. ${name} cannot reach any pods from the removal until this command finishes.`,
    );
    // A podCIDR outside the cluster CIDR stops kube-controller-manager 1.20 from starting (Kubernetes issues 82773 and
    // 95948; k3s issue 3967).
    return toError('outside-cluster-cidr', message, fix);
  }

  const conflictingNode = nodes.find((node) => {
    const nodeSubnet = parseIpv4PodSubnet(node);
    return node !== bigipNode && nodeSubnet !== null && subnetsOverlap(nodeSubnet, ipv4.subnet);
  });
  if (!conflictingNode) return null;

  const message = `Subnet ${subnet} of ${name} is already in use as the podCIDR of Node ${conflictingNode.name}.`;
  const holderAddress = conflictingNode.annotations[PUBLIC_IP];
  if (bigipNode === undefined && holderAddress !== undefined && !isMachineNode(conflictingNode)) {
    const publicIP = addressToString(ipv4.publicIP);
    const details = `That Node has no kubelet, and its public-ip annotation is ${holderAddress}, while ${name} has ${publicIP}.`;
    const fix = `If the Node belongs to another device, give ${name} a different subnet. If it represents ${name}, and ${publicIP} is correct, run:\n  kubectl annotate --overwrite node ${quoteShellWord(conflictingNode.name)} ${PUBLIC_IP}=${publicIP}`;
    return toError('subnet-held-by-node', `${message} ${details}`, fix, conflictingNode.name);
  }

  const fix = adviseNewSubnet(
    ['--only', 'nodes'],
    advise`Immediately afterwards, run ${citeCommand('apply')} to restore the return path to ${name}. Finally, restart kube-controller-manager, which would otherwise allocate ${subnet} again.`,
  );
  return toError('subnet-held-by-node', message, fix, conflictingNode.name);
}

/** Returns the IPv4 range of kube-controller-manager's `--cluster-cidr`, or null if it is unknown. */
export function findIpv4ClusterCidr({ clusterCidr }: ObservedState): Subnet | null {
  const ranges = getReadValue(clusterCidr)?.split(',').map(parseSubnet);
  return ranges?.find((range) => range?.family === 4) ?? null;
}

/** Names the keys of the site file from which a new Node gets the BIG-IP's subnet. Returns null if no key sets that subnet. */
export function nameKeysThatSetSubnet({ entry, ipv4 }: TunnelBigIp): string | null {
  const hasSelfIP = isAddressInSubnet(entry.selfIP ?? '', ipv4.subnet);
  if (entry.subnet === undefined) return hasSelfIP ? 'the selfIP key' : null;
  return hasSelfIP ? 'the subnet and selfIP keys' : 'the subnet key';
}

function listProviderIds(nodes: readonly KubeNode[]): string[] {
  return nodes.flatMap(({ providerID }) => providerID ?? []);
}

function getProviderScheme(providerID: string): string {
  return providerID.replace(/[:.].*/s, '');
}

/** Warns if the cluster has an unrecognised cloud provider, whose controller might delete the BIG-IP's Node. */
export function checkUnknownCloudProvider(
  { name, entry }: TunnelBigIp,
  nodes: readonly KubeNode[],
): Finding[] {
  const unknownId = listProviderIds(nodes).find((id) => !NODE_PRESERVING_PROVIDERS.test(id));
  if (unknownId === undefined) return [];

  const message = `The Nodes have an unrecognised cloud provider (${getProviderScheme(unknownId)}). If its controller deletes Nodes without a matching machine, it will delete the placeholder Node for ${name} within seconds. Pods then cannot reach ${name}.`;
  const fix = advise`Run ${citeCommand('diff')} one minute after you apply this plan. If it plans to create Node ${name} again, switch to static routes. ${suggestStaticRoutesEdit([entry])}`;
  return [liveWarning('cloud-deletes-node', name, message, fix)];
}

/** Warns if a BIG-IP's subnet cannot be checked against `--cluster-cidr`, because the account may not read that setting. */
export function warnIfClusterCidrUnreadable(
  bigip: TunnelBigIp,
  { clusterCidr }: ObservedState,
): Finding[] {
  const { name, ipv4 } = bigip;
  const isUnreadable = clusterCidr.state !== 'not-requested' && getReadValue(clusterCidr) === null;
  if (!isUnreadable || isUnallocatedSubnet(ipv4.subnet)) return [];

  const subnet = formatSubnet(ipv4.subnet);
  const message = `Cannot verify that subnet ${subnet} of ${name} is inside the cluster CIDR, because this account cannot read --cluster-cidr. If the subnet is outside, kube-controller-manager cannot restart.`;
  const keys = nameKeysThatSetSubnet(bigip);
  const fix = asSiteEdit(
    [
      'Compare the subnet with --cluster-cidr first.',
      ...(keys
        ? [
            `If the tunnel has no self IP in that subnet yet, you can instead remove ${keys} from the site file, so that Kubernetes allocates a free subnet.`,
          ]
        : []),
      'In kubeadm clusters, the Helm chart and deploy/kubernetes/tunnel.yaml grant the permission to read the setting.',
    ].join(' '),
  );
  return [liveWarning('outside-cluster-cidr', name, message, fix)];
}

/** Returns an error if flannel's DirectRouting would make nodes in the BIG-IP's own network bypass the tunnel, or else null. */
export function checkDirectRoutingBypass(
  { name, ipv4, entry }: TunnelBigIp,
  nodes: readonly KubeNode[],
  { network }: Site,
  observed: ObservedState,
): Finding | null {
  const device = getObservedDevice(observed, name);
  if (!network.config.vxlan.directRouting || device === null) return null;

  const nodeIps = nodes.flatMap(({ internalIPs }) => internalIPs);
  if (!sharesNetworkWithNode(device, addressToString(ipv4.publicIP), nodeIps)) return null;

  const message = `flannel has DirectRouting enabled, and ${name} is in the same network as the nodes. The nodes would bypass the VXLAN tunnel when they send traffic to ${name}.`;
  const fix = suggestStaticRoutesEdit([entry]);
  return { ...liveError('vxlan-direct-routing', name, message, fix), leavesOut: true };
}

/** Warns that a BIG-IP's Node never becomes Ready, which affects alerts, autoscalers and DaemonSets. */
export function warnNodeNeverReady(
  { name }: TunnelBigIp,
  { daemonSets }: ObservedState,
): Finding[] {
  if (daemonSets.state === 'not-requested') return [];

  const pendingDaemonSets = listReadItems(daemonSets);
  const daemonSetNote =
    pendingDaemonSets.length > 0
      ? ` DaemonSet pods on this Node will stay Pending: ${truncatedList(pendingDaemonSets, 5)}.`
      : '';
  const daemonSetFix = daemonSetNote ? ' Give these DaemonSets a nodeSelector.' : '';
  const message = `Node ${name} will never be Ready, because it is a placeholder for a BIG-IP. Alerts and autoscalers will count it as an unready Node.${daemonSetNote}`;
  const fix = `Exclude Nodes with the taint flannel-bigip/not-a-node from alerts and autoscalers.${daemonSetFix}`;
  // The effects of a Node without a kubelet were observed with kube-controller-manager 1.20.
  return [liveWarning('node-never-ready', name, message, fix)];
}
