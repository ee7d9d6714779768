import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpFault, BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { freePorts } from '../support/network/ports.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const MAC = TUNNEL_MACS[0] ?? '';
const LEASE = '/coreos.com/network/subnets/10.244.100.0-24';

const startWatch = useWatch();

const watchWithFlags = (site: BigIpSite, ...flags: string[]) =>
  startWatch(['watch', ...flags], { cwd: site.folder, env: site.env });
const watch = (site: BigIpSite, only: string) =>
  watchWithFlags(site, '--only', only, '--timeout', '3s');

function createSiteWithoutCis(devices: readonly BigIpSimulator[]): BigIpSite {
  const text = bigipSiteYaml(devices).replaceAll(
    '    management:',
    '    cis: false\n    management:',
  );
  return new BigIpSite(devices, { 'flannel-bigip.yaml': text });
}

function replaceStore(
  site: BigIpSite,
  nodes: Parameters<typeof bigipStoreJson>[1],
  leases = {},
): void {
  const file = path.join(site.folder, 'store.json');
  const text = bigipStoreJson(leases, nodes).replaceAll('"revision":3', '"revision":9');
  writeFileSync(`${file}.new`, text.replaceAll('"revision":2', '"revision":8'));
  renameSync(`${file}.new`, file);
}

const formatFdbRecords = (device: BigIpSimulator) =>
  device
    .list('net/fdb/tunnel/~Common~fl-tunnel/records')
    .map(({ name, endpoint }) => `${name} ${endpoint}`)
    .join(', ');
const countLogins = (device: BigIpSimulator) =>
  device.requests.filter(({ path: requestPath }) => requestPath.endsWith('/authn/login')).length;
const BOTH_RECORDS = `${NODE_1.mac} 10.1.10.151, ${NODE_2.mac} 10.1.10.152`;

it('monitors a tunnel with --dry-run and a role that cannot read its MAC', async () => {
  const device = await startDevice({ role: 'manager' });
  configureVxlanManually(device);
  const address = NODE_1.subnet.replace(/0$/, '5');
  device.put('ltm/pool', { name: 'web', members: [{ address, state: 'down' }] });
  const site = new BigIpSite([device]);
  replaceStore(site, DEFAULT_TEST_NODES, { '10.244.100.0': MAC });
  const [port] = await freePorts(1);

  const running = watchWithFlags(site, '--dry-run', '--listen', `127.0.0.1:${port}`);
  const outage = `All monitored pool members on ${NODE_1.subnet}-24 are down`;
  await running.clock.advanceUntil('the outage', () => running.stderr().includes(outage));

  expect(await (await fetch(`http://127.0.0.1:${port}/readyz`)).text()).toBe('ok\n');
  expect(running.stderr()).not.toMatch(/Failed|Would/);
});

