// A lease's source is the object that stores it: a Node, or a key in etcd. Its key is the lease's `object`.

import { getKnownNodes, type ObservedState } from '../model/state.ts';
import type { Site } from '../site/site.ts';
import { getObservedLeases, storesSubnetsInKubernetes } from './leases.ts';

/** Calls `visit` for each Node or each lease in etcd. Unlike `getObservedLeases`, it parses nothing. */
export function forEachLeaseSource(
  site: Site,
  observed: ObservedState,
  visit: (key: string, source: object) => void,
): void {
  if (storesSubnetsInKubernetes(site))
    for (const node of getKnownNodes(observed.nodes)) visit(node.name, node);
  else for (const lease of getObservedLeases(observed, site) ?? []) visit(lease.object, lease);
}

/** Returns a copy of the state that has only some of the Nodes, or only some of the leases in etcd. */
export function filterLeaseSources(
  site: Site,
  observed: ObservedState,
  isKept: (key: string) => boolean,
): ObservedState {
  const { nodes, etcd } = observed;
  if (storesSubnetsInKubernetes(site)) {
    if (nodes.state !== 'read') return observed;
    const value = nodes.value.filter(({ name }) => isKept(name));
    return { ...observed, nodes: { ...nodes, value } };
  }

  if (etcd.state !== 'read') return observed;
  const leases = etcd.value.keys.leases.filter(({ object }) => isKept(object));
  const value = { ...etcd.value, keys: { ...etcd.value.keys, leases } };
  return { ...observed, etcd: { ...etcd, value } };
}
