import type { Plan } from '../../../src/model/change.ts';
import type { ObservedState } from '../../../src/model/state.ts';
import type { SubnetFact } from '../../../src/plan/gate/approval.ts';
import { decideWrites } from '../../../src/plan/gate/gate.ts';

/** Passes a plan through the gate as `watch` does for a BIG-IP's routes, without the save. */
export function decideUnattended(
  plan: Plan,
  observed: ObservedState,
  facts: readonly SubnetFact[] = [],
) {
  const changes = plan.changes.filter(
    (change) => change.kind !== 'device' || change.target !== 'saved-config',
  );
  return decideWrites({ ...plan, changes }, observed, { level: 'unattended', facts });
}
