import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { LabBase } from '../base.ts';
import { LabEtcd } from '../etcd.ts';
import { type LabInfrastructure, startLabInfrastructure } from '../infrastructure.ts';
import {
  dropPodNetworkObjects,
  type KubernetesMode,
  LAB_POD_NETWORK,
  renderKubernetesLabSite,
} from '../site.ts';
import { LabCluster } from './cluster.ts';
import { KubernetesNode } from './node.ts';

/**
 * The machines, with the subnets that Kubernetes allocates to them. The third replaces the second.
 */
const NODE_SPECS = [
  { name: 'node-151', publicIP: '10.1.10.151', subnet: '10.244.20.0', mac: '5a:7d:2e:91:01:51' },
  { name: 'node-152', publicIP: '10.1.10.152', subnet: '10.244.21.0', mac: '5a:7d:2e:91:01:52' },
  { name: 'node-153', publicIP: '10.1.10.153', subnet: '10.244.21.0', mac: '5a:7d:2e:91:01:53' },
] as const;

/**
 * The cluster CIDR has exactly one subnet for each Node, so a new Node reuses the subnet of a
 * deleted one. With a tunnel, the BIG-IP needs one more subnet, which Kubernetes chooses.
 */
const CLUSTER_CIDR = { kubernetes: '10.244.20.0/23', 'kubernetes-tunnel': '10.244.20.0/22' };

/** A lab in which flannel stores its leases in a real Kubernetes cluster. */
export class KubernetesLab extends LabBase {
  readonly etcd: LabEtcd;
  readonly cluster: LabCluster;
  readonly mode: KubernetesMode;
  nodes: readonly [KubernetesNode, KubernetesNode];
  readonly leaseStoreDescription = 'kube-apiserver';
  readonly machines: readonly [KubernetesNode, KubernetesNode, KubernetesNode];

  private constructor(
    infrastructure: LabInfrastructure,
    etcd: LabEtcd,
    cluster: LabCluster,
    mode: KubernetesMode,
  ) {
    super(infrastructure);
    this.etcd = etcd;
    this.cluster = cluster;
    this.mode = mode;
    const { folder, flanneld } = infrastructure;
    const machine = (i: 0 | 1 | 2) =>
      new KubernetesNode(NODE_SPECS[i], cluster, folder, flanneld !== null);
    this.machines = [machine(0), machine(1), machine(2)];
    this.nodes = [this.machines[0], this.machines[1]];
  }

  static async start(
    root: string,
    flanneld: string | null,
    mode: KubernetesMode,
  ): Promise<KubernetesLab> {
    const infrastructure = await startLabInfrastructure(root, flanneld);
    const { folder, device } = infrastructure;
    const etcd = new LabEtcd(folder);
    const cluster = new LabCluster(folder, CLUSTER_CIDR[mode]);
    const lab = new KubernetesLab(infrastructure, etcd, cluster, mode);

    const networkConfig = { Network: LAB_POD_NETWORK, Backend: { Type: 'vxlan' } };
    writeFileSync(path.join(folder, 'net-conf.json'), JSON.stringify(networkConfig));
    const kubeconfig = cluster.kubeconfig(
      mode === 'kubernetes' ? 'flannel-bigip' : 'flannel-bigip-tunnel',
    );
    const siteFile = renderKubernetesLabSite({ url: device.url, ca: device.ca, kubeconfig }, mode);
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), siteFile);

    await etcd.waitUntilReady();
    await Promise.all([cluster.start(), ...lab.machines.map((machine) => machine.create())]);
    lab.forwardToNodes([device.url, cluster.url]);
    // The real flanneld reaches the API server through the agent of its node.
    if (flanneld !== null) await Promise.all(lab.machines.map((node) => lab.ensureAgent(node)));
    await lab.reset();
    return lab;
  }

  async reset(): Promise<void> {
    const [first, second] = this.machines;
    this.nodes = [first, second];
    dropPodNetworkObjects(this.device);
    for (const machine of this.machines) {
      await machine.shutDown();
      await this.cluster.deleteNode(machine.spec.name);
    }
    await this.cluster.deleteNode('bigip-1');

    // Join the nodes sequentially, so that they get their subnets in order.
    for (const { spec } of this.nodes) await this.cluster.addNode(spec);
    await Promise.all(this.nodes.map((node) => node.boot()));
    await this.settle();
  }

  async switchToMode(): Promise<void> {
    const { code, stderr } = await this.runRemediation('flannel-bigip apply');
    if (code !== 0) throw new Error(`apply in the lab: ${stderr}`);
    const tunnelSelfIp = this.device
      .list('net/self')
      .find(({ vlan }) => vlan === '/Common/fl-tunnel');
    if (tunnelSelfIp) this.selfIP = String(tunnelSelfIp['address']).replace(/\/.*/, '');
  }

  async settle(): Promise<void> {
    await this.settleNodes();
    await this.vtep.settle();
  }

  async stop(): Promise<void> {
    this.cluster.stop();
    this.etcd.stop();
    await this.device.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }
}
