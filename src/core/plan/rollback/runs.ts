// `restore RUN` reverts what runs have recorded. It changes an object only while that object has the value that a run wrote, and
// only once, so that it never undoes the work of a later run or of another client.

import { type Backup, sortBackupsByAge } from '../../model/backup.ts';
import { EMPTY_PLAN, mergePlans, type Plan } from '../../model/change.ts';
import type { Finding, RuleId } from '../../model/finding.ts';
import { type ObservedState, unwrapReadResult } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { warnOfRemovedAnnotations } from '../nodes/remove-annotations.ts';
import { addOtherClusterRisks } from '../other-cluster.ts';
import { listMacsOfChangedTunnels } from './bigip/changed-tunnels.ts';
import { isIncompleteRollbackFinding } from './bigip/findings.ts';
import { planConfigSaveOnUnchangedBigips, type SaveOptions } from './bigip/saving.ts';
import { warnIfMacsDifferFromLeases } from './dead-macs.ts';
import {
  listEarlierRollbacks,
  listRunIds,
  omitRevertedWrites,
  type RunHistory,
  reportReturnedValues,
} from './earlier-rollbacks.ts';
import { decodeEtcdBackup, moveKeyToPrefix } from './etcd/decode-backup.ts';
import { reportUnusedConfig } from './etcd/kept-config.ts';
import { planEtcdRunRollback } from './etcd/run-rollback.ts';
import { type EtcdBackupFiles, warnIfKeysStayLost } from './etcd/unrestored-keys.ts';
import { keepAnnotationsForLaterBigips } from './later-bigips.ts';
import { planBigipNodeRollback } from './node-rollback.ts';
import { makeLeasesFollowTunnels, planObjectRollback } from './objects.ts';
import { assertSameOrigin, checkEtcdEndpoints } from './origin.ts';
import { type SelectedBackups, splitBackupsByKind } from './request.ts';
import { reportSkippedProviders } from './skipped-providers.ts';
import { warnIfStillDeclared } from './still-declared.ts';

/** The rules with which a lease that a run has deleted or replaced is not brought back. */
const SKIPPED_LEASE_RULES: readonly RuleId[] = [
  'newer-lease',
  'subnet-held-by-node',
  'key-unreadable',
  'lease-host-bits',
  'value-unreadable',
];

export type RunRollbackRequest = RunHistory & EtcdBackupFiles;

export interface RunRollback {
  readonly plan: Plan;
  /** The IDs of the runs that the plan undoes. A run that a finished rollback has undone is not among them. */
  readonly undoes: readonly string[];
  /** The keys that the runs created, and that stay because flanneld needs them. This also covers runs that were already rolled back. */
  readonly kept: { readonly config: boolean; readonly nodeLeases: boolean };
}

/**
 * Plans the rollback of runs on BIG-IPs, Nodes and etcd.
 *
 * @param site null if there is no site file, which only the rollback of a BIG-IP needs
 */
export function planRunRollback(
  request: RunRollbackRequest & SaveOptions,
  site: Site | null,
  observed: ObservedState,
): RunRollback {
  const allBackups = splitBackupsByKind(request.backups);
  if (!request.otherCluster) assertSameOrigin(allBackups, site, observed);
  const originWarnings = request.otherCluster
    ? []
    : checkEtcdEndpoints(allBackups.etcdBackups, observed);

  const earlierRollbacks = listEarlierRollbacks(request, observed);
  const remainingBackups = omitRevertedWrites(request.backups, earlierRollbacks);
  const plan = planRecordedWrites(remainingBackups, request, site, observed);
  // The full plan also has the writes that earlier rollbacks have reverted, and serves only the report. Those rollbacks have finished,
  // so `--save` must not make them count as interrupted.
  const fullPlan =
    earlierRollbacks.length > 0
      ? planRecordedWrites(request.backups, { ...request, save: false }, site, observed)
      : plan;

  const kept = findKeptKeys([...plan.findings, ...fullPlan.findings]);
  const unusedConfig = kept.config ? reportUnusedConfig(unwrapReadResult(observed.etcd)) : null;
  const findings = [
    ...originWarnings,
    ...(unusedConfig === null
      ? plan.findings
      : [...plan.findings.filter((finding) => !isKeptConfig(finding)), unusedConfig]),
    ...reportReturnedValues(fullPlan.changes, plan.changes, request, observed),
    ...reportSkippedProviders(allBackups, site, observed),
  ];
  const checkedPlan = request.otherCluster ? plan : addOtherClusterRisks(plan, site, observed);
  const warnedPlan = warnIfStillDeclared({ ...checkedPlan, findings }, site, observed);
  return {
    plan: warnIfKeysStayLost(warnedPlan, remainingBackups, request, observed),
    undoes: listRunIds(remainingBackups),
    kept,
  };
}

