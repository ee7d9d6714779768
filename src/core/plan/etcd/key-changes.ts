/** Builds changes to single etcd keys. Each change carries the revisions that were read, so that it is a compare-and-swap. */
import { isObject } from '../../../util/json-object.ts';
import {
  addFlannelDefaults,
  diffConfigDocuments,
  diffFieldMaps,
  type FieldChange,
  parseConfigDocument,
} from '../../flannel/compare-config.ts';
import {
  isNodeLease,
  isReadableLeaseValue,
  listLeaseMacs,
  parseLeaseDocument,
} from '../../flannel/lease.ts';
import {
  configKey,
  type DecodedSnapshot,
  type StoredKey,
  type StoredLease,
} from '../../flannel/snapshot.ts';
import type { EtcdChange, Plan } from '../../model/change.ts';
import type { Finding } from '../../model/finding.ts';
import type { Site } from '../../site/site.ts';

export type KeyPlan = Pick<Plan<EtcdChange>, 'changes' | 'findings'>;

export const EMPTY_KEY_PLAN: KeyPlan = { changes: [], findings: [] };

/** The line in a plan that shows that a lease's TTL is removed, so that the lease no longer expires. */
export const TTL_REMOVED_FIELD: FieldChange = { field: 'expires', before: true, after: false };

/** Returns whether a field of a lease is the VNI of its IPv4 or IPv6 backend. */
export function isVniField(field: string): boolean {
  return field.endsWith('.VNI');
}

/** Returns a plan that leaves a key unchanged, with a finding that explains why. */
export function planSkippingKey(reason: Finding): KeyPlan {
  return { changes: [], findings: [reason] };
}

/** Returns the preconditions for a write: neither the key nor the network config has changed since it was read. */
function buildWriteGuards(store: DecodedSnapshot, stored: StoredKey | null | undefined) {
  return {
    liveValue: stored?.value ?? null,
    revision: stored?.revision ?? null,
    configRevision: store.snapshot.config?.revision ?? null,
  };
}

function chooseCreateUpdateOrDelete(isDeleted: boolean, exists: boolean): EtcdChange['action'] {
  if (isDeleted) return 'delete';
  return exists ? 'update' : 'create';
}

/** Returns a lease's value as parsed JSON, or as raw text if flannel cannot read it. */
export function decodeLeaseDocument(lease: StoredLease): unknown {
  const { value } = lease.stored;
  return isReadableLeaseValue(lease.value) ? parseLeaseDocument(value) : value;
}

/** Lists the fields in which two lease values differ. Nested fields have dotted names, such as `BackendData.VtepMAC`. */
export function diffLeaseFields(before: unknown, after: unknown): FieldChange[] {
  return diffFieldMaps(flattenFields(before), flattenFields(after));
}

function flattenFields(document: unknown): Map<string, unknown> {
  if (typeof document !== 'object' || document === null) return new Map();
  return new Map(
    Object.entries(document).flatMap(([key, value]: [string, unknown]): [string, unknown][] =>
      isObject(value)
        ? Object.entries(value).map(([nestedKey, nestedValue]) => [
            `${key}.${nestedKey}`,
            nestedValue,
          ])
        : [[key, value]],
    ),
  );
}

/**
 * Builds the change that creates, updates or deletes a lease.
 *
 * @param current the lease in etcd; undefined if the key does not exist
 * @param desired the change's key and value, and any overrides; a null `value` deletes the lease
 */
export function buildLeaseChange(
  store: DecodedSnapshot,
  current: StoredLease | undefined,
  desired: Pick<EtcdChange, 'object' | 'after' | 'value'> & Partial<EtcdChange>,
): EtcdChange {
  const before = current === undefined ? null : decodeLeaseDocument(current);
  const losesTtl = current?.stored.expires && desired.value !== null && desired.ttl == null;
  return {
    place: 'etcd',
    kind: 'lease',
    action: chooseCreateUpdateOrDelete(desired.value === null, current !== undefined),
    about: null,
    before,
    fields: [...diffLeaseFields(before, desired.after), ...(losesTtl ? [TTL_REMOVED_FIELD] : [])],
    ttl: null,
    ...buildWriteGuards(store, current?.stored),
    ...desired,
  };
}

/** Builds the change that deletes a lease. `bigipName` names the BIG-IP that the lease belongs to, if any. */
export function buildLeaseRemoval(
  lease: StoredLease,
  store: DecodedSnapshot,
  bigipName: string | null = null,
): EtcdChange {
  return buildLeaseChange(store, lease, {
    object: lease.stored.key,
    about: bigipName,
    after: null,
    value: null,
  });
}

/**
 * Builds the change that writes an exact copy of a lease from another store or a backup.
 *
 * @param current the lease that the copy replaces, if any
 * @param ttl the TTL in whole seconds; null for a lease that never expires
 */
export function buildLeaseCopy(
  copy: StoredLease,
  current: StoredLease | undefined,
  store: DecodedSnapshot,
  ttl: number | null,
): EtcdChange {
  const { key, value } = copy.stored;
  return buildLeaseChange(store, current, {
    object: key,
    after: decodeLeaseDocument(copy),
    value,
    ttl,
  });
}

/**
 * Builds changes that rewrite the reservations that share a MAC with a deleted lease. flanneld deletes the MAC's FDB entry
 * together with the lease, and the rewrite makes flanneld add the entry again.
 */
export function rewriteReservationsSharingMac(
  deleted: readonly StoredLease[],
  store: DecodedSnapshot,
): EtcdChange[] {
  const deletedMacs = new Set(deleted.flatMap(listLeaseMacs));
  if (deletedMacs.size === 0) return [];

  return store.leases
    .filter((lease) => !isNodeLease(lease) && !deleted.includes(lease))
    .filter((lease) => listLeaseMacs(lease).some((mac) => deletedMacs.has(mac)))
    .map((lease) => ({ ...buildLeaseCopy(lease, lease, store, null), action: 'rewrite' }));
}

/** Builds the change that writes flannel's network config, or deletes it if `desired` is null. */
export function buildConfigChange(
  desired: Omit<Site['network'], 'pods'> | null,
  store: DecodedSnapshot,
): EtcdChange {
  const stored = store.snapshot.config;
  const before = stored && parseConfigDocument(stored.value);
  const after = desired && parseConfigDocument(desired.text);
  return {
    place: 'etcd',
    kind: 'config',
    action: chooseCreateUpdateOrDelete(desired === null, stored !== null),
    object: configKey(store.snapshot.prefix),
    about: null,
    before,
    after,
    fields: desired
      ? addFlannelDefaults(diffConfigDocuments(before, after), store.config, desired.config)
      : [],
    ttl: null,
    value: desired?.text ?? null,
    ...buildWriteGuards(store, stored),
  };
}
