/** A cluster behind one simulated BIG-IP, whose machines a test starts, stops and changes. Monitors and pings follow the BIG-IP's tables. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { putPool, putVirtualServer } from '../bigip/applications.ts';
import type { BigIpSimulator } from '../bigip/device.ts';
import { BigIpSite } from '../bigip/site.ts';
import { formatLeaseKey } from '../etcd/etcd-site.ts';
import type { EtcdTestClient } from '../etcd/test-client.ts';
import type { ApiServer } from '../kubernetes/api-server.ts';
import type { NodeObject } from '../kubernetes/node-store.ts';
import { serviceOf } from '../kubernetes/services.ts';
import { sliceOf } from '../kubernetes/slices.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader } from '../sites.ts';
import { dropArpEntries, leadsToMachine, writeCisEntries } from './bigip-tables.ts';
import { buildNode, type Machine, markUnreachable, type NodeSettings } from './machine.ts';

export interface Setup {
  readonly mode: 'a tunnel with CIS' | 'a tunnel without CIS' | 'static routes';
  readonly leases: 'etcd' | 'Kubernetes';
}

export const TUNNEL_SELF_IP = '10.244.100.1';
const TUNNEL_SUBNET = '10.244.100.0/24';
const LEASE_TTL_SECONDS = 86_400;
const POOL = '/Common/web';

export class SimulatedCluster {
  readonly setup: Setup;
  readonly device: BigIpSimulator;
  readonly server: ApiServer;
  readonly etcd: EtcdTestClient;
  readonly site: BigIpSite;
  readonly machines: Machine[] = [];

  constructor(setup: Setup, device: BigIpSimulator, server: ApiServer, etcd: EtcdTestClient) {
    this.setup = setup;
    this.device = device;
    this.server = server;
    this.etcd = etcd;
    this.site = new BigIpSite([device]);
    this.writeSiteFile({ kubeconfig: server.kubeconfig('admin') });
    server.lists.set('/api/v1/services', [serviceOf('web')]);
    if (this.usesCis)
      this.deployCis('--bigip-partition=Common', '--flannel-name=/Common/fl-tunnel');
  }

  deployCis(...extraArgs: string[]): void {
    const args = [`--bigip-url=${this.device.url}`, '--pool-member-type=cluster', ...extraArgs];
    const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.2', args }];
    this.server.deployments.push({
      metadata: { namespace: 'kube-system', name: 'cis' },
      spec: { replicas: 1, selector: {}, template: { spec: { containers } } },
      status: { replicas: 1, availableReplicas: 1 },
    });
  }

  get usesCis(): boolean {
    return this.setup.mode === 'a tunnel with CIS';
  }

  /**
   * @param kubernetes the site file's section of that name, or null to omit it
   * @param bigipOverrides replaces keys of the BIG-IP's entry. An undefined value omits its key.
   */
  writeSiteFile(kubernetes: object | null, bigipOverrides: object = {}): void {
    const { setup, device, etcd } = this;
    const isInEtcd = setup.leases === 'etcd';
    const tunnel = { subnet: TUNNEL_SUBNET, selfIP: TUNNEL_SELF_IP, cis: this.usesCis };
    const bigip = {
      name: 'bigip-1',
      publicIP: '10.1.10.245',
      management: { url: device.url, ca: device.ca },
      ...(setup.mode === 'static routes'
        ? { mode: 'static-routes' }
        : { ...tunnel, vtepMAC: 'device' }),
      ...bigipOverrides,
    };
    const network = JSON.parse(CONFIG_VALUE);
    const sections = {
      ...(isInEtcd
        ? { etcd: { endpoints: etcd.etcd.endpoints, api: 'v3' }, network }
        : {
            subnetManager: 'kubernetes',
            network: { Network: network.Network, Backend: network.Backend },
          }),
      ...(kubernetes && { kubernetes }),
      bigips: [bigip],
    };
    const lines = Object.entries(sections).map(
      ([key, value]) => `${key}: ${JSON.stringify(value)}\n`,
    );
    const text = `${siteFileHeader('prod')}${lines.join('')}`;
    writeFileSync(path.join(this.site.folder, 'flannel-bigip.yaml'), text);
  }

  /** Runs a command that must succeed. */
  async run(...args: string[]): Promise<void> {
    expect(await this.site.run(args)).toEndWith(0);
  }

  /** Starts flanneld on a machine. With leases in Kubernetes, `putNode` writes the lease. */
  async startFlanneld(machine: Machine, { isReserved = false } = {}): Promise<void> {
    machine.isRunning = true;
    if (!this.machines.includes(machine)) this.machines.push(machine);
    if (this.setup.leases !== 'etcd') return;
    const value = nodeLease(machine.ip, machine.mac);
    const ttl = isReserved ? undefined : LEASE_TTL_SECONDS;
    await this.etcd.put(formatLeaseKey(machine.subnet), value, ttl);
  }

  /** Registers or updates a machine's Node. Unless `isAnnotated` is set, a Node whose lease is in etcd keeps its annotations. */
  putNode(machine: Machine, settings: NodeSettings = {}): void {
    const { store } = this.server;
    const node = buildNode(machine, this.setup.leases === 'Kubernetes', settings);
    const oldNode = this.#findNode(machine.name);
    const annotations = { ...oldNode?.metadata.annotations, ...node.metadata.annotations };
    if (oldNode) store.update({ ...node, metadata: { ...node.metadata, annotations } });
    else store.create(node);
    this.settle();
  }

  /** Starts flanneld and the kubelet. With CIS, the node units annotate the Node. */
  async boot(machine: Machine): Promise<void> {
    await this.startFlanneld(machine);
    this.putNode(machine, { isAnnotated: this.usesCis });
  }

  /** Drains a machine and turns it off. */
  shutDown(machine: Machine): void {
    machine.pods = [];
    machine.isRunning = false;
    this.putNode(machine, { isReady: false });
  }

  deleteNode(name: string): void {
    this.server.store.remove(name);
    this.settle();
  }

  startPods(machine: Machine): void {
    machine.pods = [5, 6].map((host) => `10.244.${machine.subnet}.${host}`);
    this.settle();
  }

  restartCis(): void {
    dropArpEntries(this.device);
    this.settle();
  }

  /** Lets Kubernetes, CIS and the monitors catch up with the machines. */
  settle(): void {
    const { device, server, machines } = this;
    const bigipNode = this.#findNode('bigip-1');
    if (bigipNode) server.store.update(markUnreachable(bigipNode));

    const nodeByPod = machines.flatMap(({ name, pods }) => pods.map((pod) => [pod, name] as const));
    const slice = sliceOf('web', Object.fromEntries(nodeByPod));
    server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [slice]);
    if (this.usesCis && device.macOf('/Common/fl-tunnel') !== null)
      writeCisEntries(device, server.store.all(), machines);

    const members = nodeByPod.map(([address]) => ({
      address,
      port: 8080,
      state: this.repliesToBigip(address) ? ('up' as const) : ('down' as const),
    }));
    putPool(device, POOL, members);
    putVirtualServer(device, '/Common/web_443', { pool: POOL });
  }

  /** Lists the published pods that the BIG-IP cannot exchange packets with. */
  listUnreachablePods(): string[] {
    return this.machines.flatMap(({ pods }) => pods).filter((pod) => !this.repliesToBigip(pod));
  }

  /** A running machine replies from its own addresses, its flannel device, its bridge and its pods. */
  repliesToBigip(address: string): boolean {
    return this.machines.some((machine) => {
      if (!machine.isRunning) return false;
      if (address === machine.ip || address === machine.oldIP) return true;
      const interfaces = [0, 1].map((host) => `10.244.${machine.subnet}.${host}`);
      return (
        [...interfaces, ...machine.pods].includes(address) &&
        leadsToMachine(this.device, address, machine) &&
        this.#hasReturnPath()
      );
    });
  }

  /** Nodes send their replies only to the podCIDR of the BIG-IP's Node. No test deletes the BIG-IP's lease from etcd. */
  #hasReturnPath(): boolean {
    const { mode, leases } = this.setup;
    if (mode === 'static routes' || leases === 'etcd') return true;
    const spec = this.#findNode('bigip-1')?.['spec'] as { podCIDR?: string } | undefined;
    return spec?.podCIDR === TUNNEL_SUBNET;
  }

  #findNode(name: string): NodeObject | undefined {
    return this.server.store.all().find(({ metadata }) => metadata.name === name);
  }
}
