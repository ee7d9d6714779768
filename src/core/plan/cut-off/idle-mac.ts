import { getLeaseVtepMac } from '../../flannel/lease.ts';
import type { Change } from '../../model/change.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { findIdleTunnel, type IdleTunnel } from './idle-tunnel.ts';
import { listLeaseWrites } from './lease-writes.ts';

export interface IdleMac extends IdleTunnel {
  readonly mac: string;
}

/** A write that gives a BIG-IP's lease or Node the MAC of an idle tunnel. */
interface IdleMacWrite extends IdleMac {
  /** The MAC before the write. Null if the lease is missing, or has no readable MAC. */
  readonly currentMac: string | null;
}

/** Returns null unless the BIG-IP was read, and its tunnel is idle. */
export function findIdleMac(name: string, observed: ObservedState): IdleMac | null {
  const idleTunnel = findIdleTunnel(name, [], observed);
  const mac = getObservedDevice(observed, name)?.mac;
  return idleTunnel && mac ? { ...idleTunnel, mac } : null;
}

/** Returns null unless a lease or Node has an idle tunnel's MAC after the changes. */
export function findIdleMacWrite(
  idleMac: IdleMac | null,
  changes: readonly Change[],
  observed: ObservedState,
  site: Site,
): IdleMacWrite | null {
  if (idleMac === null) return null;

  const { mac } = idleMac;
  const leaseWrites = listLeaseWrites(changes, observed, site);
  const write = leaseWrites?.writes.find(({ after }) => after && getLeaseVtepMac(after) === mac);
  if (write === undefined) return null;

  const lease = leaseWrites?.leases.find(({ object }) => object === write.object);
  return { ...idleMac, currentMac: lease ? getLeaseVtepMac(lease) : null };
}
