// A denied request blocks only the changes that depend on it. Unread pools block nothing here, because `unknown-risks.ts` covers them.

import { findUnreadPart } from '../../model/bigip/device-state.ts';
import {
  AUDITOR_ADVICE,
  describeUnreadPart,
  explainUnreadPools,
  type OptionalPart,
  type UnreadPart,
} from '../../model/bigip/restricted-access.ts';
import type { Change } from '../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import { createDeniedReading } from '../../model/reading.ts';
import { isObservedByWatch } from '../../model/state.ts';
import {
  explainHiddenPools,
  type HiddenPoolOptions,
} from '../../traffic/pools/hidden-partitions.ts';
import type { DevicePlanInput } from '../options.ts';

/** Sets `unreadPools` if the account cannot see the partition of CIS. The visible members remain, so they are still protected. */
export function markHiddenPools(
  input: DevicePlanInput,
  options: HiddenPoolOptions = {},
): DevicePlanInput {
  const { bigip, device, site, cluster, unreadPools } = input;
  if (unreadPools !== undefined) return input;
  const reason = explainHiddenPools(bigip, device, site, cluster.state, options);
  return reason === null
    ? input
    : { ...input, unreadPools: createDeniedReading(`${reason} ${AUDITOR_ADVICE}`) };
}

/** Reports each part of a BIG-IP that the plan needs but could not read. It is an error if one of the changes depends on the part. */
export function checkUnreadParts(input: DevicePlanInput, changes: readonly Change[]): Finding[] {
  const { bigip, device, unreadPools, cluster } = input;
  const { name } = bigip;
  const findings = (device.unreadParts ?? []).flatMap((unread) => {
    if (changes.some((change) => dependsOn(change, unread.part, input)))
      return liveError('read-denied', name, describeUnreadPart(name, unread), unread.fix);
    return isNeededForFindings(unread.part, input) ? createWarning(name, unread) : [];
  });

  // `watch` logs by itself that the pools are unreadable.
  const hasWarnedOfPools = findUnreadPart(device, 'pools') !== undefined;
  if (unreadPools !== undefined && !isObservedByWatch(cluster.state) && !hasWarnedOfPools)
    findings.push(createWarning(name, { part: 'pools', reason: explainUnreadPools(unreadPools) }));
  return findings.map((finding) => ({ ...finding, place: name }));
}

/** `remove` never deletes objects that pool members use, so it needs all pools. */
export function requireKnownPools({ bigip, unreadPools }: DevicePlanInput): Finding[] {
  if (unreadPools === undefined) return [];
  const message = `Without the pools of ${bigip.name}, it is unknown whether the objects to delete are still in use.`;
  const fix = 'Use an account that can read the pools of all partitions.';
  return [liveError('read-denied', bigip.name, message, fix)];
}

function createWarning(bigipName: string, unread: UnreadPart): Finding {
  return liveWarning('read-denied', bigipName, describeUnreadPart(bigipName, unread), unread.fix);
}

function dependsOn(
  change: Change,
  part: OptionalPart,
  { bigip, device }: DevicePlanInput,
): boolean {
  if (change.kind !== 'device' || change.target === 'saved-config') return false;
  const isVxlan = bigip.mode === 'vxlan';
  switch (part) {
    case 'sync-settings':
      return true;
    case 'tunnel-objects':
      // ARP entries decide where a route through any tunnel leads.
      return isVxlan || device.otherTunnels.length > 0;
    case 'tunnel-sync':
      return isVxlan && device.peers.length > 0;
    case 'addresses':
      // The next hops of routes through the tunnel must not collide with these addresses.
      return isVxlan && change.target === 'arp-entry' && change.action !== 'delete';
    default:
      return false;
  }
}

/** Returns whether the plan may lack a warning or a change without a part. */
function isNeededForFindings(part: OptionalPart, { bigip }: DevicePlanInput): boolean {
  if (part === 'virtual-servers' || part === 'snat-pools') return bigip.mode === 'static-routes';
  return part === 'pools' || part === 'sync-settings' || part === 'tunnel-objects';
}
