import {
  detectAnnotationWriter,
  type KubeSubnetManager,
} from '../../../core/flannel/annotations.ts';
import { RESTORE_EMPTY_ETCD } from '../../../core/leases/etcd/lost-keys.ts';
import { suggestOtherPrefixes } from '../../../core/leases/etcd/other-prefixes.ts';
import { type Advice, advise } from '../../../core/model/advice.ts';
import { EMPTY_PLAN, type Plan } from '../../../core/model/change.ts';
import type { CliError } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { type EtcdRead, getKnownNodes, type ObservedState } from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { checkPrefixAmongLeases } from '../../../core/plan/gate/misplaced-prefix.ts';
import { matchManagedNodesToLeases } from '../../../core/plan/nodes/annotations.ts';
import { DEFAULT_APPLY_OPTIONS, USER_RUN_OPTIONS } from '../../../core/plan/options.ts';
import { BOOT_SCRIPT_WARNING, movesRangeOffBigip } from '../../../core/plan/precautions.ts';
import type { Site } from '../../../core/site/site.ts';
import { type AddedSite, draftAddedSite } from './added-site.ts';
import { checkEtcdSupportsAdd, checkPrefixEnding } from './check-etcd.ts';
import { assessLeaseReplacement } from './check-leases.ts';
import { checkLeaseStore, isEtcdUsedByNodes } from './lease-store.ts';
import { convertRefusalToError } from './refusal.ts';
import { listRemainingSteps, START_NEW_CLUSTER } from './remaining-steps.ts';
import { type PartialAddRequest, requireCompleteRequest } from './request.ts';

/** The plan of `add` for one observed state, and the text that goes with it. */
export interface AddPlan {
  readonly plan: Plan;
  /** Set if `add` refuses to write. `plan` then has no changes, and the same error as a finding. */
  readonly refusal?: CliError;
  /** The site that was drafted for the BIG-IP. */
  readonly site?: Site;
  readonly notes?: readonly string[];
  readonly remainingSteps?: readonly Advice[];
  /** True if `remainingSteps` starts with the check of the tunnel. The engine may still put a restart of flanneld before that list. */
  readonly startsWithTunnelCheck?: boolean;
  /** The text that ends the output, after the rollback command. */
  readonly conclusion?: Advice;
}

const LEASE_STORE_DOUBT =
  'Not verified: whether flanneld reads this etcd. If it runs with --kube-subnet-mgr, the lease has no effect. See the warning above.';

/** @param daemonSet a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one */
export function planAdd(
  request: PartialAddRequest,
  observed: ObservedState,
  daemonSet: KubeSubnetManager | null,
): AddPlan {
  const { etcd } = observed;
  if (etcd.state !== 'read') return { plan: EMPTY_PLAN };
  // The gate would refuse any plan for this prefix, so other causes and their advice would mislead.
  const prefixError = checkPrefixAmongLeases(etcd.value);
  if (prefixError !== null) return refuse(prefixError, []);

  const nodes = getKnownNodes(observed.nodes);
  const leaseStoreFinding = checkLeaseStore(request, observed, daemonSet);
  const warnings = leaseStoreFinding?.severity === 'warning' ? [leaseStoreFinding] : [];

  const refusal =
    leaseStoreFinding?.severity === 'error'
      ? leaseStoreFinding
      : checkEtcdSupportsAdd(etcd.value, request.configFile);
  const draft = refusal ?? draftAddedSite(requireCompleteRequest(request), etcd, nodes);
  if ('rule' in draft) return refuse(draft, warnings);

  const isTarget = (name: string) => name === 'etcd' || name === 'nodes';
  const options = { ...DEFAULT_APPLY_OPTIONS, checksLeaseStore: false, ...USER_RUN_OPTIONS };
  const applyPlan = planApply(draft.site, observed, isTarget, options);
  const isNewCluster =
    applyPlan.findings.some(({ rule }) => rule === 'new-network') &&
    nodes.every(({ annotations }) => detectAnnotationWriter(annotations) === null);
  const addedSite = { ...draft, warnings: [...draft.warnings, ...warnings] };
  const plan = adaptPlan(applyPlan, addedSite, etcd, isNewCluster);
  if (isNewCluster) return { plan, notes: draft.notes, conclusion: START_NEW_CLUSTER };

  const { leases } = etcd.value.keys;
  const progress = {
    nodes,
    hasKubeconfig: observed.nodes.state !== 'skipped',
    hasNodeLeases: isEtcdUsedByNodes(leases, nodes, request),
    hasAnnotatedNodes: matchManagedNodesToLeases(nodes, leases, draft.site).matched.length > 0,
    isRangeMoved: movesRangeOffBigip(applyPlan.changes, observed, draft.site),
  };
  const { steps, startsWithTunnelCheck } = listRemainingSteps(draft, applyPlan, progress);
  // The steps after a repair have no room for this warning, so it follows the note about the new range.
  const needsBootScriptNote = progress.isRangeMoved && !steps.includes(BOOT_SCRIPT_WARNING);
  return {
    plan,
    site: draft.site,
    notes: needsBootScriptNote ? [...draft.notes, BOOT_SCRIPT_WARNING] : draft.notes,
    remainingSteps: steps,
    startsWithTunnelCheck,
    ...(warnings.length > 0 ? { conclusion: LEASE_STORE_DOUBT } : {}),
  };
}

