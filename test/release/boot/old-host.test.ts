import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { buildScriptWithoutFlag, OLD_PS } from '../../support/network/old-programs.ts';
import { describeBoots, it } from './boot-test.ts';
import { ANNOTATE_UNIT, type Guest, PIN_UNIT } from './guest.ts';
import { BIGIP_MAC, type BootSite, ETCD_URL } from './site.ts';

async function replaceProgram(node: Guest, program: string, script: string): Promise<void> {
  await node.writeFile(`/usr/local/bin/${program}`, script);
  await node.sh(`chmod +x /usr/local/bin/${program}`);
}

function rejectFlag(node: Guest, program: string, flag: string): Promise<void> {
  return replaceProgram(node, program, buildScriptWithoutFlag(program, flag));
}

/** Starts a pod in a network namespace of its own, and gives the BIG-IP its ARP entry. */
async function startPod(site: BootSite, node: Guest): Promise<void> {
  await node.sh(`ip netns add pod
    ip link add pod up mtu 1450 master cni0 type veth peer name eth0 mtu 1450 netns pod
    ip -n pod link set eth0 up
    ip -n pod addr add 10.244.151.2/24 dev eth0
    ip -n pod route add default via 10.244.151.1
    systemd-run ip netns exec pod sleep infinity`);
  await site.sh(`ip netns exec ${node.name} sysctl -qw net.ipv4.ip_forward=1
    ip -n bigip neigh replace 10.244.151.2 dev tunnel lladdr ${await node.readMac()} nud permanent`);
}

/** Returns the commands of a section of the guides, adapted to this site, whose BIG-IP has no REST API. */
function readGuideCommands(heading: string): string[] {
  const guides = ['docs/guides/flannel-etcd.md', 'docs/guides/nodes.md']
    .map((page) => readFileSync(page, 'utf8'))
    .join('\n');
  const [section = ''] = guides.slice(guides.indexOf(`# ${heading}\n`)).split(/\n#+ /);
  const commands = section.match(/(?<=^|`)flannel-bigip [^`\n]+/gm) ?? [];
  return commands
    .filter((command) => !command.includes('--bigip '))
    .map((command) =>
      command
        .replace('10.244.100.10', '10.244.245.10')
        .replace(/(install|repair|apply .*)$/, '$& --yes'),
    );
}

describeBoots('an old host', () => {
  it("can follow the guide with an old ps, and without iproute2's JSON and systemctl's --value", async ({
    site,
  }) => {
    const node = await site.addNode(151);
    await site.grantAdminAccess(node);
    await rejectFlag(node, 'ip', '-j');
    await rejectFlag(node, 'bridge', '-j');
    await rejectFlag(node, 'systemctl', '--value');
    await replaceProgram(node, 'ps', OLD_PS);
    await startPod(site, node);
    const follow = async (heading: string) => {
      const commands = readGuideCommands(heading);
      expect(commands).not.toEqual([]);
      return node.sh([`export ETCDCTL_ENDPOINTS=${ETCD_URL}`, ...commands].join('\n'));
    };

    expect(await follow('Test the tunnel')).toContain('to pings from a pod');
    await follow('Node annotations and reboots');
    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.readUnitResults()).toMatchObject({
      [PIN_UNIT]: 'success',
      [ANNOTATE_UNIT]: 'success',
    });
    await follow("A node's MAC has changed");
    await site.sh(`ip netns exec ${node.name} sysctl -qw net.ipv4.ip_forward=1`);
    expect(await follow('Finding a fault')).toContain('No changes.');

    await node.sh(`bridge fdb del ${BIGIP_MAC} dev flannel.1 self`);
    expect(await site.canBigipReach(node)).toBe(false);
    expect(await node.run('flannel-bigip doctor --only host')).toEndWith(2, {
      stdout: ['flannel-bigip node repair'],
    });
    await node.sh('flannel-bigip node repair --yes');
    expect(await site.canBigipReach(node)).toBe(true);
  });

  it('writes backups with a systemd that ignores StateDirectory', async ({ site }) => {
    const node = await site.addNode(151);
    await node.sh(`flannel-bigip node service install --yes --no-pin
      sed -i /^StateDirectory=/d /etc/systemd/system/flannel-bigip-*.service`);

    expect(await site.survivesReboot(node)).toBe(true);
    expect(await node.sh('ls /var/lib/flannel-bigip/backups')).toContain('.json');
  });
});
