import { CNI_DRIVERS } from '../../../cni/registry.ts';
import type { Lease } from '../../../flannel/lease.ts';
import { type Advice, asSiteEdit } from '../../../model/advice.ts';
import { isAddressInSubnet, parseBigipSubnet } from '../../../model/bigip/addresses.ts';
import type { Site } from '../../../site/site.ts';
import { formatNodeAddressLines } from '../../../site/snippets.ts';

/**
 * Explains how to route through the nodes' second interface, if that interface shares a network with the BIG-IP.
 *
 * @param leases the nodes whose primary address the BIG-IP cannot reach
 * @param selfIps the BIG-IP's addresses
 * @returns null unless every node has such an interface
 */
export function suggestSecondaryInterfaces(
  leases: readonly Lease[],
  selfIps: readonly string[],
  { cni }: Site,
): Advice | null {
  const { secondaryInterfaces } = CNI_DRIVERS[cni];
  const nodes = leases.map((lease) => ({
    name: lease.object,
    addresses: listSecondaryIpsInSelfIpNetworks(lease, selfIps),
  }));
  if (!secondaryInterfaces || nodes.some(({ addresses }) => addresses.length === 0)) return null;

  // One of several addresses can be a virtual IP that moves between nodes, so the user has to choose.
  const entries = nodes.map(({ name, addresses }) => [name, addresses.join(' or ')]);
  const isAmbiguous = nodes.some(({ addresses }) => addresses.length > 1);
  const lines = [
    "The nodes have a second interface in the BIG-IP's network. To use it, list its IPs under kubernetes.nodes in the site file:",
    ...formatNodeAddressLines(Object.fromEntries(entries)).map((line) => `  ${line}`),
    ...(isAmbiguous
      ? [
          'If a line above lists several IPs, keep only the one that is permanently assigned to the node.',
        ]
      : []),
    secondaryInterfaces.prerequisite,
  ];
  return asSiteEdit(lines.join('\n'));
}

/** Lists a node's secondary IPs whose network contains a self IP. A virtual IP with a /32 prefix never matches. */
function listSecondaryIpsInSelfIpNetworks(
  { secondaryAddresses = [] }: Lease,
  selfIps: readonly string[],
) {
  return secondaryAddresses
    .filter((cidr) => selfIps.some((selfIp) => isAddressInSubnet(selfIp, parseBigipSubnet(cidr))))
    .map((cidr) => cidr.replace(/\/\d+$/, ''));
}
