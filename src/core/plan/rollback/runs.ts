// `restore RUN` reverts what runs have recorded. It changes an object only while that object has the value that a run wrote, and
// only once, so that it never undoes the work of a later run or of another client.

import { sortBackupsByAge } from '../../model/backup.ts';
import { EMPTY_PLAN, mergePlans, type Plan } from '../../model/change.ts';
import { type Finding, liveError, type RuleId } from '../../model/finding.ts';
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
  listInterruptedProviders,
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
import { alignLeasesWithRestoredTunnels, planObjectRollback } from './objects.ts';
import { assertSameOrigin, checkEtcdEndpoints } from './origin.ts';
import { adviseOnUndoingReplacement } from './replacement.ts';
import { type SelectedBackups, splitBackupsByKind } from './request.ts';
import { warnIfStillDeclared } from './still-declared.ts';
import { addTunnelDependencies } from './tunnel-dependencies.ts';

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
  const plan = planRecordedWrites(splitBackupsByKind(remainingBackups), request, site, observed);
  const fullPlan =
    earlierRollbacks.length > 0 ? planRecordedWrites(allBackups, request, site, observed) : plan;

  const kept = findKeptKeys([...plan.findings, ...fullPlan.findings]);
  const unusedConfig = kept.config ? reportUnusedConfig(unwrapReadResult(observed.etcd)) : null;
  const findings = [
    ...originWarnings,
    ...(unusedConfig === null
      ? plan.findings
      : [...plan.findings.filter((finding) => !isKeptConfig(finding)), unusedConfig]),
    ...reportReturnedValues(fullPlan.changes, plan.changes, request, observed),
    ...allBackups.objects.flatMap(({ place }) =>
      requireReadProvider(place, allBackups, site, observed),
    ),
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

function planRecordedWrites(
  backups: SelectedBackups,
  request: RunHistory & SaveOptions,
  site: Site | null,
  observed: ObservedState,
): Plan {
  const { objects } = backups;
  const interruptedProviders = listInterruptedProviders(request, observed);
  const objectPlan = planObjectRollback(objects, site, observed, interruptedProviders);
  const mergedPlan = mergePlans([
    objectPlan,
    planConfigSaveOnUnchangedBigips(objectPlan, observed, request),
    planEtcdWrites(backups, request, site, observed),
    planBigipNodeRollback(objects, observed),
  ]);
  const alignedPlan = alignLeasesWithRestoredTunnels(mergedPlan, objects, site, observed);
  const plan = addTunnelDependencies(alignedPlan, objects, site, observed);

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
  // This includes the tunnels that an earlier, incomplete rollback has recreated.
  const { objects } = splitBackupsByKind(history.backups);
  const evidence = { site, nodes: observed.nodes, bigips: observed.bigips };
  return planEtcdRunRollback(runs, etcd, listMacsOfChangedTunnels(objects, observed), evidence);
}

/** Reports a BIG-IP or the Nodes as an error if the run changed them, and this command has skipped them. */
function requireReadProvider(
  providerName: string,
  backups: SelectedBackups,
  site: Site | null,
  observed: ObservedState,
): Finding[] {
  const result = providerName === 'nodes' ? observed.nodes : observed.bigips.get(providerName);
  if (result?.state !== 'skipped') return [];
  const message = `The run changed ${providerName === 'nodes' ? 'the Nodes' : providerName}, which this command cannot read: ${result.why}.`;
  const fix = adviseOnUndoingReplacement(providerName, backups, site) ?? undefined;
  return [{ ...liveError('rollback-incomplete', undefined, message, fix), place: providerName }];
}
