// After a change of the observed state, `watch` runs the checks of `doctor` again. One diagnosis feeds the status page, the log of outages
// and the metrics, so that an alert cannot disagree with the page.

import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import type { ObservedState } from '../../core/model/state.ts';
import { withFullStop } from '../../util/wording.ts';
import type { Diagnosis } from '../doctor/pure/diagnose.ts';
import { listSkippedTargets } from '../doctor/pure/skipped-targets.ts';
import type { Diagnoser } from './diagnoser.ts';
import type { WatchPage } from './page.ts';
import { addPoolReadings, type PoolMonitor } from './pools/pool-monitor.ts';
import { Postponement } from './postponement.ts';
import type { WatchSession } from './session.ts';
import { describeForeignTunnels } from './status/foreign-tunnel-conditions.ts';
import { RiskMetrics } from './status/risk-metrics.ts';
import { UnreachableNodeLog } from './status/unreachable-log.ts';
import { MIN_RESULT_LIFETIME_MS } from './timing.ts';

type DiagnosisContext = Pick<
  WatchSession,
  | 'activity'
  | 'clock'
  | 'connectionErrors'
  | 'getStateForDisplay'
  | 'metrics'
  | 'observed'
  | 'repeat'
  | 'service'
  | 'watched'
  | 'writer'
>;

const FAILURE_KEY = 'page';

export class DiagnosisLoop {
  readonly session: DiagnosisContext;
  readonly diagnoser: Diagnoser;
  readonly page: WatchPage;
  readonly poolMonitor: PoolMonitor;
  readonly #postponement: Postponement;
  readonly #riskMetrics: RiskMetrics;
  readonly #unreachableLog: UnreachableNodeLog;
  /** The diagnosis that the page shows. Null before the first one, and if the checks have thrown an error. */
  #latest: { readonly inputs: readonly unknown[]; readonly diagnosis: Diagnosis | null } | null =
    null;
  /** The monotonic time since which every diagnosis has failed. Null if the latest diagnosis succeeded. */
  #failingSince: number | null = null;

  constructor(
    session: DiagnosisContext,
    diagnoser: Diagnoser,
    page: WatchPage,
    poolMonitor: PoolMonitor,
  ) {
    this.session = session;
    this.diagnoser = diagnoser;
    this.page = page;
    this.poolMonitor = poolMonitor;
    this.#postponement = new Postponement(session.activity);
    this.#riskMetrics = new RiskMetrics(session.metrics.risks);
    this.#unreachableLog = new UnreachableNodeLog(session.service.conditions, session.clock);
  }

  /** Runs until the session ends. */
  run(): Promise<void> {
    return this.session.repeat(
      () => this.runRound(),
      () => this.getTimeUntilNextRoundMs(),
    );
  }

