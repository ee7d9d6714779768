import { CNI_DRIVERS } from '../../../core/cni/registry.ts';
import { overlapsAllocationRange } from '../../../core/flannel/allocation.ts';
import {
  isNodeLease,
  isReadableLease,
  isReadableLeaseValue,
  type Lease,
  type LeaseValue,
} from '../../../core/flannel/lease.ts';
import type { DecodedSnapshot, StoredLease } from '../../../core/flannel/snapshot.ts';
import { findBigipForLease } from '../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { checkLeases } from '../../../core/leases/rules.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import { type Finding, liveError, liveWarning } from '../../../core/model/finding.ts';
import type { CniName, KubeNode } from '../../../core/model/kube-node.ts';
import type { ObservedEtcd, ObservedState } from '../../../core/model/state.ts';
import { findNodeNamesByLease } from '../../../core/plan/nodes/node-names.ts';
import { resolveAllocatedSubnets } from '../../../core/site/allocated-subnet.ts';
import type { Site } from '../../../core/site/site.ts';
import {
  type Address,
  addressToString,
  compareSubnets,
  findByFamily,
  formatSubnet,
  type Subnet,
} from '../../../util/net/address.ts';

/** One row of `list`, as in its JSON output. Values that are absent, unknown or unreadable are null. */
export interface ListedLease {
  readonly subnet: string | null;
  readonly ipv6Subnet: string | null;
  readonly publicIP: string | null;
  readonly publicIPv6: string | null;
  readonly backendType: string | null;
  readonly vtepMAC: string | null;
  readonly vtepMACv6: string | null;
  readonly vni: number | null;
  readonly expires: boolean | null;
  /** The seconds until the lease expires. */
  readonly ttl: number | null;
  readonly kind: 'bigip' | 'reservation' | 'node' | 'unreadable';
  /** The name of the BIG-IP that the lease belongs to. */
  readonly name: string | null;
  /** The name of the Node that stores the lease or, for a lease in etcd, of the Node that uses it. */
  readonly node: string | null;
  readonly inAllocationRange: boolean | null;
  /** The etcd key, or the name of the Node. */
  readonly key: string;
  readonly problems: readonly Finding[];
}

export interface LeaseListing {
  /** flannel's network config and leases in etcd. Null if the pod subnets are stored in Kubernetes. */
  readonly keys: DecodedSnapshot | null;
  /** The rows, sorted by subnet. Unreadable leases come last. */
  readonly leases: readonly ListedLease[];
}

/** A lease from etcd or from a Node. Only a lease from etcd has the property `stored`. */
type ListableLease = Lease & Partial<Pick<StoredLease, 'stored'>>;

/**
 * Builds the rows that `list` shows.
 *
 * @param declaredSite identifies the leases of BIG-IPs; null without a site file
 * @param nodesForNames the Nodes whose names are shown for the leases in etcd
 */
export function listLeases(
  observed: ObservedState,
  declaredSite: Site | null,
  nodesForNames: readonly KubeNode[] = [],
): LeaseListing {
  const site = declaredSite && resolveAllocatedSubnets(declaredSite, observed);
  const etcd = observed.etcd.state === 'read' ? observed.etcd.value : null;
  const findingsByKey = etcd && checkLeases(etcd.keys);
  const leases: readonly ListableLease[] = getObservedLeases(observed, site) ?? [];
  const nodeNamesByLease = findNodeNamesByLease(leases, nodesForNames, site);

  // CNI plugins other than flannel add and remove a node's subnets individually, so each subnet gets its own row.
  const hasRowPerSubnet = site !== null && site.cni !== 'flannel';
  const rowLeases = hasRowPerSubnet ? leases.flatMap(splitBySubnet) : leases;

  const rows = rowLeases.toSorted(compareLeases).map((lease): ListedLease => {
    const { object: key, subnets, value, stored, addresses } = lease;
    const etcdFindings = findingsByKey?.get(key) ?? [];
    if (stored && !isReadableLease(lease)) return { ...EMPTY_ROW, key, problems: etcdFindings };

    const bigipName = findBigipForLease(lease, site?.bigips ?? [])?.name ?? null;
    const valueColumns = buildVtepColumns(value, hasRowPerSubnet ? addresses : []);
    const storeColumns = buildNodeAndExpiryColumns(lease, etcd);
    // The fields are listed individually, because object spread is slow for thousands of rows.
    return {
      subnet: formatSubnetInFamily(4, subnets),
      ipv6Subnet: formatSubnetInFamily(6, subnets),
      publicIP: valueColumns.publicIP,
      publicIPv6: valueColumns.publicIPv6,
      backendType: valueColumns.backendType,
      vtepMAC: valueColumns.vtepMAC,
      vtepMACv6: valueColumns.vtepMACv6,
      vni: valueColumns.vni,
      expires: storeColumns.expires,
      ttl: storeColumns.ttl,
      kind: bigipName ? 'bigip' : lease.holder,
      name: bigipName,
      node: storeColumns.node ?? nodeNamesByLease.get(key) ?? null,
      inAllocationRange: storeColumns.inAllocationRange,
      key: hasRowPerSubnet ? [key, ...subnets.map(formatSubnet)].join(' ') : key,
      problems: [...etcdFindings, ...checkListedLease(lease, bigipName, site?.cni)],
    };
  });
  return { keys: etcd?.keys ?? null, leases: rows };
}

