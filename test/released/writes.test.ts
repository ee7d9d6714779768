// Checks what the command lines of release 0.1 write. Every expectation also holds for release 0.3.0.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const device = useBigipSimulators();
const startWatch = useWatch();
const [TUNNEL_MAC = ''] = TUNNEL_MACS;
const [FIRST, SECOND] = DEFAULT_TEST_NODES;
const RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';
const ALL_RECORDS = { [FIRST.mac]: '10.1.10.151', [SECOND.mac]: '10.1.10.152' };
const ALL_ROUTES = ['10.244.23.0/24', '10.244.61.0/24'];
const BIGIP_LEASE = 'subnets/10.244.100.0-24';

type DeviceParts = Parameters<typeof configureVxlanManually>[1];

/** @param parts null for a BIG-IP without a tunnel */
async function startSite(parts: DeviceParts | null, hasLease = true) {
  const bigip = await device();
  if (parts !== null) configureVxlanManually(bigip, parts);
  const store = bigipStoreJson(hasLease ? { '10.244.100.0': TUNNEL_MAC } : {});
  const site = new BigIpSite([bigip], { 'store.json': store });
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.replace('vtepMAC: device', `vtepMAC: ${TUNNEL_MAC}`));
  return {
    bigip,
    site,
    run: (line: string) => site.run(line.split(' '), { env: { HOME: site.folder } }),
    readStore: () => readFileSync(path.join(site.folder, 'store.json'), 'utf8'),
  };
}

const listRecords = (bigip: BigIpSimulator) =>
  Object.fromEntries(bigip.list(RECORDS).map(({ name, endpoint }) => [name, endpoint]));
const listRoutes = (bigip: BigIpSimulator) => bigip.list('net/route').map(({ network }) => network);
const findTunnel = (bigip: BigIpSimulator) =>
  bigip.list('net/tunnels/tunnel').find(({ name }) => name === 'fl-tunnel');

describe('bigip fdb sync', () => {
  const CIS_RECORD = { records: { [FIRST.mac]: '10.1.10.151' } };
  const CIS_ARP_ENTRY = { arp: { '10.244.23.4': FIRST.mac } };

  it.each<[string, string, DeviceParts]>([
    ['--yes', 'an empty FDB', {}],
    ['bigip-1 --yes', 'an empty FDB', {}],
    ['--yes --force', 'a record of CIS', CIS_RECORD],
    ['--yes --force', 'an ARP entry of CIS', CIS_ARP_ENTRY],
    ['bigip-1 --yes --force', 'both kinds of CIS entries', { ...CIS_RECORD, ...CIS_ARP_ENTRY }],
  ])('%s writes the missing records and routes on a tunnel with %s', async (flags, _, parts) => {
    const { bigip, run } = await startSite(parts);
    const arpEntries = bigip.list('net/arp');

    expect(await run(`bigip fdb sync ${flags}`)).toEndWith(0);

    expect(listRecords(bigip)).toEqual(ALL_RECORDS);
    expect(listRoutes(bigip)).toEqual(ALL_ROUTES);
    expect(bigip.list('net/arp')).toEqual(expect.arrayContaining(arpEntries));
  });

  it('--force deletes its own stale record and retains a stale record of CIS', async () => {
    const cisRecord = { '02:00:00:00:00:98': '10.1.10.98' };
    const { bigip, run } = await startSite({ records: cisRecord });
    const description = 'flannel-bigip site-a';
    bigip.put(RECORDS, { name: '02:00:00:00:00:99', endpoint: '10.1.10.99', description });

    expect(await run('bigip fdb sync --yes --force')).toEndWith(0);

    expect(listRecords(bigip)).toEqual({ ...ALL_RECORDS, ...cisRecord });
  });

  it.each([
    ['--yes', 1],
    ['--force --dry-run', 0],
  ])('%s writes nothing next to a record of CIS', async (flags, exitCode) => {
    const { bigip, run } = await startSite(CIS_RECORD);

    expect(await run(`bigip fdb sync ${flags}`)).toEndWith(exitCode);

    expect(listWriteRequests(bigip)).toEqual([]);
  });
});

