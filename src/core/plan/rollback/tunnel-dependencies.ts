// A lease must stay as it is until the tunnel that it announces has been rolled back, and so must the range that excludes it.

import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import type { RollbackRecord } from '../../model/backup.ts';
import { type Change, isEtcdChange, isNodeDeletion, type Plan } from '../../model/change.ts';
import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../../model/state.ts';
import { type Site, vxlanBigips } from '../../site/site.ts';
import { getPlannedReservation } from '../etcd/macs.ts';
import {
  findOriginalTunnelAddress,
  keepsMovedTunnel,
  listBigipsWithTunnelChange,
} from './bigip/changed-tunnels.ts';

/**
 * Makes the update of a BIG-IP's lease or Node wait for that BIG-IP's tunnel, and makes deletions and other keys wait for all changed
 * tunnels. If a tunnel does not return to its old address, its lease is neither updated nor recreated.
 */
export function addTunnelDependencies(
  plan: Plan,
  records: readonly RollbackRecord[],
  site: Site | null,
  observed: ObservedState,
): Plan {
  const changedBigips = listBigipsWithTunnelChange(records);
  const bigipNodes = getKnownNodes(observed.nodes).filter((node) => !isMachineNode(node));
  const changesBigipNode = ({ kind, object }: Change) =>
    kind === 'node' && bigipNodes.some(({ name }) => name === object);

  const bigipsWithKeptTunnel = changedBigips.filter((name) =>
    keepsMovedTunnel(name, plan, records, observed),
  );
  const unusedAddresses = bigipsWithKeptTunnel.flatMap(
    (name) => findOriginalTunnelAddress(records, name) ?? [],
  );

  const changes = plan.changes.flatMap((change) => {
    const mustWait = isEtcdChange(change) || isNodeDeletion(change) || changesBigipNode(change);
    if (!mustWait) return change;

    const owner = findOwnerOfUpdate(change, site, observed);
    if (owner !== undefined && bigipsWithKeptTunnel.includes(owner)) return [];
    if (createsLeaseForAddress(change, unusedAddresses)) return [];
    const needs = changedBigips.filter((name) => owner === undefined || name === owner);
    return { ...change, needs };
  });

  // Changes are written in order, and a change is skipped only if what it needs has already failed.
  const isWaitingNodeChange = (change: Change) =>
    changesBigipNode(change) && Boolean(change.needs?.length);
  const earlierChanges = changes.filter((change) => !isWaitingNodeChange(change));
  return { ...plan, changes: [...earlierChanges, ...changes.filter(isWaitingNodeChange)] };
}

function createsLeaseForAddress(change: Change, addresses: readonly string[]): boolean {
  if (change.kind !== 'lease' || change.action !== 'create' || change.ttl !== null) return false;
  return addresses.includes(getPlannedReservation(change).PublicIP);
}

/** Returns the name of the BIG-IP whose lease or Node a change updates, or undefined if that is unknown. */
function findOwnerOfUpdate(
  { action, about, object }: Change,
  site: Site | null,
  { etcd }: ObservedState,
): string | undefined {
  if (action !== 'update') return undefined;
  if (about !== null) return about;

  const bigips = site ? vxlanBigips(site) : [];
  const leases = getKnownEtcdLeases(etcd);
  const lease = leases.find((candidate) => candidate.object === object);
  const owner = lease
    ? findBigipForLease(lease, bigips)
    : bigips.find(({ name }) => name === object);
  return owner?.name;
}
