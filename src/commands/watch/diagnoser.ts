import type { Advice } from '../../core/model/advice.ts';
import { createReading } from '../../core/model/reading.ts';
import type { ObservedState } from '../../core/model/state.ts';
import type { Site } from '../../core/site/site.ts';
import { listFormerPodNodes } from '../../core/traffic/applications.ts';
import type { PoolMemory } from '../../core/traffic/pools/pool-memory.ts';
import type { Clock } from '../../util/clock.ts';
import { type Diagnosis, diagnose, mapDiagnosisAdvice } from '../doctor/pure/diagnose.ts';
import { arePoolsKnown } from '../doctor/pure/impact.ts';

/** Runs the checks of `doctor` on the state that `watch` has read. The status page and the metrics for the alerts both show the result. */
export interface Diagnoser {
  /** The result is null if the checks are left out, as in the simulation of the safety gate. */
  diagnose(site: Site, observed: ObservedState, isWatchPaused?: boolean): Diagnosis | null;
  /** Keeps what later diagnoses could no longer see: whose an emptied pool is, its Service, and where its pods ran. */
  remember(diagnosis: Diagnosis): void;
}

export function createDiagnoser(formatAdvice: (advice: Advice) => string, clock: Clock) {
  const poolMemories = new Map<string, PoolMemory>();
  return {
    diagnose(site, observed, isWatchPaused = false) {
      const observations = {
        site,
        observed,
        isWatchPaused,
        // `formatAdvice` adds the kubeconfig and the context.
        kubectlTarget: {},
        findings: [],
        pings: new Map(),
        poolMemories: new Map(poolMemories),
        cisDeployments: createReading(observed.cisDeployments ?? []),
        takenAt: clock.now().toISOString(),
        cisVersion: site.kubernetes.cisVersion ?? null,
      };

      // The host checks are omitted, because `watch` does not read the host on which it runs.
      const providerNames = ['etcd', 'nodes', ...site.bigips.map(({ name }) => name)];
      const isSelected = (name: string) => providerNames.includes(name);
      return mapDiagnosisAdvice(diagnose(observations, { isSelected }), formatAdvice);
    },

    remember({ trafficByBigip, applications, observed }) {
      for (const [name, traffic] of trafficByBigip) {
        if (!arePoolsKnown(name, observed)) continue;
        const ownedPools = traffic.pools.filter(({ owner }) => owner === 'ours');
        poolMemories.set(name, {
          rememberedPools: new Set(ownedPools.map(({ path }) => path)),
          formerServices: new Map(
            ownedPools.flatMap(({ path, service }) => (service ? [[path, service.name]] : [])),
          ),
          formerPodNodes: listFormerPodNodes(applications.get(name) ?? [], traffic),
        });
      }
    },
  } satisfies Diagnoser;
}
