import type { Lease } from '../../flannel/lease.ts';
import { listLeaseNodeIps, listNodeIps } from '../../leases/node-addresses.ts';
import { createLeaseLookupByAddress } from '../../leases/pod-placement.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import { parsePodSubnets } from '../../model/kube-node.ts';
import {
  getKnownEtcdLeases,
  getKnownNodes,
  getObservedDevice,
  type ObservedState,
} from '../../model/state.ts';
import { isMarkedDown, isUntested } from '../../traffic/member-state.ts';
import { getResolver } from '../../traffic/routing/resolver.ts';
import { parseOwnerTag } from '../../traffic/site-objects.ts';

/**
 * Returns whether the risks of a plan may depend on all EndpointSlices, so that a sample is not enough. That is the case if a pool member
 * that is not up lies in a pod subnet whose traffic does not go to the subnet's node, or behind a site's route to a subnet without a node.
 * Unlike `leadsToNode`, it does not know the site file. A declared next hop therefore causes a read that the plan does not need.
 */
export function mayNeedAllEndpoints(
  observed: Pick<ObservedState, 'etcd' | 'nodes' | 'bigips'>,
): boolean {
  const devices = [...observed.bigips.keys()]
    .flatMap((name) => getObservedDevice(observed, name) ?? [])
    .filter((device) => listMembersToIdentify(device).length > 0);
  if (devices.length === 0) return false;

  const etcdLeases: readonly Lease[] = getKnownEtcdLeases(observed.etcd);
  // Of two Nodes with the same subnet, the lookup finds the later one, which must be the Ready one.
  const nodes = getKnownNodes(observed.nodes).toSorted(
    (a, b) => Number(a.isReady) - Number(b.isReady),
  );
  const findOwner = createLeaseLookupByAddress([
    ...nodes.map((node) => ({
      subnets: parsePodSubnets(node),
      addresses: listNodeIps(node),
    })),
    ...etcdLeases.map((lease) => ({ subnets: lease.subnets, addresses: listLeaseNodeIps(lease) })),
  ]);
  return devices.some((device) => {
    const resolver = getResolver(device);
    return listMembersToIdentify(device).some(({ address }) => {
      const { target, entry } = resolver.resolveAddress(address) ?? {};
      const owner = findOwner(address);
      if (owner) return !owner.addresses.includes(target ?? '');
      return entry?.kind === 'route' && parseOwnerTag(entry.object.description) !== null;
    });
  });
}

/** Members that are down matter only to the guards that count routes, and so only once flannel-bigip has written a route. */
function listMembersToIdentify({ members, routes }: DeviceState): PoolMember[] {
  const hasTaggedRoute = routes.some(({ description }) => parseOwnerTag(description) !== null);
  return members.filter((member) => isUntested(member) || (hasTaggedRoute && isMarkedDown(member)));
}
