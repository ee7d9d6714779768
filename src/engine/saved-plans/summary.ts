import { type Change, isInSync, type Plan } from '../../core/model/change.ts';
import { listRiskMessages } from '../../core/model/risk.ts';
import type { PlanSummary } from '../../generated/documents.ts';

/** An applied plan says nothing about the rest of the site, which may have drifted since the plan was saved. */
export const NOTHING_LEFT_TO_APPLY = 'The saved plan has nothing left to apply.';

/** Computes the totals that a saved plan provides for scripts. */
export function summarizePlan(plan: Plan): PlanSummary {
  const count = (action: Change['action']) =>
    plan.changes.filter((change) => change.action === action).length;
  return {
    inSync: isInSync(plan),
    add: count('create'),
    change: count('update'),
    remove: count('delete'),
    rewrite: count('rewrite'),
    errors: plan.findings.filter(({ severity }) => severity === 'error').length,
    dangers: listRiskMessages(plan.risks).length,
  };
}
