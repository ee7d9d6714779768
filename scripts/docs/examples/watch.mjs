// The log of watch after a node has joined.
import { buildSiteRoute, WORKER_3 } from '../recorded-shop.mjs';
import { watchShop } from '../watched-shop.mjs';

const IN_SYNC = {
  monitors: { '10.244.1.10': 'up', '10.244.2.10': 'up' },
  routes: [buildSiteRoute(1), buildSiteRoute(2)],
};

export function captureExamples() {
  return watchShop(IN_SYNC, async ({ cluster, waitForLine }) => {
    const lines = [await waitForLine(/Connected to bigip-1/), await waitForLine(/In sync/)];

    cluster.addObjects([WORKER_3]);
    lines.push(await waitForLine(/Created the route/), await waitForLine(/In sync/));
    return { 'watch-log': lines.join('\n') };
  });
}
