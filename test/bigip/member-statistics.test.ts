import { describe, expect, it } from 'vitest';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { serveCluster } from '../support/existing-setup.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';

const WEB = '/k8s/Shared/web';
const POD = '10.244.23.5';
const VIRTUAL_MACHINE = '192.0.2.9';

const startBigip = useBigipSimulators();

async function createSetup() {
  const bigip = await startBigip();
  const { setup } = await serveCluster([bigip]);
  return {
    bigip,
    /** Runs `doctor`, and returns the statistics that its support bundle stores. */
    async sample() {
      const clock = new FastForwardClock();
      expect(await setup.doctor(['bundle', 'case.tar.gz'], { clock })).toEndWith(0);
      const { pings } = await readSupportBundle('case.tar.gz', setup.folder);
      return pings[0]?.[1];
    },
    listSampledPools: () =>
      bigip.requests.flatMap(
        ({ path }) => /pool\/(.+)\/members\/stats$/.exec(path)?.[1]?.replaceAll('~', '/') ?? [],
      ),
  };
}

const namePools = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => `/k8s/Shared/${prefix}${index}`);

describe('members that get client packets and do not reply', () => {
  it('are told from members that reply, are idle, get a stray packet or are in a foreign pool', async () => {
    const { bigip, sample } = await createSetup();
    const member = { address: POD, state: 'up', traffic: 'unanswered' } as const;
    putPool(bigip, WEB, [
      { ...member, port: 80 },
      { ...member, port: 81, connections: 3 },
      { ...member, port: 82, connections: 3, packetsPerRead: 1 },
      { ...member, port: 83, packetsPerRead: 1 },
      { ...member, port: 84, traffic: 'both' },
      { address: POD, port: 85, state: 'up', connections: 3 },
      { ...member, address: VIRTUAL_MACHINE, port: 80 },
    ]);
    putPool(bigip, '/Common/foreign', [{ ...member, address: VIRTUAL_MACHINE, port: 81 }]);
    putVirtualServer(bigip, '/Common/foreign_vs', { pool: '/Common/foreign', snat: 'none' });

    expect(await sample()).toMatchObject({
      activeMembers: [POD],
      oneWayMembers: [
        ...[80, 81].map((port) => ({ pool: WEB, address: POD, port })),
        { pool: WEB, address: VIRTUAL_MACHINE, port: 80 },
      ],
    });
  });

  it('are marked if they have replied in the past, and get no new connection', async () => {
    const { bigip, sample } = await createSetup();
    putPool(bigip, WEB, [
      { address: POD, port: 80, connections: 3, traffic: 'resets' },
      { address: POD, port: 81, connections: 3, traffic: 'unanswered' },
      { address: POD, port: 82, connections: 0, traffic: 'resets' },
    ]);
    expect((await sample())?.oneWayMembers).toEqual([
      { pool: WEB, address: POD, port: 80, hasOnlyOldConnections: true },
      { pool: WEB, address: POD, port: 81 },
      { pool: WEB, address: POD, port: 82 },
    ]);
  });

  it('include a member with few clients, once several packets have never had a reply', async () => {
    const { bigip, sample } = await createSetup();
    putPool(bigip, WEB, [{ address: POD, port: 80, traffic: 'unanswered', packetsPerRead: 2 }]);
    expect((await sample())?.oneWayMembers).toEqual([{ pool: WEB, address: POD, port: 80 }]);
  });

  it('are sought in 20 pools that lack SNAT or prove the paths, and in ten more without a monitor', async () => {
    const { bigip, sample, listSampledPools } = await createSetup();
    const members = [{ address: POD, port: 80, traffic: 'unanswered' }] as const;
    putPool(bigip, WEB, [...members, { address: '10.244.61.5', port: 80 }]);
    for (const pool of namePools('automap', 25)) {
      putPool(bigip, pool, members);
      putVirtualServer(bigip, `${pool}_vs`, { pool });
    }
    for (const pool of namePools('without_snat', 25)) {
      putPool(bigip, pool, members);
      putVirtualServer(bigip, `${pool}_vs`, { pool, snat: 'none' });
    }

    expect((await sample())?.oneWayMembers).toHaveLength(30);
    const sampledPools = [...new Set(listSampledPools())];
    const countPools = (name: string) => sampledPools.filter((pool) => pool.includes(name)).length;
    expect([WEB, 'without_snat', 'automap'].map(countPools)).toEqual([1, 19, 10]);
  });
});

describe('the reasons why members are down', () => {
  const member = { address: POD, state: 'down' } as const;

  it("tell a node monitor from a member's monitor, and need no request for a sampled pool", async () => {
    const { bigip, sample, listSampledPools } = await createSetup();
    const lastError = '/Common/http: No successful responses received before deadline.';
    putPool(bigip, WEB, [
      { ...member, port: 80, downReason: `${lastError} @2020/07/27 08:12:23. ` },
      { ...member, port: 81, isNodeDown: true },
      { ...member, port: 82, state: 'up', downReason: lastError },
      { ...member, port: 83, state: 'user-down' },
      { ...member, address: VIRTUAL_MACHINE, port: 80 },
    ]);
    putPool(bigip, '/Common/foreign', [{ ...member, address: VIRTUAL_MACHINE, port: 81 }]);
    putVirtualServer(bigip, '/Common/foreign_vs', { pool: '/Common/foreign', snat: 'none' });

    expect((await sample())?.downReasons).toEqual([
      { pool: WEB, address: POD, port: 80, cause: 'member-monitor', text: lastError },
      { pool: WEB, address: POD, port: 81, cause: 'node-monitor', text: 'Parent down' },
    ]);
    expect(listSampledPools()).toEqual([WEB]);
  });

  it('include a member whose state is address-down', async () => {
    const { bigip, sample } = await createSetup();
    bigip.put('ltm/pool', { name: 'web', members: [{ address: POD, state: 'address-down' }] });
    expect((await sample())?.downReasons).toEqual([
      { pool: '/Common/web', address: POD, cause: 'node-monitor', text: 'Parent down' },
    ]);
  });

  it('are read once from at most 20 pools, as one short line each', async () => {
    const { bigip, sample, listSampledPools } = await createSetup();
    const downReason = `Bad\r\n\u001b reply ${'x'.repeat(5_000)}`;
    for (const pool of namePools('down', 25))
      putPool(bigip, pool, [{ ...member, port: 80, connections: 3, downReason }]);

    const texts = (await sample())?.downReasons?.map(({ text }) => text);
    expect(texts).toEqual(Array(20).fill(`Bad reply ${'x'.repeat(187)}...`));
    expect(listSampledPools()).toHaveLength(20);
  });

  it('are absent if the BIG-IP denies the request, which is not repeated', async () => {
    const { bigip, sample, listSampledPools } = await createSetup();
    for (const pool of namePools('down', 3)) putPool(bigip, pool, [{ ...member, port: 80 }]);
    bigip.fail({ path: 'members/stats', answer: 'role', times: Number.POSITIVE_INFINITY });

    const results = await sample();
    expect(results).toMatchObject({ failure: null });
    expect(results).not.toHaveProperty('downReasons');
    expect(listSampledPools()).toHaveLength(1);
  });
});
