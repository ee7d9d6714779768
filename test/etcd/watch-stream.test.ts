// A watch of the v3 store polls for the keys that have changed. It reads all keys only if etcd may have been restored.
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { V3Store } from '../../src/providers/etcd/v3/store.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestConnection } from '../support/etcd/connection.ts';
import { startGrpcProxy } from '../support/etcd/grpc-proxy.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { startWatchLog } from '../support/etcd/watch-log.ts';
import { SkippingClock } from '../support/skipping-clock.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE_KEY = '/site/subnets/a';
const UNIMPLEMENTED = { code: 12, message: 'The proxy does not forward streams.' };

async function startCluster() {
  const etcd = await startEtcd();
  onTestFinished(() => etcd.stop());
  etcd.etcdctl(3, 'put', LEASE_KEY, 'old');
  const proxy = await startGrpcProxy(etcd.endpoints[0] ?? '');
  const clock = new SkippingClock();
  const listReads = () => proxy.listCalls('Txn').filter(({ isClosed }) => isClosed);

  return {
    etcd,
    proxy,
    clock,
    /** Counts the reads that have returned the lease. While the lease does not change, only a full read returns it. */
    countFullReads: () => listReads().filter(({ response }) => response.includes(LEASE_KEY)).length,
    async startWatching() {
      const connection = createEtcdTestConnection([proxy.endpoint], { prefix: '/site', clock });
      const watch = await startWatchLog(new V3Store(connection));
      onTestFinished(() => watch.stop());
      return watch;
    },
    waitForPolls(count: number) {
      const expectedCount = listReads().length + count;
      return clock.advanceUntil(`${count} polls`, () => listReads().length >= expectedCount);
    },
  };
}

/** Changes the lease, and returns a snapshot that has the old lease at a higher revision of the store. */
async function prepareRestore({ etcd }: Awaited<ReturnType<typeof startCluster>>) {
  const folder = temporaryFolder();
  const [earlySnapshot, bumpedSnapshot] = [path.join(folder, 'early'), path.join(folder, 'bumped')];
  etcd.etcdctl(3, 'snapshot', 'save', earlySnapshot);
  // These writes stand for the option --bump-revision, which etcd 3.4 lacks.
  for (const value of ['1', '2', '3']) etcd.etcdctl(3, 'put', '/other', value);
  etcd.etcdctl(3, 'snapshot', 'save', bumpedSnapshot);
  await etcd.restore(earlySnapshot);
  etcd.etcdctl(3, 'put', LEASE_KEY, 'new');
  return bumpedSnapshot;
}

describe('a watch whose stream is refused', () => {
  it('reads all keys only once, and finds changes by polling', async () => {
    const { etcd, proxy, startWatching, waitForPolls, countFullReads } = await startCluster();
    proxy.refusals.set('Watch', UNIMPLEMENTED);
    const watch = await startWatching();
    await waitForPolls(10);
    expect(proxy.listCalls('Watch').length).toBeGreaterThan(1);
    expect(countFullReads()).toBe(1);

    etcd.etcdctl(3, 'put', LEASE_KEY, 'new');
    await watch.waitForLastLines('subnets/a=new');
  });

  it('notices a restore between two polls once the stream is established', async () => {
    const cluster = await startCluster();
    const { etcd, proxy, clock } = cluster;
    const snapshot = await prepareRestore(cluster);
    proxy.refusals.set('Watch', UNIMPLEMENTED);
    clock.suspendSleeps();
    const watch = await cluster.startWatching();
    await waitUntil('the refusal', () => proxy.listCalls('Watch')[0]?.isClosed);

    await etcd.restore(snapshot);
    proxy.refusals.clear();
    await clock.advanceUntil('the restored lease', () => watch.lines.length > 0);
    expect(watch.lines).toEqual(['subnets/a=old']);
  });
});

describe('a watch whose established stream ends because etcd is restored between two polls', () => {
  it.each([
    ['established', false],
    ['refused', true],
  ])('reads all keys, and then only changes, if the next stream is %s', async (_, isRefused) => {
    const cluster = await startCluster();
    const { etcd, proxy, clock, waitForPolls, countFullReads } = cluster;
    const snapshot = await prepareRestore(cluster);
    clock.suspendSleeps();
    const watch = await cluster.startWatching();
    await waitUntil('the read after the stream is established', () => {
      return proxy.listCalls('Txn')[1]?.isClosed;
    });

    if (isRefused) proxy.refusals.set('Watch', UNIMPLEMENTED);
    await etcd.restore(snapshot);
    await clock.advanceUntil('the restored lease', () => watch.lines.length > 0);
    expect(watch.lines).toEqual(['subnets/a=old']);

    await waitForPolls(5);
    expect(countFullReads()).toBe(2);
  });
});
