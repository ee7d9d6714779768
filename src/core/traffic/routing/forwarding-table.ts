import { type Address, type Subnet, subnetRange } from '../../../util/net/address.ts';
import { PrefixTable } from '../../../util/net/prefix-table.ts';
import {
  isDefaultRoute,
  parseRouteDestination,
  parseRouteDomain,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { Named, SelfIp, StaticRoute } from '../../model/bigip/objects.ts';

/** An entry in a BIG-IP's forwarding table: a static route, or the connected network of a self IP. */
export type ForwardingEntry =
  | { readonly kind: 'route'; readonly object: Named<StaticRoute> }
  | { readonly kind: 'self-ip'; readonly object: Named<SelfIp> };

/** Returns the VLAN or tunnel on which an entry's addresses are directly connected, or undefined if they are not. */
export function getInterfacePath(entry: ForwardingEntry): string | undefined {
  if (entry.kind === 'self-ip') return entry.object.vlan;
  return entry.object.gateway === null ? entry.object.interface : undefined;
}

/** Returns whether an entry is the default route, which says nothing about where an address really is. */
export function isDefaultEntry(entry: ForwardingEntry): boolean {
  return entry.kind === 'route' && isDefaultRoute(entry.object.network);
}

/** The routes and connected networks of one route domain, indexed for longest prefix matching. */
export class ForwardingTable {
  readonly #entryByNetwork = new PrefixTable<ForwardingEntry>();
  /** The sorted addresses at which a route or connected network starts or ends. All addresses between two of them are forwarded alike. */
  readonly #boundaries: readonly Address[];

  constructor({ routes, selfIps }: Pick<DeviceState, 'routes' | 'selfIps'>, routeDomain: number) {
    const boundaries: Address[] = [];
    const addEntry = (network: string, entry: ForwardingEntry) => {
      const subnet = parseRouteDestination(network);
      if (subnet === null || parseRouteDomain(network) !== routeDomain) return;
      this.#entryByNetwork.set(subnet, entry);
      const { first, last } = subnetRange(subnet);
      boundaries.push(
        { family: subnet.family, value: first },
        { family: subnet.family, value: last + 1n },
      );
    };
    for (const object of routes) addEntry(object.network, { kind: 'route', object });
    for (const object of selfIps) addEntry(object.address, { kind: 'self-ip', object });

    this.#boundaries = boundaries.toSorted((a, b) => (a.value < b.value ? -1 : 1));
  }

  /** Returns the route or connected network with the longest prefix that contains the address. */
  lookup(address: Address): ForwardingEntry | undefined {
    return this.#entryByNetwork.findLongestMatch(address);
  }

  /**
   * Returns the self IP or interface route through which a gateway is directly connected. A BIG-IP does not reach one gateway through
   * another (error 01070330).
   */
  findLink(gateway: Address): ForwardingEntry | undefined {
    return this.#entryByNetwork.findLongestMatch(
      gateway,
      (entry) => getInterfacePath(entry) !== undefined,
    );
  }

  /** Returns one address from each part of a subnet that may match a different route or connected network. */
  sampleAddresses(subnet: Subnet): readonly Address[] {
    const { family } = subnet;
    const { first, last } = subnetRange(subnet);
    const samples: Address[] = [{ family, value: first }];
    for (let index = this.findBoundaryIndex(first); ; index++) {
      const boundary = this.#boundaries[index];
      if (boundary === undefined || boundary.value > last) return samples;
      if (boundary.family === family && samples.at(-1)?.value !== boundary.value)
        samples.push(boundary);
    }
  }

  /** Finds the first boundary at or after an address, by binary search. */
  private findBoundaryIndex(address: bigint): number {
    let low = 0;
    let high = this.#boundaries.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#boundaries[middle]?.value ?? 0n) < address) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns whether an address matches no static route other than the default route, so that a route from BGP or OSPF would win. */
export function wouldLearnedRouteTakePrecedence(entry: ForwardingEntry | undefined): boolean {
  return entry === undefined || isDefaultEntry(entry);
}
