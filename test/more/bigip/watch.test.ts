import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpFault, BigIpSimulator } from '../../support/bigip/device.ts';
import { configureVxlanManually } from '../../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { useWatch } from '../../support/cli/watch.ts';
import { freePorts } from '../../support/network/ports.ts';
import { waitUntil } from '../../support/wait.ts';

const device = useBigipSimulators();
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const MAC = TUNNEL_MACS[0] ?? '';
const LEASE = '/coreos.com/network/subnets/10.244.100.0-24';

const startWatch = useWatch();

const watchWithFlags = (site: BigIpSite, ...flags: string[]) =>
  startWatch(['watch', ...flags], { cwd: site.folder, env: site.env });
const watch = (site: BigIpSite, only: string) =>
  watchWithFlags(site, '--only', only, '--timeout', '3s');

/** A site without CIS. */
function siteOf(devices: readonly BigIpSimulator[]): BigIpSite {
  const text = bigipSiteYaml(devices).replaceAll(
    '    management:',
    '    cis: false\n    management:',
  );
  return new BigIpSite(devices, { 'flannel-bigip.yaml': text });
}

function put(site: BigIpSite, nodes: Parameters<typeof bigipStoreJson>[1], leases = {}): void {
  const file = path.join(site.folder, 'store.json');
  const text = bigipStoreJson(leases, nodes).replaceAll('"revision":3', '"revision":9');
  writeFileSync(`${file}.new`, text.replaceAll('"revision":2', '"revision":8'));
  renameSync(`${file}.new`, file);
}

const recordsOf = (one: BigIpSimulator) =>
  one
    .list('net/fdb/tunnel/~Common~fl-tunnel/records')
    .map(({ name, endpoint }) => `${name} ${endpoint}`)
    .join(', ');
const loginsOf = (one: BigIpSimulator) =>
  one.requests.filter(({ path: at }) => at.endsWith('/authn/login')).length;
const BOTH = `${NODE_1.mac} 10.1.10.151, ${NODE_2.mac} 10.1.10.152`;

