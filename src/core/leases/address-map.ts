/**
 * Computes the address map of a pod network. The network is first cut into spans of addresses with the same use, and the
 * spans are then projected onto a fixed number of equally sized blocks.
 */

import {
  type AddressRange,
  type Family,
  formatSubnet,
  type Subnet,
  subnetContains,
  subnetRange,
  subnetSize,
} from '../../util/net/address.ts';
import { countFreeSubnets, isAllocatableSubnet } from '../flannel/allocation.ts';
import type { Lease } from '../flannel/lease.ts';
import { type AllocationRange, rangeAddresses } from '../flannel/network-config.ts';
import { isUnallocatedSubnet } from '../site/allocated-subnet.ts';
import { type Site, vxlanBigips } from '../site/site.ts';
import { findBigipForLease } from './bigip-lease.ts';
import type { RangedItem } from './conflicts.ts';
import { findOverlappingPairs, sortBySubnetAddress } from './conflicts.ts';
import type { MappedNetwork } from './mapped-network.ts';

/**
 * The ways in which an address can be used. If one block of the address map covers several uses, it shows the earliest in this
 * list. `conflict` means that several leases contain the address, or that a node's lease does not fit the network config.
 */
const SPAN_KINDS = ['conflict', 'bigip', 'reservation', 'node', 'free', 'outside'] as const;

type SpanKind = (typeof SPAN_KINDS)[number];

/** What one block of the address map displays. `partly` means that the block has both node leases and free subnets. */
export type BlockKind = SpanKind | 'partly';

/** The holder of a subnet: a lease, or a BIG-IP in the site file. */
export interface SubnetHolder {
  readonly kind: 'bigip' | 'reservation' | 'node';
  /** The name of the BIG-IP. Null for other kinds of holder. */
  readonly name: string | null;
  readonly subnet: Subnet;
  /** False for a BIG-IP that is in the site file but has no lease yet. */
  readonly hasLease: boolean;
}

/** An inclusive range of addresses that have the same use. */
interface Span extends AddressRange {
  readonly kind: SpanKind;
}

/** A pod network divided into equally sized blocks, with the data for the map's legend. */
export interface AddressMap {
  readonly range: AllocationRange;
  /** The number of subnets of length `SubnetLen` in each block. It is a power of two. */
  readonly subnetsPerBlock: bigint;
  readonly blocks: readonly BlockKind[];
  readonly holders: readonly SubnetHolder[];
  /** The pairs of leases or BIG-IPs whose subnets overlap. In each pair, the first subnet lies within the second. */
  readonly overlaps: readonly (readonly [SubnetHolder, SubnetHolder])[];
  /** The nodes whose subnet is outside SubnetMin to SubnetMax, or has the wrong length. They get a new one when flanneld restarts. */
  readonly nodesOutsideRange: readonly SubnetHolder[];
  /** The leases and BIG-IPs whose subnet is not completely inside the pod network. */
  readonly holdersOutsideNetwork: readonly SubnetHolder[];
  /** The number of subnets in the allocation range, and how many of them overlap no lease. */
  readonly capacity: { readonly free: bigint; readonly total: bigint };
}

/**
 * Builds the data for a chart that shows which subnets of a pod network are in use and which are free.
 *
 * @param maxBlocks the maximum number of blocks, which must be a power of two and at least 4
 */
export function buildAddressMap(
  { range, leases }: MappedNetwork,
  site: Site | null,
  maxBlocks: number,
): AddressMap {
  const heldRanges = sortBySubnetAddress(
    listHolders(range.family, leases, site),
    ({ subnet }) => subnet,
  );
  const holders = heldRanges.map(({ item }) => item);
  const leasedSubnets = holders.filter((holder) => holder.hasLease).map((holder) => holder.subnet);

  const addressCount = subnetSize(range.family, range.network.length);
  const subnetCount = addressCount / subnetSize(range.family, range.subnetLen);
  const blockCount = minBigInt(subnetCount, BigInt(maxBlocks));

  return {
    range,
    subnetsPerBlock: subnetCount / blockCount,
    blocks: classifyBlocksByUse(splitIntoSpans(range, heldRanges), addressCount / blockCount),
    holders,
    overlaps: findOverlappingPairs(holders, ({ subnet }) => subnet),
    nodesOutsideRange: holders.filter((holder) => isNodeOutsideRange(holder, range)),
    holdersOutsideNetwork: holders.filter(({ subnet }) => !subnetContains(range.network, subnet)),
    capacity: countFreeSubnets(range, leasedSubnets),
  };
}

