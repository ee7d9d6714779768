import { ownValue } from '../../../../util/json-object.ts';
import {
  type Address,
  addressToString,
  type Family,
  findByFamily,
  formatSubnet,
  parseAddress,
  type Subnet,
  sameAddress,
  subnetRange,
} from '../../../../util/net/address.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { isReadableLeaseValue, type Lease } from '../../../flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { collectLeftoverNames } from '../../../leases/leftover-nodes.ts';
import { listLeaseNodeAddresses } from '../../../leases/node-addresses.ts';
import { advise, citeCommand, joinAdvice } from '../../../model/advice.ts';
import type { Finding } from '../../../model/finding.ts';
import type { RoutedBigIp, Site } from '../../../site/site.ts';
import { suggestGatewayEdit, suggestSiteEdit } from '../../../site/snippets.ts';
import {
  type DeviceNetworking,
  getNodeAddressIndex,
  NODE_NETWORK_PREFIX_LENGTHS,
  type NodeAddressIndex,
  selectAddressesInNetworks,
} from '../../../traffic/routing/connected-networks.ts';
import type { OffLinkNode } from './off-link-nodes.ts';

/**
 * The gateway for a node's pod subnet, or the reason why there is none: an `OffLinkNode` if the node is outside the BIG-IP's
 * networks, a `Finding` if its address is ambiguous, or null if its lease has no usable address.
 */
type GatewayResult = Address | OffLinkNode | Finding | null;

export function isGatewayAddress(result: Exclude<GatewayResult, null>): result is Address {
  return 'family' in result;
}

/** Returns whether `GatewayFinder` found that the node is outside all of the BIG-IP's connected networks. */
export function isOffLinkNode(result: Exclude<GatewayResult, null>): result is OffLinkNode {
  return 'lease' in result;
}

type GatewayProblem = Pick<Finding, 'rule' | 'message' | 'fix'> &
  Partial<Pick<Finding, 'severity'>>;

/** Chooses the gateway of the static route to each node's pod subnet. */
export class GatewayFinder {
  readonly bigip: RoutedBigIp;
  readonly site: Site;
  readonly #nodeAddresses: NodeAddressIndex;
  readonly #leftoverNames: ReadonlySet<string>;

  constructor(leases: readonly Lease[], bigip: RoutedBigIp, site: Site, device: DeviceNetworking) {
    this.bigip = bigip;
    this.site = site;
    this.#nodeAddresses = getNodeAddressIndex(leases, bigip, site, device);
    this.#leftoverNames = collectLeftoverNames(leases);
  }

