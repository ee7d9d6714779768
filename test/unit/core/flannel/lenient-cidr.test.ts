import { expect, it } from 'vitest';
import { parseLenientSubnet } from '../../../../src/core/flannel/lenient-cidr.ts';
import { formatSubnet } from '../../../../src/util/net/address.ts';

it.each([
  ['10.244.23.0/24', '10.244.23.0/24'],
  ['10.244.23.0/255.255.255.0', '10.244.23.0/24'],
  ['10.244.23.0 255.255.255.0', '10.244.23.0/24'],
  ['10.244.16.0/255.255.240.0', '10.244.16.0/20'],
  ['10.244.23.0-24', '10.244.23.0/24'],
  [' 10.244.23.0 / 24 ', '10.244.23.0/24'],
  ['fd00:10:244:17::-64', 'fd00:10:244:17::/64'],
])('%j is a subnet', (text, subnet) => {
  const read = parseLenientSubnet(text);
  expect(read && formatSubnet(read)).toBe(subnet);
});

it.each([
  '10.244.23.0',
  '10.244.23.0/33',
  '10.244.23.0/0.0.0.255',
  '10.244.23.0/255.0.255.0',
  '10.244.23.0-10.244.23.255',
  'fd00::/255.255.0.0',
  '“10.244.23.0/24”',
  '',
])('%j is not a subnet', (text) => {
  expect(parseLenientSubnet(text)).toBe(null);
});
