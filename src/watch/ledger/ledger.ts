// The ledger is what `watch` remembers about the pod subnets. The other files of this folder record observations in the ledger and
// query it, and have no state of their own. The ledger refers to no session or connection.

import type { Lease } from '../../flannel/lease.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import type { LeaseEvents } from '../../model/state.ts';
import { type FamilyRange, parseRange } from '../../net/overlap.ts';
import type { Site } from '../../site/site.ts';
import type { Clock } from '../../util/clock.ts';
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

interface SubnetRecord {
  readonly range: FamilyRange | null;
  /** The current and former holders, oldest first. */
  holders: readonly SubnetHolder[];
  /** The IP and MAC addresses that the subnet had before events changed or ended its lease. */
  formerAddresses?: ReadonlySet<string>;
  /** True if an event has leased the subnet for the first time. */
  isNewFromEvent?: boolean;
  /** The monotonic time at which a full list, rather than an event, showed the subnet's Node as new or changed. */
  listedAt?: number;
  /** The subnet's history on each BIG-IP, by the BIG-IP's name. */
  readonly routing: Map<string, SubnetRouting>;
}

interface SubnetRouting {
  /** The subnet existed at startup and has had no route since. This outlasts the lease, because a Calico block may be missing only briefly. */
  isUnroutedSinceStart?: boolean;
  /** The site has had a route with exactly this destination since startup. */
  wasRouted?: boolean;
  /** The subnet had a node in the previous round of the BIG-IP's reconciler. */
  wasPlanned?: boolean;
  /** The monotonic time of the round in which the subnet appeared. */
  joinedAt?: number;
}

/** What has been recorded for a BIG-IP as a whole. */
interface BigipRecord {
  lastDevice?: DeviceState | null;
  /** The destinations of the site's routes at the first read, with their route domain. */
  routedAtStart?: ReadonlySet<string>;
  /** Counts the subnets with `isUnroutedSinceStart`. Absent until the leases are read. */
  unroutedCount?: number;
  /** True if the leases were known in the previous whole plan. */
  hasPlannedLeases?: boolean;
  /** The session's `lastRelistAt` in the previous round. Absent if that round ignored the subnets. */
  plannedRelistAt?: number;
}

export class Ledger {
  /** The records by pod subnet or route destination, in CIDR notation without a route domain. */
  readonly subnets = new Map<string, SubnetRecord>();
  readonly #bigips = new Map<string, BigipRecord>();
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
  /** A snapshot of what the records say about events, for the planner. */
  events: LeaseEvents = { formerAddresses: new Map(), newSubnets: new Set() };
  /** The current holders, by Node name or etcd key. A Node that joins gets its entry together with its first subnet. */
  readonly holdersByLease = new Map<string, readonly SubnetHolder[]>();
  readonly holdersByMac = new Map<string, readonly SubnetHolder[]>();
  readonly nodeTracker = new ListTracker<KubeNode>(({ name }) => name);
  readonly leaseTracker = new ListTracker<Lease>(({ object }) => object);

  constructor(
    readonly site: Site,
    readonly clock: Clock,
  ) {}

  getSubnet(subnet: string): SubnetRecord {
    const createRecord = () => ({ range: parseRange(subnet), holders: [], routing: new Map() });
    return getOrCreate(this.subnets, subnet, createRecord);
  }

  getRouting(subnet: string, bigipName: string): SubnetRouting {
    return getOrCreate(this.getSubnet(subnet).routing, bigipName, () => ({}));
  }

  getBigip(name: string): BigipRecord {
    return getOrCreate(this.#bigips, name, () => ({}));
  }

  /** Lists the current and former holders of a pod subnet or a VTEP MAC, oldest first. */
  listHolders(subnetOrMac: string): readonly SubnetHolder[] {
    return this.subnets.get(subnetOrMac)?.holders ?? this.holdersByMac.get(subnetOrMac) ?? [];
  }

  /** Lists the current holders of a pod subnet or a VTEP MAC. There are several only in a conflict, or for cloned machines. */
  listCurrentHolders(subnetOrMac: string): SubnetHolder[] {
    return this.listHolders(subnetOrMac).filter(({ endedAt }) => endedAt === null);
  }
}

function getOrCreate<T>(records: Map<string, T>, key: string, create: () => T): T {
  const record = records.get(key) ?? create();
  records.set(key, record);
  return record;
}
