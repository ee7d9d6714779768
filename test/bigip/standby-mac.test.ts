// The units of an HA pair can share a floating tunnel address. The MAC of the standby unit's tunnel then says nothing about the lease.
import { describe, expect, it } from 'vitest';
import {
  IP,
  LEASE_STORES,
  MAC,
  manage,
  OLD_MAC,
  PEER_MAC,
  TYPO,
  useLeasedSites,
  WITHHELD,
  WRITE,
} from '../support/bigip/leased-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { BIGIP_LEASE_KEY } from '../support/etcd/etcd-site.ts';
import { nodeLease } from '../support/sites.ts';

const FLOATING = '/Common/traffic-group-1';
const NON_FLOATING = '/Common/traffic-group-local-only';
const WAY_ON = /management\.url.*active unit.*vtepMAC/s;

const { etcdClient, startDevice, useSite } = useLeasedSites();

describe.each(LEASE_STORES)('with leases in %s', (store) => {
  const world = useSite(store);
  const {
    deleteLease,
    readAddresses,
    setUp,
    start,
    untilLease,
    untilReady,
    writeLease,
    writeSite,
  } = world;

  function setFailoverState(failoverState: string): void {
    world.device.put('cm/device', { ...world.device.list('cm/device')[0], failoverState });
  }

  /** Sets up a unit whose tunnel has `MAC`, and whose tunnel's address is a self IP in the given traffic group. */
  async function setUpUnit(trafficGroup: string, failoverState: string): Promise<void> {
    const { device } = world;
    await setUp([manage(device)]);
    const underlay = device.list('net/self').find(({ name }) => name === 'underlay');
    device.put('net/self', { name: 'own', address: '10.1.10.243/24', vlan: '/Common/internal' });
    device.put('net/self', { ...underlay, trafficGroup });
    setFailoverState(failoverState);
  }

  /** The lease has the MAC of the active unit, and the URL leads to the other unit. */
  async function setUpPair(failoverState = 'standby'): Promise<void> {
    await setUpUnit(FLOATING, failoverState);
    await writeLease(IP, PEER_MAC);
  }

  function deleteTunnel(): void {
    world.device.drop('net/self/~Common~10.244.100.1');
    world.device.drop('net/tunnels/tunnel/~Common~fl-tunnel');
  }

  const getTunnelAddress = () =>
    world.device.list('net/tunnels/tunnel').find(({ name }) => name === 'fl-tunnel')?.[
      'localAddress'
    ];

  it.each(['standby', 'offline', 'forced-offline'])(
    'finds no drift if the unit is %s, and says that the MAC was not compared',
    async (state) => {
      await setUpPair(state);
      const requestCount = world.device.requests.length;

      const result = await world.site.run(['diff', '-o', 'json']);
      expect(result).toEndWith(0, { stdout: [`bigip-1 is ${state}`, 'not compared'] });
      const requests = world.device.requests.slice(requestCount);
      expect(requests.filter(({ path }) => path.includes('bash'))).toEqual([]);

      expect(await world.site.run(['apply', '--confirm', 'prod'])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, PEER_MAC]);
    },
  );

  it("leaves doctor's check of the lease open", async () => {
    await setUpPair();
    world.writeCisRecord();

    const { leaseCheck, checks } = await world.runDoctor();
    expect(leaseCheck?.status).not.toMatch(/pass|fail/);
    expect(leaseCheck?.message).toMatch(/not compared.*bigip-1 is standby/s);
    expect(checks.filter(({ status }) => status === 'fail')).toEqual([]);
    expect(JSON.stringify(checks)).not.toContain('Administrator role');
  });

  it('says why list shows no MAC', async () => {
    await setUpPair();
    const result = await world.site.run(['list', 'bigip']);
    expect(result).toEndWith(0, { stdout: ['bigip-1 is standby'] });
    expect(result.stdout).not.toContain(MAC);
  });

  it('fails init fill, which would copy the MAC to the site file', async () => {
    await setUpPair();
    writeSite([{ ...manage(world.device), vtepMAC: PEER_MAC }]);

    const result = await world.site.run(['init', 'fill', '--yes']);
    expect(result).toEndWith(1, { stderr: ['bigip-1 is standby', 'at the active unit'] });
    expect(result.stderr).not.toContain('set vtepMAC');
    expect(await world.site.run(['diff'])).toEndWith(0);
  });

  it.each([
    ['is missing', deleteLease, null],
    ['has another IP', () => writeLease(TYPO, PEER_MAC), [TYPO, PEER_MAC]],
  ])('writes no lease that %s, until the site file has the MAC', async (_, mishap, addresses) => {
    await setUpPair();
    await mishap();

    const result = await world.site.run(['apply', '--confirm', 'prod']);
    expect(result).toEndWith(1, { stdout: ['[tunnel-missing]'] });
    expect(result.stdout).toMatch(WAY_ON);
    expect(await readAddresses()).toEqual(addresses);

    const { leaseCheck } = await world.runDoctor();
    expect(leaseCheck).toMatchObject({ status: 'fail', fix: [] });
    expect(leaseCheck?.advice).toMatch(WAY_ON);

    await world.apply([{ ...manage(world.device), vtepMAC: PEER_MAC }]);
    expect(await readAddresses()).toEqual([IP, PEER_MAC]);
  });

  it.each([
    ['is missing', deleteLease, null],
    ['has another IP', () => writeLease(TYPO, PEER_MAC), [TYPO, PEER_MAC]],
  ])('gives no MAC of a new tunnel to a lease that %s', async (_, mishap, addresses) => {
    await setUpPair();
    deleteTunnel();
    await mishap();
    const listErrors = async () => {
      const { stdout } = await world.site.run(['diff', '-o', 'json']);
      const problems: { severity: string }[] = JSON.parse(stdout).problems;
      return problems.filter(({ severity }) => severity === 'error');
    };
    const errorsWithoutTunnel = await listErrors();
    const { leaseCheck } = await world.runDoctor();
    expect(leaseCheck).toMatchObject({ status: 'fail', fix: [] });
    expect(leaseCheck?.advice).toMatch(WAY_ON);

    const result = await world.site.run(['apply', '--yes']);
    expect(result).toEndWith(1, { stdout: ['[tunnel-missing]', 'bigip-1 is standby'] });
    expect(result.stdout).toMatch(WAY_ON);
    expect(await readAddresses()).toEqual(addresses);
    expect(getTunnelAddress()).toBe(IP);
    expect(errorsWithoutTunnel).toEqual(await listErrors());

    await world.apply([{ ...manage(world.device), vtepMAC: PEER_MAC }]);
    expect(await readAddresses()).toEqual([IP, PEER_MAC]);
  });

  it("creates a tunnel, and keeps the active unit's MAC in the lease", async () => {
    await setUpPair();
    deleteTunnel();
    expect((await world.runDoctor()).leaseCheck?.message).toContain('not compared');

    expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
    expect(getTunnelAddress()).toBe(IP);
    expect(await readAddresses()).toEqual([IP, PEER_MAC]);
  });

  it.each([
    ['a floating', FLOATING],
    ['its own', NON_FLOATING],
  ])(
    'keeps the tunnel and the lease if the unit would move from %s address to a floating one',
    async (_, group) => {
      await setUpUnit(group, 'standby');
      const address = '10.1.10.250';
      const selfIp = { name: 'second', address: `${address}/24`, vlan: '/Common/internal' };
      world.device.put('net/self', { ...selfIp, trafficGroup: FLOATING });
      const entry = { ...manage(world.device), publicIP: address };
      writeSite([entry]);
      expect((await world.runDoctor()).leaseCheck?.advice).toMatch(WAY_ON);

      const result = await world.site.run(['apply', '--replace', '--confirm', 'prod']);
      expect(result).toEndWith(1, { stdout: ['[tunnel-missing]'] });
      expect(result.stdout).toMatch(WAY_ON);
      expect(await readAddresses()).toEqual([IP, MAC]);
      expect(getTunnelAddress()).toBe(IP);

      await world.apply([{ ...entry, vtepMAC: PEER_MAC }], '--replace');
      expect(await readAddresses()).toEqual([address, PEER_MAC]);
    },
  );

  it('moves the tunnel to a floating address that the lease already has', async () => {
    await setUpPair();
    const address = '10.1.10.250';
    const selfIp = { name: 'second', address: `${address}/24`, vlan: '/Common/internal' };
    world.device.put('net/self', { ...selfIp, trafficGroup: FLOATING });
    await writeLease(address, PEER_MAC);

    await world.apply([{ ...manage(world.device), publicIP: address }], '--replace');
    expect(getTunnelAddress()).toBe(address);
    expect(await readAddresses()).toEqual([address, PEER_MAC]);
  });

  it('writes the first lease with the MAC in the site file while it creates the tunnel', async () => {
    await setUpPair();
    deleteTunnel();
    await deleteLease();
    writeSite([{ ...manage(world.device), vtepMAC: PEER_MAC }]);

    expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
    expect(await readAddresses()).toEqual([IP, PEER_MAC]);
  });

  it.each([
    ['active', FLOATING],
    ['standby', NON_FLOATING],
  ])(
    'gives the first lease the MAC of a new tunnel if the unit is %s, in %s',
    async (state, group) => {
      await setUpUnit(group, state);
      deleteTunnel();
      await deleteLease();

      expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, world.device.macOf('/Common/fl-tunnel')]);
    },
  );

  it('keeps the lease if a rollback cannot move the tunnel back to the floating address', async () => {
    await setUpUnit(FLOATING, 'standby');
    writeSite([{ ...manage(world.device), publicIP: '10.1.10.243' }]);
    const move = await world.site.run(['apply', '--replace', '--confirm', 'prod']);
    const addressesAfterMove = await readAddresses();
    expect(addressesAfterMove).toContain('10.1.10.243');
    world.device.fail({ method: 'DELETE', path: 'net/self', answer: 'role' });

    expect(await world.site.run([...extractRollbackArgs(move), '--confirm', 'prod'])).toEndWith(1);
    expect(await readAddresses()).toEqual(addressesAfterMove);
  });

  it('creates a tunnel and keeps the lease if the site file has the MAC', async () => {
    await setUpPair();
    deleteTunnel();
    writeSite([{ ...manage(world.device), vtepMAC: PEER_MAC }]);

    expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
    expect(await readAddresses()).toEqual([IP, PEER_MAC]);
  });

  it.each([
    ['active', FLOATING],
    ['standby', NON_FLOATING],
    ['offline', NON_FLOATING],
  ])('repairs the MAC if the unit is %s, in %s', async (state, group) => {
    await setUpUnit(group, state);
    await writeLease(IP, PEER_MAC);
    expect((await world.runDoctor()).leaseCheck?.fix).toEqual(['flannel-bigip apply']);
    expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
    expect(await readAddresses()).toEqual([IP, MAC]);

    await writeLease(IP, PEER_MAC);
    await start();
    await untilLease(IP, MAC);
  });

  describe('watch', () => {
    async function startWithAccount(): Promise<void> {
      await start('--interval=5s');
      await world.watch.untilLogged('Connected to bigip-1');
      await untilReady();
    }

    it('is ready, and keeps the lease until the unit is active again', async () => {
      await setUpPair();
      world.writeCisRecord();
      await startWithAccount();
      await world.watch.untilLogged("bigip-1's tunnel MAC");
      expect(world.watch.listRecords(WRITE)).toEqual([]);

      setFailoverState('active');
      await untilLease(IP, MAC);
    });

    it("does not undo a failover that gives the lease the peer's MAC", async () => {
      await setUpUnit(FLOATING, 'active');
      writeSite([{ ...manage(world.device), vtepMAC: MAC }]);
      await startWithAccount();
      setFailoverState('standby');
      await writeLease(IP, PEER_MAC);

      const { reason, fix } = await world.watch.untilLogged(WITHHELD);
      expect(reason).toContain('bigip-1 is standby');
      expect(fix).toMatch(WAY_ON);
      await world.expectWithheld();
    });

    it("undoes a script's IP", async () => {
      await setUpPair();
      await startWithAccount();
      await writeLease(TYPO, PEER_MAC);
      await untilLease(IP, PEER_MAC);
    });

    it('puts back a deleted lease with the MAC in the site file', async () => {
      await setUpPair();
      writeSite([{ ...manage(world.device), vtepMAC: PEER_MAC }]);
      await startWithAccount();
      await deleteLease();
      await untilLease(IP, PEER_MAC);
    });

    it('is not ready while a lease lacks a MAC, until the URL leads to the active unit', async () => {
      const active = await startDevice({ macs: [PEER_MAC], macDelay: 0 });
      await setUp([manage(active)]);
      await setUpPair();
      await deleteLease();
      await start();

      await world.expectWithheld();
      expect((await world.watch.untilLogged('Failed to reconcile'))['fix']).toMatch(WAY_ON);

      writeSite([manage(active)]);
      await untilLease(IP, PEER_MAC);
    });

    if (store === 'etcd') {
      it.each([
        ['deleted', deleteLease],
        [
          'taken by a node',
          () => etcdClient.put(BIGIP_LEASE_KEY, nodeLease('10.1.10.157', OLD_MAC), 3_600),
        ],
      ])('puts back a lease that is %s with the MAC that it remembers', async (_, mishap) => {
        await setUpPair();
        await startWithAccount();
        await mishap();
        await untilLease(IP, PEER_MAC);
      });
    }
  });
});
