// Records the nodes that have held each pod subnet, so that the log can give the cause of a change.

import { isDeepStrictEqual } from 'node:util';
import { getLeaseVtepMac, type Lease } from '../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { buildLeasesFromNodes } from '../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listLeaseNodeIps } from '../../../core/leases/node-addresses.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { ListTracker } from '../changes/list-tracker.ts';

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

/** Knows which nodes hold the pod subnets, and which held them before. */
export class SubnetHolders {
  readonly site: Site;
  #version = 0;
  /** The current holders, by Node name or etcd key. A Node that joins gets its entry together with its first subnet. */
  readonly #holdersByLease = new Map<string, readonly SubnetHolder[]>();
  /** The current and former holders, oldest first. */
  readonly #holdersBySubnetOrMac = new Map<string, readonly SubnetHolder[]>();
  readonly #vacatedSubnets = new Set<string>();
  readonly #nodeTracker = new ListTracker<KubeNode>(({ name }) => name);
  readonly #leaseTracker = new ListTracker<Lease>(({ object }) => object);

  constructor(site: Site) {
    this.site = site;
  }

  /** Counts the updates of the observed state, so that events can be put in order. */
  get version(): number {
    return this.#version;
  }

  /** The subnets that have only former holders, in the order in which their last node left. */
  get vacatedSubnets(): ReadonlySet<string> {
    return this.#vacatedSubnets;
  }

  /** Lists the current and former holders of a pod subnet or a VTEP MAC, oldest first. */
  listHolders(subnetOrMac: string): readonly SubnetHolder[] {
    return this.#holdersBySubnetOrMac.get(subnetOrMac) ?? [];
  }

  /** Lists the current holders of a pod subnet or a VTEP MAC. There are several only in a conflict, or for cloned machines. */
  listCurrentHolders(subnetOrMac: string): SubnetHolder[] {
    return this.listHolders(subnetOrMac).filter(({ endedAt }) => endedAt === null);
  }

  /** Records which nodes hold the pod subnets. After the first read, it parses only the Nodes and leases that have changed. */
  recordState(observed: ObservedState): void {
    this.#version++;
    const difference = this.findChangedLeases(observed);
    if (difference === null) return;
    const { isFirst, changedKeys, leases, removedKeys } = difference;

    const leasesByKey = groupBy(filterPodLeases(leases, this.site), ({ object }) => object);
    for (const key of removedKeys) {
      this.replaceHolders(key, []);
      this.#holdersByLease.delete(key);
    }
    for (const key of changedKeys) {
      const lease = leasesByKey.get(key)?.[0];
      const holders = lease ? this.buildHolders(lease, isFirst ? 0 : this.#version) : [];
      const isEstablished = isFirst || holders.length > 0 || this.#holdersByLease.has(key);
      if (isEstablished) this.replaceHolders(key, holders);
    }
  }

  /** Forgets the former holders of a subnet that no node has. */
  forgetSubnet(subnet: string): void {
    for (const holder of this.listHolders(subnet)) this.forgetHolder(holder);
    this.#vacatedSubnets.delete(subnet);
  }

  private findChangedLeases({ nodes, etcd }: ObservedState) {
    if (storesSubnetsInKubernetes(this.site)) {
      if (nodes.state !== 'read') return null;
      const { changed, ...difference } = this.#nodeTracker.update(nodes.value);
      const leases = buildLeasesFromNodes(changed, this.site);
      return { ...difference, leases, changedKeys: changed.map(({ name }) => name) };
    }

    if (etcd.state !== 'read') return null;
    const { changed, ...difference } = this.#leaseTracker.update(etcd.value.keys.leases);
    return { ...difference, leases: changed, changedKeys: changed.map(({ object }) => object) };
  }

  private buildHolders(lease: Lease, version: number): SubnetHolder[] {
    const oldHolders = this.#holdersByLease.get(lease.object);
    const ips = listLeaseNodeIps(lease);
    const mac = getLeaseVtepMac(lease);
    // A new lease in etcd does not show whether its node is new.
    const isNewNode = storesSubnetsInKubernetes(this.site) && oldHolders === undefined;
    const kind = isNewNode ? 'new-node' : 'new-subnet';
    const arrival: SubnetHolder['arrival'] = version === 0 ? null : { kind, at: version };

    return lease.subnets.map(formatSubnet).map((subnet) => {
      const old = oldHolders?.find((holder) => holder.subnet === subnet);
      if (old?.mac === mac && isDeepStrictEqual(old.ips, ips)) return old;

      const holder = { lease, subnet, ips, mac, since: version, endedAt: null };
      if (old === undefined) return { arrival, formerMac: null, ...holder };
      const formerMac = old.mac !== null && old.mac !== mac ? old.mac : old.formerMac;
      return { arrival: old.arrival, formerMac, ...holder };
    });
  }

  private replaceHolders(key: string, newHolders: readonly SubnetHolder[]): void {
    const oldHolders = this.#holdersByLease.get(key) ?? [];
    this.#holdersByLease.set(key, newHolders);

    for (const holder of newHolders.filter((holder) => !oldHolders.includes(holder))) {
      for (const indexKey of listIndexKeys(holder))
        this.#holdersBySubnetOrMac.set(indexKey, [...this.listHolders(indexKey), holder]);
      this.#vacatedSubnets.delete(holder.subnet);
    }
    for (const holder of oldHolders.filter((holder) => !newHolders.includes(holder))) {
      holder.endedAt = this.#version;
      this.forgetOldestHolders(holder.subnet);
      if (this.listCurrentHolders(holder.subnet).length === 0)
        this.#vacatedSubnets.add(holder.subnet);
    }
  }

  private forgetOldestHolders(subnet: string): void {
    const formerHolders = this.listHolders(subnet).filter(({ endedAt }) => endedAt !== null);
    for (const holder of formerHolders.slice(0, -MAX_FORMER_HOLDERS)) this.forgetHolder(holder);
  }

  private forgetHolder(holder: SubnetHolder): void {
    for (const indexKey of listIndexKeys(holder)) {
      const remaining = this.listHolders(indexKey).filter((other) => other !== holder);
      if (remaining.length > 0) this.#holdersBySubnetOrMac.set(indexKey, remaining);
      else this.#holdersBySubnetOrMac.delete(indexKey);
    }
  }
}

/** Only the IPv4 subnet is listed under the MAC, because a BIG-IP's tunnel carries no other. */
function listIndexKeys({ subnet, mac }: SubnetHolder): string[] {
  return mac === null || subnet.includes(':') ? [subnet] : [subnet, mac];
}