describe('bigip apply and bigip remove', () => {
  it.each<[string, DeviceParts | null]>([
    ['bigip apply --yes', null],
    ['bigip apply bigip-1 --yes', null],
    ['bigip apply --yes --replace', { key: 2 }],
    ['apply --scope bigip --yes', null],
  ])('%s creates the declared tunnel and does not write to etcd', async (line, parts) => {
    const { bigip, site, run, readStore } = await startSite(parts, false);
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(TUNNEL_MAC, 'device'));
    const store = readStore();

    expect(await run(line)).toEndWith(0);

    expect(findTunnel(bigip)).toMatchObject({ key: 1, localAddress: '10.1.10.245' });
    expect(readStore()).toBe(store);
  });

  it.each<[string, DeviceParts]>([
    ['bigip remove --yes', {}],
    ['bigip remove bigip-1 --yes', {}],
    ['bigip remove --yes --force', { key: 2 }],
  ])('%s deletes the tunnel and retains the lease', async (line, parts) => {
    const { bigip, run, readStore } = await startSite(parts);

    expect(await run(line)).toEndWith(0);

    expect(findTunnel(bigip)).toBeUndefined();
    expect(readStore()).toContain(BIGIP_LEASE);
  });
});

it.each(['apply --scope etcd --yes', 'apply --scope all --yes'])(
  '%s writes the lease of the BIG-IP',
  async (line) => {
    const { run, readStore } = await startSite({}, false);

    expect(await run(line)).toEndWith(0);

    expect(readStore()).toContain(BIGIP_LEASE);
  },
);

it('watch --keep leases,fdb writes the lease and the FDB records', async () => {
  const { bigip, site, readStore } = await startSite({}, false);

  const running = startWatch(['watch', '--keep', 'leases,fdb', '--settle', '10ms'], {
    cwd: site.folder,
    env: site.env,
  });
  await running.clock.advanceUntil('the lease', () => readStore().includes(BIGIP_LEASE));
  await running.clock.advanceUntil(
    'the routes',
    () => listRoutes(bigip).length === ALL_ROUTES.length,
  );

  expect(listRecords(bigip)).toEqual(ALL_RECORDS);
});

describe('Node annotations', () => {
  async function startCluster() {
    const { run } = await startSite({});
    const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => cluster.stop());
    const kubeconfig = cluster.kubeconfig('annotator');
    return {
      run: (line: string) => run(`${line} --yes --kubeconfig ${kubeconfig}`),
      readNodes: () => JSON.stringify(cluster.store.all()),
      listAnnotatedMacs: () =>
        DEFAULT_TEST_NODES.map(({ mac }) => mac).filter((mac) =>
          JSON.stringify(cluster.store.all()).includes(mac),
        ),
    };
  }

  it.each([
    ['annotate', [FIRST.mac, SECOND.mac]],
    ['annotate --node node-152', [SECOND.mac]],
    ['annotate node-151', [FIRST.mac]],
    ['apply --scope nodes', [FIRST.mac, SECOND.mac]],
  ])('%s annotates the selected Nodes', async (line, macs) => {
    const { run, listAnnotatedMacs } = await startCluster();

    expect(await run(line)).toEndWith(0);

    expect(listAnnotatedMacs()).toEqual(macs);
  });

  it.each([
    ['annotate --remove', []],
    ['annotate --remove --node node-151', [SECOND.mac]],
  ])('%s removes the annotations of the selected Nodes', async (line, macs) => {
    const { run, listAnnotatedMacs } = await startCluster();
    expect(await run('annotate')).toEndWith(0);

    expect(await run(line)).toEndWith(0);

    expect(listAnnotatedMacs()).toEqual(macs);
  });

  it.each(['annotate --remove --dry-run', 'annotate --remove --node node-151 --dry-run'])(
    '%s writes nothing',
    async (line) => {
      const { run, readNodes } = await startCluster();
      expect(await run('annotate')).toEndWith(0);
      const annotatedNodes = readNodes();

      expect(await run(line)).toEndWith(0, { stdout: ['node-151'] });

      expect(readNodes()).toBe(annotatedNodes);
    },
  );
});
