// Without a site file, `doctor` learns about BIG-IPs from their leases. `doctor ping` takes the lease that contains a self IP, and
// `doctor --only etcd,nodes` takes every reservation that is not a node's.

import {
  ipv4Subnet,
  isNodeLease,
  isReadableLeaseValue,
  type Lease,
} from '../../../../core/flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { hasReservationKey } from '../../../../core/leases/bigip-lease.ts';
import { createLeaseLookupByAddress } from '../../../../core/leases/pod-placement.ts';
import { advise, citeCommand, nameCommand } from '../../../../core/model/advice.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import { CliError, usageError } from '../../../../core/model/errors.ts';
import {
  getKnownNodes,
  type ObservedEtcd,
  type ObservedState,
} from '../../../../core/model/state.ts';
import { formatLeasePublicIP } from '../../../../core/plan/nodes/match-nodes.ts';
import { findNodeReservations } from '../../../../core/plan/nodes/node-reservations.ts';
import type { Site, TunnelBigIp } from '../../../../core/site/site.ts';
import {
  type Address,
  addressToString,
  findByFamily,
  formatSubnet,
  parseAddress,
  subnetContains,
} from '../../../../util/net/address.ts';
import { adviseOnUnusedPrefix } from '../checks/etcd/etcd-prefix.ts';

const SELF_IP_FIX = "Specify the IPv4 self IP of the BIG-IP's tunnel.";
const LIST_FIX = advise`To see the leases, run ${citeCommand('list')}.`;

/**
 * Completes the placeholder site with the network config in etcd, and with a BIG-IP for each self IP.
 *
 * @throws CliError if there is no network config, or if an address is not in a valid reservation
 */
export function deriveSiteFromLeases(
  placeholder: Site,
  etcd: ObservedEtcd,
  selfIPs: readonly string[],
): Site {
  const { config, leases } = etcd.keys;
  if (!config?.ipv4) {
    throw new CliError('etcd has no valid flannel network config for IPv4.', {
      fix:
        adviseOnUnusedPrefix(etcd) ??
        advise`Select the keys that flanneld uses with --endpoints, --prefix and --etcd-api. If flannel stores its leases in Kubernetes, create a site file with ${nameCommand('init')}.`,
    });
  }

  const { network } = config.ipv4;
  const findLease = createLeaseLookupByAddress(leases);
  const bigips = [...new Set(selfIPs)].map((selfIP) => {
    if (isAddressInSubnet(selfIP, network)) return describeLeasedBigip(selfIP, findLease(selfIP));
    throw usageError(
      `${selfIP} is outside the cluster CIDR ${formatSubnet(network)}.`,
      SELF_IP_FIX,
    );
  });
  return { ...placeholder, network: { ...placeholder.network, config }, bigips };
}

/**
 * Completes the placeholder site with the network config in etcd, and with a BIG-IP for each valid reservation that belongs to no known
 * Node. Without a valid config, it returns the placeholder.
 */
export function deriveSiteFromReservations(
  placeholder: Site,
  { etcd, nodes }: ObservedState,
): Site {
  if (etcd.state !== 'read') return placeholder;
  const { config, leases, snapshot } = etcd.value.keys;
  if (config === null || snapshot.config === null) return placeholder;

  const nodeReservations = findNodeReservations(leases, getKnownNodes(nodes));
  const bigips = leases
    .filter((lease) => !isNodeLease(lease) && !nodeReservations.has(lease))
    .flatMap((lease) => {
      const bigip = convertLeaseToBigip(lease, null);
      return bigip && hasReservationKey(lease, bigip) && fitsNetwork(bigip, config) ? bigip : [];
    });
  const pods = [config.ipv4, config.ipv6].flatMap((range) => range?.network ?? []);
  return { ...placeholder, network: { text: snapshot.config.value, config, pods }, bigips };
}

function fitsNetwork({ ipv4 }: TunnelBigIp, config: NetworkConfig): boolean {
  return (
    isVxlan(config) && config.ipv4 !== null && subnetContains(config.ipv4.network, ipv4.subnet)
  );
}

function describeLeasedBigip(selfIP: string, lease: Lease | undefined): TunnelBigIp {
  if (lease === undefined) {
    throw usageError(
      `No lease contains ${selfIP}, so the nodes have no route to it.`,
      advise`${SELF_IP_FIX} ${LIST_FIX} If the BIG-IP has no lease yet, create one with ${nameCommand('add')}.`,
    );
  }
  if (isNodeLease(lease)) {
    throw usageError(
      `${selfIP} is in the lease ${lease.name} of the node ${formatLeasePublicIP(lease) ?? 'without a public IP'}. That lease expires, unlike a BIG-IP's lease.`,
      advise`${SELF_IP_FIX} ${LIST_FIX} To ping a pod, pass --bigip URL or --file.`,
    );
  }

  const bigip = convertLeaseToBigip(lease, parseAddress(selfIP));
  if (bigip !== null) return bigip;
  throw new CliError(
    `The lease ${lease.name} contains ${selfIP}, but is not a VXLAN lease with a public IP and a MAC.`,
    { fix: LIST_FIX },
  );
}

/** Returns null unless the lease is a VXLAN lease with an IPv4 subnet, a public IP and a MAC. */
function convertLeaseToBigip(lease: Lease, selfIP: Address | null): TunnelBigIp | null {
  const subnet = ipv4Subnet(lease);
  const value = isReadableLeaseValue(lease.value) ? lease.value : null;
  const publicIP = findByFamily(4, value?.publicIPs ?? []);
  if (subnet === null || publicIP === null) return null;
  if (value?.backendType !== 'vxlan' || value.vtepMAC === null) return null;

  const ipv6Subnet = findByFamily(6, lease.subnets);
  const publicIPv6 = findByFamily(6, value.publicIPs);
  const name = `BIG-IP ${addressToString(publicIP)}`;
  return {
    mode: 'vxlan',
    name,
    ipv4: { subnet, publicIP, vtepMAC: value.vtepMAC, selfIP },
    ipv6: ipv6Subnet &&
      publicIPv6 && {
        subnet: ipv6Subnet,
        publicIP: publicIPv6,
        vtepMAC: value.vtepMACv6,
        selfIP: null,
      },
    cis: true,
    podRoutes: false,
    names: {},
    management: null,
    entry: { name, publicIP: addressToString(publicIP) },
  };
}
