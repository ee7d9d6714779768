import { describe, expect, it, onTestFinished } from 'vitest';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startSimulator = useBigipSimulators();

/** Adds a partition with one application in a subfolder, as AS3 creates it. */
function addTenant(bigip: BigIpSimulator, index: number): void {
  const partition = `tenant-${index}`;
  const application = { partition, subPath: 'app' };
  const virtualIP = `198.18.${Math.floor(index / 250)}.${(index % 250) + 1}`;
  const podIP = `10.244.${index < 250 ? 23 : 61}.${(index % 250) + 2}`;

  bigip.put('auth/partition', { name: partition, defaultRouteDomain: 0 });
  bigip.put('ltm/virtual-address', { name: virtualIP, partition, address: virtualIP });
  bigip.put('ltm/pool', {
    ...application,
    name: 'web',
    members: [{ name: `${podIP}:80`, address: podIP, state: 'up' }],
  });
  bigip.put('ltm/virtual', {
    ...application,
    name: 'web',
    destination: `/${partition}/${virtualIP}:80`,
    pool: `/${partition}/app/web`,
    sourceAddressTranslation: { type: 'automap' },
  });
}

/** Runs `diff` against a BIG-IP with this many tenants, and returns the paths that it requested. */
async function listRequestedPaths(tenantCount: number): Promise<string[]> {
  const bigip = await startSimulator();
  for (let index = 0; index < tenantCount; index++) addTenant(bigip, index);
  expect(await new BigIpSite([bigip]).run(['diff'])).toEndWith(2);
  return bigip.requests.map(({ path }) => path.replace(/tokens\/.*/, 'tokens'));
}

it('diff sends the same requests for 300 tenants as for 3, except for more pages of pools', async () => {
  const pathsForFew = await listRequestedPaths(3);
  const pathsForMany = await listRequestedPaths(300);
  const extraPoolPages = Array.from({ length: 3 }, () => '/mgmt/tm/ltm/pool');
  expect(pathsForMany.toSorted()).toEqual([...pathsForFew, ...extraPoolPages].toSorted());
});

describe('the default route domain of a partition', () => {
  async function connect() {
    const bigip = await startSimulator();
    bigip.put('auth/partition', { name: 'blue', defaultRouteDomain: 7 });
    const { url, ca, user, password } = bigip;
    const access = {
      url,
      ca,
      user,
      password,
      fingerprint: null,
      insecure: false,
      timeout: 10_000,
      clock: systemClock,
    };
    const client = new DeviceClient(access);
    onTestFinished(() => client.close());
    await client.open();
    return { bigip, client };
  }

  it('is found on a later page of the list', async () => {
    const { bigip, client } = await connect();
    for (let id = 1; id <= 1_100; id++) {
      bigip.put('auth/partition', { name: `tenant-${id}`, defaultRouteDomain: id });
    }
    for (const id of [1, 600, 999, 1_100]) {
      expect(await client.defaultRouteDomain(`tenant-${id}`)).toBe(id);
    }
    const requests = bigip.requests.filter(({ path }) => path.includes('/auth/partition'));
    expect(requests).toHaveLength(3);
  });

  it('is read separately if the user may not list partitions', async () => {
    const { bigip, client } = await connect();
    bigip.fail({ path: '/auth/partition', answer: 'role' });
    expect(await client.defaultRouteDomain('blue')).toBe(7);
    expect(await client.defaultRouteDomain('Common')).toBe(0);
    expect(bigip.requests.filter(({ path }) => path.endsWith('/auth/partition'))).toHaveLength(1);
  });

  it('is read separately if the partition is not in the list', async () => {
    const { bigip, client } = await connect();
    await client.defaultRouteDomain('blue');
    bigip.put('auth/partition', { name: 'green', defaultRouteDomain: 8 });
    expect(await client.defaultRouteDomain('green')).toBe(8);
    expect(await client.defaultRouteDomain('missing')).toBe(0);
  });

  it('is not assumed to be 0 if the user may not read the partition', async () => {
    const { bigip, client } = await connect();
    bigip.put('net/route-domain', { name: '7', id: 7 });
    bigip.fail({ path: '/auth/partition', answer: 'role', times: 2 });
    await expect(client.defaultRouteDomain('blue')).rejects.toMatchObject({ kind: 'role' });
  });

  it('is read again after the cache is cleared', async () => {
    const { bigip, client } = await connect();
    await client.defaultRouteDomain('blue');
    bigip.put('auth/partition', { name: 'blue', defaultRouteDomain: 9 });
    client.clearCache();
    expect(await client.defaultRouteDomain('blue')).toBe(9);
  });
});
