import { expect, it, vi } from 'vitest';
import { Ledger } from '../../../../../src/commands/watch/ledger/ledger.ts';
import { NodeFeed } from '../../../../../src/commands/watch/nodes/node-feed.ts';
import type { WatchSession } from '../../../../../src/commands/watch/session.ts';
import { getKnownNodes, type ObservedState } from '../../../../../src/core/model/state.ts';
import type { KubernetesProvider } from '../../../../../src/providers/kubernetes/provider.ts';
import type { NodeWatchEvent } from '../../../../../src/providers/kubernetes/watch-nodes.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { buildSite } from '../../../snapshots.ts';
import { kubeNode } from '../../doctor/pure/observations.ts';

const join = (number: number): NodeWatchEvent => ({ kind: 'changed', node: kubeNode(number) });
const leave = (number: number): NodeWatchEvent => ({ kind: 'gone', name: `node-${number}` });

/** Delivers a list with node-1, and then the events at once. Returns the names of the Nodes in each update. */
function listUpdates(events: readonly NodeWatchEvent[]): string[] {
  const updates: string[] = [];
  const clock = new FakeClock();
  const session = {
    clock,
    ledger: new Ledger(buildSite(), clock),
    recordConnectionStatus: vi.fn(),
    updateObserved: ({ nodes }: ObservedState) =>
      updates.push(
        getKnownNodes(nodes)
          .map(({ name }) => name)
          .join(),
      ),
  } as unknown as WatchSession;
  const feed = new NodeFeed(session, { at: 'cluster' } as KubernetesProvider);
  feed.handleEvents([{ kind: 'all', nodes: [kubeNode(1)] }, ...events]);
  return updates;
}

it('publishes a burst of events as one update', () => {
  expect(listUpdates([join(2), join(3), leave(1)])).toEqual(['node-1', 'node-2,node-3']);
});

it('publishes a Node that joins and leaves within a burst', () => {
  expect(listUpdates([join(2), leave(2)])).toEqual(['node-1', 'node-1,node-2', 'node-1']);
});

it.each([
  { nodeCount: 1, ageMs: 1_000, listCount: 0 },
  { nodeCount: 1, ageMs: 3_000, listCount: 1 },
  { nodeCount: 2_000, ageMs: 3_000, listCount: 0 },
  { nodeCount: 2_000, ageMs: 5_000, listCount: 1 },
])(
  'lists $nodeCount Nodes $listCount times before a write that follows an event after $ageMs ms',
  async ({ nodeCount, ageMs, listCount }) => {
    const clock = new FakeClock();
    const site = buildSite();
    const session = {
      clock,
      watched: { site },
      ledger: new Ledger(site, clock),
      recordConnectionStatus: vi.fn(),
      updateObserved: vi.fn(),
      waitForRead: <T>(read: Promise<T>) => read,
    } as unknown as WatchSession;
    const nodes = Array.from({ length: nodeCount }, (_, index) => ({
      ...kubeNode(1),
      name: `node-${index}`,
    }));
    const read = vi.fn(async () => nodes);
    const feed = new NodeFeed(session, { at: 'cluster', read } as unknown as KubernetesProvider);

    feed.handleEvents([{ kind: 'all', nodes }]);
    await clock.advance(ageMs);

    expect(await feed.isCurrent(new Set(['10.244.200.0/24']))).toBe(true);
    expect(read).toHaveBeenCalledTimes(listCount);
  },
);
