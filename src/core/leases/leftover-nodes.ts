// If a machine rejoins under a new name, its old Node stays NotReady until a user deletes it. This leftover Node may have the addresses
// or a pod subnet of the Ready Node, which is its successor. Whatever the two have in common counts as the successor's.

import { groupBy } from '../../util/group-by.ts';
import { type Address, addressToString, formatSubnet } from '../../util/net/address.ts';
import { isNodeLease, isReadableLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';

/** Sets `leftoverNodes` on each successor. If several Ready Nodes have the same addresses or subnet, none of them is a successor. */
export function linkLeftoverNodes(leases: readonly Lease[]): readonly Lease[] {
  const unreadyLeases = leases.filter((lease) => lease.isUnready && isNodeLease(lease));
  if (unreadyLeases.length === 0) return leases;

  // Comparing numbers first avoids formatting the addresses of thousands of Nodes.
  const unreadyValues = new Set(unreadyLeases.flatMap(listAddressValues));
  const candidates = leases
    .filter((lease) => !lease.isUnready && isNodeLease(lease) && isReadableLease(lease))
    .filter((lease) => listAddressValues(lease).some((value) => unreadyValues.has(value)));
  const candidatesByKey = groupBy(
    candidates.flatMap((lease) => listIdentifyingKeys(lease).map((key) => ({ key, lease }))),
    ({ key }) => key,
  );

  const leftoversBySuccessor = new Map<Lease, Set<Lease>>();
  for (const leftover of unreadyLeases) {
    for (const key of listIdentifyingKeys(leftover)) {
      const [match, secondMatch] = candidatesByKey.get(key) ?? [];
      if (match === undefined || secondMatch !== undefined) continue;
      leftoversBySuccessor.getOrInsert(match.lease, new Set()).add(leftover);
    }
  }
  return leases.map((lease) => {
    const leftovers = leftoversBySuccessor.get(lease);
    return leftovers ? { ...lease, leftoverNodes: [...leftovers] } : lease;
  });
}

/** Removes the successors' subnets from the leftover Nodes. Omits a leftover Node that has no other subnet. */
export function dropSubnetsOfSuccessors(leases: readonly Lease[]): readonly Lease[] {
  const successors = leases.filter(({ leftoverNodes }) => leftoverNodes !== undefined);
  if (successors.length === 0) return leases;

  const leftoverNames = collectLeftoverNames(successors);
  const takenSubnets = new Set(successors.flatMap(({ subnets }) => subnets.map(formatSubnet)));
  return leases.flatMap((lease) => {
    if (!leftoverNames.has(lease.object)) return lease;
    const subnets = lease.subnets.filter((subnet) => !takenSubnets.has(formatSubnet(subnet)));
    return subnets.length > 0 ? { ...lease, subnets } : [];
  });
}

export function collectLeftoverNames(leases: readonly Lease[]): ReadonlySet<string> {
  return new Set(
    leases.flatMap(({ leftoverNodes = [] }) => leftoverNodes.map(({ object }) => object)),
  );
}

/** Lists one key for each subnet, and one for all addresses of each family. A single address in common may be a virtual IP. */
function listIdentifyingKeys(lease: Lease): string[] {
  const addressesByFamily = groupBy(listAddresses(lease), ({ family }) => family);
  const addressKeys = [...addressesByFamily.values()].map((addresses) =>
    [...new Set(addresses.map(addressToString))].sort().join(),
  );
  return [...lease.subnets.map(formatSubnet), ...addressKeys];
}

function listAddressValues(lease: Lease): bigint[] {
  return [
    ...lease.subnets.map(({ base }) => base),
    ...listAddresses(lease).map(({ value }) => value),
  ];
}

function listAddresses(lease: Lease): Address[] {
  return [...lease.addresses, ...leasePublicIPs(lease)];
}
