import { includesSubnet } from '../../../../core/allocation/verdict.ts';
import { isNodeLease, isReadableLease, type Lease } from '../../../../core/flannel/lease.ts';
import { listNetworks, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { describeLease } from '../../../../core/leases/rules.ts';
import type { EtcdRead } from '../../../../core/model/state.ts';
import { listOtherPrefixes } from '../../../../core/validate/config-keys.ts';
import type { CheckedDocument, LintOptions } from '../../../../core/validate/document.ts';
import type { CheckedConfig } from '../../../../core/validate/lint.ts';
import { type Subnet, subnetsOverlap } from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';

/** What etcd and `--bigip-subnet` tell about a cluster, and which configs of a file may be meant for it. */
export interface Cluster {
  readonly etcd: EtcdRead;
  readonly etcdConfig: NetworkConfig | null;
  readonly givenSubnets: readonly Subnet[];
  readonly ignoresRangeRule: boolean;
  readonly leases: readonly Lease[];
  /** The leases with a TTL. One that has a given subnet is omitted, because it may be a BIG-IP's. */
  readonly nodes: readonly Lease[];
  /** The leases without TTL, reduced to the subnets that were not given. Each may be a node's, or another BIG-IP's. */
  readonly otherReservations: readonly Lease[];
  readonly readableReservations: readonly Lease[];
  readonly configCount: number;
  /** The prefixes under which the file writes its configs, if no write to the compared prefix was found. */
  readonly uncheckedPrefixes: readonly string[];
  usesConfig(config: NetworkConfig): boolean;
}

export function buildCluster(
  etcd: EtcdRead,
  rules: LintOptions,
  { configs = [], configKeys = [] }: CheckedDocument,
): Cluster {
  const { reserved: givenSubnets = [], ignore = [] } = rules;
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
    etcd,
    etcdConfig: keys.config,
    givenSubnets,
    ignoresRangeRule: ignore.includes('range-includes-bigip'),
    leases,
    nodes: leases.filter((lease) => isNodeLease(lease) && !lease.subnets.some(isGiven)),
    otherReservations: reservations,
    readableReservations: leases.filter((lease) => !isNodeLease(lease) && isReadableLease(lease)),
    usesConfig,
    uncheckedPrefixes: listOtherPrefixes(configKeys, keys.snapshot.prefix),
    configCount: configs.filter(mayBeUsed).length,
  };
}

export function isSubnetLeased(subnet: Subnet, leases: readonly Lease[]): boolean {
  return leases.some(({ subnets }) => includesSubnet(subnets, subnet));
}

/** Lists the first few leases, as in "10.244.5.0/24 (10.1.10.151)". */
export function describeLeases(leases: readonly Lease[]): string {
  return truncatedList(leases.map(describeLease));
}
