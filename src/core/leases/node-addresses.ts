// Lists the addresses of a node. There is one function for a Node object and one for a lease, because a lease in etcd has no Node.

import { ownValue } from '../../util/json-object.ts';
import { type Address, addressToString, type Family, sameAddress } from '../../util/net/address.ts';
import { oncePerObject } from '../../util/once-per-object.ts';
import { type Lease, leasePublicIPs } from '../flannel/lease.ts';
import type { KubeNode } from '../model/kube-node.ts';
import type { Site } from '../site/site.ts';

/** The sources of a Node's addresses besides its status. Only the status comes from the kubelet, so callers choose what else they trust. */
interface AddressSources {
  /**
   * Adds flannel's `public-ip` annotations, which may name another interface. With leases in etcd, they are copies that may be outdated,
   * so they do not show which lease is the Node's.
   */
  readonly includesAnnotations?: boolean;
  /** Adds the address in this site's `kubernetes.nodes`. No event in the cluster shows when that address changes. */
  readonly declaredIn?: Pick<Site, 'kubernetes'>;
}

/** Lists the addresses of a Node, starting with those in its status. */
export function listNodeIps(
  { name, internalIPs, externalIPs, annotations }: KubeNode,
  { includesAnnotations, declaredIn }: AddressSources = {},
): string[] {
  const ips = [...internalIPs, ...externalIPs];
  if (includesAnnotations) ips.push(...listAnnotatedIps(annotations));
  const declaredIp = ownValue(declaredIn?.kubernetes.nodes, name);
  return declaredIp === undefined ? ips : [...ips, declaredIp];
}

/** flanneld can be given any prefix for its annotations. */
const listAnnotatedIps = oncePerObject((annotations: KubeNode['annotations']) =>
  Object.entries(annotations).flatMap(([key, ip]) => (/\/public-ip(v6)?$/.test(key) ? [ip] : [])),
);

/** Lists the addresses of a lease's node in one family: first those in the Node's status, then flannel's public IP. */
export function listLeaseNodeAddresses(lease: Lease, family: Family): readonly Address[] {
  const flannelAddresses = leasePublicIPs(lease).filter(
    (address) => !isInNodeStatus(address, lease),
  );
  return lease.addresses.concat(flannelAddresses).filter((address) => address.family === family);
}

/** Lists the IPv4 and IPv6 addresses of a lease's node as text. */
export function listLeaseNodeIps(lease: Lease): string[] {
  const addresses = listLeaseNodeAddresses(lease, 4).concat(listLeaseNodeAddresses(lease, 6));
  return addresses.map(addressToString);
}

export function isInNodeStatus(address: Address, lease: Lease): boolean {
  return lease.addresses.some((statusAddress) => sameAddress(statusAddress, address));
}
