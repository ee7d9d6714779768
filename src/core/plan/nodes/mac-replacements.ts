// A Node's MAC can be newer than its lease in etcd: flanneld may have moved to etcd's other store, or to `--kube-subnet-mgr`. Such a lease
// never gets another MAC. So if `watch` has seen a lease change from the Node's MAC to another, the lease is in use, and needs no check.

import { formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { detectAnnotationWriter } from '../../flannel/annotations.ts';
import { getLeaseVtepMac } from '../../flannel/lease.ts';
import type { DecodedSnapshot, StoredLease } from '../../flannel/snapshot.ts';
import { filterNodeLeases } from '../../leases/bigip-lease.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { Risk } from '../../model/risk.ts';
import {
  getKnownEtcdLeases,
  getKnownNodes,
  type ObservedState,
  type SupersededLease,
} from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { createLeaseLookupByNode, type MatchedNode } from './match-nodes.ts';
import { parseNodeMac } from './superseded-leases.ts';

/** The v2 store rounds a TTL up, the v3 store rounds it down, and the two are not read at the same moment. */
const TTL_TOLERANCE_SECONDS = 2;

/** A lease that has another MAC than its Node, and may be the older of the two. */
export interface DoubtfulLease {
  readonly node: KubeNode;
  readonly nodeMac: string;
  readonly lease: StoredLease;
}

/** A doubtful lease, with the node's lease in etcd's other store, which has the Node's MAC. */
interface RivalLeases extends DoubtfulLease {
  readonly otherLease: StoredLease;
}

export function listDoubtfulLeases(
  matched: readonly MatchedNode[],
  { etcd, watchHistory }: ObservedState,
): DoubtfulLease[] {
  const differing = matched.filter(({ node, lease }) => parseNodeMac(node) !== lease.mac);
  const keys = new Set(differing.map(({ lease }) => lease.key));
  const allLeases = getKnownEtcdLeases(etcd);
  const leases = allLeases.filter(({ object }) => keys.has(object));
  const leaseByKey = new Map(leases.map((lease) => [lease.object, lease]));
  const formerAddresses = watchHistory?.leaseEvents?.formerAddresses;

  return differing.flatMap(({ node, lease: { key } }) => {
    const nodeMac = parseNodeMac(node);
    const lease = leaseByKey.get(key);
    if (!lease || !nodeMac) return [];
    const hadNodeMac = lease.subnets.some((subnet) =>
      formerAddresses?.get(formatSubnet(subnet))?.has(nodeMac),
    );
    return hadNodeMac ? [] : { node, nodeMac, lease };
  });
}

/** Pairs each doubtful lease with its rival in the other store, if it has one. Only leases with a TTL show when they were written. */
export function findRivalLeases(
  doubtfulLeases: readonly DoubtfulLease[],
  otherStore: DecodedSnapshot,
  site: Site | null,
): RivalLeases[] {
  const otherLeases = filterNodeLeases(otherStore.leases, site?.bigips ?? []);
  const findLeases = createLeaseLookupByNode(otherLeases, site?.kubernetes.nodes);
  return doubtfulLeases
    .filter(({ lease }) => lease.stored.expires)
    .flatMap((doubtful) =>
      findLeases(doubtful.node)
        .filter((otherLease) => getLeaseVtepMac(otherLease) === doubtful.nodeMac)
        .map((otherLease) => ({ ...doubtful, otherLease })),
    );
}

/** Selects the leases whose rivals expire later. The TTLs are in seconds, by etcd key. */
export function selectSupersededLeases(
  rivals: readonly RivalLeases[],
  ttls: ReadonlyMap<string, number>,
  otherTtls: ReadonlyMap<string, number>,
): SupersededLease[] {
  return rivals.flatMap(({ lease: { stored }, otherLease, nodeMac }) => {
    const ttl = ttls.get(stored.key);
    const otherTtl = otherTtls.get(otherLease.stored.key);
    if (ttl === undefined || otherTtl === undefined) return [];
    const expiresLater = otherTtl > ttl + TTL_TOLERANCE_SECONDS;
    return expiresLater ? { key: stored.key, revision: stored.revision, newerMac: nodeMac } : [];
  });
}

/** Either sign alone shows nothing: some boot scripts write a VNI, and the condition stays after a move back to etcd. */
function hasMacFromFlanneld({ hasFlanneld, annotations }: KubeNode): boolean {
  return hasFlanneld === true && detectAnnotationWriter(annotations) === 'flanneld';
}

/** Returns whether any Node has a MAC that flanneld wrote, which is quicker than matching the Nodes to their leases. */
export function hasAnyMacFromFlanneld({ nodes }: ObservedState): boolean {
  return getKnownNodes(nodes).some(hasMacFromFlanneld);
}

/** Reports the Nodes on which a doubtful lease would replace a MAC that flanneld wrote. */
export function assessFlanneldMacs(
  matched: readonly MatchedNode[],
  observed: ObservedState,
): Risk[] {
  const flanneldMatches = matched.filter(({ node }) => hasMacFromFlanneld(node));
  const objects = listDoubtfulLeases(flanneldMatches, observed)
    .map(({ node }) => node.name)
    .sort();
  if (objects.length === 0) return [];

  const message = `flanneld wrote the VTEP MAC of ${truncatedList(objects)} while it ran with --kube-subnet-mgr, and etcd has another MAC. If flanneld still has that flag, the MAC in etcd is outdated, and copying it cuts off the pods there. Replace the MAC only if flanneld has moved back to etcd.`;
  return [{ id: 'flanneld-mac-replaced', place: 'nodes', objects, message }];
}

/** Lists the names of the Nodes on which a plan would replace a MAC that flanneld wrote. */
export function listNodesWithFlanneldMac(risks: readonly Risk[]): string[] {
  return risks.flatMap(({ id, objects }) => (id === 'flanneld-mac-replaced' ? objects : []));
}
