/**
 * Edits the site file of a site with traffic, gives it to `watch` and `apply`, and follows the packets to the simulated BIG-IPs.
 * `FUZZ_RUNS` multiplies the number of cases, and `FUZZ_SEED` selects other cases.
 */
import { expect } from 'vitest';
import { testInBatches } from '../../../support/batches.ts';
import { MOVES } from './edits.ts';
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
const { slips, moves } = await sampleHistories(SEED, Number(process.env['FUZZ_RUNS'] || 1));
const BATCH_SIZE = 8;

type Result = Awaited<ReturnType<typeof playHistory>>;

const listDevices = ({ entries }: SiteFile) => entries.map(({ device }) => device);

/** The state of the site after a step. */
interface StepResult {
  readonly step: Step;
  readonly reachedDevices: readonly number[];
  /** The devices of the user's latest file. */
  readonly wantedDevices: readonly number[];
  /** The devices of the files for which `diff` exits with 0. It runs only for moves, in a site with an account. */
  readonly devicesInSync: readonly number[];
}

async function performStep(site: RunningSite, step: Step): Promise<StepResult> {
  await site.perform(step);
  const { edit, access, original } = site.history;
  const isCompared = MOVES.includes(edit) && access !== 'no management';

  const devicesInSync: number[] = [];
  for (const file of isCompared ? new Set([original, site.latestFile]) : []) {
    if (await site.isInSyncWith(file)) devicesInSync.push(...listDevices(file));
  }
  const wantedDevices = listDevices(site.latestFile);
  return { step, reachedDevices: site.listReachedDevices(), wantedDevices, devicesInSync };
}

async function playHistory(history: History) {
  const site = await RunningSite.start(history);
  const stepResults: StepResult[] = [];
  try {
    expect(site.listReachedDevices(), site.timeline.transcript).toEqual(
      listDevices(history.original),
    );
    for (const step of history.steps) stepResults.push(await performStep(site, step));
  } finally {
    await site.stop();
  }
  const { losses, transcript } = site.timeline;
  return { ...history, stepResults, losses, transcript };
}

function listUnexcusedLosses({ losses }: Result, excuses: readonly Excuse[]): string[] {
  return losses
    .filter(({ excuse }) => excuse === null || !excuses.includes(excuse))
    .map(({ device, step }) => `Device ${device} lost its packets at "${step}" without a risk.`);
}

/** Traffic must flow after each `apply` and rollback, whichever file `watch` has, and at the end. */
function listUnfinishedMoves({ stepResults }: Result): string[] {
  return stepResults
    .filter(
      (result) => result === stepResults.at(-1) || ['apply', 'roll back'].includes(result.step),
    )
    .flatMap(({ step, wantedDevices, reachedDevices }) =>
      wantedDevices
        .filter((device) => !reachedDevices.includes(device))
        .map((device) => `Device ${device} has no traffic after "${step}".`),
    );
}

function listFalseSuccesses({ stepResults }: Result): string[] {
  return stepResults.flatMap(({ step, devicesInSync, reachedDevices }) =>
    devicesInSync
      .filter((device) => !reachedDevices.includes(device))
      .map((device) => `diff exits with 0 after "${step}", but device ${device} has no traffic.`),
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
    'a real move ends with traffic, and diff passes only with traffic',
    moves.filter(isSelected),
    ['risk', 'replacement'],
    (result) => [...listUnfinishedMoves(result), ...listFalseSuccesses(result)],
  );
}
