import { groupBy } from '../../../util/group-by.ts';
import { addressToString } from '../../../util/net/address.ts';
import { leasePublicIPs } from '../../flannel/lease.ts';
import { appendRouteDomain } from '../../model/bigip/addresses.ts';
import { mayRunRoutingProtocol } from '../../model/bigip/device-state.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { toCanonicalIP } from '../pools/service-index.ts';
import { getResolver, type ResolvedAddress } from '../routing/resolver.ts';
import { decidePathStatus, type Passage } from './path-state.ts';
import type { Destination, PathInput } from './paths.ts';

/** The path to a node's own address, which is a pool member or the endpoint of the site's tunnel. */
export interface AddressPath extends Destination {
  readonly address: string;
  readonly isTunnelEndpoint: boolean;
  /** Where the BIG-IP sends the packets. Null if no route and no self IP matches. */
  readonly egress: ResolvedAddress | null;
}

export function evaluateAddressPaths({
  bigip,
  device,
  cluster,
  scale,
  members,
}: PathInput): AddressPath[] {
  const resolver = getResolver(device);
  const { routeDomain } = resolveDeviceNames(bigip);
  const nodeMembers = members.filter(({ kind }) => kind === 'node');
  const membersByAddress = groupBy(nodeMembers, ({ address }) => toCanonicalIP(address));
  const tunnelLeases = bigip.mode === 'vxlan' ? cluster.leases : [];
  const tunnelEndpoints = new Set(
    tunnelLeases
      .flatMap(leasePublicIPs)
      .filter(({ family }) => family === 4)
      .map(addressToString),
  );
  const mayLearnRoutes = mayRunRoutingProtocol(device, routeDomain);

  return [...new Set([...membersByAddress.keys(), ...tunnelEndpoints])].map((address) => {
    const node = cluster.findNodeByAddress(address) ?? address;
    const addressMembers = membersByAddress.get(address) ?? [];
    const egress = resolver.resolveAddress(appendRouteDomain(address, routeDomain));

    let passage: Passage = 'open';
    if ((egress?.target ?? null) === null)
      passage = egress === null && mayLearnRoutes ? 'untraced' : 'blocked';
    const evidence = scale.weigh(
      addressMembers,
      [],
      null,
      passage === 'blocked' ? 'dropped' : null,
    );
    return {
      ...decidePathStatus(evidence.proof === null ? passage : 'open', evidence, true),
      node,
      isNodeReady: cluster.isNodeReady(node),
      members: addressMembers,
      address,
      isTunnelEndpoint: tunnelEndpoints.has(address),
      egress,
    };
  });
}
