// Without the EndpointSlices and Services, pods that are not ready and retired pools look like outages, and an emptied pool looks harmless.
// A failure of the API server must not change the alerts in that way, so the last successful read stands in for a failed one. That read is
// outdated as soon as CIS changes the members of a pool.

import { isDeepStrictEqual } from 'node:util';
import type { PoolListing } from '../../model/bigip/device-state.ts';
import { formatMemberKey } from '../../traffic/member-state.ts';
import type { Pool } from '../../traffic/pools.ts';
import type { SliceState } from './slice-reader.ts';

/** Remembers the last successful read of the EndpointSlices, with the members that one BIG-IP's pools had at that time. */
export class LastSlices {
  #read: { readonly listing: PoolListing; readonly slices: SliceState } | null = null;

  remember(listing: PoolListing, slices: SliceState): void {
    if (typeof slices.serviceSlices === 'object') this.#read = { listing, slices };
  }

  /** Returns null if there was no successful read, or if the members of this cluster's pools have changed since. */
  findIfStillValid(listing: PoolListing, ownPools: readonly Pool[]): SliceState | null {
    if (this.#read === null) return null;

    const paths = new Set(ownPools.map(({ path }) => path));
    const collectMembers = ({ members }: PoolListing) =>
      new Set(members.filter(({ pool }) => paths.has(pool)).map(formatMemberKey));
    if (!isDeepStrictEqual(collectMembers(listing), collectMembers(this.#read.listing)))
      this.#read = null;
    return this.#read?.slices ?? null;
  }
}
