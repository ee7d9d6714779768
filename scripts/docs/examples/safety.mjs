// The plans and the log line in the safety rules.
import { excerpt } from '../excerpt.mjs';
import { buildSiteRoute, runInShop } from '../recorded-shop.mjs';
import { watchShop } from '../watched-shop.mjs';

const monitors = { '10.244.1.10': 'up', '10.244.2.10': 'up' };

const WIDER_ROUTE = {
  hasSiteFile: true,
  monitors,
  routes: [{ name: 'pods', network: '10.244.0.0/16', gw: '192.0.2.1' }],
};
const DELETED_NODE = {
  hasSiteFile: true,
  monitors: { ...monitors, '10.244.3.10': 'up' },
  routes: [buildSiteRoute(1), buildSiteRoute(2), buildSiteRoute(3)],
};
const WRONG_CLUSTER = {
  monitors,
  routes: [buildSiteRoute(1, '192.0.2.21'), buildSiteRoute(2, '192.0.2.22')],
};

export async function captureExamples() {
  const widerRoute = await runInShop('apply --yes', 64, WIDER_ROUTE);
  const deletedNode = await runInShop('diff', 0, DELETED_NODE);
  return {
    'apply-wider-route': excerpt(widerRoute, /^ {2}\+ 2 static(\n?.)*/m, /^error: .*/m),
    'diff-deleted-node': excerpt(deletedNode, /^ {2}! warning(\n?.)*/m),
    'watch-wrong-cluster': await watchShop(WRONG_CLUSTER, ({ waitForLine }) =>
      waitForLine(/risk=most-routes-redirected.*waits until the pool members/),
    ),
  };
}
