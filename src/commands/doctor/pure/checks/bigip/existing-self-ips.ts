// Without a site file, there is no desired self IP to compare with. `doctor` therefore says what is wrong with the tunnel's self IPs.

import { ipv4Subnet } from '../../../../../core/flannel/lease.ts';
import { hasBigipPublicIP } from '../../../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../../../core/leases/leases.ts';
import { createLeaseLookupByAddress } from '../../../../../core/leases/pod-placement.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../../../core/model/bigip/addresses.ts';
import {
  type DeviceState,
  listTunnelSelfIps,
} from '../../../../../core/model/bigip/device-state.ts';
import { isFloating, type Named, type SelfIp } from '../../../../../core/model/bigip/objects.ts';
import { getObservedDevice } from '../../../../../core/model/state.ts';
import { findVxlanBigip, type TunnelBigIp } from '../../../../../core/site/site.ts';
import { addressToString, formatSubnet, type Subnet } from '../../../../../util/net/address.ts';
import { capitalizeSentence, truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import { selectVirtualServersOfMembers } from './snat.ts';

/** Returns null if the tunnel's self IPs have no fault, or if there is a site file to compare them with. */
export function describeSelfIpFaults(
  bigip: TunnelBigIp,
  analysis: PathAnalysis,
  context: CheckContext,
): CheckDetails | null {
  if (!context.isSiteDerived) return null;

  const { subnet } = bigip.ipv4;
  const network = (bigip.cis && context.site.network.config.ipv4?.network) || subnet;
  const selfIps = listTunnelSelfIps(analysis.device).filter(
    ({ address }) => !address.includes(':'),
  );
  const straySelfIps = selfIps.filter((selfIp) => isStray(selfIp, bigip, analysis, context));
  const narrowSelfIps = selfIps.filter(
    ({ address }) => (parseBigipSubnet(address)?.length ?? 0) > network.length,
  );
  // One self IP with the right address and mask connects the BIG-IP to all pods.
  const isConnected =
    analysis.isTunnelVerified ||
    selfIps.some((selfIp) => !straySelfIps.includes(selfIp) && !narrowSelfIps.includes(selfIp));

  const faults: string[] = [];
  if (straySelfIps.length > 0) {
    const [noun, verb] = straySelfIps.length === 1 ? ['self IP', 'is'] : ['self IPs', 'are'];
    faults.push(
      `the tunnel's ${noun} ${listAddresses(straySelfIps)} ${verb} outside the BIG-IP's subnet ${formatSubnet(subnet)}. Nodes route replies only to that subnet.`,
    );
  }
  if (!isConnected && narrowSelfIps.length > 0)
    faults.push(
      `a self IP needs the mask /${network.length} to cover ${formatSubnet(network)}, but the tunnel has ${listAddresses(narrowSelfIps)}.`,
    );
  if (!isConnected && selfIps.length === 0) faults.push('the tunnel has no IPv4 self IP.');
  const [firstFault, ...otherFaults] = faults;
  if (firstFault === undefined) return null;

  const advice = straySelfIps
    .filter(isFloating)
    .map((selfIp) => adviseMovingFloatingSelfIp(selfIp, subnet, analysis.device));
  return {
    message: [`${bigip.name}: ${firstFault}`, ...otherFaults.map(capitalizeSentence)].join(' '),
    subjects: [bigip.name],
    expected: `a self IP in ${formatSubnet(subnet)} with the mask /${network.length}`,
    found: listAddresses(selfIps) || undefined,
    advice: advice.join('\n'),
  };
}

/** With leases in etcd, the BIG-IP's subnet is derived from the self IP of its tunnel. Returns null unless its lease has another subnet. */
export function describeSelfIpOutsideLease(
  name: string,
  { site, observed, isSiteDerived }: CheckContext,
): { readonly message: string; readonly advice: string } | null {
  const bigip = findVxlanBigip(site, name);
  const device = getObservedDevice(observed, name);
  if (!isSiteDerived || !bigip?.ipv4.selfIP || device === null) return null;

  const selfIP = addressToString(bigip.ipv4.selfIP);
  const leases = getObservedLeases(observed, site) ?? [];
  const lease = leases.find((candidate) => hasBigipPublicIP(candidate, [bigip]));
  const subnet = lease && ipv4Subnet(lease);
  if (!subnet || isAddressInSubnet(selfIP, subnet)) return null;

  const floatingAdvice = listTunnelSelfIps(device)
    .filter(isFloating)
    .filter(({ address }) => !isAddressInSubnet(stripRouteDomainAndMask(address), subnet))
    .map((selfIp) => adviseMovingFloatingSelfIp(selfIp, subnet, device));
  const advice = `\`apply\` adds a second lease, for ${formatSubnet(bigip.ipv4.subnet)}. To use the existing lease instead, skip the commands, and move the self IP into ${formatSubnet(subnet)}. That interrupts its connections.`;
  return {
    message: `The tunnel of ${name} has the self IP ${selfIP}, which is outside its flannel lease ${lease.name}. Nodes cannot send traffic to that address.`,
    advice: [advice, ...floatingAdvice].join(' '),
  };
}

/** Returns whether the BIG-IP may send from a self IP to which the nodes route no replies. */
function isStray(
  selfIp: SelfIp,
  bigip: TunnelBigIp,
  { device, traffic, isTunnelVerified }: PathAnalysis,
  { observed, site }: CheckContext,
): boolean {
  const address = stripRouteDomainAndMask(selfIp.address);
  if (isAddressInSubnet(address, bigip.ipv4.subnet)) return false;

  // On an HA pair, the lease may be the peer's. `checkTunnelSnat` evaluates such an address.
  const lease = createLeaseLookupByAddress(getObservedLeases(observed, site) ?? [])(address);
  if (lease && (device.peers.length > 0 || hasBigipPublicIP(lease, [bigip]))) return false;
  if (!isTunnelVerified) return true;

  // Monitors and pings use a non-floating self IP, so they prove nothing about the address of SNAT automap.
  const virtuals = selectVirtualServersOfMembers(device.automap, traffic.clusterMembers, device);
  return virtuals.some(
    ({ trafficGroup }) => isFloating(selfIp) && trafficGroup === selfIp.trafficGroup,
  );
}

function adviseMovingFloatingSelfIp(
  selfIp: Named<SelfIp>,
  subnet: Subnet,
  device: DeviceState,
): string {
  // After a deletion, SNAT automap would use a floating self IP on another VLAN, to which pods cannot reply through the tunnel.
  const mayDelete = !device.selfIps.some(
    (other) => isFloating(other) && other.vlan !== selfIp.vlan,
  );
  return `SNAT automap prefers the floating self IP ${selfIp.path}. Move it into ${formatSubnet(subnet)}${mayDelete ? ', or delete it' : ''}. That interrupts the connections that use its address.`;
}

function listAddresses(selfIps: readonly SelfIp[]): string {
  return truncatedList(selfIps.map(({ address }) => address));
}
