// A rollback is a confirmed change too. It lists the addresses that it replaces, so that a `watch` with the newer site file leaves it alone.

import { REPLACED_ANNOTATION } from '../../flannel/annotations.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import {
  type AddressHistory,
  readLeaseHistory,
  readNodeHistory,
  updateReplacedList,
} from '../../leases/replaced-addresses.ts';
import type { Change, EtcdChange, NodeChange, Plan } from '../../model/change.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import {
  omitListFromNodeChange,
  setListInLeaseChange,
  setListInNodeChange,
} from '../replaced-lists.ts';

/** Adds the list of replaced addresses to each update of a BIG-IP's lease or Node. */
export function recordReplacedAddresses(plan: Plan, { nodes }: ObservedState): Plan {
  const bigipNodes = getKnownNodes(nodes).filter((node) => !isMachineNode(node));

  const changes = plan.changes.map((change): Change => {
    if (change.action !== 'update') return change;
    if (change.kind === 'lease' && change.ttl === null) return addListToLease(change);

    const node = bigipNodes.find(({ name }) => name === change.object);
    return change.kind === 'node' && node ? addListToNode(change, node.annotations) : change;
  });
  return { ...plan, changes };
}

function addListToLease(change: EtcdChange): EtcdChange {
  const list = mergeLists(readLeaseHistory(change.liveValue), readLeaseHistory(change.value));
  return list === null ? change : setListInLeaseChange(change, list);
}

function addListToNode(
  change: NodeChange,
  annotations: Readonly<Record<string, string>>,
): NodeChange {
  const restored = readNodeHistory({ ...annotations, ...change.after });
  const list = mergeLists(readNodeHistory(annotations), restored);
  if (list === null) return change;
  return setListInNodeChange(
    omitListFromNodeChange(change),
    annotations[REPLACED_ANNOTATION],
    list,
  );
}

/** Returns null if the restored lease has no address, so that nothing takes the place of the current ones. */
function mergeLists(live: AddressHistory, restored: AddressHistory): string[] | null {
  if (restored.current.length === 0) return null;
  const replaced = [...new Set([...restored.replaced, ...live.replaced])];
  return updateReplacedList({ current: live.current, replaced }, restored.current, true);
}
