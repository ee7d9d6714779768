import { stripRouteDomain } from '../../../core/model/bigip/addresses.ts';
import type { Plan } from '../../../core/model/change.ts';
import type { Risk } from '../../../core/model/risk.ts';
import {
  getObservedDevice,
  type ObservedState,
  type WriteResult,
} from '../../../core/model/state.ts';
import { CONDITION_KEYS } from '../../../core/model/watch-status.ts';
import { groupHaUnits } from '../../../core/plan/bigip/ha-pair.ts';
import { isAboutForeignTunnel } from '../../../core/plan/bigip/vxlan/foreign-tunnel-risks.ts';
import type { WriteDecision } from '../../../core/plan/gate/gate.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import { recordRoutes } from '../ledger/routing.ts';
import type { Condition } from '../log.ts';
import type { PoolReader } from '../pools/pool-reader.ts';
import { RestoreHistory } from '../restore-history.ts';
import {
  describeDuplicateNodes,
  describeMissingCisRoutes,
  describePlanErrors,
  describeRevertedObjects,
  describeRoutesWithoutNodes,
  describeStaleRoutes,
  describeTunnelBypass,
  listStaleNetworks,
} from '../route-conditions.ts';
import type { WatchSession } from '../session.ts';
import { describeTaskFailure, findWriteError } from '../writer.ts';
import { listRoutesOfDepartedNodes, listStaleRoutes } from './stale-routes.ts';

type RoutedUnitContext = Pick<
  WatchSession,
  | 'clock'
  | 'ledger'
  | 'metrics'
  | 'observed'
  | 'onWake'
  | 'service'
  | 'setWithheldCount'
  | 'watched'
>;

/** One BIG-IP whose routes `watch` reconciles. It holds what must be remembered between rounds, and reports the BIG-IP's problems. */
export class RoutedUnit {
  readonly session: RoutedUnitContext;
  readonly poller: BigipPoller;
  readonly name: string;
  readonly pools: PoolReader;
  /** True while the unit is reconciled apart from its HA group, which has stopped waiting for it. See `slow-units.ts`. */
  isCatchingUp = false;
  /** True if a unit that is catching up has only withheld changes left. */
  hasOnlyWithheldChanges = false;
  readonly #restores: RestoreHistory;
  /** The results of the last attempt to write to this BIG-IP. */
  #writeResults: readonly WriteResult[] = [];
  /** The standby peers on which the last write failed. This BIG-IP was then skipped, because standby units are written first. */
  #failedStandbys: readonly string[] = [];
  /** The nodes whose FDB records CIS has yet to write. */
  #nodesWaitingForCis: readonly string[] = [];
  /** The messages about the route conflicts on this BIG-IP. Null until the BIG-IP has been read. */
  #routeConflicts: ReadonlySet<string> | null = null;
  /** True if another client keeps replacing all of the site's routes, as a second site with the same name would. */
  #hasRival = false;

  constructor(session: RoutedUnitContext, poller: BigipPoller) {
    this.session = session;
    this.poller = poller;
    this.name = poller.name;
    this.pools = poller.pools;
    this.#restores = new RestoreHistory(session.clock);
    session.metrics.routeWrites.inc({ bigip: this.name }, 0);
    // Update on every event rather than once per round. A slow BIG-IP can delay the first round, so that a node that joined in the meantime
    // would seem to have existed at startup.
    session.onWake(() => recordRoutes(session.ledger, this.name, session.observed));
  }

  /** True if the last attempt to write to this BIG-IP failed. */
  get hasFailedWrite(): boolean {
    return findWriteError(this.#writeResults) !== undefined;
  }

  /** Records the outcome of an attempt to write to this BIG-IP's HA group. Call it with empty lists once nothing is left to write. */
  recordWrites({ changes }: Pick<Plan, 'changes'>, results: readonly WriteResult[]): void {
    this.#writeResults = results.filter(({ change }) => change.place === this.name);
    for (const { change, status } of this.#writeResults) {
      if (status === 'done') this.#restores.record(change.object, change.after);
    }

    const neededPeers = new Set(
      changes.filter(({ place }) => place === this.name).flatMap(({ needs = [] }) => needs),
    );
    this.#failedStandbys = [...neededPeers].filter((peer) =>
      findWriteError(results.filter(({ change }) => change.place === peer)),
    );
  }

