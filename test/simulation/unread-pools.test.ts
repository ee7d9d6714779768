import { describe, expect, it } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import { history, nodeJoins, rejectRequests, watch } from './histories/examples/shorthand.ts';
import type { History, RequestFailure } from './histories/history.ts';

const { formatOutcome, runHistory } = await importSimulation();

const WRITE = /watch writes route/;
const UNCHECKED = /Could not check the pools/;
const NEVER = Number.POSITIVE_INFINITY;

/** Runs a history. The returned function gives the seconds from the last event to the next line of the trace that matches. */
async function run(events: History) {
  const outcome = await runHistory(events);
  expect(outcome.violation, formatOutcome(events, outcome)).toBeNull();

  const lastType = events.steps.at(-1)?.event.type;
  const lines = outcome.trace.slice(
    outcome.trace.findLastIndex((line) => line.includes(`* ${lastType}`)),
  );
  return (pattern: RegExp) => {
    const match = lines.find((line) => pattern.test(line));
    return match ? Number.parseFloat(match) - Number.parseFloat(lines[0] ?? '') : NEVER;
  };
}

const MONITORED = { members: 'monitored', poolSelection: 'default-pool' } as const;
const UNROUTED = { ...MONITORED, start: 'empty' } as const;
const BGP = { ...UNROUTED, widerRoute: 'unlisted-bgp' } as const;
const reload = { type: 'site-file-changes' } as const;
const slowPools = (seconds: number) =>
  ({ type: 'pool-list-is-slow', unit: 0, latencyMs: seconds * 1_000, seconds: 200 }) as const;
/** The requests fail for 45 seconds. */
const failPools = (failure: RequestFailure) => ({
  ...rejectRequests('pools'),
  failure,
  count: 500,
});

describe('subnets without a route at startup', () => {
  it.each([
    ['standalone', 10],
    ['pair', 28],
  ] as const)('stay on BGP on a %s site whose pool list takes %i s', async (units, seconds) => {
    const secondsUntil = await run(history({ ...BGP, units }, [1, slowPools(seconds)], [0, watch]));
    expect(secondsUntil(WRITE)).toBe(NEVER);
  });

  it('stay on BGP if the pools are denied for the first 20 s', async () => {
    const secondsUntil = await run(history(BGP, [1, failPools('rejected')], [25, watch]));
    expect(secondsUntil(WRITE)).toBe(NEVER);
  });

  it('stay on BGP if a brief outage interrupts a slow pool list', async () => {
    const outage = { type: 'unit-is-away', unit: 0, seconds: 12 } as const;
    const secondsUntil = await run(history(BGP, [1, slowPools(10)], [0, watch], [9, outage]));
    expect(secondsUntil(WRITE)).toBe(NEVER);
  });

  it('leave BGP only with a warning if the pools stay unreadable', async () => {
    const secondsUntil = await run(history(BGP, [1, failPools('busy')], [0, watch]));
    expect(secondsUntil(WRITE)).toBeGreaterThan(27);
    expect(secondsUntil(UNCHECKED)).toBeLessThan(31);
  });

  it('get their routes as soon as a slow read shows no other path', async () => {
    const secondsUntil = await run(history(UNROUTED, [1, slowPools(10)], [0, watch]));
    expect(secondsUntil(WRITE)).toBeLessThan(11);
    expect(secondsUntil(UNCHECKED)).toBe(NEVER);
  });

  it.each(['rejected', 'busy', 'hang'] as const)(
    'get their routes after 30 s, with a warning, if the pool list fails (%s)',
    async (failure) => {
      const secondsUntil = await run(history(UNROUTED, [1, failPools(failure)], [0, watch]));
      expect(secondsUntil(WRITE)).toBeGreaterThan(27);
      expect(secondsUntil(UNCHECKED)).toBeLessThan(31);
    },
  );
});

it('a node that joins unnoticed stays on BGP like the others, although the pool list is slow', async () => {
  const outage = { type: 'store-fails', seconds: 30 } as const;
  const secondsUntil = await run(
    history(BGP, [1, slowPools(20)], [0, watch], [3, outage], [3, nodeJoins]),
  );
  expect(secondsUntil(WRITE)).toBe(NEVER);
});

