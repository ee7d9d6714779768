// A saved plan is applied as it was reviewed, although an earlier release may have written some values in another way than a new plan
// would. Such a difference neither makes the plan stale, nor fails its verification.

import { BACKEND_DATA } from '../../../core/flannel/annotations.ts';
import { addDefaultPort } from '../../../core/flannel/default-port.ts';
import { omitReplacedField } from '../../../core/leases/replaced-addresses.ts';
import { addsTunnelToRouteDomainZero } from '../../../core/model/bigip/route-domain-vlans.ts';
import { type Change, isDeviceChange } from '../../../core/model/change.ts';
import { omitListFromNodeChange } from '../../../core/plan/replaced-lists.ts';

/** Removes from a change what earlier releases planned differently. Returns no change if nothing else is left to set on a self IP. */
export function omitReleaseDifferences(change: Change): Change[] {
  return omitPortLockdown(change).map(omitReplacedList).map(omitVni).map(spellOutDefaultPort);
}

/** Returns whether a saved plan may lack a change of a new plan. Releases up to 0.11 added no tunnel to route domain 0. */
export function isOptionalChange(change: Change): boolean {
  return change.kind === 'device' && addsTunnelToRouteDomainZero(change);
}

/** Returns whether a change of a new plan only sets what an earlier release would have left as it is. */
export function isOnlyReleaseDifference(change: Change): boolean {
  // Such a change removes a TTL.
  if (change.kind === 'lease' && change.liveValue === change.value) return false;

  const [rest] = omitReleaseDifferences(change);
  if (rest === undefined || isOptionalChange(change)) return true;
  if (rest.action !== 'update') return false;
  if (rest.kind === 'node') return Object.keys(rest.after).length === 0;
  if (rest.kind !== 'lease' || rest.liveValue === null) return false;
  return stripVni(omitReplacedField(rest.liveValue)) === rest.value;
}

/** Returns whether the saved changes remove `Port` from the network config, where the changes of a new plan write the default port. */
export function omitsDefaultPort(saved: readonly Change[], current: readonly Change[]): boolean {
  const [savedText, currentText] = [saved, current].map(findNewConfigText);
  if (!savedText || savedText === currentText) return false;
  return addDefaultPort(savedText) === currentText;
}

function findNewConfigText(changes: readonly Change[]): string | null {
  const [text] = changes.flatMap((change) => (change.kind === 'config' ? [change.value] : []));
  return text ?? null;
}

/**
 * Removes the port lockdown from the change of a self IP, and drops a change that sets nothing else. Releases up to 0.6 planned to
 * close the ports, whereas a new plan keeps them open.
 */
function omitPortLockdown(change: Change): Change[] {
  if (!isDeviceChange(change, 'self-ip')) return [change];
  const fields = change.fields.filter(({ field }) => field !== 'allowService');
  // `fields` repeats the values of `before` and `after`.
  return fields.length === 0 ? [] : [{ ...change, fields, before: null, after: null }];
}

/** Removes the list of replaced addresses from a change. Releases up to 0.17 wrote none. */
function omitReplacedList(change: Change): Change {
  if (change.kind === 'node') return omitListFromNodeChange(change);
  if (change.kind !== 'lease' || change.value === null) return change;
  return { ...change, value: omitReplacedField(change.value) };
}

/** Removes the VNI from the change of a BIG-IP's lease. Releases up to 0.8 wrote none, and 0.9 also wrote one above 65535. */
function omitVni(change: Change): Change {
  // `fields` repeats the values of `before` and `after`, and in etcd so does `after` that of `value`.
  if (change.kind === 'lease')
    return { ...change, fields: [], after: null, value: stripVni(change.value) };
  if (change.kind !== 'node' || !change.about) return change;
  const { [BACKEND_DATA]: oldData, ...before } = change.before ?? {};
  const { [BACKEND_DATA]: newData, ...after } = change.after;
  // A change of only the VNI compares equal to no change of that annotation.
  const data = stripVni(newData) === stripVni(oldData) ? {} : { [BACKEND_DATA]: stripVni(newData) };
  return { ...change, fields: [], before, after: { ...after, ...data } };
}

function stripVni(json: string | null | undefined): string | null {
  return json?.replace(/"VNI":\d+,|,"VNI":\d+/g, '') ?? null;
}

/** Adds the default VXLAN port to a new config. Releases up to 0.17 removed any `Port` instead, and 0.18 the default one. */
function spellOutDefaultPort(change: Change): Change {
  if (change.kind !== 'config' || change.value === null) return change;
  // `fields` and `after` repeat `value`.
  return { ...change, fields: [], after: null, value: addDefaultPort(change.value) };
}
