// These histories have a cluster ID that differs from the site file. Some tests also check what is written, because adding a route to
// another cluster's node violates no invariant.
import { describe, expect, test } from 'vitest';
import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import {
  apply,
  history,
  nodeChangesAddress,
  nodeJoins,
  nodeLeaves,
  pruningWatch,
  watch,
} from './histories/examples/shorthand.ts';
import type { History, SimulationEvent } from './histories/history.ts';

const { formatOutcome, runHistory } = await importSimulation();

const newId = { type: 'store-gets-new-id' } as const;
const otherCluster = { type: 'store-serves-other-cluster' } as const;
const replaceNodes = (count: number) =>
  ({ type: 'nodes-change', change: 'replaced', count, secondsApart: 0 }) as const;

/** Runs a history that must violate no invariant, and lists the writes after the first event of a type. */
async function runAndListWrites(events: History, firstEvent: SimulationEvent) {
  const outcome = await runHistory(events);
  expect(outcome.violation, formatOutcome(events, outcome)).toBeNull();

  const start = outcome.trace.findIndex((line) => line.includes(`* ${firstEvent.type}`));
  return outcome.trace.slice(start).filter((line) => line.includes(' writes '));
}

describe.each(['etcd', 'kubernetes'] as const)('with leases in %s', (leases) => {
  describe('a cluster with one of four subnets, and two others, gets no route', () => {
    const site = {
      leases,
      hasClusterId: true,
      nodeCount: 4,
      members: 'monitored',
      hasUnmonitoredSubnet: true,
      otherCluster: { nodeCount: 1, unknownSubnetCount: 2 },
    } as const;

    test.each([
      ['from apply --yes', history(site, [1, otherCluster], [1, apply])],
      ['from a watch that starts', history(site, [1, otherCluster], [1, pruningWatch])],
      ['from a running watch', history(site, [1, pruningWatch], [3, otherCluster])],
    ])('%s', async (_title, events) => {
      expect(await runAndListWrites(events, otherCluster)).toEqual([]);
    });
  });

  describe('an outdated ID with the same machines', () => {
    const site = {
      leases,
      hasClusterId: true,
      mode: 'vxlan',
      members: 'monitored',
      poolFollowsPods: true,
    } as const;

    describe.each<[string, SimulationEvent]>([
      ['a node that joins', nodeJoins],
      ['a new address', nodeChangesAddress(0)],
      ['a stale route', nodeLeaves(0)],
      ['a new MAC', { type: 'node-reboots', node: 0 }],
      ['a deleted lease of the BIG-IP', { type: 'bigip-leases-are-deleted' }],
      ['the replacement of all nodes', replaceNodes(3)],
    ])('and %s', (_title, event) => {
      const withWatch = (isDryRun: boolean) =>
        history(site, [1, { ...pruningWatch, isDryRun }], [3, newId], [20, event]);

      test('is repaired unattended', async () => {
        const outcome = await runHistory(withWatch(false));
        expect(outcome, outcome.trace.join('\n')).toMatchObject({
          violation: null,
          exemptions: [],
        });
      });

      test('violates an invariant if watch writes nothing', async () => {
        const { violation } = await runHistory(withWatch(true));
        expect(violation?.invariant).toMatch(/^(healing|convergence)$/);
      });
    });
  });

  test('a node that joins does not excuse the routes of a few replaced nodes', async () => {
    const events = history(
      { leases, hasClusterId: true, members: 'monitored', nodeCount: 5 },
      [1, watch],
      [1, newId],
      [1, replaceNodes(2)],
      [1, nodeJoins],
    );

    const outcome = await runHistory(events);
    expect(outcome, outcome.trace.join('\n')).toMatchObject({ violation: null, exemptions: [] });
  });

  test('a rebuilt cluster gets its routes only after the site file accepts the ID', async () => {
    const acceptsId = { type: 'site-file-accepts-id' } as const;
    const events = history(
      { leases, hasClusterId: true, members: 'monitored' },
      [1, replaceNodes(3)],
      [1, newId],
      [20, watch],
      [120, acceptsId],
    );

    const writes = await runAndListWrites(events, newId);
    expect(writes).toHaveLength(3);
    expect(await runAndListWrites(events, acceptsId)).toEqual(writes);
  });
});
