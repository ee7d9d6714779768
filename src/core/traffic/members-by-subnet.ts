// Answers which pool members are in a subnet. If subnets overlap, a member is in the most specific one, whose route it follows.

import { groupBy } from '../../util/group-by.ts';
import type { Subnet } from '../../util/net/address.ts';
import { createSubnetLookup } from '../leases/pod-placement.ts';
import { parseBigipSubnet, parseRouteDomain } from '../model/bigip/addresses.ts';
import type { PoolMember } from '../model/bigip/objects.ts';

/**
 * Groups pool members by the item whose subnet contains them. Items without members have no entry. A subnet has no route domain, so
 * pass only the members of one route domain.
 */
export function groupMembersBySubnet<Member extends Pick<PoolMember, 'address'>, Item>(
  members: readonly Member[],
  items: readonly Item[],
  getSubnet: (item: Item) => Subnet | null,
): ReadonlyMap<Item, readonly Member[]> {
  if (members.length === 0 || items.length === 0) return new Map();

  const entries = items.flatMap((item) => {
    const subnet = getSubnet(item);
    return subnet === null ? [] : [{ item, subnet }];
  });
  const findEntry = createSubnetLookup(entries, ({ subnet }) => subnet);
  const membersByEntry = groupBy(members, ({ address }) => findEntry(address));
  return new Map(
    [...membersByEntry].flatMap(([entry, group]) => (entry ? [[entry.item, group]] : [])),
  );
}

/** Groups pool members by networks in BIG-IP notation, such as the destinations of routes. Each network has the members of its route domain. */
export function groupMembersByNetwork(
  members: readonly PoolMember[],
  networks: Iterable<string>,
): ReadonlyMap<string, readonly PoolMember[]> {
  const networksByRouteDomain = groupBy([...networks], parseRouteDomain);
  const membersByRouteDomain = groupBy(members, ({ address }) => parseRouteDomain(address));
  return new Map(
    [...membersByRouteDomain].flatMap(([routeDomain, domainMembers]) => {
      const domainNetworks = networksByRouteDomain.get(routeDomain) ?? [];
      return [...groupMembersBySubnet(domainMembers, domainNetworks, parseBigipSubnet)];
    }),
  );
}

/** Returns the members that are in any of the subnets, in their original order. */
export function filterMembersIn(
  members: readonly PoolMember[],
  subnets: readonly Subnet[],
): PoolMember[] {
  const groups = groupMembersBySubnet(members, subnets, (subnet) => subnet);
  const matches = new Set([...groups.values()].flat());
  return members.filter((member) => matches.has(member));
}
