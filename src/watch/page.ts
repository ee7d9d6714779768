import { type Diagnosis, diagnose } from '../doctor/diagnose.ts';
import { type ProblemStartTimes, updateProblemStartTimes } from '../doctor/problem-start-times.ts';
import { isWatchedSiteInSync, renderWatchPage } from '../output/doctor/html/watch-page.ts';
import type { Clock } from '../util/clock.ts';
import type { WatchPage } from './watch.ts';

/**
 * Creates the status page of `watch`, which shows the checks of `doctor` for the state that `watch` has read.
 *
 * @param formatCommand expands arguments to a flannel-bigip command line for suggested fixes
 */
export function createWatchPage(formatCommand: (args: string) => string, clock: Clock): WatchPage {
  let diagnosis: Diagnosis | null = null;
  let startTimes: ProblemStartTimes = new Map();
  return {
    update(site, observed, conditions) {
      const observations = {
        site,
        observed,
        findings: [],
        pings: new Map(),
        cisCalls: [],
        takenAt: clock.now().toISOString(),
        cisVersion: site.kubernetes.cisVersion ?? null,
      };

      // The host checks are omitted, because `watch` does not read the host on which it runs.
      const providerNames = ['etcd', 'nodes', ...site.bigips.map(({ name }) => name)];
      diagnosis = diagnose(observations, formatCommand, {
        isSelected: (name) => providerNames.includes(name),
      });
      const { checks } = diagnosis;
      startTimes = updateProblemStartTimes(startTimes, checks, clock.now());

      // These two warnings must not prevent "In sync": pool members differ from their Service's pods during every rollout, and the reminder
      // about Azure's route table is permanent.
      const syncChecks = checks.filter(
        ({ id, rule }) => id !== 'bigip-pool-members' && rule !== 'azure-route-table',
      );
      const syncDiagnosis = { ...diagnosis, checks: syncChecks };
      return isWatchedSiteInSync({ diagnosis: syncDiagnosis, since: startTimes, conditions });
    },
    render: (conditions, restored, autoReload) =>
      renderWatchPage({
        diagnosis,
        since: startTimes,
        conditions,
        restored,
        autoReload,
        now: clock.now(),
      }),
  };
}
