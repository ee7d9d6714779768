// Finds overlaps among thousands of subnets and addresses. It works on ranges, which callers can compute once and compare many times.

import { groupBy } from '../group-by.ts';
import {
  type Address,
  type AddressRange,
  type Family,
  parseSubnet,
  type Subnet,
  subnetRange,
} from './address.ts';

export interface FamilyRange extends AddressRange {
  readonly family: Family;
}

/** Tests whether a range shares an address with others. Null stands for text that is no address, and overlaps nothing. */
export type OverlapTest = (range: FamilyRange | null) => boolean;

export function subnetToRange(subnet: Subnet): FamilyRange {
  return { family: subnet.family, ...subnetRange(subnet) };
}

export function addressToRange({ family, value }: Address): FamilyRange {
  return { family, first: value, last: value };
}

/** Parses CIDR notation. Returns null for invalid text. */
export function parseRange(text: string): FamilyRange | null {
  const subnet = parseSubnet(text);
  return subnet && subnetToRange(subnet);
}

/** Creates a test for overlaps with any of `ranges`, which takes logarithmic time. */
export function createOverlapTest(ranges: readonly (FamilyRange | null)[]): OverlapTest {
  const validRanges = ranges.filter((range) => range !== null);
  const rangesByFamily = new Map(
    [...groupBy(validRanges, ({ family }) => family)].map(([family, familyRanges]) => [
      family,
      mergeRanges(familyRanges),
    ]),
  );
  return (range) => {
    if (range === null) return false;
    const candidates = rangesByFamily.get(range.family) ?? [];
    const candidate = findFirstRangeEndingFrom(candidates, range.first);
    return candidate !== undefined && candidate.first <= range.last;
  };
}

/** Returns sorted ranges that do not overlap, and cover the same addresses. */
function mergeRanges(ranges: readonly AddressRange[]): AddressRange[] {
  const merged: AddressRange[] = [];
  for (const range of ranges.toSorted((a, b) => (a.first < b.first ? -1 : 1))) {
    const previous = merged.at(-1);
    if (previous === undefined || previous.last < range.first) merged.push(range);
    else if (previous.last < range.last)
      merged[merged.length - 1] = { first: previous.first, last: range.last };
  }
  return merged;
}

function findFirstRangeEndingFrom(
  sortedRanges: readonly AddressRange[],
  address: bigint,
): AddressRange | undefined {
  let low = 0;
  let high = sortedRanges.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sortedRanges[middle]?.last ?? 0n) < address) low = middle + 1;
    else high = middle;
  }
  return sortedRanges[low];
}
