import { expect, it } from 'vitest';
import type { PoolMember } from '../../../../src/core/model/bigip/objects.ts';
import { groupMembersByNetwork } from '../../../../src/core/traffic/members-by-subnet.ts';

function groupAddresses(addresses: readonly string[], networks: readonly string[]) {
  const members = addresses.map((address) => ({ address }) as PoolMember);
  const groups = [...groupMembersByNetwork(members, networks)];
  return Object.fromEntries(
    groups.map(([network, group]) => [network, group.map(({ address }) => address)]),
  );
}

it('puts a member into the most specific network, whose route it follows', () => {
  expect(
    groupAddresses(
      ['10.244.1.5', '10.244.1.200', '10.244.2.5'],
      ['10.244.1.0/24', '10.244.1.0/25'],
    ),
  ).toEqual({
    '10.244.1.0/25': ['10.244.1.5'],
    '10.244.1.0/24': ['10.244.1.200'],
  });
});

it('keeps route domains and address families apart, and ignores host names', () => {
  const addresses = ['10.244.1.5', '10.244.1.6%2', '10.244.1.7%3', 'fd00::5%2', 'shop.example.com'];
  expect(groupAddresses(addresses, ['10.244.1.0%2/24', 'fd00::%2/64'])).toEqual({
    '10.244.1.0%2/24': ['10.244.1.6%2'],
    'fd00::%2/64': ['fd00::5%2'],
  });
});

it('finds the member behind a route to a single address', () => {
  expect(groupAddresses(['10.244.1.5'], ['10.244.1.5/32'])).toEqual({
    '10.244.1.5/32': ['10.244.1.5'],
  });
});
