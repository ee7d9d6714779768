import type { LeaseEvents } from '../../model/state.ts';
import { formatSubnet } from '../../net/address.ts';
import type { VtepChange } from '../../plan/nodes/vtep-changes.ts';

/**
 * Tells which differences between leases and Node annotations were found in a full list, at startup or after a reconnect. Only those
 * may come from a restored etcd. A difference that an event causes or alters is not among them.
 */
export class ListedVtepChanges {
  #listCount = 0;
  #keys: ReadonlySet<string> = new Set();

  /** Returns false if `select` would return nothing for any differences, because nothing was listed since they were last resolved. */
  maySelect(listCount: number): boolean {
    return listCount !== this.#listCount || this.#keys.size > 0;
  }

  /**
   * @param changes all current differences
   * @param listCount how often the leases and the Nodes have been listed so far
   * @returns the differences that a list revealed, and whether any of them is new since the previous call
   */
  select(changes: readonly VtepChange[], listCount: number, events: LeaseEvents | undefined) {
    const isNewList = listCount !== this.#listCount;
    const isKnown = (change: VtepChange) => this.#keys.has(formatChangeKey(change));
    const listed = changes.filter(
      (change) => (isNewList || isKnown(change)) && !isLeaseFromEvent(change, events),
    );
    const hasNewChange = !listed.every(isKnown);

    this.#listCount = listCount;
    this.#keys = new Set(listed.map(formatChangeKey));
    return { listed, hasNewChange };
  }
}

/** A list can follow an event before the event's annotation is written. `LeaseHistory` forgets the leases that a list changes. */
function isLeaseFromEvent({ subnets }: VtepChange, events: LeaseEvents | undefined): boolean {
  return subnets
    .map(formatSubnet)
    .some((subnet) => events?.formerAddresses.has(subnet) || events?.newSubnets.has(subnet));
}

function formatChangeKey({ nodeName, annotated, leased }: VtepChange): string {
  return [nodeName, annotated.mac, annotated.publicIP, leased.mac, leased.publicIP].join(' ');
}
