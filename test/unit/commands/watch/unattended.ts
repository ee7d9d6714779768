import type { Plan } from '../../../../src/core/model/change.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { decideWrites } from '../../../../src/core/plan/gate/gate.ts';

/** Passes a plan through the gate as `watch` does for a BIG-IP's routes, without the save. */
export function decideUnattended(plan: Plan, observed: ObservedState) {
  const changes = plan.changes.filter(
    (change) => change.kind !== 'device' || change.target !== 'saved-config',
  );
  return decideWrites({ ...plan, changes }, observed, { level: 'unattended' });
}
