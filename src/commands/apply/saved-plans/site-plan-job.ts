import { CliError } from '../../../core/model/errors.ts';
import { listActiveReadResults, type ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import type { Job } from '../../../engine/job.ts';
import { getSavedChanges } from '../../../engine/saved-plans/site-plan.ts';
import { NOTHING_LEFT_TO_APPLY } from '../../../engine/saved-plans/summary.ts';
import type { SitePlanDocument } from '../../../generated/documents.ts';
import { describeReadError, listDistinctReadErrors } from '../../../io/output/plan/read-errors.ts';
import { measureSavedPlanProgress } from './progress.ts';
import { isOnlyReleaseDifference } from './release-differences.ts';
import { requireUnchangedSiteFile, resumeSitePlan } from './resume.ts';
import { requireNoSkippedTarget } from './targets.ts';

/**
 * Returns a function that restricts the job of `apply` to the remaining changes of a saved plan.
 *
 * @throws CliError (exit 1) if the plan was not created from this site file
 */
export function createJobRestrictionToSavedPlan(
  saved: SitePlanDocument,
  site: Site,
): (applyJob: Job) => Job {
  requireUnchangedSiteFile(saved, site);
  return ({ coverage: _, ...applyJob }) => ({
    ...applyJob,
    isReviewed: true,
    noChangesMessage: NOTHING_LEFT_TO_APPLY,
    plan(observed) {
      requireNoSkippedTarget(saved, observed);
      requireSuccessfulReads(observed);
      return resumeSitePlan(saved, applyJob.plan(observed), site, observed);
    },
    planWhileWriting(observed) {
      requireSuccessfulReads(observed);
      return resumeSitePlan(saved, applyJob.plan(observed), site, observed, true);
    },
    planAfterWriting(observed) {
      const { remaining } = measureSavedPlanProgress(getSavedChanges(saved), observed);
      // A write can take effect and still be wrong, because its value has become outdated meanwhile. Only a new plan shows that.
      const drift = applyJob
        .plan(observed)
        .changes.filter((change) => !isOnlyReleaseDifference(change));
      return { changes: [...remaining, ...drift] };
    },
  });
}

/** Throws if any provider could not be read. A saved plan is then not applied at all, whereas `apply` writes to the other providers. */
function requireSuccessfulReads(observed: ObservedState): void {
  const [firstError] = listActiveReadResults(observed).flatMap(([, result]) =>
    result.state === 'failed' ? [result.why] : [],
  );
  if (firstError === undefined) return;

  const reasons = listDistinctReadErrors(observed).map(describeReadError).join(' ');
  throw new CliError(`${reasons} Nothing was written.`, { fix: firstError.fix, cause: firstError });
}
