// After `add --keep-range`, the site file ignores `range-includes-bigip` for all its BIG-IPs, so any of them can have a node's subnet.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { BIGIP_FLAGS, configWithRange, NODE_LEASES, PEER_LEASE, WIDE_CONFIG } from '../add/keys.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { CONFIG_KEY, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { LEASE_VALUE, nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();

/** The third octets of subnets. The nodes have 23 and 57. */
const FIRST_BIGIP = 40;
const FREE = 41;
const TAKEN = 57;

const PEER_MAC = '00:0c:29:2e:db:3e';
const NEW_NODE = nodeLease('10.1.10.160', '5a:7d:2e:91:0c:60');
const IN_SYNC = 'In sync';
const OTHER_SUBNET = 'Give the BIG-IP a different subnet. A restart of flanneld does not move';
const WARNING = 'does not have the lease of that subnet';

type Watch = Awaited<ReturnType<typeof startWatch>>;

const readLease = async (subnet: number) => (await client.all())[formatLeaseKey(subnet)];

beforeEach(() =>
  client.fill({ [CONFIG_KEY]: { value: WIDE_CONFIG, expires: false }, ...NODE_LEASES }),
);

/** Runs `add --keep-range` and `init --from-live`. The device, if any, is that of a BIG-IP which the test adds later. */
async function createKeptRangeSite(device?: BigIpSimulator) {
  const site = new BigIpSite(device ? [device] : []);
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  const run = async (...args: string[]) => {
    const result = await site.run(args);
    return { ...result, output: `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ') };
  };

  rmSync(file);
  const flags = ['--endpoints', etcd.endpoints.join(','), '--yes'];
  const subnet = `10.244.${FIRST_BIGIP}.0/24`;
  const added = await run('add', subnet, ...BIGIP_FLAGS, '--keep-range', ...flags);
  expect(added).toEndWith(0);
  expect(added.output).not.toContain(WARNING);
  expect(await run('init', '--from-live', ...flags)).toEndWith(0);
  const document = parse(readFileSync(file, 'utf8'));

  const editSiteFile = (sections: object) =>
    writeFileSync(file, stringify({ ...document, ...sections }));
  const declareSecondBigip = (thirdOctet: number, otherSections: object = {}) => {
    const bigip = {
      name: 'second',
      subnet: `10.244.${thirdOctet}.0/24`,
      publicIP: '10.1.10.246',
      vtepMAC: PEER_MAC,
      ...(device && { management: { url: device.url, ca: device.ca } }),
    };
    editSiteFile({ bigips: [...document.bigips, bigip], ...otherSections });
  };
  return { site, run, declareSecondBigip, removeSecondBigip: () => editSiteFile({}) };
}

/** Starts the second BIG-IP, whose tunnel has a self IP in the given subnet. */
async function startSecondBigip(subnet: number): Promise<BigIpSimulator> {
  const device = await startDevice({ macs: [PEER_MAC] });
  const address = `10.244.${subnet}.10/16`;
  device.put('net/self', { name: 'peer', address: '10.1.10.246/24', vlan: '/Common/internal' });
  configureVxlanManually(device, { localAddress: '10.1.10.246', address });
  return device;
}

async function expectConflict(
  watch: Watch,
  subnet = TAKEN,
  holder = NODE_LEASES[formatLeaseKey(TAKEN)],
) {
  const record = await watch.untilLogged('so the node keeps it');
  expect(record['fix']).toContain(OTHER_SUBNET);
  await watch.untilMetric('ready 0');
  expect(await (await watch.fetchReadiness()).text()).toContain('the lease of second');
  expect(await readLease(subnet)).toEqual(holder);
}

const untilLease = (watch: Watch, subnet: number, value: string) =>
  watch.until(`the lease of ${subnet}`, async () => (await readLease(subnet))?.value === value);

describe("a second BIG-IP with a running node's subnet", () => {
  it('leaves the site file valid, but gets a warning and the advice of another subnet', async () => {
    const { run, declareSecondBigip } = await createKeptRangeSite();
    declareSecondBigip(TAKEN);
    const keys = await client.all();

    expect(await run('validate')).toEndWith(0);
    for (const command of ['diff', 'apply --yes', 'doctor --verbose']) {
      const { code, output } = await run(...command.split(' '));
      expect(code, command).not.toBe(0);
      expect(output).toContain(`10.244.57.0/24, and second ${WARNING}`);
      expect(output).toContain(OTHER_SUBNET);
      expect(output).not.toMatch(/drain the node|restart flanneld/i);
    }
    expect(await client.all()).toEqual(keys);
  });

  it('keeps watch unready, without a write, until it gets another subnet', async () => {
    const { site, declareSecondBigip } = await createKeptRangeSite();
    declareSecondBigip(TAKEN);
    const watch = await startWatch(site);
    await expectConflict(watch);
    await watch.untilLogged('The self IPs of second were not read');
    expect(watch.listRecords(IN_SYNC)).toEqual([]);

    await client.remove(formatLeaseKey(FIRST_BIGIP));
    await untilLease(watch, FIRST_BIGIP, LEASE_VALUE);

    declareSecondBigip(FREE);
    await untilLease(watch, FREE, PEER_LEASE);
    await watch.untilMetric('ready 1');
  });

  it('does not get the lease because watch saw it hold another subnet', async () => {
    const { site, declareSecondBigip } = await createKeptRangeSite();
    await client.put(formatLeaseKey(FREE), PEER_LEASE);
    declareSecondBigip(FREE);
    const watch = await startWatch(site);
    await watch.untilLogged(IN_SYNC);

    await client.remove(formatLeaseKey(FREE));
    declareSecondBigip(TAKEN);
    await expectConflict(watch);
  });

  it('does not get the lease that it held before it left the site file', async () => {
    const { site, declareSecondBigip, removeSecondBigip } = await createKeptRangeSite();
    await client.put(formatLeaseKey(FREE), PEER_LEASE);
    declareSecondBigip(FREE);
    const watch = await startWatch(site);
    await watch.untilLogged(IN_SYNC);
    removeSecondBigip();
    await watch.untilLogged('Reloading');
    // The restore of the other lease shows that watch has reconciled the edited site file.
    await client.remove(formatLeaseKey(FIRST_BIGIP));
    await untilLease(watch, FIRST_BIGIP, LEASE_VALUE);

    await client.put(formatLeaseKey(FREE), NEW_NODE, 3600);
    declareSecondBigip(FREE);
    await expectConflict(watch, FREE, { value: NEW_NODE, expires: true });
  });

  it('does not get the lease if its self IP is in another subnet, whose lease watch still restores', async () => {
    const { site, run, declareSecondBigip } = await createKeptRangeSite(
      await startSecondBigip(FREE),
    );
    declareSecondBigip(TAKEN);
    expect((await run('diff')).output).toContain(
      'second has no tunnel with a self IP in that subnet',
    );

    const watch = await startWatch(site);
    await untilLease(watch, FREE, PEER_LEASE);
    await expectConflict(watch);
  });
});

describe('a second BIG-IP with a subnet that a node has reserved without TTL', () => {
  const reservation = { value: nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'), expires: false };

  /** The node reserves its subnet after `init`, which would take the reservation for a BIG-IP's. */
  async function createSiteWithReservation(device?: BigIpSimulator) {
    const created = await createKeptRangeSite(device);
    await client.put(formatLeaseKey(TAKEN), reservation.value);
    return created;
  }

  async function startCluster(...hosts: number[]) {
    const server = await startApiServer(hosts.map((host) => nodeObject(host)));
    onTestFinished(() => server.stop());
    return { kubernetes: { kubeconfig: server.kubeconfig('admin') } };
  }

  it('does not get the lease from watch, although it has a tunnel', async () => {
    const device = await startSecondBigip(TAKEN);
    device.drop('net/self/~Common~overlay');
    const { site, declareSecondBigip } = await createSiteWithReservation(device);
    declareSecondBigip(TAKEN);

    const watch = await startWatch(site, '--interval=5s');
    await watch.untilLogged('second has no tunnel with a self IP in that subnet');
    await watch.untilMetric('ready 0');
    expect(await readLease(TAKEN)).toEqual(reservation);

    // A self IP in the subnet is no evidence either, because the BIG-IP has neither the lease's IP nor its MAC.
    device.put('net/self', {
      name: 'overlay',
      address: '10.244.57.10/16',
      vlan: '/Common/fl-tunnel',
    });
    await watch.untilLogged('"risk":"address-unconfirmed"');
    expect(await readLease(TAKEN)).toEqual(reservation);
  });

  it('gets the lease of a Node from apply only with --confirm', async () => {
    const { run, declareSecondBigip } = await createSiteWithReservation();
    declareSecondBigip(TAKEN, await startCluster(151, 152));

    expect(await run('apply', '--yes')).toEndWith(64, { stderr: ['of Node node-152 to a BIG-IP'] });
    expect(await readLease(TAKEN)).toEqual(reservation);
  });

  it('gets the lease only with --confirm if no Node has it either', async () => {
    const { site, run, declareSecondBigip } = await createSiteWithReservation();
    declareSecondBigip(TAKEN, await startCluster(151));

    expect(await run('apply', '--yes')).toEndWith(64, { stdout: ['[vtep-mac-unverified]'] });
    expect(await run('apply', '--confirm', path.basename(site.folder))).toEndWith(0);
    expect(JSON.parse((await readLease(TAKEN))?.value ?? '')).toEqual({
      ...JSON.parse(PEER_LEASE),
      Replaced: ['10.1.10.152', '5a:7d:2e:91:0c:45'],
    });
  });
});

describe("a node that has taken a BIG-IP's lease", () => {
  it('loses it if watch has seen the BIG-IP hold it', async () => {
    const { site } = await createKeptRangeSite();
    const watch = await startWatch(site);
    await watch.untilLogged(IN_SYNC);

    await client.put(formatLeaseKey(FIRST_BIGIP), NEW_NODE, 3600);
    await untilLease(watch, FIRST_BIGIP, LEASE_VALUE);
    await watch.untilMetric('ready 1');
  });

  it('loses it as soon as the tunnel has a self IP in that subnet', async () => {
    const device = await startSecondBigip(TAKEN);
    device.drop('net/self/~Common~overlay');
    const { site, run, declareSecondBigip } = await createKeptRangeSite(device);
    declareSecondBigip(TAKEN);
    const watch = await startWatch(site, '--interval=5s');
    await expectConflict(watch);

    device.put('net/self', {
      name: 'overlay',
      address: '10.244.57.10/16',
      vlan: '/Common/fl-tunnel',
    });
    expect((await run('diff')).output).not.toContain(WARNING);
    await untilLease(watch, TAKEN, PEER_LEASE);
  });

  it("loses it without further evidence if the site file's range excludes the subnet", async () => {
    const network = JSON.parse(configWithRange(1, 39));
    const { site, run, declareSecondBigip } = await createKeptRangeSite();
    declareSecondBigip(TAKEN, { network, ignore: undefined });
    const { output } = await run('diff');
    expect(output).toContain('drain the node');
    expect(output).not.toContain(WARNING);

    await untilLease(await startWatch(site), TAKEN, PEER_LEASE);
  });
});

describe('a second BIG-IP with a free subnet in the range', () => {
  it('gets a warning only until apply has written its lease', async () => {
    const { run, declareSecondBigip } = await createKeptRangeSite();
    expect((await run('diff')).output).not.toContain('range-includes-bigip');

    declareSecondBigip(FREE);
    expect((await run('doctor', '--verbose')).output).toContain(WARNING);
    const applied = await run('apply', '--yes');
    expect(applied).toEndWith(0);
    expect(applied.output).toContain(WARNING);

    for (const command of ['diff', 'doctor --verbose']) {
      const result = await run(...command.split(' '));
      expect(result).toEndWith(0);
      expect(result.output).not.toContain(WARNING);
    }
  });
});
