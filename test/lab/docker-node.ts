/** Follows the guide for flannel on etcd on a node with Docker's firewall and the programs of CentOS 7. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { callsIn } from '../docs/command-lines.ts';
import { readPage } from '../docs/markdown.ts';
import {
  type DockerRules,
  dockerMasquerading,
  FLANNELD_FORWARDING,
  FLANNELD_NAT,
  KUBE_PROXY_FORWARDING,
  KUBE_PROXY_NAT,
  renderDockerRules,
} from '../support/network/docker-rules.ts';
import { buildScriptWithoutFlag, OLD_PS } from '../support/network/old-programs.ts';
import { BIGIP_LEASE_KEY, type EtcdLab } from './lab.ts';
import { runInNamespaceOrThrow, type ShellResult } from './shell.ts';
import { canBigipConnect, listenInPod } from './tcp.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

const MASQUERADING = dockerMasquerading('10.244.10.0/24');
const FIREWALLD_FORWARDING = ['-A FORWARD -p icmp -j ACCEPT', '-A FORWARD -j REJECT'];
const TCP_RESET = ['-A FORWARD -p tcp -j REJECT --reject-with tcp-reset', '-A FORWARD -j REJECT'];
const DEFAULT_RULES = { nat: [MASQUERADING], filter: FLANNELD_FORWARDING };

export async function followGuideOnDockerNode(lab: EtcdLab) {
  installProgram(lab, 'ps', OLD_PS);
  for (const name of ['ip', 'bridge'])
    installProgram(lab, name, buildScriptWithoutFlag(name, '-j'));
  await lab.vtep.setAutoLastHop(false);
  await lab.etcd.remove(BIGIP_LEASE_KEY);
  await listenInPod(lab.node);
  const [add] = await followSection(lab, 'Add the lease with one command');
  await lab.settle();

  const testWithRules = async (rules: DockerRules) => {
    await loadRules(lab, rules);
    return testTunnel(lab);
  };
  const masqueraded = await testWithRules(DEFAULT_RULES);
  const exempted = await testWithRules({ ...DEFAULT_RULES, nat: [...FLANNELD_NAT, MASQUERADING] });
  const masqueradedAndDropped = await testWithRules({ nat: [MASQUERADING] });
  const onlyPings = await testWithRules({
    filter: [...FIREWALLD_FORWARDING, ...FLANNELD_FORWARDING],
  });
  const dropped = await testWithRules({});
  const [toOtherNode] = await followSection(lab, 'Test the tunnel', '10.244.20.2');
  const repaired = await testAfterFix(lab, dropped.fromNode);
  const reset = await testWithRules({ filter: TCP_RESET });
  const repairedReset = await testAfterFix(lab, reset.fromNode);

  await lab.blockVxlanOnUnderlay();
  const brokenTunnel = await testWithRules(DEFAULT_RULES);
  await runInNamespaceOrThrow(BIGIP_NAMESPACE, 'iptables -t raw -F PREROUTING');
  const withoutBip = await testWithoutBip(lab);
  return {
    add,
    masqueraded,
    exempted,
    masqueradedAndDropped,
    onlyPings,
    dropped,
    toOtherNode,
    repaired,
    reset,
    repairedReset,
    brokenTunnel,
    withoutBip,
  };
}

/** Moves the bridge and the pod to Docker's default network. Then it adds what a healthy node with a plain Docker container has. */
async function testWithoutBip(lab: EtcdLab) {
  const { node } = lab;
  const runOnNode = (command: string) => runInNamespaceOrThrow(node.spec.name, command);
  const checkHost = () =>
    lab.runOnNode(node, `cd empty && flannel-bigip doctor --only host --endpoints ${lab.etcd.url}`);
  await runOnNode('ip -4 addr flush dev docker0; ip addr add 172.17.0.1/16 dev docker0');
  await runInNamespaceOrThrow(
    node.podNamespace,
    'ip -4 addr flush dev eth0; ip addr add 172.17.0.2/16 dev eth0; ip route add default via 172.17.0.1',
  );
  const doctor = await checkHost();
  const [, ping] = await followSection(lab, 'Test the tunnel');

  await runOnNode(
    'ip link add cali1 up type veth peer name cali1-pod; ip route add 10.244.10.7 dev cali1',
  );
  return { doctor, ping, besideCanal: await checkHost() };
}

function installProgram({ folder }: EtcdLab, name: string, script: string): void {
  writeFileSync(path.join(folder, 'bin', name), script, { mode: 0o755 });
}

async function loadRules({ node }: EtcdLab, { nat = [], filter = [] }: DockerRules): Promise<void> {
  const text = renderDockerRules({
    nat: [...KUBE_PROXY_NAT, ...nat],
    filter: [...KUBE_PROXY_FORWARDING, ...filter],
  });
  await runInNamespaceOrThrow(node.spec.name, `iptables-restore -c <<'END'\n${text}END`);
}

async function testAfterFix(lab: EtcdLab, report: ShellResult | undefined) {
  for (const command of report?.stdout.match(/(?<=^ +)iptables -.*/gm) ?? [])
    await lab.runRemediation(command);
  return testTunnel(lab);
}

async function testTunnel(lab: EtcdLab) {
  const canConnect = await canBigipConnect(lab.node);
  const address = lab.node.podIP;
  const member = { name: `${address}:80`, address, state: canConnect ? 'up' : 'down' };
  lab.device.put('ltm/pool', { name: 'web', partition: 'Common', members: [member] });

  const [fromBigip, fromNode] = await followSection(lab, 'Test the tunnel');
  return { canConnect, fromBigip, fromNode };
}

/** Runs the commands of a section of the guide on the node, with the lab's addresses and without a site file. */
async function followSection(
  lab: EtcdLab,
  title: string,
  podIP = lab.node.podIP,
): Promise<ShellResult[]> {
  const labValues: Record<string, string> = {
    add: 'add --yes',
    '00:0c:29:2e:db:2e': lab.tunnelMac,
    '/etc/kubernetes/admin.conf': lab.cluster.kubeconfig('admin'),
    '10.244.23.7': podIP,
    'https://10.1.1.245': `${lab.device.url},fingerprint=${lab.device.fingerprint}`,
  };
  const commands = readPage('docs/guides/flannel-etcd.md')
    .filter((section) => section.title === title)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []));

  mkdirSync(path.join(lab.folder, 'empty'), { recursive: true });
  const results = [];
  for (const words of commands) {
    const args = words.map((word) => labValues[word] ?? word).join(' ');
    const line = `ETCDCTL_ENDPOINTS=${lab.etcd.url} flannel-bigip ${args} ${REQUEST_TIMEOUT_FLAG}`;
    results.push(await lab.runOnNode(lab.node, `cd empty && ${line}`));
  }
  return results;
}
