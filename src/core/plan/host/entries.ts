import { formatAddress, formatSubnet, parseSubnet } from '../../../util/net/address.ts';
import { isAssignableMac } from '../../../util/net/mac.ts';
import { listLeaseDestinations } from '../../flannel/destinations.ts';
import type { Lease } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import { isAddressInSubnet } from '../../model/bigip/addresses.ts';
import { findLink, type HostState } from '../../model/host.ts';
import { formatFlannelDeviceName } from './pinned-device.ts';

/** The values of the route, ARP entry and FDB entry that flanneld writes for one subnet of a lease. */
export interface LeaseEntries {
  readonly lease: Lease;
  /** The route's destination, such as `10.244.100.0/24`. */
  readonly subnet: string;
  /** The first address of the subnet. It is the route's gateway, and the ARP entry resolves it to `mac`. */
  readonly overlay: string;
  readonly dev: string;
  readonly mac: string;
  readonly publicIP: string;
  /** The underlay interface, if DirectRouting bypasses the tunnel for this lease. flanneld then writes only a route. */
  readonly direct: string | null;
}

/** Builds the route, ARP entry and FDB entry that flanneld writes for each subnet of a lease, unless it ignores the lease. */
export function buildLeaseEntries(
  lease: Lease,
  config: NetworkConfig,
  host: Pick<HostState, 'links'>,
): LeaseEntries[] {
  const destinations = listLeaseDestinations(lease, (backendType) => backendType === 'vxlan');
  return destinations.flatMap(({ subnet, mac, publicIP }) => {
    if (mac === null || !isAssignableMac(mac)) return [];
    const { family } = subnet;
    const dev = formatFlannelDeviceName(family === 4 ? 'ipv4' : 'ipv6', config.vxlan.vni);
    return {
      lease,
      subnet: formatSubnet(subnet),
      overlay: formatAddress(family, subnet.base),
      dev,
      mac,
      publicIP,
      direct: config.vxlan.directRouting ? findDirectInterface(publicIP, dev, host) : null,
    };
  });
}

/** Returns the name of the underlay interface if the address is on-link there, or null if it is behind a router. */
function findDirectInterface(
  publicIP: string,
  dev: string,
  host: Pick<HostState, 'links'>,
): string | null {
  const underlay = findLink(host, findLink(host, dev)?.vxlan?.underlay ?? '');
  const isOnLink = underlay?.addresses.some(({ address, length }) =>
    isAddressInSubnet(publicIP, parseSubnet(`${address}/${length}`)),
  );
  return isOnLink && underlay ? underlay.name : null;
}

/** Returns `ip` or `ip -6`, depending on the family of an address or subnet. */
export function selectIpCommand(address: string): string {
  return address.includes(':') ? 'ip -6' : 'ip';
}

/** Builds the idempotent command that writes a lease's route. */
export function buildRouteReplaceCommand({
  subnet,
  overlay,
  dev,
  direct,
  publicIP,
}: LeaseEntries): string {
  return direct === null
    ? `${selectIpCommand(subnet)} route replace ${subnet} via ${overlay} dev ${dev} onlink`
    : `${selectIpCommand(subnet)} route replace ${subnet} via ${publicIP} dev ${direct}`;
}

/** Builds the idempotent command that writes a lease's ARP or NDP entry. */
export function buildArpReplaceCommand({ overlay, mac, dev }: LeaseEntries): string {
  return `${selectIpCommand(overlay)} neigh replace ${overlay} lladdr ${mac} dev ${dev} nud permanent`;
}

/** Builds the idempotent command that writes a lease's FDB entry. */
export function buildFdbReplaceCommand({ mac, publicIP, dev }: LeaseEntries): string {
  return `bridge fdb replace ${mac} dst ${publicIP} dev ${dev} self permanent`;
}
