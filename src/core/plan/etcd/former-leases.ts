// A BIG-IP that moves to another subnet gets a new lease, and `--prune` deletes the former one. The former lease may have another
// public IP, so it can look like any other undeclared reservation. Every deletion therefore waits for the BIG-IPs' new leases.

import { addressToString } from '../../../util/net/address.ts';
import { isNodeLease, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import { isBigipLease } from '../../leases/bigip-lease.ts';
import { hasAddress } from '../../model/bigip/device-state.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';

/** Lists the BIG-IPs for which no lease has both their subnet and their public IP yet. */
export function listBigipsNeedingNewLease(site: Site, leases: readonly Lease[]): TunnelBigIp[] {
  return vxlanBigips(site).filter((bigip) => !leases.some((lease) => isBigipLease(lease, bigip)));
}

/** Returns whether a lease without TTL leads to an address of a BIG-IP that was read. A MAC is no evidence, because a clone has it too. */
export function isReservationOfDevice(
  lease: Lease,
  bigipName: string,
  observed: Pick<ObservedState, 'bigips'>,
): boolean {
  const device = getObservedDevice(observed, bigipName);
  if (device === null || isNodeLease(lease)) return false;
  return leasePublicIPs(lease).some((ip) => hasAddress(device, addressToString(ip)));
}
