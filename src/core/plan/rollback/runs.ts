import type { BackupDocument, BackupKey } from '../../../generated/documents.ts';
import { truncatedList } from '../../../util/wording.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  describeOriginMismatch,
  type Snapshot,
  type StoredKey,
} from '../../flannel/snapshot.ts';
import { getLeaseProviderName } from '../../leases/leases.ts';
import { type RollbackRecord, sortBackupsByAge } from '../../model/backup.ts';
import {
  EMPTY_PLAN,
  isEtcdChange,
  isNodeDeletion,
  mergePlans,
  type Plan,
} from '../../model/change.ts';
import { CliError } from '../../model/errors.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import { listActiveReadResults, type ObservedState, unwrapReadResult } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { includesTunnelCreation } from '../bigip/vxlan/tunnel-bigip.ts';
import { alignLeasesWithTunnelMacs } from '../etcd/macs.ts';
import { checkRemovedBigipLeases } from '../lease-warnings.ts';
import { assertSameSite } from './bigip/backup-owner.ts';
import { listBigipsWithTunnelChange, listMacsOfChangedTunnels } from './bigip/changed-tunnels.ts';
import { planConfigSaveOnUnchangedBigips, type SaveOptions } from './bigip/saving.ts';
import { planEtcdRestore } from './etcd/file-restore.ts';
import {
  listBigipLeasesAddedSince,
  planEtcdRunRollback,
  simulateKeyChanges,
} from './etcd/run-rollback.ts';
import { planAnnotationRollback, planBigipNodeRollback } from './node-rollback.ts';
import { planObjectRollback, warnIfStillDeclared } from './objects.ts';

/** The backups and flags of a `restore` command. */
export interface RestoreRequest {
  /**
   * True if the command names runs, and reverts only what those runs changed. False if it names files, and restores the whole
   * backup of etcd.
   */
  readonly isRunRollback: boolean;
  /** The backups of etcd. A command that names files has at most one. */
  readonly etcdBackups: readonly BackupDocument[];
  /** The previous state of objects on BIG-IPs and Nodes. */
  readonly objects: readonly RollbackRecord[];
  /** True if the leases of nodes are restored too. */
  readonly includeNodes: boolean;
  /** True if the backups may come from another site, cluster or address. */
  readonly otherCluster: boolean;
}

/**
 * Selects the providers that a rollback connects to.
 *
 * @returns all of those providers, and in `byFile` those that the user can exclude by omitting their backup file
 */
export function selectRollbackProviders(
  { isRunRollback, etcdBackups, objects }: RestoreRequest,
  site: Site | null,
): { providers: Set<string>; byFile: Set<string> } {
  const byFile = new Set([...objects.map(({ place }) => place), ...etcdBackups.map(() => 'etcd')]);
  const providers = new Set(byFile);
  // A recreated tunnel has a new MAC address, which must be written to its lease.
  if (listBigipsWithTunnelChange(objects).length > 0) {
    providers.add(getLeaseProviderName(site));
    byFile.delete(getLeaseProviderName(site));
  }
  return { providers, byFile: isRunRollback ? new Set() : byFile };
}

/**
 * Plans the rollback of BIG-IPs, Nodes and etcd.
 *
 * @param site null if there is no site file, which only the rollback of a BIG-IP needs
 */
export function planRestore(
  request: RestoreRequest & SaveOptions,
  site: Site | null,
  observed: ObservedState,
): Plan {
  const { objects, otherCluster, isRunRollback } = request;
  if (!otherCluster) {
    if (site !== null) assertSameSite(objects, site.name, observed);
    assertBackupsFromSameAddresses(objects, observed);
  }
  const rollback =
    site === null
      ? planAnnotationRollback(objects, observed)
      : planObjectRollback(objects, site, observed);
  const checkSiteFile = (plan: Plan) => (site ? warnIfStillDeclared(plan, site, observed) : plan);
  const plan = mergePlans([
    isRunRollback ? rollback : checkSiteFile(rollback),
    planConfigSaveOnUnchangedBigips(rollback, observed, request),
    planEtcdBackups(request, observed),
    planBigipNodeRollback(objects, observed, isRunRollback),
  ]);

  const leaseResult = observed[getLeaseProviderName(site)];
  // If the lease cannot be updated, nodes would keep sending to the MAC of the old tunnel.
  if (leaseResult.state === 'failed' && includesTunnelCreation(plan)) throw leaseResult.why;
  const tunnelBigips = listBigipsWithTunnelChange(objects);
  const alignedPlan = alignLeasesWithTunnelMacs(plan, tunnelBigips, observed);
  if (!isRunRollback) return alignedPlan;

  // A lease must stay as it is until the tunnel that it announces has been rolled back, and so must the range that excludes it.
  const changes = alignedPlan.changes.map((change) =>
    isEtcdChange(change) || isNodeDeletion(change) ? { ...change, needs: tunnelBigips } : change,
  );
  const findings = [
    ...alignedPlan.findings,
    ...checkRemovedBigipLeases(changes, observed, site),
    ...objects.flatMap(({ place }) => requireReadProvider(place, observed)),
  ];
  return checkSiteFile(
    keepAnnotationsForLaterBigips({ ...alignedPlan, changes, findings }, request, observed),
  );
}

