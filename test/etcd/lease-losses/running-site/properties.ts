/**
 * Edits the site file of a site with traffic, gives it to `watch` and `apply`, and follows the packets to the simulated BIG-IPs.
 * `FUZZ_RUNS` multiplies the number of cases, and `FUZZ_SEED` selects other cases.
 */
import { expect } from 'vitest';
import { testInBatches } from '../../../support/batches.ts';
import { SPARE_DEVICE } from './edits.ts';
import {
  type History,
  LEASE_STORES,
  type SiteFile,
  type Step,
  sampleHistories,
} from './histories.ts';
import { useRequestTracking } from './pending-io.ts';
import { RunningSite } from './site.ts';

const SEED = Number(process.env['FUZZ_SEED'] || 1);
const { slips, moves } = sampleHistories(SEED, Number(process.env['FUZZ_RUNS'] || 1));
const BATCH_SIZE = 16;

type Result = Awaited<ReturnType<typeof playHistory>>;

const listDevices = ({ entries }: SiteFile) => entries.map(({ device }) => device);

async function playHistory(history: History) {
  const site = await RunningSite.start(history);
  const reachedAfterStep = new Map<Step, number[]>();
  try {
    expect(site.listReachedDevices(), site.timeline.transcript).toEqual(
      listDevices(history.original),
    );
    for (const step of history.steps) {
      await site.perform(step);
      reachedAfterStep.set(step, site.listReachedDevices());
    }
  } finally {
    await site.stop();
  }
  const { losses, transcript } = site.timeline;
  return { ...history, reachedAfterStep, losses, transcript };
}

function listUnnamedLosses({ losses }: Result): string[] {
  return losses
    .filter(({ wasNamed }) => !wasNamed)
    .map(({ device, step }) => `Device ${device} lost its packets unannounced at "${step}".`);
}

/** No user reads a warning of `watch` in time, so a warning is not enough if the devices show that the file is wrong. */
function listAvoidableLosses({ losses, reachedAfterStep, access, edit }: Result): string[] {
  if (access !== 'full access' || edit.matchesDevices) return [];
  const hasSuccessorTakenOver = (step: Step) => reachedAfterStep.get(step)?.includes(SPARE_DEVICE);
  return losses
    .filter(({ step }) => step !== 'apply' && !hasSuccessorTakenOver(step))
    .map(({ device }) => `watch cut off device ${device}, although it could read the devices.`);
}

/** A move must end with traffic. If `watch` reads the device that has moved, traffic must flow before `watch` gets the edited file. */
function listUnfinishedMoves({
  reachedAfterStep,
  steps,
  access,
  original,
  edited,
}: Result): string[] {
  const readDevices = access === 'full access' ? listDevices(original) : [];
  return steps.flatMap((step) =>
    listDevices(edited)
      .filter(
        (device) => step === steps.at(-1) || (step === 'apply' && readDevices.includes(device)),
      )
      .filter((device) => !reachedAfterStep.get(step)?.includes(device))
      .map((device) => `Device ${device} has no traffic after "${step}".`),
  );
}

/** Ensures that the oracle has seen packets stop at each of these steps, in both stores. */
function expectLosses(results: readonly Result[], steps: Step[]): void {
  for (const store of LEASE_STORES) {
    const stepsWithLoss = results
      .filter((result) => result.store === store)
      .flatMap(({ losses }) => losses.map(({ step }) => step));
    expect.soft(stepsWithLoss, store).toEqual(expect.arrayContaining(steps));
  }
}

function testHistories(
  title: string,
  histories: readonly History[],
  { checks, stepsWithLoss }: { checks: ((result: Result) => string[])[]; stepsWithLoss: Step[] },
): void {
  const checkCoverage = (results: readonly Result[]) => expectLosses(results, stepsWithLoss);
  const options = { caseCount: histories.length, batchSize: BATCH_SIZE, checkCoverage };
  testInBatches(title, options, async (caseNumbers) => {
    const results: Result[] = [];
    for (const caseNumber of caseNumbers) {
      const result = await playHistory(histories[caseNumber - 1] as History);
      const { edit, store, access, steps, transcript } = result;
      const heading = `Case ${caseNumber} of seed ${SEED}: ${edit.name}, leases in ${store}, ${access} (${steps.join(', ')})`;
      const violations = checks.flatMap((check) => check(result));
      expect.soft(violations, `${heading}\n${transcript}`).toEqual([]);
      results.push(result);
    }
    return results;
  });
}

/** Defines the tests of both properties, for the histories that `isSelected` accepts. */
export function testRunningSite(isSelected: (history: History) => boolean): void {
  useRequestTracking();

  testHistories('a slip stops packets only after the loss was named', slips.filter(isSelected), {
    checks: [listUnnamedLosses, listAvoidableLosses],
    stepsWithLoss: ['reload', 'restart', 'apply'],
  });

  testHistories(
    'a real move ends with traffic, in every order of the edit and apply',
    moves.filter(isSelected),
    {
      checks: [listUnnamedLosses, listAvoidableLosses, listUnfinishedMoves],
      stepsWithLoss: ['apply'],
    },
  );
}
