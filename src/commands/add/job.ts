import type { KubeSubnetManager } from '../../core/flannel/annotations.ts';
import { joinAdvice } from '../../core/model/advice.ts';
import { EMPTY_PLAN } from '../../core/model/change.ts';
import { CliError, EmptyEtcdError, type ExitCode } from '../../core/model/errors.ts';
import type { Finding } from '../../core/model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../core/model/state.ts';
import { checkLateLeases } from '../../core/plan/etcd/late-leases.ts';
import { checkPrefixAmongLeases } from '../../core/plan/gate/misplaced-prefix.ts';
import { adviseOnNewAnnotations } from '../../core/plan/nodes/cis-restart.ts';
import { describePrecautions } from '../../core/plan/precautions.ts';
import { skipsPrompt } from '../../engine/ask-approval.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import type { ProviderSet } from '../../engine/providers.ts';
import { executeJob } from '../../engine/run.ts';
import { canPrompt } from '../../io/output/runtime.ts';
import { StoreError } from '../../providers/etcd/errors.ts';
import { findDaemonSetIfNeeded } from './probes/daemon-set.ts';
import { checkEtcdSupportsAdd, checkPrefixEnding } from './pure/check-etcd.ts';
import { describeClosingRow } from './pure/closing-row.ts';
import { checkLeaseStore } from './pure/lease-store.ts';
import { type AddPlan, planAdd } from './pure/plan-add.ts';
import { convertRefusalToError } from './pure/refusal.ts';
import type { PartialAddRequest } from './pure/request.ts';
import { askEtcdApi, askOptionalValues, askRequiredValues } from './wizard/ask-values.ts';

/**
 * Writes a BIG-IP's lease and, if needed, the network config and the Node annotations.
 *
 * @param addInStore starts again with one of etcd's stores, which the user has chosen because both are empty
 */
export async function addBigip(
  given: PartialAddRequest,
  providers: ProviderSet,
  context: JobContext,
  addInStore: (api: 'v2' | 'v3') => Promise<ExitCode>,
): Promise<ExitCode> {
  const { runtime, options } = context;
  const observed = await providers.read();
  const daemonSet = await findDaemonSetIfNeeded(given, observed, providers);
  const execute = (request: PartialAddRequest, state?: ObservedState) =>
    executeJob(createAddJob(request, daemonSet, context), providers, options, state);

  const leaseStoreFinding = checkLeaseStore(given, observed, daemonSet);
  if (canPrompt(runtime) && needsChoiceOfStore(given, observed, leaseStoreFinding))
    return addInStore(await askEtcdApi(runtime));

  if (observed.etcd.state !== 'read') {
    const error = explainEtcdFailure(observed, leaseStoreFinding);
    if (error === null || observed.etcd.state !== 'failed') return execute(given, observed);
    if (options.output === 'table') throw error;
    return execute(given, { ...observed, etcd: { ...observed.etcd, why: error } });
  }

  // The user is not asked for values if the plan would be refused with any of them.
  const { etcd } = observed;
  const isRefused =
    checkPrefixAmongLeases(etcd.value) !== null ||
    leaseStoreFinding?.severity === 'error' ||
    checkEtcdSupportsAdd(etcd.value, given.configFile) !== null;
  if (isRefused || !canPrompt(runtime)) return execute(given, observed);

  const prefixRefusal = given.network === undefined ? checkPrefixEnding(etcd) : null;
  if (prefixRefusal) throw convertRefusalToError(prefixRefusal, []);

  const request = await askRequiredValues(given, etcd, leaseStoreFinding, runtime);
  if (skipsPrompt(options)) return execute(request);
  return execute(await askOptionalValues(request, etcd, getKnownNodes(observed.nodes), runtime));
}

/** Returns whether a new network is requested, and only the choice between two empty stores keeps it from being planned. */
function needsChoiceOfStore(
  { network }: PartialAddRequest,
  { etcd }: ObservedState,
  leaseStoreFinding: Finding | null,
): boolean {
  const isEtcdEmpty = etcd.state === 'failed' && etcd.why instanceof EmptyEtcdError;
  return isEtcdEmpty && network !== undefined && leaseStoreFinding?.severity !== 'error';
}

/** Returns the error for an unreadable etcd that flannel may not use at all, or null. What the Nodes show precedes etcd's error. */
function explainEtcdFailure(
  { etcd, nodes }: ObservedState,
  leaseStoreFinding: Finding | null,
): CliError | null {
  if (etcd.state !== 'failed' || leaseStoreFinding === null) return null;
  const { why: cause } = etcd;
  const hasReadNodes = getKnownNodes(nodes).length > 0;
  if (!hasReadNodes && !(cause instanceof StoreError && cause.transient)) return null;

  const messages = hasReadNodes ? [leaseStoreFinding.message, cause.message] : [cause.message];
  const etcdFix = leaseStoreFinding.severity === 'error' ? undefined : cause.fix;
  const fixes = [etcdFix, leaseStoreFinding.fix].filter((fix) => fix !== undefined);
  return new CliError(messages.join(' '), {
    exit: cause.exit,
    fix: joinAdvice(fixes, '\n'),
    cause,
  });
}

/** @param daemonSet a DaemonSet that has `--kube-subnet-mgr`, if the Kubernetes API shows one */
function createAddJob(
  request: PartialAddRequest,
  daemonSet: KubeSubnetManager | null,
  { runtime, options, formatRollback }: JobContext,
): Job {
  let latest: AddPlan = { plan: EMPTY_PLAN };
  return {
    siteName: null,
    getDesiredState: () => latest.site ?? null,
    summaryVerb: 'Applied',
    commandName: 'add',
    noChangesMessage: 'etcd already has this lease.',
    formatRollback,
    plan(observed) {
      latest = planAdd(request, observed, daemonSet);
      if (latest.refusal && options.output === 'table') throw latest.refusal;
      return latest.plan;
    },
    checkAfterWriting: checkLateLeases,
    planAfterWriting(observed) {
      // A refused plan has no changes, but does not show that the writes are still in place.
      const { plan, refusal } = planAdd(request, observed, daemonSet);
      if (refusal) throw refusal;
      return plan;
    },
    listPlanNotes: () => latest.notes ?? [],
    listRemainingSteps: () => latest.remainingSteps ?? [],
    adviseOnWrites(report) {
      const hasPrintedSteps = report.outcome === 'applied' && options.output === 'table';
      return hasPrintedSteps ? null : adviseOnNewAnnotations(report, null);
    },
    describePrecautions: (report) => describePrecautions(report, latest.site ?? null),
    describeClosingRow: ({ observed, written }) =>
      latest.remainingSteps ? describeClosingRow(latest, observed, written) : null,
    describeConclusion: () =>
      latest.conclusion && !options.dryRun ? runtime.formatAdvice(latest.conclusion) : null,
  };
}
