// A confirmed change of a BIG-IP's IP or MAC lists the old addresses, so that no command with an outdated site file undoes it.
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
} from '../support/bigip/leased-site.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { BIGIP_LEASE_KEY } from '../support/etcd/etcd-site.ts';

const OUTDATED = /changed on purpose.*site file is probably outdated/s;
const TERMINAL = { columns: 120, env: { NO_COLOR: '1' } };
const CONFIRM = ['--confirm', 'prod'];

const { etcdClient, startDevice, startPeer, useSite } = useLeasedSites();

const joinLines = (text: string) => text.replace(/\s+/g, ' ');

describe.each(LEASE_STORES)('with leases in %s', (store) => {
  const world = useSite(store);
  const {
    apply,
    readAddresses,
    readList,
    setUp,
    start,
    untilLease,
    untilReady,
    writeLease,
    writeSite,
  } = world;

  /** Replaces the BIG-IP, and returns the command that rolls that back. The default site file is the old one. */
  async function replace(): Promise<string[]> {
    await setUp([{}]);
    return [...extractRollbackArgs(await apply([SUCCESSOR])), ...CONFIRM];
  }

  describe('a rollback', () => {
    it('lists the addresses that it replaces, and is not repeated', async () => {
      const rollback = await replace();

      const result = await world.site.run(rollback);
      expect(result).toEndWith(0, { stdout: ['[still-declared]'] });
      expect(joinLines(result.stdout)).not.toMatch(/can undo the change|stop `watch`|outdated/);
      expect(await readAddresses()).toEqual([IP, MAC]);
      expect(await readList()).toEqual([PEER_IP, PEER_MAC]);

      expect(await world.site.run(['diff'])).toEndWith(0);
      expect(await world.site.run(rollback)).toEndWith(0, { stdout: ['No changes.'] });
    });

    it('from a file lists them too, and is not repeated', async () => {
      await setUp([{}]);
      const [, file = ''] = /backed up in (\S+)/.exec((await apply([SUCCESSOR])).stdout) ?? [];
      const restore = ['restore', file, ...CONFIRM];

      const result = await world.site.run([...restore, '-f', 'new.yaml']);
      expect(result).toEndWith(0);
      expect(joinLines(result.stdout)).not.toContain('stop `watch`');
      expect(await readList()).toEqual([PEER_IP, PEER_MAC]);
      expect(await world.site.run(restore)).toEndWith(0, { stdout: ['No changes.'] });
    });

    it('can be rolled back itself', async () => {
      const secondRollback = extractRollbackArgs(await world.site.run(await replace()));
      expect(await world.site.run([...secondRollback, ...CONFIRM])).toEndWith(0);
      expect(await readAddresses()).toEqual([PEER_IP, PEER_MAC]);
      expect(await readList()).toEqual([IP, MAC]);
    });

    it('is not undone by a watch with the new file, which is ready again with the old one', async () => {
      const rollback = await replace();
      writeSite([SUCCESSOR]);
      await start().then(untilReady);
      expect(await world.site.run(rollback)).toEndWith(0);

      const { fix } = await world.watch.untilLogged(WITHHELD);
      expect(fix).toContain(`${IP} and ${MAC}`);
      await world.expectWithheld();

      writeSite([{}]);
      await untilReady();
      await writeLease(TYPO, OLD_MAC);
      await untilLease(IP, MAC);
    });

    it("to a dead MAC is repaired by apply --yes, which reads the tunnel's MAC", async () => {
      await setUp([manage(world.device)]);
      recreateTunnel(world.device);
      const rollback = extractRollbackArgs(await apply([manage(world.device)]));
      expect(await world.site.run([...rollback, ...CONFIRM])).toEndWith(0);
      expect(await readList()).toEqual([OLD_MAC]);

      expect((await world.runDoctor()).leaseCheck?.fix).toEqual(['flannel-bigip apply']);
      expect(await world.site.run(['apply', '--yes'])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, OLD_MAC]);
    });

    if (store === 'etcd') {
      it('keeps the text of a lease that was written manually', async () => {
        const text = `{ "PublicIP": "${IP}", "BackendType": "vxlan", "BackendData": { "VtepMAC": "${MAC}" } }\n`;
        await setUp([{}]);
        await etcdClient.put(BIGIP_LEASE_KEY, text);
        const rollback = [...extractRollbackArgs(await apply([SUCCESSOR])), ...CONFIRM];

        expect(await world.site.run(rollback)).toEndWith(0);
        expect(await world.readLease()).toContain(text.slice(0, -2));
        expect(await readList()).toEqual([PEER_IP, PEER_MAC]);
      });
    }
  });

  describe('a lease that is deleted after a replacement', () => {
    it('is put back by watch only with the new file', async () => {
      await setUp([{}]);
      await start().then(untilReady);
      await apply([SUCCESSOR]);
      await world.watch.untilLogged(WITHHELD);
      await world.deleteLease();

      const isWithheldAgain = () => world.watch.listRecords(WITHHELD).length > 1;
      await world.watch.until(
        'a decision',
        async () => isWithheldAgain() || (await readAddresses()) !== null,
      );
      expect(await readAddresses()).toBeNull();
      await world.expectWithheld();

      writeSite([SUCCESSOR]);
      await untilLease(PEER_IP, PEER_MAC);
      await untilReady();
      expect(await readList()).toEqual([IP, MAC]);
    });
  });

  describe('the old site file', () => {
    it('is called outdated by diff, which suggests no apply', async () => {
      await replace();
      const result = await world.site.run(['diff'], TERMINAL);

      expect(result).toEndWith(2);
      expect(joinLines(result.stdout)).toMatch(OUTDATED);
      expect(joinLines(result.stdout)).toContain(
        'Only to return to the earlier values, run `flannel-bigip apply --confirm prod`',
      );
      expect(result.stdout + result.stderr).not.toContain('Next:');
    });

    it.each(['has no account', 'has an account', 'is unreachable'])(
      'is called outdated by doctor, with no fix, if the old device %s',
      async (access) => {
        await setUp([access === 'has no account' ? {} : manage(world.device)]);
        await apply([{ ...manage(await startPeer()), publicIP: PEER_IP }]);
        // The missing self IP is a second fault that `apply` would repair.
        if (access === 'has an account') world.device.drop('net/self/~Common~10.244.100.1');
        if (access === 'is unreachable') await world.device.stop();

        const { code, checks, leaseCheck } = await world.runDoctor();
        expect(code).toBe(2);
        expect(leaseCheck).toMatchObject({
          status: 'fail',
          advice: expect.stringMatching(OUTDATED),
        });
        expect(checks.flatMap(({ fix }) => fix).join()).not.toContain('apply');
      },
    );

    it('needs confirmation if the new device is a clone with the old MAC', async () => {
      await setUp([manage(world.device)]);
      const clone = await startDevice({ underlay: `${PEER_IP}/24`, macs: [MAC], macDelay: 0 });
      await apply([{ ...manage(clone), publicIP: PEER_IP }]);

      const refusal = await world.site.run(['apply', '--yes']);
      expect(refusal).toEndWith(64);
      expect(joinLines(refusal.stdout)).toMatch(OUTDATED);
      expect(await readAddresses()).toEqual([PEER_IP, MAC]);

      expect(await world.site.run(['apply', ...CONFIRM])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, MAC]);
    });

    it('undoes the replacement through a saved plan only with confirmation', async () => {
      await replace();
      expect(await world.site.run(['diff', '--save', 'plan.json'])).toEndWith(2);
      expect(await world.site.run(['apply', '--plan', 'plan.json'])).toEndWith(64);
      expect(await world.site.run(['apply', '--plan', 'plan.json', ...CONFIRM])).toEndWith(0);
      expect(await readAddresses()).toEqual([IP, MAC]);
    });

    if (store === 'etcd') {
      it("does not pass doctor's check of the lease without credentials", async () => {
        await setUp([manage(world.device)]);
        await apply([{ ...manage(await startPeer()), publicIP: PEER_IP }]);

        const { stdout } = await world.site.run(['doctor', '--only', 'etcd', '-o', 'json']);
        expect(JSON.parse(stdout).checks).toContainEqual(
          expect.objectContaining({ id: 'etcd-bigip-lease', status: 'fail', fix: [] }),
        );
      });

      it('needs no confirmation for a plan that does not write the lease', async () => {
        await replace();
        const kubeconfig = ['--kubeconfig', world.api.kubeconfig('admin')];
        const result = await world.site.run(['apply', '--only', 'nodes', '--yes', ...kubeconfig]);
        expect(result).toEndWith(0);
        expect(result.stdout).not.toContain('outdated');
      });
    }
  });

  it("does not call the new site file outdated after a script's change", async () => {
    await replace();
    writeSite([SUCCESSOR]);
    await writeLease(PEER_IP, OLD_MAC);

    const result = await world.site.run(['diff'], TERMINAL);
    expect(result.stdout + result.stderr).toContain('Next:');
    expect(result.stdout).not.toContain('outdated');
    expect((await world.runDoctor()).leaseCheck?.fix).toEqual([
      'flannel-bigip apply --confirm prod',
    ]);
  });
});
