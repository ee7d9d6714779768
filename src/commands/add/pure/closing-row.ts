import { isReadableLease } from '../../../core/flannel/lease.ts';
import type { ObservedState, WriteResult } from '../../../core/model/state.ts';
import { describeRequiredRestarts } from '../../../core/plan/etcd/restart.ts';
import type { AddPlan } from './plan-add.ts';

/** Repeats the result of a successful run. It names the first remaining step only if nothing has to come before that step. */
export function describeClosingRow(
  { startsWithTunnelCheck }: AddPlan,
  observed: ObservedState,
  written: readonly WriteResult[],
): string {
  const result = written.length > 0 ? 'Applied.' : 'No changes.';
  const leases = observed.etcd.state === 'read' ? observed.etcd.value.keys.leases : [];
  // Lost leases must be restored, and invalid ones deleted, before flanneld restarts.
  if (!startsWithTunnelCheck || !leases.every(isReadableLease))
    return `${result} Scroll up, and read the whole output before you start step 1.`;

  return describeRequiredRestarts(observed, written).length > 0
    ? `${result} Now restart flanneld (step 1). First scroll up for the precautions.`
    : `${result} Now check the BIG-IP's tunnel (step 1).`;
}
