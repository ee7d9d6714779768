import {
  type AddressRange,
  findByFamily,
  type Subnet,
  subnetRange,
  subnetsOverlap,
} from '../../util/net/address.ts';
import { ipv4Subnet, isReadableLeaseValue, type LeaseValue } from '../flannel/lease.ts';
import type { StoredLease } from '../flannel/snapshot.ts';
import { type Finding, liveWarning } from '../model/finding.ts';

type LeaseFinding = [StoredLease, Finding];

/** An item with the first and last address of its subnet. */
export interface RangedItem<T> {
  readonly item: T;
  readonly range: AddressRange;
}

/** Reports leases that overlap or share a public IP or VTEP MAC. Each finding is paired with the second of the two leases. */
export function checkLeasesForConflicts(allLeases: readonly StoredLease[]): LeaseFinding[] {
  const leases = allLeases.filter((lease) => lease.subnets.length > 0);

  // A Map keeps one overlap per lease, so two leases that overlap in both IPv4 and IPv6 are reported once.
  const overlaps = new Map([
    ...findOverlappingPairs(leases, ipv4Subnet),
    ...findOverlappingPairs(leases, ({ subnets }) => findByFamily(6, subnets)),
  ]);
  const overlapFindings = [...overlaps].map(([lease, other]): LeaseFinding => {
    const message = `Lease ${lease.name} overlaps lease ${other.name}. Nodes have two routes to the same addresses, and only one of them is correct.`;
    return [lease, liveWarning('subnets-overlap', undefined, message)];
  });

  const getIpv4 = ({ publicIPs }: LeaseValue) => findByFamily(4, publicIPs)?.value;
  const getIpv6 = ({ publicIPs }: LeaseValue) => findByFamily(6, publicIPs)?.value;
  return [
    ...overlapFindings,
    // Public IPs must be unique, because every version of flanneld finds its own lease by its public IP at startup.
    ...checkDuplicateField(leases, 'public-ip-shared', 'public IP', getIpv4),
    ...checkDuplicateField(leases, 'public-ip-shared', 'public IPv6 address', getIpv6),
    // VTEP MACs must be unique, because flannel's VXLAN backend maps each MAC to one public IP.
    ...checkDuplicateField(leases, 'vtep-mac-shared', 'VTEP MAC', (value) => value.vtepMAC),
    ...checkDuplicateField(leases, 'vtep-mac-shared', 'IPv6 VTEP MAC', (value) => value.vtepMACv6),
  ];
}

/** Finds the items whose subnet lies within the subnet of another item. Each pair has the inner item first. */
export function findOverlappingPairs<T>(
  items: readonly T[],
  getSubnet: (item: T) => Subnet | null,
): (readonly [T, T])[] {
  const pairs: (readonly [T, T])[] = [];
  let enclosing: RangedItem<T> | undefined;
  for (const current of sortBySubnetAddress(items, getSubnet)) {
    if (enclosing !== undefined && current.range.first <= enclosing.range.last) {
      pairs.push([current.item, enclosing.item]);
    } else {
      enclosing = current;
    }
  }
  return pairs;
}

/** Sorts items by the first address of their subnet, and then with the larger subnet first. Omits items without a subnet. */
export function sortBySubnetAddress<T>(
  items: readonly T[],
  getSubnet: (item: T) => Subnet | null,
): RangedItem<T>[] {
  const entries: (RangedItem<T> & { readonly sortKey: number })[] = [];
  for (const item of items) {
    const subnet = getSubnet(item);
    if (subnet === null) continue;
    const range = subnetRange(subnet);
    entries.push({ item, range, sortKey: Number(range.first) });
  }

  // Numbers compare much faster than bigints. Rounding can make two IPv6 addresses equal, but never reverses their order.
  return entries.sort((a, b) => a.sortKey - b.sortKey || compareRanges(a.range, b.range));
}

function compareRanges(a: AddressRange, b: AddressRange): number {
  if (a.first !== b.first) return a.first < b.first ? -1 : 1;
  if (a.last === b.last) return 0;
  return a.last > b.last ? -1 : 1;
}

/** Reports each lease that has the same value in a field as an earlier lease. */
function checkDuplicateField<T>(
  leases: readonly StoredLease[],
  rule: Finding['rule'],
  fieldLabel: string,
  getField: (value: LeaseValue) => T | null | undefined,
): LeaseFinding[] {
  const firstLeaseByValue = new Map<T, StoredLease>();
  const findings: LeaseFinding[] = [];
  for (const lease of leases) {
    const value = isReadableLeaseValue(lease.value) ? getField(lease.value) : null;
    if (value == null) continue;

    const firstLease = firstLeaseByValue.get(value);
    if (firstLease === undefined) {
      firstLeaseByValue.set(value, lease);
      continue;
    }
    const message = `Leases ${lease.name} and ${firstLease.name} have the same ${fieldLabel}.`;
    findings.push([lease, liveWarning(rule, undefined, message)]);
  }
  return findings;
}

/** Returns whether the subnets of two leases overlap in either address family. */
export function leasesOverlap(a: StoredLease, b: StoredLease): boolean {
  return a.subnets.some((subnet) => b.subnets.some((other) => subnetsOverlap(subnet, other)));
}
