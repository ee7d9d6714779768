import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { LabBase } from './base.ts';
import { cisDeployment, LabCis, type PublishedPod } from './cis.ts';
import { LabEtcd } from './etcd.ts';
import { type LabInfrastructure, startLabInfrastructure } from './infrastructure.ts';
import type { LabNodeSpec } from './machine.ts';
import { EtcdLabNode } from './node.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import {
  type EtcdMode,
  LAB_NETWORK_CONFIG,
  type LabSite,
  putTunnelSelfIp,
  renderEtcdLabSite,
  resetLabBigip,
  withIpv6,
} from './site.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

const NODE_SPECS = [
  { name: 'node-151', publicIP: '10.1.10.151', subnet: '10.244.10.0', mac: '5a:7d:2e:91:0c:44' },
  { name: 'node-152', publicIP: '10.1.10.152', subnet: '10.244.20.0', mac: '86:a8:e1:95:5e:cf' },
] as const;

export const BIGIP_LEASE_KEY = 'subnets/10.244.100.0-24';

/**
 * A complete site in network namespaces: two nodes with one pod each, a BIG-IP's VTEP, a real etcd,
 * the BIG-IP simulator and a fake Kubernetes API server.
 *
 * scripts/test/lab.mjs starts the lab in its own namespaces, so everything disappears when it exits.
 */
export class EtcdLab extends LabBase {
  readonly etcd: LabEtcd;
  readonly cluster: ApiServer;
  readonly cis: LabCis;
  readonly nodes: readonly [EtcdLabNode, EtcdLabNode];
  readonly leaseStoreDescription = 'etcd at 10.1.10.150';

  private constructor(
    infrastructure: LabInfrastructure,
    etcd: LabEtcd,
    cluster: ApiServer,
    cis: LabCis,
  ) {
    super(infrastructure);
    this.etcd = etcd;
    this.cluster = cluster;
    this.cis = cis;
    const { folder, flanneld } = infrastructure;
    const node = (spec: LabNodeSpec) => new EtcdLabNode(spec, etcd, folder, flanneld !== null);
    this.nodes = [node(NODE_SPECS[0]), node(NODE_SPECS[1])];
  }

  /** @param securedApi the store that the simulated flanneld uses, in an etcd that requires client certificates */
  static async start(
    root: string,
    flanneld: string | null,
    securedApi?: 'v2' | 'v3',
  ): Promise<EtcdLab> {
    const infrastructure = await startLabInfrastructure(root, flanneld);
    const etcd = new LabEtcd(infrastructure.folder, securedApi);
    const cluster = await startApiServer(
      NODE_SPECS.map(({ name }) => nodeObject(Number(name.slice(5)))),
    );
    const lab = new EtcdLab(
      infrastructure,
      etcd,
      cluster,
      new LabCis(infrastructure.device, cluster),
    );

    await etcd.waitUntilReady();
    await Promise.all(lab.nodes.map((node) => node.create()));
    lab.forwardToNodes([infrastructure.device.url, cluster.url]);
    await lab.reset();
    return lab;
  }

  override get node(): EtcdLabNode {
    return this.nodes[0];
  }

  /** The MAC of the BIG-IP's tunnel. It changes each time the tunnel is created. */
  get tunnelMac(): string {
    return this.device.macOf('/Common/fl-tunnel') ?? '';
  }

  /** Builds the JSON value of the BIG-IP's lease. */
  bigipLease(overrides: Readonly<Record<string, unknown>> = {}): string {
    const lease = { PublicIP: '10.1.10.245', BackendType: 'vxlan', ...overrides };
    return JSON.stringify({ BackendData: { VtepMAC: this.tunnelMac }, ...lease });
  }

  async reset(): Promise<void> {
    const { etcd, cis, vtep, nodes } = this;
    this.selfIP = '10.244.100.10';
    resetLabBigip(this.device);
    await etcd.clear();
    await etcd.put('config', JSON.stringify(LAB_NETWORK_CONFIG), 'for-ever');
    await etcd.put(BIGIP_LEASE_KEY, this.bigipLease(), 'for-ever');

    await Promise.all(nodes.map((node) => node.boot()));
    await Promise.all(nodes.map((node) => node.settle()));
    for (const { spec, mac } of nodes) this.annotate(spec.name, mac, spec.publicIP);

    const cisArguments = ['--flannel-name=fl-tunnel', '--pool-member-type=cluster'];
    this.cluster.deployments.splice(0, Infinity, cisDeployment(cisArguments));
    cis.version = '2.16.1';
    cis.hasSlowLogin = false;
    this.publish(nodes.map(({ podIP, spec }) => ({ ip: podIP, node: spec.name })));
    cis.restart();

    await runInNamespaceOrThrow(BIGIP_NAMESPACE, 'iptables -t raw -F PREROUTING');
    await vtep.settle();
    this.writeSite();
  }

