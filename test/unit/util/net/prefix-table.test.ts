import { assert, expect, it } from 'vitest';
import { parseAddress, parseSubnet } from '../../../../src/util/net/address.ts';
import { PrefixTable } from '../../../../src/util/net/prefix-table.ts';

const CIDRS = ['10.1.2.0/24', '0.0.0.0/0', '10.1.2.3/32', '10.1.9.9/16', 'fd00:0:0:1::/64'];

function findCidr(ip: string, isEligible?: (cidr: string) => boolean): string | undefined {
  const table = new PrefixTable<string>();
  for (const cidr of CIDRS) table.set(parseSubnet(cidr) ?? assert.fail(cidr), cidr);
  return table.findLongestMatch(parseAddress(ip) ?? assert.fail(ip), isEligible);
}

it.each([
  ['10.1.2.3', '10.1.2.3/32'],
  ['10.1.2.255', '10.1.2.0/24'],
  ['10.1.3.0', '10.1.9.9/16'],
  ['10.2.0.0', '0.0.0.0/0'],
  ['fd00:0:0:1::5', 'fd00:0:0:1::/64'],
])('matches %s with the most specific subnet, %s', (ip, cidr) => {
  expect(findCidr(ip)).toBe(cidr);
});

it('does not match a subnet of the other address family', () => {
  expect(findCidr('::10.1.2.3')).toBeUndefined();
});

it('falls back to a wider subnet if a value is not eligible', () => {
  expect(findCidr('10.1.2.3', (cidr) => cidr !== '10.1.2.3/32')).toBe('10.1.2.0/24');
});
