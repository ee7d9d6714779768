/** Decides whether the Node that `findMisaddressedNode` has matched may get the BIG-IP's public IP, and explains the mismatch. */

import { addressToString } from '../../../util/net/address.ts';
import { PUBLIC_IP, readMacLikeFlanneld } from '../../flannel/annotations.ts';
import { isUnannotated } from '../../leases/misaddressed-node.ts';
import { advise, citeCommand, renderAdvice } from '../../model/advice.ts';
import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import { getTunnelAddress } from '../../model/bigip/objects.ts';
import { EMPTY_PLAN, type Plan } from '../../model/change.ts';
import { liveError, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import { getObservedDevice, isObservedByWatch, type ObservedState } from '../../model/state.ts';
import type { TunnelBigIp } from '../../site/site.ts';
import { suggestSiteEdit } from '../../site/snippets.ts';
import { hasFloatingTunnel } from '../../traffic/routing/floating-addresses.ts';
import { findPossibleTranslation } from '../cut-off/translated-ip.ts';

/**
 * Adds the cause to the plan that corrects a misaddressed Node, and a risk unless the tunnel confirms the site file's address.
 * `watch` only completes a Node without annotations, with an address that the tunnel confirms. Otherwise, it gets an error.
 */
export function guardNodeCorrection(
  correction: Plan,
  { name, ipv4 }: TunnelBigIp,
  node: KubeNode,
  observed: ObservedState,
): Plan {
  const siteAddress = addressToString(ipv4.publicIP);
  const nodeAddress = node.annotations[PUBLIC_IP];
  const { tunnel, mac } = getObservedDevice(observed, name) ?? {};
  const tunnelAddress = tunnel ? getTunnelAddress(tunnel) : null;
  const isConfirmedByTunnel =
    tunnelAddress === siteAddress && !mayReachTunnel(nodeAddress, name, observed);

  const mismatch = describeMismatch(name, node, mac ?? ipv4.vtepMAC);
  const tunnelFact = tunnelAddress
    ? `The tunnel's local address is ${tunnelAddress}.`
    : "The tunnel's local address is unknown.";
  const message = isConfirmedByTunnel
    ? `${mismatch} ${tunnelFact} Pod traffic for ${name} does not reach the tunnel.`
    : `${mismatch} The site file has the publicIP ${siteAddress}. ${tunnelFact}`;
  const likelyAddress = tunnelAddress === siteAddress ? undefined : (tunnelAddress ?? nodeAddress);
  const siteEdit =
    likelyAddress === undefined
      ? undefined
      : advise`If ${likelyAddress} is correct, keep that address instead. ${suggestSiteEdit({ publicIP: likelyAddress }, name)}`;

  if (isObservedByWatch(observed) && !(isUnannotated(node) && isConfirmedByTunnel)) {
    const fix = advise`Run ${citeCommand('diff')} to review the correction, which only \`apply\` makes.`;
    const error = { ...liveError('bigip-node-address', node.name, message, fix), leavesOut: true };
    return { ...EMPTY_PLAN, findings: [error] };
  }

  const risk: Risk = {
    id: 'bigip-node-readdressed',
    place: 'nodes',
    objects: [node.name],
    siteEdit: siteEdit && renderAdvice(siteEdit),
    message: `Node ${node.name} gets the public IP ${siteAddress} from the site file. If that is the wrong address for the tunnel, pods can no longer reach ${name}.`,
  };
  return {
    ...correction,
    findings: [liveWarning('bigip-node-address', node.name, message, siteEdit)],
    risks: isConfirmedByTunnel ? [] : [risk],
  };
}

/** Returns whether a Node's address may lead to a tunnel that has another local address. */
function mayReachTunnel(
  nodeAddress: string | undefined,
  name: string,
  observed: ObservedState,
): boolean {
  const device = getObservedDevice(observed, name);
  if (device === null || nodeAddress === undefined) return false;

  // A tunnel with a floating local address also receives traffic on its secondary address, which is not read.
  const mayBeSecondaryAddress =
    hasFloatingTunnel(device) &&
    device.selfIps.some(({ address }) => stripRouteDomainAndMask(address) === nodeAddress);
  return mayBeSecondaryAddress || findPossibleTranslation(name, nodeAddress, observed) !== null;
}

function describeMismatch(bigipName: string, node: KubeNode, tunnelMac: string | null): string {
  if (isUnannotated(node))
    return `The tunnel of ${bigipName} has its self IP in the subnet of Node ${node.name}, but that Node has no public IP or MAC in its annotations.`;
  if (readMacLikeFlanneld(node.annotations) !== tunnelMac)
    return `Node ${node.name} has the subnet of ${bigipName} and its self IP ${node.annotations[PUBLIC_IP]}, but not the MAC of its tunnel.`;
  return `Node ${node.name} has the tunnel MAC and the subnet of ${bigipName}, but its public-ip annotation is ${node.annotations[PUBLIC_IP] ?? 'missing'}.`;
}
