import { addressToString, findByFamily, type Subnet } from '../../util/net/address.ts';
import { isReadableLease, type Lease } from './lease.ts';

/** Where nodes send the packets for one subnet of a lease. */
export interface Destination {
  readonly lease: Lease;
  readonly subnet: Subnet;
  readonly publicIP: string;
  /** Null for a backend other than vxlan. */
  readonly mac: string | null;
}

/** Lists a destination for each subnet of a lease, unless flanneld cannot use the lease, or does not run its backend. */
export function listLeaseDestinations(
  lease: Lease,
  isBackendInUse: (backendType: string | null) => boolean,
): Destination[] {
  if (!isReadableLease(lease) || lease.hasHostBits) return [];
  const { value, subnets } = lease;
  if (!isBackendInUse(value.backendType)) return [];

  return subnets.flatMap((subnet) => {
    const address = findByFamily(subnet.family, value.publicIPs);
    const mac = subnet.family === 4 ? value.vtepMAC : value.vtepMACv6;
    if (!address?.value || (value.backendType === 'vxlan' && mac === null)) return [];
    return { lease, subnet, publicIP: addressToString(address), mac };
  });
}
