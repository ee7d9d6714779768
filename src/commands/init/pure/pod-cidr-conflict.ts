import { isMachineNode } from '../../../core/leases/from-nodes.ts';
import { parseIpv4PodSubnet } from '../../../core/model/kube-node.ts';
import { parseSubnet, subnetsOverlap } from '../../../util/net/address.ts';
import type { InitFacts } from './answers.ts';
import type { PartialBigip } from './site-draft.ts';

/** With leases in Kubernetes, says which Node already has a BIG-IP's subnet. Returns null if there is no such Node. */
export function describePodCidrConflict(
  { name, subnet }: PartialBigip,
  { cluster }: InitFacts,
): string | null {
  const bigipSubnet = parseSubnet(subnet ?? '');
  const holder = cluster?.nodes.filter(isMachineNode).find((node) => {
    const nodeSubnet = parseIpv4PodSubnet(node);
    return (
      node.name !== name && bigipSubnet && nodeSubnet && subnetsOverlap(bigipSubnet, nodeSubnet)
    );
  });
  if (holder === undefined) return null;
  return `Subnet ${subnet} of ${name} is already in use as the podCIDR of Node ${holder.name}. Choose another subnet. Without subnet= in --bigip, Kubernetes allocates one.`;
}
