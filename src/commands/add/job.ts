import { advise, citeCommand } from '../../core/model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../core/model/change.ts';
import { EXIT, type ExitCode } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/finding.ts';
import { getKnownNodes, type ObservedEtcd } from '../../core/model/state.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../core/plan/options.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import type { ProviderSet } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import { createApplyJob } from '../apply/job.ts';
import { printRemainingSteps } from './output/remaining-steps.ts';
import { type AddedSite, draftAddedSite } from './pure/added-site.ts';
import { suggestOtherPrefixes } from './pure/check-etcd.ts';
import { assessLeaseReplacement } from './pure/check-leases.ts';
import type { AddRequest } from './pure/request.ts';

/** Writes a BIG-IP's lease and, if needed, the network config and the Node annotations. */
export function addBigip(
  request: AddRequest,
  providers: ProviderSet,
  context: JobContext,
): Promise<ExitCode> {
  const { runtime, options, formatRollback } = context;
  /** The site of the latest plan. Null if that plan was refused. */
  let added: AddedSite | null = null;

  const job = {
    siteName: null,
    summaryVerb: 'Applied',
    commandName: 'add',
    noChangesMessage: 'etcd already has this lease.',
    formatRollback,
    listPlanNotes: () => added?.notes ?? [],
    plan(observed) {
      added = null;
      if (observed.etcd.state !== 'read') return EMPTY_PLAN;
      const etcd = observed.etcd.value;
      const draft = draftAddedSite(request, etcd, getKnownNodes(observed.nodes));
      if ('rule' in draft) return { ...EMPTY_PLAN, findings: [draft] };

      added = draft;
      const applyRequest = {
        site: draft.site,
        only: (name: string) => name === 'etcd' || name === 'nodes',
        planOptions: DEFAULT_APPLY_OPTIONS,
        entries: false,
        force: false,
      };
      const plan = createApplyJob(applyRequest, providers.access, context).plan(observed);
      return adaptPlan(plan, draft, etcd);
    },
    async finish() {
      if (added !== null && !options.dryRun && options.output === 'table') {
        const hasAnnotatedNodes = providers.access.nodes.provider !== undefined;
        printRemainingSteps(added, hasAnnotatedNodes, runtime);
      }
      return EXIT.done;
    },
  } as const satisfies Job;
  return executeJob(job, providers, options);
}

/** Adapts the plan of `apply`, which assumes that the site has all BIG-IPs of the cluster, and owns their subnets. */
function adaptPlan(plan: Plan, { warnings }: AddedSite, etcd: ObservedEtcd): Plan {
  const applyFindings = plan.findings
    .filter(({ rule }) => rule !== 'undeclared-reservation')
    .map((finding) => adaptFix(finding, etcd));
  return {
    ...plan,
    findings: [...applyFindings, ...warnings.map((warning) => ({ ...warning, place: 'etcd' }))],
    risks: [...plan.risks, ...assessLeaseReplacement(plan.changes, etcd.keys.leases)],
  };
}

/** Replaces advice that assumes a site file. */
function adaptFix(finding: Finding, etcd: ObservedEtcd): Finding {
  if (finding.rule === 'lease-no-vni') {
    const fix = advise`To correct the lease, create a site file with ${citeCommand('init', '--from-live')}. Then run ${citeCommand('apply', '--rewrite')}.`;
    return { ...finding, fix };
  }
  const fix = finding.rule === 'new-network' ? suggestOtherPrefixes(etcd) : null;
  return fix === null ? finding : { ...finding, fix };
}
