import { groupBy } from '../../../../util/group-by.ts';
import {
  type Address,
  addressToString,
  clearHostBits,
  findByFamily,
  formatSubnet,
  parseAddress,
  type Subnet,
  subnetRange,
} from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { CNI_DRIVERS } from '../../../cni/registry.ts';
import { type Lease, leasePublicIPs } from '../../../flannel/lease.ts';
import { filterPodLeases } from '../../../leases/bigip-lease.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { listLeaseNodeAddresses } from '../../../leases/node-addresses.ts';
import { adviseOnLeftoverLease } from '../../../leases/rules.ts';
import { type Advice, advise, asSiteEdit, joinDistinctAdvice } from '../../../model/advice.ts';
import {
  appendRouteDomain,
  isAddressInSubnet,
  parseBigipSubnet,
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../model/bigip/addresses.ts';
import {
  isFloating,
  type Named,
  type SelfIp,
  type StaticRoute,
} from '../../../model/bigip/objects.ts';
import { type Finding, liveError, liveWarning, toOutageError } from '../../../model/finding.ts';
import { getObservedDevice, isStateUnknown, type ObservedState } from '../../../model/state.ts';
import { resolveDeviceNames } from '../../../site/route-domain.ts';
import { type RoutedBigIp, routedBigips, type Site } from '../../../site/site.ts';
import { suggestRouteDomainEdit, suggestSiteEdit } from '../../../site/snippets.ts';
import { NODE_NETWORK_PREFIX_LENGTHS } from '../../../traffic/routing/connected-networks.ts';
import { Traffic } from '../../../traffic/traffic.ts';
import type { DevicePlanInput } from '../../options.ts';
import { formatRouteWithNextHop } from '../path-wording.ts';
import { findNodesBehindDeadRoutes } from './dead-routes.ts';
import { suggestSecondaryInterfaces } from './secondary-interfaces.ts';

/** A node that is outside all connected networks of a BIG-IP, and so cannot be the gateway of a route. */
export interface OffLinkNode {
  readonly lease: Lease;
  /** The node address that the route would need as its gateway. */
  readonly address: Address;
  /** True if the node's pods are certainly unreachable. False if an existing route may still work, or the lease may have no node. */
  readonly isCutOff: boolean;
}

type OffLinkInput = Pick<
  DevicePlanInput<RoutedBigIp>,
  'bigip' | 'device' | 'site' | 'leases' | 'cluster' | 'unreadPools' | 'outageRules'
>;

/**
 * Reports the nodes that are outside all of a BIG-IP's connected networks, and the self IPs that it needs for them. The result has
 * one error for all unreachable nodes, and warnings for nodes that an existing route or a routing protocol may reach.
 *
 * @param currentRoutes the site's routes on the BIG-IP
 */
export function reportOffLinkNodes(
  input: OffLinkInput,
  nodes: readonly OffLinkNode[],
  currentRoutes: readonly StaticRoute[],
): Finding[] {
  const lostNodes = new Set(findNodesBehindDeadRoutes(input, nodes, currentRoutes));
  const otherNodes = nodes.filter((node) => !lostNodes.has(node));
  return [...reportDeadRoutes(input, [...lostNodes]), ...reportUnwritableRoutes(input, otherNodes)];
}

function reportDeadRoutes(input: OffLinkInput, nodes: readonly OffLinkNode[]): Finding[] {
  const cutOffNodes = nodes.map((node) => ({ ...node, isCutOff: true }));
  const describeEffect = (names: string) =>
    `The existing routes to the pods on ${names} are kept, but no pool member behind them is up.`;
  return createOffLinkNodeFindings(input, cutOffNodes, describeEffect).map((finding) =>
    toOutageError(appendHints(finding, nodes, input)),
  );
}

function reportUnwritableRoutes(input: OffLinkInput, nodes: readonly OffLinkNode[]): Finding[] {
  if (nodes.length === 0) return [];
  const traces = new Traffic(input.bigip, input.device, input.cluster).trace('cluster');
  const tracesByLease = groupBy(traces, ({ lease }) => lease.object);
  const describeWorkingPath = ({ lease, address }: OffLinkNode) => {
    const { widerRoute, routingProtocols } =
      tracesByLease.get(lease.object)?.find(({ subnet }) => subnet.family === address.family) ?? {};
    if (widerRoute) return `The existing route ${formatRouteWithNextHop(widerRoute)}`;
    return routingProtocols && `A route from ${routingProtocols.join(' or ')}`;
  };

  return [...groupBy(nodes, describeWorkingPath)].flatMap(([path, group]) => {
    if (path === undefined)
      return createOffLinkNodeFindings(input, group).map((finding) =>
        appendHints(finding, group, input),
      );

    const reachableNodes = group.map((node) => ({ ...node, isCutOff: false }));
    return createOffLinkNodeFindings(input, reachableNodes).map((finding) => ({
      ...finding,
      message: `${finding.message} ${path} already carries the traffic to these pods.`,
      fix: advise`No action is needed while that route works. The following steps apply only if you want a route for each node. ${finding.fix ?? ''}`,
    }));
  });
}

function appendHints(
  finding: Finding,
  nodes: readonly OffLinkNode[],
  input: OffLinkInput,
): Finding {
  return appendLeftoverLeaseHint(appendIgnoreNodesHint(finding, input), nodes, input);
}

/** Suggests `kubernetes.ignoreNodes` in a fix, unless that would exclude every node, or the leases are in etcd. */
function appendIgnoreNodesHint(finding: Finding, { site, leases }: OffLinkInput): Finding {
  const hasOtherNodes = filterPodLeases(leases ?? [], site).length > (finding.nodes?.length ?? 0);
  if (!storesSubnetsInKubernetes(site) || !hasOtherNodes) return finding;
  const hint =
    'If no pool needs the pods on these nodes, exclude the nodes with a label selector in kubernetes.ignoreNodes.';
  return { ...finding, fix: advise`${finding.fix ?? ''} ${hint}` };
}

/** Explains how to delete a lease in etcd that may be left over. It names only one lease, because the others may be in use. */
function appendLeftoverLeaseHint(
  finding: Finding,
  nodes: readonly OffLinkNode[],
  input: OffLinkInput,
) {
  const mayBeLeftOver = ({ lease, address }: OffLinkNode) =>
    finding.nodes?.includes(lease.name) &&
    leasePublicIPs(lease).some(({ value }) => value === address.value) &&
    !input.cluster.isNodeReady(lease.name);
  const suspect = nodes.find(mayBeLeftOver);
  if (suspect === undefined || storesSubnetsInKubernetes(input.site)) return finding;
  const hint = adviseOnLeftoverLease(suspect.lease);
  return { ...finding, fix: advise`${finding.fix ?? ''}\n${hint}` };
}

function describeUnwritableRoutes(nodeNames: string, isCutOff: boolean): string {
  return `Routes to the pods on ${nodeNames} cannot be ${isCutOff ? 'created' : 'created or updated'}.`;
}

function createOffLinkNodeFindings(
  { bigip, device, site }: OffLinkInput,
  nodes: readonly OffLinkNode[],
  describeEffect = describeUnwritableRoutes,
): Finding[] {
  const { routeDomain } = resolveDeviceNames(bigip);
  // If the site file sets no route domain, it is inferred from the public IP, so a self IP in any route domain is usable.
  const isRouteDomainInferred = bigip.entry.management?.routeDomain === undefined;
  const isUsable = ({ address }: SelfIp) =>
    isRouteDomainInferred || parseRouteDomain(address) === routeDomain;
  const usableSelfIps = device.selfIps.filter(isUsable);

  return [...groupBy(nodes, ({ isCutOff }) => isCutOff)].map(([isCutOff, group]) => {
    const examples = pickOneAddressPerNetwork(group.map(({ address }) => address));
    const nodeNames = [...new Set(group.map(({ lease }) => lease.name))];
    const message = `${bigip.name} has no self IP in the network of ${truncatedList(examples.map(addressToString))}. ${describeEffect(truncatedList(nodeNames), isCutOff)}`;

    const isInNodeNetwork = ({ address }: SelfIp) =>
      examples.some((example) =>
        isAddressInSubnet(addressToString(example), parseBigipSubnet(address)),
      );
    const inOtherDomain = device.selfIps.find(
      (selfIp) => !isUsable(selfIp) && isInNodeNetwork(selfIp),
    );
    const fix = inOtherDomain
      ? advise`The self IP ${inOtherDomain.path} (${inOtherDomain.address}) is in another route domain. ${suggestRouteDomainEdit(bigip, inOtherDomain.address)}`
      : adviseOnOffLinkNodes(
          group.map(({ lease }) => lease),
          examples,
          bigip,
          usableSelfIps,
          site,
        );
    const createFinding = isCutOff ? liveError : liveWarning;
    return { ...createFinding('gateway-unreachable', undefined, message, fix), nodes: nodeNames };
  });
}

/**
 * Guesses whether a BIG-IP shares a network with the nodes, for use when its self IPs were not
 * read. Warns if no node IP is close to the BIG-IP's `publicIP`. One close node is enough, because
 * the BIG-IP may have more self IPs for the others.
 */
export function checkPublicIpsNearNodes(site: Site, observed: ObservedState): Finding[] {
  const bigipsToCheck = routedBigips(site).filter(({ name, gateways }) => {
    const knowsSelfIps = (getObservedDevice(observed, name)?.selfIps ?? []).length > 0;
    return !knowsSelfIps && !isStateUnknown(observed.bigips.get(name)) && gateways.size === 0;
  });
  if (bigipsToCheck.length === 0) return [];

  const nodes = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
  const declaredAddresses = Object.values(site.kubernetes.nodes ?? {}).flatMap(
    (text) => parseAddress(text) ?? [],
  );
  return bigipsToCheck.flatMap((bigip) => {
    const { name, publicIPs } = bigip;
    return publicIPs.flatMap((publicIP): Finding[] => {
      const { family, value: base } = publicIP;
      const length = NODE_NETWORK_PREFIX_LENGTHS[family].largest;
      const { first, last } = subnetRange({ family, base, length });
      const nodeAddresses = [
        ...nodes.flatMap((lease) => listLeaseNodeAddresses(lease, family)),
        ...declaredAddresses.filter((address) => address.family === family),
      ];
      const hasNearbyNode = nodeAddresses.some(({ value }) => value >= first && value <= last);
      if (hasNearbyNode || nodeAddresses.length === 0) return [];

      const examples = pickOneAddressPerNetwork(nodeAddresses);
      const message = `The publicIP ${addressToString(publicIP)} of ${name} is not in the same /${length} as any node (${truncatedList(examples.map(addressToString))}). Without a self IP in the node network, the BIG-IP rejects routes to pods.`;
      const fix = adviseOnOffLinkNodes(nodes, examples, bigip, [], site);
      return [{ ...liveWarning('gateway-unreachable', undefined, message, fix), place: name }];
    });
  });
}

function pickOneAddressPerNetwork(addresses: readonly Address[]): Address[] {
  const addressesByNetwork = groupBy(addresses, (address) =>
    formatSubnet(guessNodeNetwork(address)),
  );
  return [...addressesByNetwork.values()].flatMap((group) => group.slice(0, 1));
}

/** Recommends the nodes' second interface if it is in the BIG-IP's network, and otherwise a self IP in the nodes' network. */
function adviseOnOffLinkNodes(
  leases: readonly Lease[],
  examples: readonly Address[],
  bigip: RoutedBigIp,
  selfIps: readonly Named<SelfIp>[],
  site: Site,
): Advice {
  const bigipAddresses =
    selfIps.length > 0
      ? selfIps.map(({ address }) => address)
      : bigip.publicIPs.map(addressToString);
  const secondaryInterfaceAdvice = suggestSecondaryInterfaces(leases, bigipAddresses, site);
  if (secondaryInterfaceAdvice === null) return adviseOnSelfIps(examples, bigip, selfIps, site);

  const networks = truncatedList(
    examples.map((address) => formatSubnet(guessNodeNetwork(address))),
  );
  return advise`${secondaryInterfaceAdvice}\nAlternatively, create a self IP in ${networks} on ${bigip.name}, and use it as publicIP. The nodes' IP forwarding settings can then stay as they are.`;
}

/**
 * Explains how to connect a BIG-IP to the networks of off-link nodes.
 *
 * @param examples one node address from each network
 */
function adviseOnSelfIps(
  examples: readonly Address[],
  bigip: RoutedBigIp,
  selfIps: readonly Named<SelfIp>[],
  { cni }: Site,
): Advice {
  const { name } = bigip;
  // A floating self IP belongs to both units of an HA pair, so non-floating ones are suggested first.
  const candidates = selfIps.toSorted((a, b) => Number(isFloating(a)) - Number(isFloating(b)));
  const suggestions = examples.map((address) =>
    suggestSelfIpCorrection(address, bigip, candidates),
  );
  const corrections = suggestions.filter((correction) => correction !== null);
  const unconnected = examples.filter((_, index) => suggestions[index] === null);
  const [firstUnconnected] = unconnected;
  if (firstUnconnected === undefined) return joinDistinctAdvice(corrections);

  const networks = truncatedList(
    unconnected.map((address) => formatSubnet(guessNodeNetwork(address))),
  );
  const verb = candidates.length === 0 ? 'Find or create' : 'Create';
  const creation =
    unconnected.length === 1
      ? `${verb} a self IP in ${networks} on ${name}.`
      : `${verb} a self IP on ${name} in each of ${networks}. One self IP is enough if these are a single network.`;
  const { isConfigured, suggestEdit } = lookUpPublicIPOfFamily(firstUnconnected, bigip, candidates);
  const siteFileKey = cni === 'flannel' ? `gateways of ${name}` : 'kubernetes.nodes';
  const alternative =
    CNI_DRIVERS[cni].fixedNextHopReason ??
    asSiteEdit(
      `Alternatively, if the nodes have other IPs in a network of the BIG-IP, list those IPs under ${siteFileKey} in the site file.`,
    );
  return joinDistinctAdvice([
    ...corrections,
    creation,
    ...(isConfigured
      ? []
      : [suggestEdit('SELF-IP'), 'Replace SELF-IP with the address of that self IP.']),
    alternative,
  ]);
}

/**
 * Suggests how to reach a node by using or correcting an existing self IP, or by creating one at the site file's `publicIP`.
 * Returns null if the BIG-IP needs a new address.
 */
function suggestSelfIpCorrection(
  nodeAddress: Address,
  bigip: RoutedBigIp,
  selfIps: readonly Named<SelfIp>[],
): Advice | null {
  const nodeNetwork = guessNodeNetwork(nodeAddress);
  const { publicIP, isConfigured, suggestEdit } = lookUpPublicIPOfFamily(
    nodeAddress,
    bigip,
    selfIps,
  );

  // A self IP may contain the node's address and yet not count as connected, because its network is unusually large or it is on a
  // tunnel.
  const covering = selfIps.find(({ address }) =>
    isAddressInSubnet(addressToString(nodeAddress), parseBigipSubnet(address)),
  );
  if (covering) {
    return advise`If the nodes are on the same VLAN as the self IP ${covering.path} (${covering.address}), use that self IP. ${suggestEdit(stripRouteDomainAndMask(covering.address))}`;
  }
  if (!isConfigured && isAddressInSubnet(publicIP, nodeNetwork)) {
    return `Create the self IP ${appendRouteDomain(publicIP, resolveDeviceNames(bigip).routeDomain)} on the VLAN of the nodes.`;
  }

  const tooNarrow = selfIps.find(({ address }) => isAddressInSubnet(address, nodeNetwork));
  if (tooNarrow === undefined) return null;
  const followUp = isConfigured
    ? ''
    : advise` ${suggestEdit(stripRouteDomainAndMask(tooNarrow.address))}`;
  return advise`Change the netmask of the self IP ${tooNarrow.path} (${tooNarrow.address}) to that of the node network.${followUp}`;
}

/**
 * Looks up the BIG-IP's `publicIP` for an address family. Also returns whether the BIG-IP has it as a self IP, and a function that
 * suggests changing it in the site file.
 */
function lookUpPublicIPOfFamily(
  { family }: Address,
  { publicIPs, entry }: RoutedBigIp,
  selfIps: readonly SelfIp[],
) {
  const address = findByFamily(family, publicIPs) ?? publicIPs[0];
  const publicIP = addressToString(address);
  const key = address === publicIPs[0] ? 'publicIP' : 'publicIPv6';
  return {
    publicIP,
    isConfigured: selfIps.some((selfIp) => stripRouteDomainAndMask(selfIp.address) === publicIP),
    suggestEdit: (selfIp: string) => suggestSiteEdit({ [key]: selfIp }, entry.name),
  };
}

/** Assumes that a node is in a /24 (IPv4) or a /64 (IPv6), because its real prefix length is unknown. */
function guessNodeNetwork({ family, value }: Address): Subnet {
  return clearHostBits({
    family,
    base: value,
    length: NODE_NETWORK_PREFIX_LENGTHS[family].smallest,
  });
}
