import { expect, it } from 'vitest';
import type { DeviceState } from '../../../src/model/bigip/device-state.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { createWatchPage } from '../../../src/watch/page.ts';
import { flannelNode, member, observeCluster, routeTo } from '../doctor/node-cluster.ts';

function renderAfter(...devices: Partial<DeviceState>[]): string {
  const page = createWatchPage(String, systemClock);
  for (const device of devices) {
    const { site, observed } = observeCluster({
      nodes: [flannelNode(11)],
      device: { routes: [routeTo(11)], ...device },
      observed: { serviceSlices: [] },
    });
    page.update(site, observed, []);
  }
  return page.render([], [], false);
}

it('keeps showing a pool of this cluster that has become empty', () => {
  const emptied = { emptyPools: ['/k8s/web'] };
  expect(renderAfter({ members: [member('10.244.11.5')] }, emptied)).toContain('/k8s/web');
  expect(renderAfter(emptied)).not.toContain('/k8s/web');
});
