// The planner reports two risks only if a read shows them, so that unreadable pools or EndpointSlices do not leave nodes without a
// route. A route that `watch` withholds for weeks would then be written during the first outage of the API server or of the BIG-IP's
// REST service. So a risk that a read has shown ends only with a read that succeeds.
//
// All reconcilers share these risks, because the units of an HA group are planned separately while one of them is slow.

import type { Plan } from '../../../core/model/change.ts';
import { explainFailedReading } from '../../../core/model/reading.ts';
import type { Risk } from '../../../core/model/risk.ts';
import { isCausedByUnreadPools, RISK_TRAITS } from '../../../core/model/risk-traits.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { listObservedHaPeers } from '../../../core/plan/bigip/ha-pair.ts';

export class ShownRisks {
  readonly #risksByKey = new Map<string, Risk>();

  /** Lists the risks to live traffic that reads have shown on a BIG-IP. Each names its subnets. */
  list(place: string): Risk[] {
    return [...this.#risksByKey.values()].filter((risk) => risk.place === place);
  }

  record(risk: Risk): void {
    this.#risksByKey.set(formatKey(risk), risk);
  }

  /**
   * Records the risks of a plan for some BIG-IPs. Returns the earlier risks that the plan omits only because a read has failed, or because
   * they belong to an HA peer that is planned separately.
   */
  recordPlan(bigipNames: readonly string[], plan: Plan, observed: ObservedState): Risk[] {
    const plannedRisks = plan.risks.filter(({ id }) => RISK_TRAITS[id].cause === 'live-traffic');
    for (const risk of plannedRisks.filter(isShownByRead)) this.record(risk);

    const plannedKeys = new Set(plannedRisks.map(formatKey));
    const peerNames = bigipNames.flatMap((name) => listObservedHaPeers(name, observed));
    const retainedRisks: Risk[] = [];
    for (const [key, risk] of this.#risksByKey) {
      if (plannedKeys.has(key)) continue;
      if (!bigipNames.includes(risk.place)) {
        if (peerNames.includes(risk.place)) retainedRisks.push(risk);
      } else if (isRetainedWithoutEvidence(risk, observed)) {
        retainedRisks.push(risk);
      } else if (!isReplacedByUnknownPools(risk, plan)) {
        this.#risksByKey.delete(key);
      }
    }
    return retainedRisks;
  }
}

/** `pools-unknown` protects the BIG-IP itself until its pools are read again, but not its HA peer. */
function isReplacedByUnknownPools({ place }: Risk, { risks }: Plan): boolean {
  return risks.some((risk) => isCausedByUnreadPools(risk) && risk.place === place);
}

function formatKey({ place, id }: Risk): string {
  return `${place} ${id}`;
}

function isShownByRead({ awaitsPoolRead, suspicion }: Risk): boolean {
  return !awaitsPoolRead && suspicion === undefined;
}

function isRetainedWithoutEvidence({ id, place }: Risk, observed: ObservedState): boolean {
  const { whileUnreadable, evidence } = RISK_TRAITS[id];
  if (whileUnreadable !== 'retained') return false;
  const bigip = observed.bigips.get(place);
  if (bigip?.state !== 'read' || bigip.value.unreadPools !== undefined) return true;
  const areEndpointsUnreadable =
    explainFailedReading(observed.serviceSlices) !== null || observed.nodes.state !== 'read';
  return evidence === 'pools-and-slices' && areEndpointsUnreadable;
}
