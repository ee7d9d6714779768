import { expect } from 'vitest';
import { describeBoots, it } from './boot-test.ts';
import { ANNOTATE_UNIT, type Guest, waitFor } from './guest.ts';
import { NETWORK_CONFIG } from './site.ts';

const enableDocker = ({ host, root }: Guest) =>
  host.sh(`systemctl --root=${root} enable docker.service`);

const startFlanneldAfterKubelet = (node: Guest) =>
  node.overrideUnit('flanneld.service', '[Unit]\nAfter=kubelet.service');

describeBoots('the order of the units', () => {
  it.for(['', '--no-pin'])(
    'annotates before the kubelet if that waits for flanneld through Docker, and etcd is a minute late (flags: "%s")',
    async (flags, { site }) => {
      const node = await site.addNode(151, enableDocker);
      await node.installUnits(flags);
      await node.setAddress('10.1.10.151', {
        after: `ip route add unreachable 10.1.10.150
          systemd-run --on-active=60 --timer-property=AccuracySec=1 ip route del unreachable 10.1.10.150`,
      });

      expect(await site.survivesReboot(node)).toBe(true);
      expect(await node.hasFinishedBefore(ANNOTATE_UNIT, 'kubelet.service')).toBe(true);
      expect(await node.readUnitProperty(ANNOTATE_UNIT, 'ExecMainStatus')).toBe('0');
    },
  );

  it("annotates a new node if flanneld's unit runs the installation", async ({ site }) => {
    const node = await site.createGuest(151);
    await enableDocker(node);
    const install = 'ExecStartPost=/usr/bin/flannel-bigip node service install --yes';
    await node.overrideUnit('flanneld.service', `[Service]\n${install}`);
    await node.boot();
    await site.publishPodAsAtStart(node);

    await waitFor('the BIG-IP to reach the node', () => site.canBigipReach(node));
  });

  it('annotates before the kubelet if nothing orders the kubelet and flanneld', async ({
    site,
  }) => {
    const node = await site.addNode(151);
    await node.installUnits('--no-pin');

    expect(await site.survivesReboot(node)).toBe(true);
  });

  it.for([
    { order: 'nothing orders flanneld', configure: undefined },
    { order: 'flanneld starts after it', configure: startFlanneldAfterKubelet },
  ])('lets the kubelet start etcd if $order', async ({ configure }, { site }) => {
    const node = await site.addNode(151, configure);
    const mac = await node.readMac();
    await node.installUnits();
    await node.powerOff();
    await site.stopEtcd();
    await node.powerOn();
    await waitFor('the kubelet', () => node.sh('systemctl is-active kubelet'));
    await site.startEtcd();
    await node.finishBoot();
    await node.waitForGoodRetry();
    await site.publishPodAsAtStart(node);

    expect(await node.readMac()).toBe(mac);
    expect(await site.canBigipReach(node)).toBe(true);
  });

  it('annotates again if flanneld starts after the kubelet, and replaces the pinned device', async ({
    site,
  }) => {
    const node = await site.addNode(151, startFlanneldAfterKubelet);
    const mac = await node.readMac();
    await node.installUnits();
    const config = { ...NETWORK_CONFIG, Backend: { Type: 'vxlan', Port: 4789 } };
    await site.etcdctl('put', '/coreos.com/network/config', JSON.stringify(config));
    await node.reboot();
    await node.waitForGoodRetry();

    expect(await node.readMac()).not.toBe(mac);
    expect(JSON.stringify(site.api.store.get(node.name))).toContain(await node.readMac());
  });

  it('has no cycle if network-online.target waits for flanneld', async ({ site }) => {
    const node = await site.addNode(151, ({ root }) =>
      site.sh(`sed -i 's/^After=network-online.target/After=addresses.service/; s/^WantedBy=.*/& network-online.target/' ${root}/etc/systemd/system/flanneld.service
        systemctl --root=${root} enable flanneld.service`),
    );
    const mac = await node.readMac();
    await node.installUnits();

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readMac()).toBe(mac);
  });

  it('does not wait for flanneld because of a Docker that is disabled', async ({ site }) => {
    // The helper's `BindsTo` refers to Docker, but neither unit starts at boot.
    const node = await site.addNode(151, async (guest) => {
      await guest.overrideUnit('docker.service', '[Unit]\nRequires=docker-helper.service');
      const helper = '[Unit]\nBindsTo=docker.service\n[Service]\nExecStart=/bin/true';
      await guest.writeFile('/etc/systemd/system/docker-helper.service', helper);
    });
    await node.installUnits();
    expect(await node.readUnitProperty(ANNOTATE_UNIT, 'After')).not.toContain('flanneld');

    await node.sh('systemctl enable docker.service');
    await node.installUnits();
    expect(await node.readUnitProperty(ANNOTATE_UNIT, 'After')).toContain('flanneld');
  });

  it('follows a change of the order that systemd has not loaded yet', async ({ site }) => {
    const node = await site.addNode(151, (guest) =>
      guest.overrideUnit('kubelet.service', '[Unit]\nAfter=flanneld.service'),
    );
    await node.installUnits();
    await node.sh('rm -r /etc/systemd/system/kubelet.service.d');
    await startFlanneldAfterKubelet(node);
    await node.installUnits();

    expect(await site.survivesReboot(node)).toBe(true);
  });

  it('has no cycle if flanneld and the kubelet start after multi-user.target', async ({ site }) => {
    const node = await site.addNode(151, async (guest) => {
      await guest.overrideUnit('flanneld.service', '[Unit]\nAfter=multi-user.target');
      await guest.overrideUnit(
        'kubelet.service',
        '[Unit]\nAfter=multi-user.target flanneld.service',
      );
    });
    await node.installUnits('--no-pin');

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.hasFinishedBefore(ANNOTATE_UNIT, 'kubelet.service')).toBe(true);
  });

  it('does not keep an order that only the units of 0.12 created', async ({ site }) => {
    const node = await site.addNode(151);
    await site.sh(
      `cp ${process.cwd()}/test/data/released/0.12/units/*-annotate*.service ${node.root}/etc/systemd/system`,
    );
    await node.sh(`systemctl enable ${ANNOTATE_UNIT}`);
    await node.installUnits();

    expect(await node.readUnitProperty(ANNOTATE_UNIT, 'After')).not.toContain('flanneld');
  });
});
