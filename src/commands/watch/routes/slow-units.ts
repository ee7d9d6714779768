// The units of an HA group are planned and written together, but a slow or silent unit must not hold up the routes of its peer. The
// group therefore stops waiting for such a unit, which then catches up on its own. Meanwhile, its peer treats it as unreachable.

import { CliError } from '../../../core/model/errors.ts';
import type { WriteResult } from '../../../core/model/state.ts';
import { mayHaveUnreadStandby } from '../../../core/plan/bigip/ha-pair.ts';
import { DeviceError } from '../../../providers/bigip/errors.ts';
import type { WatchSession } from '../session.ts';
import { SLOW_BIGIP_PATIENCE_MS } from '../timing.ts';
import type { RoutedUnit } from './routed-unit.ts';

export type SlowUnitsContext = Pick<
  WatchSession,
  'clock' | 'hasEnded' | 'observed' | 'onWake' | 'service' | 'updateObserved' | 'waitForRead'
>;

/** Ends the round of an HA group, so that it can be repeated without the slow units. */
export class SlowUnitsError extends Error {
  readonly units: readonly RoutedUnit[];

  constructor(units: readonly RoutedUnit[]) {
    super('A unit of the HA group is slow.');
    this.units = units;
  }
}

/** Limits how long the units of a group wait for each other in one round. */
export class PeerPatience {
  readonly session: SlowUnitsContext;
  #remainingMs = SLOW_BIGIP_PATIENCE_MS;
  #hasRunInGroup = false;

  constructor(session: SlowUnitsContext) {
    this.session = session;
  }

  /** At startup, one unit has already waited for the first read of the other. */
  startRound(units: readonly RoutedUnit[]): void {
    const firstReadTimes = units.map(({ poller }) => poller.firstPollAt);
    const lagMs = Math.max(...firstReadTimes) - Math.min(...firstReadTimes);
    const hasWaited = !this.#hasRunInGroup && lagMs < SLOW_BIGIP_PATIENCE_MS;
    this.#remainingMs = SLOW_BIGIP_PATIENCE_MS - (hasWaited ? lagMs : 0);
    this.#hasRunInGroup ||= units.length > 1;
  }

  /**
   * Runs an operation on all units at once. Only the time after the fastest has finished counts, so two slow units stay together.
   *
   * @throws SlowUnitsError if the time is up before all units have finished. Their operations continue.
   */
  async runOnAll(
    units: readonly RoutedUnit[],
    operation: (unit: RoutedUnit) => Promise<unknown>,
  ): Promise<void> {
    const { session } = this;
    const slowUnits = new Set(units);
    const operations = units.map((unit) => operation(unit).then(() => slowUnits.delete(unit)));
    const allOperations = Promise.all(operations);
    await session.waitForRead(Promise.race([allOperations, ...operations]));
    if (slowUnits.size === 0) return;

    const waitStartedAt = session.clock.monotonicMs();
    await session.waitForRead(allOperations, Math.max(this.#remainingMs, 0));
    this.#remainingMs -= session.clock.monotonicMs() - waitStartedAt;
    if (slowUnits.size > 0 && !session.hasEnded) throw new SlowUnitsError([...slowUnits]);
  }
}

/** Lists the units on which a write has timed out. Their peer has then waited long enough. */
export function listUnitsWithTimedOutWrite(
  units: readonly RoutedUnit[],
  results: readonly WriteResult[],
): RoutedUnit[] {
  const isTimeout = (error: unknown) => error instanceof DeviceError && error.kind === 'timeout';
  const timedOut = results.filter(({ error }) => isTimeout(error) || isTimeout(error?.cause));
  return units.filter(({ name }) => timedOut.some(({ change }) => change.place === name));
}

/** At startup, an active unit waits for the first read of its standby peer. If that takes too long, the peer counts as unreachable until it ends. */
export function limitWaitForFirstReads(session: SlowUnitsContext): void {
  const isAnyUnitWaiting = () =>
    session.observed.bigips.keys().some((name) => mayHaveUnreadStandby(name, session.observed));
  let cancelTimer: (() => void) | undefined;
  session.onWake(() => {
    if (session.hasEnded || !isAnyUnitWaiting()) {
      cancelTimer?.();
      cancelTimer = undefined;
      return;
    }
    cancelTimer ??= session.clock.startTimer(SLOW_BIGIP_PATIENCE_MS, () =>
      markPendingBigipsAsFailed(session),
    );
  });
}

function markPendingBigipsAsFailed(session: SlowUnitsContext): void {
  const bigips = new Map(session.observed.bigips);
  for (const [name, { state }] of bigips) {
    if (state !== 'pending') continue;
    const why = new CliError(`The first read of ${name} has not finished yet.`);
    bigips.set(name, { state: 'failed', at: name, why });
    logSlowUnit(session, name);
  }
  session.updateObserved({ bigips });
}

export function logSlowUnit({ service }: SlowUnitsContext, name: string): void {
  const message = `Not waiting for ${name}, which responds slowly or not at all`;
  const reason = `Its HA peer is written without it, and ${name} gets its changes when it responds.`;
  service.conditions.log('warn', message, { source: name, reason });
}
