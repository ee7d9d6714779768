import { PassThrough } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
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

/** Starts `watch` with checks that throw while `checks.areBroken` is set, and that do not end while `checks.areSlow` is set. */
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

  const checks = { areBroken: false, areSlow: false, slowStepCount: 0 };
  const realDiagnoser = createDiagnoser(String, clock);
  const diagnose: Diagnoser['diagnose'] = function* (site, observed) {
    if (checks.areBroken) throw new TypeError('A check is broken');
    for (; checks.areSlow; checks.slowStepCount++) yield;
    return yield* realDiagnoser.diagnose(site, observed);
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

describe('during a slow diagnosis of a large cluster', () => {
  async function startSlowDiagnosis() {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    // Nodes without a pod subnet make the cluster large, and need no routes.
    for (let index = 0; index < 250; index++)
      server.store.create({ ...nodeObject(1), metadata: { name: `idle-${index}` }, status: {} });
    setMemberState(device, 77, 'up');
    const watch = await startWatchWithControlledChecks(site);
    const { clock, checks, fetchText } = watch;
    onTestFinished(() => {
      checks.areSlow = false;
      return watch.stop();
    });
    const skipUntil = (description: string, isMet: () => boolean | Promise<boolean>) =>
      waitUntil(description, () => {
        clock.advance(2_000);
        return isMet();
      });
    const hasMetric = async (line: string) => (await fetchText('metrics')).includes(line);

    await skipUntil('the first diagnosis', () => hasMetric('nodes_down{bigip="bigip-1"} 0'));
    checks.areSlow = true;
    await skipUntil('the slow diagnosis', () => checks.slowStepCount > 0);
    return { ...watch, device, server, skipUntil };
  }

  it('routes a new node, and has the status page wait for the result', async () => {
    const { device, server, checks, fetchText, skipUntil } = await startSlowDiagnosis();
    const page = fetchText('');

    server.store.create(leaseNode(154, 80));
    await skipUntil('the new route', () => findGateway(device, 80) !== undefined);
    checks.areSlow = false;

    expect(await page).toContain('pool-77');
  });

  it('dates the metrics by the pools that it diagnosed, although newer ones have been read', async () => {
    const { device, clock, checks, fetchText, skipUntil } = await startSlowDiagnosis();
    const startedAt = clock.now().getTime() / 1000;
    const countPoolReads = () =>
      device.requests.filter(({ path }) => path.endsWith('/ltm/pool')).length;
    const earlierCount = countPoolReads();
    await skipUntil('two more reads of the pools', () => countPoolReads() >= earlierCount + 2);

    // The next diagnosis fails, so that the metrics show the slow one.
    Object.assign(checks, { areSlow: false, areBroken: true });
    await fetchText('');

    const [, readAt] =
      /^flannel_bigip_pools_last_read_timestamp_seconds\S* (\S+)$/m.exec(
        await fetchText('metrics'),
      ) ?? [];
    expect(Number(readAt)).toBeLessThanOrEqual(startedAt);
  });
});
