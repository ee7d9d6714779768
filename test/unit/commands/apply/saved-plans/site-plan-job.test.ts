import { describe, expect, it } from 'vitest';
import { createJobRestrictionToSavedPlan } from '../../../../../src/commands/apply/saved-plans/site-plan-job.ts';
import { buildSitePlanDocument } from '../../../../../src/engine/saved-plans/site-plan.ts';
import { ANNOTATION, buildDevice, planSituation } from '../../../core/plan/gate/situation.ts';

describe('a saved plan, when an unrelated change becomes necessary', () => {
  const { site, observed, plan } = planSituation([buildDevice('up')]);
  const flags = { only: null, prune: false, adopt: null, disableConfigsync: false };
  const saved = buildSitePlanDocument(plan, { site, observed, flags }, new Date(0));
  const job = createJobRestrictionToSavedPlan(
    saved,
    site,
  )({
    siteName: site.name,
    summaryVerb: 'Applied',
    plan: () => ({ ...plan, changes: [...plan.changes, ANNOTATION] }),
  });

  it('does not start', () => {
    expect(() => job.plan(observed)).toThrow('Node node-1');
  });

  it('continues between two writes, without a risk that was not approved', () => {
    expect(plan.risks).toHaveLength(1);
    expect(job.planWhileWriting?.(observed)).toMatchObject({
      changes: plan.changes,
      risks: plan.risks,
    });
  });
});
