/** Selects and names the paths of the traffic model for the reports of `doctor`. */

import { isNodeLease, isReadableLease } from '../../../../core/flannel/lease.ts';
import {
  isPathMissing,
  isPathNeeded,
  type SubnetPath,
} from '../../../../core/traffic/paths/paths.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { addressToString, formatSubnet } from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';

/** Returns whether a path leads to a running node, as opposed to a reservation that matches no Node, or a node on which flanneld has not started. */
export function isPathToRunningNode({ lease }: Pick<SubnetPath, 'lease'>): boolean {
  return isNodeLease(lease) && isReadableLease(lease);
}

export function reachesEveryNode({ paths }: Pick<Traffic, 'paths'>): boolean {
  const nodePaths = paths.filter((path) => isPathToRunningNode(path) && isPathNeeded(path));
  return nodePaths.length > 0 && !nodePaths.some(isPathMissing);
}

/** Lists the names of the nodes to which the paths lead, without duplicates. */
export function listPathNodes(paths: readonly Pick<SubnetPath, 'lease'>[]): string[] {
  return [...new Set(paths.map(({ lease }) => lease.name))];
}

/** Names nodes with their subnets, such as `n1 (10.244.1.0/24)`. A lease in etcd is named after its subnet, so its node's IP is used. */
export function formatPathDestinations(
  paths: readonly Pick<SubnetPath, 'lease' | 'subnet'>[],
): string {
  const destinations = [...groupBy(paths, ({ lease }) => lease)].map(([lease, leasePaths]) => {
    const [address] = lease.addresses;
    const isNamedAfterSubnet = lease.name !== lease.object;
    const node = isNamedAfterSubnet && address ? addressToString(address) : lease.name;
    return `${node} (${truncatedList(leasePaths.map(({ subnet }) => formatSubnet(subnet)))})`;
  });
  return truncatedList(destinations);
}
