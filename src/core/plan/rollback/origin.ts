// A backup must be restored to the system that it came from. Another BIG-IP, cluster or etcd may have objects with the same names.

import type { BackupDocument } from '../../../generated/documents.ts';
import { isNodeLease } from '../../flannel/lease.ts';
import { type DecodedSnapshot, describeOriginMismatch } from '../../flannel/snapshot.ts';
import { advise } from '../../model/advice.ts';
import { CliError } from '../../model/errors.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { listActiveReadResults, type ObservedState, unwrapReadResult } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { assertSameSite } from './bigip/backup-owner.ts';
import { assertNoBackupFromHaPeer, assertPublicIpOnAmbiguousUnits } from './bigip/ha-unit.ts';
import { decodeEtcdBackup } from './etcd/decode-backup.ts';
import { adviseOnUndoingReplacement } from './replacement.ts';
import type { SelectedBackups } from './request.ts';

/** etcd derives its cluster ID from the peer URLs, so every etcd with one member and the default peer URL has this ID. */
const DEFAULT_ETCD_CLUSTER_ID = 'cdf818194e3a8c32';

/** @throws CliError (exit 1) if a backup is from another site, HA unit, address, etcd cluster, store or prefix */
export function assertSameOrigin(
  backups: SelectedBackups,
  site: Site | null,
  observed: ObservedState,
): void {
  const { etcdBackups, objects } = backups;
  if (site !== null) assertSameSite(objects, site.name, observed);
  assertNoBackupFromHaPeer(objects, observed);
  assertBackupsFromSameAddresses(backups, site, observed);
  if (site !== null) assertPublicIpOnAmbiguousUnits(objects, site, observed);
  for (const backup of etcdBackups) {
    const mismatch = describeOriginMismatch(backup, unwrapReadResult(observed.etcd).keys.snapshot);
    if (mismatch !== null) throw createOtherNetworkError(backup, mismatch);
  }
}

/**
 * Two etcd clusters can have the same ID, and one endpoint can lead to either, as through a tunnel.
 *
 * @throws CliError (exit 1) if both the backup and etcd have nodes, but none in common
 */
export function assertSameNodes(backup: BackupDocument, keys: DecodedSnapshot): void {
  if (compareNodes(backup, keys) !== 'different') return;
  const message =
    'The backup may be from another flannel network, because etcd has none of the same nodes. Nothing was changed.';
  const fix = `Check --endpoints: the backup is from ${backup.store}. If this is the right etcd, and its nodes have new subnets or IPs, pass --other-cluster.`;
  throw new CliError(message, { fix });
}

/**
 * Warns if a run reached etcd at other endpoints, and the cluster ID does not show that it is the same etcd.
 *
 * @throws CliError (exit 1) if the nodes' leases show that it is another etcd
 */
export function checkEtcdEndpoints(
  backups: readonly BackupDocument[],
  { etcd }: ObservedState,
): Finding[] {
  if (etcd.state !== 'read') return [];
  const { keys } = etcd.value;
  const movedBackups = backups.filter(
    ({ clusterId, store }) => clusterId === DEFAULT_ETCD_CLUSTER_ID && store !== etcd.at,
  );
  const foreignBackup = movedBackups.find((backup) => compareNodes(backup, keys) === 'different');
  if (foreignBackup)
    throw createOtherNetworkError(
      foreignBackup,
      'it has other endpoints, and none of the same nodes',
    );
  return [...new Set(movedBackups.map(({ store }) => store))].map((store) =>
    reportOtherEndpoints(store, etcd.at),
  );
}

/** Returns whether the cluster ID or the nodes' leases show that a backup is from this etcd, whatever its endpoints were. */
export function isProvablyFromEtcd(backup: BackupDocument, keys: DecodedSnapshot): boolean {
  if (describeOriginMismatch(backup, keys.snapshot) !== null) return false;
  const hasUniqueId = backup.clusterId !== null && backup.clusterId !== DEFAULT_ETCD_CLUSTER_ID;
  return hasUniqueId || compareNodes(backup, keys) === 'shared';
}

/** Returns whether a backup is provably from this etcd, or was made at the same `location` and nothing indicates another etcd. */
export function isLikelyFromEtcd(
  backup: BackupDocument,
  keys: DecodedSnapshot,
  location: string,
): boolean {
  if (isProvablyFromEtcd(backup, keys)) return true;
  const hasSameOrigin = describeOriginMismatch(backup, keys.snapshot) === null;
  return hasSameOrigin && backup.store === location && compareNodes(backup, keys) !== 'different';
}

export function reportOtherEndpoints(recordedEtcd: string, currentEtcd: string): Finding {
  const message = `The run used ${recordedEtcd}, but this command uses ${currentEtcd}. Cannot tell whether both are the same etcd.`;
  const fix = 'Check --endpoints and ETCDCTL_ENDPOINTS.';
  return { ...liveWarning('rollback-unverified', undefined, message, fix), place: 'etcd' };
}

function compareNodes(
  backup: BackupDocument,
  keys: DecodedSnapshot,
): 'shared' | 'different' | 'unknown' {
  const recordedNodes = listNodes(decodeEtcdBackup(backup, keys.snapshot.prefix));
  const currentNodes = new Set(listNodes(keys));
  if (recordedNodes.length === 0 || currentNodes.size === 0) return 'unknown';
  return recordedNodes.some((node) => currentNodes.has(node)) ? 'shared' : 'different';
}

/** Identifies each node by its subnet and IP. Its MAC changes with a reboot. */
function listNodes({ leases }: DecodedSnapshot): string[] {
  return leases.filter(isNodeLease).map((lease) => `${lease.name} ${formatLeasePublicIP(lease)}`);
}

function assertBackupsFromSameAddresses(
  backups: SelectedBackups,
  site: Site | null,
  observed: ObservedState,
): void {
  for (const { place: providerName, at: backupAddress } of backups.objects) {
    const result = listActiveReadResults(observed).find(([name]) => name === providerName)?.[1];
    const currentAddress = result?.at ?? backupAddress;
    if (currentAddress === backupAddress) continue;
    const message = `The backup of ${providerName} is from ${backupAddress}, but this command is connected to ${currentAddress}. Nothing was changed.`;
    const fix =
      'If only the address has changed, and it is still the same BIG-IP or cluster, pass --other-cluster.';
    const wayBack = adviseOnUndoingReplacement(providerName, backups, site);
    throw new CliError(message, { fix: wayBack ? advise`${wayBack} ${fix}` : fix });
  }
}

function createOtherNetworkError(backup: BackupDocument, mismatch: string): CliError {
  const message = `The backup is from another flannel network (${mismatch}). Nothing was changed.`;
  const fix = `Check --endpoints, --etcd-api and --prefix: the backup is from ${backup.store}. To restore it into this network anyway, pass --other-cluster.`;
  return new CliError(message, { fix });
}
