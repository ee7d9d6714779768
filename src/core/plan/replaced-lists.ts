/** Adds the list of replaced addresses to the planned value of a BIG-IP's lease or Node. See `core/leases/replaced-addresses.ts`. */

import { REPLACED_ANNOTATION } from '../flannel/annotations.ts';
import { parseLeaseDocument } from '../flannel/lease.ts';
import type { ReservationDocument } from '../leases/bigip-lease.ts';
import {
  readChangeHistory,
  readLeaseHistory,
  readNodeHistory,
  setReplacedField,
  updateReplacedList,
} from '../leases/replaced-addresses.ts';
import type { Change, EtcdChange, NodeChange } from '../model/change.ts';
import type { KubeNode } from '../model/kube-node.ts';
import { diffLeaseFields, TTL_REMOVED_FIELD } from './etcd/key-changes.ts';

/** @param currentValue the text of the lease that the reservation replaces, if there is one */
export function addListToReservation(
  reservation: ReservationDocument,
  currentValue: string | undefined,
  recordsReplacement: boolean,
): ReservationDocument {
  const { current: newAddresses } = readLeaseHistory(JSON.stringify(reservation));
  const history = readLeaseHistory(currentValue);
  return setListInReservation(
    reservation,
    updateReplacedList(history, newAddresses, recordsReplacement),
  );
}

/** Removes the MAC of a new tunnel from the list, because that MAC may turn out to be an earlier one. */
export function unlistMacInReservation(
  reservation: ReservationDocument,
  mac: string,
): ReservationDocument {
  const { replaced } = readLeaseHistory(JSON.stringify(reservation));
  return setListInReservation(
    reservation,
    replaced.filter((address) => address !== mac),
  );
}

function setListInReservation(
  { Replaced: _, ...reservation }: ReservationDocument,
  list: readonly string[],
): ReservationDocument {
  return list.length === 0 ? reservation : { ...reservation, Replaced: list };
}

export function setListInLeaseChange(change: EtcdChange, list: readonly string[]): EtcdChange {
  if (change.value === null) return change;

  const value = setReplacedField(change.value, list);
  const after = parseLeaseDocument(value);
  const ttlFields = change.fields.filter(({ field }) => field === TTL_REMOVED_FIELD.field);
  return {
    ...change,
    value,
    after,
    fields: [...diffLeaseFields(change.before, after), ...ttlFields],
  };
}

/** Gives a lease or Node that `watch` puts back the list that it had before another client deleted or overwrote it. */
export function restoreLostList(change: Change, lostList: readonly string[]): Change {
  const { before, after } = readChangeHistory(change);
  const list = lostList.filter((address) => !after.current.includes(address));
  if (list.length === 0 || before.replaced.length > 0) return change;

  if (change.kind === 'lease') return setListInLeaseChange(change, list);
  const createsNode =
    change.kind === 'node' && change.action === 'create' && after.replaced.length === 0;
  return createsNode ? setListInNodeChange(change, undefined, list) : change;
}

/** @param node the Node that the change updates, or that the created Node replaces */
export function addListToNodeChange(
  change: NodeChange,
  { annotations }: Pick<KubeNode, 'annotations'>,
  recordsReplacement: boolean,
): NodeChange {
  const { current: newAddresses } = readNodeHistory({ ...annotations, ...change.after });
  const list = updateReplacedList(readNodeHistory(annotations), newAddresses, recordsReplacement);
  const oldText = change.action === 'create' ? undefined : annotations[REPLACED_ANNOTATION];
  return setListInNodeChange(change, oldText, list);
}

/** Does the same as `unlistMacInReservation` for a Node. */
export function unlistMacInNodeChange(change: NodeChange, mac: string): NodeChange {
  if (!(REPLACED_ANNOTATION in change.after)) return change;
  const list = readNodeHistory(change.after).replaced.filter((address) => address !== mac);
  return setListInNodeChange(
    omitListFromNodeChange(change),
    change.before?.[REPLACED_ANNOTATION],
    list,
  );
}

export function omitListFromNodeChange(change: NodeChange): NodeChange {
  const { [REPLACED_ANNOTATION]: _oldList, ...before } = change.before ?? {};
  const { [REPLACED_ANNOTATION]: _newList, ...after } = change.after;
  const fields = change.fields.filter(({ field }) => field !== REPLACED_ANNOTATION);
  return { ...change, before: Object.keys(before).length === 0 ? null : before, after, fields };
}

/** @param change must not write the list yet */
export function setListInNodeChange(
  change: NodeChange,
  oldText: string | undefined,
  list: readonly string[],
): NodeChange {
  const newText = list.length === 0 ? undefined : JSON.stringify(list);
  if (newText === oldText) return change;
  return {
    ...change,
    before:
      oldText === undefined ? change.before : { ...change.before, [REPLACED_ANNOTATION]: oldText },
    after: { ...change.after, [REPLACED_ANNOTATION]: newText ?? null },
    fields: [...change.fields, { field: REPLACED_ANNOTATION, before: oldText, after: newText }],
  };
}
