// Without a site file, `doctor ping` learns about a BIG-IP from the lease that contains its self IP.

import {
  ipv4Subnet,
  isNodeLease,
  isReadableLeaseValue,
  type Lease,
} from '../../../../core/flannel/lease.ts';
import type { DecodedSnapshot } from '../../../../core/flannel/snapshot.ts';
import { createLeaseLookupByAddress } from '../../../../core/leases/pod-placement.ts';
import { advise, citeCommand, nameCommand } from '../../../../core/model/advice.ts';
import { isAddressInSubnet } from '../../../../core/model/bigip/addresses.ts';
import { CliError, usageError } from '../../../../core/model/errors.ts';
import { formatLeasePublicIP } from '../../../../core/plan/nodes/match-nodes.ts';
import type { Site, TunnelBigIp } from '../../../../core/site/site.ts';
import {
  addressToString,
  findByFamily,
  formatSubnet,
  parseAddress,
} from '../../../../util/net/address.ts';

const SELF_IP_FIX = "Specify the IPv4 self IP of the BIG-IP's tunnel.";
const LIST_FIX = advise`To see the leases, run ${citeCommand('list')}.`;

/**
 * Completes the placeholder site with the network config in etcd, and with a BIG-IP for each self IP.
 *
 * @throws CliError if there is no network config, or if an address is not in a valid reservation
 */
export function deriveSiteFromLeases(
  placeholder: Site,
  { config, leases }: DecodedSnapshot,
  selfIPs: readonly string[],
): Site {
  if (!config?.ipv4) {
    throw new CliError('etcd has no valid flannel network config for IPv4.', {
      fix: advise`Select the keys that flanneld uses with --endpoints, --prefix and --etcd-api. If flannel stores its leases in Kubernetes, create a site file with ${nameCommand('init')}.`,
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

function describeLeasedBigip(selfIP: string, lease: Lease | undefined): TunnelBigIp {
  const subnet = ipv4Subnet(lease);
  if (lease === undefined || subnet === null) {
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

  const value = isReadableLeaseValue(lease.value) ? lease.value : null;
  const publicIP = findByFamily(4, value?.publicIPs ?? []);
  if (value?.backendType !== 'vxlan' || value.vtepMAC === null || publicIP === null) {
    throw new CliError(
      `The lease ${lease.name} contains ${selfIP}, but is not a VXLAN lease with a public IP and a MAC.`,
      { fix: LIST_FIX },
    );
  }

  const ipv6Subnet = findByFamily(6, lease.subnets);
  const publicIPv6 = findByFamily(6, value.publicIPs);
  const name = `BIG-IP ${addressToString(publicIP)}`;
  return {
    mode: 'vxlan',
    name,
    ipv4: { subnet, publicIP, vtepMAC: value.vtepMAC, selfIP: parseAddress(selfIP) },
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
