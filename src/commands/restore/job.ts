import type { ExitCode } from '../../core/model/errors.ts';
import { isIncompleteRollbackFinding } from '../../core/plan/rollback/bigip/findings.ts';
import type { SaveOptions } from '../../core/plan/rollback/bigip/saving.ts';
import {
  planRestore,
  type RestoreRequest,
  selectRollbackProviders,
} from '../../core/plan/rollback/runs.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import type { Site } from '../../core/site/site.ts';
import { assessCoverage } from '../../engine/coverage.ts';
import { findBigipsRestoredFromThisHost } from '../../engine/interrupted-runs.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';

/** Rolls back runs, or restores backup files, on the providers that the backups concern. */
export function restoreBackups(
  request: RestoreRequest & Pick<SaveOptions, 'save'>,
  site: Site | null,
  access: ProviderAccess,
  { runtime, options, formatRollback }: JobContext,
): Promise<ExitCode> {
  const trackedBigips = findBigipsRestoredFromThisHost(request.objects, runtime);
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Restored',
    commandName: 'restore',
    formatRollback,
    noChangesMessage: describeRestoredState(request),
    coverage: assessCoverage([...selectRollbackProviders(request, site).providers], access),
    describeShortfall: ({ findings }) =>
      findings.some(isIncompleteRollbackFinding)
        ? 'The rollback is incomplete. The warnings above list what remains.'
        : null,
    plan(observed) {
      const plan = planRestore({ ...request, trackedBigips }, site, observed);
      return discountNodesWithoutReturnPath(plan, site, observed);
    },
  };
  return withProviders(access, runtime, (providers) => executeJob(job, providers, options));
}

function describeRestoredState({ isRunRollback, objects, includeNodes }: RestoreRequest): string {
  if (isRunRollback) return 'Nothing is left to roll back.';
  if (objects.length > 0) return 'The live state matches the backup.';
  return `The network config and the ${includeNodes ? 'leases' : 'reservations'} match the backup.`;
}
