import { getLeaseVtepMac } from '../../../flannel/lease.ts';
import { findBigipForLease } from '../../../leases/bigip-lease.ts';
import { getObservedLeases } from '../../../leases/leases.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import type { Site } from '../../../site/site.ts';

/** Returns the names of the BIG-IPs whose lease has a different VTEP MAC than their tunnel. BIG-IPs with an unknown MAC are omitted. */
export function findBigipsWithStaleLeaseMac(observed: ObservedState, site: Site): string[] {
  return (getObservedLeases(observed, site) ?? []).flatMap((lease) => {
    const name = findBigipForLease(lease, site.bigips)?.name ?? '';
    const tunnelMac = getObservedDevice(observed, name)?.mac ?? null;
    return tunnelMac === null || tunnelMac === getLeaseVtepMac(lease) ? [] : [name];
  });
}
