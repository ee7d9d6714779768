// A VXLAN site with three nodes, for tests that change its tunnel and then ask which nodes the BIG-IP can still reach.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import type { CliResult } from '../cli/process.ts';
import type { BigIpSimulator } from './device.ts';
import { BigIpSite, bigipSiteYaml, bigipStoreJson, DEFAULT_TEST_NODES } from './site.ts';

const TUNNEL_SITE_NODES = [
  ...DEFAULT_TEST_NODES,
  { number: 153, subnet: '10.244.77.0', mac: '9e:11:42:7b:30:d5' },
];

/** Who leads traffic to the pods: flannel-bigip alone, CIS alone, or routes of flannel-bigip over the FDB records of CIS. */
export type PathSetting = 'cis: false' | 'cis: true' | 'podRoutes: true';

const getPodAddress = (subnet: string) => subnet.replace(/0$/, '5');

export class TunnelSite extends BigIpSite {
  readonly device: BigIpSimulator;
  readonly setting: PathSetting;
  readonly partition: string;

  constructor(device: BigIpSimulator, setting: PathSetting, partition = 'Common') {
    const text = bigipSiteYaml([device], { management: [`partition: ${partition}`] });
    super([device], {
      'flannel-bigip.yaml': text.replace('    management', `    ${setting}\n    management`),
      'store.json': bigipStoreJson({}, TUNNEL_SITE_NODES),
    });
    this.device = device;
    this.setting = setting;
    this.partition = partition;
    if (partition !== 'Common') device.put('auth/partition', { name: partition });
    const address = '10.1.10.246/24';
    device.put('net/self', { name: 'u2', partition: 'Common', address, vlan: '/Common/internal' });
  }

  get #records(): string {
    return `net/fdb/tunnel/~${this.partition}~fl-tunnel/records`;
  }

  read(name: string): string {
    return readFileSync(path.join(this.folder, name), 'utf8');
  }

  edit(from: string | RegExp, to: string, name = 'flannel-bigip.yaml'): void {
    const edited = this.read(name).replace(from, to);
    expect(edited).not.toBe(this.read(name));
    writeFileSync(path.join(this.folder, name), edited);
  }

  /** Changes the tunnel's local address in the site file, which `apply --replace` then has to follow. */
  changePublicIp(): void {
    this.edit('10.1.10.245', '10.1.10.246');
  }

  /** Runs a command, and approves all of its risks. */
  confirm(...args: string[]): Promise<CliResult> {
    return this.run([...args, '--confirm', 'site-a']);
  }

  /** Applies the site file and lets CIS write its entries, after which all nodes are reachable. Returns the IDs of the runs. */
  async setUp(): Promise<string[]> {
    const runIds = [await this.#apply()];
    if (this.setting !== 'cis: false') this.#writeCisEntries();
    if (this.setting === 'podRoutes: true') runIds.push(await this.#apply());
    expect(this.listReachableNodes()).toHaveLength(TUNNEL_SITE_NODES.length);
    return runIds;
  }

  async #apply(): Promise<string> {
    const result = await this.confirm('apply', '-o', 'json');
    expect(result).toEndWith(0);
    return JSON.parse(result.stdout).run;
  }

  #writeCisEntries(): void {
    const { device, partition } = this;
    for (const { number, subnet, mac } of TUNNEL_SITE_NODES) {
      const ipAddress = getPodAddress(subnet);
      device.put(this.#records, { name: mac, endpoint: `10.1.10.${number}` });
      device.put('net/arp', { name: `k8s-${ipAddress}`, partition, ipAddress, macAddress: mac });
    }
  }

  /** Lists the last octets of the nodes whose pod the BIG-IP can exchange packets with. It uses no code of the product. */
  listReachableNodes(): number[] {
    const { device } = this;
    const isReachable = ({ number, subnet, mac }: (typeof TUNNEL_SITE_NODES)[number]) => {
      const nodeIp = `10.1.10.${number}`;
      const route = device.list('net/route').find(({ network }) => network === `${subnet}/24`);
      const nextHop = route?.['gw'] ?? getPodAddress(subnet);
      if (nextHop === nodeIp) return true;
      return (
        this.#hasWorkingTunnel() &&
        device
          .list('net/arp')
          .some((entry) => entry['ipAddress'] === nextHop && entry['macAddress'] === mac) &&
        device.list(this.#records).some(({ name, endpoint }) => name === mac && endpoint === nodeIp)
      );
    };
    return TUNNEL_SITE_NODES.filter(isReachable).map(({ number }) => number);
  }

  /** Returns whether the tunnel has a self IP whose lease leads the nodes' replies back to that tunnel. */
  #hasWorkingTunnel(): boolean {
    const { device } = this;
    const tunnelPath = `/${this.partition}/fl-tunnel`;
    const tunnel = device
      .list('net/tunnels/tunnel')
      .find(({ fullPath }) => fullPath === tunnelPath);
    const keys: Record<string, { value: string }> = JSON.parse(this.read('store.json')).keys;

    return device.list('net/self').some(({ vlan, address }) => {
      const leaseName = String(address).replace(/\d+\/\d+$/, '0-24');
      const [, lease] = Object.entries(keys).find(([key]) => key.endsWith(leaseName)) ?? [];
      if (vlan !== tunnelPath || lease === undefined) return false;
      const { PublicIP, BackendData } = JSON.parse(lease.value);
      return (
        PublicIP === tunnel?.['localAddress'] && BackendData.VtepMAC === device.macOf(tunnelPath)
      );
    });
  }
}
