import { isDeepStrictEqual } from 'node:util';
import { findUnexpectedClusterId } from '../../../core/cluster/cluster-id.ts';
import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { Plan } from '../../../core/model/change.ts';
import { isBlocking } from '../../../core/model/finding.ts';
import { isCausedByUnreadPools } from '../../../core/model/risk-traits.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import type { WriteDecision } from '../../../core/plan/gate/gate.ts';
import { routedBigips, type Site } from '../../../core/site/site.ts';
import { createOverlapTest, parseRange } from '../../../util/net/overlap.ts';
import { hasMemberIn } from '../pools/pool-cache.ts';
import { listCreatedRouteNetworks, planBigips } from './route-decision.ts';
import { SettledCluster } from './settled-cluster.ts';

export interface RoutePlanning {
  readonly plan: Plan;
  /** The state from which the plan was made. */
  readonly plannedState: ObservedState;
  /** True if the plan and its state omit the settled nodes. Such a plan is enough for a write, but not for a report on the BIG-IP. */
  readonly isPartial: boolean;
}

/** Plans the routes of an HA group, and reuses what the last whole plan has shown. */
export class RoutePlanner {
  readonly site: Site;
  #wholePlan: { readonly bigipNames: readonly string[]; readonly planning: RoutePlanning } | null =
    null;
  #settled: SettledCluster | null = null;
  /** The last two partial plans, newest first. The reconciler alternates between the same state with and without pools. */
  #partialPlans: readonly { observed: ObservedState; planning: RoutePlanning }[] = [];

  constructor(site: Site) {
    this.site = site;
  }

  plan(bigipNames: readonly string[], observed: ObservedState): RoutePlanning {
    const previous = this.#wholePlan;
    const isSameGroup = previous !== null && isDeepStrictEqual(previous.bigipNames, bigipNames);
    // Most polls find nothing new, and comparing states is much faster than planning.
    if (isSameGroup && isDeepStrictEqual(previous.planning.plannedState, observed))
      return { ...previous.planning, plannedState: observed };

    const partialPlanning = isSameGroup ? this.planChangedNodes(bigipNames, observed) : null;
    if (partialPlanning) return partialPlanning;

    // Release the previous plan first, because a large one takes much memory.
    this.#wholePlan = null;
    this.#partialPlans = [];
    this.#settled = null;
    const plan = planBigips(bigipNames, this.site, observed);
    this.#wholePlan = { bigipNames, planning: { plan, plannedState: observed, isPartial: false } };
    return this.#wholePlan.planning;
  }

  /** Records the gate's decision on the last whole plan. If nothing is left to do, later plans may be partial. */
  recordDecision(decision: WriteDecision): void {
    if (this.#wholePlan === null) return;
    const { bigipNames, planning } = this.#wholePlan;
    if (isSettled(decision) && this.usesOnlyStaticRoutes(bigipNames, planning.plannedState))
      this.#settled ??= new SettledCluster(this.site, bigipNames, planning.plannedState);
    else this.#settled = null;
  }

  /** Makes the next plan cover the whole cluster. */
  requireWholePlan(): void {
    this.#settled = null;
  }

  /**
   * The guards weigh an update or a deletion against all routes, so a partial plan counts only if it merely adds routes.
   * In a cluster with another ID, they weigh a new route against all routes too.
   */
  private planChangedNodes(
    bigipNames: readonly string[],
    observed: ObservedState,
  ): RoutePlanning | null {
    if (this.#settled === null || findUnexpectedClusterId(this.site, observed) !== null)
      return null;
    const known = this.#partialPlans.find((entry) => isDeepStrictEqual(entry.observed, observed));
    if (known) return known.planning;
    const plannedState = this.#settled.omitFrom(observed);
    if (plannedState === null) return null;

    const plan = planBigips(bigipNames, this.site, plannedState);
    const onlyAddsRoutes =
      plan.changes.every(({ action }) => action === 'create') &&
      plan.findings.every(({ severity }) => severity !== 'error') &&
      plan.risks.every((risk) => isCausedByUnreadPools(risk) || risk.awaitsPoolRead);
    if (!onlyAddsRoutes || hasMemberBehindNewRoute(plan, bigipNames, observed)) return null;
    const planning = { plan, plannedState, isPartial: true };
    this.#partialPlans = [{ observed, planning }, ...this.#partialPlans.slice(0, 1)];
    return planning;
  }

  /** Through a tunnel, a node's next hop depends on those of all other nodes. The BIG-IP's own subnet limits their number anyway. */
  private usesOnlyStaticRoutes(bigipNames: readonly string[], observed: ObservedState): boolean {
    const routedNames = routedBigips(this.site).map(({ name }) => name);
    return bigipNames.every(
      (name) => routedNames.includes(name) && getObservedDevice(observed, name)?.tunnel === null,
    );
  }
}

/** A member behind a new route is evidence, which can only be weighed together with the rest of its pool and of the cluster. */
function hasMemberBehindNewRoute(
  { changes }: Plan,
  bigipNames: readonly string[],
  observed: ObservedState,
): boolean {
  const networks = bigipNames.flatMap((name) => listCreatedRouteNetworks(changes, name));
  if (networks.length === 0) return false;
  const overlapsNewRoute = createOverlapTest(networks.map(stripRouteDomain).map(parseRange));
  return bigipNames.some((name) => {
    const device = getObservedDevice(observed, name);
    return device !== null && hasMemberIn(device, overlapsNewRoute);
  });
}

/** Returns whether nothing is left to write, and nothing is known that would withhold the route of any new node. */
function isSettled({ plan, changes, withheld }: WriteDecision): boolean {
  return (
    changes.length === 0 &&
    withheld.length === 0 &&
    plan.changes.every(({ action }) => action === 'delete') &&
    plan.risks.every(({ objects }) => objects.length > 0) &&
    !plan.findings.some((finding) => isBlocking(finding) || finding.rule === 'other-cluster')
  );
}
