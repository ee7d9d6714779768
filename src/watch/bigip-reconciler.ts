import { storesSubnetsInKubernetes } from '../leases/leases.ts';
import { advise, citeCommand } from '../model/advice.ts';
import type { DeviceState } from '../model/bigip/device-state.ts';
import type { Plan } from '../model/change.ts';
import { CliError } from '../model/errors.ts';
import type { Finding } from '../model/finding.ts';
import type { ObservedBigip, ReadResult } from '../model/state.ts';
import { CONDITION_KEYS } from '../model/watch-status.ts';
import { stepsToChanges } from '../plan/bigip/step.ts';
import { DeviceError } from '../providers/bigip/errors.ts';
import type { BigipProvider } from '../providers/bigip/provider.ts';
import { truncatedList } from '../util/wording.ts';
import type { ClusterSupportMonitor } from './cluster-support.ts';
import type { Condition } from './log.ts';
import {
  createBigipTask,
  dependsOnPoolMembers,
  getObservedRoutes,
  listStandbysWithPendingChanges,
  planSingleBigip,
  type ReconcileTask,
} from './policy.ts';
import type { PruneDecision } from './prune-policy.ts';
import { RestoreHistory } from './restore-history.ts';
import {
  hasRecentPageVisitor,
  listTaskConditions,
  RESYNC_INTERVAL_MS,
  RETRY_INTERVAL_MS,
  type Reconciler,
  type RoundResult,
  type WatchSession,
} from './session.ts';
import { listStaleRoutes } from './stale-routes.ts';

/** `watch` updates the standby unit before the active one. If the standby unit takes longer than this, the delay is reported. */
const STANDBY_GRACE_MS = 15_000;

const SAVE_INTERVAL_MS = 60_000;

/** These checks of `doctor` need pool members, which are read only while a user views the status page or a plan depends on them. */
const CHECKS_NEEDING_POOLS = ['bigip-pools', 'bigip-self-ip'];

interface PruneResult extends Pick<PruneDecision, 'objection'> {
  readonly conditions: readonly Condition[];
  /** True if a deletion was attempted and did not succeed. */
  readonly hasFailed: boolean;
}

/**
 * Reconciles the routes, FDB records and ARP entries of one BIG-IP with the leases. It polls the
 * BIG-IP every minute, because a reboot or a recreated tunnel produces no event.
 */
export class BigipReconciler implements Reconciler {
  #lastReadAt = Number.NEGATIVE_INFINITY;
  #pollIntervalMs = RESYNC_INTERVAL_MS;
  /** Describes the entries that CIS has yet to write, or is null if there are none. */
  #waitingForCisMessage: string | null = null;
  #didLastRoundWrite = false;
  readonly #restores: RestoreHistory;
  /** Records when this BIG-IP began to wait for its standby peer. It is null while it is not waiting. */
  #waitingForStandbySince: number | null = null;
  #lastSaveAt = Number.NEGATIVE_INFINITY;
  /** The errors from the last attempt to save the BIG-IP's configuration. They are reported until the next attempt. */
  #saveConditions: readonly Condition[] = [];
  #didLastReadIncludePools = false;
  /** True if the latest plan depended on the pool members, so that the next poll reads them too. */
  #doesPlanNeedPools = false;
  #wasWithholdingRoutes = false;
  /** The destinations of the stale routes that were already logged. */
  #loggedStaleNetworks: ReadonlySet<string> = new Set();
  #lastOperation: Promise<unknown> = Promise.resolve();

  /** @param managesRoutes false if the BIG-IP is only read, to learn the address and MAC of its tunnel */
  constructor(
    readonly session: WatchSession,
    readonly provider: BigipProvider,
    readonly managesRoutes: boolean,
    readonly clusterSupport: ClusterSupportMonitor | null = null,
  ) {
    this.#restores = new RestoreHistory(session.clock);
  }

  /** Reads the BIG-IP again, unless the previous read failed. */
  refresh(): Promise<void> {
    const isReachable = this.session.observed.bigips.get(this.provider.name)?.state === 'read';
    return isReachable ? this.runExclusively(() => this.read()) : Promise.resolve();
  }

  /** Reads the BIG-IP with its pool members. If the previous read failed, it returns that failure instead. */
  readWithPools(): Promise<ReadResult<ObservedBigip> | undefined> {
    const getResult = () => this.session.observed.bigips.get(this.provider.name);
    return this.runExclusively(async () => {
      if (getResult()?.state === 'read') await this.read(true);
      return getResult();
    });
  }

