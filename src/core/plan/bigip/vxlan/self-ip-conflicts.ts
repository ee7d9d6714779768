// Finds the self IPs on other VLANs and tunnels because of which a BIG-IP would reject the self IP of the site's tunnel.

import { clearHostBits, formatSubnet, sameSubnet } from '../../../../util/net/address.ts';
import { docsPageUrl } from '../../../../util/project.ts';
import { advise, asSiteEdit, ifSiteFile } from '../../../model/advice.ts';
import {
  parseBigipSubnet,
  parseRouteDomain,
  stripMask,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { Named, SelfIp } from '../../../model/bigip/objects.ts';
import { type Finding, liveError } from '../../../model/finding.ts';
import type { DesiredDevice } from '../desired.ts';
import type { DeviceStep } from '../step.ts';
import { SELF_IP_DELETION_IMPACT } from './tunnel-self-ip.ts';

/** @param selfIpSteps the steps that give the tunnel its declared self IP */
export function checkSelfIpConflicts(
  desired: DesiredDevice,
  { selfIps }: DeviceState,
  selfIpSteps: readonly DeviceStep[],
): Finding[] {
  const selfIpsElsewhere = selfIps.filter(({ vlan }) => vlan !== desired.tunnel.path);
  const writesAddress = selfIpSteps.some(({ after }) => after?.['address'] !== undefined);
  // Another address in the same network would not help, so the conflict of networks comes first.
  const networkError = writesAddress ? checkNetworkIsFree(desired, selfIpsElsewhere) : null;
  const error = networkError ?? checkAddressIsFree(desired, selfIpsElsewhere);
  return error === null ? [] : [error];
}

/** Only the very same network counts. No source says that a BIG-IP rejects a network that lies inside another. */
function checkNetworkIsFree(
  { requiredSubnet, network: podNetwork, names, tunnel }: DesiredDevice,
  selfIpsElsewhere: readonly Named<SelfIp>[],
): Finding | null {
  // With CIS, the self IP's network is known even before Kubernetes has allocated its address.
  const network = requiredSubnet ?? podNetwork;
  if (network === null) return null;

  const conflict = selfIpsElsewhere.find(({ address }) => {
    const subnet = parseBigipSubnet(address);
    const isSameNetwork = subnet && sameSubnet(clearHostBits(subnet), clearHostBits(network));
    return isSameNetwork && parseRouteDomain(address) === names.routeDomain;
  });
  if (conflict === undefined) return null;

  const message = `The tunnel ${tunnel.path} cannot get a self IP in ${formatSubnet(network)}, because that network is already on ${conflict.vlan}, with the self IP ${conflict.path}.`;
  const siteEdit = asSiteEdit('Set management.routeDomain in the site file. ');
  const guide = docsPageUrl('reference/vxlan.md#several-clusters-on-one-big-ip');
  const fix = advise`A network can be on only one VLAN or tunnel of a route domain, so this cluster needs its own route domain. ${ifSiteFile(siteEdit)}Follow these steps:\n  ${guide}`;
  return liveError('self-ip-elsewhere', conflict.path, message, fix);
}

function checkAddressIsFree(
  { selfIp: desired, tunnel }: DesiredDevice,
  selfIpsElsewhere: readonly Named<SelfIp>[],
): Finding | null {
  if (desired === null) return null;
  const conflict = selfIpsElsewhere.find(
    ({ path, address }) =>
      path === desired.path || stripMask(address) === stripMask(desired.address),
  );
  if (conflict === undefined) return null;

  const message = `The self IP ${stripRouteDomainAndMask(desired.address)} cannot be created on ${tunnel.path}, because ${conflict.path} (${conflict.address}) already exists on ${conflict.vlan}.`;
  const siteEdit = asSiteEdit('Choose a different selfIP in the site file, or free the address. ');
  const fix = advise`${ifSiteFile(siteEdit)}If nothing uses ${conflict.vlan}, delete the existing self IP. ${SELF_IP_DELETION_IMPACT}`;
  // A self IP belongs to exactly one VLAN or tunnel (F5's reference for `net self`).
  return liveError('self-ip-elsewhere', conflict.path, message, fix);
}
