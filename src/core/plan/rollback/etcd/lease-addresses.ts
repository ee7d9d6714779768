import { addressToString } from '../../../../util/net/address.ts';
import { leasePublicIPs } from '../../../flannel/lease.ts';
import type { StoredLease } from '../../../flannel/snapshot.ts';
import { listLeaseMacs } from '../../etcd/key-changes.ts';

/** Lists the public IPs and VTEP MACs of a lease, in both address families. */
export function listLeaseAddresses(lease: StoredLease): string[] {
  return [...leasePublicIPs(lease).map(addressToString), ...listLeaseMacs(lease)];
}
