import { expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import type { SetupDiagnosis } from './doctor/diagnose-setup.ts';
import { testRandomSetups } from './doctor/random-setups.ts';
import type { Setup } from './doctor/setups.ts';

const simulation = await importSimulation();
const { diagnoseSetup } = simulation;

testRandomSetups(simulation, { caseCount: Number(process.env['DOCTOR_SEEDS'] ?? 10) });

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
