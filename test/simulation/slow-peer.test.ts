import { describe, expect, it } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import {
  history,
  nodeChangesAddress,
  nodeJoins,
  rejectRequests,
  slowUnit,
  watch,
} from './histories/examples/shorthand.ts';
import type { History } from './histories/history.ts';

const { formatOutcome, runHistory } = await importSimulation();

/** Returns the seconds from the last event of a history to the next write of a route on each unit. */
async function timeWrites(events: History) {
  const outcome = await runHistory(events);
  expect(outcome.violation, formatOutcome(events, outcome)).toBeNull();

  const lastType = events.steps.at(-1)?.event.type;
  const start = outcome.trace.findIndex((line) => line.includes(`* ${lastType}`));
  const lines = outcome.trace.slice(start);
  const timeWriteOn = (role: string) => {
    const write = lines.find((line) => /watch writes route/.test(line) && line.includes(role));
    return Number.parseFloat(write ?? '') - Number.parseFloat(lines[0] ?? '');
  };
  return { active: timeWriteOn('(active)'), standby: timeWriteOn('(standby)') };
}

const PAIR = { units: 'pair', members: 'monitored' } as const;

describe.each([600, 3_000])('a standby unit that takes %i ms for each request', (latencyMs) => {
  const slowStandby = { ...slowUnit, unit: 1, latencyMs, seconds: 400 };

  it.each([
    ['a route at the start', history(PAIR, [1, nodeJoins], [1, slowStandby], [1, watch])],
    // The poll of the standby unit is in progress at the second of these times.
    ...[10, 62].flatMap((delay): [string, History][] => [
      [
        `a new route after ${delay} s`,
        history(PAIR, [1, watch], [1, slowStandby], [delay, nodeJoins]),
      ],
      [
        `an update after ${delay} s`,
        history(PAIR, [1, watch], [1, slowStandby], [delay, nodeChangesAddress(0)]),
      ],
    ]),
  ])(
    'delays %s on its peer by at most 10 s, and gets it too while it is slow',
    async (_, events) => {
      const { active, standby } = await timeWrites(events);
      expect(active).toBeLessThanOrEqual(10);
      expect(standby).toBeLessThan(200);
    },
  );
});

it('a standby unit that does not respond at the start delays its peer by at most 10 s', async () => {
  const silence = {
    type: 'requests-fail',
    unit: 1,
    requests: 'any',
    failure: 'hang',
    count: 3,
  } as const;
  const { active } = await timeWrites(history(PAIR, [1, nodeJoins], [1, silence], [1, watch]));
  expect(active).toBeLessThanOrEqual(10);
});

it('a slow standby unit gets a route first once its members no longer withhold it', async () => {
  const { active, standby } = await timeWrites(
    history(
      { ...PAIR, widerRoute: 'unlisted-bgp', start: 'empty' },
      [1, { type: 'pool-list-is-slow', unit: 1, latencyMs: 10_000, seconds: 25 }],
      [0, watch],
      [0, { type: 'pods-restart', seconds: 90 }],
    ),
  );
  expect(active).toBeGreaterThan(standby);
});

it('retries of a failing write wait for a slow standby unit only once', async () => {
  const foreignServer = { kind: 'virtual-machine', subnetIndex: 3, isMonitored: true } as const;
  const writesFail = { ...rejectRequests('writes'), count: 500 };
  const events = history(
    { ...PAIR, poolSelection: 'default-pool', widerRoute: 'default', foreignServer },
    [1, watch],
    [5, { type: 'pool-list-is-slow', unit: 1, latencyMs: 12_000, seconds: 900 }],
    [5, nodeJoins],
    [60, { type: 'route-is-edited', unit: 0, subnet: 0, edit: 'deleted' }],
    [30, writesFail],
    [40, writesFail],
  );
  const outcome = await runHistory(events);
  const report = formatOutcome(events, outcome);

  expect(outcome.violation, report).toBeNull();
  const firstFailure = outcome.trace.findIndex((line) => /Failed to .*bigip-1/.test(line));
  expect(firstFailure, report).toBeGreaterThan(0);
  const laterWaits = outcome.trace.slice(firstFailure).filter((line) => /Not waiting/.test(line));
  expect(laterWaits, report).toHaveLength(1);
});

it('two equally slow units are still written in order', async () => {
  const slow = { ...slowUnit, latencyMs: 3_000, seconds: 400 };
  const { active, standby } = await timeWrites(
    history(PAIR, [1, watch], [1, slow], [0, { ...slow, unit: 1 }], [10, nodeChangesAddress(0)]),
  );
  expect(standby).toBeGreaterThan(10);
  expect(active).toBeGreaterThan(standby);
});

it.each([
  ['standalone', 'active'],
  ['pair', 'standby'],
] as const)(
  "on a %s site, at most four round trips precede the write of a node's new address",
  async (units, firstRole) => {
    const oneSecond = { ...slowUnit, latencyMs: 1_000 };
    const seconds = await timeWrites(
      history(
        { units, members: 'monitored', poolSelection: 'default-pool' },
        [1, watch],
        [1, oneSecond],
        [0, { ...oneSecond, unit: 1 }],
        [10, nodeChangesAddress(0)],
      ),
    );
    // The write itself arrives after half a round trip.
    const roundTrips = Math.floor(seconds[firstRole]);
    expect(roundTrips).toBeLessThanOrEqual(4);
  },
);
