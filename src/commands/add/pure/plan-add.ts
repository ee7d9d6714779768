import type { Advice } from '../../../core/model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../../core/model/change.ts';
import type { CliError } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { getKnownNodes, type ObservedEtcd, type ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { matchManagedNodesToLeases } from '../../../core/plan/nodes/annotations.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../core/plan/options.ts';
import { draftAddedSite } from './added-site.ts';
import { checkEtcdSupportsAdd, suggestOtherPrefixes } from './check-etcd.ts';
import { assessLeaseReplacement } from './check-leases.ts';
import { checkLeaseStore, isEtcdUsedByNodes } from './lease-store.ts';
import { convertRefusalToError } from './refusal.ts';
import { listRemainingSteps } from './remaining-steps.ts';
import { type PartialAddRequest, requireCompleteRequest } from './request.ts';

/** The plan of `add` for one observed state, and the text that goes with it. */
export interface AddPlan {
  readonly plan: Plan;
  /** Set if `add` refuses to write. `plan` then has no changes, and the same error as a finding. */
  readonly refusal?: CliError;
  readonly notes?: readonly string[];
  readonly remainingSteps?: readonly Advice[];
  /** True if flanneld may not read this etcd. */
  readonly isLeaseStoreInDoubt?: boolean;
}

/** @param daemonSet the name of a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one */
export function planAdd(
  request: PartialAddRequest,
  observed: ObservedState,
  daemonSet: string | null,
): AddPlan {
  if (observed.etcd.state !== 'read') return { plan: EMPTY_PLAN };
  const etcd = observed.etcd.value;
  const nodes = getKnownNodes(observed.nodes);
  const leaseStoreFinding = checkLeaseStore(request, observed, daemonSet);
  const warnings = leaseStoreFinding?.severity === 'warning' ? [leaseStoreFinding] : [];

  const refusal =
    leaseStoreFinding?.severity === 'error' ? leaseStoreFinding : checkEtcdSupportsAdd(etcd);
  const draft = refusal ?? draftAddedSite(requireCompleteRequest(request), etcd, nodes);
  if ('rule' in draft) {
    return {
      plan: { ...EMPTY_PLAN, findings: [draft, ...warnings] },
      refusal: convertRefusalToError(draft, warnings),
    };
  }

  const isTarget = (name: string) => name === 'etcd' || name === 'nodes';
  const options = { ...DEFAULT_APPLY_OPTIONS, checksLeaseStore: false };
  const applyPlan = planApply(draft.site, observed, isTarget, options);
  const { leases } = etcd.keys;
  const progress = {
    hasNodeLeases: isEtcdUsedByNodes(leases, nodes, request),
    hasAnnotatedNodes: matchManagedNodesToLeases(nodes, leases, draft.site).matched.length > 0,
  };
  return {
    plan: adaptPlan(applyPlan, [...draft.warnings, ...warnings], etcd),
    notes: draft.notes,
    remainingSteps: listRemainingSteps(draft, applyPlan, progress),
    isLeaseStoreInDoubt: warnings.length > 0,
  };
}

/** Adapts the plan of `apply`, which assumes that the site has all BIG-IPs of the cluster, and owns their subnets. */
function adaptPlan(plan: Plan, warnings: readonly Finding[], etcd: ObservedEtcd): Plan {
  const applyFindings = plan.findings
    .filter(({ rule }) => rule !== 'undeclared-reservation')
    // `warnings` already says whether the range includes the subnet of this BIG-IP.
    .filter(({ rule, about }) => rule !== 'range-includes-bigip' || about === undefined)
    .map((finding) => adaptFinding(finding, etcd));
  return {
    ...plan,
    findings: [...applyFindings, ...warnings.map((warning) => ({ ...warning, place: 'etcd' }))],
    risks: [...plan.risks, ...assessLeaseReplacement(plan.changes, etcd.keys.leases)],
  };
}

/** Leaves the instruction to restart flanneld to the remaining steps, and names flags and other prefixes instead of the site file. */
function adaptFinding(finding: Finding, etcd: ObservedEtcd): Finding {
  if (finding.rule === 'flanneld-restart') {
    const message = "The new range needs a restart of each node's flanneld, one at a time.";
    const fix =
      'If docker.service requires flanneld.service, as on RHEL, Docker stops too. In that case, drain each node first.';
    return { ...finding, message, fix };
  }
  if (finding.rule === 'range-includes-bigip') {
    const fix = 'If it does, choose --subnet-min and --subnet-max so that they exclude it.';
    return { ...finding, fix };
  }
  const fix = finding.rule === 'new-network' ? suggestOtherPrefixes(etcd) : null;
  return fix === null ? finding : { ...finding, fix };
}
