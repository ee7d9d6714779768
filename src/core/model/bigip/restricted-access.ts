import type { Advice } from '../advice.ts';
import { explainFailedReading, type MissingReading } from '../reading.ts';

/**
 * An account may be denied single requests, or see only some partitions. A BIG-IP is still read without the parts listed here. All
 * other requests return objects that forward packets or identify the device, so nothing can be concluded without them.
 */

export type OptionalPart =
  /** The device groups and folders, which show where ConfigSync copies objects. */
  | 'sync-settings'
  /** The variable `iptunnel.configsync`. */
  | 'tunnel-sync'
  /** The ARP entries and the VXLAN profile of a BIG-IP that does not have the site's tunnel. */
  | 'tunnel-objects'
  | 'route-domains'
  /** The virtual addresses and SNAT translation addresses. */
  | 'addresses'
  | 'virtual-servers'
  | 'snat-pools'
  | 'pools'
  | 'policies'
  | 'data-groups';

export interface UnreadPart {
  readonly part: OptionalPart;
  /** A sentence that names the request. */
  readonly reason: string;
  readonly fix?: Advice;
}

/** The partitions that an account is known to see. */
export interface PartitionAccess {
  readonly partitions: readonly string[];
  /**
   * True if the account's definition limits it to these partitions. Otherwise, the definition is unreadable, as for a remote account,
   * and these are the partitions that the BIG-IP lists. Any other partition is then hidden or does not exist.
   */
  readonly isLimited: boolean;
}

export const AUDITOR_ADVICE =
  'Give the account access to all partitions. For read-only use, give it the Auditor role on all partitions.';

const PART_LABELS: Readonly<Record<OptionalPart, string>> = {
  'sync-settings': 'the ConfigSync settings',
  'tunnel-sync': 'the ConfigSync setting for tunnels',
  'tunnel-objects': 'the ARP entries or the VXLAN profile',
  'route-domains': 'the route domains',
  addresses: 'the virtual or SNAT addresses',
  'virtual-servers': 'the virtual servers',
  'snat-pools': 'the SNAT pools',
  pools: 'the pools',
  policies: 'the LTM policies',
  'data-groups': 'the data groups',
};

export function describeUnreadPart(bigipName: string, { part, reason }: UnreadPart): string {
  return `Cannot read ${PART_LABELS[part]} of ${bigipName}. ${reason}`;
}

export const POOLS_NOT_REQUESTED = 'watch reads the pools before it makes the change.';

/** Returns a sentence that explains why the pools of a BIG-IP are unknown. */
export function explainUnreadPools(unreadPools: MissingReading): string {
  return explainFailedReading(unreadPools) ?? POOLS_NOT_REQUESTED;
}
