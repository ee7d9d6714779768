import { isDeepStrictEqual } from 'node:util';
import { getLeaseVtepMac, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases } from '../../leases/bigip-lease.ts';
import { buildLeasesFromNodes } from '../../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import type { ObservedState } from '../../model/state.ts';
import { formatSubnet } from '../../net/address.ts';
import type { Site } from '../../site/site.ts';
import { listLeaseNodeIps } from '../../traffic/connected-networks.ts';
import { groupBy } from '../../util/group-by.ts';
import { ListTracker } from './list-tracker.ts';

/** An autoscaling cluster reuses its subnets without end, so only this many former holders are remembered for each. */
const MAX_FORMER_HOLDERS = 8;

/**
 * A node during the time in which it had one pod subnet and the same addresses. Times are versions of the observed state, and 0 stands
 * for the first read.
 */
export interface SubnetHolder {
  readonly lease: Lease;
  readonly subnet: string;
  readonly ips: readonly string[];
  readonly mac: string | null;
  readonly since: number;
  /** Null while the node still has the subnet and the addresses. */
  endedAt: number | null;
  /** How and when the node got the subnet. Null if the node already had the subnet at the first read. */
  readonly arrival: { readonly kind: 'new-node' | 'new-subnet'; readonly at: number } | null;
  /** The VTEP MAC that the node had before `mac`. Null if it has had no other. */
  readonly formerMac: string | null;
}

/** Remembers which nodes have held each pod subnet. After the first read, it parses only the Nodes and leases that have changed. */
export class SubnetHolders {
  readonly #nodes = new ListTracker<KubeNode>(({ name }) => name);
  readonly #etcdLeases = new ListTracker<Lease>(({ object }) => object);
  /** The current holders, by the name of the Node or the key of the lease in etcd. */
  readonly #byLease = new Map<string, readonly SubnetHolder[]>();
  /** The current and former holders, by pod subnet and by VTEP MAC, oldest first. */
  readonly #bySubnetOrMac = new Map<string, readonly SubnetHolder[]>();
  /** The keys of the Nodes and leases that had a subnet or existed at the first read, and that still exist. */
  readonly #establishedKeys = new Set<string>();

  constructor(readonly site: Site) {}

  update(observed: ObservedState, version: number): void {
    const difference = this.findChangedLeases(observed);
    if (difference === null) return;
    const { isFirst, changedKeys, leases, removedKeys } = difference;

    const leasesByKey = groupBy(filterPodLeases(leases, this.site), ({ object }) => object);
    for (const key of removedKeys) {
      this.replaceHolders(key, undefined, version);
      this.#establishedKeys.delete(key);
    }
    for (const key of changedKeys) {
      this.replaceHolders(key, leasesByKey.get(key)?.[0], isFirst ? 0 : version);
      if (isFirst || this.#byLease.has(key)) this.#establishedKeys.add(key);
    }
  }

  /** Lists the current and former holders of a pod subnet or a VTEP MAC, oldest first. */
  list(subnetOrMac: string): readonly SubnetHolder[] {
    return this.#bySubnetOrMac.get(subnetOrMac) ?? [];
  }

  /** Lists the current holders of a pod subnet or a VTEP MAC. There are several only in a conflict, or for cloned machines. */
  listCurrent(subnetOrMac: string): SubnetHolder[] {
    return this.list(subnetOrMac).filter(({ endedAt }) => endedAt === null);
  }

  private findChangedLeases({ nodes, etcd }: ObservedState) {
    if (storesSubnetsInKubernetes(this.site)) {
      if (nodes.state !== 'read') return null;
      const { changed, ...difference } = this.#nodes.update(nodes.value);
      const leases = buildLeasesFromNodes(changed, this.site);
      return { ...difference, leases, changedKeys: changed.map(({ name }) => name) };
    }

    if (etcd.state !== 'read') return null;
    const { changed, ...difference } = this.#etcdLeases.update(etcd.value.keys.leases);
    return { ...difference, leases: changed, changedKeys: changed.map(({ object }) => object) };
  }

  private replaceHolders(key: string, lease: Lease | undefined, version: number): void {
    const oldHolders = this.#byLease.get(key) ?? [];
    const newHolders = lease ? this.buildHolders(lease, oldHolders, version) : [];
    if (newHolders.length > 0) this.#byLease.set(key, newHolders);
    else this.#byLease.delete(key);

    for (const holder of newHolders.filter((holder) => !oldHolders.includes(holder))) {
      for (const name of listIndexKeys(holder))
        this.#bySubnetOrMac.set(name, [...this.list(name), holder]);
    }
    for (const holder of oldHolders.filter((holder) => !newHolders.includes(holder))) {
      holder.endedAt = version;
      this.forgetOldestHolders(holder.subnet);
    }
  }

  private buildHolders(
    lease: Lease,
    oldHolders: readonly SubnetHolder[],
    version: number,
  ): SubnetHolder[] {
    const ips = listLeaseNodeIps(lease);
    const mac = getLeaseVtepMac(lease);
    // A new lease in etcd does not show whether its node is new.
    const isNewNode =
      storesSubnetsInKubernetes(this.site) && !this.#establishedKeys.has(lease.object);
    const kind = isNewNode ? 'new-node' : 'new-subnet';

    return lease.subnets.map(formatSubnet).map((subnet) => {
      const old = oldHolders.find((holder) => holder.subnet === subnet);
      if (old?.mac === mac && isDeepStrictEqual(old.ips, ips)) return old;

      const holder = { lease, subnet, ips, mac, since: version, endedAt: null };
      if (old === undefined)
        return {
          ...holder,
          arrival: version === 0 ? null : { kind, at: version },
          formerMac: null,
        };
      const formerMac = old.mac !== null && old.mac !== mac ? old.mac : old.formerMac;
      return { ...holder, arrival: old.arrival, formerMac };
    });
  }

  private forgetOldestHolders(subnet: string): void {
    const formerHolders = this.list(subnet).filter(({ endedAt }) => endedAt !== null);
    for (const holder of formerHolders.slice(0, -MAX_FORMER_HOLDERS)) {
      for (const name of listIndexKeys(holder)) {
        const remaining = this.list(name).filter((other) => other !== holder);
        if (remaining.length > 0) this.#bySubnetOrMac.set(name, remaining);
        else this.#bySubnetOrMac.delete(name);
      }
    }
  }
}

/** Only the IPv4 subnet is listed under the MAC, because a BIG-IP's tunnel carries no other. */
function listIndexKeys({ subnet, mac }: SubnetHolder): string[] {
  return mac === null || subnet.includes(':') ? [subnet] : [subnet, mac];
}
