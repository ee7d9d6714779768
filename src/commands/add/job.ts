import { joinAdvice } from '../../core/model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../core/model/change.ts';
import { CliError, type ExitCode } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/finding.ts';
import { getKnownNodes, type ObservedEtcd, type ObservedState } from '../../core/model/state.ts';
import { checkLateLeases } from '../../core/plan/etcd/late-leases.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../core/plan/options.ts';
import { skipsPrompt } from '../../engine/ask-approval.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { getKubernetesProvider, type ProviderSet } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import { canPrompt } from '../../io/output/runtime.ts';
import { StoreError } from '../../providers/etcd/errors.ts';
import { createApplyJob } from '../apply/job.ts';
import { type AddedSite, draftAddedSite } from './pure/added-site.ts';
import { checkEtcdSupportsAdd, suggestOtherPrefixes } from './pure/check-etcd.ts';
import { assessLeaseReplacement } from './pure/check-leases.ts';
import { checkLeaseStore, hasNodeLeaseInEtcd } from './pure/lease-store.ts';
import { convertRefusalToError } from './pure/refusal.ts';
import { listRemainingSteps } from './pure/remaining-steps.ts';
import { type PartialAddRequest, requireCompleteRequest } from './pure/request.ts';
import { askOptionalValues, askRequiredValues } from './wizard/ask-values.ts';

const LEASE_STORE_DOUBT =
  'Not verified: whether flanneld reads this etcd. If it runs with --kube-subnet-mgr, the lease has no effect. See the warning above.';

/** Writes a BIG-IP's lease and, if needed, the network config and the Node annotations. */
export async function addBigip(
  given: PartialAddRequest,
  providers: ProviderSet,
  context: JobContext,
): Promise<ExitCode> {
  const { runtime, options } = context;
  const observed = await providers.read();
  const mayUseKubernetes = observed.nodes.state === 'read' && !hasNodeLeaseInEtcd(observed);
  const cluster = mayUseKubernetes ? getKubernetesProvider(providers.access) : null;
  const daemonSet = (await cluster?.findKubeSubnetManager()) ?? null;
  const execute = (request: PartialAddRequest, state?: ObservedState) =>
    executeJob(createAddJob(request, daemonSet, providers, context), providers, options, state);

  const leaseStoreFinding = checkLeaseStore(given, observed, daemonSet);
  if (observed.etcd.state !== 'read')
    return execute(given, explainEtcdFailure(observed, leaseStoreFinding));

  // The user is not asked for values if the plan would be refused with any of them.
  const etcd = observed.etcd.value;
  const isRefused = leaseStoreFinding?.severity === 'error' || checkEtcdSupportsAdd(etcd) !== null;
  if (isRefused || !canPrompt(runtime)) return execute(given, observed);

  const request = await askRequiredValues(given, etcd, leaseStoreFinding, runtime);
  if (skipsPrompt(options)) return execute(request);
  return execute(await askOptionalValues(request, etcd, getKnownNodes(observed.nodes), runtime));
}

/** Adds to the error of an unreachable etcd that flannel may not use etcd at all. Signs of that in the cluster come first. */
function explainEtcdFailure(
  observed: ObservedState,
  leaseStoreFinding: Finding | null,
): ObservedState {
  const { etcd, nodes } = observed;
  if (etcd.state !== 'failed' || leaseStoreFinding === null) return observed;
  const { why: cause } = etcd;
  const hasSigns = getKnownNodes(nodes).length > 0;
  if (!hasSigns && !(cause instanceof StoreError && cause.transient)) return observed;

  const messages = hasSigns ? [leaseStoreFinding.message, cause.message] : [cause.message];
  const fixes = [cause.fix, leaseStoreFinding.fix].filter((fix) => fix !== undefined);
  const fix =
    leaseStoreFinding.severity === 'error' ? leaseStoreFinding.fix : joinAdvice(fixes, '\n');
  const why = new CliError(messages.join(' '), { exit: cause.exit, fix, cause });
  return { ...observed, etcd: { ...etcd, why } };
}

