import { maskConfigSecrets } from '../../../core/flannel/compare-config.ts';
import type { BackupFileRef } from '../../../core/model/backup.ts';
import type { Change, Plan, ReachabilityCount } from '../../../core/model/change.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import {
  listActiveReadResults,
  type ObservedState,
  type WriteResult,
} from '../../../core/model/state.ts';
import {
  buildLegacyChangeFields,
  buildLegacyFindingFields,
  buildLegacyReportFields,
} from './legacy-json.ts';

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
    problems: plan.findings.map(({ rule, severity, place, object, message, fix }) => ({
      rule,
      severity,
      place: place ?? null,
      object: object ?? null,
      message,
      fix: fix ?? null,
      ...buildLegacyFindingFields(object),
    })),
    dangers: listRiskMessages(plan.risks),
    reach: (plan.reach ?? []).map(reachabilityToJson),
    backups: backups.map(({ file }) => file),
    run,
    ...(complete !== undefined && { complete }),
    ...buildLegacyReportFields({ outcome, observed, plan, writeResults, backups }),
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

function changeToJson(change: Change, result: WriteResult | undefined) {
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
    ...buildLegacyChangeFields(change, result),
  };
}
