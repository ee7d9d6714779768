/**
 * flannel-bigip limits the nesting depth and the number of values in JSON more strictly than flannel does. It does not decode a
 * value in etcd that exceeds a limit. flannel may still accept that value, so messages must not call it invalid.
 */

import { describeExceededLimit } from '../../util/input-limits.ts';
import { findExceededParseLimit } from '../../util/syntax/json.ts';
import { isReadableLease } from './lease.ts';
import type { Snapshot, StoredLease } from './snapshot.ts';

/** Returns a sentence that names the input limit that the network config exceeds, or null if it exceeds none. */
export function describeConfigLimit({ config }: Pick<Snapshot, 'config'>): string | null {
  return describeLimitExceededByValue('The network config', config?.value ?? '');
}

/** Returns a sentence that names the input limit that the value of a lease exceeds, or null if it exceeds none. */
export function describeLimitExceededByLease({ name, stored }: StoredLease): string | null {
  return describeLimitExceededByValue(`Lease ${name}`, stored.value);
}

/** Returns a sentence that names the input limit that a value in etcd exceeds, or null if it exceeds none. */
export function describeLimitExceededByValue(subject: string, value: string): string | null {
  const excess = findExceededParseLimit(value);
  return excess === null ? null : describeExceededLimit(subject, excess);
}

/** Returns whether flannel is known to be unable to parse the key or the value of a lease. */
export function isRejectedByFlannel(lease: StoredLease): boolean {
  if (isReadableLease(lease)) return false;
  return lease.subnets.length === 0 || describeLimitExceededByLease(lease) === null;
}
