/** These histories assert more than the invariants: how soon `watch` recovers, and what it must leave undone. */
import { describe, expect, it } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import {
  apply,
  editRoute,
  history,
  nodeChangesAddress,
  nodeIsDeleted,
  nodeJoins,
  nodeLeaves,
  nodeReturns,
  pruningWatch,
  watch,
} from './histories/examples/shorthand.ts';
import type { SimulationEvent } from './histories/history.ts';

const { formatOutcome, runHistory } = await importSimulation();

type TimedEvent = [seconds: number, event: SimulationEvent];

const MONITORED = { members: 'monitored' } as const;
const ROUTE_WRITE = /watch writes route/;
const ROUTE_DELETION = /watch writes route.* -> none/;

async function simulate(...args: Parameters<typeof history>) {
  const events = history(...args);
  const outcome = await runHistory(events);
  const report = formatOutcome(events, outcome);
  expect(outcome.violation, report).toBeNull();

  const listLines = (pattern: RegExp) => outcome.trace.filter((line) => pattern.test(line));
  const getLastTime = (pattern: RegExp) => Number.parseFloat(listLines(pattern).at(-1) ?? '');
  return { exemptions: outcome.exemptions, report, listLines, getLastTime };
}

describe.each(['standalone', 'pair'] as const)('a REST service that restarts (%s)', (units) => {
  it.each([
    [20, 5, nodeJoins],
    [20, 50, nodeJoins],
    [20, 58, nodeChangesAddress(0)],
    [45, 30, nodeJoins],
    [90, 5, nodeJoins],
    [90, 40, nodeChangesAddress(0)],
  ])(
    'for %i s, after %i s, gets its route within 15 s of its return',
    async (seconds, delay, change) => {
      const restart = { type: 'rest-service-restarts', unit: 1, seconds } as const;
      const { getLastTime, report } = await simulate(
        { ...MONITORED, units },
        [1, watch],
        [delay, restart],
        [1, change],
      );
      const delaySeconds =
        getLastTime(ROUTE_WRITE) - getLastTime(/rest-service-restarts/) - seconds;
      expect(delaySeconds, report).toBeGreaterThan(0);
      expect(delaySeconds, report).toBeLessThanOrEqual(15);
    },
  );
});

it('a BIG-IP that refused connections gets its route within six seconds of its return', async () => {
  const outage = { type: 'unit-is-away', unit: 0, seconds: 20 } as const;
  const { getLastTime } = await simulate(MONITORED, [1, watch], [3, outage], [1, nodeJoins]);
  const delaySeconds = getLastTime(ROUTE_WRITE) - getLastTime(/unit-is-away/) - outage.seconds;
  expect(delaySeconds).toBeGreaterThan(0);
  expect(delaySeconds).toBeLessThan(6);
});

describe('a refused login', () => {
  const refuseLogins = (seconds: number) =>
    ({ type: 'logins-are-refused', unit: 0, seconds }) as const;

  it('is retried after a minute, between two polls', async () => {
    const { getLastTime } = await simulate(
      MONITORED,
      [1, watch],
      [20, refuseLogins(8)],
      [1, nodeJoins],
    );
    const delaySeconds = getLastTime(ROUTE_WRITE) - getLastTime(/node-joins/);
    expect(delaySeconds).toBeGreaterThan(60);
    expect(delaySeconds).toBeLessThan(65);
  });

  it.each<[string, TimedEvent[]]>([
    [
      'the retry is refused too',
      [
        [1, watch],
        [20, refuseLogins(90)],
      ],
    ],
    [
      'it has never worked',
      [
        [1, refuseLogins(8)],
        [1, watch],
      ],
    ],
  ])('is not retried within minutes if %s', async (_, steps) => {
    const { listLines, exemptions } = await simulate(MONITORED, ...steps, [1, nodeJoins]);
    expect(listLines(ROUTE_WRITE)).toEqual([]);
    expect(exemptions).toContain('convergence/wrong-password');
  });
});

describe.each([
  { mode: 'static-routes', units: 'pair', routeDomain: 2 },
  { mode: 'static-routes', leases: 'calico' },
  { mode: 'vxlan', leases: 'etcd' },
] as const)('pruning with %j', (options) => {
  const site = { ...MONITORED, ...options, nodeCount: 7, poolFollowsPods: true };
  const unitCount = 'units' in options ? 2 : 1;
  const shrink = { type: 'nodes-change', change: 'removed', count: 4, secondsApart: 0 } as const;
  const repeatThrice = (...steps: TimedEvent[]) => [...steps, ...steps, ...steps];

  it('follows a cluster that shrinks from seven nodes to three', async () => {
    const { listLines, report } = await simulate(site, [1, pruningWatch], [5, shrink]);
    expect(listLines(ROUTE_DELETION), report).toHaveLength(4 * unitCount);
    expect(listLines(/watch writes fdb.* -> none/)).toHaveLength(site.mode === 'vxlan' ? 4 : 0);
  });

  it('keeps the routes if only a list shows that most nodes are gone', async () => {
    const { listLines } = await simulate(site, [1, shrink], [5, pruningWatch]);
    expect(listLines(ROUTE_DELETION)).toEqual([]);
  });

  it('keeps the routes if most Nodes are deleted while their pods restart', async () => {
    const { listLines } = await simulate(
      { ...site, poolFollowsPods: false },
      [1, pruningWatch],
      [5, { type: 'pods-restart', seconds: 90 }],
      ...[0, 1, 2, 3].map((node): TimedEvent => [1, nodeIsDeleted(node)]),
    );
    expect(listLines(ROUTE_DELETION)).toEqual([]);
  });

  it('treats each return of a pruned node as a join', async () => {
    const cycles = repeatThrice([5, nodeLeaves(0)], [40, nodeReturns(0)]);
    const { listLines } = await simulate(site, [1, pruningWatch], ...cycles);
    expect(listLines(ROUTE_DELETION)).toHaveLength(3 * unitCount);
    expect(listLines(/Another client/)).toEqual([]);
  });

  it('blames no other client if apply deleted the stale route', async () => {
    const cycles = repeatThrice([5, nodeLeaves(0)], [20, apply], [20, nodeReturns(0)]);
    const { listLines } = await simulate(site, [1, watch], ...cycles);
    expect(listLines(ROUTE_WRITE)).toHaveLength(3 * unitCount);
    expect(listLines(/Another client/)).toEqual([]);
  });

  it('still reports another client that keeps deleting a route', async () => {
    const deletions = repeatThrice([70, editRoute(0, 'deleted')]);
    const { exemptions } = await simulate(site, [1, pruningWatch], ...deletions);
    expect(exemptions).toContain('readiness/another-client');
  });
});
