/** The true state of a cluster's machines and pods, whatever Kubernetes or etcd says about them. */
import type { FakeClock } from '../../support/fake-clock.ts';
import type { KeptOnRejoin } from '../histories/history.ts';
import { FIRST_SUBNET_NUMBER } from './addresses.ts';

/** Kubernetes marks a Node as not ready this long after its last heartbeat. */
export const NOT_READY_DELAY_MS = 40_000;

const REBOOT_DURATION_MS = 30_000;

/** What Kubernetes or etcd records about one node. */
export interface NodeRecord {
  readonly name: string;
  readonly uid: string;
  readonly address: string;
  readonly mac: string;
  readonly subnets: readonly string[];
  readonly isReady: boolean;
}

export interface Machine {
  record: NodeRecord;
  /** False after the machine's Node or lease was deleted. */
  isRegistered: boolean;
  isRunning: boolean;
  /** True if the machine has given up this name for a new one. It never runs under this name again. */
  isLeftover?: boolean;
  /** The time at which the machine last started, stopped, or got another address or subnet. */
  changedAt: number;
}

export class Cluster {
  private readonly clock: FakeClock;
  private readonly networkPrefix: string;
  private lastHost: number;
  private readonly isDualStack: boolean;
  readonly machines: Machine[] = [];
  /** Every subnet that was ever allocated. */
  readonly subnets: string[] = [];
  onChange: () => void = () => undefined;
  #serialNumber = 0;
  #nextSubnetNumber = FIRST_SUBNET_NUMBER;

  /**
   * @param networkPrefix the first two octets of the cluster CIDR
   * @param lastHost the last octet of the most recently allocated node address
   */
  constructor(clock: FakeClock, networkPrefix: string, lastHost: number, isDualStack = false) {
    this.clock = clock;
    this.networkPrefix = networkPrefix;
    this.lastHost = lastHost;
    this.isDualStack = isDualStack;
  }

  get records(): NodeRecord[] {
    return this.machines.filter(({ isRegistered }) => isRegistered).map(({ record }) => record);
  }

  get runningMachines(): Machine[] {
    return this.machines.filter(({ isRunning }) => isRunning);
  }

  /** Returns the machine on which the pods of a subnet are running. */
  findHost(subnet: string): Machine | undefined {
    return this.machines.find(
      ({ isRunning, record }) => isRunning && record.subnets.includes(subnet),
    );
  }

  join(
    subnets: readonly string[] = this.#allocateSubnets(),
    address: string = this.#allocateAddress(),
  ): void {
    const record = {
      name: `node-${this.machines.length}`,
      uid: this.#createUid(),
      address,
      mac: this.#createMac(),
      subnets,
      isReady: true,
    };
    const machine = { record, isRegistered: true, isRunning: true, changedAt: 0 };
    this.machines.push(machine);
    this.#update(machine, {});
  }

  leave(machine: Machine): void {
    machine.isRunning = false;
    machine.isRegistered = false;
    this.#update(machine, {});
  }

  unregister(machine: Machine): void {
    machine.isRegistered = false;
    this.onChange();
  }

  /** Starts and registers a machine. A machine whose subnets have moved away gets a new one. */
  bringBack(machine: Machine): void {
    const { record, isRegistered, isRunning } = machine;
    if ((isRegistered && isRunning) || machine.isLeftover) return;
    machine.isRegistered = true;
    machine.isRunning = true;
    this.#update(machine, {
      uid: isRegistered ? record.uid : this.#createUid(),
      mac: isRunning ? record.mac : this.#createMac(),
      subnets: record.subnets.length > 0 ? record.subnets : this.#allocateSubnets(),
      isReady: true,
    });
  }

  crash(machine: Machine): void {
    machine.isRunning = false;
    this.#update(machine, {});
    this.clock.startTimer(NOT_READY_DELAY_MS, () => {
      if (!machine.isRunning) this.#update(machine, { isReady: false });
    });
  }

  reboot(machine: Machine): void {
    this.crash(machine);
    this.clock.startTimer(REBOOT_DURATION_MS, () => this.bringBack(machine));
  }

  /** Stops a machine, and starts it under a new name. Its old Node is not deleted. */
  rejoin(machine: Machine, keeps: KeptOnRejoin, downtimeMs: number): void {
    if (!machine.isRunning || machine.record.subnets.length === 0) return;
    machine.isLeftover = true;
    this.crash(machine);
    this.clock.startTimer(downtimeMs, () => {
      const { subnets, address } = machine.record;
      this.join(
        keeps === 'address' ? this.#allocateSubnets() : subnets,
        keeps === 'subnets' ? this.#allocateAddress() : address,
      );
    });
  }

  /** Stops two machines, and starts each with the address of the other. */
  swapAddresses(first: Machine, second: Machine, downtimeMs: number): void {
    for (const machine of [first, second]) this.crash(machine);
    this.clock.startTimer(downtimeMs, () => {
      if (!first.isRunning && !second.isRunning) {
        const { address } = first.record;
        first.record = { ...first.record, address: second.record.address };
        second.record = { ...second.record, address };
      }
      for (const machine of [first, second]) this.bringBack(machine);
    });
  }

  changeAddress(machine: Machine): void {
    if (machine.isRunning) this.#update(machine, { address: this.#allocateAddress() });
  }

  replace(machine: Machine): void {
    const { subnets } = machine.record;
    if (subnets.length === 0 || machine.isLeftover) return;
    machine.record = { ...machine.record, subnets: [] };
    this.leave(machine);
    this.join(subnets);
  }

  /** Moves a subnet and its pods to another machine, as Calico moves an address block. */
  moveSubnet(subnet: string, target: Machine): void {
    const source = this.machines.find(
      ({ record, isLeftover }) => !isLeftover && record.subnets.includes(subnet),
    );
    if (!source || source === target || !target.isRunning || !target.isRegistered) return;
    this.#update(source, { subnets: source.record.subnets.filter((other) => other !== subnet) });
    this.#update(target, { subnets: [...target.record.subnets, subnet] });
  }

  #update(machine: Machine, fields: Partial<NodeRecord>): void {
    machine.record = { ...machine.record, ...fields };
    machine.changedAt = this.clock.monotonicMs();
    this.onChange();
  }

  #allocateSubnets(): string[] {
    const number = this.#nextSubnetNumber++;
    const ipv6Subnets = this.isDualStack ? [`fd00:244:0:${number}::/64`] : [];
    const subnets = [`${this.networkPrefix}.${number}.0/24`, ...ipv6Subnets];
    this.subnets.push(...subnets);
    return subnets;
  }

  #allocateAddress(): string {
    return `10.1.10.${++this.lastHost}`;
  }

  #createUid(): string {
    return `uid-${++this.#serialNumber}`;
  }

  #createMac(): string {
    return `5a:7d:2e:91:00:${(++this.#serialNumber).toString(16).padStart(2, '0')}`;
  }
}
