// Finds the self IPs on other VLANs and tunnels because of which a BIG-IP would reject the self IP of the site's tunnel.

import { clearHostBits, formatSubnet, sameSubnet } from '../../../../util/net/address.ts';
import { docsPageUrl } from '../../../../util/project.ts';
import { type Advice, advise, asSiteEdit, ifSiteFile } from '../../../model/advice.ts';
import {
  parseBigipSubnet,
  parseRouteDomain,
  stripMask,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import type { DeviceState } from '../../../model/bigip/device-state.ts';
import type { Named, SelfIp } from '../../../model/bigip/objects.ts';
import { type Finding, liveError } from '../../../model/finding.ts';
import { type DesiredDevice, deriveNamesFromTunnel, formatNameOverrides } from '../desired.ts';
import type { DeviceStep } from '../step.ts';
import { SELF_IP_DELETION_IMPACT } from './tunnel-self-ip.ts';

interface SelfIpConflict {
  readonly selfIp: Named<SelfIp>;
  readonly message: string;
}

/**
 * Reports an error if the tunnel's self IP cannot be created.
 *
 * @param selfIpSteps the steps that give the tunnel its declared self IP
 * @param foreignPaths the tunnels that another cluster may be using
 */
export function checkSelfIpConflicts(
  desired: DesiredDevice,
  device: DeviceState,
  selfIpSteps: readonly DeviceStep[],
  foreignPaths: readonly string[],
): Finding[] {
  const selfIpsElsewhere = device.selfIps.filter(({ vlan }) => vlan !== desired.tunnel.path);
  const writesAddress = selfIpSteps.some(({ after }) => after?.['address'] !== undefined);
  // Another address in the same network would not help, so the conflict of networks comes first.
  const networkConflict = writesAddress ? findNetworkConflict(desired, selfIpsElsewhere) : null;
  const conflict = networkConflict ?? findAddressConflict(desired, selfIpsElsewhere);
  if (conflict === null) return [];

  const { path, vlan } = conflict.selfIp;
  const reportWith = (fix: Advice) => [liveError('self-ip-elsewhere', path, conflict.message, fix)];
  if (foreignPaths.includes(vlan)) return reportWith(adviseOnRouteDomain());
  if (networkConflict !== null)
    return reportWith(
      advise`${adviseOnReusingTunnel(vlan, desired, device)}${adviseOnRouteDomain()}`,
    );

  const siteEdit = asSiteEdit('Choose a different selfIP in the site file, or free the address. ');
  const fix = advise`${ifSiteFile(siteEdit)}If nothing uses ${vlan}, delete the existing self IP. ${SELF_IP_DELETION_IMPACT}`;
  return reportWith(fix);
}

/** Only the very same network counts. No source says that a BIG-IP rejects a network that lies inside another. */
function findNetworkConflict(
  { requiredSubnet, network: podNetwork, names, tunnel }: DesiredDevice,
  selfIpsElsewhere: readonly Named<SelfIp>[],
): SelfIpConflict | null {
  // With CIS, the self IP's network is known even before Kubernetes has allocated its address.
  const network = requiredSubnet ?? podNetwork;
  if (network === null) return null;

  const selfIp = selfIpsElsewhere.find(({ address }) => {
    const subnet = parseBigipSubnet(address);
    const isSameNetwork = subnet && sameSubnet(clearHostBits(subnet), clearHostBits(network));
    return isSameNetwork && parseRouteDomain(address) === names.routeDomain;
  });
  if (selfIp === undefined) return null;

  const message = `The tunnel ${tunnel.path} cannot get a self IP in ${formatSubnet(network)}, because that network is already on ${selfIp.vlan}, with the self IP ${selfIp.path}.`;
  return { selfIp, message };
}

/** A self IP belongs to exactly one VLAN or tunnel (F5's reference for `net self`). */
function findAddressConflict(
  { selfIp: desired, tunnel }: DesiredDevice,
  selfIpsElsewhere: readonly Named<SelfIp>[],
): SelfIpConflict | null {
  if (desired === null) return null;
  const selfIp = selfIpsElsewhere.find(
    ({ path, address }) =>
      path === desired.path || stripMask(address) === stripMask(desired.address),
  );
  if (selfIp === undefined) return null;

  const message = `The self IP ${stripRouteDomainAndMask(desired.address)} cannot be created on ${tunnel.path}, because ${selfIp.path} (${selfIp.address}) already exists on ${selfIp.vlan}.`;
  return { selfIp, message };
}

function adviseOnRouteDomain(): Advice {
  const siteEdit = asSiteEdit('Set management.routeDomain in the site file. ');
  const guide = docsPageUrl('reference/vxlan.md#several-clusters-on-one-big-ip');
  return advise`A cluster whose pod network is already in use on the BIG-IP needs its own route domain. ${ifSiteFile(siteEdit)}Follow these steps:\n  ${guide}`;
}

/** The network may be on the cluster's own tunnel, which the site file does not name. The advice is empty for a VLAN. */
function adviseOnReusingTunnel(
  vlan: string,
  { names }: DesiredDevice,
  { otherTunnels }: DeviceState,
): Advice {
  const tunnel = otherTunnels.find(({ path }) => path === vlan);
  const tunnelNames = tunnel && deriveNamesFromTunnel(tunnel);
  if (!tunnelNames) return '';

  const overrides = formatNameOverrides(tunnelNames, names);
  return ifSiteFile(
    asSiteEdit(
      `If ${vlan} is this cluster's tunnel, set ${overrides} under management in the site file.\n`,
    ),
  );
}
