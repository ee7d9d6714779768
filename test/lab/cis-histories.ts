/** Sets a site up in every order, lets one node join and another reboot, and does only what the commands print. */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { getCisBehavior } from '../../src/core/cis/releases.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { cisDeployment } from './cis.ts';
import { BIGIP_LEASE_KEY, type EtcdLab } from './lab.ts';
import { EtcdLabNode } from './node.ts';
import { canBigipConnect, listenInPod } from './tcp.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

type SetupStep = 'add' | 'start' | 'publish';

const SETUP_ORDERS: readonly (readonly SetupStep[])[] = [
  ['add', 'start', 'publish'],
  ['add', 'publish', 'start'],
  ['start', 'add', 'publish'],
  ['publish', 'add', 'start'],
  ['start', 'publish', 'add'],
  ['publish', 'start', 'add'],
];

const NEW_NODE = {
  name: 'node-153',
  publicIP: '10.1.10.153',
  subnet: '10.244.30.0',
  mac: '7e:11:5c:02:9b:30',
};
const MAC_AFTER_REBOOT = '5a:7d:2e:91:0c:99';

/** Ends a history whose advice goes in circles. */
const MAX_FIXES = 3;

export async function runCisHistories(lab: EtcdLab, cisVersion: string) {
  const newNode = new EtcdLabNode(NEW_NODE, lab.etcd, lab.folder, false);
  await newNode.create();
  await Promise.all([...lab.nodes, newNode].map(listenInPod));

  const histories = [];
  for (const order of SETUP_ORDERS) {
    const history = new History(lab, newNode, cisVersion);
    await history.setUp(order);
    const afterSetup = await history.listUnreachableNodes();
    await history.joinNode();
    await history.follow(await history.annotateNodes());
    const afterJoin = await history.listUnreachableNodes();
    await history.rebootNode();
    await history.follow(await history.annotateNodes());
    const afterReboot = await history.listUnreachableNodes();
    histories.push({ order: order.join(', '), afterSetup, afterJoin, afterReboot });
    await history.removeNode();
  }
  const createHistory = () => new History(lab, newNode, cisVersion);
  const polls = getCisBehavior(cisVersion)?.pollsNodes;
  return {
    histories,
    latePoll: polls ? await joinBesideSilentCis(createHistory(), 'late') : null,
    rebootBeforePoll: polls ? await rebootBeforePoll(createHistory()) : null,
    hang: await joinBesideSilentCis(createHistory(), 'hung'),
    missedAdvice: await missAdvice(createHistory()),
  };
}

/** A node without published pods joins and is annotated, but CIS has not written its FDB record when the user runs `doctor`. */
async function joinBesideSilentCis(history: History, state: 'late' | 'hung') {
  const { cis } = history.lab;
  await history.setUp(['add', 'start', 'publish']);
  cis.hasPolled = false;
  cis.isHung = state === 'hung';
  await history.joinNodeWithoutPods();
  await history.annotateNodes();

  const commands = await history.followDoctor();
  history.publish();
  await history.settle();
  const unreachable = await history.listUnreachableNodes();
  await history.removeNode();
  return { commands, unreachable };
}

/** A node with a published pod gets a new MAC and is annotated, but CIS has not polled when the user runs `doctor`. */
async function rebootBeforePoll(history: History) {
  await history.setUp(['add', 'start', 'publish']);
  history.lab.cis.hasPolled = false;
  await history.rebootNode();
  await history.annotateNodes();

  const before = await history.listUnreachableNodes();
  const commands = await history.followDoctor();
  return { before, commands, after: await history.listUnreachableNodes() };
}

/** The user overlooks the advice of `apply`, and later follows that of the guide's test. */
async function missAdvice(history: History) {
  const repairWithDoctor = async ({ podIP }: EtcdLabNode) => {
    await history.annotateNodes();
    const before = await history.listUnreachableNodes();
    const report = await history.pingFromBigip(podIP);
    await history.follow(report);
    return { before, report, after: await history.listUnreachableNodes() };
  };

  await history.setUp(['add', 'start', 'publish']);
  await history.joinNode();
  const join = await repairWithDoctor(history.newNode);
  await history.rebootNode();
  return { join, reboot: await repairWithDoctor(history.lab.node) };
}

class History {
  readonly lab: EtcdLab;
  readonly newNode: EtcdLabNode;
  readonly cisVersion: string;
  #nodes: readonly EtcdLabNode[];

  constructor(lab: EtcdLab, newNode: EtcdLabNode, cisVersion: string) {
    this.lab = lab;
    this.newNode = newNode;
    this.cisVersion = cisVersion;
    this.#nodes = lab.nodes;
  }

  async setUp(order: readonly SetupStep[]): Promise<void> {
    const { lab } = this;
    await lab.reset();
    rmSync(path.join(lab.folder, 'flannel-bigip.yaml'));
    await lab.etcd.remove(BIGIP_LEASE_KEY);
    for (const { spec } of lab.nodes) lab.annotate(spec.name, null, '');
    lab.cis.uninstall();
    lab.publish([]);
    lab.cluster.deployments.length = 0;

    for (const step of order) {
      if (step === 'add') await this.add();
      else if (step === 'start') this.startCis();
      else this.publish();
      await this.settle();
    }
  }