function findKeptKeys(findings: readonly Finding[]): RunRollback['kept'] {
  const keptKeyFindings = findings.filter(({ rule }) => rule === 'not-in-backup');
  return {
    config: keptKeyFindings.some(isKeptConfig),
    nodeLeases: !keptKeyFindings.every(isKeptConfig),
  };
}

function isKeptConfig({ rule, object = '' }: Finding): boolean {
  return rule === 'not-in-backup' && object.endsWith('/config');
}

/** Returns whether a plan leaves an object different from its state before the runs. */
export function isRunRollbackIncomplete({ findings }: Plan): boolean {
  return findings.some(
    (finding) => isIncompleteRollbackFinding(finding) || SKIPPED_LEASE_RULES.includes(finding.rule),
  );
}

/** @param remainingBackups the backups of the runs, without what earlier rollbacks have reverted */
function planRecordedWrites(
  remainingBackups: readonly Backup[],
  request: RunHistory & SaveOptions,
  site: Site | null,
  observed: ObservedState,
): Plan {
  const backups = splitBackupsByKind(remainingBackups);
  const { objects } = backups;
  const objectPlan = planObjectRollback(objects, site, observed, request.save);
  const mergedPlan = mergePlans([
    objectPlan,
    planConfigSaveOnUnchangedBigips(objectPlan, observed, request),
    planEtcdWrites(backups, request, site, observed),
    planBigipNodeRollback(objects, observed),
  ]);

  // An earlier, incomplete rollback may have recreated a tunnel without writing its lease.
  const unfinishedRuns = listRunIds(remainingBackups);
  const recordsOfUnfinishedRuns = splitBackupsByKind(request.backups).objects.filter(({ origin }) =>
    unfinishedRuns.includes(origin?.run ?? ''),
  );
  const plan = makeLeasesFollowTunnels(mergedPlan, recordsOfUnfinishedRuns, site, observed);

  const finalPlan = keepAnnotationsForLaterBigips(plan, backups, site, observed);
  return warnIfMacsDifferFromLeases(warnOfRemovedAnnotations(finalPlan), site, observed);
}

function planEtcdWrites(
  { etcdBackups }: SelectedBackups,
  history: RunHistory,
  site: Site | null,
  observed: ObservedState,
): Plan {
  if (etcdBackups.length === 0) return EMPTY_PLAN;
  const etcd = unwrapReadResult(observed.etcd);
  const { prefix } = etcd.keys.snapshot;
  const runs = sortBackupsByAge(etcdBackups).map((backup) => ({
    before: decodeEtcdBackup(backup, prefix),
    writes: (backup.changes ?? []).map((write) => moveKeyToPrefix(write, backup, prefix)),
  }));
  // The MACs only help to recognize a lease that an earlier rollback wrote, so runs that are already rolled back count too.
  const { objects } = splitBackupsByKind(history.backups);
  const evidence = { site, nodes: observed.nodes, bigips: observed.bigips };
  const tunnelMacs = listMacsOfChangedTunnels(objects, site, observed);
  return planEtcdRunRollback(runs, etcd, tunnelMacs, evidence);
}
