// A BIG-IP accepts a route only if its gateway is in a directly connected network. This file finds those networks, and the node
// addresses in them.

import {
  type Address,
  addressToString,
  clearHostBits,
  type Family,
  formatSubnet,
} from '../../../util/net/address.ts';
import { type FamilyRange, subnetToRange } from '../../../util/net/overlap.ts';
import { oncePerObjectAndSettings } from '../../../util/once-per-object.ts';
import type { Lease } from '../../flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { isInNodeStatus, listLeaseNodeAddresses } from '../../leases/node-addresses.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripMask,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { SelfIp } from '../../model/bigip/objects.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { type BigIp, listBigipPublicIPs, type Site } from '../../site/site.ts';

interface ConnectedNetwork {
  /** The address of a self IP, or the network of an interface route (as used on Google Cloud), in BIG-IP notation. */
  readonly network: string;
  /** The full path of the VLAN or tunnel. */
  readonly interface: string;
}

/** Lists the networks of a BIG-IP's self IPs and interface routes. Returns none if the self IPs are unknown. */
export function listConnectedNetworks({
  selfIps,
  routes,
}: Pick<DeviceState, 'selfIps' | 'routes'>): ConnectedNetwork[] {
  if (selfIps.length === 0) return [];
  return [
    ...selfIps.map(({ address, vlan }) => ({ network: address, interface: vlan })),
    ...routes.flatMap(({ network, gateway, interface: interfacePath }) =>
      interfacePath && !gateway ? { network, interface: interfacePath } : [],
    ),
  ];
}

type AddressRanges = readonly FamilyRange[];

export type DeviceNetworking = Pick<DeviceState, 'selfIps' | 'routes' | 'tunnel' | 'otherTunnels'>;

/** Returns the index of the leases for a BIG-IP. It stays the same while only the BIG-IP's routes to gateways change. */
export function getNodeAddressIndex(
  leases: readonly Lease[],
  bigip: BigIp,
  site: Site,
  device: DeviceNetworking,
): NodeAddressIndex {
  const networkGroups = groupConnectedNetworksByPreference(bigip, site, device);
  // Duplicate addresses are not tracked for leases in etcd, where one node may have two leases until the older one expires.
  return indexNodeAddresses(storesSubnetsInKubernetes(site) ? leases : [], networkGroups);
}

const indexNodeAddresses = oncePerObjectAndSettings(
  (leases: readonly Lease[], networkGroups: readonly AddressRanges[] | null) =>
    new NodeAddressIndex(leases, networkGroups),
);

/** Finds the addresses of nodes in a BIG-IP's connected networks, and the nodes that share an address. */
export class NodeAddressIndex {
  /** The BIG-IP's connected networks in two groups: those with its `publicIP`, and all others. Null if its self IPs were not read. */
  readonly #networkGroups: readonly AddressRanges[] | null;
  /** The Nodes that report each address in their status. Several Nodes may report the same virtual IP. */
  readonly #nodesByStatusAddress = new Map<string, string[]>();
  /** The Nodes whose flanneld selected each address as its public IP at startup. */
  readonly #nodesByFlannelAddress = new Map<string, string[]>();

  constructor(leases: readonly Lease[], networkGroups: readonly AddressRanges[] | null) {
    this.#networkGroups = networkGroups;
    for (const lease of leases) {
      const addresses = [
        ...this.listOnLinkAddresses(lease, 4),
        ...this.listOnLinkAddresses(lease, 6),
      ].flat();
      for (const address of addresses) {
        const index = lease.addresses.includes(address)
          ? this.#nodesByStatusAddress
          : this.#nodesByFlannelAddress;
        const key = addressToString(address);
        // Unlike `push` on an empty array, a literal reserves no spare room, which would add up over thousands of nodes.
        const nodeNames = index.get(key);
        if (nodeNames) nodeNames.push(lease.object);
        else index.set(key, [lease.object]);
      }
    }
  }

  get knowsConnectedNetworks(): boolean {
    return this.#networkGroups !== null;
  }

  /**
   * Lists a node's addresses in the BIG-IP's connected networks, grouped by preference: the networks of the BIG-IP's public IPs
   * come first. If the connected networks are unknown, returns all addresses of the node as one group.
   */
  listOnLinkAddresses(lease: Lease, family: Family): readonly (readonly Address[])[] {
    const addresses = listLeaseNodeAddresses(lease, family);
    return (
      this.#networkGroups?.map((networks) =>
        selectAddressesInNetworks(networks, lease, addresses),
      ) ?? [addresses]
    );
  }

  /** Returns the names of the other Nodes that report `address`, except the node's leftovers. Finds none outside the connected networks. */
  findOtherNodesAt(
    address: Address,
    { object, leftoverNodes }: Pick<Lease, 'object' | 'leftoverNodes'>,
  ): readonly string[] {
    const key = addressToString(address);
    const nodeNames =
      this.#nodesByStatusAddress.get(key) ?? this.#nodesByFlannelAddress.get(key) ?? [];
    const isLeftover = (name: string) =>
      leftoverNodes?.some((leftover) => leftover.object === name);
    return nodeNames.filter((name) => name !== object && !isLeftover(name));
  }
}