describe('watch of a BIG-IP without CIS', () => {
  it('reconciles FDB records with the leases, logs when it is in sync, and logs out on exit', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = createSiteWithoutCis([device]);
    const running = watch(site, 'etcd,bigip');
    const splitLogAtSync = () => running.stderr().split(' info  In sync with the site file\n');
    await running.clock.advanceUntil(
      'the first in-sync message',
      () => splitLogAtSync().length === 2,
    );
    expect(formatFdbRecords(device)).toBe(BOTH_RECORDS);
    const mac = '02:00:00:00:00:51';
    replaceStore(site, [{ ...NODE_1, mac }, NODE_2], { '10.244.100.0': MAC });
    await running.clock.advanceUntil(
      'the second in-sync message',
      () => splitLogAtSync().length === 3,
    );
    const changed = `${mac} 10.1.10.151, ${NODE_2.mac} 10.1.10.152`;
    expect(formatFdbRecords(device)).toBe(changed);
    const [first, second] = splitLogAtSync();
    expect(first).toContain('action=create object="/Common/fl-tunnel');
    expect(second).toContain(
      `place=bigip-1 action=create object="/Common/fl-tunnel ${mac}" cause=mac-changed`,
    );
    expect(second).toContain(
      `action=delete object="/Common/fl-tunnel ${NODE_1.mac}" cause=mac-changed`,
    );
    replaceStore(site, []);
    await running.clock.advanceUntil('the objection', () =>
      running.stderr().includes('No node has a subnet lease in etcd'),
    );
    expect(formatFdbRecords(device)).toBe(changed);
    running.sendSignal('SIGTERM');
    expect(await running.result).toEndWith(0);
    expect([...device.tokens]).toEqual([]);
    expect(device.saves > 0).toBe(true);
    expect(running.stderr()).toMatch(/ info {2}Stopped\n$/);
  });

  it('reports another client that repeatedly reverts its writes', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = createSiteWithoutCis([device]);
    const running = watch(site, 'bigip');
    const hasRecord = () => formatFdbRecords(device).includes(NODE_2.mac);
    for (const round of [1, 2]) {
      await running.clock.advanceUntil('the record', hasRecord);
      expect(running.stderr()).not.toContain('keeps reverting changes');
      device.drop(`net/fdb/tunnel/~Common~fl-tunnel/records/${NODE_2.mac}`);
      // Each change of a lease makes `watch` read the BIG-IP.
      replaceStore(site, [{ ...NODE_1, mac: `02:00:00:00:00:5${round}` }, NODE_2]);
    }
    const expectedError = ` error Another client keeps reverting changes on bigip-1 reason="watch restored /Common/fl-tunnel ${NODE_2.mac} three times in ten minutes." fix="Find and stop the client`;
    await running.clock.advanceUntil('the error to be logged', () =>
      running.stderr().includes(expectedError),
    );
  });

  it('changes nothing while another client manages the FDB, and logs that once', async () => {
    const device = await startDevice();
    configureVxlanManually(device, { records: { '02:00:00:00:00:09': '10.1.10.199' } });
    const site = createSiteWithoutCis([device]);
    const [port] = await freePorts(1);
    const running = watchWithFlags(site, '--only', 'bigip', '--listen', `127.0.0.1:${port}`);
    const untilUnreachableNodes = (count: number) =>
      running.clock.advanceUntil(`${count} unreachable nodes`, async () => {
        const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
        return metrics.includes(`flannel_bigip_nodes_not_reached{bigip="bigip-1"} ${count}\n`);
      });
    const objection =
      'Failed to reconcile some of the routes of bigip-1 reason="The tunnel /Common/fl-tunnel has FDB records without';
    await running.clock.advanceUntil('the objection', () => running.stderr().includes(objection));
    await untilUnreachableNodes(2);

    replaceStore(site, [{ ...NODE_1, mac: '02:00:00:00:00:51' }]);
    await untilUnreachableNodes(1);
    running.sendSignal('SIGTERM');
    await running.result;
    expect(formatFdbRecords(device)).toBe('02:00:00:00:00:09 10.1.10.199');
    expect(running.stderr().split(objection)).toHaveLength(2);
  });

  it('with podRoutes, updates the MAC of a next hop after CIS has updated the FDB', async () => {
    const device = await startDevice();
    const setRecord = (mac: string) =>
      device.put('net/fdb/tunnel/~Common~fl-tunnel/records', {
        name: mac,
        endpoint: '10.1.10.151',
      });
    const listArpMacs = () => device.list('net/arp').map(({ macAddress }) => macAddress);
    configureVxlanManually(device, { records: { [NODE_1.mac]: '10.1.10.151' } });
    const text = bigipSiteYaml([device]).replace(
      '    management:',
      '    podRoutes: true\n    management:',
    );
    const site = new BigIpSite([device], { 'flannel-bigip.yaml': text });
    replaceStore(site, [NODE_1]);
    const running = watch(site, 'bigip');
    await waitUntil('the route', () => device.list('net/route').length === 1);
    expect(listArpMacs()).toEqual([NODE_1.mac]);
    const mac = '02:00:00:00:00:51';
    setRecord(mac);
    replaceStore(site, [{ ...NODE_1, mac }]);
    await running.clock.advanceUntil('the new MAC', () => listArpMacs().join() === mac);
  });

  it('continues if other BIG-IPs are unreachable or reject the password, and retries the login only on SIGHUP', async () => {
    const [unreachable, rejecting] = [
      await startDevice(),
      await startDevice({ password: 'another' }),
    ];
    const device = await startDevice();
    configureVxlanManually(device, { localAddress: '10.1.10.247', address: '10.244.102.10/16' });
    const site = createSiteWithoutCis([unreachable, rejecting, device]);
    await unreachable.stop();
    const running = watch(site, 'bigip');
    await running.clock.advanceUntil('the connection error', () =>
      running.stderr().includes('the connection was refused'),
    );
    await waitUntil('the rejected login', () =>
      running.stderr().includes('rejected the user name or password'),
    );
    await waitUntil(
      'the records on the third BIG-IP',
      () => formatFdbRecords(device) === BOTH_RECORDS,
    );
    const mac = '02:00:00:00:00:51';
    replaceStore(site, [{ ...NODE_1, mac }]);
    await running.clock.advanceUntil('the new record', () =>
      formatFdbRecords(device).startsWith(mac),
    );
    expect(countLogins(rejecting)).toBe(1);
    running.sendSignal('SIGHUP');
    await waitUntil('the second login', () => countLogins(rejecting) === 2);
    expect(running.stderr()).not.toContain(device.password);
  });
});

