// Saved plans and backups store the text that is written to an etcd key. This file derives the rest of a change from that text.

import { diffConfigDocuments, parseConfigDocument } from '../../flannel/compare-config.ts';
import {
  buildUnreadKey,
  configKey,
  type DecodedSnapshot,
  decodeSnapshot,
  parseConfigForStore,
  type Snapshot,
  type StoredKey,
} from '../../flannel/snapshot.ts';
import type { EtcdChange } from '../../model/change.ts';
import { buildConfigChange, buildLeaseChange, decodeLeaseDocument } from './key-changes.ts';

/** The `ttl` of a write that a backup has recorded. A backup says that a written key expires, but not when. */
export const UNRECORDED_TTL = -1;

type RawWrite = Pick<EtcdChange, 'kind' | 'object' | 'value' | 'ttl'>;

/** Builds the change that a write makes to the keys in `store`. */
export function buildChangeFromRawValue(write: RawWrite, store: DecodedSnapshot): EtcdChange {
  return write.kind === 'config'
    ? buildRawConfigChange(write, store)
    : buildRawLeaseChange(write, store);
}

/** Decodes a store that holds at most one key. That is enough to describe a write to the key. */
export function decodeSingleKey(
  stored: StoredKey | null,
  { api, prefix }: Pick<Snapshot, 'api' | 'prefix'>,
): DecodedSnapshot {
  const isConfig = stored?.key === configKey(prefix);
  const config = isConfig ? stored : null;
  const leases = stored === null || isConfig ? [] : [stored];
  return decodeSnapshot({ api, prefix, revision: '', clusterId: null, config, leases });
}

function buildRawLeaseChange({ object, value, ttl }: RawWrite, store: DecodedSnapshot): EtcdChange {
  const current = store.leases.find((lease) => lease.object === object);
  const writtenKey = value === null ? null : buildUnreadKey(object, value);
  const [written] = decodeSingleKey(writtenKey, store.snapshot).leases;
  const after = written ? decodeLeaseDocument(written) : null;
  return buildLeaseChange(store, current, { object, after, value, ttl });
}

function buildRawConfigChange({ value }: RawWrite, store: DecodedSnapshot): EtcdChange {
  if (value === null) return buildConfigChange(null, store);

  const config = parseConfigForStore(value, store.snapshot.api);
  if (config !== null) return buildConfigChange({ text: value, config }, store);

  // A config that flannel rejects has no defaults, so only its own fields are compared.
  const deletion = buildConfigChange(null, store);
  const after = parseConfigDocument(value);
  const action = store.snapshot.config === null ? 'create' : 'update';
  return { ...deletion, action, value, after, fields: diffConfigDocuments(deletion.before, after) };
}
