/**
 * On OVN-Kubernetes, a namespace can have a primary user-defined network. Its pods also have an IP in the cluster's pod network, and
 * CIS puts that IP into pools. The pods accept only the kubelet's traffic there, so neither routes nor an external gateway help.
 */

import { truncatedList } from '../../../../util/wording.ts';
import { extractNamespace } from '../../../cis/publication.ts';
import { NODE_PORT_FIX } from '../../../leases/pod-placement.ts';
import type { Pod } from '../../../model/pod.ts';
import { getReadValue, listReadItems } from '../../../model/reading.ts';
import type { ObservedState } from '../../../model/state.ts';

/** Lists the namespaces that have a primary user-defined network. Returns none if the Namespaces were not read. */
export function listIsolatedNamespaces({ waysOut }: ObservedState): readonly string[] {
  return getReadValue(waysOut)?.isolatedNamespaces ?? [];
}

/** Lists the known pods in namespaces that have a primary user-defined network. */
export function listIsolatedPods(observed: ObservedState): readonly Pod[] {
  const namespaces = new Set(listIsolatedNamespaces(observed));
  return listReadItems(observed.pods).filter(({ service }) =>
    namespaces.has(extractNamespace(service)),
  );
}

/** Builds the message and fix for namespaces that have a primary user-defined network. */
export function explainIsolatedNamespaces(namespaces: readonly string[]) {
  const namespacesHave = namespaces.length === 1 ? 'That namespace has' : 'These namespaces have';
  return {
    message: `Routes cannot reach the pods in ${truncatedList(namespaces)}. ${namespacesHave} a primary user-defined network, so only the kubelet can reach the pods' IPs in the default cluster network.`,
    advice: NODE_PORT_FIX,
  };
}
