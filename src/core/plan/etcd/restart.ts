/** Determines when flanneld must be restarted, because it does not pick up every change in etcd while it runs. */

import { escapeUnprintable } from '../../../util/printable.ts';
import { truncatedList } from '../../../util/wording.ts';
import { isNodeLease, isReadableLeaseValue } from '../../flannel/lease.ts';
import type { StoredLease } from '../../flannel/snapshot.ts';
import { type FlanneldRestartScope, RESTART_SCOPE_TEXT } from '../../flannel/unreadable-entry.ts';
import { matchesPublishedVni } from '../../flannel/windows-vni.ts';
import { checkLeases } from '../../leases/rules.ts';
import type { Change } from '../../model/change.ts';
import type { ObservedState, WriteResult } from '../../model/state.ts';

/**
 * Returns whether a config change only sets the VNI that all nodes already use, according to their leases. This happens if
 * the VNI in etcd was edited and no flanneld has restarted since. Leases from flannel before v0.14 do not include the VNI.
 */
export function onlyRevertsVniToRunningValue(
  { fields }: Change,
  leases: readonly StoredLease[],
): boolean {
  const [changedField, ...otherFields] = fields;
  if (changedField?.field !== 'Backend.VNI' || otherFields.length > 0) return false;
  const vni = Number(changedField.after ?? changedField.byDefault);
  return leases
    .filter(isNodeLease)
    .every(({ value }) => isReadableLeaseValue(value) && matchesPublishedVni(vni, value.vni));
}

/** Describes what a restart of flanneld interrupts. Pod traffic continues, because the kernel retains the device and routes. */
export const FLANNELD_RESTART_IMPACT =
  'Restarting flanneld interrupts no traffic. However, if docker.service requires flanneld.service, as on RHEL, Docker restarts too.';

/** Returns the instruction to restart flanneld if the completed writes to etcd require it, and otherwise an empty list. */
export function describeRequiredRestarts(
  { etcd }: ObservedState,
  results: readonly WriteResult[],
): string[] {
  if (etcd.state !== 'read') return [];
  const { keys: store } = etcd.value;
  const appliedChanges = results
    .filter(({ status }) => status === 'done')
    .map(({ change }) => change);
  const changedKeys = new Set(appliedChanges.map(({ object }) => object));

  const scopes = [...checkLeases(store)]
    .filter(([key]) => changedKeys.has(key))
    .flatMap(([, findings]) => findings.flatMap(({ restarts }) => restarts ?? []));
  // Deleting the network config needs no restart, because it is deleted only from an etcd store that flanneld no longer uses.
  const hasNewConfig =
    store.leases.length > 0 &&
    appliedChanges.some(
      (change) =>
        change.kind === 'config' &&
        change.value !== null &&
        !onlyRevertsVniToRunningValue(change, store.leases),
    );
  const scope: FlanneldRestartScope | undefined =
    hasNewConfig || scopes.includes('every-node') ? 'every-node' : scopes[0];
  if (scope === undefined) return [];

  const instruction = `restart flanneld ${RESTART_SCOPE_TEXT[scope]}`;
  const remainingInvalidKeys = store.leases
    .filter(({ subnets, stored }) => subnets.length === 0 && !changedKeys.has(stored.key))
    .map(({ name }) => escapeUnprintable(name));
  if (remainingInvalidKeys.length === 0) return [`To complete the change, ${instruction}.`];
  return [
    `Delete the remaining invalid keys first: ${truncatedList(remainingInvalidKeys)}. Then ${instruction}.`,
  ];
}
