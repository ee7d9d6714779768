import { includesSubnet } from '../../../../core/allocation/verdict.ts';
import { isAllocatableSubnet } from '../../../../core/flannel/allocation.ts';
import { isNodeLease, type Lease } from '../../../../core/flannel/lease.ts';
import {
  listNetworks,
  listRanges,
  type NetworkConfig,
} from '../../../../core/flannel/network-config.ts';
import { formatPublicIpNote } from '../../../../core/leases/rules.ts';
import type { EtcdRead } from '../../../../core/model/state.ts';
import type { CheckedConfig } from '../../../../core/validate/document.ts';
import {
  findByFamily,
  formatSubnet,
  type Subnet,
  subnetsOverlap,
} from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';

/** What etcd and `--bigip-subnet` tell about a cluster, and which configs of a file may be meant for it. */
export type Cluster = ReturnType<typeof buildCluster>;

export function buildCluster(etcd: EtcdRead, givenSubnets: Subnet[], configs: CheckedConfig[]) {
  const { keys } = etcd.value;
  const leases: Lease[] = keys.leases.filter(({ subnets }) => subnets.length > 0);
  const isGiven = (subnet: Subnet) => includesSubnet(givenSubnets, subnet);
  const reservations = leases
    .filter((lease) => !isNodeLease(lease))
    .map((lease) => ({ ...lease, subnets: lease.subnets.filter((subnet) => !isGiven(subnet)) }));

  // If the config in etcd is invalid, the leases show which network it is.
  const etcdSubnets = keys.config
    ? listNetworks(keys.config)
    : leases.flatMap(({ subnets }) => subnets);
  const overlapsEtcd = (cidr: Subnet) => etcdSubnets.some((subnet) => subnetsOverlap(subnet, cidr));
  const usesConfig = (config: NetworkConfig) =>
    configs.length === 1 || listNetworks(config).some(overlapsEtcd);
  // A config with unknown values may be this cluster's too, unless it only stands for the write of a literal one.
  const mayBeUsed = ({ etcdNetwork, source }: CheckedConfig) =>
    etcdNetwork ? usesConfig(etcdNetwork) : !source.inKubernetes && !source.hasOnlyWrite;
  return {
    at: etcd.at,
    etcdConfig: keys.config,
    givenSubnets,
    leases,
    /** The leases with a TTL. One that has a given subnet is omitted, because it may be a BIG-IP's. */
    nodes: leases.filter((lease) => isNodeLease(lease) && !lease.subnets.some(isGiven)),
    /** The leases without TTL, reduced to the subnets that were not given. Each may be a node's, or another BIG-IP's. */
    otherReservations: reservations,
    usesConfig,
    configCount: configs.filter(mayBeUsed).length,
  };
}

/** Lists the nodes that do not fit a config. Its address families count too, because a node loses its IPv4 subnet if IPv6 is turned off. */
export function listMisfits(nodes: Lease[], config: NetworkConfig, fits = isAllocatableSubnet) {
  const ranges = listRanges(config);
  const fitsConfig = ({ subnets }: Lease) =>
    subnets.length === ranges.length &&
    ranges.every((range) => fits(findByFamily(range.family, subnets), range));
  return nodes.filter((lease) => !fitsConfig(lease));
}

/** Lists the first few leases, as in "10.244.5.0/24 (10.1.10.151)". */
export function describeLeases(leases: readonly Lease[]): string {
  const formatSubnets = ({ subnets }: Lease) => subnets.map(formatSubnet).join(' with ');
  return truncatedList(leases.map((lease) => formatSubnets(lease) + formatPublicIpNote(lease)));
}
