import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import type { LabInfrastructure } from './infrastructure.ts';
import type { LabMachine } from './machine.ts';
import { type PingRequest, pingOnce } from './ping.ts';
import { pipeSockets } from './pipe.ts';
import { runInNamespace, type ShellResult } from './shell.ts';
import type { LabMode } from './site.ts';
import { REQUEST_TIMEOUT_FLAG, waitForStep } from './time-limits.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

/** The results of the lab's connectivity tests. A flow is true if its ping got a reply. */
export interface Flows {
  readonly podToBigIp: boolean;
  /** Uses the largest packet that fits in the tunnel, with fragmentation disabled. */
  readonly podToBigIpFullSize: boolean;
  readonly bigIpToPod: boolean;
  readonly bigIpToOtherPod: boolean;
  readonly podToPod: boolean;
  /** The two flows of the new pod are tested only after `addPod` was called on the first node. */
  readonly bigIpToNewPod?: boolean;
  readonly newPodToBigIp?: boolean;
  /** The two IPv6 flows are tested only in a dual-stack network. */
  readonly bigIpToPodIpv6?: boolean;
  readonly podToBigIpIpv6?: boolean;
}

/**
 * The behaviour that all labs share, whether flannel stores its leases in etcd or in Kubernetes.
 */
export abstract class LabBase {
  abstract readonly nodes: readonly [LabMachine, LabMachine];
  readonly root: string;
  readonly folder: string;
  readonly device: LabInfrastructure['device'];
  readonly vtep: LabInfrastructure['vtep'];
  readonly flanneld: string | null;
  /** The address at which pods reach the BIG-IP. */
  selfIP = '10.1.10.245';

  constructor(infrastructure: LabInfrastructure) {
    this.root = infrastructure.root;
    this.folder = infrastructure.folder;
    this.device = infrastructure.device;
    this.vtep = infrastructure.vtep;
    this.flanneld = infrastructure.flanneld;
  }

  /** The first node, on which commands run by default. */
  get node(): LabMachine {
    return this.nodes[0];
  }

  /** Describes where flannel stores its leases. Used only for display. */
  abstract readonly leaseStoreDescription: string;

  /** Restores the healthy initial state, whatever was broken. */
  abstract reset(): Promise<void>;

  /** Configures the BIG-IP to reach pods in the given mode. */
  abstract switchToMode(mode: LabMode): Promise<void>;

  /** Lets flanneld, CIS and the BIG-IP's data plane catch up with the latest changes. */
  abstract settle(): Promise<void>;

  abstract stop(): Promise<void>;

  /**
   * Carries out the requests that the fake systemctl recorded, then lets each flanneld process
   * lease changes.
   */
  protected async settleNodes(): Promise<void> {
    for (const node of this.nodes) {
      const requestFile = path.join(this.folder, `systemctl-${node.spec.name}`);
      if (existsSync(requestFile)) {
        const verb = readFileSync(requestFile, 'utf8').trim();
        rmSync(requestFile);
        if (verb === 'stop') await node.stop();
        else await node.start();
      }
    }
    await Promise.all(this.nodes.map((node) => node.settle()));
  }

  /** Runs a command line on a node, like a user who is logged in there. */
  async runOnNode(node: LabMachine, command: string): Promise<ShellResult> {
    writeFileSync(path.join(this.folder, `${node.spec.name}.release`), `${node.release}\n`);
    const env = {
      BIGIP_USERNAME: this.device.user,
      BIGIP_PASSWORD: this.device.password,
      XDG_STATE_HOME: path.join(this.folder, 'state'),
      NO_COLOR: process.env['FORCE_COLOR'] ? '' : '1',
      LANG: 'C.UTF-8',
    };

    // Shell commands need the agent too, because it forwards the ports of the servers.
    const agent = await this.ensureAgent(node);
    const [program, ...args] = command.split(' ');
    if (program !== 'flannel-bigip' || /[^\w .,/:=-]/.test(command)) {
      return runInNamespace(node.spec.name, command, { ...this.shellEnvironment(node), ...env });
    }

    agent.send({ words: args, env });
    const [result] = (await once(agent, 'message')) as [ShellResult];
    return result;
  }

  private shellEnvironment({ spec }: LabMachine): Record<string, string> {
    const PATH = `${this.folder}/bin:${process.env['PATH']}`;
    return { LAB: this.folder, LAB_NODE: spec.name, PATH };
  }

