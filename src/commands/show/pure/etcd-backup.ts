import { buildUnreadKey, configKey, type StoredKey } from '../../../core/flannel/snapshot.ts';
import type { EtcdChange } from '../../../core/model/change.ts';
import {
  buildChangeFromRawValue,
  decodeSingleKey,
  UNRECORDED_TTL,
} from '../../../core/plan/etcd/raw-values.ts';
import type { BackupDocument } from '../../../generated/documents.ts';
import { listAllFields } from './etcd-values.ts';
import type { StoredValue } from './review.ts';

type KeyWrite = NonNullable<BackupDocument['changes']>[number];

/** Lists the keys in a backup of etcd: the network config, the reservations, and then the node leases. */
export function listStoredKeyValues(backup: BackupDocument): StoredValue[] {
  const describeKey = (stored: StoredKey, kind: StoredValue['kind']): StoredValue => {
    // The deletion of a key lists each of its fields.
    const deletion = { key: stored.key, value: null, expires: false };
    const { before, fields } = describeWrite(deletion, stored, backup);
    return { place: 'etcd', kind, object: stored.key, value: before, fields };
  };
  const { config, leases } = backup;
  return [
    ...(config ? [describeKey(config, 'config')] : []),
    ...leases.filter(({ expires }) => !expires).map((lease) => describeKey(lease, 'reservation')),
    ...leases.filter(({ expires }) => expires).map((lease) => describeKey(lease, 'node-lease')),
  ];
}

/** Lists the writes that a backup of etcd has recorded. A key's old value comes from the backup, or from an earlier write of the run. */
export function listKeyChanges(backup: BackupDocument): EtcdChange[] {
  const { config, leases, changes = [] } = backup;
  const originalKeys = config ? [config, ...leases] : leases;
  const keys = new Map<string, StoredKey | null>(
    originalKeys.map((stored) => [stored.key, stored]),
  );

  return changes.map((write) => {
    const { key, value, expires } = write;
    const previous = keys.get(key) ?? null;
    keys.set(key, value === null ? null : { ...buildUnreadKey(key, value), expires });

    const change = describeWrite(write, previous, backup);
    const isRewrite = previous?.value === value && previous.expires === expires;
    return isRewrite ? { ...change, action: 'rewrite' } : change;
  });
}

function describeWrite(
  { key, value, expires }: KeyWrite,
  previous: StoredKey | null,
  backup: BackupDocument,
): EtcdChange {
  const kind = key === configKey(backup.prefix) ? 'config' : 'lease';
  const write = { kind, object: key, value, ttl: expires ? UNRECORDED_TTL : null } as const;
  return listAllFields(buildChangeFromRawValue(write, decodeSingleKey(previous, backup)));
}
