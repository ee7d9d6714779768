import { expect } from 'vitest';
import { describeBoots, it } from './boot-test.ts';
import { ANNOTATE_UNIT, PIN_UNIT, RETRY_UNIT, waitFor } from './guest.ts';
import { CLONE_FOLDER, installAsNpmLink } from './npm-link.ts';
import { ETCD_URL } from './site.ts';

describeBoots('a reboot', () => {
  it('cuts a node off from the BIG-IP without the units', async ({ site }) => {
    const node = await site.addNode(151);

    expect(await site.survivesReboot(node)).toBe(false);
    expect(Object.values(await node.readUnitResults())).toEqual(Array(3).fill('not run'));
  });

  it('keeps the MAC with the units', async ({ site }) => {
    const node = await site.addNode(151);
    const mac = await node.readMac();
    expect(await node.installUnits()).toEndWith(0, { stderr: '' });
    expect(Object.values(await node.readUnitResults())).toEqual(Array(3).fill('not run'));

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readMac()).toBe(mac);
    expect(await node.readUnitResults()).toMatchObject({
      [PIN_UNIT]: 'success',
      [ANNOTATE_UNIT]: 'success',
    });
    expect(await node.sh('flannel-bigip node service status')).not.toContain('journalctl');
  });

  it('keeps a new node reachable, which the installation has annotated', async ({ site }) => {
    const node = await site.createGuest(151);
    await node.boot();
    expect(await node.installUnits()).toEndWith(0, { stdout: ['restart CIS'], stderr: '' });
    await site.restartCis(node);
    await waitFor('the BIG-IP to reach the node', () => site.canBigipReach(node));

    expect(await site.survivesReboot(node)).toBe(true);
  });

  it("keeps the MAC if the program is in a user's private home folder", async ({ site }) => {
    const node = await site.addNode(151, installAsNpmLink);
    const mac = await node.readMac();
    await node.installUnits();

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readMac()).toBe(mac);
  });

  it('keeps the MAC if the address arrives after 40 seconds', async ({ site }) => {
    const node = await site.addNode(151);
    const mac = await node.readMac();
    await node.installUnits();
    await node.setAddress('10.1.10.151', { before: 'sleep 40' });

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readMac()).toBe(mac);
  });

  it('annotates a node with a new IP once the kubelet has updated its Node', async ({ site }) => {
    const node = await site.addNode(151);
    const oldMac = await node.readMac();
    await node.installUnits();
    await node.setAddress('10.1.10.77');
    await node.reboot();
    await node.waitForGoodRetry();
    await site.restartCis(node);

    expect(await node.readPodIP()).toBe('10.244.77.1');
    expect(await site.canBigipReach(node)).toBe(true);

    // The log says how to get the old MAC back.
    const log = await node.readLog();
    const [restoreMac] = /flannel-bigip node pin-mac --force.*/.exec(log) ?? [];
    const [annotate] = /systemctl start [\w-]+/.exec(log) ?? [];
    await node.sh(`${restoreMac} --yes; systemctl restart flanneld; ${annotate}`);
    await site.restartCis(node);
    expect(await node.readMac()).toBe(oldMac);
    expect(await site.canBigipReach(node)).toBe(true);
  });

  it('does not retry for ever on a node whose kubelet uses a second NIC', async ({ site }) => {
    const addSecondNic = 'ip link add eth1 up type veth; ip addr add 192.168.0.151/24 dev eth1';
    const node = await site.addNode(151);
    await node.installUnits();
    await node.setAddress('10.1.10.151', { after: addSecondNic });
    await node.overrideUnit('kubelet.service', '[Service]\nEnvironment=KUBELET_INTERFACE=eth1');
    await node.reboot();

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readUnitProperty(ANNOTATE_UNIT, 'ExecMainStatus')).toBe('0');
    await node.waitForGoodRetry();
  });

  it.for([
    { kind: 'two NICs', kubeletNic: 'eth1', kubeletAddress: '192.168.0.151' },
    { kind: 'its old address still on eth0', kubeletNic: 'eth0', kubeletAddress: '10.1.10.151' },
  ])(
    'annotates a renumbered node with $kind once its old lease is gone',
    async ({ kubeletNic, kubeletAddress }, { site }) => {
      const node = await site.addNode(151);
      await node.installUnits();
      const after = `ip link add eth1 up type veth; ip addr replace ${kubeletAddress}/24 dev ${kubeletNic}`;
      await node.setAddress('10.1.10.151', { after });
      await node.overrideUnit(
        'kubelet.service',
        `[Service]\nEnvironment=KUBELET_NODE_IP=${kubeletAddress}`,
      );
      await node.reboot();
      await node.setAddress('10.1.10.77', { after });
      await node.reboot();
      await node.waitForGoodRetry();
      expect(await node.readLog()).toContain('node-ambiguous');

      await node.sh(`flannel-bigip remove 10.244.151.0/24 --force --confirm /coreos.com/network --endpoints ${ETCD_URL}
      systemctl start ${ANNOTATE_UNIT}`);
      await site.restartCis(node);
      expect(await site.canBigipReach(node)).toBe(true);

      // If the saved address still exists, the pin unit creates the device on it, and flanneld replaces that device.
      const { stderr } = await node.run('flannel-bigip node service status');
      expect(stderr.includes('node pin-mac --adopt')).toBe(kubeletNic === 'eth0');
      await node.sh('flannel-bigip node pin-mac --adopt');
      await node.reboot();
      expect(await site.canBigipReach(node)).toBe(true);
    },
  );

  it('annotates a node behind NAT', async ({ site }) => {
    // The node accepts packets for its public IP, but has that address on no interface.
    await site.sh('ip -n bigip route add 192.0.2.51 via 10.1.10.151');
    const node = await site.createGuest(151);
    await node.setAddress('10.1.10.151', { after: 'ip route add local 192.0.2.51 dev lo' });
    await node.writeFile('/etc/default/flanneld', 'FLANNEL_OPTIONS=--public-ip=192.0.2.51');
    await node.boot();
    expect(await node.installUnits('--no-pin')).toEndWith(0, { stderr: '' });

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readPodIP()).toBe('10.244.51.1');
  });

  it('runs units that were disabled and installed again', async ({ site }) => {
    const node = await site.addNode(151);
    await node.installUnits();
    await node.sh(`systemctl disable ${PIN_UNIT} ${ANNOTATE_UNIT}`);
    await node.installUnits();

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.installUnits()).toEndWith(0, { stdout: ['No changes.'] });
  });

  it('keeps the MAC after following the warning about a unit with another name', async ({
    site,
  }) => {
    const node = await site.addNode(151, ({ root }) =>
      site.sh(`systemctl --root=${root} disable flanneld.service
        mv ${root}/etc/systemd/system/flanneld.service ${root}/etc/systemd/system/flannel.service
        systemctl --root=${root} enable flannel.service`),
    );
    const mac = await node.readMac();
    const withoutFlag = await node.installUnits(`--endpoints ${ETCD_URL}`);
    expect(withoutFlag).toEndWith(0, { stderr: ['warning: ', '--flanneld-unit'] });
    expect(withoutFlag.stdout).not.toContain('before flanneld.service');
    expect(await node.installUnits('--flanneld-unit flannel')).toEndWith(0, { stderr: '' });

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readMac()).toBe(mac);
  });

  it('shows a good retry as a success if the API server starts late', async ({ site }) => {
    const node = await site.addNode(151);
    await node.installUnits();
    await node.powerOff();
    await site.api.goOffline();
    await node.powerOn();
    await waitFor('the retry to fail', async () => {
      return (await node.readUnitProperty(RETRY_UNIT, 'SubState')) === 'auto-restart';
    });
    expect(await node.run('flannel-bigip node service status')).toEndWith(0, {
      stdout: ['exit-code', `journalctl -b -u ${ANNOTATE_UNIT}`],
    });

    await site.api.listen();
    await node.waitForGoodRetry();
    await node.finishBoot();

    expect(Object.values(await node.readUnitResults())).toEqual(Array(3).fill('success'));
    expect(await node.sh('systemctl is-system-running')).toBe('running');
    expect(await site.canBigipReach(node)).toBe(true);
  });

  it.for([
    { kind: 'the Debian package', remove: 'dpkg --remove flannel-bigip' },
    { kind: 'a clone', install: installAsNpmLink, remove: `rm -r ${CLONE_FOLDER}` },
  ])('retries until $kind is removed', async ({ install, remove }, { site }) => {
    const node = await site.addNode(151, install);
    await node.installUnits();
    await site.api.goOffline();
    await node.run(`systemctl start ${ANNOTATE_UNIT}`);
    await waitFor('two retries', async () => {
      return Number(await node.readUnitProperty(RETRY_UNIT, 'NRestarts')) >= 2;
    });
    await node.sh(remove);
    const restarts = Number(await node.readUnitProperty(RETRY_UNIT, 'NRestarts'));
    await waitFor('the retries to stop or go on', async () => {
      const hasStopped = (await node.readUnitProperty(RETRY_UNIT, 'ActiveState')) === 'inactive';
      return (
        hasStopped || Number(await node.readUnitProperty(RETRY_UNIT, 'NRestarts')) > restarts + 2
      );
    });
    expect(await node.readUnitProperty(RETRY_UNIT, 'ActiveState')).toBe('inactive');

    await site.api.listen();
    await node.reboot();
    await waitFor('the retry unit to be skipped', async () => {
      return (await node.readUnitProperty(RETRY_UNIT, 'ConditionTimestamp')) !== '';
    });
    expect(await node.readUnitProperty(RETRY_UNIT, 'ActiveState')).toBe('inactive');
  });

  it.for(['/srv/my state', '/var/lib/my state', String.raw`/srv/"100%" $HOME\n [a]`])(
    'keeps the MAC and writes backups in %s',
    async (folder, { site }) => {
      const node = await site.addNode(151);
      const mac = await node.readMac();
      await node.sh(`cp /usr/bin/flannel-bigip '/opt/100% $HOME bigip'
        flannel-bigip node service install --yes --state-dir '${folder}' --executable '/opt/100% $HOME bigip'
        flannel-bigip node pin-mac --state-dir '${folder}'`);
      const { store } = site.api;
      const current = store.get(node.name);
      const annotations = { 'flannel.alpha.coreos.com/public-ip': '10.1.10.9' };
      store.update({ ...current, metadata: { ...current.metadata, annotations } });

      expect(await site.survivesReboot(node)).toBe(true);
      expect(await node.readMac()).toBe(mac);
      expect(await node.sh(`ls '${folder}/backups'`)).toContain('.json');
      await node.waitForGoodRetry();
    },
  );
});
