import { expect, it } from 'vitest';
import { createDiagnoser } from '../../../../src/commands/watch/diagnoser.ts';
import { createWatchPage } from '../../../../src/commands/watch/page.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import { createReading } from '../../../../src/core/model/reading.ts';
import { systemClock } from '../../../../src/system-clock.ts';
import { flannelNode, member, observeCluster, routeTo } from '../doctor/pure/node-cluster.ts';

function renderAfter(...devices: Partial<DeviceState>[]): string {
  const diagnoser = createDiagnoser(String, systemClock);
  const page = createWatchPage(systemClock);
  for (const device of devices) {
    const { site, observed } = observeCluster({
      nodes: [flannelNode(11)],
      device: { routes: [routeTo(11)], ...device },
      observed: { serviceSlices: createReading([]) },
    });
    const diagnosis = diagnoser.diagnose(site, observed);
    diagnoser.remember(diagnosis);
    page.update(diagnosis, []);
  }
  return page.render([], [], false);
}

it('keeps showing a pool of this cluster that has become empty', () => {
  const emptied = { emptyPools: ['/k8s/web'] };
  expect(renderAfter({ members: [member('10.244.11.5')] }, emptied)).toContain('/k8s/web');
  expect(renderAfter(emptied)).not.toContain('/k8s/web');
});

it('does not recommend apply for missing routes that CIS maintains', () => {
  const cis = {
    namespace: 'kube-system',
    name: 'cis',
    version: '2.20.0',
    agent: 'as3',
    tunnel: null,
    makesRoutes: true,
  };
  const { site, observed } = observeCluster({
    nodes: [flannelNode(11)],
    device: { routes: [], members: [member('10.244.11.5', 'down')] },
    observed: { cisDeployments: [cis] },
  });
  const { checks } = createDiagnoser(String, systemClock).diagnose(site, observed);

  const failure = JSON.stringify(checks.find(({ id }) => id === 'bigip-routes'));
  expect(failure).toContain('CIS maintains');
  expect(failure).toContain('kubectl');
});

it('recommends apply for a missing route, but not during a pause', () => {
  const { site, observed } = observeCluster({ nodes: [flannelNode(11)], device: { routes: [] } });
  const listFixCommands = (isPaused: boolean) => {
    const { checks } = createDiagnoser(String, systemClock).diagnose(site, observed, isPaused);
    return checks.flatMap(({ remediation }) => remediation?.commands ?? []);
  };

  expect(listFixCommands(false)).toContain('flannel-bigip apply');
  expect(listFixCommands(true)).toEqual([]);
});

it('advises apply for a stale route, but not during a pause', () => {
  const { site, observed } = observeCluster({
    nodes: [flannelNode(11)],
    device: { routes: [routeTo(11), routeTo(12)] },
  });
  const describeRoutes = (isPaused: boolean) => {
    const { checks } = createDiagnoser(String, systemClock).diagnose(site, observed, isPaused);
    return JSON.stringify(checks.filter(({ id }) => id === 'bigip-routes'));
  };

  expect(describeRoutes(false)).toContain('run `flannel-bigip apply` to delete the routes');
  expect(describeRoutes(true)).not.toContain('flannel-bigip apply');
  expect(describeRoutes(true)).toContain('`watch` is paused');
});
