import type { BackupDocument } from '../../../generated/documents.ts';
import { getLeaseProviderName } from '../../leases/leases.ts';
import type { Backup, RollbackRecord } from '../../model/backup.ts';
import type { Site } from '../../site/site.ts';
import { listBigipsWithTunnelChange } from './bigip/changed-tunnels.ts';

/** The backups that a `restore` command names, either as files or by their runs. */
export interface SelectedBackups {
  /** The backups of etcd. A command that names files has at most one. */
  readonly etcdBackups: readonly BackupDocument[];
  /** The previous state of objects on BIG-IPs and Nodes. */
  readonly objects: readonly RollbackRecord[];
}

export function splitBackupsByKind(backups: readonly Backup[]): SelectedBackups {
  return {
    etcdBackups: backups.filter((backup) => backup.kind === 'Backup'),
    objects: backups.filter((backup) => backup.kind !== 'Backup'),
  };
}

/**
 * Selects the providers that `restore` writes to.
 *
 * @returns all of those providers, and in `byFile` those that the user can exclude by omitting their backup file
 */
export function selectRollbackProviders(
  { etcdBackups, objects }: SelectedBackups,
  site: Site | null,
): { providers: Set<string>; byFile: Set<string> } {
  const byFile = new Set([...objects.map(({ place }) => place), ...etcdBackups.map(() => 'etcd')]);
  const providers = new Set(byFile);
  // A recreated tunnel has a new MAC address, which must be written to its lease.
  if (listBigipsWithTunnelChange(objects).length > 0) {
    providers.add(getLeaseProviderName(site));
    byFile.delete(getLeaseProviderName(site));
  }
  return { providers, byFile };
}
