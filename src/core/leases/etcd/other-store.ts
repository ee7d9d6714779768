// flannel up to v0.17 uses etcd's v2 store, and later releases use the v3 store. flannel-bigip works on one of them. These rules notice
// nodes that use the other one. Only a lease with a TTL shows such a node, because `etcdctl migrate` leaves copies without a TTL.

import { addressToString } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import { getLeaseVtepMac, type Lease, leasePublicIPs } from '../../flannel/lease.ts';
import type { DecodedSnapshot } from '../../flannel/snapshot.ts';
import { advise, asSiteEdit, citeCommand, ifSiteFile } from '../../model/advice.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { type Site, vxlanBigips } from '../../site/site.ts';
import { filterNodeLeases, isBigipLease } from '../bigip-lease.ts';

/** Warns if the network config would be created in one etcd store (v2 or v3) while nodes have leases only in the other. */
export function checkNodesUseSameEtcdStore(
  store: DecodedSnapshot,
  otherStore: DecodedSnapshot | null,
  { bigips }: Pick<Site, 'bigips'>,
): Finding[] {
  if (store.snapshot.config !== null || otherStore === null) return [];
  const nodeCount = filterNodeLeases(store.leases, bigips).length;
  const otherNodeCount = filterNodeLeases(otherStore.leases, bigips).length;
  if (otherNodeCount === 0 || nodeCount > 0) return [];

  const { api } = otherStore.snapshot;
  const subject =
    otherNodeCount === 1
      ? '1 running node has its lease'
      : `${otherNodeCount} running nodes have their leases`;
  const releases = api === 'v2' ? 'flannel v0.17 and earlier' : 'flannel v0.18 and later';
  const message = `${subject} in etcd's ${api} store. Such nodes run ${releases}, which cannot read a network config in the ${store.snapshot.api} store.`;
  const fix = asSiteEdit(
    `To configure these nodes, pass --etcd-api ${api}, or set etcd.api: ${api} in the site file.`,
  );
  // A flannel release reads only one store: v2 in `subnet/etcdv2`, or v3 in `subnet/etcd`.
  return [liveWarning('other-store-in-use', undefined, message, fix)];
}

/** Warns if nodes have leases in the other store, and that store lacks a BIG-IP's lease or has another MAC for a node. */
export function checkStoresAgree(
  store: DecodedSnapshot,
  otherStore: DecodedSnapshot | null,
  site: Site,
): Finding[] {
  if (store.snapshot.config === null || otherStore === null) return [];
  const otherNodeLeases = filterNodeLeases(otherStore.leases, site.bigips);
  if (otherNodeLeases.length === 0) return [];

  const { api } = store.snapshot;
  const { api: otherApi } = otherStore.snapshot;
  const missingBigips = vxlanBigips(site)
    .filter((bigip) => !otherStore.leases.some((lease) => isBigipLease(lease, bigip)))
    .map(({ name }) => name);
  const nodesWithOtherMac = listNodesWithOtherMac(store.leases, otherNodeLeases);
  if (missingBigips.length === 0 && nodesWithOtherMac.length === 0) return [];

  const sentences = [
    `flannel-bigip uses etcd's ${api} store, but the ${otherApi} store also has node leases.`,
  ];
  if (missingBigips.length > 0) {
    sentences.push(
      `The ${otherApi} store has no lease for ${truncatedList(missingBigips)}, so nodes that use that store cannot send traffic there.`,
    );
  }
  if (nodesWithOtherMac.length > 0) {
    sentences.push(
      `The stores have different VTEP MACs for ${truncatedList(nodesWithOtherMac)}. If such a node uses the ${otherApi} store, a tunnel may not reach its pods.`,
    );
  }
  const migrate = citeCommand('migrate', '--from', api, '--to', otherApi);
  const fix = advise`If all nodes use the ${api} store, the other leases are left over, and expire within 24 hours. If nodes are moving to the ${otherApi} store, run ${migrate}, ${ifSiteFile(advise`move the remaining nodes, set etcd.api: ${otherApi} in the site file, and run ${citeCommand('apply')}`, 'and move the remaining nodes')}.`;
  return [liveWarning('other-store-in-use', undefined, sentences.join(' '), fix)];
}

/** Lists the public IPs of the nodes whose VTEP MAC differs between two lists of leases. */
function listNodesWithOtherMac(leases: readonly Lease[], otherLeases: readonly Lease[]): string[] {
  const indexMacsByIp = (list: readonly Lease[]) =>
    new Map(
      list.flatMap((lease) => {
        const [publicIP] = leasePublicIPs(lease);
        const mac = getLeaseVtepMac(lease);
        return publicIP && mac ? [[addressToString(publicIP), mac]] : [];
      }),
    );
  const macByIp = indexMacsByIp(leases);
  return [...indexMacsByIp(otherLeases)]
    .filter(([ip, mac]) => macByIp.has(ip) && macByIp.get(ip) !== mac)
    .map(([ip]) => ip);
}

/** The fix for leases that may be a stale copy. */
export const CHECK_FLANNELD_STORE =
  'Before you continue, check that --endpoints, --prefix and --etcd-api select the keys that flanneld uses. flannel v0.18 and later uses the v3 store.';
