// Derives the cause of a change from what `watch` has seen of the object and of the node that the object serves. If both have changed,
// the later event counts. Nothing here does I/O.

import type { Change } from '../../../core/model/change.ts';
import type { SubnetHolder } from '../ledger/holders.ts';
import type { Cause } from './explanation.ts';
import { type ObjectRecord, replacesOwnWrite } from './object-history.ts';

/** An event in the cluster that would explain a change, with the version of the observed state that first showed it. */
export interface ClusterEvent {
  readonly cause: Cause;
  readonly at: number;
}

/** @param event the latest event that gave the object a new desired value, if there is one */
export function findCause(
  change: Change,
  record: ObjectRecord | undefined,
  event: ClusterEvent | null,
): Cause | null {
  if (event !== null && event.at >= (record?.changedAt ?? 0)) return event.cause;
  if (change.action !== 'create') return record ? findCauseOfUpdate(change, record, event) : null;
  if (record === undefined) return { id: 'missing-at-startup' };
  // An object that still exists is being recreated.
  return record.value === null ? { id: 'deleted' } : null;
}

/** @param event an event that happened before the object last changed */
function findCauseOfUpdate(
  change: Change,
  record: ObjectRecord,
  event: ClusterEvent | null,
): Cause | null {
  if (replacesOwnWrite(change, record)) {
    // A node can change again while `watch` writes its previous value. Its arrival, however, was the cause of that earlier write.
    const isArrival = event?.cause.id === 'new-node' || event?.cause.id === 'new-subnet';
    return isArrival ? null : (event?.cause ?? null);
  }
  if (record.changedAt === 0) return { id: 'wrong-at-startup' };
  return record.changedAt > record.appearedAt || record.written ? { id: 'changed' } : null;
}

/** Returns how a node got its subnet, or null if the node already had the subnet at the first read. */
export function findArrival(holder: SubnetHolder | undefined): ClusterEvent | null {
  return holder?.arrival ? { cause: { id: holder.arrival.kind }, at: holder.arrival.at } : null;
}

/** Returns the event that gave a node its current VTEP MAC, or null if the node already had that MAC at the first read. */
export function findOriginOfMac(holder: SubnetHolder | undefined): ClusterEvent | null {
  if (!holder?.formerMac || holder.formerMac === holder.mac) return findArrival(holder);
  return { cause: { id: 'mac-changed', from: holder.formerMac }, at: holder.since };
}

/**
 * Finds the event that has outdated an IP or MAC address. Returns null if no former holder of the subnet had that address.
 *
 * @param holders all holders of the subnet, oldest first
 * @param isLeaseInEtcd true if leases are identified by their subnet, rather than by their Node
 */
export function findEndOfAddress(
  address: string | null,
  holder: SubnetHolder,
  holders: readonly SubnetHolder[],
  isLeaseInEtcd: boolean,
): ClusterEvent | null {
  if (address === null) return null;
  const former = holders.findLast(
    (other) => other !== holder && (other.mac === address || other.ips.includes(address)),
  );
  if (former === undefined) return null;

  const at = holder.since;
  if (former.lease.object !== holder.lease.object && !isLeaseInEtcd)
    return { cause: { id: 'subnet-moved', from: former.lease.object }, at };
  if (isLeaseInEtcd && !former.ips.some((ip) => holder.ips.includes(ip)))
    return { cause: { id: 'lease-changed', from: former.ips[0] ?? address }, at };
  const id = former.mac === address ? 'mac-changed' : 'address-changed';
  return { cause: { id, from: address }, at };
}