  async joinNode(): Promise<void> {
    await this.joinNodeWithoutPods();
    this.publish();
    await this.settle();
  }

  async joinNodeWithoutPods(): Promise<void> {
    await this.newNode.boot();
    this.lab.cluster.store.create(nodeObject(153));
    this.#nodes = [...this.lab.nodes, this.newNode];
    await this.settle();
  }

  async removeNode(): Promise<void> {
    await this.newNode.stop();
    this.lab.cluster.store.remove(NEW_NODE.name);
  }

  /** The pod keeps its address, so CIS has no reason to compute its ARP entries again. */
  async rebootNode(): Promise<void> {
    await this.lab.node.boot(MAC_AFTER_REBOOT);
    await this.settle();
  }

  annotateNodes(): Promise<string> {
    return this.run('apply --only nodes --yes');
  }

  pingFromBigip(podIP: string): Promise<string> {
    const { url, fingerprint } = this.lab.device;
    return this.run(`doctor ping ${podIP} --bigip ${url},fingerprint=${fingerprint}`);
  }

  /** Runs `doctor`, and the fix of each report until one has none. Returns those fixes. */
  async followDoctor(): Promise<string[]> {
    const { cis, device } = this.lab;
    const commands: string[] = [];
    let report = await this.run(`doctor --bigip ${device.url},fingerprint=${device.fingerprint}`);
    while (commands.length < MAX_FIXES) {
      const [command] =
        /flannel-bigip doctor --wait .*|kubectl .*rollout restart .*/.exec(report) ?? [];
      if (command === undefined) break;
      commands.push(command);
      if (command.startsWith('kubectl')) {
        await this.follow(report);
        break;
      }
      // The next poll falls into the wait.
      cis.hasPolled = true;
      await this.settle();
      report = await this.runAsTyped(command);
    }
    return commands;
  }

  /** Runs the commands in the output, and the test that it recommends in case they do not help. */
  async follow(output: string): Promise<void> {
    const { device } = this.lab;
    for (const command of output.match(/kubectl .*rollout restart .*/g) ?? [])
      await this.lab.runRemediation(command);
    for (const [, entry = ''] of output.matchAll(/tmsh delete net arp (\S+)/g))
      device.drop(`net/arp/${entry.replaceAll('/', '~')}`);
    await this.settle();
    const [test] = /flannel-bigip doctor ping POD-IP .*/.exec(output) ?? [];
    if (test === undefined) return;

    const unreachableNames = await this.listUnreachableNodes();
    const node = this.#nodes.find(({ spec }) => unreachableNames.includes(spec.name));
    if (node === undefined) return;
    const url = `${device.url},fingerprint=${device.fingerprint}`;
    await this.follow(
      await this.runAsTyped(test.replace('POD-IP', node.podIP).replace('URL', url)),
    );
  }

  /** Tries a TCP connection to the pod on each node, and gives the pool members the state that a monitor would. */
  async listUnreachableNodes(): Promise<string[]> {
    const connections = await Promise.all(this.#nodes.map(canBigipConnect));
    const members = this.#nodes.map(({ podIP: address }, index) => ({
      name: `${address}:80`,
      address,
      state: connections[index] ? 'up' : 'down',
    }));
    this.lab.device.put('ltm/pool', { name: 'web', partition: 'Common', members });
    return this.#nodes.filter((_, index) => !connections[index]).map(({ spec }) => spec.name);
  }

  private async add(): Promise<void> {
    const { cis, tunnelMac } = this.lab;
    const output = await this.run(
      `add 10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac ${tunnelMac} --yes`,
    );
    const publishesPods = !cis.isHung && cis.pods.length > 0;
    if (
      /If CIS already publishes pods on a newly annotated Node, restart it/.test(output) &&
      publishesPods
    )
      cis.restart();
  }

  private startCis(): void {
    const { cis, cluster } = this.lab;
    const args = ['--flannel-name=fl-tunnel', '--pool-member-type=cluster'];
    cluster.deployments.push(cisDeployment(args, this.cisVersion));
    cis.version = this.cisVersion;
    cis.hasSlowLogin = true;
    cis.restart();
  }

  publish(): void {
    this.lab.publish(this.#nodes.map(({ podIP, spec }) => ({ ip: podIP, node: spec.name })));
  }

  async settle(): Promise<void> {
    await this.newNode.settle();
    await this.lab.settle();
  }

  /** Runs a command without a site file, and returns all that it prints. */
  private run(args: string): Promise<string> {
    const { lab } = this;
    const flags = `--endpoints ${lab.etcd.url} --kubeconfig ${lab.cluster.kubeconfig('admin')} ${REQUEST_TIMEOUT_FLAG}`;
    return this.runAsTyped(`flannel-bigip ${args} ${flags}`);
  }

  private async runAsTyped(command: string): Promise<string> {
    const { stdout, stderr } = await this.lab.runOnNode(this.lab.node, command);
    await this.settle();
    return `${stdout}${stderr}`;
  }
}