describe('watch of a BIG-IP without CIS', () => {
  it('reconciles FDB records with the leases, logs when it is in sync, and logs out on exit', async () => {
    const one = await device();
    configureVxlanManually(one);
    const site = siteOf([one]);
    const running = watch(site, 'etcd,bigip');
    const said = () => running.stderr().split(' info  In sync with the site file\n');
    await running.clock.advanceUntil('the first time', () => said().length === 2);
    expect(recordsOf(one)).toBe(BOTH);
    const mac = '02:00:00:00:00:51';
    put(site, [{ ...NODE_1, mac }, NODE_2], { '10.244.100.0': MAC });
    await running.clock.advanceUntil('the second time', () => said().length === 3);
    const changed = `${mac} 10.1.10.151, ${NODE_2.mac} 10.1.10.152`;
    expect(recordsOf(one)).toBe(changed);
    const [first, second] = said();
    expect(first).toContain('Created /Common/fl-tunnel');
    expect(second).toContain(`Created /Common/fl-tunnel ${mac} place=bigip-1`);
    expect(second).toContain(`Deleted /Common/fl-tunnel ${NODE_1.mac}`);
    put(site, []);
    await running.clock.advanceUntil('the objection', () =>
      running.stderr().includes('No node has a subnet lease in etcd'),
    );
    expect(recordsOf(one)).toBe(changed);
    running.sendSignal('SIGTERM');
    expect(await running.result).toEndWith(0);
    expect([...one.tokens]).toEqual([]);
    expect(one.saves > 0).toBe(true);
    expect(running.stderr()).toMatch(/ info {2}Stopped\n$/);
  });

  it('reports another client that repeatedly reverts its writes', async () => {
    const one = await device();
    configureVxlanManually(one);
    const site = siteOf([one]);
    const running = watch(site, 'bigip');
    const isThere = () => recordsOf(one).includes(NODE_2.mac);
    for (const n of [1, 2]) {
      await running.clock.advanceUntil('the record', isThere);
      expect(running.stderr()).not.toContain('keeps reverting changes');
      one.drop(`net/fdb/tunnel/~Common~fl-tunnel/records/${NODE_2.mac}`);
      // Each change makes it look at the BIG-IP.
      put(site, [{ ...NODE_1, mac: `02:00:00:00:00:5${n}` }, NODE_2]);
    }
    const said = ` error Another client keeps reverting changes on bigip-1 reason="watch restored /Common/fl-tunnel ${NODE_2.mac} three times in ten minutes." fix="Find and stop the client`;
    await running.clock.advanceUntil('it to be said', () => running.stderr().includes(said));
  });

  it('changes nothing while another client manages the FDB, and logs that once', async () => {
    const one = await device();
    configureVxlanManually(one, { records: { '02:00:00:00:00:09': '10.1.10.199' } });
    const site = siteOf([one]);
    const running = watch(site, 'bigip');
    const trouble =
      'Failed to reconcile some of the routes of bigip-1 reason="The tunnel /Common/fl-tunnel has FDB records without';
    await running.clock.advanceUntil('the objection', () => running.stderr().includes(trouble));
    put(site, [{ ...NODE_1, mac: '02:00:00:00:00:51' }]);
    running.sendSignal('SIGTERM');
    await running.result;
    expect(recordsOf(one)).toBe('02:00:00:00:00:09 10.1.10.199');
    expect(running.stderr().split(trouble)).toHaveLength(2);
  });

  it('with podRoutes, updates the MAC of a next hop after CIS has updated the FDB', async () => {
    const one = await device();
    const setRecord = (mac: string) =>
      one.put('net/fdb/tunnel/~Common~fl-tunnel/records', { name: mac, endpoint: '10.1.10.151' });
    const macs = () => one.list('net/arp').map(({ macAddress }) => macAddress);
    configureVxlanManually(one, { records: { [NODE_1.mac]: '10.1.10.151' } });
    const text = bigipSiteYaml([one]).replace(
      '    management:',
      '    podRoutes: true\n    management:',
    );
    const site = new BigIpSite([one], { 'flannel-bigip.yaml': text });
    put(site, [NODE_1]);
    const running = watch(site, 'bigip');
    await waitUntil('the route', () => one.list('net/route').length === 1);
    expect(macs()).toEqual([NODE_1.mac]);
    const mac = '02:00:00:00:00:51';
    setRecord(mac);
    put(site, [{ ...NODE_1, mac }]);
    await running.clock.advanceUntil('the new MAC', () => macs().join() === mac);
  });

  it('continues if other BIG-IPs are unreachable or reject the password, and retries the login only on SIGHUP', async () => {
    const [silent, refusing] = [await device(), await device({ password: 'another' })];
    const one = await device();
    configureVxlanManually(one, { localAddress: '10.1.10.247', address: '10.244.102.10/16' });
    const site = siteOf([silent, refusing, one]);
    await silent.stop();
    const running = watch(site, 'bigip');
    await running.clock.advanceUntil('the silence', () =>
      running.stderr().includes('the connection was refused'),
    );
    await waitUntil('the refusal', () =>
      running.stderr().includes('rejected the user name or password'),
    );
    await waitUntil('the records of the third', () => recordsOf(one) === BOTH);
    const mac = '02:00:00:00:00:51';
    put(site, [{ ...NODE_1, mac }]);
    await running.clock.advanceUntil('the new record', () => recordsOf(one).startsWith(mac));
    expect(loginsOf(refusing)).toBe(1);
    running.sendSignal('SIGHUP');
    await waitUntil('the second try', () => loginsOf(refusing) === 2);
    expect(running.stderr()).not.toContain(one.password);
  });
});

