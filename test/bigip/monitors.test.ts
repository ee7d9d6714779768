import { describe, expect, it, onTestFinished } from 'vitest';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import { MonitorIndex } from '../../src/core/traffic/monitor-strength.ts';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { MonitorCache } from '../../src/providers/bigip/ltm/monitors.ts';
import { readPools } from '../../src/providers/bigip/ltm/read-pools.ts';
import { putMonitor, putPool } from '../support/bigip/applications.ts';
import type { JsonFields } from '../support/bigip/types.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { serveCluster } from '../support/existing-setup.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';

const MEMBERS = [{ address: '10.244.1.5', port: 8080, state: 'up' }] as const;
const MONITOR = '/k8s/Shared/web_http_80';
const ELEVEN_MINUTES_MS = 660_000;

const startSimulator = useBigipSimulators();

async function connect(fields: JsonFields = {}) {
  const bigip = await startSimulator();
  const clock = new FastForwardClock();
  const { url, ca, user, password } = bigip;
  const client = new DeviceClient({
    ...{ url, ca, user, password, fingerprint: null, insecure: false },
    ...{ timeout: 10_000, clock },
  });
  onTestFinished(() => client.close());
  await client.open();
  putMonitor(bigip, 'http', MONITOR, fields);
  putPool(bigip, '/k8s/Shared/web', MEMBERS, MONITOR);

  const cache = new MonitorCache(clock);
  return {
    bigip,
    clock,
    client,
    cache,
    readMonitors: async () => (await readPools(client, undefined, cache)).monitors,
    listRequests: () =>
      bigip.requests.map(({ url }) => url).filter((url) => url.includes('/monitor/')),
  };
}

it.each([
  ['*:*', {}],
  ['*.*', {}],
  ['*%2:*', {}],
  ['*:10254', { port: 10254 }],
  ['*:https', { port: 443 }],
  ['192.0.2.9%2:80', { address: '192.0.2.9%2', port: 80 }],
  ['192.0.2.9:*', { address: '192.0.2.9' }],
  ['2001:db8::9.80', { address: '2001:db8::9', port: 80 }],
])('reads the destination %s', async (destination, expected) => {
  const { readMonitors } = await connect({ destination });
  expect(await readMonitors()).toEqual([
    { path: MONITOR, type: 'http', needsReply: false, ...expected },
  ]);
});

it.each([
  [String.raw`GET /\r\n`, 'GET /'],
  [
    String.raw`HEAD /up?key=secret HTTP/1.1\r\nCookie: secret\r\nhost: shop:81\r\n\r\n`,
    'HEAD /up shop:81',
  ],
  ['POST /up HTTP/1.1\r\nAuthorization: Basic secret\r\n\r\nHost: secret', 'POST /up'],
  ['GET /up HTTP/1.1\nHost: user:secret@shop secret\n', 'GET /up shop'],
  ['GET http://user:secret@shop/up#secret HTTP/1.0', 'GET /up shop'],
  ['GET https://shop?secret', 'GET / shop'],
  ['GET /up;jsessionid=secret', 'GET /up'],
  ['GET /status&apikey=secret HTTP/1.1', 'GET /status'],
  [String.raw`GET /up\x0d\x0aCookie:secret`, 'GET /up'],
  ['GET /\u001b[2J\u202e', 'GET /%1B[2J%E2%80%AE'],
  ['GET http://user:sec/ret@shop/', ''],
  ['GET secret', ''],
  [String.raw`AUTH /secret\r\nPING\r\n`, ''],
])('reduces the send string %j to %j', async (send, expected) => {
  const { readMonitors } = await connect({ send });
  const [monitor] = (await readMonitors()) ?? [];
  expect(Object.values(monitor?.request ?? {}).join(' ')).toBe(expected);
});

it.each([
  ['http', String.raw`GET /health\r\nHost: HTTP/1.1\r\n`, 'no-version'],
  ['https', 'GET /health', 'no-version'],
  ['http', 'HTTP GET /', 'no-request'],
  ['http', '/', 'no-request'],
  ['http', String.raw`GET /health HTTP/1.0\r\n\r\n`, undefined],
  ['http', String.raw`PROPFIND /files HTTP/1.1\r\n\r\n`, undefined],
  ['http', 'OPTIONS * HTTP/1.1', undefined],
  ['http', '', undefined],
  ['http2', 'GET /', undefined],
  ['tcp', 'PING', undefined],
])(
  'in a monitor of the type %s, the send string %j has the defect %s',
  async (type, send, defect) => {
    const { bigip, readMonitors } = await connect();
    putMonitor(bigip, type, '/Common/custom', { send });
    putPool(bigip, '/k8s/Shared/web', MEMBERS, '/Common/custom');
    expect((await readMonitors())?.map(({ sendDefect }) => sendDefect)).toEqual([defect]);
  },
);

