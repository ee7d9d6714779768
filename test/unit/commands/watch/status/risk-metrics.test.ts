import { expect, it } from 'vitest';
import { createDiagnoser } from '../../../../../src/commands/watch/diagnoser.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import { RiskMetrics } from '../../../../../src/commands/watch/status/risk-metrics.ts';
import { systemClock } from '../../../../../src/system-clock.ts';
import { flannelNode, observeCluster, routeTo } from '../../doctor/pure/node-cluster.ts';

const NUMBERS = Array.from({ length: 30 }, (_, index) => index + 11);

it('names at most ten unreachable nodes, and keeps naming the same ones while more are cut off', async () => {
  const { risks } = createWatchMetrics();
  const riskMetrics = new RiskMetrics(risks);
  const publish = async (routedNumbers: readonly number[]) => {
    const { site, observed } = observeCluster({
      nodes: NUMBERS.map((number) => flannelNode(number)),
      device: { routes: routedNumbers.map((number) => routeTo(number)) },
    });
    riskMetrics.publish(createDiagnoser(String, systemClock).diagnose(site, observed));
    const { values } = await risks.isNodeUnreachable.get();
    const [count] = (await risks.unreachableNodeCount.get()).values;
    return { nodes: values.map(({ labels }) => labels.node), count: count?.value };
  };

  const first = await publish(NUMBERS.slice(0, 18));
  expect([first.nodes.length, first.count]).toEqual([10, 12]);
  expect(await publish([])).toEqual({ nodes: first.nodes, count: 30 });
  expect(await publish(NUMBERS)).toEqual({ nodes: [], count: 0 });
});