function refuse(error: Finding, warnings: readonly Finding[]): AddPlan {
  return {
    plan: { ...EMPTY_PLAN, findings: [error, ...warnings] },
    refusal: convertRefusalToError(error, warnings),
  };
}

/** Adapts the plan of `apply`, which assumes that the site has all BIG-IPs of the cluster, and owns their subnets. */
function adaptPlan(
  plan: Plan,
  { warnings, wideningAdvice }: AddedSite,
  etcd: EtcdRead,
  isNewCluster: boolean,
): Plan {
  const applyFindings = plan.findings
    .filter(({ rule }) => rule !== 'undeclared-reservation')
    // `warnings` already says whether the range includes the subnet of this BIG-IP.
    .filter(({ rule, about }) => rule !== 'range-includes-bigip' || about === undefined)
    // The conclusion says to start flanneld, and to annotate the Nodes afterwards.
    .filter(({ rule }) => rule !== 'no-node-leases' || !isNewCluster)
    .map((finding) =>
      finding.rule === 'new-network'
        ? adaptNewNetworkWarning(finding, etcd, isNewCluster)
        : adaptFinding(finding, wideningAdvice),
    );
  return {
    ...plan,
    findings: [...applyFindings, ...warnings.map((warning) => ({ ...warning, place: 'etcd' }))],
    risks: [...plan.risks, ...assessLeaseReplacement(plan.changes, etcd.value.keys.leases)],
  };
}

/** Leaves the instruction to restart flanneld to the remaining steps, and names flags instead of the site file. */
function adaptFinding(finding: Finding, wideningAdvice: string | null): Finding {
  if (finding.rule === 'flanneld-restart') {
    const fix =
      'If docker.service requires flanneld.service, as on RHEL, Docker stops too. In that case, drain each node first.';
    return { ...finding, fix };
  }
  if (finding.rule === 'node-outside-config' && wideningAdvice !== null)
    return { ...finding, fix: wideningAdvice };
  return finding;
}

/** Names other prefixes. A new cluster gets no remaining steps, so this warning has their advice about lost keys. */
function adaptNewNetworkWarning(finding: Finding, etcd: EtcdRead, isNewCluster: boolean): Finding {
  const prefixFix = checkPrefixEnding(etcd)?.fix;
  if (prefixFix) return { ...finding, fix: prefixFix };

  const prefixAdvice =
    suggestOtherPrefixes(etcd.value) ??
    'If you meant to use an existing network, check --prefix and --endpoints.';
  const fix = isNewCluster ? advise`${prefixAdvice}\n${RESTORE_EMPTY_ETCD}` : prefixAdvice;
  return { ...finding, fix };
}
