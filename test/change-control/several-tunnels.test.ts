// A lease follows its own BIG-IP's tunnel, whatever happens to the other tunnels of a run.
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { IP, LEASE_STORES, manage, PEER_IP, useLeasedSites } from '../support/bigip/leased-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';

const THIRD_IP = '10.1.10.247';
const SECOND_UNIT_IP = '10.1.10.230';
const SECOND_UNIT_NEW_IP = '10.1.10.231';
const CONFIRM = ['--confirm', 'prod'];

const { startDevice, useSite } = useLeasedSites();

/** Starts a BIG-IP that has each address as a self IP. */
async function startUnit([ip, ...otherIPs]: readonly string[], options = {}) {
  const macPrefix = `00:0c:29:00:${Number(ip?.split('.').at(-1)).toString(16)}`;
  const macs = [1, 2, 3, 4, 5].map((index) => `${macPrefix}:0${index}`);
  const unit = await startDevice({ underlay: `${ip}/24`, macs, macDelay: 0, ...options });
  for (const name of otherIPs)
    unit.put('net/self', { name, address: `${name}/24`, vlan: '/Common/internal' });
  return unit;
}

const declare = (unit: BigIpSimulator, publicIP: string) => ({ ...manage(unit), publicIP });
const readMac = (unit: BigIpSimulator) => unit.macOf('/Common/fl-tunnel');

describe.each(LEASE_STORES)('with leases in %s', (store) => {
  const world = useSite(store);
  const { readAddresses, writeSite } = world;

  async function replace(entries: readonly object[]) {
    writeSite(entries);
    return world.site.run(['apply', '--replace', ...CONFIRM]);
  }

  it('the rollback of two moves gives the lease the first address', async () => {
    const unit = await startUnit([IP, PEER_IP, THIRD_IP]);
    await world.setUp([declare(unit, IP)]);
    const [, firstRun = ''] = extractRollbackArgs(await replace([declare(unit, PEER_IP)]));
    const [, secondRun = ''] = extractRollbackArgs(await replace([declare(unit, THIRD_IP)]));

    expect(await world.site.run(['restore', firstRun, secondRun, ...CONFIRM])).toEndWith(0);
    expect(await readAddresses()).toEqual([IP, readMac(unit)]);
  });

  describe('a rollback while another BIG-IP of the run is unreachable', () => {
    async function changeBoth(original: BigIpSimulator, successor: BigIpSimulator) {
      const other = await startUnit([SECOND_UNIT_IP, SECOND_UNIT_NEW_IP]);
      await world.setUp([declare(original, IP), declare(other, SECOND_UNIT_IP)]);
      const run = await replace([declare(successor, PEER_IP), declare(other, SECOND_UNIT_NEW_IP)]);
      await other.stop();
      return { other, rollback: [...extractRollbackArgs(run), ...CONFIRM] };
    }

    it('moves the lease with its tunnel, and can be finished later', async () => {
      const unit = await startUnit([IP, PEER_IP]);
      const { other, rollback } = await changeBoth(unit, unit);

      expect(await world.site.run(rollback)).toEndWith(1);
      expect(await readAddresses()).toEqual([IP, readMac(unit)]);

      await other.listen();
      expect(await world.site.run(rollback)).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, readMac(unit)]);
    });

    it('returns the lease to a replaced device', async () => {
      const original = await startUnit([IP]);
      const { rollback } = await changeBoth(original, await startUnit([PEER_IP]));

      expect(await world.site.run(rollback)).toEndWith(1);
      expect(await readAddresses()).toEqual([IP, readMac(original)]);
    });
  });

  describe('a move of both units of an HA pair', () => {
    async function setUpPair() {
      const [hostname, peer] = ['a.example.com', 'b.example.com'];
      const active = await startUnit([IP, PEER_IP], { hostname, peer });
      const standbyOptions = { hostname: peer, peer: hostname, failoverState: 'standby' };
      const standby = await startUnit([SECOND_UNIT_IP, SECOND_UNIT_NEW_IP], standbyOptions);
      const entries = [declare(active, IP), declare(standby, SECOND_UNIT_IP)];
      await world.apply(entries, '--disable-configsync');
      const move = () => replace([declare(active, PEER_IP), declare(standby, SECOND_UNIT_NEW_IP)]);
      return { active, standby, move };
    }

    const standbyFaults: Record<string, (standby: BigIpSimulator) => unknown> = {
      'rejects a write': (standby) =>
        standby.fail({ method: 'POST', path: 'net/self', answer: 'role' }),
      'fails to save': (standby) =>
        standby.fail({ method: 'POST', path: 'sys/config', answer: 'role' }),
      'is unreachable': (standby) => standby.stop(),
      'has a foreign self IP on its tunnel': (standby) =>
        standby.put('net/self', {
          name: 'other',
          address: '10.9.0.1/24',
          vlan: '/Common/fl-tunnel',
        }),
    };

    it.each(Object.entries(standbyFaults))(
      "leaves the active unit's lease matching its tunnel if the standby unit %s",
      async (_, causeFault) => {
        const { active, standby, move } = await setUpPair();
        await causeFault(standby);

        expect(await move()).toEndWith(1);
        const tunnel = active.list('net/tunnels/tunnel').find(({ name }) => name === 'fl-tunnel');
        expect(await readAddresses()).toEqual([tunnel?.['localAddress'], readMac(active)]);
      },
    );

    it("keeps the active unit's lease if the standby unit rejects a write of the rollback", async () => {
      const { active, standby, move } = await setUpPair();
      const rollback = [...extractRollbackArgs(await move()), ...CONFIRM];
      standby.fail({ method: 'POST', path: 'net/self', answer: 'role' });

      expect(await world.site.run(rollback)).toEndWith(1);
      expect(await readAddresses()).toEqual([PEER_IP, readMac(active)]);

      expect(await world.site.run(rollback)).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, readMac(active)]);
    });
  });
});
