// What a repeated rollback must bring back, and what it must leave alone. test/faults/rollbacks/ has the table of all disturbances.
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BLOCKED_TUNNEL, STOPPED_UNIT } from '../faults/rollbacks/disturbances.ts';
import {
  ACTIVE_UNIT_MAC,
  FDB_RECORDS,
  getFirstAddress,
  getMovedAddress,
  RollbackSite,
  type Scenario,
  TUNNEL,
} from '../faults/rollbacks/rollback-site.ts';
import { readSiteState, readStateAfterReboot } from '../faults/rollbacks/site-state.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { listBackupFilesOfRun } from '../support/cli/rollback-command.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ETCD_PREFIX, nodeLease } from '../support/sites.ts';

const FORMS = ['restore RUN', 'restore FILE'] as const;
const STORES = ['etcd', 'kubernetes'] as const;
const TUNNEL_SELF_IP = 'net/self/~Common~10.244.100.1';
const STALE_MAC = '00:0c:29:2e:77:77';

const MOVE: Scenario = {
  run: 'apply --replace',
  form: 'restore RUN',
  cis: true,
  store: 'etcd',
  units: 'one unit',
};

const etcd = useEtcd();
const createSite = (scenario: Partial<Scenario>, options?: BigIpOptions) =>
  RollbackSite.create(etcd, { ...MOVE, ...scenario }, options);

const listLeases = async (site: RollbackSite) =>
  (await readSiteState(site)).units.map(({ lease }) => lease);

const listTunnelSelfIps = (device: BigIpSimulator) =>
  device.list('net/self').flatMap(({ vlan, name }) => (vlan === TUNNEL ? [name] : []));

async function expectLease(site: RollbackSite, ip: string, mac: string | null): Promise<void> {
  expect(await listLeases(site)).toEqual([{ ip, mac }]);
}

/** Changes the VNI of the first unit's tunnel, as another user could. */
function modifyTunnel({ device }: RollbackSite, vni = 7): void {
  const tunnel = device.list('net/tunnels/tunnel').find(({ fullPath }) => fullPath === TUNNEL);
  device.put('net/tunnels/tunnel', { ...tunnel, key: vni });
}

/** Runs the rollback with the backups, but without the other state of the host on which the run took place. */
function rollBackOnOtherHost(site: RollbackSite, ...flags: string[]) {
  const backupDir = `--backup-dir=${site.folder}/state/flannel-bigip/backups`;
  const env = { XDG_STATE_HOME: path.join(site.folder, 'other-host') };
  return site.confirm([...site.rollback, backupDir, ...flags], { env });
}

function disableShell(device: BigIpSimulator): void {
  device.fail({ path: 'util/bash', answer: 'role', times: Number.POSITIVE_INFINITY });
}

/** Runs a rollback that recreates the tunnel, and then fails to create its self IP. */
async function failAtSelfIp(site: RollbackSite): Promise<void> {
  site.device.fail({ method: 'POST', path: 'net/self', answer: 'role' });
  expect(await site.rollBack()).toEndWith(1);
  expect(listTunnelSelfIps(site.device)).toEqual([]);
}

/** Gives each unit another address and subnet in one run, which is then the run to roll back. */
async function moveTunnelAndSubnet(site: RollbackSite): Promise<void> {
  // `apply --replace` requires the old self IP to be gone, and with it everything that uses that self IP.
  for (const [unit, device] of site.devices.entries()) {
    for (const collection of ['net/route', 'net/arp']) {
      for (const { fullPath } of device.list(collection))
        device.drop(`${collection}/${String(fullPath).replaceAll('/', '~')}`);
    }
    device.drop(`net/self/~Common~10.244.${100 + unit}.1`);
  }

  site.writeSiteFile((unit) => ({
    publicIP: getMovedAddress(unit),
    subnet: `10.244.${110 + unit}.0/24`,
    selfIP: `10.244.${110 + unit}.1`,
  }));
  const result = await site.confirm(['apply', '--replace', '--prune', '-o', 'json']);
  expect(result).toEndWith(0);

  const byId = ['restore', JSON.parse(result.stdout).run];
  site.rollback =
    site.scenario.form === 'restore RUN'
      ? byId
      : ['restore', ...listBackupFilesOfRun(site.folder, byId)];
}

