// During a migration, the site file still names the old store, while some nodes already have their leases in the new one.

import { assert, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { startEtcdGrpcProxy } from '../support/etcd/etcd-grpc-proxy.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { readNodeMac, writeBackendData } from '../support/kubernetes/node-macs.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const etcd = useEtcd({ v2: true });
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

const NODE = 'node-151';
const OLD_MAC = '5a:7d:2e:91:00:97';
const NEW_MAC = '5a:7d:2e:91:ff:01';
const OTHER_OLD_MAC = '5a:7d:2e:91:00:98';
const OTHER_NEW_MAC = '5a:7d:2e:91:ff:02';
const RULE = 'lease-superseded';
/** The leases of `buildFlannelKeys` expire after an hour. */
const DAY = 86_400;

describe.each([
  ['v2', 'v3'],
  ['v3', 'v2'],
] as const)('a migration from %s to %s', skipWithoutV2Store(), (api, otherApi) => {
  const store = createEtcdTestClient(etcd, api);
  const otherStore = createEtcdTestClient(etcd, otherApi);
  const putLease = (target: typeof store, mac: string, ttl?: number) =>
    target.put(formatLeaseKey(11), nodeLease('10.1.10.151', mac), ttl);

  async function startMigration() {
    await Promise.all([store.fill(buildFlannelKeys({ 11: 151, 12: 152 })), otherStore.fill({})]);
    const site = await createSite({ etcd, api, nodes: [151, 152] });
    const { server } = site;
    assert(server);
    expect(await site.run('apply', '--yes')).toEndWith(0);
    await otherStore.fill(await store.all());

    const connectionFlags = [
      ...['--endpoints', etcd.endpoints.join(','), '--etcd-api', api],
      ...['--kubeconfig', server.kubeconfig('admin')],
    ];
    return {
      ...site,
      server,
      runWithoutSite: (...args: string[]) => runCliFast([...args, ...connectionFlags]),
      readMac: (nodeName = NODE) => readNodeMac(server, nodeName),
      /** The node reboots into the new flannel, and its unit annotates its Node. */
      async moveNode() {
        await putLease(otherStore, NEW_MAC, DAY);
        writeBackendData(server, NODE, { VtepMAC: NEW_MAC });
      },
      rebootOtherNode: () =>
        store.put(formatLeaseKey(12), nodeLease('10.1.10.152', OTHER_NEW_MAC), DAY),
    };
  }

  it('keeps the MAC of a node that has moved', async () => {
    const { run, runWithoutSite, readMac, moveNode } = await startMigration();
    await moveNode();
    const bigipLease = JSON.parse((await store.all())[BIGIP_LEASE_KEY]?.value ?? '');
    const bigipFlags = ['--public-ip', '10.1.10.245', '--vtep-mac', bigipLease.BackendData.VtepMAC];

    const expected = { stdout: [RULE] };
    expect(await run('diff')).toEndWith(0, expected);
    expect(await run('apply', '--yes')).toEndWith(0, expected);
    expect(await runWithoutSite('apply', '--only', 'nodes', '--yes')).toEndWith(0, expected);
    expect(await runWithoutSite('add', ...bigipFlags, '--yes')).toEndWith(0, expected);
    expect(readMac()).toBe(NEW_MAC);
  });

  it('keeps that MAC if the first endpoint is a gRPC proxy, which hides the v2 store', async () => {
    const { run, editSiteFile, readMac, moveNode } = await startMigration();
    const proxy = await startEtcdGrpcProxy(String(etcd.endpoints[0]));
    editSiteFile({ etcd: { endpoints: [proxy, ...etcd.endpoints] } });
    await moveNode();

    expect(await run('apply', '--yes')).toEndWith(0, { stdout: [RULE] });
    expect(readMac()).toBe(NEW_MAC);
  });

  it("takes the entries that CIS has written for the Node's MAC to be right", async () => {
    const { device, run, readMac, moveNode, rebootOtherNode } = await startMigration();
    await moveNode();
    const records = [
      { name: NEW_MAC, endpoint: '10.1.10.151' },
      { name: OTHER_OLD_MAC, endpoint: '10.1.10.152' },
    ];
    for (const record of records) device.put('net/fdb/tunnel/~Common~fl-tunnel/records', record);
    const address = '10.244.11.5';
    device.put('net/arp', { name: `k8s-${address}`, ipAddress: address, macAddress: NEW_MAC });
    device.put('ltm/pool', {
      name: 'web',
      members: [{ name: `${address}:80`, address, state: 'up' }],
    });

    const checks: { status: string; id: string }[] = JSON.parse(
      (await run('doctor', '-o', 'json')).stdout,
    ).checks;
    const problems = checks.filter(({ status }) => status === 'warn' || status === 'fail');
    expect(problems.map(({ id }) => id)).toEqual(['etcd-store', 'nodes-annotations']);
    expect((await run('diff')).output).toContain('2/2 nodes');

    // The member that is up is no reason to confirm the annotations of another Node.
    await rebootOtherNode();
    expect(await run('apply', '--yes')).toEndWith(0);
    expect([readMac(), readMac('node-152')]).toEqual([NEW_MAC, OTHER_NEW_MAC]);
  });

  it('copies no MAC from the other store to a Node or a BIG-IP', async () => {
    const { device, run, editSiteFile, readMac, moveNode } = await startMigration();
    await moveNode();
    await otherStore.put(formatLeaseKey(12), nodeLease('10.1.10.152', OTHER_NEW_MAC), DAY);
    editSiteFile({ cis: false });

    expect(await run('apply', '--yes')).toEndWith(0);
    const nodeMacs = [OLD_MAC, OTHER_OLD_MAC];
    expect(device.list('net/arp').map(({ macAddress }) => macAddress)).toEqual(nodeMacs);
    expect(readMac('node-152')).toBe(OTHER_OLD_MAC);
  });

  it('applies a saved plan that leaves the MAC', async () => {
    const { run, readMac, moveNode, rebootOtherNode } = await startMigration();
    await moveNode();
    await rebootOtherNode();
    expect(await run('diff', '--save', 'plan.json')).toEndWith(2);

    expect(await run('apply', '--plan', 'plan.json')).toEndWith(0);
    expect([readMac(), readMac('node-152')]).toEqual([NEW_MAC, OTHER_NEW_MAC]);
  });

  it('rejects a saved plan that would replace the MAC', async () => {
    const { run, server, readMac, moveNode } = await startMigration();
    writeBackendData(server, NODE, { VtepMAC: NEW_MAC });
    expect(await run('diff', '--save', 'plan.json')).toEndWith(2);
    await moveNode();

    expect(await run('apply', '--plan', 'plan.json')).toEndWith(1, { stderr: ['is stale'] });
    expect(readMac()).toBe(NEW_MAC);
  });

  it('rejects a partly applied plan that would replace the MAC', async () => {
    const { run, server, readMac, moveNode, rebootOtherNode } = await startMigration();
    writeBackendData(server, NODE, { VtepMAC: NEW_MAC });
    await rebootOtherNode();
    expect(await run('diff', '--save', 'plan.json')).toEndWith(2);
    writeBackendData(server, 'node-152', { VtepMAC: OTHER_NEW_MAC });
    await moveNode();

    expect(await run('apply', '--plan', 'plan.json')).toEndWith(1, { stderr: ['is stale'] });
    expect(readMac()).toBe(NEW_MAC);
  });

  it('makes doctor warn about the lease, also from a bundle, and advise no apply', async () => {
    const { run, moveNode } = await startMigration();
    await moveNode();
    await run('doctor', 'bundle', 'case.tar.gz', '--only', 'etcd,nodes');

    for (const source of [
      ['--only', 'etcd,nodes'],
      ['--from', 'case.tar.gz'],
    ]) {
      const result = await run('doctor', ...source, '-o', 'json');
      expect(result).toEndWith(0);
      const checks: { id: string }[] = JSON.parse(result.stdout).checks;
      expect(checks.filter(({ id }) => id.startsWith('nodes-'))).toMatchObject([
        { id: 'nodes-reachable', status: 'pass' },
        { id: 'nodes-lease', status: 'pass' },
        { id: 'nodes-annotations', status: 'warn', rule: RULE },
        { id: 'nodes-cis', status: 'pass' },
      ]);
    }
  });

  it('makes watch keep the MAC of a node that moves between two polls', async () => {
    const { site, readMac, moveNode, rebootOtherNode } = await startMigration();
    const watch = await startWatch(site);
    await watch.untilMetric('ready 1');

    await moveNode();
    await rebootOtherNode();
    await watch.until('the other Node', () => readMac('node-152') === OTHER_NEW_MAC);
    expect(await watch.untilLogged(RULE)).toMatchObject({ level: 'warn' });
    expect(readMac()).toBe(NEW_MAC);

    // Without the newer lease, nothing speaks for the Node's MAC any more.
    await otherStore.remove(formatLeaseKey(11));
    watch.clock.advance(60_000);
    await watch.until("the lease's MAC", () => readMac() === OLD_MAC);
  });

  it('makes watch copy a MAC that it saw the lease get, although the old copy expires later', async () => {
    const { site, readMac } = await startMigration();
    await putLease(otherStore, OLD_MAC, DAY);
    const watch = await startWatch(site);
    await watch.untilMetric('ready 1');

    await putLease(store, NEW_MAC, 3600);
    await watch.until('the new MAC', () => readMac() === NEW_MAC);
  });

  it.each([
    ['an old copy that expires earlier', OLD_MAC, 3600, DAY],
    ['an old copy that expires at the same time', OLD_MAC, DAY, DAY],
    ['an old copy without a TTL', OLD_MAC, undefined, DAY],
    ['an old copy of a lease without a TTL', OLD_MAC, DAY, undefined],
    ['a restored lease with a third MAC', OTHER_NEW_MAC, DAY, 3600],
  ])(
    'copies the MAC of a rebooted node if the other store has %s',
    async (_, otherMac, otherTtl, ttl) => {
      const { run, readMac } = await startMigration();
      await putLease(otherStore, otherMac, otherTtl);
      await putLease(store, NEW_MAC, ttl);

      const result = await run('apply', '--only', 'nodes', '--yes');
      expect(result).toEndWith(0);
      expect(result.output).not.toContain(RULE);
      expect(readMac()).toBe(NEW_MAC);
    },
  );

  it('leaves node annotate to copy the lease', async () => {
    const { runWithoutSite, readMac, moveNode } = await startMigration();
    await moveNode();
    expect(await runWithoutSite('node', 'annotate', '--node', NODE, '--yes')).toEndWith(0);
    expect(readMac()).toBe(OLD_MAC);
  });
});

describe("requests for the TTLs in etcd's v3 store", skipWithoutV2Store(), () => {
  async function countTtlRequests(): Promise<number> {
    const metrics = await (await fetch(`${etcd.endpoints[0]}/metrics`)).text();
    return Number(
      /^grpc_server_started_total\{grpc_method="LeaseTimeToLive".* (\d+)$/m.exec(metrics)?.[1],
    );
  }

  it('are sent only for a lease whose Node has the MAC of the other store', async () => {
    const [v2, v3] = [createEtcdTestClient(etcd, 'v2'), createEtcdTestClient(etcd, 'v3')];
    await Promise.all([v3.fill(buildFlannelKeys({ 11: 151, 12: 152, 13: 153 })), v2.fill({})]);
    const { run } = await createSite({ etcd, api: 'v3', nodes: [151, 152, 153] });
    const initialCount = await countTtlRequests();
    expect(await run('apply', '--yes')).toEndWith(0);
    const keys = await v3.all();

    await v3.put(formatLeaseKey(11), nodeLease('10.1.10.151', NEW_MAC), DAY);
    expect(await run('diff')).toEndWith(2);
    expect(await countTtlRequests()).toBe(initialCount);

    await v2.fill(keys);
    expect(await run('diff')).toEndWith(2);
    expect(await countTtlRequests()).toBe(initialCount + 1);
  });
});
