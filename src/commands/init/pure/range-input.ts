// At the prompts of `init`, an allocation range is one value, such as "10.244.1.0 to 10.244.99.0". On the command line, it is two flags.

import { type Family, formatAddress, parseAddress } from '../../../util/net/address.ts';

/** For each address family, the id of the prompt, the flags for the two bounds, and the name of the range in messages. */
export const RANGE_INPUTS = {
  4: { id: 'range', flags: ['subnet-min', 'subnet-max'], label: 'Allocation range' },
  6: {
    id: 'ipv6-range',
    flags: ['ipv6-subnet-min', 'ipv6-subnet-max'],
    label: 'IPv6 allocation range',
  },
} as const;

/** Parses two addresses that are separated by "to", a hyphen or spaces. Returns them in canonical form, or null for other input. */
export function parseRangeBounds(family: Family, input: string): readonly string[] | null {
  const words = input.trim().split(/\s+to\s+|\s*-\s*|\s+/);
  const bounds = words
    .map(parseAddress)
    .flatMap((address) => (address?.family === family ? formatAddress(family, address.value) : []));
  return words.length === 2 && bounds.length === 2 ? bounds : null;
}
