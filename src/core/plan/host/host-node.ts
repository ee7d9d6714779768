import { clearHostBits, formatSubnet } from '../../../util/net/address.ts';
import { isReleaseAtLeast, parseFlannelRelease } from '../../flannel/flannel-release.ts';
import { isNodeLease, isReadableLeaseValue, type Lease } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { getObservedLeases } from '../../leases/leases.ts';
import { findLink, type HostState, type Link, UnreadableNodeError } from '../../model/host.ts';
import type { ObservedState } from '../../model/state.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { formatFlannelDeviceName } from './pinned-device.ts';

/** This host in its role as a flannel node. */
export interface HostNode {
  readonly host: HostState;
  readonly config: NetworkConfig;
  /** The name of the VXLAN device for the config's VNI, such as `flannel.1`. */
  readonly deviceName: string;
  readonly device: Link | undefined;
  /** The lease that this host's flanneld holds, if any. */
  readonly lease: Lease | undefined;
  /** The underlay address of this host's VTEP. Null if unknown. */
  readonly publicIP: string | null;
}

/** Finds the lease of this host: by its flannel device's local address, by any of its addresses, or by the device's MAC. */
export function identifyHostNode(
  host: HostState,
  leases: readonly Lease[],
  config: NetworkConfig,
  bigips: readonly BigIp[],
): HostNode {
  const deviceName = formatFlannelDeviceName('ipv4', config.vxlan.vni);
  const device = findLink(host, deviceName);
  const localAddress = device?.vxlan?.local ?? null;

  const candidates = leases.filter((lease) => findBigipForLease(lease, bigips) === undefined);
  const leasesByIP = new Map(candidates.map((lease) => [formatLeasePublicIP(lease), lease]));
  const leasedAddress = [localAddress, ...listHostUnderlayAddresses(host)].find(
    (address) => address !== null && leasesByIP.has(address),
  );
  // Behind NAT (`--public-ip`), the lease's address is not one of the host's, so only the MAC identifies it.
  const hasDeviceMac = ({ value }: Lease) =>
    isReadableLeaseValue(value) && value.vtepMAC === device?.mac;

  return {
    host,
    config,
    deviceName,
    device,
    lease: leasedAddress ? leasesByIP.get(leasedAddress) : candidates.find(hasDeviceMac),
    publicIP: leasedAddress ?? localAddress,
  };
}

/**
 * Returns whether this host runs flannel before v0.9, such as 0.7.1 of RHEL 7. That flanneld has one route for the whole network on its
 * device, and writes ARP entries when the kernel asks for them (`backend/vxlan/device.go`). So it has only an FDB entry for each lease.
 *
 * @returns null if that is unknown, because neither flanneld's release nor the routes could be read
 */
export function writesOnlyFdbEntries(node: HostNode): boolean | null {
  const { host, deviceName } = node;
  const releaseText = typeof host.flanneld === 'string' ? null : host.flanneld.release;
  const release = parseFlannelRelease(releaseText ?? '');
  if (release !== null) return !isReleaseAtLeast(release, 9);
  if (host.unreadTables?.includes('route')) return null;

  // Beside the routes of a newer flanneld, a route for the whole network is a leftover, or was added manually.
  const hasLeaseRoutes = host.routes.some(
    ({ dev, gateway }) => dev === deviceName && gateway !== null,
  );
  return hasNetworkRoute(node) && !hasLeaseRoutes;
}

/** Returns the command that restores the only route of flannel before v0.9. Returns null unless that route is known to be missing. */
export function buildMissingNetworkRouteCommand(node: HostNode): string | null {
  const isKnown = writesOnlyFdbEntries(node) && !node.host.unreadTables?.includes('route');
  if (!isKnown || hasNetworkRoute(node)) return null;
  return `ip route replace ${formatPodNetwork(node)} dev ${node.deviceName}`;
}

function hasNetworkRoute(node: HostNode): boolean {
  const network = formatPodNetwork(node);
  return node.host.routes.some(
    ({ dst, dev, gateway }) => dst === network && dev === node.deviceName && gateway === null,
  );
}

function formatPodNetwork({ config }: HostNode): string {
  return config.ipv4 ? formatSubnet(clearHostBits(config.ipv4.network)) : '';
}

/** Returns whether this host is a flannel node: it has a flannel device, or a node lease has one of its addresses. */
export function isHostFlannelNode(observed: ObservedState, site: Site | null): boolean {
  const { host } = observed;
  if (host.state === 'failed') return host.why instanceof UnreadableNodeError;
  if (host.state !== 'read') return false;

  const { links } = host.value;
  if (links.some(({ name, vxlan }) => vxlan && /^flannel(-v6)?\.\d+$/.test(name))) return true;

  const hostAddresses = new Set(listHostUnderlayAddresses(host.value));
  const leases = getObservedLeases(observed, site) ?? [];
  return leases.some(
    (lease) => isNodeLease(lease) && hostAddresses.has(formatLeasePublicIP(lease) ?? ''),
  );
}

/** Lists a host's addresses, except those on flannel devices and bridges, which belong to the pod network. */
export function listHostUnderlayAddresses({ links }: Pick<HostState, 'links'>): string[] {
  return links
    .filter(({ name, kind }) => !name.startsWith('flannel') && kind !== 'bridge')
    .flatMap(({ addresses }) => addresses.map(({ address }) => address));
}
