import type { ActiveCondition, RestoredObjects } from '../../core/model/watch-status.ts';
import type { Clock } from '../../util/clock.ts';
import { CIS_CHECKS, POOL_CHECKS } from '../doctor/pure/check.ts';
import type { Diagnosis } from '../doctor/pure/diagnose.ts';
import {
  type ProblemStartTimes,
  updateProblemStartTimes,
} from '../doctor/pure/problem-start-times.ts';
import { isWatchedSiteInSync, type PoolRead, renderWatchPage } from './output/watch-page.ts';

/** The HTML status page of `watch`. */
export interface WatchPage {
  /**
   * Shows another diagnosis. Call it with each one, so that the page can show when a problem began.
   *
   * @returns whether every reconciled system was read and is in sync
   */
  update(
    diagnosis: Diagnosis | null,
    conditions: readonly ActiveCondition[],
    poolReads?: readonly PoolRead[],
  ): boolean;
  /** Releases the diagnosis that is shown, so that it does not occupy memory while the next one is computed. Call `update` afterwards. */
  releaseDiagnosis(): void;
  /** Returns the page as HTML. `restored` lists the latest writes, newest first. */
  render(
    conditions: readonly ActiveCondition[],
    restored: readonly RestoredObjects[],
    autoReload: boolean,
  ): string;
}

export function createWatchPage(clock: Clock): WatchPage {
  let diagnosis: Diagnosis | null = null;
  let startTimes: ProblemStartTimes = new Map();
  let poolReads: readonly PoolRead[] = [];
  return {
    update(latestDiagnosis, conditions, latestPoolReads = []) {
      poolReads = latestPoolReads;
      diagnosis = latestDiagnosis;
      if (diagnosis === null) return false;

      const { checks } = diagnosis;
      startTimes = updateProblemStartTimes(startTimes, checks, clock.now());

      // Some warnings must not prevent "In sync": those about pools and CIS are not about the site's objects, and those about Azure's route table and
      // denied requests are permanent.
      const syncChecks = checks.filter(
        ({ id, status, rule }) =>
          status !== 'warn' ||
          !(
            POOL_CHECKS.includes(id) ||
            CIS_CHECKS.includes(id) ||
            id === 'nodes-cis' ||
            rule === 'azure-route-table' ||
            rule === 'read-denied'
          ),
      );
      const syncDiagnosis = { ...diagnosis, checks: syncChecks };
      return isWatchedSiteInSync({ diagnosis: syncDiagnosis, since: startTimes, conditions });
    },
    releaseDiagnosis() {
      diagnosis = null;
    },
    render: (conditions, restored, autoReload) =>
      renderWatchPage({
        diagnosis,
        since: startTimes,
        conditions,
        poolReads,
        restored,
        autoReload,
        now: clock.now(),
      }),
  };
}
