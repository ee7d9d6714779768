import { formatRangeBounds } from '../../../../core/allocation/capacity.ts';
import { includesSubnet } from '../../../../core/allocation/verdict.ts';
import { listMisfits } from '../../../../core/flannel/allocation.ts';
import { isNodeLease, isReadableLease } from '../../../../core/flannel/lease.ts';
import { listRanges, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { formatSubnet, subnetContains } from '../../../../util/net/address.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import { type Cluster, describeLeases, isSubnetLeased } from './cluster.ts';

/** Returns the last lines for a file that passes: what was checked, what was not, and what is not in etcd yet. */
export function describePass(configs: NetworkConfig[], cluster: Cluster): string[] {
  const omissions = describeOmissions(configs, cluster);
  const pending = [...describeMissingLeases(configs, cluster), ...describeDrift(configs, cluster)];
  const nodeCount = cluster.nodes.filter(isReadableLease).length;
  const isComplete = omissions.length === 0 && cluster.uncheckedPrefixes.length === 0;
  const subject = isComplete ? 'every node' : 'each checked node';
  const kept = `Checked ${pluralize(nodeCount, 'node')}. With the compared config, ${subject} keeps its subnet.`;
  return [...(nodeCount > 0 ? [kept] : []), ...omissions, ...pending];
}

export function describeOmissions(configs: NetworkConfig[], cluster: Cluster): string[] {
  return [...describeUncheckedLeases(configs, cluster), ...describeOtherStore(cluster)];
}

function describeUncheckedLeases(configs: NetworkConfig[], cluster: Cluster): string[] {
  const reservations = cluster.readableReservations.filter(
    ({ subnets }) => !cluster.givenSubnets.some((given) => includesSubnet(subnets, given)),
  );
  const outside = new Set(configs.flatMap((config) => listMisfits(reservations, config)));
  const outsideNote = `This config excludes these leases without a TTL, which were not checked: ${describeLeases([...outside])}. If one is a node's, a restart of flanneld with this config cuts off its pods. If it is a BIG-IP's, pass its subnet with --bigip-subnet.`;

  const invalid = cluster.etcd.value.keys.leases.filter((lease) => !isReadableLease(lease));
  const invalidNote = `These leases are unreadable, and were not checked: ${truncatedList(invalid.map(({ name }) => name))}. If one is a node's, its flanneld may not start again until the lease is repaired.`;
  return [...(outside.size > 0 ? [outsideNote] : []), ...(invalid.length > 0 ? [invalidNote] : [])];
}

function describeOtherStore({ etcd, leases }: Cluster): string[] {
  const { other } = etcd.value;
  if (!other?.leases.some(isNodeLease)) return [];
  const knownSubnets = new Set(leases.flatMap(({ subnets }) => subnets.map(formatSubnet)));
  const nodes = other.leases
    .filter(isNodeLease)
    .filter(({ subnets }) => subnets.some((subnet) => !knownSubnets.has(formatSubnet(subnet))));
  const note = `These nodes are only in etcd's ${other.snapshot.api} store, and were not checked: ${describeLeases(nodes)}. If they still run, check them with --etcd-api ${other.snapshot.api}, because this config may cut off their pods.`;
  return nodes.length > 0 ? [note] : [];
}

function describeMissingLeases(configs: NetworkConfig[], cluster: Cluster): string[] {
  const ranges = configs.flatMap(listRanges);
  const unleasedSubnets = cluster.givenSubnets
    .filter((subnet) => ranges.some(({ network }) => subnetContains(network, subnet)))
    .filter((subnet) => !isSubnetLeased(subnet, cluster.leases));
  if (unleasedSubnets.length === 0) return [];

  const note = `etcd has no lease for ${unleasedSubnets.map(formatSubnet).join(' and ')} yet. A BIG-IP with a tunnel needs one.`;
  const others = cluster.otherReservations.filter(({ subnets }) => subnets.length > 0);
  const doubt = `Check --bigip-subnet for a typo first, because etcd has leases without a TTL for other subnets: ${describeLeases(others)}.`;
  return others.length > 0 ? [doubt, note] : [note];
}

function describeDrift(configs: NetworkConfig[], { nodes, etcdConfig }: Cluster): string[] {
  const etcdRanges = listRanges(etcdConfig).map(formatRangeBounds);
  const notes = [...new Set(configs.flatMap(listRanges).map(formatRangeBounds))]
    .filter((range) => !etcdRanges.includes(range))
    .map((range) => `The allocation range ${range} is not in etcd yet.`);
  if (etcdConfig === null)
    return [...notes, 'The network config in etcd is invalid, so only the leases were used.'];

  const excluded = listMisfits(nodes, etcdConfig);
  const reminder = `The network config in etcd still excludes ${pluralize(excluded.length, 'node')}: ${describeLeases(excluded)}. Write this file to etcd before flanneld restarts there, or those pods will be cut off.`;
  return excluded.length > 0 ? [...notes, reminder] : notes;
}
