// The ledger is what `watch` remembers about the pod subnets. The other files of this folder record observations in the ledger and
// query it, and have no state of their own. The ledger refers to no session or connection.

import type { Lease } from '../../../core/flannel/lease.ts';
import type { DeviceState, PoolListing } from '../../../core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { Risk } from '../../../core/model/risk.ts';
import type { LeaseEvents } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import type { Clock } from '../../../util/clock.ts';
import type { FamilyRange } from '../../../util/net/overlap.ts';
import { ListTracker } from '../changes/list-tracker.ts';

/**
 * A node during the time in which it had one pod subnet and the same addresses. Times are versions of the observed state, and 0 stands
 * for the first read.
 */
export interface SubnetHolder {
  readonly lease: Lease;
  readonly subnet: string;
  readonly ips: readonly string[];
  readonly mac: string | null;
  readonly since: number;
  /** Null while the node still has the subnet and the addresses. */
  endedAt: number | null;
  /** How and when the node got the subnet. Null if the node already had the subnet at the first read. */
  readonly arrival: { readonly kind: 'new-node' | 'new-subnet'; readonly at: number } | null;
  /** The VTEP MAC that the node had before `mac`. Null if it has had no other. */
  readonly formerMac: string | null;
}

/** The history of the pod subnets on one BIG-IP. */
interface BigipRecord {
  /** The pool members that were down at the last read of all pools, by member key. Times are monotonic. */
  downMembers?: { readonly readAt: number; readonly downSince: ReadonlyMap<string, number> };
  lastDevice?: DeviceState | null;
  /** The destinations of the site's routes at the first read, with their route domain. */
  routedAtStart?: ReadonlySet<string>;
  /** The destinations of all routes that the site has had since startup. */
  readonly routedEarlier: Map<string, FamilyRange | null>;
  /**
   * The subnets that existed at startup and have had no route since. Absent until the leases are read. An entry outlasts its lease,
   * because a Calico block may be missing only briefly.
   */
  unroutedSinceStart?: Set<string>;
  /** The subnets that had a node in the previous round of the BIG-IP's reconciler. Null if the leases were unknown. */
  plannedSubnets: Set<string> | null;
  /** The session's `lastRelistAt` in the previous round. Absent if that round ignored the subnets. */
  plannedRelistAt?: number;
  /** The monotonic time of the round in which each subnet appeared. */
  readonly joinedAt: Map<string, number>;
  /** The result of the last successful read of all pools, however old it is. */
  lastPools?: PoolListing;
  /** True once the subnets that existed at startup have waited for the pools in vain. */
  hasStartupWaitExpired?: boolean;
}

/** Subnets are in CIDR notation without a route domain, unless a field says otherwise. */
export class Ledger {
  readonly #bigips = new Map<string, BigipRecord>();
  /** By subnet, the monotonic time at which a full list, rather than an event, showed the subnet's Node as new or changed. */
  readonly listedAt = new Map<string, number>();
  /** The risks to live traffic that reads have shown, by BIG-IP and risk. Each names its subnets. */
  readonly shownRisks = new Map<string, Risk>();
  /** The IP and MAC addresses that each Node had before events changed them. They follow the Node, which may get its subnet later. */
  readonly formerAddressesByNode = new Map<string, ReadonlySet<string>>();
  /** Identifies the differences between leases and Node annotations that a full list has revealed. */
  listedVtepKeys: ReadonlySet<string> = new Set();
  /** True if the Nodes or changed leases have been listed since `listedVtepKeys` was updated. */
  hasNewList = false;

  /** Counts the updates of the observed state, so that events can be put in order. */
  version = 0;
  /** What events have shown about each subnet. Observed states share this value, so it is replaced rather than modified. */
  events: LeaseEvents = { formerAddresses: new Map(), newSubnets: new Set() };
  /** The current holders, by Node name or etcd key. A Node that joins gets its entry together with its first subnet. */
  readonly holdersByLease = new Map<string, readonly SubnetHolder[]>();
  /** The current and former holders, oldest first. */
  readonly holdersBySubnetOrMac = new Map<string, readonly SubnetHolder[]>();
  readonly nodeTracker = new ListTracker<KubeNode>(({ name }) => name);
  readonly leaseTracker = new ListTracker<Lease>(({ object }) => object);

  constructor(
    readonly site: Site,
    readonly clock: Clock,
  ) {}

  getBigip(name: string): BigipRecord {
    const record = this.#bigips.get(name) ?? {
      routedEarlier: new Map(),
      plannedSubnets: null,
      joinedAt: new Map(),
    };
    this.#bigips.set(name, record);
    return record;
  }

  /** Lists the current and former holders of a pod subnet or a VTEP MAC, oldest first. */
  listHolders(subnetOrMac: string): readonly SubnetHolder[] {
    return this.holdersBySubnetOrMac.get(subnetOrMac) ?? [];
  }

  /** Lists the current holders of a pod subnet or a VTEP MAC. There are several only in a conflict, or for cloned machines. */
  listCurrentHolders(subnetOrMac: string): SubnetHolder[] {
    return this.listHolders(subnetOrMac).filter(({ endedAt }) => endedAt === null);
  }
}
