/**
 * Edits the site file of a site with traffic, gives it to `watch` and `apply`, and follows the packets to the simulated BIG-IPs.
 * `FUZZ_RUNS` multiplies the number of cases, and `FUZZ_SEED` selects other cases.
 */
import { expect } from 'vitest';
import { testInBatches } from '../../../support/batches.ts';
import {
  type History,
  LEASE_STORES,
  type SiteFile,
  type Step,
  sampleHistories,
} from './histories.ts';
import { useRequestTracking } from './pending-io.ts';
import { RunningSite } from './site.ts';
import type { Excuse } from './timeline.ts';

const SEED = Number(process.env['FUZZ_SEED'] || 1);
const { slips, moves } = sampleHistories(SEED, Number(process.env['FUZZ_RUNS'] || 1));
const BATCH_SIZE = 16;

type Result = Awaited<ReturnType<typeof playHistory>>;

const listDevices = ({ entries }: SiteFile) => entries.map(({ device }) => device);

async function playHistory(history: History) {
  const site = await RunningSite.start(history);
  const reachedAfterStep = new Map<Step, number[]>();
  async function perform(step: Step): Promise<void> {
    await site.perform(step);
    reachedAfterStep.set(step, site.listReachedDevices());
  }

  try {
    expect(site.listReachedDevices(), site.timeline.transcript).toEqual(
      listDevices(history.original),
    );
    let wasUndone = false;
    for (const step of history.steps) {
      await perform(step);
      wasUndone ||= site.isMoveUndone();
    }
    if (wasUndone) await perform('apply again');
  } finally {
    await site.stop();
  }
  const { losses, transcript } = site.timeline;
  return { ...history, reachedAfterStep, losses, transcript };
}

function listUnexcusedLosses({ losses }: Result, excuses: readonly Excuse[]): string[] {
  return losses
    .filter(({ excuse }) => excuse === null || !excuses.includes(excuse))
    .map(({ device, step }) => `Device ${device} lost its packets at "${step}" without a risk.`);
}

/** A move must end with traffic. If `watch` reads the device that has moved, traffic must flow before `watch` gets the edited file. */
function listUnfinishedMoves({ reachedAfterStep, access, original, edited }: Result): string[] {
  const steps = [...reachedAfterStep.keys()];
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

/** Ensures that the oracle has seen packets stop with each of these excuses, in both stores. */
function expectExcuses(results: readonly Result[], excuses: Excuse[]): void {
  for (const store of LEASE_STORES) {
    const usedExcuses = results
      .filter((result) => result.store === store)
      .flatMap(({ losses }) => losses.map(({ excuse }) => excuse));
    expect.soft(usedExcuses, store).toEqual(expect.arrayContaining(excuses));
  }
}

/** @param excuses the only excuses that count for these histories */
function testHistories(
  title: string,
  histories: readonly History[],
  excuses: Excuse[],
  listOtherViolations: (result: Result) => string[] = () => [],
): void {
  const checkCoverage = (results: readonly Result[]) => expectExcuses(results, excuses);
  const options = { caseCount: histories.length, batchSize: BATCH_SIZE, checkCoverage };
  testInBatches(title, options, async (caseNumbers) => {
    const results: Result[] = [];
    for (const caseNumber of caseNumbers) {
      const result = await playHistory(histories[caseNumber - 1] as History);
      const { edit, store, access, steps, transcript } = result;
      const heading = `Case ${caseNumber} of seed ${SEED}: ${edit.name}, leases in ${store}, ${access} (${steps.join(', ')})`;
      const violations = [...listUnexcusedLosses(result, excuses), ...listOtherViolations(result)];
      expect.soft(violations, `${heading}\n${transcript}`).toEqual([]);
      results.push(result);
    }
    return results;
  });
}

/** Defines the tests of both properties, for the histories that `isSelected` accepts. */
export function testRunningSite(isSelected: (history: History) => boolean): void {
  useRequestTracking();

  // With `--replace`, the user asks for an interruption, but a slip stops the packets for good.
  testHistories(
    'a slip stops packets only at an apply whose risk the user confirmed',
    slips.filter(isSelected),
    ['risk'],
  );

  testHistories(
    'a real move ends with traffic, in every order of the edit and apply',
    moves.filter(isSelected),
    ['risk', 'replacement', 'undo'],
    listUnfinishedMoves,
  );
}