  /**
   * Finds the gateway for one pod subnet. A gateway that the site file declares takes precedence over the node's addresses.
   *
   * @param currentGateway the gateway of the existing route to the subnet, if there is one
   */
  findGateway(lease: Lease, subnet: Subnet, currentGateway: Address | null): GatewayResult {
    const { object, value } = lease;
    if (!isReadableLeaseValue(value)) return null;
    const subnetGateway = this.bigip.gateways.get(formatSubnet(subnet));
    if (subnetGateway !== undefined) return subnetGateway;

    const { family } = subnet;
    // A lease in etcd has only the address that the node's flanneld selected.
    if (!storesSubnetsInKubernetes(this.site)) return findByFamily(family, value.publicIPs);

    const nodeGateway = parseAddress(ownValue(this.site.kubernetes.nodes, object) ?? '');
    const result =
      nodeGateway?.family === family
        ? nodeGateway
        : this.chooseNodeAddress(lease, family, currentGateway);
    if (!('rule' in result)) return result;
    // The address now belongs to the Ready Node. The leftover Node's routes stay as they are, and `checkLeftoverNodes` reports it.
    if (result.rule === 'gateway-shared' && this.#leftoverNames.has(object)) return null;

    // CNI plugins other than flannel may change a node's subnets, so the fix sets the gateway by Node name. `kubernetes.nodes`
    // holds only one address per Node, so a second address family must be set by subnet.
    const shouldDeclareByNode = this.site.cni !== 'flannel' && nodeGateway === null;
    const edit = shouldDeclareByNode
      ? suggestSiteEdit({ [object]: 'NODE-IP' }, 'kubernetes.nodes')
      : suggestGatewayEdit(this.bigip, formatSubnet(subnet));
    const addressHint = `Replace NODE-IP with the node's IP in a network that ${this.bigip.name} is connected to.`;
    return {
      severity: currentGateway === null ? 'error' : 'warning',
      ...result,
      fix: joinAdvice([edit, addressHint, ...(result.fix === undefined ? [] : [result.fix])], ' '),
      object,
    };
  }

  /**
   * Chooses an address that no other Node has, preferably in the network of the BIG-IP's public IP. The current gateway wins a
   * tie, so that a route does not change when its node gets an additional address.
   */
  private chooseNodeAddress(
    lease: Lease,
    family: Family,
    currentGateway: Address | null,
  ): Address | OffLinkNode | GatewayProblem {
    const { object } = lease;
    const onLinkGroups = this.#nodeAddresses.listOnLinkAddresses(lease, family);
    const findOtherNodesAt = (address: Address) =>
      this.#nodeAddresses.findOtherNodesAt(address, lease);
    const exclusiveGroups = onLinkGroups.map((group) =>
      group.filter((address) => findOtherNodesAt(address).length === 0),
    );
    const preferred = exclusiveGroups.find((group) => group.length > 0) ?? [];
    if (
      currentGateway !== null &&
      preferred.some((address) => sameAddress(address, currentGateway))
    )
      return currentGateway;

    const { knowsConnectedNetworks } = this.#nodeAddresses;
    const candidates = knowsConnectedNetworks
      ? preferred
      : this.selectAddressesClosestToPublicIP(lease, family, preferred);
    if (candidates.length > 1 && !knowsConnectedNetworks) {
      const message = `Node ${object} has several IPs (${truncatedList(candidates.map(addressToString))}). The self IPs of ${this.bigip.name} are unknown, so the gateway cannot be chosen.`;
      const fix = advise`Alternatively, run \`tmsh -q list net self\` and \`tmsh -q list net route\` on the BIG-IP, and pipe the output into ${citeCommand('diff', '--tmsh')}.`;
      // A BIG-IP rejects a route whose gateway is not directly connected (error 01070330).
      return { rule: 'gateway-unreachable', message, fix };
    }
    if (candidates[0] !== undefined) return candidates[0];

    const [sharedAddress] = onLinkGroups.flat();
    if (sharedAddress !== undefined)
      return describeSharedAddress(lease, sharedAddress, currentGateway, findOtherNodesAt);

    const [offLinkAddress] = listLeaseNodeAddresses(lease, family);
    const isCutOff = currentGateway === null || findOtherNodesAt(currentGateway).length > 0;
    if (offLinkAddress !== undefined) return { lease, address: offLinkAddress, isCutOff };

    const message = `Node ${object} has no IPv${family} address, so no route to its IPv${family} pod subnet can be created.`;
    return { rule: 'gateway-unreachable', message };
  }

  /**
   * Guesses which of a node's addresses are in a network of the BIG-IP, for use when its self IPs were not read. Selects those that
   * share the longest prefix with the BIG-IP's `publicIP`, or all addresses if none is close.
   */
  private selectAddressesClosestToPublicIP(
    lease: Lease,
    family: Family,
    addresses: readonly Address[],
  ): readonly Address[] {
    const base = findByFamily(family, this.bigip.publicIPs)?.value;
    if (base === undefined) return addresses;

    const { smallest, largest } = NODE_NETWORK_PREFIX_LENGTHS[family];
    for (let length = smallest; length >= largest; length--) {
      const matches = selectAddressesInNetworks(
        [{ family, ...subnetRange({ family, base, length }) }],
        lease,
        addresses,
      );
      if (matches.length > 0) return matches;
    }
    return addresses;
  }
}

/**
 * Describes the problem that several Nodes report the same IP. Such an IP is never chosen as a gateway, because it may be a
 * virtual IP that moves between Nodes. Declaring other IPs for all but one of these Nodes does not change that.
 */
function describeSharedAddress(
  { object }: Lease,
  address: Address,
  currentGateway: Address | null,
  findOtherNodesAt: (address: Address) => readonly string[],
): GatewayProblem {
  // Two Nodes can report the same IP (kube-vip issue 1385) or pod subnet (Kubernetes issue 127792). The advice assumes the
  // behavior of flannel v0.28.9 and kube-controller-manager 1.34.3.
  const rule = 'gateway-shared';
  const nodesAtGateway = currentGateway ? findOtherNodesAt(currentGateway) : [];
  if (currentGateway && nodesAtGateway.length > 0) {
    const message = `The route to the pods on ${object} uses the gateway ${addressToString(currentGateway)}, but Kubernetes reports that IP for ${truncatedList(nodesAtGateway)}.`;
    return { rule, severity: 'error', message };
  }

  const cause = `Nodes ${truncatedList([object, ...findOtherNodesAt(address)])} report the same IP ${addressToString(address)} in Kubernetes.`;
  const consequence =
    currentGateway === null
      ? `The gateway for the pods on ${object} cannot be determined.`
      : `The route to the pods on ${object} keeps its gateway ${addressToString(currentGateway)}.`;
  return { rule, message: `${cause} ${consequence}` };
}