  /**
   * Runs one line of a remediation and waits for it to take effect.
   *
   * A trailing comment ("# on node-152", "# on every node") selects the nodes to run on. The lab is
   * non-interactive, so flannel-bigip commands that write get flags that skip the prompts.
   */
  async runRemediation(line: string): Promise<ShellResult> {
    const target = /# on (\S+)/.exec(line)?.[1];
    const nodes =
      target === 'every' ? this.nodes : this.nodes.filter(({ spec }) => spec.name === target);
    const withoutComment = line.replace(/ +#.*/, '');
    const confirmFlags = /^flannel-bigip (apply|remove)/.test(withoutComment)
      ? ' --yes --confirm lab'
      : ' --yes';
    const isWriteCommand = /^flannel-bigip (apply|remove|node repair)/.test(withoutComment);
    // The commands that `doctor` suggests already have its `--timeout`.
    const timeoutFlag = withoutComment.includes('--timeout') ? '' : ` ${REQUEST_TIMEOUT_FLAG}`;
    const command = `${withoutComment}${isWriteCommand ? `${confirmFlags}${timeoutFlag}` : ''}`;

    let result: ShellResult | undefined;
    for (const node of nodes.length > 0 ? nodes : [this.node])
      result = await this.runOnNode(node, command);
    await this.settle();
    return result ?? { code: 1, stdout: '', stderr: 'no node' };
  }

  /** Runs `flannel-bigip doctor` with the given arguments on the first node. */
  runDoctor(args: string): Promise<ShellResult> {
    return this.runOnNode(this.node, `flannel-bigip doctor ${REQUEST_TIMEOUT_FLAG} ${args}`.trim());
  }

  /**
   * Starts `watch` with the site file, and waits until it is ready. The returned function stops it.
   */
  async startWatch(...flags: string[]): Promise<() => Promise<ShellResult>> {
    this.#watchAgent ??= await this.startAgent([], [], {});
    const agent = this.#watchAgent;
    const { user, password } = this.device;
    agent.send({
      words: ['watch', '--listen', '127.0.0.1:9100', REQUEST_TIMEOUT_FLAG, ...flags],
      env: { ...process.env, BIGIP_USERNAME: user, BIGIP_PASSWORD: password },
    });
    const watchResult = once(agent, 'message');

    const isReady = () =>
      fetch('http://127.0.0.1:9100/readyz').then(
        ({ ok }) => ok,
        () => false,
      );
    await waitForStep('watch to get ready', isReady);
    return async () => {
      agent.kill('SIGTERM');
      const [result] = (await watchResult) as [ShellResult];
      return result;
    };
  }

  /** Pings between the pods and the BIG-IP, and updates the BIG-IP's pool with the results. */
  async testFlows(): Promise<Flows> {
    const requests = Object.entries(await this.buildFlowRequests());
    const replies = await pingOnce(requests.map(([, request]) => request));
    const flows = Object.fromEntries(requests.map(([name], i) => [name, replies[i]]));

    // Give each pool member the state that a BIG-IP health monitor would report.
    const members = this.nodes.map(({ podIP }, i) => ({
      name: `${podIP}:80`,
      address: podIP,
      state: [flows['bigIpToPod'], flows['bigIpToOtherPod']][i] ? 'up' : 'down',
    }));
    this.device.put('ltm/pool', { name: 'web', partition: 'Common', members });
    return flows as Record<keyof Flows, boolean>;
  }

  private async buildFlowRequests(): Promise<{ [Name in keyof Flows]: PingRequest }> {
    const [{ spec, podNamespace, podIP, newPod, ipv6NodeNumber }, second] = this.nodes;
    const { selfIP } = this;
    const mtu = await runInNamespace(spec.name, 'cat /sys/class/net/flannel.1/mtu');
    const payloadBytes = (Number(mtu.stdout) || 1450) - 28;
    const fullSizeFlags = ['-M', 'do', '-s', `${payloadBytes}`];

    return {
      podToBigIp: { from: podNamespace, to: selfIP },
      podToBigIpFullSize: { from: podNamespace, to: selfIP, flags: fullSizeFlags },
      bigIpToPod: { from: BIGIP_NAMESPACE, to: podIP },
      bigIpToOtherPod: { from: BIGIP_NAMESPACE, to: second.podIP },
      podToPod: { from: podNamespace, to: second.podIP },
      ...(newPod && {
        bigIpToNewPod: { from: BIGIP_NAMESPACE, to: newPod.ip },
        newPodToBigIp: { from: newPod.name, to: selfIP },
      }),
      ...(ipv6NodeNumber !== null && {
        bigIpToPodIpv6: { from: BIGIP_NAMESPACE, to: `fd00:10:244:${ipv6NodeNumber}::2` },
        podToBigIpIpv6: { from: podNamespace, to: 'fd00:10:1::245' },
      }),
    };
  }

  readonly #agents = new Map<LabMachine, Promise<ChildProcess>>();
  #watchAgent: ChildProcess | undefined;
  #forwardedPorts: readonly string[] = [];

  /** Makes servers on the lab's loopback interface reachable on the loopback of each node. */
  protected forwardToNodes(urls: readonly string[]): void {
    this.#forwardedPorts = urls.map((url) => new URL(url).port);
    for (const port of this.#forwardedPorts) {
      const server = net.createServer((client) =>
        pipeSockets(client, net.connect(Number(port), '127.0.0.1')),
      );
      server.listen(path.join(this.folder, port)).unref();
    }
  }

  /** Returns the agent of a node (see agent.ts), and starts it on first use. */
  protected ensureAgent(node: LabMachine): Promise<ChildProcess> {
    const agent = this.#agents.get(node) ?? this.startNodeAgent(node);
    this.#agents.set(node, agent);
    return agent;
  }

  private startNodeAgent(node: LabMachine): Promise<ChildProcess> {
    const namespacePrefix = ['ip', 'netns', 'exec', node.spec.name];
    return this.startAgent(namespacePrefix, this.#forwardedPorts, this.shellEnvironment(node));
  }

  private async startAgent(
    namespacePrefix: readonly string[],
    forwardedPorts: readonly string[],
    env: Readonly<Record<string, string>>,
  ): Promise<ChildProcess> {
    const agentFile = path.join(import.meta.dirname, 'agent.ts');
    const command = [process.execPath, agentFile, this.root, this.folder, ...forwardedPorts];
    const [program = '', ...args] = [...namespacePrefix, ...command];
    const child = spawn(program, args, {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...process.env, ...env },
    });
    await once(child, 'message');
    return child;
  }
}
