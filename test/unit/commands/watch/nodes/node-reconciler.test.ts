import { expect, it, vi } from 'vitest';
import { Ledger } from '../../../../../src/commands/watch/ledger/ledger.ts';
import { ConditionTracker } from '../../../../../src/commands/watch/log.ts';
import { NodeFeed } from '../../../../../src/commands/watch/nodes/node-feed.ts';
import { NodeReconciler } from '../../../../../src/commands/watch/nodes/node-reconciler.ts';
import { ClusterActivity } from '../../../../../src/commands/watch/postponement.ts';
import type { WatchSession } from '../../../../../src/commands/watch/session.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import type { ReconcileTask } from '../../../../../src/commands/watch/writer.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import type { KubernetesProvider } from '../../../../../src/providers/kubernetes/provider.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { WATCH_STATE } from '../../../../support/readings.ts';
import { buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const NUMBERS = Array.from({ length: 250 }, (_, index) => index + 1);
const buildBareNode = (n: number) => kubeNode(n, { annotations: {} });
const readLeases = (numbers: readonly number[]) =>
  read({
    keys: buildSnapshot({ leases: numbers.map((n) => node(n)) }),
    other: null,
    ttls: new Map(),
    otherTtls: new Map(),
    networks: [],
  });

/** Starts a large cluster without annotations. `writesByPlan` receives the number of changes in each plan. */
function start() {
  const clock = new FakeClock();
  const site = buildSite({ bigips: [] });
  const metrics = createWatchMetrics();
  const writesByPlan: number[] = [];
  const runTask = async (_label: string, { changes }: ReconcileTask) => {
    writesByPlan.push(changes.length);
    return { written: changes.map((change) => ({ change, status: 'done' })), conditions: [] };
  };
  const session = {
    clock,
    metrics,
    watched: { site },
    ledger: new Ledger(site, clock),
    service: { metrics, conditions: new ConditionTracker(vi.fn(), clock, String) },
    observed: {
      etcd: readLeases(NUMBERS),
      nodes: NOT_READ,
      host: NOT_READ,
      bigips: new Map(),
      ...NO_OPTIONAL_READINGS,
      ...WATCH_STATE,
    },
    writer: { runTask },
    lastLeaseChangeAt: 0,
    activity: new ClusterActivity(clock),
    updateObserved: vi.fn(),
  } as unknown as WatchSession;
  session.activity.recordChange(session.observed);

  const nodes = new Map<string, KubeNode>(NUMBERS.map((n) => [`node-${n}`, buildBareNode(n)]));
  const feed = new NodeFeed(session, { name: 'nodes', at: 'cluster' } as KubernetesProvider);
  feed.nodes = nodes;
  return { clock, session, nodes, writesByPlan, reconciler: new NodeReconciler(session, feed, []) };
}

it('plans again after its own writes only when a large cluster is quiet', async () => {
  const { clock, nodes, reconciler, writesByPlan } = start();
  await reconciler.runRound();
  for (const [name, annotated] of nodes) nodes.set(name, { ...annotated, resourceVersion: '2' });
  await reconciler.runRound();
  expect(writesByPlan).toEqual([250]);

  await clock.advance(reconciler.getTimeUntilNextRoundMs());
  await reconciler.runRound();
  expect(writesByPlan).toEqual([250, 0]);
});

it('at once restores annotations that were removed during the write to another Node', async () => {
  const { nodes, reconciler, writesByPlan } = start();
  await reconciler.runRound();

  nodes.set('node-1', buildBareNode(1));
  const round = reconciler.runRound();
  nodes.set('node-2', buildBareNode(2));
  await round;
  await reconciler.runRound();

  expect(writesByPlan).toEqual([250, 1, 1]);
});

it('at once copies a lease that appeared during the writes', async () => {
  const { session, nodes, reconciler, writesByPlan } = start();
  nodes.set('node-251', buildBareNode(251));

  const round = reconciler.runRound();
  session.observed = { ...session.observed, etcd: readLeases([...NUMBERS, 251]) };
  await round;
  await reconciler.runRound();

  expect(writesByPlan).toEqual([250, 1]);
});

it('plans at once after a full list, even if the list shows no change', async () => {
  const { session, reconciler, writesByPlan } = start();
  await reconciler.runRound();
  session.ledger.origins.recordNodes({ kind: 'all', nodes: [] }, new Map());
  await reconciler.runRound();

  expect(writesByPlan).toEqual([250, 0]);
});
