/**
 * Backup files come in two formats: a `BackupDocument` holds all of flannel's keys in etcd, and a `RollbackRecord`
 * holds the objects that one run replaced on a BIG-IP or on Nodes.
 */

import {
  configKey,
  isKeyInFolder,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../../core/flannel/snapshot.ts';
import { advise, citeCommand } from '../../core/model/advice.ts';
import type { Backup, RecordedOrigin, RollbackRecord } from '../../core/model/backup.ts';
import type { ResourceKind } from '../../core/model/bigip/kinds.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import { validateBackup } from '../../generated/backup-validator.js';
import type { BackupDocument, BackupKey } from '../../generated/documents.ts';
import { describeSchemaError } from '../../util/syntax/json.ts';
import { parseStoredJson } from './stored-json.ts';

/**
 * Converts a snapshot of flannel's etcd keys into a backup document.
 *
 * @param store a human-readable description of where the snapshot was read
 * @param ttls the remaining lifetime in seconds of each etcd key, for keys that have no `ttl` in the snapshot
 */
export function createEtcdBackup(
  snapshot: Snapshot,
  store: string,
  now: Date,
  ttls: ReadonlyMap<string, number> = new Map(),
): BackupDocument {
  const toBackupKey = ({ key, value, revision, expires, ttl }: StoredKey): BackupKey => ({
    key,
    value,
    revision,
    expires,
    ttl: ttl ?? ttls.get(key) ?? null,
  });
  return {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Backup',
    createdAt: now.toISOString(),
    store,
    api: snapshot.api,
    prefix: snapshot.prefix,
    clusterId: snapshot.clusterId,
    revision: snapshot.revision,
    config: snapshot.config && toBackupKey(snapshot.config),
    // Omit keys that point outside `subnets/`, e.g. through `..`. One such key would make `parseEtcdBackup` reject the backup.
    leases: snapshot.leases
      .filter(({ key }) => isKeyInFolder(key, subnetsFolder(snapshot.prefix)))
      .map(toBackupKey),
  };
}

/**
 * Parses a backup of etcd, a BIG-IP or Nodes that any release of flannel-bigip wrote.
 *
 * @throws CliError (exit 3) if the text is not a backup
 */
export function parseBackupFile(text: string, file: string): Backup {
  const document = upgradeLegacyBackup(
    parseBackupJson(text, file),
    file,
  ) as Partial<RollbackRecord> | null;
  const { kind, createdAt, origin, place, objects, reservations } = document ?? {};
  const isRollbackRecord =
    kind === 'ReplacedObjects' && createdAt && place && Array.isArray(objects);
  if (!isRollbackRecord) return parseEtcdBackup(text, file);

  if (origin !== undefined && !isValidOrigin(origin)) {
    throw invalidBackupError(file, 'its origin does not name a site, a command and a run');
  }
  if (reservations !== undefined && !Array.isArray(reservations?.names)) {
    throw invalidBackupError(file, 'its reservations have no list of names');
  }
  return document as RollbackRecord;
}

function isValidOrigin(origin: Partial<RecordedOrigin> | null): boolean {
  const { site, command, run, pending = [], undoes = [] } = origin ?? {};
  const hasSite = site === null || typeof site === 'string';
  return (
    hasSite &&
    typeof command === 'string' &&
    typeof run === 'string' &&
    [pending, undoes].every(Array.isArray)
  );
}

/** Converts a BIG-IP or Node backup from release 0.1 to the current format. Returns other documents unchanged. */
function upgradeLegacyBackup(document: unknown, file: string): unknown {
  const legacy = document as LegacyDeviceBackup | LegacyNodeBackup | null;
  const header = { apiVersion: 'flannel-bigip/v1', kind: 'ReplacedObjects' } as const;
  try {
    if (legacy?.kind === 'DeviceObjects') {
      const objects = legacy.objects.map(({ kind, path, values }) => {
        return { object: path, before: values, target: kind };
      });
      const { createdAt, bigip: place, url: at } = legacy;
      return { ...header, createdAt, place, at, objects } satisfies RollbackRecord;
    }
    if (legacy?.kind === 'NodeAnnotations') {
      const objects = legacy.nodes.map(({ name, annotations }) => {
        return { object: name, before: annotations };
      });
      const { createdAt, server } = legacy;
      const at = `Kubernetes at ${server}`;
      return { ...header, createdAt, place: 'nodes', at, objects } satisfies RollbackRecord;
    }
  } catch {
    throw invalidBackupError(file, 'its content is corrupt');
  }
  return document;
}

interface LegacyDeviceBackup {
  readonly kind: 'DeviceObjects';
  readonly createdAt: string;
  readonly bigip: string;
  readonly url: string;
  readonly objects: readonly {
    readonly kind: ResourceKind;
    readonly path: string;
    readonly values: unknown;
  }[];
}

interface LegacyNodeBackup {
  readonly kind: 'NodeAnnotations';
  readonly createdAt: string;
  readonly server: string;
  readonly nodes: readonly { readonly name: string; readonly annotations: unknown }[];
}

export function invalidBackupError(file: string, reason: string): CliError {
  return new CliError(`${file} is not a valid backup: ${reason}.`, {
    exit: EXIT.invalid,
    fix: advise`Run ${citeCommand('backup list')} to see all backups.`,
  });
}

function parseBackupJson(text: string, file: string): unknown {
  return parseStoredJson(text, file, (reason) => invalidBackupError(file, reason));
}

/**
 * Parses and validates a backup of flannel's etcd keys.
 *
 * @throws CliError (exit 3) if the text is not such a backup, or contains a key outside the backup's prefix
 */
export function parseEtcdBackup(text: string, file: string): BackupDocument {
  const invalidBackup = (reason: string) => invalidBackupError(file, reason);
  const document = parseBackupJson(text, file);
  if (!validateBackup(document)) throw invalidBackup(describeSchemaError(validateBackup.errors));

  const { prefix, config, leases } = document;
  const folder = subnetsFolder(prefix);
  const foreignKey = leases.find(({ key }) => !isKeyInFolder(key, folder));
  if (foreignKey)
    throw invalidBackup(`the key ${JSON.stringify(foreignKey.key)} is not under ${folder}`);
  if (config && config.key !== configKey(prefix)) {
    throw invalidBackup(
      `its network config has the key ${JSON.stringify(config.key)} instead of ${configKey(prefix)}`,
    );
  }

  const uniqueKeys = new Set(leases.map(({ key }) => key));
  if (uniqueKeys.size < leases.length) throw invalidBackup('it contains a duplicate key');
  return document;
}
