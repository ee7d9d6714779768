import type { Advice } from '../../../core/model/advice.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { ProviderSet } from '../../../engine/providers.ts';
import { readUnitsBoundToFlanneld } from '../../../providers/host/bound-units.ts';
import { canPassLater, type Observations } from '../pure/check.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { readNeededCisLogs } from './cis.ts';
import { readNeededIngressPolicies } from './network-policies.ts';

const RECHECK_INTERVAL_MS = 1_000;

interface DiagnosisSteps {
  observe(): Promise<Observations>;
  runChecks(observations: Observations): Diagnosis<Advice>;
  readonly timeLimitMs: number;
  /** The length of the whole wait, if `timeLimitMs` covers only its last part. */
  readonly totalWaitMs?: number | undefined;
  readonly mayReadCisLogs: boolean;
}

/**
 * Observes and checks until no check fails, waiting cannot help, or the time is up. What only the advice needs, such as the logs of CIS, is read for the final
 * result.
 */
export async function diagnoseUntilHealthy(
  providers: ProviderSet,
  { observe, runChecks, timeLimitMs, totalWaitMs = timeLimitMs, mayReadCisLogs }: DiagnosisSteps,
): Promise<Diagnosis<Advice>> {
  const { clock } = providers.runtime;
  const deadline = clock.monotonicMs() + timeLimitMs;
  for (;;) {
    const observations = await observe();
    const diagnosis = runChecks(observations);
    const isFinal = !canPassLater(diagnosis.checks);
    if (isFinal || clock.monotonicMs() + RECHECK_INTERVAL_MS > deadline) {
      const details = await readDetailsForAdvice(
        providers,
        observations,
        diagnosis,
        mayReadCisLogs,
      );
      const waitedMs = isFinal ? 0 : totalWaitMs;
      if (details === null && waitedMs === 0) return diagnosis;
      return runChecks({ ...observations, ...details, waitedMs });
    }
    await clock.sleep(RECHECK_INTERVAL_MS);
  }
}

/** Returns null if the advice needs nothing more. */
async function readDetailsForAdvice(
  providers: ProviderSet,
  observations: Observations,
  diagnosis: Diagnosis<Advice>,
  mayReadCisLogs: boolean,
): Promise<Pick<Observations, 'observed' | 'cisLogs'> | null> {
  const cisLogs = mayReadCisLogs ? await readNeededCisLogs(providers, diagnosis) : null;
  const ingressPolicies = await readNeededIngressPolicies(providers, diagnosis);
  const host = await addNeededBoundUnits(diagnosis);
  if (cisLogs === null && ingressPolicies.state !== 'read' && host === null) return null;

  const observed = { ...observations.observed, ingressPolicies, ...(host && { host }) };
  return { observed, ...(cisLogs && { cisLogs }) };
}

/** Only the fix for the flannel device stops flanneld. Returns null if that fix is not needed, or if systemd cannot be asked. */
async function addNeededBoundUnits({
  checks,
  observed: { host },
}: Diagnosis<Advice>): Promise<ObservedState['host'] | null> {
  const hasDeviceFix = checks.some(({ id, remediation }) => id === 'linux-device' && remediation);
  if (host.state !== 'read' || !hasDeviceFix) return null;

  const unitsBoundToFlanneld = await readUnitsBoundToFlanneld(host.value.flanneldUnit?.name);
  return unitsBoundToFlanneld && { ...host, value: { ...host.value, unitsBoundToFlanneld } };
}
