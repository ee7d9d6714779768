import type { ExitCode } from '../../core/model/errors.ts';
import { planApply } from '../../core/plan/apply.ts';
import { warnOfOutdatedSite } from '../../core/plan/cut-off/outdated-site.ts';
import { warnOfReplacedConfig } from '../../core/plan/etcd/adopt-config.ts';
import { warnOfUnrecordedSubnets } from '../../core/plan/nodes/unrecorded-subnets.ts';
import {
  type ApplyOptions,
  type ProviderFilter,
  USER_RUN_OPTIONS,
} from '../../core/plan/options.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import type { Site } from '../../core/site/site.ts';
import { assessCoverage, listSiteTargets } from '../../engine/coverage.ts';
import type { Job } from '../../engine/job.ts';
import { type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { showPlan } from '../../engine/run.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { type DiffFlags, printApplySuggestion } from './output/next-step.ts';

interface DiffRequest {
  readonly site: Site;
  readonly only: ProviderFilter;
  readonly planOptions: ApplyOptions;
  readonly flags: DiffFlags;
}

/** Shows what `apply` would change, and saves the plan if `--save` is set. */
export function diffSite(
  { site, only, planOptions, flags }: DiffRequest,
  access: ProviderAccess,
  runtime: Runtime,
): Promise<ExitCode> {
  const { save } = flags;
  const job = {
    getDesiredState: () => site,
    siteName: site.name,
    summaryVerb: 'Applied',
    coverage: assessCoverage(listSiteTargets(site, access), access),
    plan(observed) {
      const options = { ...planOptions, ...USER_RUN_OPTIONS };
      const applyPlan = planApply(site, observed, only, options);
      const plan = warnOfOutdatedSite(warnOfReplacedConfig(applyPlan), site, observed);
      const warnedPlan = only('nodes') ? warnOfUnrecordedSubnets(plan, site, observed) : plan;
      return discountNodesWithoutReturnPath(warnedPlan, site, observed);
    },
  } as const satisfies Job;

  return withProviders(access, runtime, async (providers) => {
    const { code, plan, observed } = await showPlan(job, providers, flags);
    if (save !== undefined) {
      const { savePlan } = await import('./save-plan.ts');
      const { prune, adopt, disableConfigsync } = planOptions;
      const savedFlags = { only: flags.only ?? null, prune, adopt, disableConfigsync };
      await savePlan(plan, { site, observed, flags: savedFlags }, save, runtime);
    }
    printApplySuggestion(plan, flags, site.name, runtime);
    return code;
  });
}