/** Returns the connected networks of the BIG-IP's public IPs, followed by the other connected networks that may contain nodes. */
function groupConnectedNetworksByPreference(
  bigip: BigIp,
  site: Site,
  device: DeviceNetworking,
): readonly AddressRanges[] | null {
  const links = listConnectedNetworks(device);
  if (links.length === 0) return null;

  const { tunnel, otherTunnels } = device;
  const tunnelPaths = [...(tunnel ? [tunnel] : []), ...otherTunnels].map(({ path }) => path);
  const publicIPs = listBigipPublicIPs(bigip).map(addressToString);
  // Networks inside a cluster CIDR are assumed to have no nodes, unless that CIDR also contains the BIG-IP's `publicIP`, as
  // Cilium's default 10.0.0.0/8 often does.
  const podOnlyCidrs = site.network.pods.filter(
    (cidr) => !publicIPs.some((address) => isAddressInSubnet(address, cidr)),
  );
  const hasPublicIP = ({ network }: ConnectedNetwork) =>
    publicIPs.includes(stripRouteDomainAndMask(network));
  const mayContainNodes = ({ network, interface: interfacePath }: ConnectedNetwork) => {
    const { family, length } = parseBigipSubnet(network) ?? { family: 4, length: 0 };
    const isPodNetwork = podOnlyCidrs.some((cidr) => isAddressInSubnet(network, cidr));
    return (
      length >= NODE_NETWORK_PREFIX_LENGTHS[family].largest &&
      !tunnelPaths.includes(interfacePath) &&
      !isPodNetwork
    );
  };

  const { routeDomain } = resolveDeviceNames(bigip);
  const linksInDomain = links.filter(({ network }) => parseRouteDomain(network) === routeDomain);
  const secondaryLinks = linksInDomain.filter(
    (link) => !hasPublicIP(link) && mayContainNodes(link),
  );
  return [linksInDomain.filter(hasPublicIP), secondaryLinks].map(toAddressRanges);
}

function toAddressRanges(links: readonly ConnectedNetwork[]): AddressRanges {
  const subnets = links
    .flatMap(({ network }) => parseBigipSubnet(network) ?? [])
    .map(clearHostBits);
  // A floating self IP is in the same network as a non-floating one, so subnets may repeat.
  const distinctSubnets = new Map(subnets.map((subnet) => [formatSubnet(subnet), subnet]));
  return [...distinctSubnets.values()].map(subnetToRange);
}

/** Finds the self IPs that equal the BIG-IP's `publicIP` or `publicIPv6` in the site file, and are in its route domain. */
export function findSelfIpsMatchingPublicIPs<T extends SelfIp>(
  bigip: BigIp,
  { selfIps }: { readonly selfIps: readonly T[] },
): readonly T[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  const publicIPs = listBigipPublicIPs(bigip).map((address) =>
    appendRouteDomain(addressToString(address), routeDomain),
  );
  return selfIps.filter(({ address }) => publicIPs.includes(stripMask(address)));
}

/** Returns the VLAN of the self IP that the site file declares as `publicIP`, or undefined if the BIG-IP has no such self IP. */
export function findPublicIpVlan(
  bigip: BigIp,
  device: Pick<DeviceState, 'selfIps'>,
): string | undefined {
  return findSelfIpsMatchingPublicIPs(bigip, device)[0]?.vlan;
}

/**
 * The prefix lengths of the smallest and the largest typical node network, by address family. An even larger network may contain
 * node addresses by coincidence.
 */
export const NODE_NETWORK_PREFIX_LENGTHS = {
  4: { smallest: 24, largest: 16 },
  6: { smallest: 64, largest: 64 },
} as const;

/** Selects the node addresses that are in one of the networks. Addresses from the Node's status take precedence over flannel's. */
export function selectAddressesInNetworks(
  networks: AddressRanges,
  lease: Lease,
  addresses: readonly Address[],
): readonly Address[] {
  const inNetworks = addresses.filter(({ family, value }) =>
    networks.some(
      (range) => range.family === family && value >= range.first && value <= range.last,
    ),
  );
  const fromStatus = inNetworks.filter((address) => isInNodeStatus(address, lease));
  return fromStatus.length > 0 ? fromStatus : inNetworks;
}
