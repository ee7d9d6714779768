import { isDeepStrictEqual } from 'node:util';
import { getLeaseVtepMac, type Lease } from '../../../core/flannel/lease.ts';
import { filterPodLeases } from '../../../core/leases/bigip-lease.ts';
import { buildLeasesFromNodes } from '../../../core/leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { listLeaseNodeIps } from '../../../core/leases/node-addresses.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { groupBy } from '../../../util/group-by.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import type { Ledger, SubnetHolder } from './ledger.ts';

/** An autoscaling cluster reuses its subnets without end, so only this many former holders are remembered for each. */
const MAX_FORMER_HOLDERS = 8;

/** Records which nodes hold the pod subnets. After the first read, it parses only the Nodes and leases that have changed. */
export function recordHolders(ledger: Ledger, observed: ObservedState): void {
  ledger.version++;
  const difference = findChangedLeases(ledger, observed);
  if (difference === null) return;
  const { isFirst, changedKeys, leases, removedKeys } = difference;

  const leasesByKey = groupBy(filterPodLeases(leases, ledger.site), ({ object }) => object);
  for (const key of removedKeys) {
    replaceHolders(ledger, key, []);
    ledger.holdersByLease.delete(key);
  }
  for (const key of changedKeys) {
    const lease = leasesByKey.get(key)?.[0];
    const holders = lease ? buildHolders(ledger, lease, isFirst ? 0 : ledger.version) : [];
    const isEstablished = isFirst || holders.length > 0 || ledger.holdersByLease.has(key);
    if (isEstablished) replaceHolders(ledger, key, holders);
  }
}

function findChangedLeases(ledger: Ledger, { nodes, etcd }: ObservedState) {
  if (storesSubnetsInKubernetes(ledger.site)) {
    if (nodes.state !== 'read') return null;
    const { changed, ...difference } = ledger.nodeTracker.update(nodes.value);
    const leases = buildLeasesFromNodes(changed, ledger.site);
    return { ...difference, leases, changedKeys: changed.map(({ name }) => name) };
  }

  if (etcd.state !== 'read') return null;
  const { changed, ...difference } = ledger.leaseTracker.update(etcd.value.keys.leases);
  return { ...difference, leases: changed, changedKeys: changed.map(({ object }) => object) };
}

function buildHolders(ledger: Ledger, lease: Lease, version: number): SubnetHolder[] {
  const oldHolders = ledger.holdersByLease.get(lease.object);
  const ips = listLeaseNodeIps(lease);
  const mac = getLeaseVtepMac(lease);
  // A new lease in etcd does not show whether its node is new.
  const isNewNode = storesSubnetsInKubernetes(ledger.site) && oldHolders === undefined;
  const kind = isNewNode ? 'new-node' : 'new-subnet';
  const arrival: SubnetHolder['arrival'] = version === 0 ? null : { kind, at: version };

  return lease.subnets.map(formatSubnet).map((subnet) => {
    const old = oldHolders?.find((holder) => holder.subnet === subnet);
    if (old?.mac === mac && isDeepStrictEqual(old.ips, ips)) return old;

    const holder = { lease, subnet, ips, mac, since: version, endedAt: null };
    if (old === undefined) return { ...holder, arrival, formerMac: null };
    const formerMac = old.mac !== null && old.mac !== mac ? old.mac : old.formerMac;
    return { ...holder, arrival: old.arrival, formerMac };
  });
}

function replaceHolders(ledger: Ledger, key: string, newHolders: readonly SubnetHolder[]): void {
  const oldHolders = ledger.holdersByLease.get(key) ?? [];
  ledger.holdersByLease.set(key, newHolders);

  for (const holder of newHolders.filter((holder) => !oldHolders.includes(holder))) {
    for (const indexKey of listIndexKeys(holder))
      ledger.holdersBySubnetOrMac.set(indexKey, [...ledger.listHolders(indexKey), holder]);
  }
  for (const holder of oldHolders.filter((holder) => !newHolders.includes(holder))) {
    holder.endedAt = ledger.version;
    forgetOldestHolders(ledger, holder.subnet);
  }
}

function forgetOldestHolders(ledger: Ledger, subnet: string): void {
  const formerHolders = ledger.listHolders(subnet).filter(({ endedAt }) => endedAt !== null);
  for (const holder of formerHolders.slice(0, -MAX_FORMER_HOLDERS)) {
    for (const indexKey of listIndexKeys(holder)) {
      const remaining = ledger.listHolders(indexKey).filter((other) => other !== holder);
      if (remaining.length > 0) ledger.holdersBySubnetOrMac.set(indexKey, remaining);
      else ledger.holdersBySubnetOrMac.delete(indexKey);
    }
  }
}

/** Only the IPv4 subnet is listed under the MAC, because a BIG-IP's tunnel carries no other. */
function listIndexKeys({ subnet, mac }: SubnetHolder): string[] {
  return mac === null || subnet.includes(':') ? [subnet] : [subnet, mac];
}
