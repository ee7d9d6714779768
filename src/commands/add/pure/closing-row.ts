import type { ObservedState, WriteResult } from '../../../core/model/state.ts';
import { describeRequiredRestarts } from '../../../core/plan/etcd/restart.ts';
import type { AddPlan } from './plan-add.ts';

const READ_FIRST_STEP = 'Continue with step 1 above.';

/** Repeats the result of a successful run, and its first remaining step. A step with a condition or a warning is only referred to. */
export function describeClosingRow(
  { startsWithTunnelCheck }: AddPlan,
  observed: ObservedState,
  written: readonly WriteResult[],
): string {
  const result = written.length > 0 ? 'Applied.' : 'No changes.';
  if (describeRequiredRestarts(observed, written).length === 0) {
    const step = startsWithTunnelCheck
      ? "Now check the BIG-IP's tunnel (step 1)."
      : READ_FIRST_STEP;
    return `${result} ${step}`;
  }

  // An invalid key must be deleted before the restart.
  const leases = observed.etcd.state === 'read' ? observed.etcd.value.keys.leases : [];
  const isPlainRestart = leases.every(({ subnets }) => subnets.length > 0);
  return `${result} ${isPlainRestart ? 'Now restart flanneld (step 1).' : READ_FIRST_STEP}`;
}
