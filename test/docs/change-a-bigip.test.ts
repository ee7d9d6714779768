/** Runs the commands of "Change a BIG-IP" as the guide prints them. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const startDevice = useBigipSimulators();
const [OLD_MAC = '', NEW_MAC = '', PEER_MAC = ''] = TUNNEL_MACS;
const OLD_IP = '10.1.10.245';
const NEW_IP = '10.1.10.247';
/** No CIS runs in these tests, so `doctor` finds the tunnel's entries only if `apply` writes them. */
const WITHOUT_CIS = { cis: false };
const PING = 'POST util/ping';
const PREPARE = 'Prepare the new device';
const MOVE = 'Move the lease';
const UPGRADE = 'Upgrade a BIG-IP';
const RESTORE = 'Restore a UCS archive';

function listCommands(title: string): string[][] {
  return readPage('docs/guides/change-a-bigip.md')
    .filter((section) => section.title === title)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []))
    .map((args) => args.map((word) => (word === 'SITE' ? 'site-a' : word)));
}

/** Runs the commands of a section, accepts their prompts, and returns their exit codes. */
async function runSection(site: BigIpSite, title: string): Promise<(number | null)[]> {
  const codes = [];
  for (const args of listCommands(title)) {
    const isUnanswered = args[0] === 'apply' && !args.includes('--confirm');
    codes.push((await site.run(isUnanswered ? [...args, '--yes'] : args)).code);
  }
  return codes;
}

async function startUnit(address: string, mac: string): Promise<BigIpSimulator> {
  const device = await startDevice({ macs: [mac], macDelay: 0 });
  for (const { name } of device.list('net/self')) device.drop(`net/self/~Common~${name}`);
  device.put('net/self', { name: 'internal', address: `${address}/24`, vlan: '/Common/internal' });
  return device;
}

/** Starts a device with the tunnel and the self IPs of another one, but with a new MAC. */
async function restoreWithNewMac(oldDevice: BigIpSimulator): Promise<BigIpSimulator> {
  const newDevice = await startUnit(OLD_IP, NEW_MAC);
  for (const collection of [
    'net/tunnels/vxlan',
    'net/tunnels/tunnel',
    'net/self',
    'net/fdb/tunnel/~Common~fl-tunnel/records',
    'net/arp',
    'net/route',
  ]) {
    const isMissing = ({ name }: Record<string, unknown>) =>
      newDevice.list(collection).every((object) => object['name'] !== name);
    for (const object of oldDevice.list(collection).filter(isMissing))
      newDevice.put(collection, object);
  }
  return newDevice;
}

function describeEntry(publicIP: string, { url, fingerprint }: BigIpSimulator) {
  const addresses = { subnet: '10.244.100.0/24', selfIP: '10.244.100.10', publicIP };
  return { name: 'bigip-1', ...addresses, vtepMAC: 'device', management: { url, fingerprint } };
}

async function createSite(store: 'etcd' | 'Kubernetes', oldDevice: BigIpSimulator) {
  const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  onTestFinished(() => api.stop());
  const settings =
    store === 'etcd'
      ? `etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, SubnetMin: 10.244.10.0, SubnetMax: 10.244.99.0, SubnetLen: 24, Backend: { Type: vxlan } }`
      : `subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }`;
  const site = new BigIpSite([oldDevice]);

  return {
    site,
    declare(...bigips: object[]): void {
      const text = `${siteFileHeader('site-a')}${settings}\nbigips: ${JSON.stringify(bigips)}\n`;
      writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
    },
    /** Returns the public IP and the MAC to which the nodes send the packets for bigip-1. */
    readDestination(): string[] {
      if (store === 'etcd') {
        const { PublicIP, BackendData } = JSON.parse(readBigipLeaseValue(site) ?? '');
        return [PublicIP, BackendData.VtepMAC];
      }
      const { annotations = {} } = api.store.get('bigip-1').metadata;
      const read = (name: string) => annotations[`flannel.alpha.coreos.com/${name}`] ?? '';
      return [read('public-ip'), JSON.parse(read('backend-data')).VtepMAC];
    },
  };
}

