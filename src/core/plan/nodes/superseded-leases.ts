// A node's lease is *superseded* if its Node is known to have a newer MAC. The Node then keeps its annotations. There are two causes:
//
// - During a migration between etcd's stores, a node that has moved leaves its old lease in the selected store. After a reboot, that lease
//   has an outdated MAC. That is known if the node's lease in the other store has the Node's MAC, and expires later. The expiry alone shows
//   nothing, because a restored backup has new TTLs. So the other store only ever confirms a MAC that a Node already has.
// - A restored snapshot has brought back a lease that `watch` has seen replaced.

import { oncePerObject } from '../../../util/once-per-object.ts';
import { truncatedList } from '../../../util/wording.ts';
import { readMacLikeCis } from '../../flannel/annotations.ts';
import { isReadableLeaseValue, type Lease } from '../../flannel/lease.ts';
import { advise, citeNodeCommand, ifSiteFile } from '../../model/advice.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import { hasPodRoutes, type Site, vxlanBigips } from '../../site/site.ts';
import { createLeaseLookupByNode, type MatchedNode } from './match-nodes.ts';

/** Works like `readMacLikeCis`, but parses the annotation of each Node only once. */
export const parseNodeMac = oncePerObject(({ annotations }: KubeNode): string | null =>
  readMacLikeCis(annotations),
);

/** Maps the key of each lease that the other store supersedes to the newer MAC. A lease that was written since the comparison is omitted. */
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

/** Maps the key of each lease that a restore has made outdated to the MAC of its Node. */
function indexKeptMacs(
  leases: readonly Lease[],
  { nodes, watchHistory }: ObservedState,
  site: Site,
): ReadonlyMap<string, string> {
  const outdatedKeys = watchHistory?.outdatedLeaseKeys;
  if (!outdatedKeys?.size) return new Map();

  const outdatedLeases = leases.filter(({ object }) => outdatedKeys.has(object));
  const findLeases = createLeaseLookupByNode(outdatedLeases, site.kubernetes.nodes);
  return new Map(
    getKnownNodes(nodes).flatMap((node) => {
      const mac = parseNodeMac(node);
      return mac === null ? [] : findLeases(node).map(({ object }) => [object, mac] as const);
    }),
  );
}

/** A Node without a MAC still gets the outdated one, because CIS would otherwise write no ARP entries for any node. */
function isSupersededByRestore({ node, lease }: MatchedNode, observed: ObservedState): boolean {
  if (!observed.watchHistory?.outdatedLeaseKeys?.has(lease.key)) return false;
  const nodeMac = parseNodeMac(node);
  return nodeMac !== null && nodeMac !== lease.mac;
}

/** Separates the Nodes whose leases are superseded from those whose leases count. */
export function separateSupersededLeases(
  matched: readonly MatchedNode[],
  observed: ObservedState,
): { readonly current: readonly MatchedNode[]; readonly superseded: readonly MatchedNode[] } {
  const newerMacByKey = indexNewerMacs(observed);
  if (newerMacByKey.size === 0 && !observed.watchHistory?.outdatedLeaseKeys?.size)
    return { current: matched, superseded: [] };

  const isSuperseded = (match: MatchedNode) =>
    newerMacByKey.get(match.lease.key) === parseNodeMac(match.node) ||
    isSupersededByRestore(match, observed);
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
  const newerMacByKey = new Map([
    ...indexNewerMacs(observed),
    ...indexKeptMacs(leases, observed, site),
  ]);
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
  observed: ObservedState,
): Finding[] {
  const restored = superseded.filter((match) => isSupersededByRestore(match, observed));
  const moved = superseded.filter((match) => !isSupersededByRestore(match, observed));
  return [...reportRestoredLeases(restored), ...reportMovedLeases(moved, observed)];
}

function reportRestoredLeases(restored: readonly MatchedNode[]): Finding[] {
  if (restored.length === 0) return [];

  const names = restored.map(({ node }) => node.name).sort();
  const message = `The annotations of ${truncatedList(names)} are left unchanged, although etcd has another VTEP MAC. watch saw a newer MAC replace that one, so etcd was probably restored from a snapshot.`;
  const fix = `Restart flanneld on ${truncatedList(names)}, so that it writes the current MAC to etcd. Until then, other flannel-bigip commands take the old MAC for the right one.`;
  return [liveWarning('lease-superseded', names[0], message, fix)];
}

function reportMovedLeases(moved: readonly MatchedNode[], { etcd }: ObservedState): Finding[] {
  if (etcd.state !== 'read' || moved.length === 0) return [];

  const { api } = etcd.value.keys.snapshot;
  const otherApi = api === 'v2' ? 'v3' : 'v2';
  const names = moved.map(({ node }) => node.name).sort();
  const message = `The annotations of ${truncatedList(names)} are left unchanged, although etcd's ${api} store has another VTEP MAC. A lease in the ${otherApi} store has the annotated MAC, and expires later.`;
  const selectOtherStore = ifSiteFile(
    `set etcd.api: ${otherApi} in the site file`,
    `pass --etcd-api ${otherApi}`,
  );
  const fix = advise`Once every node uses the ${otherApi} store, ${selectOtherStore}. If such a node still uses the ${api} store, run ${citeNodeCommand('node annotate', '--etcd-api', api)} on that node.`;
  return [liveWarning('lease-superseded', names[0], message, fix)];
}
