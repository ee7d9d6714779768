/** Presents the changes of a plan as flanneld sees them: as leases that are written or deleted, in etcd or on Nodes. */

import { isReadableLeaseValue, type Lease } from '../../flannel/lease.ts';
import {
  buildUnreadKey,
  type DecodedSnapshot,
  decodeSnapshot,
  subnetsFolder,
} from '../../flannel/snapshot.ts';
import { findNestedNetwork } from '../../leases/etcd/nested-network.ts';
import { isMachineNode, parseFlannelAnnotations } from '../../leases/from-nodes.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import type { Change, EtcdChange, NodeChange } from '../../model/change.ts';
import { type KubeNode, parseIpv4PodSubnet } from '../../model/kube-node.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import { MAC_FROM_DEVICE, type Site } from '../../site/site.ts';

export interface LeaseWrites {
  readonly place: 'etcd' | 'nodes';
  /** The leases before the plan. */
  readonly leases: readonly Lease[];
  /** The writes in their order. `after` is undefined for a deletion. */
  readonly writes: readonly { readonly object: string; readonly after: Lease | undefined }[];
  /** The backend of the network config. It is undefined if the config is unknown. */
  readonly backendType?: string | undefined;
}

/** Returns null if no lease that flanneld reads is known. */
export function listLeaseWrites(
  changes: readonly Change[],
  { etcd, nodes }: ObservedState,
  site: Site | null,
): LeaseWrites | null {
  const mayUseNodes = site ? storesSubnetsInKubernetes(site) : etcd.state !== 'read';
  if (mayUseNodes) return listNodeWrites(changes, getKnownNodes(nodes));
  if (etcd.state !== 'read' || etcd.value.enclosingPrefix !== undefined) return null;
  return listKeyWrites(changes, etcd.value.keys);
}

function listKeyWrites(changes: readonly Change[], store: DecodedSnapshot): LeaseWrites {
  const { snapshot, config } = store;
  const usedFolder = subnetsFolder(findNestedNetwork(store)?.prefix ?? snapshot.prefix);
  const writes = changes.flatMap((change) => {
    if (change.kind !== 'lease' || !change.object.startsWith(usedFolder)) return [];
    const keys = change.value === null ? [] : [buildUnreadKey(change.object, change.value)];
    const [after] = decodeSnapshot({ ...snapshot, config: null, leases: keys }).leases;
    return { object: change.object, after: after && keepPendingMac(after, change) };
  });

  // A key in a subfolder is misplaced. Without a config, the subfolder may hold a network of its own.
  const leases = store.leases.filter(({ name }) => config === null || !name.includes('/'));
  return { place: 'etcd', leases, writes, backendType: config?.backendType.toLowerCase() };
}

function listNodeWrites(changes: readonly Change[], nodes: readonly KubeNode[]): LeaseWrites {
  const bigipNodes = nodes.filter((node) => !isMachineNode(node));
  const writes = changes
    .filter((change) => change.kind === 'node')
    .map((change) => {
      const { object, action } = change;
      if (action === 'delete') return { object, after: undefined };

      const node = bigipNodes.find(({ name }) => name === object);
      const annotations = Object.entries({ ...node?.annotations, ...change.after });
      const after = convertToReservation({
        name: object,
        podCIDRs: change.podCIDR ? [change.podCIDR] : (node?.podCIDRs ?? []),
        annotations: Object.fromEntries(annotations.map(([key, value]) => [key, value ?? ''])),
      });
      return { object, after: keepPendingMac(after, change) };
    });
  const leases = nodes.map(
    (node): Lease => ({
      ...convertToReservation(node),
      holder: isMachineNode(node) ? 'node' : 'reservation',
    }),
  );
  return { place: 'nodes', leases, writes };
}

function convertToReservation(node: Pick<KubeNode, 'name' | 'podCIDRs' | 'annotations'>): Lease {
  const subnet = parseIpv4PodSubnet(node);
  return {
    name: node.name,
    object: node.name,
    subnets: subnet ? [subnet] : [],
    value: parseFlannelAnnotations(node),
    holder: 'reservation',
    addresses: [],
  };
}

/** Decoding drops the placeholder for the MAC of a tunnel that the plan creates, which would make the lease look unusable. */
function keepPendingMac(lease: Lease, { awaits }: EtcdChange | NodeChange): Lease {
  if (awaits === undefined || !isReadableLeaseValue(lease.value)) return lease;
  return { ...lease, value: { ...lease.value, vtepMAC: lease.value.vtepMAC ?? MAC_FROM_DEVICE } };
}
