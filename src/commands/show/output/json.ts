import { maskConfigSecrets } from '../../../core/flannel/compare-config.ts';
import type { Change } from '../../../core/model/change.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import { UNRECORDED_TTL } from '../../../core/plan/etcd/raw-values.ts';
import { changeToJson, findingToJson } from '../../../io/output/plan/plan-json.ts';
import type { BackupReview, PlanReview, Review } from '../pure/review.ts';

/** Builds the output of `show -o json`. Secrets are masked. */
export function reviewToJson(review: Review): object {
  const { kind, createdAt, site, files, targets, notes } = review;
  const details = review.kind === 'plan' ? planToJson(review) : backupsToJson(review);
  return { kind, createdAt, site, files, places: targets, ...details, notes };
}

function planToJson({ plan }: PlanReview): object {
  return {
    changes: plan.changes.map((change) => reviewedChangeToJson(change, 'pending')),
    problems: plan.findings.map(findingToJson),
    dangers: listRiskMessages(plan.risks),
  };
}

function backupsToJson({ origin, isFinished, writes, values }: BackupReview): object {
  return {
    command: origin?.command ?? null,
    run: origin?.run ?? null,
    undoes: origin?.undoes ?? [],
    finished: isFinished,
    pending: origin?.pending ?? [],
    changes: writes.map(({ change, isDone }) =>
      reviewedChangeToJson(change, isDone ? 'done' : 'unknown'),
    ),
    values: values.map(({ place, kind, object, value }) => ({
      place,
      object,
      value: maskConfigSecrets(value),
      expires: kind === 'node-lease',
    })),
  };
}

function reviewedChangeToJson(change: Change, status: 'pending' | 'done' | 'unknown'): object {
  const { ttl } = change;
  return {
    ...changeToJson(change, undefined),
    status,
    ttl: ttl === UNRECORDED_TTL ? null : ttl,
    expires: ttl !== null,
  };
}
