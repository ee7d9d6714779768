// An account that cannot see the partition of CIS gets a list of pools without this cluster's pools. That must not look like a BIG-IP
// without applications. A partition can also be missing for good reasons: AS3 deletes an empty one, and a declaration may name others.

import { truncatedList } from '../../../util/wording.ts';
import { doesCisTarget, listPartitionNames } from '../../cis/partitions.ts';
import { listNodeIps } from '../../leases/node-addresses.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import { listReadItems } from '../../model/reading.ts';
import { getKnownNodes } from '../../model/state.ts';
import type { BigIp, Site } from '../../site/site.ts';
import type { ClusterState } from '../cluster-view.ts';

export interface HiddenPoolOptions {
  /** If true, a missing partition suggests hidden pools only if the account is known to be limited. */
  readonly expectsMissingPartition?: boolean;
}

/** Explains in a sentence why the pools that CIS creates may be missing from a BIG-IP's listing. Returns null if nothing suggests that. */
export function explainHiddenPools(
  bigip: BigIp,
  device: DeviceState,
  site: Site,
  state: ClusterState,
  { expectsMissingPartition = false }: HiddenPoolOptions = {},
): string | null {
  if (device.poolsIncompleteBecause !== undefined) return device.poolsIncompleteBecause;

  const access = device.partitionAccess;
  if (access === undefined || (expectsMissingPartition && !access.isLimited)) return null;

  const { cisDeployments = [], services } = state;
  const certainPartitions = cisDeployments
    .filter((cis) => doesCisTarget(cis, bigip, device))
    .flatMap(({ partition }) => partition ?? []);
  // These partitions may be on another BIG-IP.
  const possiblePartitions = [
    ...cisDeployments.flatMap(({ partition, bigipHost }) => (!bigipHost && partition) || []),
    ...listReadItems(services).flatMap(({ labelledPool }) =>
      labelledPool ? getPartition(labelledPool) : [],
    ),
  ];

  // If either the account's limits or the BIG-IP of CIS is uncertain, a visible pool of this cluster settles the doubt.
  const lacksPools = !hasClusterMember(device, site, state);
  const suspects = [
    ...(access.isLimited || lacksPools ? certainPartitions : []),
    ...(access.isLimited && lacksPools ? possiblePartitions : []),
  ];
  const hidden = [...new Set(suspects.filter(createHiddenPartitionTest(device)))];
  if (hidden.length === 0) {
    const isPartitionUnknown = cisDeployments.length === 0 && possiblePartitions.length === 0;
    return access.isLimited && lacksPools && isPartitionUnknown
      ? 'The account has access only to some partitions, and sees no pool of this cluster in them.'
      : null;
  }

  return describeHiddenPartitions(hidden, access.isLimited === true);
}

function describeHiddenPartitions(hidden: readonly string[], isAccountLimited: boolean): string {
  const partitions = `${hidden.length === 1 ? 'partition' : 'partitions'} ${truncatedList(hidden)}, in which CIS creates pools`;
  return isAccountLimited
    ? `The account has no access to the ${partitions}.`
    : `The account cannot see the ${partitions}. Either it has no access, or no such partition exists.`;
}

/** Returns a function that tells whether the account may be unable to see a partition. Null stands for an unknown partition. */
export function createHiddenPartitionTest({
  partitionAccess,
  members,
  emptyPools = [],
}: DeviceState): (partition: string | null) => boolean {
  if (partitionAccess === undefined) return () => false;

  const pools = [...members.map(({ pool }) => pool), ...emptyPools];
  const visiblePartitions = new Set([...partitionAccess.partitions, ...pools.map(getPartition)]);
  return (partition) =>
    partition === null ||
    !listPartitionNames(partition).some((name) => visiblePartitions.has(name));
}

function hasClusterMember({ members }: DeviceState, site: Site, { nodes }: ClusterState): boolean {
  const nodeIPs = new Set(getKnownNodes(nodes).flatMap((node) => listNodeIps(node)));
  return members.some(
    ({ address }) =>
      nodeIPs.has(stripRouteDomainAndMask(address)) ||
      site.network.pods.some((cidr) => isAddressInSubnet(address, cidr)),
  );
}