  /** Sets the pods of the Service that CIS publishes, with which `doctor` compares the pool members. */
  publish(pods: readonly PublishedPod[]): void {
    const slice = sliceOf('web', Object.fromEntries(pods.map(({ ip, node }) => [ip, node])));
    const endpoints = slice.endpoints.map((endpoint) => ({
      ...endpoint,
      conditions: { ready: true },
    }));
    this.cluster.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [{ ...slice, endpoints }]);
    this.cis.publish(pods);
  }

  /** Sets flannel's annotations on a Node. If `mac` is null, removes all annotations instead. */
  annotate(name: string, mac: string | null, publicIP: string, backendData?: string): void {
    const { store } = this.cluster;
    const node = store.get(name);
    const prefix = 'flannel.alpha.coreos.com/';
    const annotations =
      mac === null
        ? {}
        : {
            [`${prefix}backend-data`]: backendData ?? JSON.stringify({ VtepMAC: mac }),
            [`${prefix}backend-type`]: 'vxlan',
            [`${prefix}kube-subnet-manager`]: 'true',
            [`${prefix}public-ip`]: publicIP,
          };
    store.update({ ...node, metadata: { ...node.metadata, annotations } });
  }

  async settle(): Promise<void> {
    await this.settleNodes();
    const restartRequestFile = path.join(this.folder, 'restart-cis');
    if (existsSync(restartRequestFile)) {
      rmSync(restartRequestFile);
      this.cis.restart();
    }
    this.cis.settle();
    await this.vtep.settle();
  }

  #kubeconfig = '';

  writeSite(overrides: Partial<LabSite> = {}): void {
    const { url, ca } = this.device;
    this.#kubeconfig ||= this.cluster.kubeconfig('admin');
    const text = renderEtcdLabSite({ url, ca, kubeconfig: this.#kubeconfig, ...overrides });
    writeFileSync(path.join(this.folder, 'flannel-bigip.yaml'), text);
  }

  /**
   * Switches the site to another mode. The migration to static routes follows
   * docs/guides/tunnel-to-routes.md.
   */
  async switchToMode(mode: EtcdMode): Promise<void> {
    if (mode === 'without-cis') {
      this.cis.uninstall();
      // Only CIS requires the self IP to have the mask of the whole pod network.
      putTunnelSelfIp(this.device, 24);
    }
    if (mode !== 'pod-routes') this.cluster.deployments.length = 0;
    if (mode === 'dual-stack') await this.addIpv6();

    this.writeSite({ mode });
    await this.runRemediation('flannel-bigip apply');
    if (mode !== 'static-routes' && mode !== 'dual-stack') return;
    this.selfIP = '10.1.10.245';
    await this.runRemediation('flannel-bigip apply --prune');
  }

  /** Makes the network dual-stack, like an administrator who first deletes all leases. */
  private async addIpv6(): Promise<void> {
    const { etcd, nodes, device } = this;
    for (const node of nodes) await node.stop();
    await etcd.clear();
    await etcd.put('config', JSON.stringify(withIpv6(LAB_NETWORK_CONFIG)), 'for-ever');
    for (const node of nodes) {
      await node.addIpv6(Number(node.spec.name.slice(-1)));
      await node.start();
    }

    await runInNamespaceOrThrow(BIGIP_NAMESPACE, 'ip addr add fd00:10:1::245/64 dev eth0 nodad');
    const vlan = '/Common/internal';
    device.put('net/self', {
      name: 'six',
      partition: 'Common',
      address: 'fd00:10:1::245/64',
      vlan,
    });
  }

  /** Drops VXLAN packets between the nodes and the BIG-IP. */
  async blockVxlanOnUnderlay(): Promise<void> {
    await runInNamespaceOrThrow(
      BIGIP_NAMESPACE,
      'iptables -t raw -A PREROUTING -p udp --dport 8472 -j DROP',
    );
  }

  async stop(): Promise<void> {
    this.etcd.stop();
    await Promise.all([this.device.stop(), this.cluster.stop()]);
    rmSync(this.folder, { recursive: true, force: true });
  }
}
