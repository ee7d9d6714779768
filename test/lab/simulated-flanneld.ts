/**
 * Simulates flanneld's vxlan backend (see docs/guides/flannel-etcd.md). The simulation creates the VXLAN
 * devices, and turns lease events into routes, ARP entries and FDB entries. It does not know where
 * leases are stored: the node publishes its own lease, and passes in all others.
 */
import type { LabMachine } from './machine.ts';
import { runInNamespace, runInNamespaceOrThrow } from './shell.ts';

interface BackendData {
  readonly VNI?: number;
  readonly VtepMAC?: string;
}

/** The attributes of a lease, as flanneld stores them in etcd. */
export interface LeaseDocument {
  readonly PublicIP?: string | undefined;
  readonly PublicIPv6?: string;
  readonly BackendType?: string | undefined;
  readonly BackendData?: BackendData;
  readonly BackendV6Data?: BackendData;
}

/** The lease of another node or of a BIG-IP. */
export interface RemoteLease {
  /** The subnets in the format of an etcd key, such as `10.244.10.0-24`. */
  readonly key: string;
  /** flanneld receives an event whenever this value changes. */
  readonly revision: string;
  readonly document: LeaseDocument;
}

/** The `Backend` section of a network config. */
export interface VxlanBackend {
  readonly VNI?: number;
  readonly Port?: number;
}

/** One end of a tunnel, in one address family. */
interface Vtep {
  readonly device: string;
  /** The first address of the pod subnet. */
  readonly address: string;
  readonly publicIP: string;
  readonly mac: string;
}

/** The VTEP of a remote lease, with the pod subnet behind it. */
interface RemoteVtep extends Vtep {
  readonly subnet: string;
}

const VALID_LEASE_KEY = /^[\d.]+-\d+(&[\da-f:]+-\d+)?$/;

const KERNEL_VXLAN_PORT = 8472;

/** The MAC of a device that flanneld recreates while it is running. */
const RECREATED_DEVICE_MAC = 'de:ad:00:00:00:28';

export class SimulatedFlanneld {
  readonly machine: LabMachine;
  #vni = 1;
  /** The config's `Port`, or 0 if it has none. */
  #port = 0;
  #seenLeases: ReadonlyMap<string, RemoteLease> = new Map();
  /** The leases for which entries were created. A lease is missing if its event was lost. */
  readonly #handledLeases = new Map<string, RemoteLease>();

  constructor(machine: LabMachine) {
    this.machine = machine;
  }

  private get device(): string {
    return `flannel.${this.#vni}`;
  }

  private get ipv6Device(): string {
    return `flannel-v6.${this.#vni}`;
  }

  /**
   * Creates the VXLAN devices and subnet.env, and returns the lease that the node has to publish.
   *
   * @param mac the MAC for the IPv4 device, unless that device exists already
   */
  async start({ VNI = 1, Port = 0 }: VxlanBackend, mac: string): Promise<LeaseDocument> {
    const { machine } = this;
    const { ipv6NodeNumber, spec } = machine;
    this.#vni = VNI;
    this.#port = Port;
    this.#seenLeases = new Map();
    machine.receivedEvents = 'everything';
    machine.writeSubnetEnv(spec.subnet);

    machine.mac = await this.ensureIpv4Device(mac);
    const BackendData = { VNI, VtepMAC: machine.mac };
    const ipv4Lease = { PublicIP: spec.publicIP, BackendType: 'vxlan', BackendData };
    if (ipv6NodeNumber === null) return ipv4Lease;

    const PublicIPv6 = `fd00:10:1::${ipv6NodeNumber}`;
    const ipv6Mac = await this.ensureDevice({
      device: this.ipv6Device,
      address: `fd00:10:244:${ipv6NodeNumber}::`,
      publicIP: PublicIPv6,
      mac: `66${mac.slice(2)}`,
    });
    return { ...ipv4Lease, PublicIPv6, BackendV6Data: { VNI, VtepMAC: ipv6Mac } };
  }

