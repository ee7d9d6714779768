import { isDeepStrictEqual } from 'node:util';
import { getLeaseVtepMac, type Lease } from '../../flannel/lease.ts';
import type { LeaseEvents } from '../../model/state.ts';
import { formatSubnet } from '../../net/address.ts';
import { listLeaseNodeIps } from '../../traffic/connected-networks.ts';

/** An autoscaling cluster reuses its subnets without end, so only this many former addresses are remembered for each. */
const MAX_FORMER_ADDRESSES = 64;

/**
 * Remembers how the leases have changed while `watch` was connected to etcd or Kubernetes. A full list may come from a restored
 * snapshot or from another cluster. An event cannot, because it continues the state that the same source served before.
 */
export class LeaseHistory {
  events: LeaseEvents = { formerAddresses: new Map(), newSubnets: new Set() };
  /** Counts the full lists that differed from the known leases. */
  listCount = 0;

  /** Records an event. It is enough to pass the leases that the event concerns, as they were before and after it. */
  recordEvent(oldLeases: readonly Lease[], newLeases: readonly Lease[]): void {
    const oldHolders = indexAddressesBySubnet(oldLeases);
    const newHolders = indexAddressesBySubnet(newLeases);
    if (isDeepStrictEqual(oldHolders, newHolders)) return;

    const formerAddresses = new Map(this.events.formerAddresses);
    for (const [subnet, addresses] of oldHolders) {
      if (isDeepStrictEqual(addresses, newHolders.get(subnet))) continue;
      const earlier = [...(formerAddresses.get(subnet) ?? [])].filter(
        (address) => !addresses.has(address),
      );
      formerAddresses.set(subnet, new Set([...earlier, ...addresses].slice(-MAX_FORMER_ADDRESSES)));
    }

    const addedSubnets = [...newHolders.keys()].filter(
      (subnet) => !oldHolders.has(subnet) && !formerAddresses.has(subnet),
    );
    const newSubnets = new Set([...this.events.newSubnets, ...addedSubnets]);
    this.events = { formerAddresses, newSubnets };
  }

  /** Records a full list of the leases. If the list differs from the known leases, only unchanged leases keep their history. */
  recordList(knownLeases: readonly Lease[], listedLeases: readonly Lease[]): void {
    const knownHolders = indexAddressesBySubnet(knownLeases);
    const listedHolders = indexAddressesBySubnet(listedLeases);
    if (isDeepStrictEqual(knownHolders, listedHolders)) return;
    this.listCount++;

    const isUnchanged = (subnet: string) =>
      listedHolders.has(subnet) &&
      isDeepStrictEqual(knownHolders.get(subnet), listedHolders.get(subnet));
    const retained = [...this.events.formerAddresses].filter(([subnet]) => isUnchanged(subnet));
    this.events = { formerAddresses: new Map(retained), newSubnets: new Set() };
  }
}

/** Maps each leased subnet to the IP and MAC addresses of the node that holds it. */
export function indexAddressesBySubnet(
  leases: readonly Lease[],
): ReadonlyMap<string, ReadonlySet<string>> {
  const addressesBySubnet = new Map<string, ReadonlySet<string>>();
  for (const lease of leases) {
    const mac = getLeaseVtepMac(lease);
    const addresses = [...listLeaseNodeIps(lease), ...(mac === null ? [] : [mac])];
    for (const subnet of lease.subnets.map(formatSubnet)) {
      const otherAddresses = addressesBySubnet.get(subnet) ?? [];
      addressesBySubnet.set(subnet, new Set([...otherAddresses, ...addresses]));
    }
  }
  return addressesBySubnet;
}
