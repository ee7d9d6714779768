// Nodes send their replies only to the podCIDR of a BIG-IP's Node. With an account, and for `diff --tmsh`, the plan gives the tunnel a
// self IP in that podCIDR. Otherwise, a `selfIP` outside the podCIDR is the only sign that the Node has returned with another subnet.

import { formatSubnet, parseAddress, type Subnet } from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { advise, asSiteEdit, citeCommand } from '../../model/advice.ts';
import { isAddressInSubnet } from '../../model/bigip/addresses.ts';
import { type Finding, liveError, liveWarning, toOutageError } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { inferSubnetFromSelfIP } from '../../site/allocated-subnet.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { checkBigipNodeAllowed } from './bigip-node-findings.ts';
import { checkAllocatedSubnet } from './bigip-node-subnet.ts';

/**
 * Reports a `selfIP` outside the subnet that a BIG-IP's Node has or will get.
 *
 * @param node the BIG-IP's Node, or undefined if the plan creates it
 */
export function checkSelfIpInPodCidr(
  bigip: TunnelBigIp,
  node: KubeNode | undefined,
  site: Site,
  observed: ObservedState,
): Finding[] {
  const { name, entry, ipv4, management } = bigip;
  if (entry.selfIP === undefined || isAddressInSubnet(entry.selfIP, ipv4.subnet)) return [];

  const isTunnelPlanned = management !== null || getObservedDevice(observed, name) !== null;
  if (node !== undefined && !isTunnelPlanned) {
    const newSubnet = findSubnetAfterRecreation(bigip, node, site, observed);
    if (newSubnet !== null) return [reportUnreachableSelfIp(bigip, node, newSubnet)];
  }

  const message = `selfIP ${entry.selfIP} is outside the podCIDR of the Node of ${name}, so replies from pods cannot reach that address. selfIP selects the podCIDR only for a new Node, and only if its subnet is a free one of the pod network.`;
  const fix = asSiteEdit(
    "Remove selfIP from the site file. Unless the tunnel has a self IP in the Node's subnet, it needs a new self IP.",
  );
  return [liveWarning('self-ip-undeclared', name, message, fix)];
}

/** Returns the subnet of `selfIP` if a new Node would get it after the BIG-IP's Node is deleted, and otherwise null. */
function findSubnetAfterRecreation(
  bigip: TunnelBigIp,
  node: KubeNode,
  site: Site,
  observed: ObservedState,
): Subnet | null {
  const selfIP = parseAddress(bigip.entry.selfIP ?? '');
  const otherNodes = getKnownNodes(observed.nodes).filter((other) => other !== node);
  const otherBigips = vxlanBigips(site).filter(({ name }) => name !== bigip.name);
  const otherSubnets = otherBigips.map(({ ipv4 }) => ipv4.subnet);
  const subnet = selfIP && inferSubnetFromSelfIP([selfIP], otherNodes, otherSubnets, site);
  if (subnet === null) return null;
  if (otherBigips.some(({ entry }) => isAddressInSubnet(entry.selfIP ?? '', subnet))) return null;

  const movedBigip = { ...bigip, ipv4: { ...bigip.ipv4, subnet, selfIP } };
  const obstacle =
    checkAllocatedSubnet(movedBigip, undefined, otherNodes, site) ??
    checkBigipNodeAllowed(movedBigip, otherNodes, undefined, observed);
  return obstacle === null ? subnet : null;
}

function reportUnreachableSelfIp(
  { name, entry: { selfIP = '' }, ipv4 }: TunnelBigIp,
  node: KubeNode,
  newSubnet: Subnet,
): Finding {
  const podCIDR = formatSubnet(ipv4.subnet);
  const message = `selfIP ${selfIP} is outside the podCIDR ${podCIDR} of Node ${node.name}, so replies from pods cannot reach that address. If it is the tunnel's only self IP, ${name} reaches no pod.`;
  const siteEdit = asSiteEdit('set selfIP to that address in the site file, and keep the Node');
  const fix = advise`Check the tunnel on ${name} with \`tmsh list net self\`. If the tunnel has a self IP in ${podCIDR}, ${siteEdit}. If it has only ${selfIP}, recreate the Node, which then gets the podCIDR ${formatSubnet(newSubnet)}. If \`watch\` runs, first give it this site file. To recreate the Node, run \`kubectl delete node ${quoteShellWord(node.name)}\`, and then ${citeCommand('apply')}.`;
  return toOutageError(liveError('self-ip-undeclared', name, message, fix));
}
