import type { StoredLease } from '../../core/flannel/snapshot.ts';
import { getLeaseProviderName } from '../../core/leases/leases.ts';
import { joinAdvice } from '../../core/model/advice.ts';
import { EXIT, type ExitCode } from '../../core/model/errors.ts';
import { planApply } from '../../core/plan/apply.ts';
import { findBigipsWithStaleLeaseMac } from '../../core/plan/bigip/vxlan/stale-macs.ts';
import { includesTunnelCreation } from '../../core/plan/bigip/vxlan/tunnel-bigip.ts';
import { warnOfOutdatedSite } from '../../core/plan/cut-off/outdated-site.ts';
import { checkLateLeases } from '../../core/plan/etcd/late-leases.ts';
import { explainUnfinishedDeletions } from '../../core/plan/etcd/unfinished-deletions.ts';
import { adviseOnNewAnnotations, type FinishedRun } from '../../core/plan/nodes/cis-restart.ts';
import { adviseOnAllocatedSubnets } from '../../core/plan/nodes/unrecorded-subnets.ts';
import {
  type ApplyOptions,
  type ProviderFilter,
  USER_RUN_OPTIONS,
} from '../../core/plan/options.ts';
import { describePrecautions } from '../../core/plan/precautions.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import type { Site } from '../../core/site/site.ts';
import { assessCoverage, listSiteTargets } from '../../engine/coverage.ts';
import { findUnfinishedDeletions } from '../../engine/interrupted-runs.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import type { RunReport } from '../../io/output/plan/plan-json.ts';
import {
  printSiteRenameReminder,
  printStepsAfterApply,
  warnAboutStaleMacs,
} from './output/next-step.ts';
import { listFirstSetupSteps } from './pure/first-setup.ts';

interface ApplyRequest {
  readonly site: Site;
  readonly only: ProviderFilter;
  /** False with `--only` or `--plan`, which may apply just one part of a larger procedure. */
  readonly isWholeSite: boolean;
  readonly planOptions: ApplyOptions;
  /** For `apply --plan`, restricts the job to the changes of the saved plan. */
  readonly restrictToSavedPlan?: (job: Job) => Job;
}

/** Changes the selected providers to match the site file, and suggests the next step. */
export async function applySite(
  request: ApplyRequest,
  access: ProviderAccess,
  context: JobContext,
): Promise<ExitCode> {
  const job = createApplyJob(request, access, context);
  return withProviders(access, context.runtime, (providers) =>
    executeJob(request.restrictToSavedPlan?.(job) ?? job, providers, context.options),
  );
}

function createApplyJob(
  { site, only, isWholeSite, planOptions, restrictToSavedPlan }: ApplyRequest,
  access: ProviderAccess,
  { runtime, options, formatRollback }: JobContext,
): Job {
  const changedBigips = new Set<string | null>();
  const bigipsWithNewTunnel = new Set<string>();
  /** The BIG-IPs whose lease has a different MAC address than their tunnel, as of the latest read. */
  let bigipsWithStaleMac: readonly string[] = [];
  // A saved plan allows only the changes that were reviewed.
  const finishesDeletions = planOptions.prune && only('etcd') && restrictToSavedPlan === undefined;
  let unfinishedDeletions: readonly StoredLease[] = [];
  // A site file that came from standard input is not available to the next command.
  const canAdviseCommands = options.file !== '-';
  const listRemainingSteps = (run: FinishedRun) =>
    isWholeSite && canAdviseCommands && options.output === 'table'
      ? listFirstSetupSteps(run, site)
      : [];
  const hasPrintedSteps = (report: RunReport) =>
    report.outcome === 'applied' && listRemainingSteps(report).length > 0;
  return {
    getDesiredState: () => site,
    siteName: site.name,
    summaryVerb: 'Applied',
    coverage: assessCoverage(listSiteTargets(site, access), access),
    formatRollback,
    plan(observed) {
      bigipsWithStaleMac = findBigipsWithStaleLeaseMac(observed, site);
      if (finishesDeletions) {
        unfinishedDeletions = findUnfinishedDeletions(observed, options.backupDir, runtime);
      }
      const plan = planApply(site, observed, only, {
        ...planOptions,
        unfinishedDeletions,
        ...USER_RUN_OPTIONS,
      });
      const warnedPlan = warnOfOutdatedSite(plan, site, observed);
      return discountNodesWithoutReturnPath(warnedPlan, site, observed);
    },
    listPlanNotes: () => explainUnfinishedDeletions(unfinishedDeletions),
    checkAfterWriting: checkLateLeases,
    listRemainingSteps,
    adviseOnWrites: (report) =>
      hasPrintedSteps(report) ? null : adviseOnNewAnnotations(report, site),
    describePrecautions(report) {
      const paragraphs = [
        ...adviseOnAllocatedSubnets(report.written, site),
        describePrecautions(report, site),
      ].filter((paragraph) => paragraph !== null);
      return paragraphs.length === 0 ? null : joinAdvice(paragraphs, '\n');
    },
    onChangeWritten: ({ change }) => {
      changedBigips.add(change.about);
      if (includesTunnelCreation({ changes: [change] })) bigipsWithNewTunnel.add(change.place);
    },
    async finish(report) {
      const leaseProviderName = getLeaseProviderName(site);
      const leasesToUpdate = bigipsWithStaleMac.filter((name) => bigipsWithNewTunnel.has(name));
      if (leasesToUpdate.length > 0 && !only(leaseProviderName)) {
        warnAboutStaleMacs(leasesToUpdate, leaseProviderName, runtime);
        return EXIT.found;
      }
      if (options.dryRun) return EXIT.done;

      if (planOptions.adopt && changedBigips.size > 0) {
        printSiteRenameReminder(planOptions.adopt, runtime);
      }
      if (canAdviseCommands && !hasPrintedSteps(report)) {
        printStepsAfterApply(site, changedBigips, report, options.output, runtime);
      }
      return EXIT.done;
    },
  };
}
