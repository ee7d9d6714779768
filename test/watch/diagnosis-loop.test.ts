import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { createDiagnoser, type Diagnoser } from '../../src/commands/watch/diagnoser.ts';
import { createWatchPage } from '../../src/commands/watch/page.ts';
import { watchSite } from '../../src/commands/watch/watch.ts';
import { openSiteProviders } from '../../src/engine/connect/providers.ts';
import { loadSite } from '../../src/engine/connect/site-file.ts';
import type { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { buildEnvironment } from '../support/cli/built-cli.ts';
import { createTestRuntime } from '../support/cli/in-process.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import {
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';
import { freePorts } from '../support/network/ports.ts';
import { SkippingClock } from '../support/skipping-clock.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite } = useWatchedSites();

const FAILURE = 'Failed to update the status page and the metrics about traffic';
const TRAFFIC_SERIES = ['flannel_bigip_nodes_down{', 'flannel_bigip_ready_nodes_unreachable{'];

/** Starts `watch` with checks that throw while `checks.areBroken` is set, and that count their runs. */
async function startWatchWithControlledChecks({ folder: cwd, env }: BigIpSite) {
  const clock = new SkippingClock();
  const termination = new AbortController();
  const streams = {
    stdin: new PassThrough(),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
  };
  const runtime = createTestRuntime(
    { ...streams, cwd, env: buildEnvironment(cwd, env), clock },
    termination.signal,
  );
  const loaded = await loadSite({ file: 'flannel-bigip.yaml' }, runtime);
  const only = () => true;
  const openSite = async () => ({
    site: loaded.site,
    only,
    access: await openSiteProviders({}, loaded, only, runtime),
    isSiteFileUnchanged: async () => true,
    haveCredentialsChanged: () => false,
  });

  const checks = { areBroken: false, runCount: 0 };
  const realDiagnoser = createDiagnoser(String, clock);
  const diagnose: Diagnoser['diagnose'] = (site, observed) => {
    if (checks.areBroken) throw new TypeError('A check is broken');
    checks.runCount++;
    return realDiagnoser.diagnose(site, observed);
  };
  const [port] = await freePorts(1);
  const options = {
    diagnoser: { ...realDiagnoser, diagnose },
    page: createWatchPage(clock),
    listen: `127.0.0.1:${port}`,
    dryRun: false,
    pause: undefined,
    backupDir: cwd,
    intervalMs: 10_000,
    pruneAfterMs: undefined,
  };
  const messages: string[] = [];
  const ended = watchSite(
    openSite,
    options,
    (_, message) => messages.push(`${message}`),
    runtime,
    termination.signal,
  );

  const fetchText = async (path: string) =>
    (await fetch(`http://${options.listen}/${path}`)).text();
  const stop = () => {
    termination.abort();
    return ended;
  };
  return { clock, checks, messages, fetchText, stop };
}

it('logs a failing diagnosis once, lets its metrics expire, and recovers', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  setMemberState(device, 77, 'up');
  const { clock, checks, messages, fetchText, stop } = await startWatchWithControlledChecks(site);
  const countSeries = async () => {
    const metrics = await fetchText('metrics');
    return TRAFFIC_SERIES.filter((series) => metrics.includes(series)).length;
  };
  const waitForSeries = (count: number) =>
    waitUntil(`${count} series about traffic`, async () => {
      clock.advance(2_000);
      return (await countSeries()) === count;
    });

  try {
    await waitForSeries(2);
    checks.areBroken = true;
    server.store.create(leaseNode(154, 80));
    await clock.advanceUntil('the failure', () => messages.includes(FAILURE));
    await clock.advanceUntil('the new route', () => findGateway(device, 80) !== undefined);
    expect(await countSeries()).toBe(2);
    expect(await fetchText('')).toContain('A check is broken');

    await waitForSeries(0);
    expect(await fetchText('metrics')).toContain('flannel_bigip_ready 0');

    checks.areBroken = false;
    await waitForSeries(2);
    expect(await fetchText('readyz')).not.toContain(FAILURE);
    expect(messages.filter((message) => message === FAILURE)).toHaveLength(1);
  } finally {
    await stop();
  }
});

it('does not repeat the diagnosis while its inputs stay the same', async () => {
  const device = await startDevice();
  const { site } = await createRoutedSite([device]);
  const { clock, checks, messages, stop } = await startWatchWithControlledChecks(site);
  onTestFinished(stop);
  const countRequests = (suffix: string) =>
    device.requests.filter(({ path }) => path.endsWith(suffix)).length;
  await clock.advanceUntil('the sync', () => messages.some((text) => text.startsWith('In sync')));

  const earlierRuns = checks.runCount;
  const earlierPoolReads = countRequests('/ltm/pool');
  const earlierPolls = countRequests('/net/route');
  await waitUntil('five polls', () => {
    clock.advance(1_000);
    return countRequests('/net/route') >= earlierPolls + 5;
  });

  // Each poll of the configuration and each read of the pools wakes the loop, but only the pools are new.
  const poolReads = countRequests('/ltm/pool') - earlierPoolReads;
  expect(checks.runCount - earlierRuns).toBeLessThanOrEqual(poolReads + 2);
});

it('routes the new nodes of a large cluster at once, and diagnoses them when it is quiet', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  // Nodes without a pod subnet make the cluster large, and need no routes.
  for (let index = 0; index < 250; index++)
    server.store.create({ ...nodeObject(1), metadata: { name: `idle-${index}` }, status: {} });
  const { clock, checks, messages, stop } = await startWatchWithControlledChecks(site);
  onTestFinished(stop);
  await clock.advanceUntil('the sync', () => messages.some((text) => text.startsWith('In sync')));

  const earlierRuns = checks.runCount;
  server.store.create(leaseNode(154, 80));
  await waitUntil('the new route', () => findGateway(device, 80) !== undefined);
  expect(checks.runCount).toBe(earlierRuns);

  await clock.advanceUntil('the next diagnosis', () => checks.runCount > earlierRuns);
});
