/** Tests when the repair of a lease in etcd waits for a BIG-IP, and what `watch` logs meanwhile. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { holdAllRequests, holdNextRequest } from '../support/bigip/held-requests.ts';
import { TUNNEL_MACS } from '../support/bigip/site.ts';
import { BIGIP_LEASE_KEY, CONFIG_KEY, useEtcdSites } from '../support/etcd/etcd-site.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { CONFIG_VALUE, nodeLease } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const etcd = useEtcd();
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();
const [MAC = '', OLD_MAC = ''] = TUNNEL_MACS;
const WAITING = 'Waiting for bigip-1';
const LEASE_WRITE = '"place":"etcd","action"';

const readLease = () => etcd.etcdctl(3, 'get', BIGIP_LEASE_KEY);
const deleteLease = () => etcd.etcdctl(3, 'del', BIGIP_LEASE_KEY);
const writeOldMac = () =>
  etcd.etcdctl(3, 'put', BIGIP_LEASE_KEY, nodeLease('10.1.10.245', OLD_MAC));

let setup: Awaited<ReturnType<typeof createSite>>;
beforeEach(async () => {
  etcd.etcdctl(3, 'put', CONFIG_KEY, CONFIG_VALUE);
  setup = await createSite({ etcd });
  expect(await setup.run('apply', '--yes')).toEndWith(0);
});

async function start() {
  const watch = await startWatch(setup.site, '--interval', '60m');
  await watch.untilLogged('Connected to bigip-1');
  watch.clock.skipTimersToo();
  return watch;
}

it('warns once, and repairs the lease only after the read', async () => {
  const watch = await start();
  const list = holdNextRequest(setup.device, 'net/arp');
  writeOldMac();
  await list.untilArrived();

  await watch.untilLogged(WAITING);
  watch.clock.advance(30_000);
  expect((await watch.fetchReadiness()).ok).toBe(true);
  expect(readLease()).toContain(OLD_MAC);

  list.release();
  await watch.untilLogged(LEASE_WRITE);
  expect(readLease()).toContain(MAC);
  expect(watch.listRecords(WAITING)).toMatchObject([
    { level: 'warn', reason: expect.stringContaining('net/arp') },
  ]);
});

it('does not warn after a read that ended in time', async () => {
  const watch = await start();
  for (const repairCount of [1, 2]) {
    writeOldMac();
    await waitUntil('the repair', () => watch.listRecords(LEASE_WRITE).length === repairCount);
    watch.clock.advance(8_000);
  }
  expect(watch.listRecords(WAITING)).toEqual([]);
});

it('warns once if a deleted lease waits for the first read', async () => {
  deleteLease();
  const list = holdNextRequest(setup.device, 'net/arp');
  const watch = await startWatch(setup.site);
  watch.clock.skipTimersToo();

  await watch.untilLogged(WAITING);
  list.release();
  await watch.untilLogged(LEASE_WRITE);
  expect(watch.listRecords(WAITING)).toHaveLength(1);
});

it.each([
  ['the lease is correct', [], () => undefined],
  ['it is a dry run', ['--dry-run'], deleteLease],
])('does not warn about a slow first read if %s', async (_, flags, changeLease) => {
  changeLease();
  const list = holdNextRequest(setup.device, 'net/arp');
  const watch = await startWatch(setup.site, ...flags);
  watch.clock.skipTimersToo();
  await list.untilArrived();
  await waitUntil('etcd', () => watch.listRecords('Connected to etcd')[0]);
  watch.clock.advance(8_000);

  list.release();
  await watch.untilLogged('Connected to bigip-1');
  expect(watch.listRecords(WAITING)).toEqual([]);
});

describe('a lease that is deleted right after an edit of the site file', () => {
  /** Returns once `watch` has reloaded the site file, and its first read of the BIG-IP hangs. */
  async function editAndDeleteLease(from: string, to: string) {
    const watch = await start();
    await watch.untilLogged('Connected to etcd');
    // A read from before the reload may be the next request.
    const list = holdAllRequests(setup.device, 'net/arp');
    const file = path.join(setup.site.folder, 'flannel-bigip.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(from, to));
    // The deletion blocks this process, so `watch` cannot reload the file first.
    deleteLease();
    await watch.untilLogged('Reloading');
    await list.untilArrived();
    return { watch, list };
  }

  it('is withheld after a read of the tunnel, if vtepMAC has a typo', async () => {
    const { watch, list } = await editAndDeleteLease('"device"', `"${OLD_MAC}"`);
    await watch.untilLogged(WAITING);
    list.release();

    await watch.untilLogged(`The tunnel's MAC is ${MAC}`);
    expect(readLease()).toBe('');
  });

  it('returns after a read of the tunnel, if vtepMAC is right', async () => {
    const { watch, list } = await editAndDeleteLease('"device"', `"${MAC}"`);
    await watch.untilLogged(WAITING);
    list.release();

    await watch.untilLogged(LEASE_WRITE);
    expect(readLease()).toContain(MAC);
  });

  it.each([
    ['a comment', 'bigips:', '# Reviewed.\nbigips:'],
    ['a setting of etcd', '"api":"v3"', '"api":"auto"'],
  ])('returns although the BIG-IP hangs, if the edit is %s', async (_, from, to) => {
    const { watch } = await editAndDeleteLease(from, to);
    await watch.untilLogged(LEASE_WRITE);
    expect(readLease()).toContain(MAC);
  });
});
