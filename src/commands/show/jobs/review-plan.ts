import { dequal } from 'dequal';
import { buildUnreadKey } from '../../../core/flannel/snapshot.ts';
import {
  type Change,
  EMPTY_PLAN,
  type EtcdChange,
  isEtcdChange,
} from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { toSavedRisks } from '../../../core/model/risk.ts';
import { decodeSingleKey } from '../../../core/plan/etcd/raw-values.ts';
import { getConfirmationValue } from '../../../core/plan/gate/approval.ts';
import { describeRawValue } from '../../../engine/saved-plans/describe-raw-value.ts';
import { fingerprintKey } from '../../../engine/saved-plans/etcd-plan.ts';
import { getSavedChanges } from '../../../engine/saved-plans/site-plan.ts';
import { formatValueId } from '../../../engine/saved-plans/value-ids.ts';
import type {
  EtcdPlanDocument,
  PlanDocument,
  SitePlanDocument,
} from '../../../generated/documents.ts';
import { truncatedList } from '../../../util/wording.ts';
import { listAllFields } from '../pure/etcd-values.ts';
import type { PlanReview } from '../pure/review.ts';

type PlanContents = Pick<PlanReview, 'targets' | 'etcdPrefix' | 'notes' | 'confirmation'> & {
  readonly changes: readonly Change[];
  readonly nodeCount: number;
};

export function reviewSavedPlan(saved: PlanDocument, file: string): PlanReview {
  const { changes, nodeCount, ...contents } =
    saved.kind === 'SitePlan' ? readSitePlan(saved) : readEtcdPlan(saved);
  const findings = saved.problems.map(({ rule, severity, message, fix, place, object }) => ({
    rule,
    severity,
    message,
    fix: fix ?? undefined,
    place,
    object,
  }));
  const plan = {
    ...EMPTY_PLAN,
    changes: changes.map((change) => (isEtcdChange(change) ? listAllFields(change) : change)),
    findings: findings as readonly Finding[],
    risks: toSavedRisks(saved.dangers),
    nodeCount,
  };
  return {
    kind: 'plan',
    createdAt: saved.createdAt,
    site: saved.site,
    files: [file],
    plan,
    ...contents,
  };
}

function readSitePlan(saved: SitePlanDocument): PlanContents {
  const { targets, site } = saved;
  const changes = getSavedChanges(saved);
  const etcdPrefix = targets[formatValueId('etcd-prefix')] ?? null;
  const findAddress = (name: string) => {
    if (name === 'etcd') return etcdPrefix === null ? null : `prefix ${etcdPrefix}`;
    const id =
      name === 'nodes'
        ? formatValueId('kubernetes-api-server')
        : formatValueId('bigip-hostname', name);
    return targets[id] ?? null;
  };
  const providerNames = [...new Set(changes.map(({ place }) => place))];
  return {
    changes,
    nodeCount: 0,
    targets: providerNames.map((name) => ({ name, at: findAddress(name) })),
    etcdPrefix,
    confirmation: site,
    notes: [],
  };
}

/** A `Plan` has no checksum, so each change is described from the value that `apply --plan` would write. */
function readEtcdPlan(saved: EtcdPlanDocument): PlanContents {
  const savedChanges = saved.changes as unknown as readonly EtcdChange[];
  const results = savedChanges.map((change) => describeSavedChange(change, saved));
  const editedKeys = results.filter(({ isEdited }) => isEdited).map(({ change }) => change.object);
  const editNote = `The plan was edited after it was saved: the entries for ${truncatedList(editedKeys)} contradict each other. The new values are those that it would write, but its old values, warnings and risks may be wrong.`;
  return {
    changes: results.map(({ change }) => change),
    nodeCount: saved.nodeCount,
    targets: [{ name: 'etcd', at: saved.store }],
    etcdPrefix: saved.prefix,
    confirmation: getConfirmationValue(saved.site, saved.prefix),
    notes: editedKeys.length === 0 ? [] : [editNote],
  };
}

function describeSavedChange(savedChange: EtcdChange, saved: EtcdPlanDocument) {
  const { object, liveValue } = savedChange;
  const fingerprint = saved.read[object];
  const expires = fingerprint?.endsWith(' expires') ?? false;
  const previous = liveValue === null ? null : { ...buildUnreadKey(object, liveValue), expires };
  const change = describeRawValue(savedChange, decodeSingleKey(previous, saved));

  const hasOriginalOldValue = (previous ? fingerprintKey(previous) : undefined) === fingerprint;
  return { change, isEdited: !hasOriginalOldValue || !dequal(change.after, savedChange.after) };
}
