/**
 * An Azure virtual network forwards each packet by its destination, using the route table of the sender's subnet. The
 * next hop that the sender chose has no effect. With kubenet, AKS maintains a route to each podCIDR in such a table.
 *
 * Sources: Microsoft Learn, "Virtual network traffic routing" and "Use kubenet networking with your own IP address
 * ranges in Azure Kubernetes Service (AKS)". This was not tested on Azure.
 */
import { AKS_LABEL } from '../../cluster/clouds.ts';
import { doAllMachinesMatch } from '../../cluster/cluster-facts.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';

/** Warns that the BIG-IP's routes do not decide whether it reaches the pods of an AKS cluster with kubenet. */
export function checkAzureRouteTable({ cni }: Site, observed: ObservedState): Finding[] {
  // Of the plugins that AKS provides, only kubenet uses podCIDRs. A new Node may not have its podCIDR yet.
  const nodes = getKnownNodes(observed.nodes);
  const usesPodCidrs = cni === 'pod-cidr' && nodes.some(({ podCIDRs }) => podCIDRs.length > 0);
  if (!usesPodCidrs || !doAllMachinesMatch(nodes, ({ labels }) => AKS_LABEL in labels)) return [];

  const message =
    "This cluster appears to be AKS with kubenet. Azure ignores the next hops of the BIG-IP's routes, and forwards packets by the route table of the BIG-IP's subnet. Pods may be unreachable although the routes are in sync.";
  const fix =
    "Make sure that the cluster's Azure route table is associated with the BIG-IP's subnet. That replaces any other route table of the subnet, so first copy the routes that you still need. The BIG-IP then needs only one route, to the cluster CIDR through that subnet's gateway.";
  return [{ ...liveWarning('azure-route-table', undefined, message, fix), place: 'nodes' }];
}