  /**
   * Keeps two sites with one name from taking turns while the pool members of both are down. The risk ends when a route matches a Node
   * again.
   */
  assessRivalSite({ findings }: Plan): Risk[] {
    const { name: place } = this;
    if (getObservedDevice(this.session.observed, place) === null) return [];
    const matchesNoRoute = findings.some(
      (finding) =>
        finding.rule === 'other-cluster' &&
        finding.place === place &&
        !isAboutForeignTunnel(finding),
    );
    this.#hasRival =
      matchesNoRoute && (this.#hasRival || this.#restores.listRepeatedlyRestored().length > 0);
    const message = `Another client keeps replacing the routes on ${place}.`;
    return this.#hasRival ? [{ id: 'other-cluster', place, objects: [], message }] : [];
  }

  /** Lists the BIG-IP's current problems. Also updates its metrics and its poll interval from the latest plan. */
  report({ plan, withheld }: WriteDecision, observed: ObservedState): Condition[] {
    const { name } = this;
    this.pollWhileWaitingForCis(plan);
    this.pollAfterNewRouteConflict(plan, observed);
    this.#restores.forgetSuperseded(plan.changes.filter(({ place }) => place === name));

    const planErrors = describePlanErrors(name, plan);
    const standbyDelay =
      this.#failedStandbys.length > 0 &&
      `The changes must be written to the standby unit ${this.#failedStandbys.join(', ')} first, and that write failed.`;
    const objection = [planErrors.objection, standbyDelay].filter(Boolean).join(' ') || null;
    const writeError = findWriteError(this.#writeResults);
    const revertedObjects = this.#restores.listRepeatedlyRestored();
    const tunnelBypass = describeTunnelBypass(name, plan, this.session.watched.site, observed);

    const withheldChanges = new Set(withheld.flatMap(({ changes }) => changes));
    const withheldCount = [...withheldChanges].filter(({ place }) => place === name).length;
    this.updateMetrics(
      plan,
      observed,
      withheldCount + (tunnelBypass?.withheld?.objects.length ?? 0),
    );
    return [
      ...this.reportStaleRoutes(plan, observed),
      ...describeRoutesWithoutNodes(name, plan, this.session.watched.site, observed),
      ...describeDuplicateNodes(name, plan),
      ...(tunnelBypass ? [tunnelBypass] : []),
      ...describeTaskFailure(CONDITION_KEYS.routes(name), { ...planErrors, objection }, writeError),
      ...(revertedObjects.length > 0 ? [describeRevertedObjects(name, revertedObjects)] : []),
    ];
  }

  /**
   * Replaces `report` during `--dry-run` if CIS maintains the routes. It updates the metrics, and reports no problem other than missing
   * routes.
   */
  reportCisRoutes(plan: Plan, observed: ObservedState): Condition[] {
    const { name, session } = this;
    const { conditions } = session.service;
    const message = `Monitoring the routes that CIS maintains on ${name}`;
    if (conditions.selectNew(CONDITION_KEYS.cisRoutes(name), [name]).length > 0)
      conditions.log('info', message, { source: name });
    this.updateMetrics(plan, observed, 0);
    return describeMissingCisRoutes(name, plan);
  }

  private updateMetrics(
    { reach = [] }: Plan,
    observed: ObservedState,
    withheldCount: number,
  ): void {
    const { metrics, watched } = this.session;
    const labels = { bigip: this.name };
    this.session.setWithheldCount(this.name, 'routes', withheldCount);
    const count = reach.find(({ bigip }) => bigip === this.name);
    if (count) metrics.unreachableNodes.set(labels, count.nodes - count.now);

    const staleRoutes = listStaleRoutes(this.name, watched.site, observed);
    if (staleRoutes === null) metrics.staleRoutes.remove(labels);
    else metrics.staleRoutes.set(labels, staleRoutes.length);
  }

  /** Polls the BIG-IP more often while `watch` waits for CIS to write a node's new MAC address, which usually takes only seconds. */
  private pollWhileWaitingForCis({ findings }: Plan): void {
    const finding = findings.find(
      ({ rule, place }) => rule === 'next-hop-waits' && place === this.name,
    );
    const waitingNodes = finding?.nodes ?? [];
    const haveNodesChanged = waitingNodes.join() !== this.#nodesWaitingForCis.join();
    if (waitingNodes.length > 0 && haveNodesChanged) this.poller.pollSoon();
    this.#nodesWaitingForCis = waitingNodes;
  }

  /**
   * Polls the BIG-IP early if another user's route starts to block a node's route. The conflict may exist only in the cached state,
   * for example if `apply --adopt` has replaced that route since the last poll.
   */
  private pollAfterNewRouteConflict({ findings }: Plan, observed: ObservedState): void {
    if (getObservedDevice(observed, this.name) === null) return;
    const errors = findings.filter(
      ({ rule, severity, place }) =>
        rule === 'network-taken' && severity === 'error' && place === this.name,
    );
    const conflicts = new Set(errors.map(({ message }) => message));
    if (this.#routeConflicts && !conflicts.isSubsetOf(this.#routeConflicts))
      this.poller.requestExtraPoll();
    this.#routeConflicts = conflicts;
  }

  /** Logs each stale route once, and returns the full list as a condition for the status page and `/readyz`. */
  private reportStaleRoutes(plan: Plan, observed: ObservedState): Condition[] {
    if (observed.bigips.get(this.name)?.state !== 'read') return [];
    const { watched, service } = this.session;
    const { site } = watched;
    const isPruningEnabled = service.pruneAfterMs !== undefined;
    const mayPrune =
      isPruningEnabled &&
      !service.dryRun &&
      !plan.findings.some(({ rule }) => rule === 'route-in-use');
    const describe = (networks: readonly string[]) => {
      const isOrdinaryDeparture = mayPrune && this.sawNodesLeave(networks, observed);
      const context = { site, plan, isPruningEnabled, isOrdinaryDeparture };
      return { isOrdinaryDeparture, condition: describeStaleRoutes(this.name, networks, context) };
    };
    const networks = listStaleNetworks(this.name, plan, observed);

    const newNetworks = service.conditions.selectNew(CONDITION_KEYS.oldRoutes(this.name), networks);
    if (newNetworks.length > 0) {
      const { isOrdinaryDeparture, condition } = describe(newNetworks);
      const { message, reason, fix } = condition;
      service.conditions.log(isOrdinaryDeparture ? 'info' : 'warn', message, { reason, fix });
    }
    return networks.length > 0 ? [describe(networks).condition] : [];
  }

  /** Returns whether an event showed the departure of each network's node. A full list does not count, because it may come from another cluster. */
  private sawNodesLeave(networks: readonly string[], observed: ObservedState): boolean {
    const routes = listRoutesOfDepartedNodes(this.name, this.session.watched.site, observed);
    const departedNetworks = new Set(routes.map(({ network }) => network));
    return networks.every(
      (network) =>
        departedNetworks.has(network) &&
        observed.watchHistory?.leaseEvents?.formerAddresses.has(stripRouteDomain(network)),
    );
  }
}

/** Divides BIG-IPs into HA groups, according to what was last read. */
export function groupRoutedUnits(
  units: readonly RoutedUnit[],
  observed: ObservedState,
): RoutedUnit[][] {
  const groups = groupHaUnits(
    units.map(({ name }) => name),
    observed,
  );
  return groups.map((names) => units.filter(({ name }) => names.includes(name)));
}
