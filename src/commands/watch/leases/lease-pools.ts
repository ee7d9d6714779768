// `watch` plans without pools. But only the pools show whether an IP that a BIG-IP lacks works through NAT, so they are read for as long
// as `watch` would replace such an IP.

import type { PoolListing } from '../../../core/model/bigip/device-state.ts';
import {
  createFailedReading,
  createReading,
  type RequestedReading,
} from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import { addPools } from '../pools/pool-cache.ts';
import { getPoolReadPeriodMs, type ReadTimes } from '../pools/pool-reader.ts';
import { FULL_READ_INTERVAL_MS } from '../timing.ts';
import type { LeaseEvidence } from './unconfirmed-address.ts';

/** The pools as read after `watch` found this IP in the lease. `pools` is null until the first such read has ended. */
interface Inquiry {
  readonly leaseIP: string;
  pools: RequestedReading<PoolListing> | null;
}

/** Reads the pools of one BIG-IP in the background, while its lease has an IP that may be translated. */
export class LeasePools {
  readonly poller: BigipPoller;
  #inquiry: Inquiry | null = null;

  constructor(poller: BigipPoller) {
    this.poller = poller;
  }

  /** True if the repair of the lease must wait for the pools. */
  get isPending(): boolean {
    return this.#inquiry?.pools === null;
  }

  /** Returns the observed state with the pools that a decision about the lease needs. Call it before each such decision. */
  addTo(bigip: TunnelBigIp, { site, observed, matchedEntries }: LeaseEvidence): ObservedState {
    const leaseIP = matchedEntries.findUnmatchedForeignIP(bigip, site, observed);
    if (leaseIP === null) {
      if (this.#inquiry !== null) this.poller.pools.schedule('lease-address', null);
      this.#inquiry = null;
      return observed;
    }

    if (this.#inquiry?.leaseIP !== leaseIP) this.#inquiry = { leaseIP, pools: null };
    const { pools } = this.#inquiry;
    this.scheduleRead(this.#inquiry);
    return pools === null ? observed : addPools(observed, [[bigip.name, pools]]);
  }

  private scheduleRead(inquiry: Inquiry): void {
    const { poller } = this;
    const getDueAt = (previous: ReadTimes) =>
      inquiry.pools === null
        ? previous.endedAt
        : previous.startedAt + getPoolReadPeriodMs(FULL_READ_INTERVAL_MS, previous);
    const read = async () => {
      const attempt = poller.pools.readAll();
      if (inquiry.pools === null) poller.warnIfRepairIsLate(attempt);
      const result = await attempt;
      inquiry.pools =
        result.state === 'read'
          ? createReading(result.value)
          : createFailedReading('the request for the pools has failed');
    };
    poller.pools.schedule('lease-address', { getDueAt, read });
  }
}
