import { expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { testInBatches } from '../support/batches.ts';
import type { SetupDiagnosis } from './doctor/diagnose-setup.ts';
import type { Setup } from './doctor/setups.ts';

const { diagnoseSetup, generateSetup } = await importSimulation();

const SEED_COUNT = Number(process.env['DOCTOR_SEEDS'] ?? 50);

/**
 * `untestable` is the one kind of working setup in which `doctor` may fail: a router forwards the packets, and neither a monitor
 * nor a ping can show that. Such a setup looks the same as one whose router drops them.
 */
type Truth = 'lost' | 'reachable' | 'untestable';

function classify({ site, mayPing }: Setup, { lostPods, dependsOnRouter }: SetupDiagnosis): Truth {
  if (lostPods.length > 0) return 'lost';
  const hasProbes = mayPing || site.members === 'monitored';
  return dependsOnRouter && !hasProbes ? 'untestable' : 'reachable';
}

interface Sample {
  readonly truth: Truth;
  readonly setup: Setup;
}

testInBatches(
  'doctor fails if a unit loses a pod, and not if every unit reaches every pod',
  { caseCount: SEED_COUNT, batchSize: 2, checkCoverage },
  async (seeds) => {
    const samples: Sample[] = [];
    for (const seed of seeds) {
      const setup: Setup = generateSetup(seed);
      const diagnosis: SetupDiagnosis = await diagnoseSetup(setup);
      const truth = classify(setup, diagnosis);
      samples.push({ truth, setup });

      for (const { argv, exitCode, output } of diagnosis.runs) {
        const report = `Seed ${seed}: ${JSON.stringify(setup)}\nLost pods: [${diagnosis.lostPods}]\n$ ${argv.join(' ')}\n${output}`;
        // A failure to read a system would satisfy the first half of the property without any diagnosis.
        expect.soft(/First failure: \w+-reachable/.test(output), report).toBe(false);
        if (truth !== 'untestable') expect.soft(exitCode, report).toBe(truth === 'lost' ? 2 : 0);
        if (truth !== 'lost') expect.soft(output.includes('Traffic is lost'), report).toBe(false);
      }
    }
    return samples;
  },
);

function checkCoverage(samples: readonly Sample[]): void {
  for (const truth of ['lost', 'reachable']) {
    const setups = samples.filter((sample) => sample.truth === truth).map(({ setup }) => setup);
    expect(setups.filter(({ site }) => site.members !== 'none').length, truth).toBeGreaterThan(
      SEED_COUNT / 4,
    );
    const features = setups.flatMap(({ site, hasCisRoutes, mayPing }) => [
      site.mode,
      site.units,
      site.members,
      hasCisRoutes ? 'cis' : site.start,
      site.widerRoute,
      mayPing ? 'pings' : 'no pings',
    ]);
    expect(features, truth).toEqual(
      expect.arrayContaining([
        ...['static-routes', 'vxlan', 'standalone', 'pair', 'monitored', 'unmonitored'],
        ...['applied', 'manual', 'cis', 'default', 'working', 'bgp', 'pings', 'no pings'],
      ]),
    );
  }
}

const APPLIED_SITE: Setup['site'] = {
  leases: 'etcd',
  mode: 'vxlan',
  units: 'standalone',
  nodeCount: 2,
  members: 'monitored',
  widerRoute: 'none',
  start: 'applied',
  hasNeighbour: false,
};

test.each([
  [{ leases: 'etcd' }, 0, 'its MAC was not compared'],
  [{ leases: 'kubernetes' }, 0, 'its MAC was not compared'],
  [
    { mode: 'static-routes', start: 'empty', members: 'unmonitored', widerRoute: 'bgp' },
    2,
    'It may reach them through BGP, but no health monitor or ping has tested that',
  ],
] as const)(
  'with a read-only role, doctor says what it could not test in %j',
  async (options, expectedCode, text) => {
    const site = { ...APPLIED_SITE, ...options };
    const { runs }: SetupDiagnosis = await diagnoseSetup({
      site,
      hasCisRoutes: false,
      mayPing: false,
      events: [],
    });
    for (const { exitCode, output } of runs) {
      expect(output).toContain(text);
      expect(exitCode, output).toBe(expectedCode);
    }
  },
);