/** @param daemonSet the name of a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one */
function createAddJob(
  request: PartialAddRequest,
  daemonSet: string | null,
  { access }: ProviderSet,
  context: JobContext,
): Job {
  const { options, formatRollback } = context;
  /** The site of the latest plan, or the error with which that plan was refused. */
  let draft: AddedSite | Finding | null = null;
  const getAddedSite = () => (draft && 'site' in draft ? draft : null);
  let leaseStoreFinding: Finding | null = null;
  let hasNodeLeases = false;

  return {
    siteName: null,
    summaryVerb: 'Applied',
    commandName: 'add',
    noChangesMessage: 'etcd already has this lease.',
    formatRollback,
    listPlanNotes: () => getAddedSite()?.notes ?? [],
    plan(observed) {
      if (observed.etcd.state !== 'read') return EMPTY_PLAN;
      const etcd = observed.etcd.value;
      hasNodeLeases = hasNodeLeaseInEtcd(observed);
      leaseStoreFinding = checkLeaseStore(request, observed, daemonSet);
      const refusal =
        leaseStoreFinding?.severity === 'error' ? leaseStoreFinding : checkEtcdSupportsAdd(etcd);
      draft =
        refusal ??
        draftAddedSite(requireCompleteRequest(request), etcd, getKnownNodes(observed.nodes));
      const warnings = leaseStoreFinding?.severity === 'warning' ? [leaseStoreFinding] : [];
      if ('rule' in draft) {
        if (options.output === 'table') throw convertRefusalToError(draft, warnings);
        return { ...EMPTY_PLAN, findings: [draft, ...warnings] };
      }

      const applyRequest = {
        site: draft.site,
        only: (name: string) => name === 'etcd' || name === 'nodes',
        planOptions: DEFAULT_APPLY_OPTIONS,
        entries: false,
        force: false,
      };
      const plan = createApplyJob(applyRequest, access, context).plan(observed);
      return adaptPlan(plan, [...draft.warnings, ...warnings], etcd);
    },
    checkAfterWriting: checkLateLeases,
    planAfterWriting(observed) {
      const plan = this.plan(observed);
      // A refused plan has no changes, but does not show that the writes are still in place.
      if (draft && 'rule' in draft) throw convertRefusalToError(draft, []);
      return plan;
    },
    listRemainingSteps() {
      const added = getAddedSite();
      const hasAnnotatedNodes = hasNodeLeases && access.nodes.provider !== undefined;
      return added ? listRemainingSteps(added, { hasNodeLeases, hasAnnotatedNodes }) : [];
    },
    describeDoubt: () => (leaseStoreFinding ? LEASE_STORE_DOUBT : null),
  };
}

/** Adapts the plan of `apply`, which assumes that the site has all BIG-IPs of the cluster, and owns their subnets. */
function adaptPlan(plan: Plan, warnings: readonly Finding[], etcd: ObservedEtcd): Plan {
  const applyFindings = plan.findings
    .filter(({ rule }) => rule !== 'undeclared-reservation' && rule !== 'leases-in-kubernetes')
    .map((finding) => adaptFinding(finding, etcd));
  return {
    ...plan,
    findings: [...applyFindings, ...warnings.map((warning) => ({ ...warning, place: 'etcd' }))],
    risks: [...plan.risks, ...assessLeaseReplacement(plan.changes, etcd.keys.leases)],
  };
}

/** Leaves the instruction to restart flanneld to the remaining steps, and names other prefixes that have a network. */
function adaptFinding(finding: Finding, etcd: ObservedEtcd): Finding {
  if (finding.rule === 'flanneld-restart') {
    const message = "The new range needs a restart of each node's flanneld.";
    const fix =
      'If docker.service requires flanneld.service, as on RHEL, Docker stops too. In that case, drain each node first.';
    return { ...finding, message, fix };
  }
  const fix = finding.rule === 'new-network' ? suggestOtherPrefixes(etcd) : null;
  return fix === null ? finding : { ...finding, fix };
}
