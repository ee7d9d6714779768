import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { diagnoseUntilHealthy } from '../../../../src/commands/doctor/probes/recheck.ts';
import { diagnose } from '../../../../src/commands/doctor/pure/diagnose.ts';
import { NO_PROVIDERS, withProviders } from '../../../../src/engine/providers.ts';
import { createTestRuntime } from '../../../support/cli/in-process.ts';
import { FastForwardClock } from '../../../support/fast-forward-clock.ts';
import { device, diagnoseSite, NOT_READ, read } from './pure/observations.ts';

it.each([
  ['a run without a wait', { timeLimitMs: 0 }, [], 0],
  ['a wait that ends with a failure', { timeLimitMs: 3_000 }, [], 3_000],
  ['the last part of a wait', { timeLimitMs: 3_000, totalWaitMs: 60_000 }, [], 60_000],
  ['a wait that ends at once', { timeLimitMs: 60_000 }, device().fdb, 0],
])('the checks learn how long %s has lasted', async (_, limits, fdb, expectedMs) => {
  const members = fdb.length === 0 ? [] : device().members;
  const { site, findings, observed, pings, takenAt, cisVersion, cisDeployments } = diagnoseSite({
    host: NOT_READ,
    bigip: read(device({ fdb, members })),
    ...(fdb.length === 0 && { pings: { answers: {} } }),
  });
  const observations = { site, findings, observed, pings, takenAt, cisVersion, cisDeployments };
  const steps = { observe: async () => observations, runChecks: diagnose, mayReadCisLogs: false };
  const runtime = createTestRuntime({
    cwd: '/',
    env: {},
    stdin: new PassThrough(),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
    clock: new FastForwardClock(),
  });

  const { waitedMs = 0 } = await withProviders(NO_PROVIDERS, runtime, (providers) =>
    diagnoseUntilHealthy(providers, { ...steps, ...limits }),
  );
  expect(waitedMs).toBe(expectedMs);
});
