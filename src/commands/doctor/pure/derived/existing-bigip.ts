// Derives the `KEY=VALUE` settings of `--bigip` from the tunnel or routes that already connect a BIG-IP to the cluster.

import { isReadableLeaseValue, leasePublicIPs } from '../../../../core/flannel/lease.ts';
import type { NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { listLeaseNodeAddresses } from '../../../../core/leases/node-addresses.ts';
import {
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import { getObjectName } from '../../../../core/model/bigip/full-paths.ts';
import {
  getTunnelAddress,
  LOCAL_FOLDER,
  type Named,
  type Tunnel,
} from '../../../../core/model/bigip/objects.ts';
import { parseOwnerTag } from '../../../../core/traffic/site-objects.ts';
import { addressToString, type Family, findByFamily } from '../../../../util/net/address.ts';
import type { InitFacts } from '../../../init/pure/answers.ts';
import type { ExistingConnection } from '../../../init/pure/existing/existing-path.ts';
import { listNodeLeases } from '../../../init/pure/node-addresses.ts';
import { findSelfIpInNodeNetwork } from '../../../init/pure/questions/suggest-self-ip.ts';

/** The values for one BIG-IP, by their keys in `--bigip`. */
export type BigipValues = Readonly<Record<string, string | undefined>>;

/** Returns placeholder settings for a BIG-IP that could not be read. The `publicIP` is a documentation address (RFC 5737, 3849). */
export function buildPlaceholderBigipValues(index: number, { ipv4 }: NetworkConfig): BigipValues {
  return { mode: 'static-routes', publicIP: `${ipv4 ? '192.0.2.' : '2001:db8::'}${index + 1}` };
}

/** @param selfIps the BIG-IP's self IPs that are not on a tunnel, with floating ones last */
export function deriveBigipValues(
  path: ExistingConnection,
  selfIps: readonly string[],
  config: NetworkConfig,
  facts: InitFacts,
): BigipValues {
  const { mode, routeDomain } = path;
  const selfIpsInDomain = selfIps.filter(
    (address) => routeDomain === undefined || parseRouteDomain(address) === routeDomain,
  );
  const modeValues =
    mode === 'vxlan'
      ? deriveTunnelModeValues(path, facts)
      : deriveStaticRoutesValues(path, selfIpsInDomain, config, facts);
  return { mode, routeDomain: routeDomain?.toString(), ...modeValues };
}

/** Returns the partition, name and profile name of a tunnel. Unlike `deriveNamesFromTunnel`, it also accepts tunnels that `apply` cannot manage. */
export function getTunnelObjectNames({ path, profile }: Named<Tunnel>) {
  const [, partition = ''] = path.split('/');
  return { partition, tunnel: getObjectName(path), profile: getObjectName(profile) };
}

function deriveTunnelModeValues(
  { tunnel, reservation }: ExistingConnection,
  { cluster }: InitFacts,
): BigipValues {
  const formatReservedIP = (family: Family) => {
    const address = findByFamily(family, reservation ? leasePublicIPs(reservation) : []);
    return address ? addressToString(address) : undefined;
  };
  const values = tunnel
    ? { ...getTunnelObjectNames(tunnel), publicIP: getTunnelAddress(tunnel) }
    : { publicIP: formatReservedIP(4) };
  // With leases in Kubernetes, use the name of the BIG-IP's placeholder Node, because that Node is looked up by the
  // BIG-IP's name.
  if (cluster) return { ...values, name: reservation?.object };

  const leaseValue =
    reservation && isReadableLeaseValue(reservation.value) ? reservation.value : null;
  return {
    ...values,
    publicIPv6: formatReservedIP(6),
    vtepMACv6: leaseValue?.vtepMACv6 ?? undefined,
  };
}

function deriveStaticRoutesValues(
  { routes }: ExistingConnection,
  selfIps: readonly string[],
  { ipv4 }: NetworkConfig,
  facts: InitFacts,
): BigipValues {
  const ipv6SelfIp = findIpv6SelfIpNearNodes(selfIps, facts);
  const selfIpNearNodes = ipv4 ? findSelfIpInNodeNetwork(selfIps, facts)?.address : ipv6SelfIp;
  // Fall back to any self IP of the right IP version, because the BIG-IP may reach the nodes through a router.
  const publicIP = selfIpNearNodes ?? selfIps.find((address) => address.includes(':') === !ipv4);

  const ownedRoute = routes.find(
    ({ path, description }) =>
      parseOwnerTag(description) !== null && !path.startsWith(`${LOCAL_FOLDER}/`),
  );
  return {
    ...(publicIP && { publicIP: stripRouteDomainAndMask(publicIP) }),
    publicIPv6: ipv6SelfIp && stripRouteDomainAndMask(ipv6SelfIp),
    partition: ownedRoute?.path.split('/')[1],
  };
}

function findIpv6SelfIpNearNodes(selfIps: readonly string[], facts: InitFacts): string | undefined {
  const nodeAddresses = listNodeLeases(facts)
    .flatMap((lease) => listLeaseNodeAddresses(lease, 6))
    .map(addressToString);
  return selfIps.find((selfIp) =>
    nodeAddresses.some((address) => isAddressInSubnet(address, parseBigipSubnet(selfIp))),
  );
}
