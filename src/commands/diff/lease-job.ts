import { hasFlannelKeys } from '../../core/flannel/snapshot.ts';
import type { AdvisedCommand } from '../../core/model/advice.ts';
import { EMPTY_PLAN } from '../../core/model/change.ts';
import { CliError, EXIT, type ExitCode } from '../../core/model/errors.ts';
import { isBlocking, type RuleId } from '../../core/model/finding.ts';
import { type ObservedState, unwrapReadResult } from '../../core/model/state.ts';
import { listConfirmationFlags } from '../../core/plan/cut-off/lease-warnings.ts';
import { getConfirmationValue } from '../../core/plan/gate/approval.ts';
import type { Job } from '../../engine/job.ts';
import type { ProviderSet } from '../../engine/providers.ts';
import { type RunOptions, showPlan } from '../../engine/run.ts';
import { printNextStep } from '../../io/output/next-step.ts';
import { findDaemonSetIfNeeded } from '../add/probes/daemon-set.ts';
import { type AddPlan, planAdd } from '../add/pure/plan-add.ts';
import type { AddRequest } from '../add/pure/request.ts';

/** These refusals of `add` count as drift, because they concern the lease or the config that it writes. */
const DRIFT_RULES: readonly RuleId[] = [
  'subnet-held-by-node',
  'subnets-overlap',
  'range-includes-bigip',
  'config-missing',
];

/** Shows what `add` would change. */
export async function diffLease(
  request: AddRequest,
  addCommand: AdvisedCommand,
  providers: ProviderSet,
  options: Pick<RunOptions, 'output'>,
): Promise<ExitCode> {
  const freshState = await providers.read();
  const daemonSet = await findDaemonSetIfNeeded(request, freshState, providers);
  let latest: AddPlan = { plan: EMPTY_PLAN };
  let notes: readonly string[] = [];
  const job: Job = {
    siteName: null,
    getDesiredState: () => latest.site ?? null,
    summaryVerb: 'Applied',
    noChangesMessage: 'etcd already has this lease.',
    plan(observed) {
      latest = planAdd(request, observed, daemonSet);
      notes = [...describeEmptyStores(observed), ...(latest.notes ?? [])];
      return latest.plan;
    },
    listPlanNotes: () => notes,
  };
  const { plan } = await showPlan(job, providers, options, freshState);

  const refusals = plan.findings.filter(isBlocking);
  // A file is meant to equal the config in etcd. `--network` only says which network the user expects.
  const driftRules = request.configFile ? [...DRIFT_RULES, 'network-differs'] : DRIFT_RULES;
  const outage =
    plan.changes.length === 0 ? plan.findings.find(({ isOutage }) => isOutage) : undefined;
  const failure = refusals.find(({ rule }) => !driftRules.includes(rule)) ?? outage;
  if (failure) throw new CliError(`add would fail. See the error ${failure.rule} in the plan.`);
  if (refusals.length > 0) return EXIT.found;
  if (plan.changes.length === 0) return EXIT.done;

  const { prefix } = unwrapReadResult(freshState.etcd).keys.snapshot;
  const args = [
    ...addCommand.args,
    ...listConfirmationFlags(plan, getConfirmationValue(null, prefix)),
  ];
  printNextStep(providers.runtime, options.output, { ...addCommand, args });
  return EXIT.found;
}

/** The plan's heading names one store, which could suggest that the keys are in the other store. */
function describeEmptyStores({ etcd }: ObservedState): string[] {
  if (etcd.state !== 'read') return [];
  const { keys, other } = etcd.value;
  if (!other || hasFlannelKeys(keys.snapshot) || hasFlannelKeys(other.snapshot)) return [];
  return [
    "Neither etcd's v2 store nor its v3 store has flannel's keys under this prefix. To create a network, add needs --etcd-api.",
  ];
}
