// flanneld has moved to `--kube-subnet-mgr`, its old leases are still in etcd, and no DaemonSet shows the move.

import { assert, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  readNodeMac,
  reportFlannelIsUp,
  writeBackendData,
} from '../support/kubernetes/node-macs.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const NODE = 'node-151';
const LEASE_MAC = '5a:7d:2e:91:00:97';
const FLANNELD_MAC = '5a:7d:2e:91:ff:01';
const REBOOT_MAC = '5a:7d:2e:91:ff:02';
const RISK = 'flanneld wrote the VTEP MAC of node-151';

async function createAnnotatedSite() {
  await store.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
  const site = await createSite({ etcd, nodes: [151, 152] });
  const { server } = site;
  assert(server);
  expect(await site.run('apply', '--yes')).toEndWith(0);

  const connectionFlags = [
    '--endpoints',
    etcd.endpoints.join(','),
    '--kubeconfig',
    server.kubeconfig('admin'),
  ];
  return {
    ...site,
    server,
    runWithoutSite: (...args: string[]) => runCliFast([...args, ...connectionFlags]),
    readMac: (nodeName = NODE) => readNodeMac(server, nodeName),
    annotateAsFlanneld(mac = FLANNELD_MAC) {
      reportFlannelIsUp(server, NODE);
      writeBackendData(server, NODE, { VNI: 1, VtepMAC: mac });
    },
  };
}

describe('a MAC that flanneld wrote on a Node', () => {
  it('is replaced only with confirmation', async () => {
    const { run, runWithoutSite, readMac, annotateAsFlanneld } = await createAnnotatedSite();
    annotateAsFlanneld();
    const bigipLease = JSON.parse((await store.all())[BIGIP_LEASE_KEY]?.value ?? '');
    const bigipFlags = ['--public-ip', '10.1.10.245', '--vtep-mac', bigipLease.BackendData.VtepMAC];

    const diff = await run('diff', '--save', 'plan.json');
    expect(diff).toEndWith(2);
    expect(diff.output).toContain(RISK);
    expect(await run('apply', '--yes')).toEndWith(64);
    expect(await run('apply', '--plan', 'plan.json', '--yes')).toEndWith(64);
    expect(await runWithoutSite('apply', '--only', 'nodes', '--yes')).toEndWith(64);
    expect(await runWithoutSite('add', ...bigipFlags, '--yes')).toEndWith(64);
    expect(readMac()).toBe(FLANNELD_MAC);

    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);
    expect(readMac()).toBe(LEASE_MAC);
  });

  it('makes doctor name both readings, and the risk of apply', async () => {
    const { run, annotateAsFlanneld } = await createAnnotatedSite();
    annotateAsFlanneld();

    const result = await run('doctor', '--only', 'etcd,nodes');
    expect(result).toEndWith(2);
    expect(result.output).toContain(RISK);
    expect(result.output).toContain('subnetManager: kubernetes');
    expect(result.output).not.toMatch(
      /so the BIG-IP cannot reach|No traffic is interrupted|--confirm/,
    );
  });

  it('is kept by watch, which still copies the other leases', async () => {
    const { site, readMac, annotateAsFlanneld } = await createAnnotatedSite();
    const watch = await startWatch(site);
    await watch.untilMetric('ready 1');

    annotateAsFlanneld();
    expect(await watch.untilLogged(RISK)).toMatchObject({
      level: 'warn',
      fix: expect.stringContaining('flannel-bigip apply'),
    });
    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 1');
    expect(watch.listRecords('stale-arp-entry')).toEqual([]);

    // A renewal shows nothing, because a restore writes the same value too.
    await store.put(formatLeaseKey(11), nodeLease('10.1.10.151', LEASE_MAC), 3600);
    await store.put(formatLeaseKey(12), nodeLease('10.1.10.152', REBOOT_MAC), 3600);
    await watch.until('the other Node', () => readMac('node-152') === REBOOT_MAC);
    expect(readMac()).toBe(FLANNELD_MAC);
  });

  it('is replaced by watch after a move back to etcd, if it sees the node reboot', async () => {
    const { site, server, readMac } = await createAnnotatedSite();
    // Every release of CIS can read this order of the keys, so `watch` leaves the VNI.
    reportFlannelIsUp(server, NODE);
    writeBackendData(server, NODE, { VtepMAC: LEASE_MAC, VNI: 1 });
    const watch = await startWatch(site);
    await watch.untilMetric('ready 1');

    await store.put(formatLeaseKey(11), nodeLease('10.1.10.151', REBOOT_MAC), 3600);
    await watch.until('the new MAC', () => readMac() === REBOOT_MAC);
  });

  it('is still replaced by node annotate', async () => {
    const { runWithoutSite, readMac, annotateAsFlanneld } = await createAnnotatedSite();
    annotateAsFlanneld();
    expect(await runWithoutSite('node', 'annotate', '--node', NODE, '--yes')).toEndWith(0);
    expect(readMac()).toBe(LEASE_MAC);
  });

  it('needs no confirmation if it is the MAC of the lease', async () => {
    const { run, annotateAsFlanneld } = await createAnnotatedSite();
    annotateAsFlanneld(LEASE_MAC);
    expect(await run('apply', '--yes')).toEndWith(0, { stdout: ['1 change'] });
  });
});

describe('a MAC with only one sign of flanneld', () => {
  it('is replaced if a script has written a VNI', async () => {
    const { run, server, readMac } = await createAnnotatedSite();
    writeBackendData(server, NODE, { VNI: 1, VtepMAC: FLANNELD_MAC });
    expect(await run('apply', '--yes')).toEndWith(0);
    expect(readMac()).toBe(LEASE_MAC);
  });

  it('is replaced if the Node has only the condition FlannelIsUp', async () => {
    const { run, server, readMac } = await createAnnotatedSite();
    reportFlannelIsUp(server, NODE);
    writeBackendData(server, NODE, { VtepMAC: FLANNELD_MAC });
    expect(await run('apply', '--yes')).toEndWith(0);
    expect(readMac()).toBe(LEASE_MAC);
  });
});
