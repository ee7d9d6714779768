// A Node without a lease is usual, and so is a lease without a Node. If no Node matches any lease, however, none can be annotated.

import { isNodeLease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { filterManagedNodes } from '../../leases/from-nodes.ts';
import { getObservedLeases } from '../../leases/leases.ts';
import { advise, citeCommand, ifSiteFile, nameCommand } from '../../model/advice.ts';
import { type Finding, liveError, toOutageError } from '../../model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import { needsNodeAnnotations, type Site } from '../../site/site.ts';
import { createLeaseLookupByNode } from './match-nodes.ts';

/**
 * Reports an outage if the annotations are needed, and no Node matches a lease. Ignored Nodes and their leases do not count.
 *
 * @param site null if the user has asked for the annotations without a site file
 */
export function checkAnyNodeMatches(site: Site | null, observed: ObservedState): Finding[] {
  if (site !== null && !needsNodeAnnotations(site)) return [];

  const leases = filterPodLeases(getObservedLeases(observed, site) ?? [], site ?? { bigips: [] });
  const findLeases = createLeaseLookupByNode(leases, site?.kubernetes.nodes ?? {});
  const nodes = getKnownNodes(observed.nodes);
  const managedNodes = filterManagedNodes(nodes, site);
  if (managedNodes.length === 0 || managedNodes.some((node) => findLeases(node).length > 0))
    return [];

  const ignoredLeases = new Set(nodes.flatMap(findLeases));
  if (!leases.some((lease) => isNodeLease(lease) && !ignoredLeases.has(lease))) return [];

  const message =
    'No Node matches a lease in etcd, so no Node can be annotated. CIS needs the annotations to reach pods through a tunnel.';
  const siteFile = ifSiteFile(
    'the site file.',
    advise`a site file. Create one for your BIG-IP with ${citeCommand('init')}, and run ${nameCommand('apply')} after the edit.`,
  );
  const fix = advise`Check that the kubeconfig and etcd belong to the same cluster. If flanneld uses other IPs than the kubelets, list flanneld's IP for each Node under kubernetes.nodes in ${siteFile}`;
  const error = toOutageError(liveError('node-without-lease', undefined, message, fix));
  return [{ ...error, place: 'nodes' }];
}
