import { spawn } from 'node:child_process';
import { openSync, rmSync } from 'node:fs';
import { LAB_ETCD_URL, type LabEtcd } from './etcd.ts';
import { LabMachine, type LabNodeSpec } from './machine.ts';
import { runInNamespace } from './shell.ts';
import { type LeaseDocument, SimulatedFlanneld, type VxlanBackend } from './simulated-flanneld.ts';
import { waitForStep } from './time-limits.ts';

/**
 * A node whose flanneld stores its lease in etcd. It runs either the real flanneld or a simulation
 * that supports fault injection.
 */
export class EtcdLabNode extends LabMachine {
  readonly etcd: LabEtcd;
  readonly hasRealFlanneld: boolean;
  readonly #simulation = new SimulatedFlanneld(this);

  constructor(spec: LabNodeSpec, etcd: LabEtcd, folder: string, hasRealFlanneld: boolean) {
    super(spec, folder);
    this.etcd = etcd;
    this.hasRealFlanneld = hasRealFlanneld;
  }

  /**
   * Starts flanneld, which creates its device, its lease and subnet.env, and processes all existing
   * leases.
   */
  async start(mac = this.spec.mac): Promise<void> {
    const { name, subnet } = this.spec;
    await this.stop();
    rmSync(`${this.folder}/${name}.log`, { force: true });
    const program = `${this.folder}/bin/flanneld`;
    const args = [`--subnet-file=${this.folder}/${name}.env`, '--iface=eth0'];
    // flanneld reuses the subnet that it finds in subnet.env.
    if (this.hasRealFlanneld) this.writeSubnetEnv(subnet);
    const log = this.hasRealFlanneld ? openSync(`${this.folder}/${name}.log`, 'a') : 'ignore';
    this.flanneld = spawn(
      'ip',
      ['netns', 'exec', name, program, ...args, `--etcd-endpoints=${LAB_ETCD_URL}`],
      { stdio: ['pipe', log, log] },
    );
    if (this.hasRealFlanneld) {
      this.mac = await waitForStep(`flanneld of ${name} to write its lease`, () =>
        this.publishedMac(),
      );
      await this.settle();
      return;
    }

    const config = JSON.parse((await this.etcd.config()) ?? 'null') as {
      Backend: VxlanBackend;
    } | null;
    // flanneld waits until a network config exists.
    if (config === null) return;

    const leaseValue = JSON.stringify(await this.#simulation.start(config.Backend, mac));
    const leases = await this.etcd.leases();
    if (leases.get(this.leaseKey)?.value !== leaseValue) {
      await this.etcd.put(`subnets/${this.leaseKey}`, leaseValue, 'a-day');
    }
    await this.settle();
  }

  /** Returns the MAC of flannel.1, or null until flanneld has published it in its lease. */
  private async publishedMac(): Promise<string | null> {
    const lease = parseLease((await this.etcd.leases()).get(this.leaseKey)?.value ?? '');
    const { stdout } = await runInNamespace(this.spec.name, 'cat /sys/class/net/flannel.1/address');
    return lease.BackendData?.VtepMAC === stdout.trim() ? stdout.trim() : null;
  }

  /** Returns whether the real flanneld has created a route for every other lease. */
  private async hasRoutesForAllLeases(): Promise<boolean> {
    const otherKeys = [...(await this.etcd.leases()).keys()].filter((key) => key !== this.leaseKey);
    const { stdout } = await runInNamespace(this.spec.name, 'ip route show dev flannel.1');
    return otherKeys.every((key) =>
      stdout.includes(`${key.replace(/&.*/, '').replace('-', '/')} `),
    );
  }

  /** Processes the changes under `subnets/` since the previous call. */
  async settle(): Promise<void> {
    if (this.flanneld === null) return;
    if (this.hasRealFlanneld) {
      await waitForStep(`flanneld of ${this.spec.name} to hear of every lease`, () =>
        this.hasRoutesForAllLeases(),
      );
      return;
    }

    const remoteLeases = [...(await this.etcd.leases())]
      .filter(([key]) => key !== this.leaseKey)
      .map(([key, { revision, value }]) => ({ key, revision, document: parseLease(value) }));
    await this.#simulation.processLeases(new Map(remoteLeases.map((lease) => [lease.key, lease])));
  }
}

function parseLease(value: string): LeaseDocument {
  try {
    return JSON.parse(value) as LeaseDocument;
  } catch {
    return {};
  }
}
