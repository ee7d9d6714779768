import { maskConfigSecrets, parseConfigDocument } from '../../../core/flannel/compare-config.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import type { Subnet } from '../../../util/net/address.ts';
import type { LeaseListing, ListedLease } from './lease-list.ts';

/** An event that `list` reports while it watches for changes. */
export type ListChange =
  | {
      readonly event: 'config';
      /** The network config with its secrets masked. Null if there is no config or it is not JSON. */
      readonly config: unknown;
      /** The pod networks in the config. Empty if flannel rejects the config. */
      readonly networks: readonly Subnet[];
    }
  | {
      readonly event: 'added' | 'changed' | 'removed';
      /** The lease's current row, or its last row if the lease was removed. */
      readonly lease: ListedLease;
    };

/**
 * Computes the events between two listings: the config first, then removed leases, then other leases by address.
 *
 * Replaying the events must reproduce the output of `list`. A lease therefore counts as changed whenever its row changes, for
 * example if a new config puts it outside the allocation range. A shorter TTL alone is not a change.
 *
 * @param before null for the first listing
 */
export function diffLeaseListings(before: LeaseListing | null, after: LeaseListing): ListChange[] {
  const isSameConfig = before !== null && getConfigRevision(before) === getConfigRevision(after);
  const configEvents = isSameConfig || after.keys === null ? [] : [buildConfigEvent(after.keys)];

  const previousRows = new Map(before?.leases.map((lease) => [lease.key, lease]));
  const currentKeys = new Set(after.leases.map((lease) => lease.key));
  const removals = [...previousRows.values()]
    .filter((lease) => !currentKeys.has(lease.key))
    .map((lease) => ({ event: 'removed', lease }) as const);

  const previousRevisions = indexRevisionsByKey(before);
  const currentRevisions = indexRevisionsByKey(after);
  const updates = after.leases.flatMap((lease): ListChange[] => {
    const previous = previousRows.get(lease.key);
    if (previous === undefined) return [{ event: 'added', lease }];
    const wasRewritten = previousRevisions.get(lease.key) !== currentRevisions.get(lease.key);
    const hasChanged = wasRewritten || serializeWithoutTtl(previous) !== serializeWithoutTtl(lease);
    return hasChanged ? [{ event: 'changed', lease }] : [];
  });

  return [...configEvents, ...removals, ...updates];
}

function getConfigRevision({ keys }: LeaseListing): string | undefined {
  return keys?.snapshot.config?.revision;
}

function indexRevisionsByKey(listing: LeaseListing | null): Map<string, string> {
  const leases = listing?.keys?.snapshot.leases ?? [];
  return new Map(leases.map(({ key, revision }) => [key, revision]));
}

function serializeWithoutTtl(lease: ListedLease): string {
  return JSON.stringify({ ...lease, ttl: null });
}

function buildConfigEvent({ snapshot, config }: DecodedSnapshot): ListChange {
  const ranges = [config?.ipv4, config?.ipv6].filter((range) => range != null);
  const document = snapshot.config && parseConfigDocument(snapshot.config.value);
  return {
    event: 'config',
    config: typeof document === 'string' ? null : maskConfigSecrets(document),
    networks: ranges.map(({ network }) => network),
  };
}
