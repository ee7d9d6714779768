/** The test of `doctor` on random setups. ../doctor.test.ts runs the first seeds, and test/release/random-setups.test.ts all of them. */
import { expect } from 'vitest';
import { type BatchOptions, testInBatches } from '../../support/batches.ts';
import type * as Simulation from '../explore.ts';
import type { SetupDiagnosis } from './diagnose-setup.ts';
import type { Setup } from './setups.ts';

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

export interface Sample {
  readonly truth: Truth;
  readonly setup: Setup;
}

async function checkSetup(
  { diagnoseSetup, generateSetup }: typeof Simulation,
  seed: number,
): Promise<Sample> {
  const setup = await generateSetup(seed);
  const diagnosis = await diagnoseSetup(setup);
  const truth = classify(setup, diagnosis);

  for (const { argv, exitCode, output } of diagnosis.runs) {
    const report = `Seed ${seed}: ${JSON.stringify(setup)}\nLost pods: [${diagnosis.lostPods}]\n$ ${argv.join(' ')}\n${output}`;
    // A failure to read a system would satisfy the first half of the property without any diagnosis.
    expect.soft(/First failure: \w+-reachable/.test(output), report).toBe(false);
    // An inband monitor and unanswered pings look the same whether or not the default route leads to the pods.
    const admitsDoubt =
      setup.site.hasInbandMonitor &&
      setup.site.widerRoute === 'default' &&
      output.includes('or the routes to the pods are missing') &&
      output.includes('Traffic is not verified');
    if (truth !== 'untestable' && !(truth === 'lost' && admitsDoubt))
      expect.soft(exitCode, report).toBe(truth === 'lost' ? 2 : 0);
    if (truth !== 'lost') expect.soft(output.includes('Traffic is lost'), report).toBe(false);
    const { hasClients, members } = setup.site;
    if (hasClients && members === 'unmonitored' && diagnosis.doesActiveUnitLosePods)
      expect.soft(output, report).toContain('Traffic is lost');
  }
  return { truth, setup };
}

export function testRandomSetups(
  simulation: typeof Simulation,
  options: Omit<BatchOptions<Sample>, 'batchSize'>,
): void {
  testInBatches(
    'doctor fails if a unit loses a pod, and not if every unit reaches every pod',
    { ...options, batchSize: 2 },
    async (seeds) => {
      const samples: Sample[] = [];
      for (const seed of seeds) samples.push(await checkSetup(simulation, seed));
      return samples;
    },
  );
}
