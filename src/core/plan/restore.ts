import type { BackupDocument, BackupKey } from '../../generated/documents.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  describeOriginMismatch,
  type Snapshot,
  type StoredKey,
} from '../flannel/snapshot.ts';
import { getLeaseProviderName } from '../leases/leases.ts';
import type { RollbackRecord } from '../model/backup.ts';
import { EMPTY_PLAN, mergePlans, type Plan } from '../model/change.ts';
import { CliError } from '../model/errors.ts';
import { listActiveReadResults, type ObservedState, unwrapReadResult } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { assertSameSite } from './bigip/rollback/backup-owner.ts';
import { inferResourceKind } from './bigip/rollback/rollback.ts';
import { planConfigSaveOnUnchangedBigips, type SaveOptions } from './bigip/rollback/saving.ts';
import { includesTunnelCreation } from './bigip/vxlan/tunnel-bigip.ts';
import { alignLeasesWithTunnelMacs } from './etcd/macs.ts';
import { planEtcdRestore } from './etcd/restore.ts';
import { planObjectRollback } from './rollback.ts';

/** The backup files and flags of a `restore` command. */
export interface RestoreRequest {
  /** The backup of etcd, if the command names one. */
  readonly backup: BackupDocument | undefined;
  /** The previous state of objects on BIG-IPs and Nodes. */
  readonly objects: readonly RollbackRecord[];
  /** True if the leases of nodes are restored too. */
  readonly includeNodes: boolean;
  /** True if the backups may come from another site, cluster or address. */
  readonly otherCluster: boolean;
}

export function planEtcdBackupRestore(
  { backup, includeNodes, otherCluster }: RestoreRequest,
  observed: ObservedState,
): Plan {
  if (backup === undefined) return EMPTY_PLAN;
  const { keys } = unwrapReadResult(observed.etcd);
  if (!otherCluster) assertSameEtcdClusterAndPrefix(backup, keys.snapshot);
  return planEtcdRestore(decodeEtcdBackup(backup, keys.snapshot.prefix), keys, includeNodes);
}

/**
 * Selects the providers that a rollback connects to.
 *
 * @returns all of those providers, and in `byFile` those that the user can exclude by omitting their backup file
 */
export function selectRollbackProviders(
  { backup, objects }: RestoreRequest,
  site: Site,
): { providers: Set<string>; byFile: Set<string> } {
  const byFile = new Set([...objects.map(({ place }) => place), ...(backup ? ['etcd'] : [])]);
  const providers = new Set(byFile);
  // A recreated tunnel has a new MAC address, which must be written to its lease.
  if (listBigipsWithTunnelChange(objects).length > 0) {
    providers.add(getLeaseProviderName(site));
    byFile.delete(getLeaseProviderName(site));
  }
  return { providers, byFile };
}

/** Plans the rollback of BIG-IPs and Nodes together with the restore of etcd. */
export function planSiteRollback(
  request: RestoreRequest & SaveOptions,
  site: Site,
  observed: ObservedState,
): Plan {
  const { objects, otherCluster } = request;
  if (!otherCluster) {
    assertSameSite(objects, site.name, observed);
    assertBackupsFromSameAddresses(objects, observed);
  }
  const rollback = planObjectRollback(objects, site, observed);
  const plan = mergePlans([
    rollback,
    planConfigSaveOnUnchangedBigips(rollback, observed, request),
    planEtcdBackupRestore(request, observed),
  ]);

  const leaseResult = observed[getLeaseProviderName(site)];
  // If the lease cannot be updated, nodes would keep sending to the MAC of the old tunnel.
  if (leaseResult.state === 'failed' && includesTunnelCreation(plan)) throw leaseResult.why;
  return alignLeasesWithTunnelMacs(plan, listBigipsWithTunnelChange(objects), observed);
}

function listBigipsWithTunnelChange(records: readonly RollbackRecord[]): string[] {
  return records
    .filter(({ objects }) => objects.some((entry) => inferResourceKind(entry) === 'tunnel'))
    .map(({ place }) => place);
}

/** Rejects a backup that was taken at another address, because another BIG-IP or cluster may have objects with the same names. */
function assertBackupsFromSameAddresses(
  records: readonly RollbackRecord[],
  observed: ObservedState,
): void {
  for (const { place: providerName, at: backupAddress } of records) {
    const result = listActiveReadResults(observed).find(([name]) => name === providerName)?.[1];
    const currentAddress = result?.at ?? backupAddress;
    if (currentAddress === backupAddress) continue;
    throw new CliError(
      `The backup of ${providerName} is from ${backupAddress}, but this command is connected to ${currentAddress}. Nothing was changed.`,
      {
        fix: 'If only the address has changed, and it is still the same BIG-IP or cluster, pass --other-cluster.',
      },
    );
  }
}

function assertSameEtcdClusterAndPrefix(backup: BackupDocument, current: Snapshot): void {
  const mismatch = describeOriginMismatch(backup, current);
  if (mismatch === null) return;
  throw new CliError(
    `The backup is from another flannel network (${mismatch}). Nothing was changed.`,
    {
      fix: 'Pass --other-cluster to restore the backup anyway.',
    },
  );
}

/** Decodes the network config and the leases in a backup of etcd, as if its keys were stored under `prefix`. */
export function decodeEtcdBackup(backup: BackupDocument, prefix: string): DecodedSnapshot {
  const replacePrefix = (entry: BackupKey): StoredKey => ({
    ...entry,
    key: `${prefix}${entry.key.slice(backup.prefix.length)}`,
  });
  return decodeSnapshot({
    api: backup.api,
    prefix,
    revision: backup.revision,
    clusterId: backup.clusterId,
    config: backup.config && replacePrefix(backup.config),
    leases: backup.leases.map(replacePrefix),
  });
}