it.each(['--bigip-password-file', 'BIGIP_PASSWORD_FILE'])(
  'watch reloads a corrected password file in %s',
  async (source) => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = createSiteWithoutCis([device]);
    const file = path.join(site.folder, 'password');
    writeFileSync(file, 'wrong');
    const running = source.startsWith('--')
      ? watchWithFlags(site, '--only', 'bigip', source, file)
      : startWatch(['watch', '--only', 'bigip'], {
          cwd: site.folder,
          env: { ...site.env, BIGIP_PASSWORD: '', [source]: file },
        });
    await waitUntil('the rejected login', () =>
      running.stderr().includes('rejected the user name or password'),
    );
    writeFileSync(file, device.password);
    await running.clock.advanceUntil(
      'the records',
      () => formatFdbRecords(device) === BOTH_RECORDS,
    );
    expect(countLogins(device)).toBe(2);
  },
);

it('watch retries a login that `sys httpd allow` blocks, and does not blame the credentials', async () => {
  const device = await startDevice();
  configureVxlanManually(device);
  let isAllowed = false;
  device.before(() => void (isAllowed || device.fail({ answer: '403-page' })));
  const [port] = await freePorts(1);
  const running = watchWithFlags(
    createSiteWithoutCis([device]),
    '--interval',
    '5s',
    '--listen',
    `127.0.0.1:${port}`,
  );
  await running.clock.advanceUntil('the third login', () => countLogins(device) >= 3);
  expect(running.stderr()).toContain('tmsh list sys httpd allow');
  const metrics = await fetch(`http://127.0.0.1:${port}/metrics`);
  expect(await metrics.text()).toContain('login_refused{bigip="bigip-1"} 0');

  isAllowed = true;
  await running.clock.advanceUntil('the records', () => formatFdbRecords(device) === BOTH_RECORDS);
});

