// During a migration between etcd's stores, a node that has moved leaves its old lease in the selected store. After a reboot, that lease
// has an outdated MAC. It is *superseded* if the node's lease in the other store has the Node's MAC, and expires later. The expiry alone
// shows nothing, because a restored backup has new TTLs. So the other store only ever confirms a MAC that a Node already has.

import { oncePerObject } from '../../../util/once-per-object.ts';
import { truncatedList } from '../../../util/wording.ts';
import { BACKEND_DATA, parseVtepMacAsJson } from '../../flannel/annotations.ts';
import { isReadableLeaseValue, type Lease } from '../../flannel/lease.ts';
import { advise, citeNodeCommand, ifSiteFile } from '../../model/advice.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { ObservedState } from '../../model/state.ts';
import { hasPodRoutes, type Site, vxlanBigips } from '../../site/site.ts';
import type { MatchedNode } from './match-nodes.ts';

/** Returns the MAC in a Node's annotations in lower case, or null if it has none. */
export const parseNodeMac = oncePerObject(
  ({ annotations }: KubeNode): string | null =>
    parseVtepMacAsJson(annotations[BACKEND_DATA] ?? '')?.toLowerCase() ?? null,
);

/** Maps the key of each superseded lease to the newer MAC. A lease that was written since the comparison is omitted. */
function indexNewerMacs({
  etcd,
  supersededLeases = [],
}: ObservedState): ReadonlyMap<string, string> {
  if (etcd.state !== 'read' || supersededLeases.length === 0) return new Map();

  const revisionByKey = new Map(
    etcd.value.keys.snapshot.leases.map(({ key, revision }) => [key, revision]),
  );
  return new Map(
    supersededLeases
      .filter(({ key, revision }) => revisionByKey.get(key) === revision)
      .map(({ key, newerMac }) => [key, newerMac]),
  );
}

/** Separates the Nodes whose leases are superseded from those whose leases count. */
export function separateSupersededLeases(
  matched: readonly MatchedNode[],
  observed: ObservedState,
): { readonly current: readonly MatchedNode[]; readonly superseded: readonly MatchedNode[] } {
  const newerMacByKey = indexNewerMacs(observed);
  if (newerMacByKey.size === 0) return { current: matched, superseded: [] };

  const isSuperseded = ({ node, lease }: MatchedNode) =>
    newerMacByKey.has(lease.key) && newerMacByKey.get(lease.key) === parseNodeMac(node);
  return {
    current: matched.filter((match) => !isSuperseded(match)),
    superseded: matched.filter(isSuperseded),
  };
}

/**
 * Gives the superseded leases the MACs that their Nodes keep, so that the entries that CIS has written for those Nodes count as right. If
 * flannel-bigip writes a tunnel's entries, it takes them from the selected store, so the leases stay as they are.
 */
export function applyNewerMacs(
  leases: readonly Lease[],
  observed: ObservedState,
  site: Site,
): readonly Lease[] {
  const newerMacByKey = indexNewerMacs(observed);
  if (newerMacByKey.size === 0 || vxlanBigips(site).some(hasPodRoutes)) return leases;

  return leases.map((lease) => {
    const vtepMAC = newerMacByKey.get(lease.object);
    if (vtepMAC === undefined || !isReadableLeaseValue(lease.value)) return lease;
    return { ...lease, value: { ...lease.value, vtepMAC } };
  });
}

/** Warns that Nodes keep their annotations, because their leases are superseded. */
export function reportSupersededLeases(
  superseded: readonly MatchedNode[],
  { etcd }: ObservedState,
): Finding[] {
  if (etcd.state !== 'read' || superseded.length === 0) return [];

  const { api } = etcd.value.keys.snapshot;
  const otherApi = api === 'v2' ? 'v3' : 'v2';
  const names = superseded.map(({ node }) => node.name).sort();
  const message = `The annotations of ${truncatedList(names)} are left unchanged, although etcd's ${api} store has another VTEP MAC. A lease in the ${otherApi} store has the annotated MAC, and expires later.`;
  const selectOtherStore = ifSiteFile(
    `set etcd.api: ${otherApi} in the site file`,
    `pass --etcd-api ${otherApi}`,
  );
  const fix = advise`Once every node uses the ${otherApi} store, ${selectOtherStore}. If such a node still uses the ${api} store, run ${citeNodeCommand('node annotate', '--etcd-api', api)} on that node.`;
  return [liveWarning('lease-superseded', names[0], message, fix)];
}
