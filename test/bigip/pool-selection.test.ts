import { describe, expect, it, onTestFinished } from 'vitest';
import {
  type DeviceState,
  listAllVirtualServers,
} from '../../src/core/model/bigip/device-state.ts';
import { SNAT_RULE } from '../../src/core/model/bigip/objects.ts';
import { PoolUsage } from '../../src/core/traffic/pools/pool-usage.ts';
import { PoolSelector } from '../../src/core/traffic/requests/selection.ts';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { readDevice } from '../../src/providers/bigip/read-device.ts';
import { systemClock } from '../../src/system-clock.ts';
import {
  buildForwardingRule,
  putDataGroup,
  putPolicyRules,
  putPool,
  putVirtualServer,
} from '../support/bigip/applications.ts';
import { loadAs3Tenants } from '../support/bigip/as3.ts';
import type { BigIpSimulator, JsonFields } from '../support/bigip/types.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { loadRecording, RECORDING_NAMES } from '../support/cis/recordings.ts';

const NAMES = { partition: 'Common', tunnel: 'fl-tunnel', profile: 'fl-vxlan', routeDomain: 0 };
const SERVER = '/k8s/Shared/web_443';
const POLICY = '/k8s/Shared/policy';

const startSimulator = useBigipSimulators();

const matchHost = (...values: string[]) => ({
  httpHeader: true,
  tmName: 'Host',
  equals: true,
  values,
});
const matchSegment = (index: number, value: string) => ({
  httpUri: true,
  pathSegment: true,
  index,
  equals: true,
  values: [value],
});

async function read({ url, ca, user, password }: BigIpSimulator): Promise<DeviceState> {
  const client = new DeviceClient({
    url,
    ca,
    user,
    password,
    fingerprint: null,
    insecure: false,
    timeout: 10_000,
    clock: systemClock,
  });
  onTestFinished(() => client.close());
  await client.open();
  return readDevice(client, NAMES, { needsMac: false });
}

async function startWithPolicy(policyRules: JsonFields[], rules: string[] = []) {
  const bigip = await startSimulator();
  putPool(bigip, '/k8s/default');
  putPolicyRules(bigip, POLICY, policyRules);
  putVirtualServer(bigip, SERVER, { pool: '/k8s/default', policies: [POLICY], rules });
  return bigip;
}

function select(device: DeviceState, host: string | null, path: string | null = null) {
  const [listener] = listAllVirtualServers(device);
  return listener && new PoolSelector(device).select(listener, { host, path });
}

const listDataGroupUrls = ({ requests }: BigIpSimulator) =>
  requests.flatMap(({ url }) => url.split('/data-group/internal')[1] ?? []);

describe('an LTM policy', () => {
  it.each([
    ['a.test', '/cart/v1/items', '/k8s/cart'],
    ['a.test', '/CART/v1', '/k8s/cart'],
    ['a.test', '/cart/v10', '/k8s/root'],
    ['a.test', null, '/k8s/root'],
    ['x.y.b.test', '/', '/k8s/wildcard'],
    ['*.b.test', '/', '/k8s/wildcard'],
    ['b.test', '/', '/k8s/default'],
    ['other-port.test', '/', '/k8s/default'],
    [null, '/api2', '/k8s/api'],
    ['c.test', '/api', '/k8s/default'],
  ])('sends host %s and path %s to %s', async (host, path, pool) => {
    const bigip = await startWithPolicy([
      {
        name: 'z',
        ...buildForwardingRule(
          '/k8s/cart',
          matchHost('a.test'),
          matchSegment(1, 'cart'),
          matchSegment(2, 'v1'),
        ),
      },
      buildForwardingRule('/k8s/root', matchHost('a.test:443', 'other-port.test:8443')),
      buildForwardingRule('/k8s/wildcard', {
        httpHost: true,
        host: true,
        endsWith: true,
        values: ['.b.test'],
      }),
      buildForwardingRule(
        '/k8s/api',
        { httpUri: true, path: true, startsWith: true, values: ['/api'] },
        { ...matchHost('c.test'), not: true },
      ),
    ]);
    expect(select(await read(bigip), host, path)).toMatchObject({
      pools: [{ path: pool }],
      doubt: null,
    });
  });

  it('may select several pools if a rule tests another header, whose value is not retained', async () => {
    const apiKey = { ...matchHost('secret'), tmName: 'X-Key' };
    const device = await read(
      await startWithPolicy([buildForwardingRule('/k8s/a', apiKey), buildForwardingRule('/k8s/b')]),
    );
    expect(select(device, 'a.test')).toMatchObject({
      pools: [{ path: '/k8s/a' }, { path: '/k8s/b' }],
      doubt: 'unknown-condition',
    });
    expect(JSON.stringify(device)).not.toContain('secret');
  });

  it('leaves the pool in doubt if its rules or its virtual servers were not read', async () => {
    const device = await read(await startWithPolicy([buildForwardingRule('/k8s/a')]));
    const policies = [{ path: POLICY, pools: ['/k8s/a'] }];
    const automap = device.automap.map(({ policies: _, ...server }) => server);
    expect(select({ ...device, policies }, null)?.doubt).toBe('unread');
    expect(select({ ...device, automap }, null)?.doubt).toBe('unread');
  });
});