  /**
   * Deletes stale routes and their tunnel entries. The next round saves the configuration.
   *
   * @param decide is called after all earlier operations have finished, so that it accounts for nodes that returned in the meantime
   */
  prune(decide: () => PruneDecision): Promise<PruneResult> {
    return this.runExclusively(async () => {
      const isClusterRejected = (await this.clusterSupport?.allowsRoutes()) === false;
      if (isClusterRejected) return { objection: null, conditions: [], hasFailed: false };

      const { changes, objection } = decide();
      const about = `the stale routes of ${this.provider.name}`;
      const task = { changes, objection: null, needsBackup: true };
      const { written, conditions } = await this.session.executeTask(about, task);
      if (written !== null && changes.length > 0) await this.read();
      const hasFailed = written !== null && written.length < changes.length;
      return { objection, conditions, hasFailed };
    });
  }

  round(): Promise<RoundResult> {
    return this.runExclusively(async () => {
      const isPollDue = this.session.clock.monotonicMs() - this.#lastReadAt >= this.#pollIntervalMs;
      const needsPools =
        hasRecentPageVisitor(this.session.service) && !this.#didLastReadIncludePools;
      const isReadDue = isPollDue || needsPools;
      if (isReadDue) await this.read();
      if (!this.managesRoutes) return { conditions: [], isDone: true };

      const plan = await this.planWithPoolsIfNeeded(isReadDue);
      const { conditions, isDone } = await this.reconcileEntries(plan);
      const saveConditions = await this.saveConfig(false);
      return {
        conditions: [...conditions, ...this.checkContestedObjects(), ...saveConditions],
        isDone,
      };
    });
  }

  /** Saves any unsaved changes on the BIG-IP when the session ends, and logs a warning if that fails. */
  async shutDown(): Promise<void> {
    const { service } = this.session;
    const { name } = this.provider;
    if (!service.unsavedSince.has(name)) return;

    const conditions = await this.runExclusively(() => this.saveConfig(true));
    if (!service.unsavedSince.has(name)) return;
    service.conditions.update(this, conditions);
    service.conditions.log('warn', `The latest changes on ${name} are not saved`, {
      fix: advise`Run ${citeCommand('apply', '--save')}.`,
    });
  }

