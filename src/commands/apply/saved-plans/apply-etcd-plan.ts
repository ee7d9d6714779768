import type { ExitCode } from '../../../core/model/errors.ts';
import { type ObservedState, unwrapReadResult } from '../../../core/model/state.ts';
import { checkLateLeases } from '../../../core/plan/etcd/late-leases.ts';
import { addOtherClusterRisks } from '../../../core/plan/other-cluster.ts';
import { describePrecautions } from '../../../core/plan/precautions.ts';
import type { Site } from '../../../core/site/site.ts';
import type { Job } from '../../../engine/job.ts';
import type { JobContext } from '../../../engine/job-context.ts';
import { executeJob } from '../../../engine/run.ts';
import { describeRawValue } from '../../../engine/saved-plans/describe-raw-value.ts';
import { planRemainingChanges, replanAfterWriting } from '../../../engine/saved-plans/etcd-plan.ts';
import { NOTHING_LEFT_TO_APPLY } from '../../../engine/saved-plans/summary.ts';
import { withEtcd } from '../../../engine/with-etcd.ts';
import type { PlanDocument } from '../../../generated/documents.ts';
import type { EtcdProviderOptions } from '../../../providers/etcd/provider.ts';
import { resumeWithEtcdAlone } from './etcd-only-site-plan.ts';
import { requireUnchangedSiteFile } from './resume.ts';

/**
 * Applies the remaining changes of a saved plan that changes only etcd, and reads nothing else.
 *
 * @throws CliError (exit 1) if the plan was not created from the given site file
 */
export function applyEtcdPlan(
  saved: PlanDocument,
  site: Site | null,
  access: EtcdProviderOptions,
  { runtime, options, formatRollback }: JobContext,
): Promise<ExitCode> {
  if (site !== null) requireUnchangedSiteFile(saved, site);
  const planWith = (planEtcdChanges: typeof planRemainingChanges, observed: ObservedState) => {
    if (saved.kind === 'SitePlan')
      return addOtherClusterRisks(resumeWithEtcdAlone(saved, site, observed), site, observed);

    const { keys } = unwrapReadResult(observed.etcd);
    const plan = planEtcdChanges(saved, keys.snapshot);
    const changes = plan.changes.map((change) => describeRawValue(change, keys));
    return addOtherClusterRisks({ ...plan, changes }, site, observed);
  };
  const job: Job = {
    getDesiredState: () => site,
    siteName: saved.site,
    summaryVerb: 'Applied',
    isReviewed: true,
    noChangesMessage: NOTHING_LEFT_TO_APPLY,
    formatRollback,
    checkAfterWriting: checkLateLeases,
    describePrecautions: (report) => describePrecautions(report, site),
    plan: (observed) => planWith(planRemainingChanges, observed),
    planAfterWriting: (observed) => planWith(replanAfterWriting, observed),
  };
  return withEtcd(access, runtime, (providers) => executeJob(job, providers, options));
}
