/** Limits how much time `watch` spends on the checks of `doctor`, which take seconds with thousands of nodes. */
import { QUIET_PERIOD_MS } from '../postponement.ts';
import type { WatchSession } from '../session.ts';

/** The pause after the checks is their duration times one of these factors, so that they rarely delay the reconcilers. */
const PAUSE_FACTOR = { withVisitor: 20, withoutVisitor: 100 };

/** The status page counts as being viewed for this long after its last request. */
const PAGE_VISIT_TIMEOUT_MS = 600_000;

/** `watch` logs "In sync" only after the checks have run. If the site may have just converged, they wait at most this long. */
const MAX_PAUSE_UNTIL_IN_SYNC_MS = 5_000;

const REEVALUATION_INTERVAL_MS = 250;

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
