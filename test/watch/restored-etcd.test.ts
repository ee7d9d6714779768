// `watch` runs without a BIG-IP account while a real etcd is restored from a snapshot, and keeps its cluster ID.
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BACKEND_DATA, buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  CONFIG_KEY,
  formatLeaseKey,
} from '../support/etcd/etcd-site.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const RESTART_EVERY_NODE = 'restart flanneld on every node';
const KEPT_MAC = 'lease-superseded';
const KEYS = {
  ...buildFlannelKeys({ 21: 21, 22: 22 }),
  [BIGIP_LEASE_KEY]: { value: LEASE_VALUE, expires: false },
};

/** Returns the MAC that a node has after a number of reboots. */
const formatMac = (host: number, reboots: number) => `5a:7d:2e:91:0${reboots}:${host.toString(16)}`;

const { startWatch } = useWatchedSites();

async function startServer(api: 'v2' | 'v3') {
  const etcd = await startEtcd({ v2: api === 'v2' });
  onTestFinished(() => etcd.stop());
  return etcd;
}

/** Fills etcd with the leases of node-21 and node-22, and starts `watch`, which fails over to the other servers. */
async function startSite(etcd: Etcd, api: 'v2' | 'v3' = 'v3', ...otherServers: Etcd[]) {
  const client = createEtcdTestClient(etcd, api);
  await client.fill(KEYS);
  const server = await startApiServer([nodeObject(21), nodeObject(22)]);
  onTestFinished(() => server.stop());
  const site = new BigIpSite([], { 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  const endpoints = [etcd, ...otherServers].flatMap((cluster) => cluster.endpoints);
  const connection = ['--endpoints', endpoints.join(), '--etcd-api', api];
  const watch = await startWatch(site, ...connection, '--kubeconfig', server.kubeconfig('admin'));
  await watch.untilLogged('In sync');

  const readNodeMac = (host: number) =>
    JSON.parse(server.store.get(`node-${host}`).metadata.annotations?.[BACKEND_DATA] ?? '').VtepMAC;
  /** Writes a node's lease, as flanneld does when it starts. */
  const writeLease = (host: number, reboots: number) =>
    client.put(formatLeaseKey(host), nodeLease(`10.1.10.${host}`, formatMac(host, reboots)), 3600);
  const untilMac = (host: number, reboots: number) =>
    watch.until('the annotation', () => readNodeMac(host) === formatMac(host, reboots));
  const readNotes = async () => (await watch.fetchReadiness()).text();
  return {
    client,
    watch,
    readNodeMac,
    writeLease,
    untilMac,
    readNotes,
    untilNoNotes: () => watch.until('no problem', async () => (await readNotes()) === 'ok\n'),
    async reboot(host: number, reboots: number) {
      await writeLease(host, reboots);
      await untilMac(host, reboots);
    },
    annotate(host: number, reboots: number) {
      const annotations = buildFlannelAnnotations(`10.1.10.${host}`, formatMac(host, reboots));
      server.store.update(nodeObject(host, { annotations }));
    },
    saveSnapshot(name = 'snapshot.db') {
      etcd.etcdctl(3, 'snapshot', 'save', path.join(site.folder, name));
      return path.join(site.folder, name);
    },
    /** Raises etcd's revision, as Kubernetes does in a shared etcd. */
    async writeOtherKeys() {
      for (let count = 0; count < 10; count++) await client.put('/other', String(count));
    },
    /** Kills etcd. `watch` notices that, and then does not reconnect until its clock is advanced. */
    async stopEtcd() {
      etcd.members[0]?.signal('SIGKILL');
      await watch.untilLogged('Failed to read from etcd');
      watch.clock.suspendSleeps();
    },
  };
}

describe('a snapshot from before the reboot of a node', () => {
  async function restoreAfterReboot(isOutageReported = false) {
    const etcd = await startServer('v3');
    const site = await startSite(etcd);
    const snapshot = site.saveSnapshot();
    await site.reboot(21, 1);
    await site.watch.until('the end of the log records about the reboot', () =>
      /mac-changed.*In sync/s.test(site.watch.stderr()),
    );
    if (isOutageReported) await site.stopEtcd();
    const logLength = site.watch.stderr().length;
    await etcd.restore(snapshot);
    await site.watch.untilLogged(KEPT_MAC);
    return { ...site, readNewLog: () => site.watch.stderr().slice(logLength) };
  }

  it.each([
    ['an outage that watch has reported', true],
    ['a short outage', false],
  ])('leaves the MAC on the Node after %s, until the next reboot', async (_, isOutageReported) => {
    const { watch, readNodeMac, readNewLog, reboot } = await restoreAfterReboot(isOutageReported);
    expect(watch.listRecords(RESTART_EVERY_NODE)).toMatchObject([{ level: 'warn' }]);
    expect(watch.listRecords(KEPT_MAC)).toMatchObject([
      { level: 'warn', fix: expect.stringContaining('Restart flanneld on node-21') },
    ]);
    const page = await watch.until('the status page', async () => {
      const html = await watch.fetchPage();
      return html.includes('Restart flanneld on node-21') && html;
    });
    expect(page).not.toMatch(/flannel-bigip apply|cannot reach/);
    expect((await watch.fetchReadiness()).status).toBe(200);
    expect(readNodeMac(21)).toBe(formatMac(21, 1));
    expect(readNewLog()).not.toMatch(/Restart CIS|In sync/);

    await reboot(21, 2);
  });

  it('is in sync again once flanneld has restarted on every node', async () => {
    const { watch, writeLease, readNotes, readNewLog, untilNoNotes } = await restoreAfterReboot();
    await writeLease(21, 1);
    await watch.until('the lease', async () => !(await watch.fetchMetrics()).includes(KEPT_MAC));
    expect(await readNotes()).toContain(RESTART_EVERY_NODE);

    await writeLease(22, 0);
    await untilNoNotes();
    await watch.until('the log', () => readNewLog().includes('In sync'));
    expect(readNewLog()).not.toContain('Restart CIS');
  });

  it('is remembered when the site file is reloaded', async () => {
    const { watch, readNodeMac, readNotes } = await restoreAfterReboot();
    watch.sendSignal('SIGHUP');
    await watch.until('the second warning', () => watch.listRecords(KEPT_MAC).length === 2);
    expect(await readNotes()).toContain(RESTART_EVERY_NODE);
    expect(readNodeMac(21)).toBe(formatMac(21, 1));
  });

  it('leaves a MAC on the Node that watch has never seen in a lease', async () => {
    const { watch, annotate, readNodeMac, reboot } = await restoreAfterReboot();
    annotate(21, 2);
    annotate(22, 2);
    await watch.until('the repair of node-22', () => readNodeMac(22) === formatMac(22, 0));
    await reboot(22, 1);
    expect(readNodeMac(21)).toBe(formatMac(21, 2));
  });

  it('does not hide a reboot between the restore and the reconnect', async () => {
    const etcd = await startServer('v3');
    const site = await startSite(etcd);
    const snapshot = site.saveSnapshot();
    await site.writeOtherKeys();
    await site.reboot(21, 1);
    await site.stopEtcd();
    await etcd.restore(snapshot);
    await site.writeLease(21, 2);

    await site.untilMac(21, 2);
    expect(site.watch.listRecords(RESTART_EVERY_NODE)).toHaveLength(1);
    expect(site.watch.listRecords(KEPT_MAC)).toEqual([]);
  });
});

describe("a snapshot that has flannel's current keys", () => {
  it('causes the warning, and watch stays ready', async () => {
    const etcd = await startServer('v3');
    const { watch, saveSnapshot, writeOtherKeys, stopEtcd, readNotes } = await startSite(etcd);
    const snapshot = saveSnapshot();
    await writeOtherKeys();
    // After an outage, `watch` has certainly read the higher revision.
    await stopEtcd();
    await etcd.members[0]?.restart();
    await watch.until('the reconnect', () => watch.listRecords('Connected to etcd').length === 2);
    expect(watch.listRecords(RESTART_EVERY_NODE)).toEqual([]);

    await etcd.restore(snapshot);
    expect(await watch.untilLogged(RESTART_EVERY_NODE)).toMatchObject({ level: 'warn' });
    expect((await watch.fetchReadiness()).status).toBe(200);
    expect(await readNotes()).toContain(RESTART_EVERY_NODE);
    expect(watch.listRecords(KEPT_MAC)).toEqual([]);
  });
});

it('advises no restart of flanneld until an emptied etcd has the network config again', async () => {
  const etcd = await startServer('v3');
  const emptySnapshot = path.join(new BigIpSite([]).folder, 'empty.db');
  etcd.etcdctl(3, 'snapshot', 'save', emptySnapshot);
  const { watch, client, writeLease } = await startSite(etcd);

  await etcd.restore(emptySnapshot);
  await writeLease(21, 0);
  await watch.untilLogged('First restore the network config');
  expect(watch.listRecords(RESTART_EVERY_NODE)).toEqual([]);

  await client.put(CONFIG_KEY, CONFIG_VALUE);
  await watch.untilLogged(RESTART_EVERY_NODE);
});

it('follows a reboot during a restart of etcd, without a warning about flanneld', async () => {
  const etcd = await startServer('v3');
  const { watch, stopEtcd, writeLease, untilMac, untilNoNotes } = await startSite(etcd);
  await stopEtcd();
  await etcd.members[0]?.restart();
  await waitUntil('the lease', () => writeLease(21, 1).then(() => true));

  await untilMac(21, 1);
  await untilNoNotes();
  expect(watch.stderr()).not.toMatch(/restart flanneld/i);
});

it(
  'does not warn after a failover to a v2 member with a lower index',
  skipWithoutV2Store(),
  async () => {
    const [etcd, laggingMember] = [await startServer('v2'), await startServer('v2')];
    await createEtcdTestClient(laggingMember, 'v2').fill(KEYS);
    const site = await startSite(etcd, 'v2', laggingMember);
    await site.writeOtherKeys();
    await site.reboot(21, 1);

    etcd.members[0]?.signal('SIGKILL');
    await site.untilMac(21, 0);
    await site.untilNoNotes();
    expect(site.watch.stderr()).not.toMatch(/restart flanneld/i);
  },
);