describe.each(FORMS)('%s', (form) => {
  it("keeps both leases of a pair while the standby unit's tunnel has another self IP", async () => {
    const site = await createSite({ form, units: 'a pair' });
    const before = await readSiteState(site);

    expect(await BLOCKED_TUNNEL.disturb(site, 1)).toEndWith(1, { stdout: ['[tunnel-in-use]'] });
    expect(await readSiteState(site)).toEqual(before);
  });

  it('brings back the ARP entries that it was deleting at Ctrl-C', async () => {
    const site = await createSite({ form, cis: false });
    const { device } = site;
    const listEntries = () => device.list('net/arp').map(({ ipAddress }) => ipAddress);
    const entries = listEntries();

    const running = site.startRollback();
    const hasNoticed = Promise.withResolvers<void>();
    running.child.stderr?.once('data', () => hasNoticed.resolve());
    device.before(async ({ method, path: requestPath }) => {
      if (method !== 'DELETE' || !requestPath.includes('net/arp')) return;
      running.child.kill('SIGINT');
      await hasNoticed.promise;
    });
    expect(await running.result).toEndWith(130);
    expect(listEntries()).toHaveLength(entries.length - 1);
    device.before(null);

    expect(await site.rollBack()).toEndWith(0);
    expect(listEntries()).toEqual(entries);
  });

  it('brings back an FDB record that CIS wrote after the run', async () => {
    const site = await createSite({ form });
    const { device } = site;
    device.put(FDB_RECORDS, { name: '5a:7d:2e:91:00:99', endpoint: '10.1.10.153' });
    device.fail({ method: 'POST', path: 'net/tunnels/tunnel', answer: 'role' });
    expect(await site.rollBack()).toEndWith(1);

    expect(await site.rollBack()).toEndWith(0);
    expect(device.list(FDB_RECORDS)).toHaveLength(3);
  });

  it('is finished on another host with --save, which the warning advises', async () => {
    const site = await createSite({ form });
    await failAtSelfIp(site);

    const withoutSave = await rollBackOnOtherHost(site);
    expect(withoutSave).toEndWith(1, { stdout: /10\.244\.100\.1 .*interrupted.*--save/s });
    expect(await rollBackOnOtherHost(site, '--save')).toEndWith(0);

    await readStateAfterReboot(site);
    expect(listTunnelSelfIps(site.device)).toEqual(['10.244.100.1']);
    await expectLease(site, getFirstAddress(0), site.device.macOf(TUNNEL));
  });

  it("is incomplete on another host until --save has brought back a running node's ARP entry", async () => {
    const site = await createSite({ form, cis: false });
    const { device } = site;
    const interrupt = new AbortController();
    device.before(({ method, path: requestPath }) => {
      if (method === 'DELETE' && requestPath.includes('net/arp')) interrupt.abort();
    });
    expect(await site.rollBack({ termination: interrupt.signal })).toEndWith(130);

    expect(await rollBackOnOtherHost(site)).toEndWith(1, { stdout: /interrupted.*--save/ });
    expect(device.list('net/arp')).toHaveLength(1);
    expect(await rollBackOnOtherHost(site, '--save')).toEndWith(0);
    expect(device.list('net/arp')).toHaveLength(2);
    expect(device.list('net/route')).toHaveLength(2);
  });

  it.each(['apply --replace', 'remove'] as const)(
    'of %s gives no second self IP to a tunnel that someone has repaired',
    async (run) => {
      const site = await createSite({ form, run });
      const { device } = site;
      await failAtSelfIp(site);
      device.put('net/self', { name: 'repair', address: '10.244.100.2/16', vlan: TUNNEL });

      expect(await site.rollBack()).toEndWith(1, { stdout: ['10.244.100.1 changed after'] });
      expect(listTunnelSelfIps(device)).toEqual(['repair']);
      await expectLease(site, getFirstAddress(0), device.macOf(TUNNEL));
    },
  );

  describe.each(['run', 'rollback'])('after a finished %s', (finished) => {
    it('leaves a self IP deleted', async () => {
      const site = await createSite({ form });
      if (finished === 'rollback') expect(await site.rollBack()).toEndWith(0);
      site.device.drop(TUNNEL_SELF_IP);

      // Only `restore RUN` knows that a rollback has finished.
      const isKnownFinished = finished === 'rollback' && form === 'restore RUN';
      expect(await site.rollBack()).toEndWith(isKnownFinished ? 0 : 1);
      expect(listTunnelSelfIps(site.device)).toEqual([]);
    });

    it("leaves a retired node's ARP entry deleted", async () => {
      const site = await createSite({ form, cis: false });
      const { device } = site;
      if (finished === 'rollback') expect(await site.rollBack()).toEndWith(0);
      await site.etcd.remove(`${ETCD_PREFIX}/subnets/10.244.23.0-24`);
      const [retired = {}, remaining] = device.list('net/arp');
      expect(retired).toMatchObject({ macAddress: '5a:7d:2e:91:00:97' });
      device.drop(`net/arp/${String(retired['fullPath']).replaceAll('/', '~')}`);

      expect(await site.rollBack()).toEndWith(0);
      expect(device.list('net/arp')).toMatchObject([{ name: remaining?.['name'] }]);
    });
  });

  it("writes nothing while a later node's route needs the tunnel's self IP", async () => {
    const site = await createSite({ form, cis: false });
    const lease = nodeLease('10.1.10.153', '5a:7d:2e:91:00:99');
    await site.etcd.put(`${ETCD_PREFIX}/subnets/10.244.70.0-24`, lease, 3600);
    expect(await site.confirm(['apply'])).toEndWith(0);
    const before = await readSiteState(site);

    expect(await site.rollBack()).toEndWith(1, {
      stdout: /10\.244\.70\.0.*\[tunnel-in-use\].*apply --replace/s,
    });
    expect(await readSiteState(site)).toEqual(before);

    site.writeSiteFile();
    expect(await site.confirm(['apply', '--replace'])).toEndWith(0);
    await expectLease(site, getFirstAddress(0), site.device.macOf(TUNNEL));
    expect(site.device.list('net/route')).toHaveLength(3);
  });

  it('is not blocked by a later route whose gateway is outside the tunnel', async () => {
    const site = await createSite({ form, cis: false });
    const route = { name: 'later', partition: 'Common', network: '10.99.0.0/24', gw: '10.1.10.1' };
    site.device.put('net/route', route);

    expect(await site.rollBack()).toEndWith(0);
  });

  describe.each([true, false])('of a move to another address and subnet, with cis: %s', (cis) => {
    const expectNoWrites = async (site: RollbackSite) => {
      const before = await readSiteState(site);
      expect(await site.rollBack()).toEndWith(1, { stdout: ['[tunnel-modified]'] });
      expect(await readSiteState(site)).toEqual(before);
    };

    it.each(['one unit', 'a pair'] as const)(
      'writes nothing on %s until a later change of the tunnel is undone',
      async (units) => {
        const site = await createSite({ form, cis, units, run: 'the first apply' });
        await moveTunnelAndSubnet(site);
        modifyTunnel(site);
        await expectNoWrites(site);

        modifyTunnel(site, 1);
        expect(await site.rollBack()).toEndWith(0);
        expect(await listLeases(site)).toEqual(
          site.devices.map((device, unit) => ({
            ip: getFirstAddress(unit),
            mac: device.macOf(TUNNEL),
          })),
        );
      },
    );

    it('keeps the lease if both the tunnel and its self IP were changed after the run', async () => {
      const site = await createSite({ form, cis, run: 'the first apply' });
      await moveTunnelAndSubnet(site);
      modifyTunnel(site);
      const selfIp = site.device.list('net/self').find(({ vlan }) => vlan === TUNNEL);
      site.device.put('net/self', { ...selfIp, allowService: ['tcp:443'] });
      const before = await readSiteState(site);

      expect(await site.rollBack()).toEndWith(1);
      expect(await readSiteState(site)).toEqual(before);
    });

    it('keeps the self IP of a changed tunnel with leases in Kubernetes', async () => {
      const site = await createSite({ form, cis, store: 'kubernetes', run: 'the first apply' });
      await moveTunnelAndSubnet(site);
      modifyTunnel(site);

      await expectNoWrites(site);
    });

    it('reverts the tunnel and the lease if the tunnel is unchanged', async () => {
      const site = await createSite({ form, cis, run: 'the first apply' });
      await moveTunnelAndSubnet(site);

      expect(await site.rollBack()).toEndWith(0);
      expect(listTunnelSelfIps(site.device)).toEqual([]);
      await expectLease(site, getFirstAddress(0), site.device.macOf(TUNNEL));
    });
  });

  it('keeps ConfigSync for tunnels off while a unit keeps a tunnel that was changed after the run', async () => {
    const site = await createSite({ form, run: 'the first apply', units: 'a pair' });
    modifyTunnel(site);

    expect(await site.rollBack()).toEndWith(1, { stdout: ['[configsync-carries-tunnels]'] });
    const { units } = await readSiteState(site);
    expect(units.map(({ syncsTunnels }) => syncsTunnels)).toEqual([false, false]);
  });

  it('of remove takes the MAC from the site file if the account has no shell', async () => {
    const site = await createSite({ form, run: 'remove' });
    const { device } = site;
    disableShell(device);
    expect(await site.rollBack()).toEndWith(1, { stderr: ['set vtepMAC'] });

    site.writeSiteFile(() => ({ vtepMAC: device.macOf(TUNNEL) }));
    expect(await site.rollBack()).toEndWith(0);
    await expectLease(site, getFirstAddress(0), device.macOf(TUNNEL));
  });

  describe.each(STORES)('with leases in %s', (store) => {
    it("takes a moved tunnel's MAC from the site file if the account has no shell", async () => {
      const site = await createSite({ form, store });
      const { device } = site;
      const declareCurrentMac = () =>
        site.writeSiteFile(() => ({ publicIP: getMovedAddress(0), vtepMAC: device.macOf(TUNNEL) }));
      disableShell(device);
      declareCurrentMac();
      expect(await site.rollBack()).toEndWith(1, { stderr: ['set vtepMAC'] });

      declareCurrentMac();
      expect(await site.rollBack()).toEndWith(0);
      await expectLease(site, getFirstAddress(0), device.macOf(TUNNEL));
      expect(await site.rollBack()).toEndWith(0);
      await expectLease(site, getFirstAddress(0), device.macOf(TUNNEL));
    });

    it('keeps the lease if the moved tunnel was changed after the run', async () => {
      const site = await createSite({ form, store });
      modifyTunnel(site);

      expect(await site.rollBack()).toEndWith(1, { stdout: [`${TUNNEL} changed after`] });
      await expectLease(site, getMovedAddress(0), site.device.macOf(TUNNEL));
    });

    it('moves the lease back again after the first rollback was undone', async () => {
      const site = await createSite({ form, store });
      const { stdout } = await site.confirm([...site.rollback, '-o', 'json']);
      expect(await site.confirm(['restore', JSON.parse(stdout).run])).toEndWith(0);
      await expectLease(site, getMovedAddress(0), site.device.macOf(TUNNEL));

      expect(await site.rollBack()).toEndWith(0);
      await expectLease(site, getFirstAddress(0), site.device.macOf(TUNNEL));
    });

    it('says how to repair the lease if the site file still has the MAC of the deleted tunnel', async () => {
      const site = await createSite({ form, store });
      const { device } = site;
      const declareCurrentMac = (publicIP: string) =>
        site.writeSiteFile(() => ({ publicIP, vtepMAC: device.macOf(TUNNEL) }));
      disableShell(device);
      declareCurrentMac(getMovedAddress(0));
      expect(await site.rollBack()).toEndWith(1);

      const { stdout } = await site.rollBack();
      expect(stdout).toMatch(/cannot be read.*set vtepMAC .*publicIP to 10\.1\.10\.245.* apply/s);
      expect(stdout).not.toContain('The rollback is complete.');
      declareCurrentMac(getFirstAddress(0));
      expect(await site.confirm(['apply'])).toEndWith(0);
      await expectLease(site, getFirstAddress(0), device.macOf(TUNNEL));
    });

    it("prefers a readable MAC to the site file's", async () => {
      const site = await createSite({ form, store });
      site.writeSiteFile(() => ({ publicIP: getMovedAddress(0), vtepMAC: STALE_MAC }));
      await failAtSelfIp(site);

      expect(await site.rollBack()).toEndWith(0);
      await expectLease(site, getFirstAddress(0), site.device.macOf(TUNNEL));
    });

    it("keeps the active unit's MAC for a standby unit with a floating address", async () => {
      const units = 'a standby unit with a floating address';
      const site = await createSite({ form, store, units });
      const vtepMAC = site.device.macOf(TUNNEL);
      site.writeSiteFile(() => ({ publicIP: getMovedAddress(0), vtepMAC }));
      await failAtSelfIp(site);

      expect(await site.rollBack()).toEndWith(0);
      await expectLease(site, getFirstAddress(0), ACTIVE_UNIT_MAC);
    });
  });
});

