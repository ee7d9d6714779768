/**
 * A node's route, neighbour and FDB tables, as a running flanneld maintains them. This is the test's oracle, so it uses nothing from src/.
 *
 * For each address family of a written lease, flanneld sets three entries: a route to the subnet via its first address, that address's
 * MAC, and that MAC's public IP. For a deleted lease, it removes them, even if another lease needs one of them too.
 */
import { IPv4, IPv6 } from 'ip-num';
import type { LeaseEvent } from './lease-events.ts';

/** One address family of a lease. Each family has its own VXLAN device, and therefore its own tables. */
interface Vtep {
  readonly device: string;
  readonly subnet: string;
  readonly firstAddress: bigint;
  readonly size: bigint;
  readonly mac: string;
  readonly publicIP: string;
}

type Destination = Pick<Vtep, 'mac' | 'publicIP'>;

export interface KnownLease {
  readonly name: string;
  readonly expires: boolean;
  readonly vteps: readonly Vtep[];
}

const isIPv6 = (address: string) => address.includes(':');
const parseAddress = (address: string) =>
  (isIPv6(address) ? new IPv6(address) : new IPv4(address)).getValue();
const normalizeAddress = (address: string) =>
  isIPv6(address) ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;

function parseVteps(name: string, value: string): Vtep[] {
  const { PublicIP, PublicIPv6, BackendData, BackendV6Data } = JSON.parse(value);
  return name.split('&').map((subnetKey) => {
    const [address = '', prefixLength] = subnetKey.split('-');
    const family = isIPv6(address)
      ? { device: 'flannel-v6.1', bits: 128, publicIP: PublicIPv6, data: BackendV6Data }
      : { device: 'flannel.1', bits: 32, publicIP: PublicIP, data: BackendData };
    return {
      device: family.device,
      subnet: `${normalizeAddress(address)}/${prefixLength}`,
      firstAddress: parseAddress(address),
      size: 2n ** BigInt(family.bits - Number(prefixLength)),
      mac: family.data.VtepMAC.toLowerCase().replaceAll('-', ':'),
      publicIP: normalizeAddress(family.publicIP),
    };
  });
}

export class NodeTables {
  readonly #leases = new Map<string, KnownLease>();
  readonly #routes = new Map<string, Pick<Vtep, 'device' | 'firstAddress' | 'size'>>();
  readonly #neighbours = new Map<string, string>();
  readonly #fdb = new Map<string, string>();

  constructor(events: readonly LeaseEvent[]) {
    for (const { name, value, expires } of events) {
      if (value === null) this.#removeLease(name);
      else this.#addLease({ name, expires, vteps: parseVteps(name, value) });
    }
  }

  listLeasesWithoutTtl(): KnownLease[] {
    return [...this.#leases.values()].filter(({ expires }) => !expires);
  }

  listEntries(): string[] {
    return [
      ...this.#routes.keys(),
      ...[...this.#neighbours, ...this.#fdb].map((entry) => entry.join(' ')),
    ];
  }

  /** Returns whether packets to both ends of the VTEP's subnet are sent to its public IP, with its MAC. */
  reaches({ device, firstAddress, size, mac, publicIP }: Vtep): boolean {
    return [firstAddress + 1n, firstAddress + size - 2n].every((address) =>
      this.#sendsTo(device, address, { mac, publicIP }),
    );
  }

  /** Returns whether packets to an IPv4 address are sent to this public IP, with this MAC. */
  delivers(address: string, destination: Destination): boolean {
    return this.#sendsTo('flannel.1', parseAddress(address), destination);
  }

  #sendsTo(device: string, address: bigint, { mac, publicIP }: Destination): boolean {
    const nextHop = this.#findNextHop(device, address);
    return (
      this.#neighbours.get(`${device} ${nextHop}`) === mac &&
      this.#fdb.get(`${device} ${mac}`) === publicIP
    );
  }

  #findNextHop(device: string, address: bigint): bigint | undefined {
    const [mostSpecificRoute] = [...this.#routes.values()]
      .filter((route) => route.device === device)
      .filter(({ firstAddress, size }) => address >= firstAddress && address < firstAddress + size)
      .sort((a, b) => Number(a.size - b.size));
    return mostSpecificRoute?.firstAddress;
  }

  #addLease(lease: KnownLease): void {
    this.#leases.set(lease.name, lease);
    for (const { device, subnet, firstAddress, size, mac, publicIP } of lease.vteps) {
      this.#routes.set(subnet, { device, firstAddress, size });
      this.#neighbours.set(`${device} ${firstAddress}`, mac);
      this.#fdb.set(`${device} ${mac}`, publicIP);
    }
  }

  #removeLease(name: string): void {
    for (const { device, subnet, firstAddress, mac, publicIP } of this.#leases.get(name)?.vteps ??
      []) {
      this.#routes.delete(subnet);
      this.#neighbours.delete(`${device} ${firstAddress}`);
      // Linux deletes an FDB entry only if it has the destination that the request names.
      if (this.#fdb.get(`${device} ${mac}`) === publicIP) this.#fdb.delete(`${device} ${mac}`);
    }
    this.#leases.delete(name);
  }
}
