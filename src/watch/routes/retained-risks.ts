// The planner reports two risks only if a read shows them, so that unreadable pools or EndpointSlices do not leave nodes without a
// route. A route that `watch` withholds for weeks would then be written during the first outage of the API server or of the BIG-IP's
// REST service. So a risk that a read has shown ends only with a read that succeeds.

import type { Plan } from '../../model/change.ts';
import type { Risk, RiskId } from '../../model/risk.ts';
import type { ObservedState } from '../../model/state.ts';

const RETAINED_RISKS: readonly RiskId[] = ['unknown-path-in-use', 'foreign-members-diverted'];

export class RetainedRisks {
  /** The risks that reads have shown, by BIG-IP and risk. */
  readonly #shownRisks = new Map<string, Risk>();

  /** Records the risks of a plan, and returns the earlier risks that the plan omits only because a read has failed. */
  update(plan: Plan, observed: ObservedState): Risk[] {
    const plannedRisks = plan.risks.filter(({ id }) => RETAINED_RISKS.includes(id));
    for (const risk of plannedRisks.filter(isShownByRead))
      this.#shownRisks.set(formatKey(risk), risk);

    const plannedKeys = new Set(plannedRisks.map(formatKey));
    const retainedRisks: Risk[] = [];
    for (const [key, risk] of this.#shownRisks) {
      if (plannedKeys.has(key)) continue;
      if (isEvidenceUnreadable(risk, observed)) retainedRisks.push(risk);
      else this.#shownRisks.delete(key);
    }
    return retainedRisks;
  }
}

function formatKey({ place, id }: Risk): string {
  return `${place} ${id}`;
}

function isShownByRead({ awaitsPoolRead, suspicion }: Risk): boolean {
  return !awaitsPoolRead && suspicion === undefined;
}

function isEvidenceUnreadable({ id, place }: Risk, observed: ObservedState): boolean {
  const bigip = observed.bigips.get(place);
  if (bigip?.state !== 'read' || bigip.value.poolsUnknownBecause !== undefined) return true;
  const areEndpointsUnreadable =
    typeof observed.serviceSlices === 'string' || observed.nodes.state !== 'read';
  return id === 'foreign-members-diverted' && areEndpointsUnreadable;
}
