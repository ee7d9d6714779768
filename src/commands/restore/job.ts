import type { ExitCode } from '../../core/model/errors.ts';
import { isIncompleteRollbackFinding } from '../../core/plan/bigip/rollback/findings.ts';
import type { SaveOptions } from '../../core/plan/bigip/rollback/saving.ts';
import {
  planEtcdBackupRestore,
  planSiteRollback,
  type RestoreRequest,
  selectRollbackProviders,
} from '../../core/plan/restore.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import type { Site } from '../../core/site/site.ts';
import { assessCoverage } from '../../engine/coverage.ts';
import { findBigipsRestoredFromThisHost } from '../../engine/interrupted-runs.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import { withEtcd } from '../../engine/with-etcd.ts';
import type { EtcdProviderOptions } from '../../providers/etcd/provider.ts';

export function restoreEtcd(
  request: RestoreRequest,
  site: Site | null,
  access: EtcdProviderOptions,
  { runtime, options, formatCommand, qualifyAdvice }: JobContext,
): Promise<ExitCode> {
  const job: Job = {
    siteName: site?.name ?? null,
    summaryVerb: 'Restored',
    commandName: 'restore',
    formatCommand,
    noChangesMessage: request.includeNodes
      ? 'The network config and the leases match the backup.'
      : 'The network config and the reservations match the backup.',
    plan: (observed) => qualifyAdvice(planEtcdBackupRestore(request, observed)),
  };
  return withEtcd(access, runtime, (providers) => executeJob(job, providers, options));
}

/** Rolls back an `apply` on BIG-IPs and Nodes, and also in etcd if the request has an etcd backup. */
export function rollBackSite(
  request: RestoreRequest & Pick<SaveOptions, 'save'>,
  site: Site,
  access: ProviderAccess,
  { runtime, options, formatCommand, qualifyAdvice }: JobContext,
): Promise<ExitCode> {
  const trackedBigips = findBigipsRestoredFromThisHost(request.objects, runtime);
  const job: Job = {
    siteName: site.name,
    summaryVerb: 'Restored',
    commandName: 'restore',
    formatCommand,
    noChangesMessage: 'The live state matches the backup.',
    coverage: assessCoverage([...selectRollbackProviders(request, site).providers], access),
    describeShortfall: ({ findings }) =>
      findings.some(isIncompleteRollbackFinding)
        ? 'The rollback is incomplete. The warnings above list what remains.'
        : null,
    plan(observed) {
      const plan = planSiteRollback({ ...request, trackedBigips }, site, observed);
      return qualifyAdvice(discountNodesWithoutReturnPath(plan, site, observed));
    },
  };
  return withProviders(access, runtime, (providers) => executeJob(job, providers, options));
}
