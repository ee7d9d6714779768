// What a BIG-IP's configuration does with the packets for a pod subnet. The planner compares these results before and after a plan, to
// find the nodes that the plan would make unreachable.

import { formatSubnet, type Subnet } from '../../../util/net/address.ts';
import type { Lease } from '../../flannel/lease.ts';
import type { Named, StaticRoute } from '../../model/bigip/objects.ts';
import { type BigIp, hasAddressFamily } from '../../site/site.ts';

/** The result of tracing packets from a BIG-IP to one pod subnet of a node. */
export interface Reachability extends IndirectPath {
  readonly lease: Lease;
  readonly subnet: Subnet;
  /**
   * How much of the subnet is reachable. `listed` means that the BIG-IP has an ARP entry from CIS for each pod that it knows of,
   * but no route to the whole subnet. `some` means that certain pods or parts of the subnet are unreachable.
   */
  readonly reaches: 'all' | 'listed' | 'some' | 'none';
  /** The paths of the BIG-IP objects that the packets use, including any object that misdirects them. */
  readonly viaObjects: readonly string[];
  /** The first object that is missing or wrong. Null if the subnet is reachable. */
  readonly missing: MissingObject | null;
  /** The number of pods that have a correct ARP entry. Absent if the subnet is reached through a route, which needs no ARP entry per pod. */
  readonly podsWithArpEntry?: number;
  /** True if the packets enter the site's VXLAN tunnel. */
  readonly usesTunnel?: true;
}

/** A path whose end the configuration does not show. It is known to work because pool members behind it are up. */
export interface IndirectPath {
  /** A route to a larger network that carries the subnet's traffic. */
  readonly widerRoute?: Named<StaticRoute>;
  /** The routing protocols that carry the subnet's traffic. */
  readonly routingProtocols?: readonly string[];
}

/** The reason why packets do not arrive. `target` is the kind of object that is missing or wrong. */
export type MissingObject =
  | { readonly target: 'route'; readonly reason: 'no-route' }
  | {
      readonly target: 'route';
      /** With `via-other-node`, the next hop is another node of the cluster, which may forward the packets. */
      readonly reason: 'wrong-next-hop' | 'via-other-node';
      readonly nextHop: string;
      /** The other Nodes that report the next hop as their address. */
      readonly owners: readonly string[];
    }
  | { readonly target: 'self-ip'; readonly reason: 'next-hop-off-link'; readonly nextHop: string }
  | {
      readonly target: 'arp-entry';
      readonly reason: 'no-next-hop-entry' | 'next-hop-has-vtep-mac';
      readonly nextHop: string;
      /** The full path of the route that needs the entry, or of the entry that has the VTEP MAC. */
      readonly object: string;
    }
  | { readonly target: 'arp-entry'; readonly reason: 'unknown-vtep-mac' }
  | {
      readonly target: 'arp-entry';
      readonly reason: 'outdated-vtep-mac';
      readonly nodeMac: string | null;
      readonly entryMac: string;
    }
  | PodEntryFault
  /** These pods are ready, but have been without an entry for so long that monitors have marked them as down. */
  | {
      readonly target: 'arp-entry';
      readonly reason: 'lost-pod-entries';
      readonly pods: readonly string[];
    }
  | { readonly target: 'fdb-record'; readonly reason: 'no-record'; readonly mac: string }
  | {
      readonly target: 'fdb-record';
      readonly reason: 'wrong-endpoint';
      readonly mac: string;
      readonly endpoint: string;
    };

export interface PodEntryFault {
  readonly target: 'arp-entry';
  /** `no-pod-entry` is normal until CIS has noticed a new pod. */
  readonly reason: 'no-pod-entry' | 'outdated-pod-entry';
  readonly pod: string;
  readonly nodeMac: string;
  readonly entryMac: string | null;
}

export const NO_ROUTE: MissingObject = { target: 'route', reason: 'no-route' };

/** Returns whether the BIG-IP reaches a whole pod subnet, or at least every pod in it that the BIG-IP knows of. */
export function isReached({ reaches }: Pick<Reachability, 'reaches'>): boolean {
  return reaches === 'all' || reaches === 'listed';
}

/** Returns the earlier packet traces of the subnets in which a change makes pods unreachable. */
export function findLostReachability(
  before: readonly Reachability[],
  after: readonly Reachability[],
): readonly Reachability[] {
  if (before === after) return [];
  const afterByKey = new Map(after.map((trace) => [buildTraceKey(trace), trace]));
  return before.filter((oldTrace) => {
    const newTrace = afterByKey.get(buildTraceKey(oldTrace));
    if (newTrace === undefined || newTrace.reaches === 'none') return oldTrace.reaches !== 'none';
    if (isReached(newTrace)) return false;
    const losesPods = (newTrace.podsWithArpEntry ?? Infinity) < (oldTrace.podsWithArpEntry ?? 0);
    return isReached(oldTrace) || losesPods;
  });
}

function buildTraceKey({ lease, subnet }: Reachability): string {
  return `${lease.object} ${formatSubnet(subnet)}`;
}

/** Omits the traces of address families in which the site file gives the BIG-IP no address. */
export function selectServedFamilies(
  bigip: BigIp,
  traces: readonly Reachability[],
): readonly Reachability[] {
  return traces.filter(({ subnet }) => hasAddressFamily(bigip, subnet.family));
}
