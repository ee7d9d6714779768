import { expect } from 'vitest';
import { describeBoots, it } from './boot-test.ts';
import { type Guest, waitFor } from './guest.ts';
import { type BootSite, ETCD_URL } from './site.ts';

const UNITS = 'flanneld docker kubelet';

const DELETE_DEVICE = 'ip link del flannel.1';
const CHANGE_LOCAL_ADDRESS = 'ip link set flannel.1 type vxlan local 10.1.10.99';

/** Makes Docker depend on flanneld, and the kubelet on Docker. */
async function setDependencies(node: Guest, ofDocker: string, ofKubelet: string): Promise<void> {
  await node.overrideUnit('docker.service', `[Unit]\n${ofDocker}=flanneld.service`);
  await node.overrideUnit('kubelet.service', `[Unit]\n${ofKubelet}=docker.service`);
  await node.sh(`systemctl daemon-reload; systemctl start ${UNITS}`);
}

async function readUnitStates(node: Guest): Promise<string> {
  await waitFor('systemd to finish its jobs', async () => {
    return (await node.sh('systemctl list-jobs --no-legend')) === '';
  });
  return (await node.run(`systemctl is-active ${UNITS}`)).stdout;
}

/** Injects a fault, and runs each command of doctor's fix in a shell of its own. */
async function expectFixToRestoreNode(site: BootSite, node: Guest, fault: string): Promise<void> {
  const mac = await node.readMac();
  const states = await readUnitStates(node);
  // `reset-failed` keeps the repeated restarts of a test below systemd's limit.
  await node.sh(`systemctl reset-failed; ${fault}`);

  const result = await node.run(`flannel-bigip doctor --only host --endpoints ${ETCD_URL} -o json`);
  expect(result).toEndWith(2);
  const checks: { id: string; fix: string[] }[] = JSON.parse(result.stdout).checks;
  const commands = checks.find(({ id }) => id === 'linux-device')?.fix ?? [];
  expect(commands).not.toEqual([]);
  for (const command of commands) await node.sh(command);

  expect(await readUnitStates(node)).toBe(states);
  expect(await node.readMac()).toBe(mac);
  await waitFor('the BIG-IP to reach the pod', () => site.canBigipReach(node));
}

describeBoots("doctor's fix for the VXLAN device", () => {
  it.for([
    { release: 'v0.20.0', fault: DELETE_DEVICE },
    { release: 'v0.28.9', fault: CHANGE_LOCAL_ADDRESS },
    { release: 'unknown', fault: CHANGE_LOCAL_ADDRESS },
  ])(
    'leaves the same units running with flanneld $release',
    async ({ release, fault }, { site }) => {
      const node = await site.addNode(151, (guest) =>
        guest.writeFile('/etc/flanneld-release', release),
      );
      await node.sh('mv /etc/systemd/system/docker.service /root; systemctl daemon-reload');
      await expectFixToRestoreNode(site, node, fault);

      await node.sh('mv /root/docker.service /etc/systemd/system');
      for (const dependencyOfDocker of ['Requires', 'BindsTo']) {
        await setDependencies(node, dependencyOfDocker, 'Requires');
        await expectFixToRestoreNode(site, node, fault);

        for (const unit of ['kubelet', 'docker']) {
          await node.sh(`systemctl stop ${unit}`);
          await expectFixToRestoreNode(site, node, fault);
        }
      }

      await setDependencies(node, 'PartOf', 'BindsTo');
      await expectFixToRestoreNode(site, node, fault);
    },
  );

  it('starts a bound unit with an escaped name, but no stopped unit of a bound target', async ({
    site,
  }) => {
    const node = await site.addNode(151, (guest) =>
      guest.writeFile('/etc/flanneld-release', 'v0.28.9'),
    );
    const binding = '[Unit]\nBindsTo=flanneld.service\nAfter=flanneld.service';
    const agent = "'agent@pod\\x2dnetwork.service'";
    await node.writeFile(
      '/etc/systemd/system/agent@.service',
      `${binding}\n[Service]\nExecStart=/bin/sleep infinity`,
    );
    await node.writeFile('/etc/systemd/system/pods.target', `${binding}\nWants=docker.service`);
    await node.sh(
      `systemctl daemon-reload; systemctl start ${agent} pods.target; systemctl stop docker`,
    );

    await expectFixToRestoreNode(site, node, CHANGE_LOCAL_ADDRESS);

    expect(await node.run(`systemctl is-active ${agent}`)).toEndWith(0);
  });
});
