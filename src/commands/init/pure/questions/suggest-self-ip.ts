import {
  parseBigipSubnet,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import { containsAddress } from '../../../../util/net/address.ts';
import type { InitFacts } from '../answers.ts';
import { listNodeIpv4Addresses } from '../node-addresses.ts';

/**
 * Finds the BIG-IP self IP whose network contains the most nodes. Returns undefined if no self IP
 * shares a network with a node.
 *
 * @returns that `address` without its prefix length, and in `connectedNodes` the number of nodes
 *   that share a network with any of the self IPs
 */
export function findSelfIpInNodeNetwork(selfIps: readonly string[], facts: InitFacts) {
  const addressesByNode = listNodeIpv4Addresses(facts);
  const candidates = selfIps.flatMap((selfIp) => {
    const network = parseBigipSubnet(selfIp);
    if (network?.family !== 4) return [];
    const nodes = addressesByNode.filter((addresses) =>
      addresses.some((address) => containsAddress(network, address)),
    );
    return nodes.length > 0 ? [{ address: stripRouteDomainAndMask(selfIp), nodes }] : [];
  });

  const [best] = candidates.toSorted((a, b) => b.nodes.length - a.nodes.length);
  const connectedNodes = new Set(candidates.flatMap(({ nodes }) => nodes)).size;
  return best && { address: best.address, connectedNodes };
}

/**
 * Suggests the self IP through which a BIG-IP reaches the nodes. A self IP in the nodes' network is
 * preferred. The fallback is the BIG-IP's only self IP, but not for static routes, which require
 * the nodes' network.
 */
export function suggestPublicIP(
  selfIps: readonly string[],
  usesStaticRoutes: boolean,
  facts: InitFacts,
): string | undefined {
  const inNodeNetwork = findSelfIpInNodeNetwork(selfIps, facts)?.address;
  if (inNodeNetwork) return inNodeNetwork;
  if (usesStaticRoutes && listNodeIpv4Addresses(facts).length > 0) return undefined;
  return selfIps.length === 1 ? stripRouteDomainAndMask(selfIps[0] ?? '') : undefined;
}