  /**
   * Processes the changes since the previous call.
   *
   * @param leases all remote leases, indexed by the identity of the object that stores them
   */
  async processLeases(leases: ReadonlyMap<string, RemoteLease>): Promise<void> {
    const { machine } = this;
    if (machine.receivedEvents === 'nothing') return;
    if (machine.release >= 'v0.28') await this.recreateDeviceIfMissing();

    const changedLeases = [...leases].filter(
      ([id, { revision }]) => this.#seenLeases.get(id)?.revision !== revision,
    );
    const deletedLeases = [...this.#seenLeases].filter(([id]) => !leases.has(id));
    this.#seenLeases = leases;

    if (machine.receivedEvents === 'not-the-next' && changedLeases.length > 0) {
      machine.receivedEvents = 'everything';
      changedLeases.shift();
    }
    for (const [id, lease] of changedLeases) this.#handledLeases.set(id, lease);

    // The order matters if two leases share a MAC. It is the order in which flannel-bigip writes.
    const commands = [
      ...deletedLeases.flatMap(([id, lease]) =>
        this.buildCommands(this.#handledLeases.get(id) ?? lease, buildRemoveCommands),
      ),
      ...changedLeases.flatMap(([, lease]) => this.buildCommands(lease, buildAddCommands)),
    ];
    if (commands.length > 0) await runInNamespace(machine.spec.name, commands.join('\n'));
  }

  private ensureIpv4Device(mac: string): Promise<string> {
    const { subnet, publicIP } = this.machine.spec;
    return this.ensureDevice({ device: this.device, address: subnet, publicIP, mac });
  }

  /**
   * Creates a VXLAN device and returns its MAC. An existing device is reused if its VXLAN settings
   * match. Its port is compared only if the config has one. A replaced device gets a random MAC.
   */
  private async ensureDevice({ device, address, publicIP, mac }: Vtep): Promise<string> {
    const vxlanSettings = `vxlan id ${this.#vni} local ${publicIP} dev eth0`;
    const portPattern = this.#port === 0 ? '' : `.*dstport ${this.#port} `;
    const mtu = device === this.ipv6Device ? 1430 : 1450;
    const actualMac = await runInNamespaceOrThrow(
      this.machine.spec.name,
      `ip -d link show ${device} 2>/dev/null | grep -q '${vxlanSettings} ${portPattern}' || {
         if ip link del ${device} 2>/dev/null; then mac_option=; else mac_option='address ${mac}'; fi
         ip link add ${device} $mac_option type ${vxlanSettings} dstport ${this.#port || KERNEL_VXLAN_PORT} nolearning; }
       ip link set ${device} up mtu ${mtu}; ip addr replace ${address} dev ${device}
       sysctl -qw net.ipv4.conf.${device.replace('.', '/')}.rp_filter=0
       cat /sys/class/net/${device}/address`,
    );
    return actualMac.trim();
  }

  private async recreateDeviceIfMissing(): Promise<void> {
    const { code } = await runInNamespace(this.machine.spec.name, `ip link show ${this.device}`);
    if (code !== 0) await this.ensureIpv4Device(RECREATED_DEVICE_MAC);
  }

  /** Returns the commands that flanneld runs when a lease is added or removed. */
  private buildCommands(
    lease: RemoteLease,
    buildVtepCommands: (vtep: RemoteVtep) => string[],
  ): string[] {
    if (VALID_LEASE_KEY.test(lease.key)) return this.listVteps(lease).flatMap(buildVtepCommands);

    // Since v0.21.3, an event for an unparsable key makes flanneld delete all its routes.
    const flushRoutes = `ip route flush dev ${this.device} via 10.244.0.0/16`;
    return this.machine.release >= 'v0.21.3' ? [flushRoutes] : [];
  }

  /** Returns a VTEP for each address family in which the lease is complete. */
  private listVteps({ key, document }: RemoteLease): RemoteVtep[] {
    if (document.BackendType !== 'vxlan') return [];
    const [ipv4Key, ipv6Key] = key.split('&');
    const families = [
      [ipv4Key, this.device, document.PublicIP, document.BackendData?.VtepMAC],
      [ipv6Key, this.ipv6Device, document.PublicIPv6, document.BackendV6Data?.VtepMAC],
    ] as const;
    return families.flatMap(([subnetKey, device, publicIP, mac]) => {
      if (!subnetKey || !publicIP || !mac) return [];
      const [address = '', prefixLength] = subnetKey.split('-');
      return [{ device, address, publicIP, mac, subnet: `${address}/${prefixLength}` }];
    });
  }
}

function buildAddCommands({ device, address, subnet, publicIP, mac }: RemoteVtep): string[] {
  return [
    `ip route replace ${subnet} via ${address} dev ${device} onlink`,
    `ip neigh replace ${address} dev ${device} lladdr ${mac} nud permanent`,
    `bridge fdb replace ${mac} dev ${device} dst ${publicIP} self permanent`,
  ];
}

function buildRemoveCommands({ device, address, subnet, publicIP, mac }: RemoteVtep): string[] {
  return [
    `ip route del ${subnet} dev ${device}`,
    `ip neigh del ${address} dev ${device}`,
    `bridge fdb del ${mac} dev ${device} dst ${publicIP} self`,
  ];
}