describe('the requests for monitors', () => {
  it('are none for built-in monitors', async () => {
    const { bigip, readMonitors, listRequests } = await connect();
    putPool(bigip, '/k8s/Shared/web', MEMBERS, '/Common/inband and /Common/http');
    expect(await readMonitors()).toMatchObject([{ type: 'inband' }, { type: 'http' }]);
    expect(listRequests()).toEqual([]);
  });

  it('are one for many pools whose monitors name their type, and omit passwords', async () => {
    const { bigip, readMonitors, listRequests } = await connect();
    for (let index = 0; index < 50; index++) {
      putMonitor(bigip, 'http', `${MONITOR}_${index}`);
      putPool(bigip, `/k8s/Shared/web_${index}`, MEMBERS, `${MONITOR}_${index}`);
    }
    expect(await readMonitors()).toHaveLength(51);
    expect(listRequests()).toEqual([
      expect.stringContaining('http?$select=fullPath,destination,send,recv&'),
    ]);
  });

  it('are repeated only for a new monitor, or after ten minutes', async () => {
    const { bigip, clock, readMonitors, listRequests } = await connect();
    putPool(bigip, '/Common/directory', MEMBERS, '/Common/ldap');
    await readMonitors();
    const count = listRequests().length;
    putMonitor(bigip, 'http', MONITOR, { destination: '*:10254' });
    await readMonitors();
    expect(listRequests()).toHaveLength(count);

    putMonitor(bigip, 'inband', '/Common/passive');
    putPool(bigip, '/Common/new', MEMBERS, '/Common/passive');
    expect(await readMonitors()).toContainEqual({
      path: '/Common/passive',
      type: 'inband',
      needsReply: false,
    });

    await clock.sleep(ELEVEN_MINUTES_MS);
    expect(await readMonitors()).toContainEqual({
      path: MONITOR,
      type: 'http',
      port: 10254,
      needsReply: false,
    });
  });

  it('are repeated after ten minutes even if the pools are read every minute', async () => {
    const { clock, readMonitors, listRequests } = await connect();
    for (let minute = 0; minute <= 15; minute++) {
      await readMonitors();
      await clock.sleep(60_000);
    }
    expect(listRequests()).toHaveLength(2);
  });

  it('do not delay a caller that stops waiting for the policies', async () => {
    const { client, cache } = await connect();
    let pendingRead: Promise<unknown> = Promise.resolve();
    const skipWait = async (read: () => Promise<unknown>) => {
      pendingRead = read();
      return null;
    };
    expect((await readPools(client, skipWait, cache)).monitors).toBeUndefined();
    await pendingRead;
    expect(cache.select(new Set([MONITOR]))).toHaveLength(1);
  });
});

describe('if the monitors are denied', () => {
  const DENIAL = { path: 'ltm/monitor/', answer: 'role', times: 100 } as const;

  it('only the names of UDP and ICMP monitors count', async () => {
    const { bigip, client } = await connect({ destination: '192.0.2.9:80' });
    putPool(bigip, '/k8s/Shared/dns', MEMBERS, '/k8s/Shared/dns_udp_53');
    bigip.fail(DENIAL);
    const listing = await readPools(client);
    const index = new MonitorIndex(listing);
    const kinds = listing.members.map((member) => index.weigh(member).monitorKind);
    expect(kinds.sort()).toEqual(['own-port', 'udp']);
    expect(listing.members.flatMap((member) => index.list(member))).toEqual([]);
  });

  it('the definitions of an earlier read remain', async () => {
    const { bigip, clock, readMonitors, listRequests } = await connect();
    const before = await readMonitors();
    bigip.fail(DENIAL);
    await clock.sleep(ELEVEN_MINUTES_MS);
    expect(await readMonitors()).toEqual(before);
    expect(listRequests()).toHaveLength(4);
  });
});

it('keeps the credentials of monitors out of support bundles, reports and logs', async () => {
  const bigip = await startSimulator();
  const { setup } = await serveCluster([bigip]);
  const send = String.raw`GET /up?key=hunter2 HTTP/1.1\r\nHost: shop\r\nCookie: hunter2\r\n\r\n`;
  putMonitor(bigip, 'http', MONITOR, { send, password: 'hunter2', recv: 'hunter2' });
  putMonitor(bigip, 'tcp', '/Common/redis', { send: 'AUTH hunter2' });
  putMonitor(bigip, 'udp', '/Common/echo', { send: 'hunter2', recv: 'hunter2' });
  putMonitor(bigip, 'tcp', '/Common/unused');
  const rule = `${MONITOR} and /Common/redis and /Common/echo`;
  putPool(bigip, '/k8s/Shared/web', [{ address: '10.244.23.5', port: 80, state: 'down' }], rule);

  const clock = new FastForwardClock();
  expect(await setup.doctor(['bundle', 'case.tar.gz'], { clock })).toEndWith(0);
  const bundle = await readSupportBundle('case.tar.gz', setup.folder);
  const request = { method: 'GET', path: '/up', host: 'shop' };
  const monitors = [
    { path: MONITOR, type: 'http', request, needsReply: true },
    { path: '/Common/redis', type: 'tcp', needsReply: false },
    { path: '/Common/echo', type: 'udp', needsReply: true },
  ];
  expect(bundle.bigips[0]?.[1]).toMatchObject({ value: { device: { monitors } } });
  expect(JSON.stringify(bundle)).not.toContain('hunter2');

  for (const flags of [['--verbose'], ['--output', 'json']]) {
    const { stdout, stderr } = await setup.doctor(flags, { clock });
    expect(stdout).toContain('/k8s/Shared/web');
    expect(`${stdout}${stderr}`).not.toContain('hunter2');
  }
});
