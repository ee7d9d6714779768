import type { BackupDocument } from '../../generated/documents.ts';
import { isNodeLease, type Lease } from '../flannel/lease.ts';
import type { ResourceKind } from './bigip/kinds.ts';
import { type Change, type ChangeAction, isEtcdChange, isNeverRolledBack } from './change.ts';

/**
 * The backup of one changed object. Files written by release 0.3 or earlier have only `object` and `before`, and
 * those of 0.1 also have `target`.
 */
export interface RollbackEntry {
  /** The full path of the BIG-IP object, or the name of the Node. */
  readonly object: string;
  /** The object's value before the change. Null if the object did not exist. */
  readonly before: unknown;
  /** The kind of BIG-IP object. For Kubernetes, it is `annotations` if a Node was updated, and `node` if one was created or deleted. */
  readonly target?: ResourceKind | 'annotations' | 'node';
  /** The value that was written, which `restore` rolls back. Null if the object was deleted. */
  readonly after?: unknown;
  /** The pod subnet of a Node that was created. Absent in backups of 0.10 and earlier, and until Kubernetes has allocated it. */
  readonly podCIDR?: string;
}

/** The site and the command for which a backup was written. */
export interface BackupOrigin {
  /** The site's name. Null if the command ran without a site file. */
  readonly site: string | null;
  /** The command without its arguments, such as `apply` or `watch`. */
  readonly command: string;
  /** The IDs of the runs that a `restore` rolls back. Absent in backups of release 0.10 and earlier. */
  readonly undoes?: string[];
  /** True if that rollback leaves something as the runs wrote it, and can therefore be repeated. */
  readonly incomplete?: boolean;
}

/** The `origin` field of a backup file: the site, command and run that wrote the backup. */
export interface RecordedOrigin extends BackupOrigin {
  /** An ID that all backups of one run share. */
  readonly run: string;
  /**
   * The writes that the run planned, on any system, and is not known to have made. Empty once the run has finished. Absent in
   * backups of release 0.9 and earlier, and in those of the `backup` command.
   */
  readonly pending?: string[];
}

/** Names a write in `RecordedOrigin.pending`. `location` describes the system that is written to. */
export function formatPendingWrite(action: ChangeAction, object: string, location: string): string {
  return `${action} ${object} (${location})`;
}

/** A backup that records what a command changed on a BIG-IP or in Nodes, so that `restore` can roll it back. */
export interface RollbackRecord {
  readonly apiVersion: 'flannel-bigip/v1';
  readonly kind: 'ReplacedObjects';
  readonly createdAt: string;
  /** The site, command and run that wrote the backup. Absent in backups of release 0.5 and earlier. */
  readonly origin?: RecordedOrigin;
  /** The provider's name: `nodes` or the name of a BIG-IP. */
  readonly place: string;
  /** The description of the system that was changed, from `Provider.at`. */
  readonly at: string;
  /** The hostname of the BIG-IP that was changed. Absent in backups of the Nodes, and in those of 0.11 and earlier. */
  readonly hostname?: string;
  /** The MAC that the BIG-IP's tunnel had before the run. Absent if the MAC was not read, and in backups of 0.18 and earlier. */
  readonly tunnelMAC?: string;
  /** The changed objects, in the order in which they were written. */
  readonly objects: readonly RollbackEntry[];
  /** In a backup of the Nodes, the leases without TTL in the etcd that `store` describes. Absent in backups of 0.10 and earlier. */
  readonly reservations?: { readonly store: string; readonly names: readonly string[] };
}

/** A backup file holds either flannel's keys from etcd, or the changed objects of a BIG-IP or of Nodes. */
export type Backup = BackupDocument | RollbackRecord;

/** Returns a text that is the same for all backups of one system, such as one etcd store or one BIG-IP. */
export function getBackupSourceId(backup: Backup): string {
  return backup.kind === 'Backup' ? backup.store : `${backup.place} at ${backup.at}`;
}

interface BackupSource {
  readonly name: string;
  readonly at: string;
  readonly hostname?: string | undefined;
  readonly tunnelMAC?: string | null | undefined;
}

/** Builds the backup for one provider's changes. Returns null if there is nothing to record. */
export function buildRollbackRecord(
  provider: BackupSource,
  changes: readonly Change[],
  createdAt: Date,
): RollbackRecord | null {
  const objects = listRollbackEntries(changes);
  if (objects.length === 0) return null;

  return {
    apiVersion: 'flannel-bigip/v1',
    kind: 'ReplacedObjects',
    createdAt: createdAt.toISOString(),
    place: provider.name,
    at: provider.at,
    ...(provider.hostname && { hostname: provider.hostname }),
    ...(provider.tunnelMAC && { tunnelMAC: provider.tunnelMAC }),
    objects,
  };
}

export function listReservationNames(leases: readonly Lease[]): string[] {
  return leases.filter((lease) => !isNodeLease(lease)).map(({ name }) => name);
}

/** Returns a backup that records `changes` as the writes of its run. */
export function recordChanges(backup: Backup, changes: readonly Change[]): Backup {
  if (backup.kind !== 'Backup') return { ...backup, objects: listRollbackEntries(changes) };
  return {
    ...backup,
    changes: changes.filter(isEtcdChange).map(({ object, value, ttl }) => ({
      key: object,
      value,
      expires: ttl !== null,
    })),
  };
}

function listRollbackEntries(changes: readonly Change[]): RollbackEntry[] {
  // A change cannot be recorded if its addresses depend on a subnet that Kubernetes has not allocated yet.
  return changes
    .filter((change) => !(change.kind === 'device' && change.awaitsSubnet))
    .filter((change) => !isNeverRolledBack(change))
    .map((change) => ({
      object: change.object,
      target: getTargetKind(change),
      before: change.before,
      after: change.after,
      ...(change.kind === 'node' && change.podCIDR && { podCIDR: change.podCIDR }),
    }));
}

function getTargetKind(change: Change): NonNullable<RollbackEntry['target']> {
  if (change.kind === 'device') return change.target;
  return change.action === 'update' ? 'annotations' : 'node';
}

/** Sorts backups from oldest to newest. */
export function sortBackupsByAge<B extends Backup>(backups: readonly B[]): B[] {
  return backups.toSorted((a, b) => (a.createdAt < b.createdAt ? -1 : 1));
}

/** Lists the recorded changes of one BIG-IP or of the Nodes, oldest first. */
export function listRecordedEntries(
  records: readonly RollbackRecord[],
  providerName: string,
): RollbackEntry[] {
  const ownRecords = records.filter(({ place }) => place === providerName);
  return sortBackupsByAge(ownRecords).flatMap(({ objects }) => objects);
}

/** The location of a backup file that a command wrote before it changed a provider's objects. */
export interface BackupFileRef {
  /** The provider's name: `etcd`, `nodes` or the name of a BIG-IP. */
  readonly place: string;
  readonly file: string;
}

/** A file in the backup directory. */
export interface StoredBackup {
  readonly file: string;
  /** The file size in bytes. */
  readonly size: number;
  /** The file's content. Null if the file cannot be read as a backup. */
  readonly backup: Backup | null;
}
