import type { Advice } from '../../../core/model/advice.ts';
import type { ProviderSet } from '../../../engine/providers.ts';
import { isHealthy, type Observations } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { readNeededCisLogs } from './cis.ts';
import { readNeededIngressPolicies } from './network-policies.ts';

const RECHECK_INTERVAL_MS = 1_000;

interface DiagnosisSteps {
  observe(): Promise<Observations>;
  runChecks(observations: Observations): Diagnosis<Advice>;
  readonly timeLimitMs: number;
  readonly mayReadCisLogs: boolean;
}

/** Observes and checks until no check fails or the time is up. The logs of CIS and the NetworkPolicies are read only for the final result. */
export async function diagnoseUntilHealthy(
  providers: ProviderSet,
  { observe, runChecks, timeLimitMs, mayReadCisLogs }: DiagnosisSteps,
): Promise<Diagnosis<Advice>> {
  const { clock } = providers.runtime;
  const deadline = clock.monotonicMs() + timeLimitMs;
  for (;;) {
    const observations = await observe();
    const diagnosis = runChecks(observations);
    if (isHealthy(diagnosis.checks) || clock.monotonicMs() + RECHECK_INTERVAL_MS > deadline) {
      const cisLogs = mayReadCisLogs ? await readNeededCisLogs(providers, diagnosis) : null;
      const ingressPolicies = await readNeededIngressPolicies(providers, diagnosis);
      if (cisLogs === null && ingressPolicies.state !== 'read') return diagnosis;

      const observed = { ...observations.observed, ingressPolicies };
      return runChecks({ ...observations, observed, ...(cisLogs && { cisLogs }) });
    }
    await clock.sleep(RECHECK_INTERVAL_MS);
  }
}
