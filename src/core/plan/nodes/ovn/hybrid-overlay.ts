import { truncatedList } from '../../../../util/wording.ts';
import { CNI_DRIVERS } from '../../../cni/registry.ts';
import { filterManagedNodes } from '../../../leases/from-nodes.ts';
import { advise } from '../../../model/advice.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import type { ObservedState } from '../../../model/state.ts';
import type { Site } from '../../../site/site.ts';
import { suggestSiteEdit } from '../../../site/snippets.ts';

/**
 * Warns about Windows nodes on OVN-Kubernetes' hybrid overlay, whose pods get no routes. A Node that has neither a kubelet nor
 * the Windows label is not reported, because it represents a device such as a BIG-IP.
 */
export function checkHybridOverlayNodes(site: Site, { nodes }: ObservedState): Finding[] {
  const names = filterManagedNodes(nodes.state === 'read' ? nodes.value : [], site)
    .filter((node) => CNI_DRIVERS[site.cni].isOnHybridOverlay?.(node))
    .filter(
      ({ kubelet, labels }) => kubelet !== undefined || labels['kubernetes.io/os'] === 'windows',
    )
    .map(({ name }) => name);
  if (names.length === 0) return [];

  const skippedNodes =
    names.length === 1
      ? `The Windows node ${names[0]} is skipped.`
      : `The Windows nodes ${truncatedList(names)} are skipped.`;
  const message = `${skippedNodes} Pods on the hybrid overlay are outside the cluster's pod network, so they get no routes.`;
  const exclusion = site.kubernetes.ignoreNodes
    ? ''
    : advise` ${suggestSiteEdit({ ignoreNodes: 'kubernetes.io/os=windows' }, 'kubernetes')} The Nodes are then ignored, and this warning disappears.`;
  const fix = advise`Use NodePort Services for Windows pods that need traffic from the BIG-IP.${exclusion}`;
  // The hybrid overlay rule is derived from OVN-Kubernetes, and was not tested on OpenShift.
  return [liveWarning('node-on-hybrid-overlay', names[0], message, fix)];
}
