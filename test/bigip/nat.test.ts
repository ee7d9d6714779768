// Behind NAT, a BIG-IP's lease has an IP that the device lacks. So has a lease with a typo, but then no pool member stays up.
import { describe, expect, it } from 'vitest';
import {
  IP,
  LEASE_STORES,
  MAC,
  manage,
  PEER_IP,
  PEER_MAC,
  TYPO,
  useLeasedSites,
  WITHHELD,
  WRITE,
} from '../support/bigip/leased-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { setMemberState } from '../support/kubernetes/watched-site.ts';

const NAT_IP = '192.0.2.245';

const { startDevice, useSite } = useLeasedSites();

describe.each(LEASE_STORES)('with leases in %s', (store) => {
  const world = useSite(store);
  const { readAddresses, start, untilLease, writeLease, writeSite } = world;
  const setPod = (state: 'up' | 'down' | 'unchecked') => setMemberState(world.device, 23, state);

  /** The site file has the tunnel's own address, as `init --bigip` writes it. */
  async function setUpWithLeaseIP(ip: string, state: 'up' | 'down' | 'unchecked'): Promise<void> {
    await world.setUp([manage(world.device)]);
    await writeLease(ip, MAC);
    world.writeCisRecord();
    setPod(state);
  }

  describe("a lease's IP that the device lacks", () => {
    it('needs confirmation while a member is up through the tunnel', async () => {
      await setUpWithLeaseIP(NAT_IP, 'up');

      const refusal = await world.site.run(['apply', '--yes']);
      expect(refusal).toEndWith(64, { stdout: ['10.244.23.5', 'NAT', '[lease-redirected]'] });
      expect(await readAddresses()).toEqual([NAT_IP, MAC]);

      expect(await world.site.run(['apply', '--confirm', 'prod'])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, MAC]);
    });

    it("is no outage for doctor, even if the tunnel's MAC is unreadable", async () => {
      await setUpWithLeaseIP(NAT_IP, 'up');
      writeSite([{ ...manage(world.device), vtepMAC: MAC }]);
      world.device.fail({ path: 'util/bash', answer: 'role', times: Number.POSITIVE_INFINITY });

      const { stdout } = await world.site.run(['doctor', '--only', `${world.leaseTarget},bigip`]);
      expect(stdout).toContain('NAT');
      expect(stdout).not.toMatch(/Traffic is lost|wrong destination|apply --confirm/);
    });

    it('is no drift after the advised edit of the site file', async () => {
      await setUpWithLeaseIP(NAT_IP, 'up');
      const { leaseCheck, checks } = await world.runDoctor();
      expect(checks.flatMap(({ fix }) => fix).join()).not.toContain('apply');
      expect(leaseCheck?.advice).toContain(`set publicIP to ${NAT_IP} and vtepMAC to ${MAC}`);

      writeSite([{ publicIP: NAT_IP, vtepMAC: MAC }]);
      expect(await world.site.run(['diff'])).toEndWith(0);
    });

    it.each(['down', 'unchecked'] as const)(
      'is repaired without confirmation if the member is %s',
      async (state) => {
        await setUpWithLeaseIP(TYPO, state);
        expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
        expect(await readAddresses()).toEqual([IP, MAC]);
      },
    );

    it('is repaired without confirmation if only a member outside the tunnel is up', async () => {
      await setUpWithLeaseIP(TYPO, 'down');
      const members = [{ name: '10.1.10.20:80', address: '10.1.10.20', state: 'up' }];
      world.device.put('ltm/pool', { name: 'servers', members });
      expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
    });

    it('is kept by watch until no member is up', async () => {
      await setUpWithLeaseIP(NAT_IP, 'up');
      await start();
      expect((await world.watch.untilLogged(WITHHELD))['reason']).toContain('NAT');
      await world.expectWithheld();

      setPod('down');
      await untilLease(IP, MAC);
      await world.untilReady();
    });

    it('is repaired by a starting watch without an error if the members are down', async () => {
      await setUpWithLeaseIP(TYPO, 'down');
      await start();
      await untilLease(IP, MAC);
      expect(world.watch.listRecords(WITHHELD)).toEqual([]);
    });

    it('is kept by watch while the pools are unreadable', async () => {
      await setUpWithLeaseIP(NAT_IP, 'up');
      world.device.fail({ path: 'ltm/pool', answer: '502-page', times: Number.POSITIVE_INFINITY });
      await start();
      expect((await world.watch.untilLogged(WITHHELD))['reason']).toContain('pools');
      expect(world.watch.listRecords(WRITE)).toEqual([]);
    });

    it('is undone at once if a script writes it while watch runs', async () => {
      await setUpWithLeaseIP(IP, 'up');
      await start();
      await world.watch.untilLogged('Connected to bigip-1');
      await world.untilReady();
      await writeLease(TYPO, MAC);
      await untilLease(IP, MAC);
      expect(world.watch.listRecords(WITHHELD)).toEqual([]);
    });
  });

  describe('the rollback of a recreated tunnel', () => {
    /** The run fails if the device lacks the new address, but makes all its changes. */
    function moveTunnel(publicIP: string) {
      writeSite([{ ...manage(world.device), publicIP }]);
      return world.site.run(['apply', '--replace', '--confirm', 'prod']);
    }

    it('keeps a translated IP, and writes the MAC of the restored tunnel', async () => {
      await setUpWithLeaseIP(NAT_IP, 'down');
      const rollback = extractRollbackArgs(await moveTunnel(NAT_IP));

      expect(await world.site.run([...rollback, '--yes'])).toEndWith(0);
      expect(await readAddresses()).toEqual([NAT_IP, PEER_MAC]);
      expect(await world.site.run([...rollback, '--yes'])).toEndWith(0, {
        stdout: ['No changes.'],
      });
    });

    it('needs confirmation if the site file no longer has the translated IP', async () => {
      await setUpWithLeaseIP(NAT_IP, 'down');
      const rollback = [...extractRollbackArgs(await moveTunnel(NAT_IP)), '--yes'];
      writeSite([manage(world.device)]);

      const refusal = await world.site.run(rollback);
      expect(refusal).toEndWith(64);
      expect(refusal.stdout.replace(/\s+/g, ' ')).toContain(`set publicIP to ${NAT_IP}`);

      writeSite([{ ...manage(world.device), publicIP: NAT_IP }]);
      expect(await world.site.run(rollback)).toEndWith(0);
      expect(await readAddresses()).toEqual([NAT_IP, PEER_MAC]);
    });

    it.each([PEER_IP, TYPO])('brings back the IP from before a move to %s', async (publicIP) => {
      world.device.put('net/self', {
        name: 'new',
        address: `${PEER_IP}/24`,
        vlan: '/Common/internal',
      });
      await setUpWithLeaseIP(IP, 'down');
      const rollback = extractRollbackArgs(await moveTunnel(publicIP));

      expect(await world.site.run([...rollback, '--yes'])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, PEER_MAC]);
    });

    it('keeps a translated IP if the lease had an outdated MAC before the run', async () => {
      await setUpWithLeaseIP(IP, 'down');
      const outdatedEntry = { publicIP: NAT_IP, vtepMAC: '00:0c:29:00:00:01' };
      await world.apply([outdatedEntry], '--only', world.leaseTarget);
      const rollback = extractRollbackArgs(await moveTunnel(NAT_IP));

      expect(await world.site.run([...rollback, '--yes'])).toEndWith(0);
      expect(await readAddresses()).toEqual([NAT_IP, PEER_MAC]);
    });

    it('brings back a translated IP that the run has replaced', async () => {
      await setUpWithLeaseIP(NAT_IP, 'down');
      const rollback = extractRollbackArgs(await moveTunnel(PEER_IP));
      writeSite([{ ...manage(world.device), publicIP: NAT_IP }]);

      expect(await world.site.run([...rollback, '--confirm', 'prod'])).toEndWith(0);
      expect(await readAddresses()).toEqual([NAT_IP, PEER_MAC]);
    });

    it.each([IP, PEER_IP])(
      "does not take a replaced device's IP for a translated one if the site file has %s",
      async (publicIP) => {
        const preparedIP = '10.1.10.247';
        const macs = ['00:0c:29:00:00:01', '00:0c:29:00:00:02', '00:0c:29:00:00:03'];
        const successor = await startDevice({ underlay: `${PEER_IP}/24`, macs, macDelay: 0 });
        const selfIp = { name: 'prepared', address: `${preparedIP}/24`, vlan: '/Common/internal' };
        successor.put('net/self', selfIp);
        await world.setUp([manage(world.device)]);
        writeSite([{ ...manage(successor), publicIP: preparedIP }]);
        await world.site.run(['apply', '--only', 'bigip-1', '--confirm', 'prod']);
        const run = await world.apply([{ ...manage(successor), publicIP: PEER_IP }], '--replace');

        writeSite([{ ...manage(successor), publicIP }]);
        const [, runId = ''] = extractRollbackArgs(run);
        const rollback = await world.site.run(['restore', runId, '--confirm', 'prod']);

        expect(rollback).toEndWith(0);
        expect(rollback.stdout).not.toContain('NAT');
        expect(await readAddresses()).toEqual(store === 'etcd' ? [IP, MAC] : [preparedIP, macs[2]]);
      },
    );

    it.each(['net/tunnels/tunnel', 'net/self'])(
      'can be repeated after it has failed to create a %s',
      async (path) => {
        await setUpWithLeaseIP(IP, 'down');
        const rollback = [...extractRollbackArgs(await moveTunnel(PEER_IP)), '--confirm', 'prod'];
        world.device.fail({ method: 'POST', path, answer: 'role', times: 1 });
        expect(await world.site.run(rollback)).toEndWith(1);

        expect(await world.site.run(rollback)).toEndWith(0);
        writeSite([manage(world.device)]);
        world.writeCisRecord();
        expect(await world.site.run(['diff'])).toEndWith(0);
      },
    );

    it('adds no second self IP if apply has repaired an interrupted rollback', async () => {
      await setUpWithLeaseIP(IP, 'down');
      const rollback = [...extractRollbackArgs(await moveTunnel(PEER_IP)), '--confirm', 'prod'];
      world.device.fail({ method: 'POST', path: 'net/self', answer: 'role', times: 1 });
      await world.site.run(rollback);
      await world.setUp([{ ...manage(world.device), selfIP: '10.244.100.2' }]);
      const selfIps = world.device.list('net/self');

      await world.site.run(rollback);
      expect(world.device.list('net/self')).toEqual(selfIps);
    });

    it('leaves the lease alone while the BIG-IP cannot be read', async () => {
      await setUpWithLeaseIP(IP, 'down');
      const rollback = [...extractRollbackArgs(await moveTunnel(PEER_IP)), '--confirm', 'prod'];
      const leaseBefore = await world.readLease();
      const withoutCredentials = { env: { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' } };

      expect(await world.site.run(rollback, withoutCredentials)).toEndWith(1);
      expect(await world.readLease()).toBe(leaseBefore);

      expect(await world.site.run(rollback)).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, PEER_MAC]);
    });

    /** Returns the arguments that restore only the BIG-IP's file, after a move to a mistyped IP. */
    async function moveToTypo(): Promise<string[]> {
      await setUpWithLeaseIP(IP, 'down');
      const [file = ''] = /\S+-bigip-1\.json/.exec((await moveTunnel(TYPO)).stdout) ?? [];
      return ['restore', file, '--yes'];
    }

    if (store === 'etcd') {
      it("names the IP that the lease keeps if only the BIG-IP's file is restored", async () => {
        const restore = await moveToTypo();
        writeSite([manage(world.device)]);

        expect(await world.site.run(restore)).toEndWith(64, {
          stderr: [`the nodes send to ${TYPO}`],
        });
      });
    } else {
      it.each([TYPO, IP])(
        "repairs the Node if only the BIG-IP's file is restored, and the site file has %s",
        async (publicIP) => {
          const restore = await moveToTypo();
          writeSite([{ ...manage(world.device), publicIP }]);

          expect(await world.site.run(restore)).toEndWith(0);
          expect(await readAddresses()).toEqual([IP, PEER_MAC]);
        },
      );
    }
  });
});
