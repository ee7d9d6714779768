import { dequal as isDeepEqual } from 'dequal';
import {
  clearHostBits,
  containsAddress,
  parseAddress,
  subnetContains,
} from '../../util/net/address.ts';
import { ipv4Subnet } from '../flannel/lease.ts';
import { hasBigipPublicIP } from '../leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../leases/leases.ts';
import { resolveSite } from '../leases/resolve-site.ts';
import { checkNodeConflictsWithBigips } from '../leases/rules.ts';
import { parseRouteDomain, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { type DeviceState, listTunnelSelfIps } from '../model/bigip/device-state.ts';
import type { Finding } from '../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import {
  type BigIp,
  listBigipPublicIPs,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../site/site.ts';
import { planBigipNodes } from './nodes/bigip-nodes.ts';
import { checkNodesRunVxlan } from './nodes/node-backend.ts';

/** The site file, adjusted to what can be applied to the observed state. */
export interface EffectiveSite {
  /**
   * The site, including the subnets that Kubernetes has allocated to BIG-IPs. A BIG-IP whose lease or placeholder Node cannot be
   * written has its current tunnel settings here, instead of those in the site file.
   */
  readonly site: Site;
  /**
   * The site for which leases and Nodes are planned. It has a BIG-IP's current tunnel settings only if the tunnel has the site file's
   * public IP. Otherwise, the BIG-IP may be behind NAT, so its entry stays rejected, and its lease or Node stays as it is.
   */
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

  const bigips = site.bigips.map((bigip) => {
    if (bigip.mode !== 'vxlan' || !rejections.has(bigip.name)) return bigip;
    const device = getObservedDevice(observed, bigip.name);
    const current = device && applyCurrentTunnelSettings(bigip, device, site, observed);
    if (current === null) skippedBigips.add(bigip.name);
    return current ?? bigip;
  });
  const bigipsForLeases = site.bigips.map((declared, index) => {
    const current = bigips[index];
    return current && haveSamePublicIPs(current, declared) ? current : declared;
  });
  return {
    site: { ...site, bigips },
    siteForLeases: { ...site, bigips: bigipsForLeases },
    rejections,
    skippedBigips,
  };
}

function haveSamePublicIPs(a: BigIp, b: BigIp): boolean {
  return isDeepEqual(listBigipPublicIPs(a), listBigipPublicIPs(b));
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
  const localAddress = device.tunnel?.localAddress ?? '';
  const publicIP = parseAddress(stripRouteDomainAndMask(localAddress));
  if (publicIP === null) return null;
  const names = { ...bigip.names, routeDomain: parseRouteDomain(localAddress) };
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