it('watch reports rejected credentials that worked before, and keeps running', async () => {
  const device = await startDevice();
  configureVxlanManually(device);
  const site = createSiteWithoutCis([device]);
  const [port] = await freePorts(1);
  const running = watchWithFlags(site, '--listen', `127.0.0.1:${port}`);
  const fetchEndpoint = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`);
    return `${response.status} ${await response.text()}`;
  };
  await running.clock.advanceUntil('the in-sync message', () =>
    running.stderr().includes('In sync with the site file'),
  );
  expect(await fetchEndpoint('metrics')).toContain('login_refused{bigip="bigip-1"} 0');
  device.fail({ path: '/authn/login', answer: '401-refused' });
  running.sendSignal('SIGHUP');
  await waitUntil('the rejected login', async () =>
    (await fetchEndpoint('readyz')).match(
      /^503 .* rejected the user name .* retried every hour\.$/m,
    ),
  );
  expect(await fetchEndpoint('metrics')).toContain('login_refused{bigip="bigip-1"} 1');
  expect(await fetchEndpoint('healthz')).toBe('200 ok\n');
});

it.each<[what: string, faults: readonly BigIpFault[]]>([
  [
    'is busy, loses requests and refuses good tokens',
    [
      { answer: '401-starting', path: '/authn/login' },
      { answer: '401-page', path: '/net/self' },
      { answer: '503-task', method: 'POST', path: '/records' },
      { answer: '502-page', method: 'POST', path: '/net/route', afterwards: true },
      { answer: '401-page', method: 'DELETE', path: '/authz/tokens' },
    ],
  ],
  ['knows no login provider', [{ answer: '401-provider', path: '/authn/login' }]],
])('watch tolerates a BIG-IP that %s, and leaves no token behind', async (_, faults) => {
  const device = await startDevice();
  configureVxlanManually(device);
  for (const fault of faults) device.fail(fault);
  const running = watchWithFlags(
    createSiteWithoutCis([device]),
    '--only',
    'etcd,bigip',
    '--timeout',
    '18s',
  );
  running.clock.freeze();
  await running.clock.advanceUntil('the records', () =>
    running.stderr().includes('In sync with the site file'),
  );
  expect(formatFdbRecords(device)).toBe(BOTH_RECORDS);
  running.sendSignal('SIGTERM');
  expect(await running.result).toEndWith(0);
  expect(running.stderr()).not.toMatch(/ (warn|error) /);
  expect([...device.tokens]).toEqual([]);
});

describe('watch of leases with vtepMAC: device', () => {
  const readLease = (site: BigIpSite) => {
    const { keys } = JSON.parse(readFileSync(path.join(site.folder, 'store.json'), 'utf8'));
    return keys[LEASE]?.value;
  };

  it('writes the MAC of the tunnel, and updates it after the tunnel is recreated', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = new BigIpSite([device]);
    const running = watch(site, 'etcd,bigip');
    await running.clock.advanceUntil('the lease', () => readLease(site)?.includes(MAC));
    device.drop('net/self/~Common~overlay');
    device.drop('net/tunnels/tunnel/~Common~fl-tunnel');
    configureVxlanManually(device);
    running.sendSignal('SIGHUP');
    await running.clock.advanceUntil('the new MAC', () =>
      readLease(site)?.includes(TUNNEL_MACS[1] ?? ''),
    );
    expect(running.stderr()).not.toContain(' error ');
  });

  it("reclaims the BIG-IP's lease from a node", async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = new BigIpSite([device]);
    const running = watch(site, 'etcd,bigip');
    await running.clock.advanceUntil('the lease', () => readLease(site)?.includes(MAC));

    const intruder = { number: 153, subnet: '10.244.100.0', mac: '02:00:00:00:00:53' };
    replaceStore(site, [NODE_1, NODE_2, intruder]);
    expect(readLease(site)).toContain(intruder.mac);

    await running.clock.advanceUntil('the reclaimed lease', () => readLease(site)?.includes(MAC));
  });

  it('restores a deleted lease with its last MAC while the BIG-IP is unreachable', async () => {
    const device = await startDevice();
    configureVxlanManually(device);
    const site = new BigIpSite([device], {
      'store.json': bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[2] ?? '' }),
    });
    device.fail({ answer: '503-html', times: 1000 });
    const running = watch(site, 'etcd,bigip');
    await running.clock.advanceUntil('a warning', () => running.stderr().includes('warn'));
    await waitUntil('etcd to be read', () => running.stderr().includes('Connected to etcd'));
    replaceStore(site, DEFAULT_TEST_NODES);
    await running.clock.advanceUntil('the lease', () => readLease(site)?.includes(TUNNEL_MACS[2]));
  });
});