describe.each(['etcd', 'Kubernetes'] as const)('with leases in %s', (store) => {
  async function setUp(settings = {}) {
    const oldDevice = await startUnit(OLD_IP, OLD_MAC);
    const context = await createSite(store, oldDevice);
    context.declare({ ...describeEntry(OLD_IP, oldDevice), ...settings });
    expect(await context.site.run(['apply', '--yes'])).toEndWith(0);
    return { ...context, oldDevice };
  }

  it.each([NEW_MAC, OLD_MAC])('moves the lease last, to another IP and the MAC %s', async (mac) => {
    const { site, declare, readDestination } = await setUp();
    const newDevice = await startUnit(NEW_IP, mac);
    declare(describeEntry(NEW_IP, newDevice));

    expect(await runSection(site, PREPARE)).toEqual([mac === OLD_MAC ? 0 : 2]);
    expect(newDevice.macOf('/Common/fl-tunnel')).toBe(mac);
    expect(readDestination()).toEqual([OLD_IP, OLD_MAC]);

    expect(await runSection(site, MOVE)).toEqual([2, 0]);
    expect(readDestination()).toEqual([NEW_IP, mac]);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('moves the lease to a device with the old IP', async () => {
    const { site, declare, readDestination } = await setUp();
    declare(describeEntry(OLD_IP, await startUnit(OLD_IP, NEW_MAC)));

    expect(await runSection(site, MOVE)).toEqual([2, 0]);
    expect(readDestination()).toEqual([OLD_IP, NEW_MAC]);
  });

  it('finds nothing to do after a reboot that keeps the MAC', async () => {
    const { site, oldDevice } = await setUp(WITHOUT_CIS);
    oldDevice.reboot();

    expect(await runSection(site, UPGRADE)).toEqual([0, 0]);
  });

  it.each(['device', OLD_MAC])(
    'notices a restored tunnel with another MAC, and updates the lease (vtepMAC: %s)',
    async (vtepMAC) => {
      const { site, declare, readDestination, oldDevice } = await setUp(WITHOUT_CIS);
      const newDevice = await restoreWithNewMac(oldDevice);
      const entry = { ...describeEntry(OLD_IP, newDevice), ...WITHOUT_CIS };
      declare({ ...entry, vtepMAC });
      expect(await runSection(site, UPGRADE)).toEqual([2, 2]);

      if (vtepMAC === OLD_MAC) declare({ ...entry, vtepMAC: NEW_MAC });
      expect(await runSection(site, 'A new MAC in a site file')).toEqual([0, 0]);
      expect(readDestination()).toEqual([OLD_IP, NEW_MAC]);
      expect(listWriteRequests(newDevice).filter((write) => write !== PING)).toEqual([]);
    },
  );

  it('cannot notice another MAC without an account, so list shows the MAC to compare', async () => {
    const { site, declare, oldDevice } = await setUp();
    declare({ ...describeEntry(OLD_IP, oldDevice), vtepMAC: OLD_MAC, management: undefined });

    expect(await site.run(['diff'])).toEndWith(0);
    expect(await site.run(['list'])).toEndWith(0, { stdout: [OLD_MAC] });
  });

  it('creates the tunnel again after the restore of an archive that lacks it', async () => {
    const { site, declare, readDestination } = await setUp(WITHOUT_CIS);
    declare({ ...describeEntry(OLD_IP, await startUnit(OLD_IP, OLD_MAC)), ...WITHOUT_CIS });

    expect(await runSection(site, RESTORE)).toEqual([2, 0, 0]);
    expect(readDestination()).toEqual([OLD_IP, OLD_MAC]);
  });

  it('changes the address, and returns to the old one, with an account that cannot read the MAC', async () => {
    const device = await startDevice({ macs: TUNNEL_MACS, macDelay: 0, role: 'resource-admin' });
    device.put('net/self', { name: 'second', address: `${NEW_IP}/24`, vlan: '/Common/internal' });
    const { site, declare, readDestination } = await createSite(store, device);
    const apply = (publicIP: string, vtepMAC: string, ...flags: string[]) => {
      declare({ ...describeEntry(publicIP, device), vtepMAC });
      return site.run(['apply', ...flags, '--confirm', 'site-a']);
    };
    await apply(OLD_IP, OLD_MAC, '--only', 'bigip');
    expect(await apply(OLD_IP, OLD_MAC)).toEndWith(0);

    const tunnelRun = await apply(NEW_IP, OLD_MAC, '--only', 'bigip', '--replace');
    const leaseRun = await apply(NEW_IP, NEW_MAC);
    expect(readDestination()).toEqual([NEW_IP, NEW_MAC]);

    const runIds = [leaseRun, tunnelRun].map((run) => extractRollbackArgs(run)[1] ?? '');
    expect(await site.run(['restore', ...runIds, '--confirm', 'site-a'])).toEndWith(1);
    const restoredMac = device.macOf('/Common/fl-tunnel') ?? '';
    expect(await apply(OLD_IP, restoredMac)).toEndWith(0);
    expect(readDestination()).toEqual([OLD_IP, restoredMac]);
  });

  it('moves the lease without an account', async () => {
    const { site, declare, readDestination, oldDevice } = await setUp();
    declare({ ...describeEntry(NEW_IP, oldDevice), vtepMAC: NEW_MAC, management: undefined });

    expect(await runSection(site, MOVE)).toEqual([2, 0]);
    expect(readDestination()).toEqual([NEW_IP, NEW_MAC]);
  });

  it("changes nothing on a replaced unit's peer", async () => {
    const { site, declare, readDestination, oldDevice } = await setUp();
    const peer = await startUnit('10.1.10.246', PEER_MAC);
    const peerAddresses = { subnet: '10.244.101.0/24', selfIP: '10.244.101.10' };
    const peerEntry = { ...describeEntry('10.1.10.246', peer), name: 'bigip-2', ...peerAddresses };
    declare(describeEntry(OLD_IP, oldDevice), peerEntry);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const earlierWrites = listWriteRequests(peer);
    declare(describeEntry(NEW_IP, await startUnit(NEW_IP, NEW_MAC)), peerEntry);

    expect(await runSection(site, PREPARE)).toEqual([2]);
    expect(await runSection(site, MOVE)).toEqual([2, 0]);
    expect(readDestination()).toEqual([NEW_IP, NEW_MAC]);
    expect(listWriteRequests(peer)).toEqual(earlierWrites);
  });
});

it('moves a BIG-IP to another subnet with a site file', async () => {
  const device = await startUnit(OLD_IP, OLD_MAC);
  const { site, declare } = await createSite('etcd', device);
  declare(describeEntry(OLD_IP, device));
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  declare({ ...describeEntry(OLD_IP, device), subnet: '10.244.200.0/24', selfIP: '10.244.200.10' });
  const [addLease = [], pruneLease = []] = listCommands('Move it with a site file');

  expect(await site.run([...addLease, '--yes'])).toEndWith(0, {
    stdout: ['tmsh delete net self 10.244.100.10'],
  });
  device.drop('net/self/~Common~10.244.100.10');
  expect(await site.run([...pruneLease, '--yes'])).toEndWith(0);

  expect(readBigipLeaseValue(site, '10.244.100.0')).toBeNull();
  expect(readBigipLeaseValue(site, '10.244.200.0')).toContain(OLD_MAC);
  expect(await site.run(['diff'])).toEndWith(0);
});

describe('with static routes', () => {
  const listRoutes = (device: BigIpSimulator) =>
    device
      .list('net/route')
      .map(({ network, gw }) => `${network} ${gw}`)
      .toSorted();
  const describeRoutesEntry = (publicIP: string, { url, fingerprint }: BigIpSimulator) => ({
    name: 'bigip-1',
    mode: 'static-routes',
    publicIP,
    management: { url, fingerprint },
  });

  async function setUp() {
    const device = await startUnit(OLD_IP, OLD_MAC);
    const context = await createSite('Kubernetes', device);
    context.declare(describeRoutesEntry(OLD_IP, device));
    expect(await context.site.run(['apply', '--yes'])).toEndWith(0);
    const routes = listRoutes(device);
    expect(routes).toHaveLength(2);
    return { ...context, device, routes };
  }

  it('finds nothing to do after a reboot', async () => {
    const { site, device } = await setUp();
    device.reboot();

    expect(await runSection(site, UPGRADE)).toEqual([0, 0]);
  });

  it('adds the route that an archive lacks', async () => {
    const { site, device, routes } = await setUp();
    const [newerRoute] = device.list('net/route');
    device.drop(`net/route/~Common~${newerRoute?.['name']}`);

    expect(await runSection(site, RESTORE)).toEqual([2, 0, 0]);
    expect(listRoutes(device)).toEqual(routes);
  });

  it('needs confirmation if all nodes have changed since the archive was saved', async () => {
    const { site, device, routes } = await setUp();
    for (const [index, route] of device.list('net/route').entries())
      device.put('net/route', { ...route, gw: `10.1.10.${90 + index}` });

    expect(await runSection(site, RESTORE)).toEqual([2, 64, 2]);
    expect(await site.run(['apply', '--confirm', 'site-a'])).toEndWith(0);
    expect(listRoutes(device)).toEqual(routes);
  });

  it('gives a new device the routes, and leaves those of the old one', async () => {
    const { site, declare, device, routes } = await setUp();
    const newDevice = await startUnit(NEW_IP, NEW_MAC);
    const newEntry = { ...describeRoutesEntry(NEW_IP, newDevice), name: 'bigip-2' };
    declare(describeRoutesEntry(OLD_IP, device), newEntry);

    expect(await runSection(site, 'A BIG-IP with static routes')).toEqual([0, 0]);
    expect(listRoutes(newDevice)).toEqual(routes);
    expect(listRoutes(device)).toEqual(routes);
  });
});