  /** @returns false if a write was in progress, so that the round must be repeated soon */
  private async runRound(): Promise<boolean> {
    const { session, poolMonitor } = this;
    // The same event also wakes the reconcilers. Yield once, so that they can report their problems first.
    await nextEventLoopTurn();
    if (!this.isDiagnosisCurrent() && this.#postponement.mustWait()) return true;
    this.#postponement.recordRun();
    const isInSync = this.attemptUpdate();
    this.#unreachableLog.update(this.#riskMetrics.namedNodes);

    // A watch event often shows a write before the write is logged. "In sync" must be logged after that record.
    const isIdle = session.writer.writesInProgress === 0;
    if (isIdle) {
      session.service.conditions.reportSyncStatus(
        isInSync && !poolMonitor.mayHaveOutage,
        listSkippedTargets(session.watched.site, session.observed),
      );
    }
    return isIdle;
  }

  /** While a diagnosis is postponed, the log waits for it too, because the nodes may have become reachable. */
  private getTimeUntilNextRoundMs(): number {
    const { remainingMs } = this.#postponement;
    return Number.isFinite(remainingMs) ? remainingMs : this.#unreachableLog.remainingMs;
  }

  /** Most rounds follow a poll that has found nothing new. Their inputs are then the same objects as before. */
  private isDiagnosisCurrent(): boolean {
    const inputs = this.listInputs();
    const diagnosedInputs = this.#latest?.inputs ?? [];
    return (
      inputs.length === diagnosedInputs.length &&
      inputs.every((input, index) => input === diagnosedInputs[index])
    );
  }

  private listInputs(): readonly unknown[] {
    const { observed, connectionErrors, service } = this.session;
    return [
      observed,
      connectionErrors,
      service.pause.check(),
      ...this.poolMonitor.readings.values(),
    ];
  }

  /**
   * An error in the checks is a bug, but it must stop neither the reconcilers nor later diagnoses.
   *
   * @returns whether the status page has no problem to show
   */
  private attemptUpdate(): boolean {
    const { conditions } = this.session.service;
    try {
      if (!this.isDiagnosisCurrent()) this.diagnoseAndPublish();
      const otherConditions = conditions.all.filter(({ about }) => about !== FAILURE_KEY);
      const poolReads = [...this.poolMonitor.readings].map(([bigip, { readAt }]) => ({
        bigip,
        readAt,
      }));
      const isInSync = this.page.update(
        this.#latest?.diagnosis ?? null,
        otherConditions,
        poolReads,
      );
      this.#failingSince = null;
      conditions.update(FAILURE_KEY, []);
      return isInSync;
    } catch (error) {
      this.reportFailure(error);
      return false;
    }
  }

  private reportFailure(error: unknown): void {
    const { clock, service } = this.session;
    service.conditions.update(FAILURE_KEY, [
      {
        about: FAILURE_KEY,
        message: 'Failed to update the status page and the metrics about traffic',
        reason: withFullStop(`${error}`),
        fix: 'Report this as a bug in flannel-bigip. watch keeps reconciling, and repeats the checks.',
      },
    ]);

    // A brief failure must not interrupt a firing alert, but old results must not look current.
    const now = clock.monotonicMs();
    this.#failingSince ??= now;
    if (now - this.#failingSince >= MIN_RESULT_LIFETIME_MS) this.#riskMetrics.reset();
  }

  private diagnoseAndPublish(): void {
    const { session, diagnoser, page, poolMonitor } = this;
    const { site } = session.watched;
    const inputs = this.listInputs();
    const currentState = addPoolReadings(session.getStateForDisplay(), poolMonitor.readings);
    // An alert must keep firing while etcd or the API server is unreachable too.
    const stateWithLastLeases = restoreLastLeases(currentState, session.observed);

    // Release the previous diagnosis first, because a large one takes much memory.
    this.#latest = null;
    page.releaseDiagnosis();
    const isPaused = session.service.pause.check();
    const diagnosis = diagnoser.diagnose(site, currentState, isPaused);
    const diagnosisForAlerts = stateWithLastLeases
      ? diagnoser.diagnose(site, stateWithLastLeases)
      : diagnosis;
    if (diagnosisForAlerts) {
      diagnoser.remember(diagnosisForAlerts);
      poolMonitor.evaluate(diagnosisForAlerts);
      this.#riskMetrics.publish(diagnosisForAlerts);
      const hasReadPools = (name: string) => poolMonitor.readings.has(name);
      const conflicts = describeForeignTunnels(diagnosisForAlerts, hasReadPools);
      session.service.conditions.update('foreign tunnels', conflicts);
    }
    this.#latest = { inputs, diagnosis };
  }
}

/** Replaces the failed reads of etcd and of the Nodes with their last results. Returns null if there is nothing to replace. */
function restoreLastLeases(current: ObservedState, last: ObservedState): ObservedState | null {
  const etcd = last.etcd.state === 'read' ? last.etcd : current.etcd;
  const nodes = last.nodes.state === 'read' ? last.nodes : current.nodes;
  return etcd === current.etcd && nodes === current.nodes ? null : { ...current, etcd, nodes };
}