describe('data groups', () => {
  it.each([
    [`${SERVER}_tls_irule`, `${SERVER}_`],
    ['/k8s/Shared/openshift_passthrough_irule', '/k8s/Shared/'],
  ])('select passthrough and A/B pools for the iRule %s', async (rule, prefix) => {
    const bigip = await startWithPolicy(
      [buildForwardingRule('/k8s/api', matchHost('off.test'), matchSegment(1, 'api'))],
      [rule],
    );
    putDataGroup(bigip, `${prefix}ssl_passthrough_servername_dg`, { '.tls.test': 'tls' });
    putDataGroup(bigip, `${prefix}ab_deployment_dg`, {
      'a.test/cart': 'a,0.800;/k8s/b,1.000',
      'off.test': '',
    });
    const device = await read(bigip);

    expect(select(device, 'x.tls.test', '/any')).toMatchObject({
      pools: [{ path: '/k8s/Shared/tls' }],
      isSplit: false,
      doubt: null,
    });
    expect(select(device, 'a.test', '/cart/1')?.pools).toEqual([
      { path: '/k8s/Shared/a', share: 0.8 },
      { path: '/k8s/b', share: 0.2 },
    ]);
    expect(select(device, 'a.test', '/')?.by).toBe('default-pool');
    expect(select(device, 'off.test')).toMatchObject({ pools: [], isSplit: true });
    expect(select(device, 'off.test', '/api')).toMatchObject({
      by: 'policy',
      doubt: 'unknown-condition',
    });
    expect(new PoolSelector(device).findListenersByHost('x.tls.test', 443)).toHaveLength(1);
  });

  it.each([
    ['/Common/my_tls_irule', 'custom-rule'],
    [`${SERVER}_http_redirect_irule_443`, null],
    [SNAT_RULE, null],
  ])('are not requested for the iRule %s, which leaves the doubt %s', async (rule, doubt) => {
    const bigip = await startWithPolicy([], [rule]);
    expect(select(await read(bigip), null)?.doubt).toBe(doubt);
    expect(listDataGroupUrls(bigip)).toEqual([]);
  });

  it("are read by name if the partition also has another user's data group", async () => {
    const bigip = await startWithPolicy([], [`${SERVER}_tls_irule`]);
    for (const name of ['ab_deployment_dg', 'ssl_passthrough_servername_dg', 'api_keys'])
      putDataGroup(bigip, `${SERVER}_${name}`, { '/': 'a,1.000' });
    await read(bigip);
    expect(listDataGroupUrls(bigip)).toEqual([
      '?$select=fullPath&$top=500&$skip=0',
      '/~k8s~Shared~web_443_ab_deployment_dg',
      '/~k8s~Shared~web_443_ssl_passthrough_servername_dg',
    ]);
  });

  it('take two requests for 200 TransportServers', async () => {
    const bigip = await startSimulator();
    putDataGroup(bigip, '/Common/api_keys', {});
    for (let port = 1; port <= 200; port++) {
      const path = `/k8s/Shared/db_${port}`;
      putVirtualServer(bigip, path, { rules: [`${path}_ab_deployment_path_irule`] });
      putDataGroup(bigip, `${path}_ab_deployment_dg`, { '/': 'a,1.000' });
    }
    const device = await read(bigip);
    expect(device.dataGroups).toHaveLength(200);
    expect(select(device, null)?.pools).toEqual([{ path: '/k8s/Shared/a', share: 1 }]);
    expect(listDataGroupUrls(bigip)).toHaveLength(2);
  });

  it.each([
    ['/data-group', 'role'],
    ['ab_deployment_dg', '503-task'],
  ] as const)('are unread if the request for %s fails with %s', async (path, answer) => {
    const bigip = await startWithPolicy([], [`${SERVER}_tls_irule`]);
    putDataGroup(bigip, `${SERVER}_ab_deployment_dg`, {});
    bigip.fail({ path, answer });
    const device = await read(bigip);
    expect(device.unreadParts).toMatchObject([{ part: 'data-groups' }]);
    expect(select(device, null)?.doubt).toBe('unread');
  });
});

it("finds virtual servers by protocol, port and their partition's default route domain", async () => {
  const bigip = await startSimulator();
  bigip.put('auth/partition', { name: 'k8s', defaultRouteDomain: 2 });
  putVirtualServer(bigip, '/k8s/dns', { destination: '192.0.2.80:53', ipProtocol: 'udp' });
  putVirtualServer(bigip, '/k8s/all', { destination: '192.0.2.80:0', ipProtocol: 'any' });
  const selector = new PoolSelector(await read(bigip));
  const find = (routeDomain: number, protocol: string) =>
    selector
      .findListeners({ address: '192.0.2.80', port: 53, routeDomain, protocol })
      .map(({ path }) => path);

  expect(find(2, 'udp')).toEqual(['/k8s/dns']);
  expect(find(2, 'tcp')).toEqual(['/k8s/all']);
  expect(find(0, 'udp')).toEqual([]);
});

it.each(RECORDING_NAMES.filter((name) => name.startsWith('ok-')))(
  'finds a virtual server for every pool of %s',
  async (name) => {
    const bigip = await startSimulator();
    loadAs3Tenants(bigip, loadRecording(name).acceptedTenants);
    const device = await read(bigip);
    const usage = new PoolUsage(device);

    expect(device.members).not.toEqual([]);
    expect(device.members.filter(({ pool }) => usage.listFrontends(pool).length === 0)).toEqual([]);
    expect(select(device, 'shop.example.test')?.doubt).toBeNull();
  },
);