it('watch reloads a corrected password file', async () => {
  const one = await device();
  configureVxlanManually(one);
  const site = siteOf([one]);
  const file = path.join(site.folder, 'password');
  writeFileSync(file, 'wrong');
  const running = watchWithFlags(site, '--only', 'bigip', '--bigip-password-file', file);
  await waitUntil('the refusal', () =>
    running.stderr().includes('rejected the user name or password'),
  );
  writeFileSync(file, one.password);
  await running.clock.advanceUntil('the records', () => recordsOf(one) === BOTH);
  expect(loginsOf(one)).toBe(2);
});

it('watch reports rejected credentials that worked before, and keeps running', async () => {
  const one = await device();
  configureVxlanManually(one);
  const site = siteOf([one]);
  const [port] = await freePorts(1);
  const running = watchWithFlags(site, '--listen', `127.0.0.1:${port}`);
  const ask = async (path: string) => {
    const answer = await fetch(`http://127.0.0.1:${port}/${path}`);
    return `${answer.status} ${await answer.text()}`;
  };
  await running.clock.advanceUntil('the start', () =>
    running.stderr().includes('In sync with the site file'),
  );
  expect(await ask('metrics')).toContain('login_refused{bigip="bigip-1"} 0');
  one.fail({ path: '/authn/login', answer: '401-refused' });
  running.sendSignal('SIGHUP');
  await waitUntil('the refusal', async () =>
    (await ask('readyz')).match(/^503 .* rejected the user name .* retried every hour\.$/m),
  );
  expect(await ask('metrics')).toContain('login_refused{bigip="bigip-1"} 1');
  expect(await ask('healthz')).toBe('200 ok\n');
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
  const one = await device();
  configureVxlanManually(one);
  for (const fault of faults) one.fail(fault);
  // Skipped time counts towards the deadline for retries, so the timeout is 3 s plus the 15 s that may be skipped.
  const running = watchWithFlags(siteOf([one]), '--only', 'etcd,bigip', '--timeout', '18s');
  await running.clock.advanceUntil('the records', () =>
    running.stderr().includes('In sync with the site file'),
  );
  expect(recordsOf(one)).toBe(BOTH);
  running.sendSignal('SIGTERM');
  expect(await running.result).toEndWith(0);
  expect(running.stderr()).not.toMatch(/ (warn|error) /);
  expect([...one.tokens]).toEqual([]);
});

describe('watch of leases with vtepMAC: device', () => {
  const leaseOf = (site: BigIpSite) => {
    const { keys } = JSON.parse(readFileSync(path.join(site.folder, 'store.json'), 'utf8'));
    return keys[LEASE]?.value;
  };

  it('writes the MAC of the tunnel, and updates it after the tunnel is recreated', async () => {
    const one = await device();
    configureVxlanManually(one);
    const site = new BigIpSite([one]);
    const running = watch(site, 'etcd,bigip');
    await running.clock.advanceUntil('the lease', () => leaseOf(site)?.includes(MAC));
    one.drop('net/self/~Common~overlay');
    one.drop('net/tunnels/tunnel/~Common~fl-tunnel');
    configureVxlanManually(one);
    running.sendSignal('SIGHUP');
    await running.clock.advanceUntil('the new MAC', () =>
      leaseOf(site)?.includes(TUNNEL_MACS[1] ?? ''),
    );
    expect(running.stderr()).not.toContain(' error ');
  });

  it('restores a deleted lease with its last MAC while the BIG-IP is unreachable', async () => {
    const one = await device();
    configureVxlanManually(one);
    const site = new BigIpSite([one], {
      'store.json': bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[2] ?? '' }),
    });
    one.fail({ answer: '503-html', times: 1000 });
    const running = watch(site, 'etcd,bigip');
    await running.clock.advanceUntil('the trouble', () => running.stderr().includes('warn'));
    await waitUntil('etcd to be read', () => running.stderr().includes('Connected to etcd'));
    put(site, DEFAULT_TEST_NODES);
    await running.clock.advanceUntil('the lease', () => leaseOf(site)?.includes(TUNNEL_MACS[2]));
  });
});
