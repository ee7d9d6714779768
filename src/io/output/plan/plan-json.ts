import { isSecretConfigKey, maskConfigSecrets } from '../../../core/flannel/compare-config.ts';
import type { BackupFileRef } from '../../../core/model/backup.ts';
import type { Change, Plan, ReachabilityCount } from '../../../core/model/change.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import {
  listActiveReadResults,
  type ObservedState,
  type WriteResult,
} from '../../../core/model/state.ts';
import { TTL_REMOVED_FIELD } from '../../../core/plan/etcd/key-changes.ts';
import { getDeletedPodCidr } from '../../../core/plan/nodes/bigip-nodes.ts';

type Outcome =
  'in-sync' | 'differs' | 'applied' | 'dry-run' | 'declined' | 'refused' | 'partial' | 'failed';

/** What a command observed, planned and wrote. The mutable properties are updated as the command proceeds. */
export interface RunReport {
  outcome: Outcome;
  /** The site's name, or null if there is no site file. */
  readonly site: string | null;
  observed: ObservedState;
  plan: Plan;
  written: readonly WriteResult[];
  backups: readonly BackupFileRef[];
  /** The ID that `restore` takes to roll back the writes. Absent or null if no write was recorded. */
  run?: string | null;
  /** True if a rollback has left nothing undone, or would not in a dry run. Absent for other commands. */
  complete?: boolean;
}

/**
 * Builds the JSON output shared by all commands that plan or apply changes. Secrets are masked.
 */
export function runReportToJson({
  outcome,
  site,
  observed,
  plan,
  written,
  backups,
  run = null,
  complete,
}: Readonly<RunReport>) {
  const writeResults = new Map(written.map((result) => [result.change, result]));
  return {
    outcome,
    site,
    places: listActiveReadResults(observed).map(([name, result]) => ({
      name,
      at: result.at,
      error: result.state === 'failed' ? formatErrorWithFix(result.why) : null,
    })),
    changes: plan.changes.map((change) => changeToJson(change, writeResults.get(change))),
    problems: plan.findings.map(findingToJson),
    dangers: listRiskMessages(plan.risks),
    reach: (plan.reach ?? []).map(reachabilityToJson),
    backups: backups.map(({ file }) => file),
    run,
    ...(complete !== undefined && { complete }),
  };
}

export function findingToJson({ rule, severity, place, object, message, fix }: Finding) {
  return {
    rule,
    severity,
    place: place ?? null,
    object: object ?? null,
    message,
    fix: fix ?? null,
  };
}

/** Omits the properties that only the planner and the text output use. */
function reachabilityToJson({
  awaitsCis: _awaitsCis,
  unexplained: _unexplained,
  viaTunnel: _viaTunnel,
  lacksLease: _lacksLease,
  ...count
}: ReachabilityCount) {
  return count;
}

export function changeToJson(change: Change, result: WriteResult | undefined) {
  const { place, action, object, about, before, after, ttl } = change;
  return {
    place,
    action,
    object: result?.object ?? object,
    about,
    before: maskConfigSecrets(before),
    after: maskConfigSecrets(result?.after === undefined ? after : result.after),
    ttl,
    status: result?.status ?? 'pending',
    error: result?.error === undefined ? null : formatErrorWithFix(result.error),
    ...buildKindSpecificFields(change, result),
  };
}

/** Builds the JSON fields for the facts about a change that `before` and `after` do not show. */
function buildKindSpecificFields(change: Change, result: WriteResult | undefined): object {
  switch (change.kind) {
    case 'config':
      return { changesSecret: change.fields.some(({ field }) => isSecretConfigKey(field)) };
    case 'lease':
      return { removesTtl: change.fields.some(({ field }) => field === TTL_REMOVED_FIELD.field) };
    case 'device':
      return { target: change.target };
    case 'node':
      if (change.action === 'create') return { podCIDR: result?.podCIDR ?? change.podCIDR ?? null };
      return change.action === 'delete' ? { podCIDR: getDeletedPodCidr(change) } : {};
    case 'host':
      return {};
  }
}
