// Plans and checks the self IP on a BIG-IP's tunnel. The site file has no setting for its port lockdown (`allow-service`), so a
// new self IP gets `none`, and an existing one keeps what its administrator chose.

import {
  formatSubnet,
  parseAddress,
  type Subnet,
  subnetContains,
  subnetRange,
  subnetsOverlap,
} from '../../../../util/net/address.ts';
import { advise, asSiteEdit, ifSiteFile } from '../../../model/advice.ts';
import {
  isInSelfIpNetwork,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../../../model/bigip/device-state.ts';
import { type Named, type SelfIp, sortFloatingFirst } from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning } from '../../../model/finding.ts';
import { suggestSelfIpEdit } from '../../../site/snippets.ts';
import { findAutomapSuccessor } from '../../../traffic/routing/floating-addresses.ts';
import { type DesiredDevice, findSelfIpOnTunnel } from '../desired.ts';
import {
  buildCreateStep,
  buildDeleteSteps,
  type DeviceStep,
  planAttributeUpdate,
  toManualSteps,
} from '../step.ts';

export const SELF_IP_DELETION_IMPACT = 'Deleting a self IP interrupts the connections that use it.';

/**
 * Plans the declared self IP.
 *
 * @param deletedSelfIps the self IPs that were deleted with the old tunnel; the one that is recreated keeps its port lockdown
 */
export function planSelfIp(
  { selfIp: desired, requiredSubnet }: DesiredDevice,
  device: DeviceState,
  deletedSelfIps: readonly SelfIp[],
): DeviceStep[] {
  if (desired === null) return [];
  const current = findSelfIpOnTunnel(desired, device);
  if (current === undefined) {
    const { allowService } =
      deletedSelfIps.find(
        ({ address }) =>
          stripRouteDomainAndMask(address) === stripRouteDomainAndMask(desired.address),
      ) ?? desired;
    return [buildCreateStep('self-ip', { ...desired, allowService })];
  }

  const currentSubnet = parseBigipSubnet(current.address);
  const subnetToCover = requiredSubnet ?? parseBigipSubnet(desired.address);
  const isMaskSufficient =
    currentSubnet !== null &&
    subnetToCover !== null &&
    subnetContains(currentSubnet, subnetToCover);
  const managedFields: (keyof SelfIp)[] = isMaskSufficient
    ? ['trafficGroup']
    : ['address', 'trafficGroup'];
  return planAttributeUpdate('self-ip', current, desired, managedFields);
}

/** Reports a missing `selfIP`, and self IPs on the tunnel that are not in the site file. */
export function checkSelfIps(
  desiredDevice: DesiredDevice,
  device: DeviceState,
  isRecreated: boolean,
  replace: boolean,
): Finding[] {
  const lostSelfIpError =
    isRecreated && replace && checkSelfIpSurvivesReplacement(desiredDevice, device);
  if (lostSelfIpError) return [lostSelfIpError];

  const { bigip, selfIp: desired } = desiredDevice;
  const declaredSelfIp = desired ? findSelfIpOnTunnel(desired, device) : undefined;
  // Until the declared self IP exists, traffic depends on this one, so no fix may suggest deleting it.
  const workingSelfIp = declaredSelfIp ?? findUsableTunnelSelfIp(device, bigip.ipv4.subnet);
  if (desired === null) return [reportMissingSelfIpKey(desiredDevice, workingSelfIp, isRecreated)];

  const undeclaredSelfIps = sortFloatingFirst(listTunnelSelfIps(device)).filter(
    (selfIp) => selfIp !== declaredSelfIp && !(isRecreated && selfIp.path === desired.path),
  );
  return undeclaredSelfIps.map((selfIp) =>
    selfIp === workingSelfIp && !isRecreated
      ? reportDifferentSelfIp(desiredDevice, desired, selfIp)
      : reportUndeclaredSelfIp(selfIp, desiredDevice, device, isRecreated),
  );
}

/** Reports an error if `--replace` would leave the new tunnel without a self IP, although the current tunnel has one. */
function checkSelfIpSurvivesReplacement(
  { bigip, selfIp: desired, tunnel }: DesiredDevice,
  device: DeviceState,
): Finding | null {
  const workingSelfIp = findUsableTunnelSelfIp(device, bigip.ipv4.subnet);
  const lostSelfIp = workingSelfIp ?? listTunnelSelfIps(device)[0];
  if (desired !== null || lostSelfIp === undefined) return null;

  const address = stripRouteDomainAndMask(lostSelfIp.address);
  const message = `The tunnel ${tunnel.path} is not recreated, because the site file declares no selfIP for it. Its self IP ${address} would be deleted with the tunnel, and the BIG-IP would reach no pod.`;
  const fix = workingSelfIp ? suggestSelfIpEdit(bigip, address) : suggestSelfIpEdit(bigip);
  return liveError('self-ip-undeclared', lostSelfIp.path, message, fix);
}

function reportMissingSelfIpKey(
  { bigip, tunnel }: DesiredDevice,
  workingSelfIp: Named<SelfIp> | undefined,
  isTunnelRecreated: boolean,
): Finding {
  const problem = `The site file declares no selfIP for the tunnel ${tunnel.path}.`;
  if (workingSelfIp === undefined) {
    const message = `${problem} Without a self IP in its subnet, the BIG-IP cannot exchange traffic with pods.`;
    return liveWarning('self-ip-undeclared', undefined, message, suggestSelfIpEdit(bigip));
  }

  const address = stripRouteDomainAndMask(workingSelfIp.address);
  const fix = suggestSelfIpEdit(bigip, address);
  if (isTunnelRecreated) {
    const message = `${problem} Its self IP ${address} would be deleted with the tunnel, and not recreated.`;
    return liveWarning('self-ip-undeclared', workingSelfIp.path, message, fix);
  }
  const message = `${problem} The tunnel already has the self IP ${address}, which is left unchanged.`;
  return liveWarning('self-ip-undeclared', undefined, message, fix);
}