function listHolders(family: Family, leases: readonly Lease[], site: Site | null): SubnetHolder[] {
  const bigips = site ? vxlanBigips(site) : [];
  const bigipsWithLease = new Set<string>();
  const leaseHolders = leases.flatMap((lease): SubnetHolder[] => {
    const subnets = lease.subnets.filter((subnet) => subnet.family === family);
    if (subnets.length === 0) return [];
    const bigip = findBigipForLease(lease, bigips);
    if (bigip) bigipsWithLease.add(bigip.name);
    const kind = bigip ? 'bigip' : lease.holder;
    return subnets.map((subnet) => ({ kind, name: bigip?.name ?? null, subnet, hasLease: true }));
  });

  const bigipsWithoutLease = bigips.flatMap(({ name, ipv4, ipv6 }): SubnetHolder[] => {
    const subnet = family === 4 ? ipv4.subnet : ipv6?.subnet;
    if (subnet === undefined || isUnallocatedSubnet(subnet) || bigipsWithLease.has(name)) return [];
    return [{ kind: 'bigip', name, subnet, hasLease: false }];
  });
  return [...leaseHolders, ...bigipsWithoutLease];
}

function isNodeOutsideRange(holder: SubnetHolder, range: AllocationRange): boolean {
  return holder.kind === 'node' && !isAllocatableSubnet(holder.subnet, range);
}

/** Splits the pod network into ranges of addresses that have the same use, such as free or leased. `heldRanges` must be sorted. */
function splitIntoSpans(
  range: AllocationRange,
  heldRanges: readonly RangedItem<SubnetHolder>[],
): Span[] {
  const network = subnetRange(range.network);
  const allocation = rangeAddresses(range);
  const spans: Span[] = [];

  /** Appends a span that extends to `end`, unless the spans already reach that address. */
  const extendTo = (end: bigint, kind: SpanKind) => {
    const first = (spans.at(-1)?.last ?? network.first - 1n) + 1n;
    const last = minBigInt(end, network.last);
    if (first <= last) spans.push({ first, last, kind });
  };
  /** Adds the unleased addresses up to `end`, as ranges inside or outside the allocation range. */
  const extendUnheldTo = (end: bigint) => {
    if (range.subnetMin <= range.subnetMax) {
      extendTo(minBigInt(end, allocation.first - 1n), 'outside');
      extendTo(minBigInt(end, allocation.last), 'free');
    }
    extendTo(end, 'outside');
  };
  const getSpanKind = ({ item: holder }: RangedItem<SubnetHolder>) =>
    isNodeOutsideRange(holder, range) ? 'conflict' : holder.kind;

  // Subnets are either disjoint or nested, so a subnet that starts before the previous one ends lies inside it.
  let enclosing: RangedItem<SubnetHolder> | undefined;
  for (const current of heldRanges) {
    if (enclosing !== undefined && current.range.first <= enclosing.range.last) {
      extendTo(current.range.first - 1n, getSpanKind(enclosing));
      extendTo(current.range.last, 'conflict');
      continue;
    }
    if (enclosing !== undefined) extendTo(enclosing.range.last, getSpanKind(enclosing));
    extendUnheldTo(current.range.first - 1n);
    enclosing = current;
  }
  if (enclosing !== undefined) extendTo(enclosing.range.last, getSpanKind(enclosing));
  extendUnheldTo(network.last);
  return spans;
}

function minBigInt(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

function classifyBlocksByUse(spans: readonly Span[], addressesPerBlock: bigint): BlockKind[] {
  const blocks: BlockKind[] = [];
  const networkStart = spans[0]?.first ?? 0n;
  let kindsInBlock = new Set<SpanKind>();
  for (const { first, last, kind } of spans) {
    let address = first;
    while (address <= last) {
      const blockEnd = networkStart + (BigInt(blocks.length) + 1n) * addressesPerBlock - 1n;
      kindsInBlock.add(kind);
      if (blockEnd > last) break;
      blocks.push(selectBlockKind(kindsInBlock));
      kindsInBlock = new Set();
      address = blockEnd + 1n;
    }
  }
  return blocks;
}

function selectBlockKind(kindsInBlock: ReadonlySet<SpanKind>): BlockKind {
  const kind = SPAN_KINDS.find((candidate) => kindsInBlock.has(candidate)) ?? 'outside';
  return kind === 'node' && kindsInBlock.has('free') ? 'partly' : kind;
}

/** Formats the subnet of a lease for a message. A BIG-IP's subnet is preceded by the BIG-IP's name. */
export function formatSubnetHolder({ name, subnet }: SubnetHolder): string {
  return name === null ? formatSubnet(subnet) : `${name} ${formatSubnet(subnet)}`;
}
