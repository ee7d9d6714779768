import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { describeBoots, it } from './boot-test.ts';
import { type Guest, PIN_UNIT, waitFor } from './guest.ts';
import { type BootSite, ETCD_URL } from './site.ts';

/** Copies the disk of node-151 to a new machine with another address, and boots the original before the clone. */
async function cloneNode(site: BootSite, original: Guest): Promise<Guest> {
  await original.powerOff();
  const clone = await site.createGuest(153, original);
  await original.boot();
  return clone;
}

/** Returns whether another node reaches a node's pod. */
const canReach = async (peer: Guest, node: Guest) => peer.canPing(await node.readPodIP());

/** Waits until a node's flanneld has processed the current lease of another node. */
async function waitForLease(peer: Guest, node: Guest, publicIP: string): Promise<void> {
  const entry = `${await node.readMac()} dst ${publicIP}`;
  await waitFor(entry, async () =>
    (await peer.sh('bridge fdb show dev flannel.1')).includes(entry),
  );
}

describeBoots('a clone of a node', () => {
  it.for([
    { release: 'this release', install: (node: Guest) => node.installUnits() },
    {
      release: '0.12',
      install: async (node: Guest) => {
        const unit = readFileSync(`test/data/released/0.12/units/${PIN_UNIT}`, 'utf8');
        await node.writeFile(`/etc/systemd/system/${PIN_UNIT}`, unit);
        await node.sh(`systemctl enable ${PIN_UNIT}; flannel-bigip node pin-mac`);
      },
    },
  ])('leaves the original reachable with the units of $release', async ({ install }, { site }) => {
    const [original, peer] = await Promise.all([site.addNode(151), site.addNode(152)]);
    const mac = await original.readMac();
    await install(original);
    const clone = await cloneNode(site, original);
    const { annotations } = site.api.store.get(original.name).metadata;
    // The clone still has the original's credentials, and its kubelet is stopped until it joins as a new Node.
    await site.sh(`systemctl --root=${clone.root} disable kubelet.service`);
    await clone.powerOn();
    await waitFor('the lease of the clone', () => clone.sh('ls /run/flannel/subnet.env'));
    await waitForLease(peer, clone, '10.1.10.153');
    await clone.run('systemctl is-system-running --wait');
    await site.restartCis(original);

    expect(await canReach(peer, original)).toBe(true);
    expect(await site.canBigipReach(original)).toBe(true);
    expect(await original.readMac()).toBe(mac);
    expect(site.api.store.get(original.name).metadata.annotations).toEqual(annotations);
    expect(await clone.readLog()).toContain(`flannel-bigip node pin-mac --force --mac ${mac}`);

    const cloneMac = await clone.readMac();
    await site.joinCluster(clone, 153);
    await clone.sh('systemctl enable kubelet.service');
    await clone.reboot();
    expect(await clone.readMac()).toBe(cloneMac);
    expect(await canReach(peer, clone)).toBe(true);
  });
});

describeBoots("a clone that runs the original's kubelet", () => {
  it("takes the original's Node, which the documented steps get back", async ({ site }) => {
    const original = await site.addNode(151);
    await original.installUnits();
    const clone = await cloneNode(site, original);
    await clone.boot();
    await clone.waitForGoodRetry();
    await site.restartCis(original);
    expect(await site.canBigipReach(original)).toBe(false);

    await clone.powerOff();
    await original.sh('systemctl restart kubelet');
    await waitFor('the annotation', () =>
      original.sh('systemctl start flannel-bigip-annotate; echo done'),
    );
    await site.restartCis(original);
    expect(await site.canBigipReach(original)).toBe(true);
  });
});

describeBoots('two nodes with one MAC', () => {
  /** Builds what a clone of a node with 0.12 left: both nodes have the MAC, and have saved it. */
  async function addNodesWithOneMac(site: BootSite) {
    const [original, peer, clone] = await Promise.all([
      site.addNode(151),
      site.addNode(152),
      site.addNode(153),
    ]);
    await Promise.all([original.installUnits(), clone.installUnits(), site.grantAdminAccess(peer)]);
    await clone.sh(`flannel-bigip node pin-mac --yes --force --mac ${await original.readMac()}
      systemctl restart flanneld`);
    await waitForLease(peer, clone, '10.1.10.153');
    expect(await canReach(peer, original)).toBe(false);
    return { original, peer, clone };
  }

  /** Runs the commands of a fix, each on the node that its comment names, and checks the traffic before and after a reboot. */
  async function expectFixToWork(site: BootSite, commands: readonly string[]): Promise<void> {
    const getGuest = (name: string) => site.guests.find((guest) => guest.name === name) as Guest;
    for (const line of commands) {
      const [command = '', node = ''] = line.split(/ +# on /);
      await getGuest(node).sh(command.startsWith('flannel-bigip') ? `${command} --yes` : command);
    }

    const original = getGuest('node-151');
    const peer = getGuest('node-152');
    const clone = getGuest('node-153');
    const areBothReachable = async () =>
      (await canReach(peer, original)) && (await canReach(peer, clone));
    await waitFor('both nodes to be reachable', areBothReachable);
    await site.restartCis(clone);
    expect(await site.canBigipReach(clone)).toBe(true);

    await clone.reboot();
    await waitForLease(peer, clone, '10.1.10.153');
    expect(await areBothReachable()).toBe(true);
    expect(await site.canBigipReach(original)).toBe(true);
  }

  it("are both reachable after doctor's fix", async ({ site }) => {
    const { peer } = await addNodesWithOneMac(site);
    const { stdout } = await peer.run(
      `flannel-bigip doctor --only etcd,nodes --endpoints ${ETCD_URL} --kubeconfig /etc/kubernetes/admin.conf`,
    );
    const commands = stdout.match(/\S.* # on node-\d+$/gm) ?? [];

    expect(commands.length).toBeGreaterThan(0);
    const [annotate] = /flannel-bigip apply [^`]+/.exec(stdout) ?? [];
    await expectFixToWork(site, [...commands, `${annotate} # on node-152`]);
  });

  it('are both reachable after the fix in the list of rules', async ({ site }) => {
    await addNodesWithOneMac(site);
    const rules = readFileSync('docs/reference/rules.md', 'utf8');
    const [, script = ''] = /### `vtep-mac-shared`[^#]*```sh\n(.*?)\n```/s.exec(rules) ?? [];
    const commands = script
      .replaceAll('the clone', 'node-153')
      .replaceAll('the original', 'node-151')
      .split('\n');

    expect(script).not.toBe('');
    await expectFixToWork(site, commands);
  });
});
