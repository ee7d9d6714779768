// After a change of the observed state, `watch` runs the checks of `doctor` again. One diagnosis feeds the status page, the log of outages
// and the metrics, so that an alert cannot disagree with the page.

import { setImmediate as nextEventLoopTurn } from 'node:timers/promises';
import type { ObservedState } from '../../core/model/state.ts';
import type { Steps } from '../../util/steps.ts';
import { withFullStop } from '../../util/wording.ts';
import { listSkippedTargets } from '../doctor/pure/skipped-targets.ts';
import type { Diagnoser } from './diagnoser.ts';
import type { WatchPage } from './page.ts';
import { addPoolReadings, type PoolMonitor } from './pools/pool-monitor.ts';
import { Postponement } from './postponement.ts';
import type { WatchSession } from './session.ts';
import { pauseAfterDiagnosis } from './status/check-pause.ts';
import { RiskMetrics } from './status/risk-metrics.ts';
import { MIN_RESULT_LIFETIME_MS } from './timing.ts';

const FAILURE_KEY = 'page';

export class DiagnosisLoop {
  readonly #postponement: Postponement;
  readonly #riskMetrics: RiskMetrics;
  /** The monotonic time since which every diagnosis has failed. Null if the latest diagnosis succeeded. */
  #failingSince: number | null = null;

  constructor(
    readonly session: WatchSession,
    readonly diagnoser: Diagnoser,
    readonly page: WatchPage,
    readonly poolMonitor: PoolMonitor,
  ) {
    this.#postponement = new Postponement(session);
    this.#riskMetrics = new RiskMetrics(session.metrics.risks);
  }

  /** Runs until the session ends. */
  run(): Promise<void> {
    return this.session.repeat(() => this.runRound());
  }

  /** @returns false if a write was in progress or the diagnosis failed, so that the round must be repeated soon */
  private async runRound(): Promise<boolean> {
    const { session, poolMonitor } = this;
    // The same event also wakes the reconcilers. Yield once, so that they can report their problems first.
    await nextEventLoopTurn();
    await this.#postponement.waitForTurn();

    const { leaseVersion } = session;
    const { readCount } = poolMonitor;
    const run = this.#postponement.runInterruptibly(this.attemptDiagnosis());
    session.service.lastDiagnosisEnded = run;
    const { result: isInSync, durationMs } = await run;

    // A watch event often shows a write before the write is logged. "In sync" must be logged after that record.
    const isIdle = session.writer.writesInProgress === 0;
    const isOutdated = session.leaseVersion !== leaseVersion;
    if (isIdle && !(isInSync && isOutdated)) {
      session.service.conditions.reportSyncStatus(
        isInSync && !poolMonitor.mayHaveOutage,
        listSkippedTargets(session.watched.site, session.observed),
      );
    }

    await pauseAfterDiagnosis(session, durationMs, () => poolMonitor.readCount > readCount);
    return isIdle && this.#failingSince === null;
  }

  /**
   * An error in the checks is a bug, but it must stop neither the reconcilers nor later diagnoses.
   *
   * @returns whether the status page has no problem to show
   */
  private *attemptDiagnosis(): Steps<boolean> {
    try {
      const isInSync = yield* this.diagnoseAndPublish();
      this.#failingSince = null;
      this.session.service.conditions.update(FAILURE_KEY, []);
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

  /** @returns whether the status page has no problem to show */
  private *diagnoseAndPublish(): Steps<boolean> {
    const { session, diagnoser, page, poolMonitor } = this;
    const { site } = session.watched;
    const { readings } = poolMonitor;
    const currentState = addPoolReadings(session.getStateForDisplay(), readings);
    // An alert must keep firing while etcd or the API server is unreachable too.
    const stateWithLastLeases = restoreLastLeases(currentState, session.observed);

    // A request for the page waits for this diagnosis, so it finds none only after the checks have thrown an error.
    page.releaseDiagnosis();
    const isPaused = session.service.pause.check();
    const diagnosis = yield* diagnoser.diagnose(site, currentState, isPaused);
    const diagnosisForAlerts = stateWithLastLeases
      ? yield* diagnoser.diagnose(site, stateWithLastLeases)
      : diagnosis;
    if (diagnosisForAlerts) {
      diagnoser.remember(diagnosisForAlerts);
      poolMonitor.evaluate(diagnosisForAlerts, readings);
      this.#riskMetrics.publish(diagnosisForAlerts);
    }

    const conditions = session.service.conditions.all.filter(({ about }) => about !== FAILURE_KEY);
    return page.update(diagnosis, conditions);
  }
}

/** Replaces the failed reads of etcd and of the Nodes with their last results. Returns null if there is nothing to replace. */
function restoreLastLeases(current: ObservedState, last: ObservedState): ObservedState | null {
  const etcd = last.etcd.state === 'read' ? last.etcd : current.etcd;
  const nodes = last.nodes.state === 'read' ? last.nodes : current.nodes;
  return etcd === current.etcd && nodes === current.nodes ? null : { ...current, etcd, nodes };
}