function reportDifferentSelfIp(
  { bigip }: DesiredDevice,
  desired: SelfIp,
  workingSelfIp: Named<SelfIp>,
): Finding {
  const address = stripRouteDomainAndMask(workingSelfIp.address);
  const message = `The tunnel already has the self IP ${workingSelfIp.path} (${workingSelfIp.address}), but the site file declares ${stripRouteDomainAndMask(desired.address)}, which would be added as a second self IP.`;
  const fix = advise`Unless you want to change the address, keep the existing self IP. ${suggestSelfIpEdit(bigip, address)}`;
  return liveWarning('self-ip-undeclared', workingSelfIp.path, message, fix);
}

function reportUndeclaredSelfIp(
  selfIp: Named<SelfIp>,
  { bigip: { entry }, network }: DesiredDevice,
  { selfIps, arp }: DeviceState,
  isTunnelRecreated: boolean,
): Finding {
  const fact = `The tunnel has the self IP ${selfIp.path} (${selfIp.address})`;
  const selfIpNetwork = parseBigipSubnet(selfIp.address);
  if (network && selfIpNetwork?.family === 4 && !subnetsOverlap(selfIpNetwork, network))
    return reportSelfIpOfOtherNetwork(selfIp, network, arp, isTunnelRecreated);

  const isDeclared = stripRouteDomainAndMask(selfIp.address) === entry.selfIP;
  const message = `${fact}, which is ${isDeclared ? "outside the BIG-IP's subnet" : 'not in the site file'}.`;
  const successor = findAutomapSuccessor(selfIp, selfIps);
  const snatRisk = successor && describeSnatRisk(selfIp, successor);
  if (isTunnelRecreated) {
    const fix = snatRisk
      ? `First give the virtual servers a SNAT pool in each unit's own subnet. ${snatRisk} Then delete the self IP ${selfIp.path}, because it will not be recreated with the tunnel.`
      : 'Delete the self IP first, because it will not be recreated with the tunnel.';
    // `doctor` quotes this error even if there is no site file.
    const error = `${fact}, which flannel-bigip does not manage.`;
    return liveError('self-ip-undeclared', selfIp.path, error, `${fix} ${SELF_IP_DELETION_IMPACT}`);
  }
  if (snatRisk) {
    const fix = `${snatRisk} Give the virtual servers a SNAT pool in each unit's own subnet, so that they do not depend on this self IP.`;
    return liveWarning('self-ip-undeclared', selfIp.path, message, fix);
  }

  const fix = `${SELF_IP_DELETION_IMPACT} If nothing else needs the self IP, run these commands on the BIG-IP:`;
  const steps = buildDeleteSteps('self-ip', [selfIp]);
  return {
    ...liveWarning('self-ip-undeclared', selfIp.path, message, fix),
    byHand: toManualSteps(steps),
  };
}

/** Such a self IP is left from this cluster's former network, or a second site with the default names has found the first site's tunnel. */
function reportSelfIpOfOtherNetwork(
  selfIp: Named<SelfIp>,
  network: Subnet,
  arpEntries: DeviceState['arp'],
  isTunnelRecreated: boolean,
): Finding {
  const message = `The tunnel has the self IP ${selfIp.path} (${selfIp.address}), which is outside flannel's network ${formatSubnet(network)}. Another cluster may use the tunnel.`;
  const siteEdit = ifSiteFile(
    asSiteEdit(
      'If so, set management.tunnel to a new name in the site file of the cluster that came later. ',
    ),
  );
  // A cluster whose pods are reachable through the tunnel has ARP entries in the network of its self IP.
  const mayBeInUse = arpEntries.some(({ ipAddress }) =>
    isInSelfIpNetwork(ipAddress, selfIp.address),
  );
  if (isTunnelRecreated || mayBeInUse) {
    const fix = advise`${siteEdit}Delete the self IP only if no cluster uses it. ${SELF_IP_DELETION_IMPACT}`;
    const createFinding = isTunnelRecreated ? liveError : liveWarning;
    return createFinding('self-ip-undeclared', selfIp.path, message, fix);
  }

  const fix = advise`${siteEdit}${SELF_IP_DELETION_IMPACT} If no cluster uses the self IP, run these commands on the BIG-IP:`;
  return {
    ...liveWarning('self-ip-undeclared', selfIp.path, message, fix),
    byHand: toManualSteps(buildDeleteSteps('self-ip', [selfIp])),
  };
}

function describeSnatRisk(selfIp: SelfIp, successor: SelfIp): string {
  const address = stripRouteDomainAndMask(successor.address);
  if (successor.vlan === selfIp.vlan)
    return `SNAT automap may use this self IP or ${address}. Replies from pods reach only an address in the active unit's subnet.`;
  return `Without this self IP, SNAT automap would use ${address} on ${successor.vlan}, and replies from pods might not arrive.`;
}

/**
 * Finds a self IP on a BIG-IP's tunnel that the site file would accept as `selfIP`: an address in the BIG-IP's subnet, other than
 * the first and the last. A self IP that does not float is preferred.
 */
function findUsableTunnelSelfIp(device: DeviceState, subnet: Subnet): Named<SelfIp> | undefined {
  const { first, last } = subnetRange(subnet);
  return listTunnelSelfIps(device).find((selfIp) => {
    const address = parseAddress(stripRouteDomainAndMask(selfIp.address));
    return address?.family === subnet.family && address.value > first && address.value < last;
  });
}
