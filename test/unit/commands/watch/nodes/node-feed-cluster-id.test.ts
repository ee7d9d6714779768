import { afterAll, expect, it, vi } from 'vitest';
import { ConditionTracker } from '../../../../../src/commands/watch/log.ts';
import { NodeFeed } from '../../../../../src/commands/watch/nodes/node-feed.ts';
import type { WatchedSite, WatchService } from '../../../../../src/commands/watch/service.ts';
import { WatchSession } from '../../../../../src/commands/watch/session.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import { SLICE_READ_PATIENCE_MS } from '../../../../../src/commands/watch/timing.ts';
import { getKnownNodes } from '../../../../../src/core/model/state.ts';
import { NO_PROVIDERS, type ProviderSet } from '../../../../../src/engine/providers.ts';
import { KubernetesProvider } from '../../../../../src/providers/kubernetes/provider.ts';
import { watchNodes } from '../../../../../src/providers/kubernetes/watch-nodes.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { SITE } from '../../../core/traffic/cluster.ts';
import { kubeNode } from '../../doctor/pure/observations.ts';

// Test files share their loaded modules. The mock must reach a module that is already loaded, and must not stay for later files.
vi.hoisted(() => vi.resetModules());
afterAll(() => {
  vi.resetModules();
});

vi.mock(import('../../../../../src/providers/kubernetes/watch-nodes.ts'), async (load) => ({
  ...(await load()),
  watchNodes: vi.fn(),
}));

type Reply = { kubernetesClusterId?: string } | 'silent';

/** Lists one Node for each reply to the request for the ID. Returns the Nodes and IDs that a woken reconciler could have seen. */
async function listObservations(replies: readonly Reply[]): Promise<string[]> {
  const clock = new FakeClock();
  const provider = new KubernetesProvider({} as KubernetesProvider['access']);
  const abortController = new AbortController();
  const watched = {
    site: { ...SITE, clusterId: 'own' },
    access: { ...NO_PROVIDERS, nodes: { provider, role: 'read' } },
  } as unknown as WatchedSite;
  const conditions = new ConditionTracker(vi.fn(), clock, String);
  const service = { runtime: { clock }, conditions, metrics: createWatchMetrics() };
  const session = new WatchSession(
    watched,
    {} as ProviderSet,
    service as unknown as WatchService,
    abortController,
  );

  const remainingLists = [...replies.keys()];
  vi.spyOn(provider, 'client').mockResolvedValue({} as never);
  vi.mocked(watchNodes).mockImplementation(async function* () {
    const index = remainingLists.shift();
    if (index === undefined) abortController.abort();
    else yield { kind: 'all', nodes: [kubeNode(index + 1)] };
  });
  const remainingReplies = [...replies];
  vi.spyOn(provider, 'readClusterId').mockImplementation(async () => {
    const reply = remainingReplies.shift() ?? {};
    if (reply !== 'silent') return reply;
    queueMicrotask(() => clock.advance(SLICE_READ_PATIENCE_MS));
    return new Promise(() => {});
  });

  const observations = new Set<string>();
  const observe = () => {
    const { nodes, kubernetesClusterId = 'no ID' } = session.observed;
    for (const { name } of getKnownNodes(nodes)) observations.add(`${name} ${kubernetesClusterId}`);
  };
  session.onWake(() => queueMicrotask(observe));
  await new NodeFeed(session, provider).run();
  return [...observations];
}

it('publishes each list of the Nodes together with the ID that was read after it', async () => {
  const replies = ['own', 'other', 'own'].map((kubernetesClusterId) => ({ kubernetesClusterId }));
  expect(await listObservations(replies)).toEqual(['node-1 own', 'node-2 other', 'node-3 own']);
});

it.each([
  ['fails', {}],
  ['gets no reply in time', 'silent'],
] as const)('keeps the last known ID if the request %s', async (_, failure) => {
  expect(await listObservations([failure, { kubernetesClusterId: 'other' }, failure])).toEqual([
    'node-1 no ID',
    'node-2 other',
    'node-3 other',
  ]);
});
