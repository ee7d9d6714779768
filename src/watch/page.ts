import { POOL_CHECKS } from '../doctor/check.ts';
import { type Diagnosis, diagnose } from '../doctor/diagnose.ts';
import { arePoolsKnown } from '../doctor/impact.ts';
import { type ProblemStartTimes, updateProblemStartTimes } from '../doctor/problem-start-times.ts';
import { isWatchedSiteInSync, renderWatchPage } from '../output/doctor/html/watch-page.ts';
import type { Clock } from '../util/clock.ts';
import { collectOwnedPools } from './pools/pool-status.ts';
import type { WatchPage } from './watch.ts';

/**
 * Creates the status page of `watch`, which shows the checks of `doctor` for the state that `watch` has read.
 *
 * @param formatCommand expands arguments to a flannel-bigip command line for suggested fixes
 */
export function createWatchPage(formatCommand: (args: string) => string, clock: Clock): WatchPage {
  let diagnosis: Diagnosis | null = null;
  let startTimes: ProblemStartTimes = new Map();
  const rememberedPools = new Map<string, ReadonlySet<string>>();
  return {
    update(site, observed, conditions) {
      const observations = {
        site,
        observed,
        findings: [],
        pings: new Map(),
        rememberedPools: new Map(rememberedPools),
        cisCalls: [],
        takenAt: clock.now().toISOString(),
        cisVersion: site.kubernetes.cisVersion ?? null,
      };

      // The host checks are omitted, because `watch` does not read the host on which it runs.
      const providerNames = ['etcd', 'nodes', ...site.bigips.map(({ name }) => name)];
      diagnosis = diagnose(observations, formatCommand, {
        isSelected: (name) => providerNames.includes(name),
      });
      for (const [name, traffic] of diagnosis.trafficByBigip) {
        if (arePoolsKnown(name, observed)) rememberedPools.set(name, collectOwnedPools(traffic));
      }

      const { checks } = diagnosis;
      startTimes = updateProblemStartTimes(startTimes, checks, clock.now());

      // Some warnings must not prevent "In sync": those about pools describe the applications, and those about Azure's route table and
      // denied requests are permanent.
      const syncChecks = checks.filter(
        ({ id, status, rule }) =>
          status !== 'warn' ||
          !(POOL_CHECKS.includes(id) || rule === 'azure-route-table' || rule === 'read-denied'),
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
