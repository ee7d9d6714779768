import type { BackupDocument, BackupKey } from '../../../../generated/documents.ts';
import { type DecodedSnapshot, decodeSnapshot, type StoredKey } from '../../../flannel/snapshot.ts';

export function moveKeyToPrefix<T extends { key: string }>(
  entry: T,
  backup: BackupDocument,
  prefix: string,
): T {
  return { ...entry, key: `${prefix}${entry.key.slice(backup.prefix.length)}` };
}

/** Decodes the network config and the leases in a backup of etcd, as if its keys were stored under `prefix`. */
export function decodeEtcdBackup(backup: BackupDocument, prefix: string): DecodedSnapshot {
  const replacePrefix = (entry: BackupKey): StoredKey => moveKeyToPrefix(entry, backup, prefix);
  return decodeSnapshot({
    api: backup.api,
    prefix,
    revision: backup.revision,
    clusterId: backup.clusterId,
    config: backup.config && replacePrefix(backup.config),
    leases: backup.leases.map(replacePrefix),
  });
}