  /** Runs an operation after all earlier operations on this BIG-IP have finished. */
  private runExclusively<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#lastOperation.then(operation);
    this.#lastOperation = result.catch(() => undefined);
    return result;
  }

  private async read(needsPools = this.#doesPlanNeedPools): Promise<void> {
    const { session, provider } = this;
    const { name, at } = provider;
    this.#didLastReadIncludePools = needsPools || hasRecentPageVisitor(session.service);
    let result: ReadResult<ObservedBigip>;
    try {
      result = { state: 'read', at, value: await provider.read(this.#didLastReadIncludePools) };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      result = { state: 'failed', at, why: error };
      // After a TLS error, close the connection so that the next read reloads the CA file. After other
      // errors, keep the connection and its auth token, because a BIG-IP issues only a few tokens.
      if (error instanceof DeviceError && error.kind === 'tls-untrusted') await provider.close();
    }

    const error = result.state === 'failed' ? result.why : null;
    session.recordConnectionStatus(name, error);
    const areCredentialsRejected = error instanceof DeviceError && error.kind === 'refused-login';
    this.session.metrics.credentialsRejected.set({ bigip: name }, areCredentialsRejected ? 1 : 0);
    if (error !== null) this.session.metrics.unreachableNodes.remove({ bigip: name });

    this.#lastReadAt = this.session.clock.monotonicMs();
    this.#pollIntervalMs = Math.min(this.#pollIntervalMs * 2, RESYNC_INTERVAL_MS);
    session.updateObserved({
      bigips: new Map(session.observed.bigips).set(name, result),
      unread: this.#didLastReadIncludePools ? [] : CHECKS_NEEDING_POOLS,
    });
  }

  /** Reports routes to nodes without a lease. Without `--prune-after`, `watch` never deletes them, because only the user knows whether a node was removed permanently. */
  private checkStaleRoutes({ findings }: Plan, routes: DeviceState['routes']): Condition[] {
    const isAboutStaleRoute = ({ rule }: Finding) =>
      rule === 'route-without-lease' || rule === 'route-in-use';
    const stalePaths = new Set(findings.filter(isAboutStaleRoute).map(({ object }) => object));
    const networks = routes
      .filter(({ path }) => stalePaths.has(path))
      .map(({ network }) => network);

    const { name } = this.provider;
    const { watched, service } = this.session;
    const message = `${name} has stale routes`;
    const noOwner = storesSubnetsInKubernetes(watched.site)
      ? 'No Node has a pod subnet for'
      : 'No node has a lease for';
    const explain = (staleNetworks: readonly string[]) =>
      `${noOwner} ${truncatedList(staleNetworks)}.`;
    const fix =
      service.pruneAfterMs === undefined
        ? advise`If the nodes were removed permanently, run ${citeCommand('apply')} to delete the routes.`
        : advise`Wait for --prune-after to delete the routes, or run ${citeCommand('apply')} to delete them now.`;

    // The log names each route once. The status page and `/readyz` always show the whole list.
    const newNetworks = networks.filter((network) => !this.#loggedStaleNetworks.has(network));
    if (newNetworks.length > 0)
      service.conditions.log('warn', message, { reason: explain(newNetworks), fix });
    // The list of routes is empty while the BIG-IP is unreachable.
    if (routes.length > 0) this.#loggedStaleNetworks = new Set(networks);
    if (networks.length === 0) return [];

    const about = CONDITION_KEYS.oldRoutes(name);
    return [{ about, message, reason: explain(networks), fix, level: null, isHarmless: true }];
  }

  private updateStaleRouteMetric(): void {
    const { watched, observed } = this.session;
    const labels = { bigip: this.provider.name };
    const staleRoutes = listStaleRoutes(labels.bigip, watched.site, observed);
    if (staleRoutes === null) this.session.metrics.staleRoutes.remove(labels);
    else this.session.metrics.staleRoutes.set(labels, staleRoutes.length);
  }

  /** Reports objects that another client repeatedly reverts. Each write succeeds, so no error reveals the conflict. */
  private checkContestedObjects(): Condition[] {
    const { name } = this.provider;
    const contested = this.#restores.listContested();
    if (contested.length === 0) return [];

    return [
      {
        about: CONDITION_KEYS.undone(name),
        message: `Another client keeps reverting changes on ${name}`,
        reason: `watch restored ${truncatedList(contested)} three times in ten minutes.`,
        fix: 'Find and stop the client that reverts the changes.',
      },
    ];
  }

  /**
   * Plans the changes for this BIG-IP. A BIG-IP may have thousands of pool members, so they are read only if the plan depends on
   * them. In that case, nothing is written on the basis of members that were read in an earlier round.
   */
  private async planWithPoolsIfNeeded(wasReadInThisRound: boolean): Promise<Plan> {
    const { session, provider } = this;
    const createPlan = () => planSingleBigip(provider.name, session.watched.site, session.observed);
    const plan = createPlan();
    this.#doesPlanNeedPools = dependsOnPoolMembers(plan);
    if (!this.#doesPlanNeedPools) return plan;

    const { changes } = createBigipTask(plan, getObservedRoutes(provider.name, session.observed));
    if (this.#didLastReadIncludePools && (wasReadInThisRound || changes.length === 0)) return plan;
    await this.read();
    return createPlan();
  }

  /** Reports the routes that `watch` does not create, because they would move live traffic off a wider route. */
  private checkWithheldRoutes({ takeovers = [] }: Plan): Condition[] {
    const risks = takeovers.flatMap(({ risk }) => risk ?? []);
    const isWithholding = risks.length > 0;
    // After a route is deleted by mistake, its members stay up until their monitors time out. Poll quickly at first to restore it soon.
    if (isWithholding && !this.#wasWithholdingRoutes) this.#pollIntervalMs = RETRY_INTERVAL_MS;
    this.#wasWithholdingRoutes = isWithholding;
    if (!isWithholding) return [];

    const { name } = this.provider;
    return [
      {
        about: `the withheld routes of ${name}`,
        message: `Withholding routes that would move live traffic on ${name}`,
        reason: risks.join(' '),
        fix: advise`Run ${citeCommand('apply')} to review and confirm the change.`,
        level: 'warn',
        isHarmless: true,
      },
    ];
  }

  private async reconcileEntries(plan: Plan): Promise<RoundResult> {
    const { name } = this.provider;
    const { observed } = this.session;
    for (const { nodes: totalNodes, now: reachableNodes } of plan.reach ?? []) {
      this.session.metrics.unreachableNodes.set({ bigip: name }, totalNodes - reachableNodes);
    }

    this.updateStaleRouteMetric();

    // CIS usually writes a node's new MAC within seconds, so poll quickly at first and then back off.
    const cisMessage = plan.findings.find(({ rule }) => rule === 'next-hop-waits')?.message ?? null;
    if (cisMessage !== this.#waitingForCisMessage) {
      this.#pollIntervalMs = cisMessage === null ? RESYNC_INTERVAL_MS : RETRY_INTERVAL_MS;
    }
    this.#waitingForCisMessage = cisMessage;

    const routes = getObservedRoutes(name, observed);
    const staleRouteConditions = this.checkStaleRoutes(plan, routes);
    const withheldRouteConditions = this.checkWithheldRoutes(plan);
    const { conditions, isDone } = await this.writeEntries(createBigipTask(plan, routes));
    return {
      conditions: [...staleRouteConditions, ...withheldRouteConditions, ...conditions],
      isDone,
    };
  }

  private async writeEntries(plannedTask: ReconcileTask): Promise<RoundResult> {
    const about = CONDITION_KEYS.routes(this.provider.name);
    // The monitor reports the reason, once for all BIG-IPs.
    const isClusterRejected =
      plannedTask.changes.length > 0 && (await this.clusterSupport?.allowsRoutes()) === false;
    if (isClusterRejected) return { conditions: [], isDone: true };

    const task = this.deferToStandbys(plannedTask);
    if (task === null) return { conditions: listTaskConditions(about, plannedTask), isDone: false };

    const { written, conditions } = await this.session.executeTask(about, task);
    if (written === null) return { conditions, isDone: false };
    for (const { change } of written) this.#restores.record(change.object, change.after);

    const didPreviousRoundWrite = this.#didLastRoundWrite;
    this.#didLastRoundWrite = task.changes.length > 0;
    if (this.#didLastRoundWrite) {
      // The next round must read the BIG-IP again. That round starts early unless the previous round
      // also wrote, which avoids a tight loop with a client that reverts every write.
      this.#lastReadAt = Number.NEGATIVE_INFINITY;
      if (!didPreviousRoundWrite) return { conditions, isDone: false };
    }

    const isFullyWritten = written.length === task.changes.length;
    return { conditions, isDone: isFullyWritten && this.#pollIntervalMs === RESYNC_INTERVAL_MS };
  }

  /**
   * Delays a task until the standby peers of this BIG-IP have been updated.
   *
   * @returns the task if it can run now. While it must wait, the result is null for 15 seconds, and
   *   after that a task without changes that reports the delay.
   */
  private deferToStandbys(task: ReconcileTask): ReconcileTask | null {
    const { watched, observed, areWritesDisabled } = this.session;
    const willWrite = task.changes.length > 0 && !areWritesDisabled;
    const pendingStandbys = willWrite
      ? listStandbysWithPendingChanges(this.provider.name, watched.site, observed)
      : [];
    if (pendingStandbys.length === 0) {
      this.#waitingForStandbySince = null;
      return task;
    }

    this.#waitingForStandbySince ??= this.session.clock.monotonicMs();
    if (this.session.clock.monotonicMs() - this.#waitingForStandbySince < STANDBY_GRACE_MS)
      return null;
    const objection = `The standby unit ${pendingStandbys.join(', ')} must be updated first.`;
    return { changes: [], objection };
  }

  /**
   * Saves the BIG-IP's configuration, so that the changes of `watch` survive a reboot. It saves at
   * most once a minute, because a save takes seconds and a busy cluster changes constantly.
   */
  private async saveConfig(isShuttingDown: boolean): Promise<readonly Condition[]> {
    const { session, provider } = this;
    const unsavedSince = session.service.unsavedSince.get(provider.name);
    if (unsavedSince === undefined) return [];
    const isDue =
      isShuttingDown || this.session.clock.monotonicMs() - this.#lastSaveAt >= SAVE_INTERVAL_MS;
    if (!isDue) return this.#saveConditions;

    this.#lastSaveAt = this.session.clock.monotonicMs();
    const changes = stepsToChanges(provider.name, [], { begun: unsavedSince, records: [] });
    const task = { changes, objection: null };
    const about = `the saved configuration of ${provider.name}`;
    const { conditions } = await session.executeTask(about, task, isShuttingDown);
    this.#saveConditions = conditions;
    return conditions;
  }
}
