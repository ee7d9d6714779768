// Captures docs/pictures/status-page.png with Chromium, after a node has joined. The picture shows times, so `npm run docs`
// does not repeat it. Usage: npm run docs:page
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { root } from '../lib/root.mjs';
import { buildSiteRoute, WORKER_3 } from './recorded-shop.mjs';
import { watchShop } from './watched-shop.mjs';

const SITE = {
  monitors: { '10.244.1.10': 'up', '10.244.2.10': 'up' },
  routes: [buildSiteRoute(1), buildSiteRoute(2)],
};

await watchShop(SITE, async ({ cluster, waitForLine }) => {
  const [pageUrl] = /http:\S+/.exec(await waitForLine(/Serving the status page/));
  await waitForLine(/In sync/);
  cluster.addObjects([WORKER_3]);
  await waitForLine(/Created the route/);
  await waitForLine(/In sync/);

  const profile = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-browser-'));
  try {
    await promisify(execFile)('chromium', [
      ...['--headless', '--no-sandbox', '--disable-gpu', '--hide-scrollbars'],
      `--user-data-dir=${profile}`,
      '--window-size=1100,900',
      `--screenshot=${path.join(root, 'docs/pictures/status-page.png')}`,
      pageUrl,
    ]);
  } finally {
    rmSync(profile, { recursive: true, force: true });
  }
});
