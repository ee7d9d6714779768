// A restored snapshot brings back each lease with the revision that it had then. A node's lease is *outdated* if it is back at a MAC that
// `watch` has seen replaced, and at a revision from before that change. A lower revision alone shows nothing, because a flanneld that has
// waited for etcd writes its new MAC right after the restore. Only the v3 store is evaluated, because a snapshot omits the v2 store.

import { getLeaseVtepMac, isNodeLease } from '../../../core/flannel/lease.ts';
import type { DecodedSnapshot, StoredKey, StoredLease } from '../../../core/flannel/snapshot.ts';
import { listLeaseNodeIps } from '../../../core/leases/node-addresses.ts';

/** flanneld renews its lease about once a day, so the versions reach back about a month. */
const MAX_VERSIONS_PER_NODE = 32;

/** An autoscaling cluster may never reuse an IP. This is twice the number of nodes that Kubernetes supports. */
const MAX_NODES = 10_000;

interface LeaseVersion {
  readonly mac: string | null;
  readonly revision: string;
  readonly clusterId: string | null;
}

export class OutdatedLeases {
  /** The versions of each node's lease, in the order in which they first appeared. A node is known by its IP, as its subnet can change. */
  readonly #versionsByNode = new Map<string, readonly LeaseVersion[]>();
  #lastLeases: ReadonlyMap<string, StoredKey> = new Map();
  #lastOutdatedKeys: ReadonlySet<string> = new Set();

  /** Records a state of etcd, and returns the etcd keys of its outdated leases. */
  update({ snapshot: { api, clusterId }, leases }: DecodedSnapshot): ReadonlySet<string> {
    const nodeLeases = api === 'v3' ? leases.filter(isNodeLease) : [];
    const outdatedKeys = new Set<string>();
    for (const lease of nodeLeases) {
      const { key, revision, value } = lease.stored;
      const last = this.#lastLeases.get(key);
      const isUnchanged = last?.revision === revision && last.value === value;
      const isOutdated = isUnchanged
        ? this.#lastOutdatedKeys.has(key)
        : this.recordVersion(lease, clusterId);
      if (isOutdated) outdatedKeys.add(key);
    }

    this.#lastOutdatedKeys = outdatedKeys;
    this.#lastLeases = new Map(nodeLeases.map(({ stored }) => [stored.key, stored]));
    return outdatedKeys;
  }

  /** Records a lease that has changed. Returns whether the lease is outdated. */
  private recordVersion(lease: StoredLease, clusterId: string | null): boolean {
    const node = listLeaseNodeIps(lease).join();
    const mac = getLeaseVtepMac(lease);
    const { revision } = lease.stored;
    const versions = this.#versionsByNode.get(node) ?? [];
    const known = versions.find((version) => version.mac === mac && version.revision === revision);
    if (known) return isReplacedBy(known, versions.at(-1) ?? known);
    if (this.predatesReplacedVersion(lease, versions)) return true;

    // The map is ordered by the time of the last change, so its first node has been gone the longest.
    this.#versionsByNode.delete(node);
    this.#versionsByNode.set(
      node,
      [...versions, { mac, revision, clusterId }].slice(-MAX_VERSIONS_PER_NODE),
    );
    const [oldestNode = node] = this.#versionsByNode.keys();
    if (this.#versionsByNode.size > MAX_NODES) this.#versionsByNode.delete(oldestNode);
    return false;
  }

  /** A snapshot can be older than the first version that `watch` saw, because each renewal gives a lease a new revision. */
  private predatesReplacedVersion(lease: StoredLease, versions: readonly LeaseVersion[]): boolean {
    const revision = BigInt(lease.stored.revision);
    const last = this.#lastLeases.get(lease.stored.key);
    const wasWrittenAgain = last !== undefined && BigInt(last.revision) < revision;
    if (wasWrittenAgain) return false;

    return versions.some(
      (version) =>
        version.mac === getLeaseVtepMac(lease) &&
        BigInt(version.revision) > revision &&
        isReplacedBy(version, versions.at(-1) ?? version),
    );
  }
}

/** A version that appeared later need not be newer: it can come from an older snapshot, or from another cluster. */
function isReplacedBy(version: LeaseVersion, latest: LeaseVersion): boolean {
  return (
    latest.mac !== version.mac &&
    latest.clusterId === version.clusterId &&
    BigInt(latest.revision) > BigInt(version.revision)
  );
}
