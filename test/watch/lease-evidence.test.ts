/** Tests that `watch` undoes a change of a BIG-IP's lease, but follows a change of the site file only on evidence. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  IP,
  LEASE_STORES,
  MAC,
  manage,
  OLD_MAC,
  PEER_IP,
  PEER_MAC,
  recreateTunnel,
  SUCCESSOR,
  TYPO,
  useLeasedSites,
  WITHHELD,
  WRITE,
} from '../support/bigip/leased-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { BIGIP_LEASE_KEY, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { removeReplacedListFromSavedPlan } from '../support/saved-plans.ts';
import { nodeLease } from '../support/sites.ts';

const { etcdClient, startDevice, startPeer, useSite } = useLeasedSites();

describe.each(LEASE_STORES)('with leases in %s', (store) => {
  const world = useSite(store);
  const {
    apply,
    expectWithheld,
    readLease,
    readList,
    setUp,
    start,
    untilLease,
    untilReady,
    writeLease,
    writeSite,
  } = world;

  describe.each(['reload', 'restart'])('after a %s', (how) => {
    async function giveSiteFile(entries: readonly object[]): Promise<void> {
      if (how === 'reload') await start().then(untilReady);
      writeSite(entries);
      if (how === 'restart') await start();
    }

    it.each([{ publicIP: TYPO }, { vtepMAC: OLD_MAC }])(
      'withholds %j until the named apply confirms it',
      async (entry) => {
        await setUp([{}]);
        await giveSiteFile([entry]);

        const { fix } = await world.watch.untilLogged(WITHHELD);
        expect(fix).toContain('`flannel-bigip apply --confirm prod`');
        await expectWithheld();

        await apply([entry]);
        await untilReady();
        expect(world.watch.listRecords(WRITE)).toEqual([]);
      },
    );

    it('withholds swapped units', async () => {
      const units = [manage(world.device), { ...manage(await startPeer()), publicIP: PEER_IP }];
      await setUp(units);
      await giveSiteFile(units.toReversed());
      await expectWithheld(2);
    });

    it.each(['device', MAC])('withholds the URL of another BIG-IP (vtepMAC: %s)', async (mac) => {
      const other = manage(await startPeer());
      await setUp([{ ...manage(world.device), vtepMAC: mac }]);
      // The other BIG-IP has a self IP in the same subnet, as in a second cluster.
      await apply([{ ...other, publicIP: PEER_IP }]);
      await writeLease(IP, MAC);
      await giveSiteFile([{ ...other, vtepMAC: mac }]);

      await world.watch.untilLogged('Connected to bigip-1');
      if (store === 'etcd' && mac === MAC) {
        // The lease in etcd matches this entry, so there is nothing to withhold.
        expect(await readLease()).toContain(MAC);
        return;
      }
      await world.watch.untilLogged(WITHHELD);
      await expectWithheld();
    });
  });

  it.each([
    [IP, OLD_MAC],
    [TYPO, MAC],
  ])('undoes the change to %s and %s without an account, also after a reload', async (ip, mac) => {
    await setUp([{}]);
    await start().then(untilReady);
    writeSite([{ vtepMAC: PEER_MAC }]);
    await world.watch.untilLogged(WITHHELD);
    await writeLease(ip, mac);
    writeSite([{}]);

    await untilLease(IP, MAC);
    await untilReady();
  });

  it('withholds the repair of a MAC that changed before it started, unless the tunnel confirms it', async () => {
    await setUp([manage(world.device)]);
    await writeLease(IP, OLD_MAC);
    writeSite([{}]);
    await start();
    await expectWithheld();

    writeSite([manage(world.device)]);
    await untilLease(IP, MAC);
  });

  describe('a replacement by apply', () => {
    const startSuccessor = (ip: string, mac: string) =>
      startDevice({ underlay: `${ip}/24`, macs: [mac], macDelay: 0 });

    async function expectNoUndo(): Promise<void> {
      const { reason, fix } = await world.watch.untilLogged(WITHHELD);
      expect(reason).toContain('undo a replacement');
      expect(fix).toMatch(/give watch the (new )?site file.*apply --confirm prod/);
      await expectWithheld();
    }

    it('lists the old addresses, which are no drift', async () => {
      await setUp([{}]);
      expect(await readList()).toBeUndefined();

      await apply([SUCCESSOR]);
      expect(await readList()).toEqual([IP, MAC]);
      expect(await world.site.run(['diff', '-f', 'new.yaml'])).toEndWith(0);
    });

    it('lists the last eight addresses, but no current one', async () => {
      const macs = [...'0123456789'].map((digit) => `00:0c:29:00:00:0${digit}`);
      for (const vtepMAC of macs) await apply([{ vtepMAC }]);
      expect(await readList()).toEqual(macs.slice(1, 9));

      await apply([{ vtepMAC: macs[5] }]);
      expect(await readList()).toEqual(macs.slice(1).filter((mac) => mac !== macs[5]));
    });

    it('does not list a MAC that the new tunnel turns out to have', async () => {
      await setUp([manage(world.device)]);
      await apply([{ ...manage(await startSuccessor(PEER_IP, MAC)), publicIP: PEER_IP }]);
      expect(await readList()).toEqual([IP]);
    });

    it('is rolled back, although only the list has changed since', async () => {
      await setUp([{}]);
      const rollback = extractRollbackArgs(await apply([SUCCESSOR]));
      await apply([{ publicIP: TYPO, vtepMAC: OLD_MAC }]);
      await apply([SUCCESSOR]);

      const result = await world.site.run([...rollback, '--confirm', 'prod']);
      expect(result).toEndWith(0);
      expect(await readList()).toEqual([TYPO, OLD_MAC, PEER_IP, PEER_MAC]);
      expect(await world.site.run(['diff'])).toEndWith(0);
    });

    it('needs no rollback if a later apply has brought back the old addresses', async () => {
      await setUp([{}]);
      const rollback = extractRollbackArgs(await apply([SUCCESSOR]));
      await apply([{}]);
      expect(await world.site.run([...rollback, '--yes'])).toEndWith(0, {
        stdout: ['No changes.'],
      });
    });

    it('lists the old addresses through a saved plan too', async () => {
      await setUp([{}]);
      writeSite([SUCCESSOR]);
      expect(await world.site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      expect(await world.site.run(['apply', '--plan', 'plan.json', '--confirm', 'prod'])).toEndWith(
        0,
      );
      expect(await readList()).toEqual([IP, MAC]);
    });

    it('is applied from a plan of release 0.17, which has no list', async () => {
      await setUp([manage(world.device)]);
      await writeLease(IP, OLD_MAC);
      expect(await world.site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      removeReplacedListFromSavedPlan(path.join(world.site.folder, 'plan.json'));

      expect(await world.site.run(['apply', '--plan', 'plan.json'])).toEndWith(0);
      expect(await readLease()).toContain(MAC);
      expect(await readList()).toBeUndefined();
    });

    describe.each(['while watch runs', 'before watch starts'])('%s', (when) => {
      async function replace(oldEntry: object, ...newEntries: object[]): Promise<void> {
        await setUp([oldEntry]);
        if (when === 'while watch runs') await start().then(untilReady);
        for (const entry of newEntries) await apply([entry]);
        if (when === 'before watch starts') await start();
      }

      it.each([
        ['another IP and MAC', PEER_IP, PEER_MAC],
        ['the old IP', IP, PEER_MAC],
        ['the old MAC', PEER_IP, MAC],
      ])('is not undone if the new device has %s', async (_, publicIP, mac) => {
        const entry = { ...manage(await startSuccessor(publicIP, mac)), publicIP };
        await replace(manage(world.device), entry);
        await expectNoUndo();

        writeSite([entry]);
        await untilReady();
        expect(world.watch.listRecords(WRITE)).toEqual([]);
      });

      it('is not undone after a second change, and ends with a move back', async () => {
        await replace({}, SUCCESSOR, { publicIP: TYPO, vtepMAC: OLD_MAC });
        await expectNoUndo();

        await apply([{}]);
        await untilReady();
        expect(world.watch.listRecords(WRITE)).toEqual([]);
      });
    });

    describe('in another subnet', () => {
      const NEW_SUBNET = { subnet: '10.244.101.0/24', selfIP: '10.244.101.1' };
      // In etcd, the BIG-IP has no lease during this delay, which watch must outwait.
      const SLOW_WRITES = '--settle=2s';

      it.each(['while watch runs', 'before watch starts'])(
        'is not undone if the BIG-IP keeps its MAC (%s)',
        async (when) => {
          const entry = { ...NEW_SUBNET, publicIP: PEER_IP };
          await setUp([{}]);
          if (when === 'while watch runs') await start(SLOW_WRITES).then(untilReady);
          await apply([entry], '--prune', ...(when === 'while watch runs' ? [SLOW_WRITES] : []));
          if (when === 'before watch starts') await start();

          const { fix } = await world.watch.untilLogged(WITHHELD);
          expect(fix).toMatch(/give watch the (new )?site file.*apply --confirm prod/);
          await expectWithheld();

          writeSite([entry]);
          await untilReady();
          expect(world.watch.listRecords(WRITE)).toEqual([]);
        },
      );

      if (store === 'kubernetes') {
        it('is not taken for a fault of the Node if only the subnet has changed', async () => {
          await setUp([{}]);
          await apply([NEW_SUBNET], '--prune');
          await start();
          const { fix } = await world.watch.untilLogged('needs a different pod subnet');
          expect(fix).toContain('if the site file that watch reads is right');
        });
      }
    });

    it('is not half undone by a watch without credentials', async () => {
      await setUp([manage(world.device)]);
      await world.startWatch('--only', store === 'etcd' ? 'etcd' : 'nodes');
      await untilReady();
      await apply([{ ...manage(await startPeer()), publicIP: PEER_IP }]);
      await expectNoUndo();
    });

    it("is not mixed with a new MAC of the old device's tunnel", async () => {
      await setUp([manage(world.device)]);
      await start().then(untilReady);
      recreateTunnel(world.device);
      await apply([{ ...manage(await startSuccessor(PEER_IP, MAC)), publicIP: PEER_IP }]);
      await expectNoUndo();
    });

    it("leaves watch to repair the other unit's lease", async () => {
      const peer = { publicIP: '10.1.10.247', vtepMAC: OLD_MAC };
      await setUp([{}, peer]);
      await start().then(untilReady);
      await apply([{}, SUCCESSOR]);
      await expectNoUndo();

      await writeLease(TYPO, MAC);
      await untilLease(IP, MAC);
    });

    it('is followed at once if the tunnel of the same entry has the new MAC', async () => {
      await setUp([manage(world.device)]);
      await world.startWatch('--interval=1000m');
      await world.watch.untilLogged('Connected to bigip-1');
      await untilReady();
      recreateTunnel(world.device);
      await apply([manage(world.device)]);

      await untilReady();
      expect(world.watch.listRecords(WITHHELD)).toEqual([]);
    });

    it('does not keep watch from following a tunnel that returns to an earlier MAC', async () => {
      const returning = await startDevice({ macs: [MAC, OLD_MAC, MAC], macDelay: 0 });
      await setUp([manage(returning)]);
      recreateTunnel(returning);
      await apply([manage(returning)]);
      expect(await readList()).toEqual([MAC]);
      await world.startWatch('--interval=5s');
      await world.watch.untilLogged('Connected to bigip-1');
      await untilReady();

      recreateTunnel(returning);
      await world.watch.untilLogged(WRITE);
      expect(await readLease()).toContain(MAC);
      // The MAC is current again, and watch lists nothing itself.
      expect(await readList()).toBeUndefined();
    });
  });

  it('puts back a lease that was deleted before it started', async () => {
    await setUp([{}]);
    await world.deleteLease();
    await start();
    await untilLease(IP, MAC);
  });

  if (store === 'etcd') {
    it.each([
      ['another IP and MAC', nodeLease(PEER_IP, PEER_MAC)],
      ['the same IP and MAC', nodeLease(IP, MAC)],
    ])('puts back a deleted lease next to a reservation with %s', async (_, value) => {
      await setUp([{}]);
      await start().then(untilReady);
      await etcdClient.put(formatLeaseKey(50), value);
      await etcdClient.remove(BIGIP_LEASE_KEY);
      await untilLease(IP, MAC);
    });
  }

  it('does not undo a move that the tunnel has confirmed, once the BIG-IP is unreadable', async () => {
    world.device.put('net/self', {
      name: 'new',
      address: `${PEER_IP}/24`,
      vlan: '/Common/internal',
    });
    await setUp([manage(world.device)]);
    const pauseFile = path.join(world.site.folder, 'paused');
    await world.startWatch('--pause', pauseFile, '--interval=5s');
    await world.watch.untilLogged('Connected to bigip-1');
    await untilReady();
    writeFileSync(pauseFile, '');
    await apply([{ ...manage(world.device), publicIP: PEER_IP }], '--replace');
    await world.watch.untilLogged(`local address is ${PEER_IP}, but the site file specifies ${IP}`);

    await world.device.stop();
    const { risk } = await world.watch.untilLogged('has not been read');
    expect(risk).toBe('address-unconfirmed');
  });
});
