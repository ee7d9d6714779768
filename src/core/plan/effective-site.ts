import {
  type Address,
  clearHostBits,
  containsAddress,
  findByFamily,
  parseAddress,
  sameAddress,
  sameSubnet,
  subnetContains,
} from '../../util/net/address.ts';
import { getLeaseVtepMac, ipv4Subnet, leasePublicIPs } from '../flannel/lease.ts';
import { hasBigipPublicIP } from '../leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { resolveSite } from '../leases/resolve-site.ts';
import { checkNodeConflictsWithBigips } from '../leases/rules.ts';
import { parseRouteDomain, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../model/bigip/device-state.ts';
import { getTunnelAddress } from '../model/bigip/objects.ts';
import type { Finding } from '../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { planBigipNodes } from './nodes/bigip-nodes.ts';
import { checkNodesRunVxlan } from './nodes/node-backend.ts';

/** The site file, adjusted to what can be applied to the observed state. */
export interface EffectiveSite {
  /**
   * The site, including the subnets that Kubernetes has allocated to BIG-IPs. A BIG-IP whose lease or placeholder Node cannot be
   * written has its current tunnel settings here, instead of those in the site file.
   */
  readonly site: Site;
  /** The site for which leases and Nodes are planned. It differs from `site` only for a rejected BIG-IP that may be behind NAT. */
  readonly siteForLeases: Site;
  /** The error that prevents writing a BIG-IP's lease or placeholder Node, by the name of the BIG-IP. */
  readonly rejections: ReadonlyMap<string, Finding>;
  /** The BIG-IPs whose lease or Node cannot be written and that have no working tunnel yet. Nothing is planned for them. */
  readonly skippedBigips: ReadonlySet<string>;
}

/**
 * Adjusts the site file to the observed state. If a BIG-IP's lease or placeholder Node cannot be written, the BIG-IP keeps its
 * current tunnel and subnet, because nodes would never learn the new ones.
 */
export function computeEffectiveSite(declaredSite: Site, observed: ObservedState): EffectiveSite {
  const site = resolveSite(declaredSite, observed);
  const rejections = new Map<string, Finding>();
  for (const finding of findErrorsBlockingBigipLeases(site, observed)) {
    if (finding.about !== undefined) rejections.set(finding.about, finding);
  }

  const skippedBigips = new Set<string>();
  if (rejections.size === 0) return { site, siteForLeases: site, rejections, skippedBigips };

  const entries = site.bigips.map((declared) => {
    const unchanged = { forDevice: declared, forLease: declared };
    const rejection = rejections.get(declared.name);
    if (declared.mode !== 'vxlan' || rejection === undefined) return unchanged;

    const device = getObservedDevice(observed, declared.name);
    const current = device && applyCurrentTunnelSettings(declared, device, site, observed);
    if (current === null) {
      skippedBigips.add(declared.name);
      return unchanged;
    }

    const leaseIP = findLeasePublicIP(declared, current, site, observed);
    return {
      forDevice: current,
      forLease: chooseEntryForLease(declared, current, rejection, leaseIP),
    };
  });
  return {
    site: { ...site, bigips: entries.map(({ forDevice }) => forDevice) },
    siteForLeases: { ...site, bigips: entries.map(({ forLease }) => forLease) },
    rejections,
    skippedBigips,
  };
}

/**
 * Chooses the values for the lease or Node of a rejected BIG-IP. If the site file does not have the tunnel's address, the BIG-IP may be
 * behind NAT. The lease then keeps its address, but still gets the tunnel's MAC.
 *
 * @param current the BIG-IP with its current tunnel settings
 * @param leaseIP the public IP that the BIG-IP's lease or Node has now
 * @returns `declared` if nothing may be written. The planner rejects that entry again, and so plans no change for it.
 */
function chooseEntryForLease(
  declared: TunnelBigIp,
  current: TunnelBigIp,
  rejection: Finding,
  leaseIP: Address | null,
): TunnelBigIp {
  if (sameAddress(current.ipv4.publicIP, declared.ipv4.publicIP)) return current;
  // Only `apply` may correct a manually created Node that has neither the BIG-IP's name nor its public IP.
  if (rejection.rule === 'bigip-node-address') return declared;
  if (leaseIP) return { ...current, ipv4: { ...current.ipv4, publicIP: leaseIP } };

  // Without `leavesOut`, the error would block all writes to etcd. The BIG-IP has no working lease to lose, so it gets the tunnel's address.
  return rejection.leavesOut ? declared : current;
}

/** Returns the public IP of the reservation for a BIG-IP's current subnet, or null if that reservation has neither the BIG-IP's IP nor its MAC. */
function findLeasePublicIP(
  declared: TunnelBigIp,
  current: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): Address | null {
  const reservation = getObservedLeases(observed, site)?.find(
    ({ holder, subnets }) =>
      holder === 'reservation' && subnets.some((subnet) => sameSubnet(subnet, current.ipv4.subnet)),
  );
  if (reservation === undefined) return null;

  const tunnelMac = getObservedDevice(observed, declared.name)?.mac ?? declared.ipv4.vtepMAC;
  const hasTunnelMac = tunnelMac !== null && getLeaseVtepMac(reservation) === tunnelMac;
  const isOwnLease = hasTunnelMac || hasBigipPublicIP(reservation, [declared, current]);
  return isOwnLease ? findByFamily(4, leasePublicIPs(reservation)) : null;
}

function findErrorsBlockingBigipLeases(site: Site, observed: ObservedState): readonly Finding[] {
  if (storesSubnetsInKubernetes(site)) {
    const { findings } = planBigipNodes(site, observed, new Set());
    return findings.filter(({ severity, leavesOut }) => severity === 'error' && leavesOut);
  }
  if (observed.etcd.state !== 'read' || observed.leftoverLeases) return [];

  const backendErrors = vxlanBigips(site)
    .filter(({ name }) => getObservedDevice(observed, name)?.tunnel === null)
    .flatMap((bigip) => checkNodesRunVxlan(bigip, site, observed) ?? []);
  return [...backendErrors, ...checkNodeConflictsWithBigips(site, observed.etcd.value.keys)];
}

/**
 * Replaces a BIG-IP's addresses from the site file with those of its existing tunnel and lease. Returns null if there is no
 * tunnel, or if neither a lease nor a self IP shows a usable subnet.
 */
function applyCurrentTunnelSettings(
  bigip: TunnelBigIp,
  device: DeviceState,
  site: Site,
  observed: ObservedState,
): TunnelBigIp | null {
  const { tunnel } = device;
  if (!tunnel) return null;
  const publicIP = parseAddress(getTunnelAddress(tunnel));
  if (publicIP === null) return null;
  const names = { ...bigip.names, routeDomain: parseRouteDomain(tunnel.localAddress) };
  const current = { ...bigip, names, ipv4: { ...bigip.ipv4, publicIP } };

  const [tunnelSelfIp] = listTunnelSelfIps(device);
  const selfIP = parseAddress(stripRouteDomainAndMask(tunnelSelfIp?.address ?? ''));
  const reservation = getObservedLeases(observed, site)?.find(
    (lease) => lease.holder === 'reservation' && hasBigipPublicIP(lease, [current]),
  );
  // Without a lease, the subnet is derived from the self IP. The prefix length comes from the site file, because the self IP's
  // netmask may cover the whole cluster CIDR.
  const subnet =
    (reservation && ipv4Subnet(reservation)) ??
    (selfIP && clearHostBits({ ...bigip.ipv4.subnet, base: selfIP.value }));
  if (subnet === null) return null;

  // Outside the pod network, a tunnel works only without CIS, and with a self IP in its own subnet. Otherwise, planning for this
  // subnet would give the self IP a wrong netmask.
  const worksOutside = !bigip.cis && selfIP !== null && containsAddress(subnet, selfIP.value);
  const podNetwork = site.network.config.ipv4?.network;
  if (podNetwork && !subnetContains(podNetwork, subnet) && !worksOutside) return null;
  return { ...current, ipv4: { ...current.ipv4, subnet, selfIP } };
}