describe('a reload of the site file', () => {
  it('keeps a known risk while the pools are unreadable', async () => {
    const secondsUntil = await run(
      history(BGP, [1, watch], [25, failPools('rejected')], [1, reload]),
    );
    expect(secondsUntil(WRITE)).toBe(NEVER);
  });

  it('lets the risk end when the members go down, although the pool list is slow', async () => {
    const podsStop = { type: 'pods-restart', seconds: 90 } as const;
    const secondsUntil = await run(
      history(BGP, [1, watch], [25, slowPools(10)], [1, reload], [20, podsStop]),
    );
    expect(secondsUntil(WRITE)).toBeLessThan(46);
  });
});

describe.each(['rejected', 'busy', 'hang'] as const)(
  'while the pool list fails (%s)',
  (failure) => {
    const DEFAULT_ROUTE = { ...MONITORED, widerRoute: 'default' } as const;
    const foreignServer = { kind: 'virtual-machine', subnetIndex: 3, isMonitored: true } as const;
    const WARNING = /Waiting for the pools|Withholding routes|Could not check the pools/;
    const fault = failPools(failure);
    const joinDuringFault = (site: Parameters<typeof history>[0]) =>
      run(history(site, [1, watch], [58, fault], [7, nodeJoins]));

    it.each(['kubernetes', 'etcd'] as const)(
      'a node that joins in %s behind the default route gets its route, with a warning',
      async (leases) => {
        // The node joins after the last successful read has stopped counting as recent.
        const secondsUntil = await run(
          history({ ...DEFAULT_ROUTE, leases }, [1, watch], [58, fault], [20, nodeJoins]),
        );
        expect(secondsUntil(WARNING)).toBeLessThan(4);
        expect(secondsUntil(WRITE)).toBeLessThan(10);
        expect(secondsUntil(UNCHECKED)).toBeLessThan(10);
      },
    );

    it('a node that joins just after the first failing poll gets its route', async () => {
      const secondsUntil = await joinDuringFault(DEFAULT_ROUTE);
      expect(secondsUntil(WRITE)).toBeLessThan(10);
    });

    it('a redirection waits for the pools, and does not hold up a new node', async () => {
      const replacement = { type: 'node-is-replaced', node: 0 } as const;
      const secondsUntil = await run(
        history(DEFAULT_ROUTE, [1, watch], [58, fault], [4, replacement], [3, nodeJoins]),
      );
      expect(secondsUntil(/watch writes route.*10\.244\.13\.0/)).toBeLessThan(10);
      expect(secondsUntil(/watch writes route.*10\.244\.10\.0/)).toBeGreaterThan(37);
    });

    it.each(['summary', 'bgp'] as const)(
      'a new node behind a %s route waits',
      async (widerRoute) => {
        const secondsUntil = await joinDuringFault({ ...MONITORED, widerRoute });
        expect(secondsUntil(WARNING)).toBeLessThan(3);
        expect(secondsUntil(WRITE)).toBeGreaterThan(37);
      },
    );

    it('a new subnet that had a member at the last read gets no route', async () => {
      const secondsUntil = await joinDuringFault({ ...DEFAULT_ROUTE, foreignServer });
      expect(secondsUntil(WRITE)).toBe(NEVER);
    });

    it('a new subnet takes no traffic from a virtual machine if the pools were never read', async () => {
      const secondsUntil = await run(
        history({ ...DEFAULT_ROUTE, foreignServer }, [1, fault], [0, watch], [7, nodeJoins]),
      );
      expect(secondsUntil(WARNING)).toBeLessThan(3);
      expect(secondsUntil(WRITE)).toBe(NEVER);
    });

    it('a subnet that only a list has shown waits', async () => {
      const outage = { type: 'store-fails', seconds: 4 } as const;
      const secondsUntil = await run(
        history(
          { ...DEFAULT_ROUTE, leases: 'etcd' },
          [1, watch],
          [58, fault],
          [4, outage],
          [3, nodeJoins],
        ),
      );
      expect(secondsUntil(WRITE)).toBeGreaterThan(37);
    });
  },
);
