import { describe, expect, it, onTestFinished } from 'vitest';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { readPools } from '../../src/providers/bigip/ltm/read-pools.ts';
import { readDevice } from '../../src/providers/bigip/read-device.ts';
import { systemClock } from '../../src/system-clock.ts';
import { putPolicy, putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const NAMES = { partition: 'Common', tunnel: 'fl-tunnel', profile: 'fl-vxlan', routeDomain: 0 };
const WEB = '/k8s/Shared/web';
const CART = '/k8s/Shared/cart';
const POLICY = '/k8s/Shared/shop_policy';

const startSimulator = useBigipSimulators();

async function connect() {
  const bigip = await startSimulator();
  const { url, ca, user, password } = bigip;
  const client = new DeviceClient({
    ...{ url, ca, user, password, fingerprint: null, insecure: false },
    ...{ timeout: 10_000, clock: systemClock },
  });
  onTestFinished(() => client.close());
  await client.open();
  return {
    bigip,
    client,
    read: (withPools = true) => readDevice(client, NAMES, { needsMac: false, withPools }),
    countRequests: (text: string) => bigip.requests.filter(({ url }) => url.includes(text)).length,
  };
}

describe('the list of pools', () => {
  it('includes empty pools, and tells disabled members from those that are forced offline', async () => {
    const { bigip, client } = await connect();
    putPool(bigip, CART);
    putPool(bigip, WEB, [
      { address: '10.244.1.5', state: 'up' },
      { address: '10.244.1.6', state: 'up', isDisabled: true },
      { address: '10.244.1.7', state: 'user-down' },
    ]);

    expect(await readPools(client)).toEqual({
      members: [
        { pool: WEB, address: '10.244.1.5', monitored: 'up' },
        { pool: WEB, address: '10.244.1.6', monitored: 'up', isDisabled: true },
        { pool: WEB, address: '10.244.1.7', monitored: null, isForcedOffline: true },
      ],
      emptyPools: [CART],
      policies: [],
    });
  });

  it('includes only the published policies that select a pool', async () => {
    const { bigip, client } = await connect();
    putPool(bigip, WEB);
    putPolicy(bigip, POLICY, [WEB, CART, WEB]);
    putPolicy(bigip, '/k8s/Drafts/next', [WEB]);
    bigip.put('ltm/policy', { name: 'redirect', rules: [{ actions: [{ redirect: true }] }] });
    const actions = [{ forward: true, pool: CART, fallbackPool: WEB }];
    bigip.put('ltm/policy', { name: 'fallback', rules: [{ actions }] });

    const toRules = (...pools: string[]) => pools.map((pool) => ({ pool, conditions: [] }));
    expect((await readPools(client)).policies).toEqual([
      { path: '/Common/fallback', pools: [CART, WEB], strategy: '', rules: toRules(CART) },
      { path: POLICY, pools: [WEB, CART], strategy: 'first-match', rules: toRules(WEB, CART, WEB) },
    ]);
  });

  it('requests no policies from a BIG-IP without pools', async () => {
    const { client, countRequests } = await connect();
    expect(await readPools(client)).toEqual({ members: [], policies: [] });
    expect(countRequests('/ltm/policy')).toBe(0);
  });

  it.each(['role', '503-task', '404-starting', '500-timeout', 'html-200', 'reset'] as const)(
    'omits the policies, without a retry, if their request fails with %s',
    async (answer) => {
      const { bigip, client, countRequests } = await connect();
      putPool(bigip, WEB);
      bigip.fail({ path: '/ltm/policy', answer });

      expect(await readPools(client)).toEqual({ members: [], emptyPools: [WEB] });
      expect(countRequests('/ltm/policy')).toBe(1);
    },
  );
});

describe('a virtual server', () => {
  it('has its destination, policies, iRules and state, with or without SNAT automap', async () => {
    const { bigip, read } = await connect();
    putPool(bigip, WEB);
    putPolicy(bigip, POLICY, [WEB]);
    const settings = { policies: [POLICY], rules: ['/k8s/Shared/tls'], isDisabled: true };
    putVirtualServer(bigip, '/k8s/automap', settings);
    putVirtualServer(bigip, '/k8s/direct', { ...settings, snat: 'none' });
    putVirtualServer(bigip, '/k8s/plain', { pool: WEB, snat: 'none' });

    const { automap, otherVirtuals } = await read();
    const destination = '192.0.2.80:443';
    expect(automap).toMatchObject([{ path: '/k8s/automap', destination, ...settings }]);
    expect(otherVirtuals).toEqual([
      { path: '/k8s/direct', destination, pool: null, snatPool: null, ...settings },
      { path: '/k8s/plain', destination, pool: WEB, snatPool: null },
    ]);
  });

  it.each([
    ['192.0.2.8', '192.0.2.8', '192.0.2.8:443', '192.0.2.8:443'],
    ['shop.example', '192.0.2.8%2', 'shop.example:443', '192.0.2.8%2:443'],
    ['fd00::8', 'fd00::8', 'fd00::8.443', 'fd00::8.443'],
    ['shop6', 'fd00::8', 'shop6:443', 'fd00::8.443'],
  ])(
    'has the IP and traffic group of the virtual address %s',
    async (name, address, given, destination) => {
      const { bigip, read } = await connect();
      const trafficGroup = '/Common/traffic-group-2';
      bigip.put('ltm/virtual-address', { name, address, trafficGroup });
      putVirtualServer(bigip, '/Common/web', { destination: given });

      expect((await read()).automap).toMatchObject([{ destination, trafficGroup }]);
    },
  );

  it('is expanded only if the pools are read and a policy selects one of them', async () => {
    const { bigip, read, countRequests } = await connect();
    putPool(bigip, WEB);
    putVirtualServer(bigip, '/k8s/web');
    await read();
    putPolicy(bigip, POLICY, [WEB]);
    await read(false);
    expect(countRequests('/ltm/virtual?expand')).toBe(0);

    await read();
    expect(countRequests('/ltm/virtual?expand')).toBe(1);
  });

  it('is read without its policies if the BIG-IP rejects that request', async () => {
    const { bigip, read, countRequests } = await connect();
    putPool(bigip, WEB);
    putPolicy(bigip, POLICY, [WEB]);
    putVirtualServer(bigip, '/k8s/web', { policies: [POLICY] });
    bigip.before(({ path }) => {
      if (countRequests('/ltm/virtual?expand') > 0 && path.endsWith('/ltm/virtual')) {
        bigip.fail({ path, answer: 'role' });
      }
    });

    const { automap, policies } = await read();
    expect(automap.map((server) => [server.path, server.policies])).toEqual([
      ['/k8s/web', undefined],
    ]);
    expect(policies).toHaveLength(1);
  });
});
