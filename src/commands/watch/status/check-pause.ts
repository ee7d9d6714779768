/** Limits how much time `watch` spends on the checks of `doctor`, which take seconds with thousands of nodes. */
import type { WatchSession } from '../session.ts';
import {
  MAX_PAUSE_UNTIL_IN_SYNC_MS,
  PAGE_VISIT_TIMEOUT_MS,
  QUIET_PERIOD_MS,
  REEVALUATION_INTERVAL_MS,
} from '../timing.ts';

/** The pause after the checks is their duration times one of these factors, so that they rarely delay the reconcilers. */
const PAUSE_FACTOR = { withVisitor: 20, withoutVisitor: 100 };

/**
 * Waits until the checks may run again. The wait gets shorter if a user opens the status page, or if the writes have finished. It ends
 * with the next read of the pools, on which the alerts depend.
 */
export async function pauseAfterDiagnosis(
  session: WatchSession,
  checkDurationMs: number,
  hasNewPools: () => boolean,
): Promise<void> {
  const { clock } = session;
  const { signal } = session.abortController;
  const startedAt = clock.monotonicMs();
  while (!signal.aborted && !hasNewPools()) {
    const remainingMs = startedAt + getPauseMs(session, checkDurationMs) - clock.monotonicMs();
    if (remainingMs <= 0) return;
    await clock.sleep(Math.min(remainingMs, REEVALUATION_INTERVAL_MS), signal);
  }
}

function getPauseMs(session: WatchSession, checkDurationMs: number): number {
  const { service, clock } = session;
  const { writesInProgress, lastWriteAt } = session.writer;
  const hasVisitor = clock.monotonicMs() - service.lastPageVisitAt < PAGE_VISIT_TIMEOUT_MS;
  const factor = PAUSE_FACTOR[hasVisitor ? 'withVisitor' : 'withoutVisitor'];
  // Without readable pools, the alerts must still follow each poll.
  const maxPauseMs = Math.max(service.intervalMs, PAUSE_FACTOR.withVisitor * checkDurationMs);
  const pauseMs = Math.min(factor * checkDurationMs, maxPauseMs);

  const { hasLoggedInSync, all: conditions } = service.conditions;
  const isQuiet = writesInProgress === 0 && clock.monotonicMs() - lastWriteAt >= QUIET_PERIOD_MS;
  const mayHaveConverged = !hasLoggedInSync && isQuiet && conditions.length === 0;
  return mayHaveConverged ? Math.min(pauseMs, MAX_PAUSE_UNTIL_IN_SYNC_MS) : pauseMs;
}