function splitBySubnet(lease: ListableLease): readonly ListableLease[] {
  if (lease.subnets.length < 2) return [lease];
  return lease.subnets.map((subnet) => ({ ...lease, subnets: [subnet] }));
}

function compareLeases(a: Lease, b: Lease): number {
  const [subnetA] = a.subnets;
  const [subnetB] = b.subnets;
  if (subnetA && subnetB) return compareSubnets(subnetA, subnetB);
  if (subnetA || subnetB) return subnetA ? -1 : 1;
  return a.name < b.name ? -1 : 1;
}

function formatSubnetInFamily(family: 4 | 6, subnets: readonly Subnet[]): string | null {
  const subnet = findByFamily(family, subnets);
  return subnet && formatSubnet(subnet);
}

/** Builds the columns that come from a lease's value. `nodeAddresses` are shown if the value has no public IP. */
function buildVtepColumns(value: LeaseValue | string, nodeAddresses: readonly Address[]) {
  if (!isReadableLeaseValue(value)) return EMPTY_ROW;
  const { publicIPs, backendType, vtepMAC, vtepMACv6, vni } = value;
  const addresses = [...publicIPs, ...nodeAddresses];
  const ipv4 = findByFamily(4, addresses);
  const ipv6 = findByFamily(6, addresses);
  return {
    publicIP: ipv4 && addressToString(ipv4),
    publicIPv6: ipv6 && addressToString(ipv6),
    backendType,
    vtepMAC,
    vtepMACv6,
    vni,
  };
}

/** Builds the columns that depend on whether a lease is stored in etcd or on a Node. */
function buildNodeAndExpiryColumns(
  { object, subnets, stored }: ListableLease,
  etcd: ObservedEtcd | null,
) {
  if (!etcd || !stored) return { node: object, expires: null, ttl: null, inAllocationRange: null };

  const { key, expires, ttl } = stored;
  const { keys, ttls } = etcd;
  const range = keys.config?.ipv4;
  const inAllocationRange = range
    ? subnets.some((subnet) => overlapsAllocationRange(subnet, range))
    : null;
  return { node: null, expires, ttl: ttls.get(key) ?? ttl, inAllocationRange };
}

/** Reports a Node without a pod subnet or without flannel's annotations, and a BIG-IP's lease that will expire. */
function checkListedLease(lease: Lease, bigipName: string | null, cni?: CniName): Finding[] {
  const { object, subnets, value } = lease;
  if (subnets.length === 0) {
    if (cni && CNI_DRIVERS[cni].allocatesOnFirstPod) return [];
    const message = `Node ${object} has no pod subnet, so pods cannot start on it.`;
    return [liveError('node-without-subnet', object, message)];
  }
  if (!isReadableLeaseValue(value)) {
    const message = `flannel does not use the podCIDR of Node ${object}, because ${value}.`;
    return [liveWarning('node-without-flannel', object, message)];
  }

  if (bigipName === null || !isNodeLease(lease)) return [];
  const message = `The lease of ${bigipName} has a TTL and will expire, because a BIG-IP does not renew its lease.`;
  const fix = advise`Run ${citeCommand('apply')} to remove the TTL.`;
  // All flannel versions delete the route to a subnet when its lease expires.
  return [liveWarning('lease-expires', object, message, fix)];
}

const EMPTY_ROW = {
  subnet: null,
  ipv6Subnet: null,
  publicIP: null,
  publicIPv6: null,
  backendType: null,
  vtepMAC: null,
  vtepMACv6: null,
  vni: null,
  expires: null,
  ttl: null,
  kind: 'unreadable',
  name: null,
  node: null,
  inAllocationRange: null,
} as const;
