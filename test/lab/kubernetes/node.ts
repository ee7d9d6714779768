import { spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { LabMachine, type LabNodeSpec } from '../machine.ts';
import { runInNamespace } from '../shell.ts';
import { SimulatedFlanneld } from '../simulated-flanneld.ts';
import { waitForStep } from '../time-limits.ts';
import type { LabCluster } from './cluster.ts';
import { BACKEND_DATA, readNodeLease, renderLeaseAnnotations } from './node-lease.ts';

/**
 * A node whose flanneld stores its lease in the Node object. It runs either the real flanneld or a
 * simulation.
 */
export class KubernetesNode extends LabMachine {
  readonly cluster: LabCluster;
  readonly hasRealFlanneld: boolean;
  protected override readonly bridge = 'cni0';
  readonly #simulation = new SimulatedFlanneld(this);

  constructor(spec: LabNodeSpec, cluster: LabCluster, folder: string, hasRealFlanneld: boolean) {
    super(spec, folder);
    this.cluster = cluster;
    this.hasRealFlanneld = hasRealFlanneld;
  }

  async start(mac = this.spec.mac): Promise<void> {
    const { folder, cluster } = this;
    const { name } = this.spec;
    await this.stop();
    const log = openSync(`${folder}/${name}.log`, 'w');
    const args = [
      '--kube-subnet-mgr',
      `--kubeconfig-file=${cluster.kubeconfig('flannel')}`,
      `--net-config-path=${folder}/net-conf.json`,
      `--subnet-file=${folder}/${name}.env`,
      '--iface=eth0',
    ];
    this.flanneld = spawn('ip', ['netns', 'exec', name, `${folder}/bin/flanneld`, ...args], {
      stdio: ['pipe', log, log],
      env: { ...process.env, NODE_NAME: name },
    });
    if (this.hasRealFlanneld) {
      this.mac = await waitForStep(`flanneld of ${name} to annotate its Node`, () =>
        this.publishedMac(),
      );
      return;
    }

    // The lab's network config uses the default VNI and port.
    const annotations = renderLeaseAnnotations(await this.#simulation.start({}, mac));
    // flanneld's role allows it to patch only the status subresource, which includes annotations.
    const statusPath = `/api/v1/nodes/${name}/status`;
    await cluster.must('flannel', 'PATCH', statusPath, { metadata: { annotations } });
    await this.settle();
  }

  /**
   * Returns the MAC of flannel.1, or null until flanneld has published it in the Node's annotation.
   */
  private async publishedMac(): Promise<string | null> {
    const backendData = (await this.cluster.node(this.spec.name))?.metadata.annotations?.[
      BACKEND_DATA
    ];
    const { stdout } = await runInNamespace(this.spec.name, 'cat /sys/class/net/flannel.1/address');
    const mac = stdout.trim();
    return mac && backendData?.includes(mac) ? mac : null;
  }

  async settle(): Promise<void> {
    if (this.flanneld === null) return;
    if (this.hasRealFlanneld) {
      await waitForStep(`flanneld of ${this.spec.name} to know every Node`, () =>
        this.hasRoutesToAllNodes(),
      );
      return;
    }

    const otherNodes = (await this.cluster.nodes()).filter(
      ({ metadata }) => metadata.name !== this.spec.name,
    );
    const remoteLeases = otherNodes.flatMap(({ metadata, spec }) => {
      const lease = readNodeLease(metadata.annotations ?? {}, spec.podCIDR);
      // A Node that was deleted and recreated has a new UID, so both events are processed.
      return lease === null ? [] : [[String(metadata['uid']), lease] as const];
    });
    await this.#simulation.processLeases(new Map(remoteLeases));
  }

  /**
   * Returns whether flannel.1 has exactly one route for each other Node that flanneld has
   * annotated.
   */
  private async hasRoutesToAllNodes(): Promise<boolean> {
    const otherNodes = (await this.cluster.nodes()).filter(
      ({ metadata: { name, annotations } }) =>
        name !== this.spec.name && annotations?.[BACKEND_DATA] !== undefined,
    );
    const { stdout } = await runInNamespace(this.spec.name, 'ip route show dev flannel.1');
    const routes = stdout.split('\n').filter((line) => line.includes(' via '));
    const subnets = otherNodes.map(({ spec }) => `${spec.podCIDR} `);
    return (
      routes.length === subnets.length &&
      subnets.every((subnet) => routes.some((route) => route.startsWith(subnet)))
    );
  }
}