it('gives each lease the MAC of its tunnel if the rollback of remove took two attempts', async () => {
  const site = await createSite({ run: 'remove', units: 'a pair' });
  expect(await STOPPED_UNIT.disturb(site, 1)).toEndWith(1);

  expect(await site.rollBack()).toEndWith(0);
  const macs = (await listLeases(site)).map((lease) => lease?.mac);
  expect(macs).toEqual(site.devices.map((device) => device.macOf(TUNNEL)));
});

it('leaves a later change of the lease alone if a finished rollback is repeated', async () => {
  const site = await createSite({});
  expect(await site.rollBack()).toEndWith(0);
  const changedLease = nodeLease(getFirstAddress(0), STALE_MAC);
  await site.etcd.put(`${ETCD_PREFIX}/subnets/10.244.100.0-24`, changedLease);

  expect(await site.rollBack()).toEndWith(1, { stdout: ['already rolled back'] });
  await expectLease(site, getFirstAddress(0), STALE_MAC);
});

it('only saves with --save if the rollback of the run has finished', async () => {
  const site = await createSite({});
  expect(await site.rollBack()).toEndWith(0);
  site.device.drop(TUNNEL_SELF_IP);

  expect(await site.confirm([...site.rollback, '--save'])).toEndWith(0);
  expect(listTunnelSelfIps(site.device)).toEqual([]);
});

it("writes the lease from etcd's file alone while the BIG-IP is unreachable", async () => {
  const site = await createSite({ form: 'restore FILE' });
  await site.device.stop();

  const withoutBigip = site.rollback.filter((file) => !file.includes('bigip-1.json'));
  expect(withoutBigip).toHaveLength(2);
  expect(await site.confirm(withoutBigip)).toEndWith(0);
  await expectLease(site, getFirstAddress(0), '00:0c:29:2e:00:01');
});

it('restores the keys that etcd has lost, except for the lease of a tunnel that cannot be rolled back', async () => {
  const site = await createSite({ form: 'restore FILE', units: 'a pair' });
  modifyTunnel(site);
  site.writeSiteFile();
  await site.etcd.fill({});

  expect(await site.rollBack()).toEndWith(1);
  expect(await site.etcd.all()).toHaveProperty([`${ETCD_PREFIX}/config`]);
  const standbyLease = { ip: getFirstAddress(1), mac: site.getDevice(1).macOf(TUNNEL) };
  expect(await listLeases(site)).toEqual([null, standbyLease]);
});