/**
 * Omits the rollback of annotations while the lease of a BIG-IP that was added later remains. The run that added that BIG-IP found
 * the Nodes annotated, and its CIS would lose every node without the annotations.
 */
function keepAnnotationsForLaterBigips(
  plan: Plan,
  { etcdBackups }: RestoreRequest,
  { etcd }: ObservedState,
): Plan {
  const [oldestBackup] = sortBackupsByAge(etcdBackups);
  const otherChanges = plan.changes.filter(
    ({ kind, action }) => kind !== 'node' || action !== 'update',
  );
  if (
    oldestBackup === undefined ||
    etcd.state !== 'read' ||
    otherChanges.length === plan.changes.length
  )
    return plan;

  const { keys } = etcd.value;
  const laterLeases = listBigipLeasesAddedSince(
    decodeEtcdBackup(oldestBackup, keys.snapshot.prefix),
    simulateKeyChanges(keys, plan.changes.filter(isEtcdChange)),
  );
  if (laterLeases.length === 0) return plan;

  const message = `The annotations on the Nodes are not rolled back, because CIS may need them while a newer lease of a BIG-IP remains: ${truncatedList(laterLeases.map(({ name }) => name))}.`;
  const fix =
    "To roll them back anyway, pass the run's backup file of the Nodes instead of its ID.";
  const warning = {
    ...liveWarning('rollback-incomplete', undefined, message, fix),
    place: 'nodes',
  };
  return { ...plan, changes: otherChanges, findings: [...plan.findings, warning] };
}

function planEtcdBackups(
  { etcdBackups, objects, isRunRollback, includeNodes, otherCluster }: RestoreRequest,
  observed: ObservedState,
): Plan {
  const [firstBackup] = etcdBackups;
  if (firstBackup === undefined) return EMPTY_PLAN;
  const { keys } = unwrapReadResult(observed.etcd);
  if (!otherCluster) {
    for (const backup of etcdBackups) assertSameEtcdClusterAndPrefix(backup, keys.snapshot);
  }

  const { prefix } = keys.snapshot;
  if (!isRunRollback)
    return planEtcdRestore(decodeEtcdBackup(firstBackup, prefix), keys, includeNodes);
  const runs = sortBackupsByAge(etcdBackups).map((backup) => ({
    before: decodeEtcdBackup(backup, prefix),
    writes: (backup.changes ?? []).map((write) => moveKeyToPrefix(write, backup, prefix)),
  }));
  return planEtcdRunRollback(runs, keys, listMacsOfChangedTunnels(objects, observed));
}

/** Reports a BIG-IP or the Nodes as an error if the run changed them, and this command has skipped them. */
function requireReadProvider(providerName: string, observed: ObservedState): Finding[] {
  const result = providerName === 'nodes' ? observed.nodes : observed.bigips.get(providerName);
  if (result?.state !== 'skipped') return [];
  const message = `The run changed ${providerName === 'nodes' ? 'the Nodes' : providerName}, which this command cannot read: ${result.why}.`;
  return [{ ...liveError('rollback-incomplete', undefined, message), place: providerName }];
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
      fix: `Check --endpoints, --etcd-api and --prefix: the backup is from ${backup.store}. To restore it into this network anyway, pass --other-cluster.`,
    },
  );
}

function moveKeyToPrefix<T extends { key: string }>(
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
