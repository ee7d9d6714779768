// Interprets what a BIG-IP reports about a pool member. No code outside `traffic/` and the provider reads `monitored` itself.

import type { PoolMember } from '../model/bigip/objects.ts';
import type { MemberKey } from '../model/state.ts';
import { type MonitorStrength, STRENGTH_BY_MONITOR_KIND } from './monitor-strength.ts';

type WeighedMember = PoolMember & MonitorStrength;

/**
 * `checking`: the member has a monitor without a result yet. `disabled`: the member keeps its connections, but serves no new client. A
 * disabled member whose monitor fails is `down`.
 */
export type MemberState = MonitorState | 'disabled';

/** The state of a member if it were not disabled. */
export type MonitorState = 'up' | 'down' | 'checking' | 'forced-offline' | 'unmonitored';

export function getMemberState(member: PoolMember): MemberState {
  return member.isDisabled && isInService(member) ? 'disabled' : getMonitorState(member);
}

export function getMonitorState({
  monitored,
  isChecking,
  isForcedOffline,
}: PoolMember): MonitorState {
  if (isForcedOffline) return 'forced-offline';
  return monitored ?? (isChecking ? 'checking' : 'unmonitored');
}

/** Returns whether a monitor marks the member as up, which the safety gate takes as proof of a path. A disabled member counts too. */
export function isMarkedUp({ monitored }: Pick<PoolMember, 'monitored'>): boolean {
  return monitored === 'up';
}

/** Returns whether the member has certainly replied. Some kinds of monitor stay up without a reply from the member. */
export function hasAnsweredMonitor(member: WeighedMember): boolean {
  return isMarkedUp(member) && STRENGTH_BY_MONITOR_KIND[member.monitorKind] !== 'nothing';
}

/** Returns whether the member is up, and a monitor that sends packets to it could have marked it as down. */
export function hasPassedDirectMonitor(
  member: Pick<WeighedMember, 'monitored' | 'monitorKind'>,
): boolean {
  return isMarkedUp(member) && !['inband', 'other-address'].includes(member.monitorKind);
}

/** Returns whether a monitor has had an answer from the member's port. */
export function provesPort(member: WeighedMember): boolean {
  return isMarkedUp(member) && STRENGTH_BY_MONITOR_KIND[member.monitorKind] === 'port';
}

/** Returns whether a monitor would have noticed a closed port, and has not. */
export function rulesOutClosedPort(member: WeighedMember): boolean {
  return isMarkedUp(member) && member.noticesClosedPort;
}

/** Returns whether replies to pings are enough to keep the member up. */
export function isOnlyPinged({ monitorKind, noticesClosedPort }: WeighedMember): boolean {
  return monitorKind === 'icmp' && !noticesClosedPort;
}

/** Returns whether members belong to several pods or nodes. One pod can be a member on several ports, and in several pools. */
export function haveSeveralAddresses(members: readonly PoolMember[]): boolean {
  return members.some(({ address }) => address !== members[0]?.address);
}

export function isMarkedDown({ monitored }: PoolMember): boolean {
  return monitored === 'down';
}

/** Returns whether nothing shows if the member responds: it has no monitor, has no result yet, or is forced offline. */
export function isUntested({ monitored }: PoolMember): boolean {
  return monitored === null;
}

/** Returns whether the member may have connections. A member that is forced offline keeps those that it has. */
export function mayCarryTraffic(member: PoolMember): boolean {
  return !isMarkedDown(member);
}

/** Returns whether the member may get new connections. A disabled member still gets those of clients with a persistence record. */
export function isInService(member: PoolMember): boolean {
  return mayCarryTraffic(member) && !member.isForcedOffline;
}

/** Returns whether the BIG-IP selects the member for new clients. */
export function isSelectable(member: PoolMember): boolean {
  return isInService(member) && !member.isDisabled;
}

/** Identifies a member among all pools of a BIG-IP. */
export function formatMemberKey({ pool, address, port }: MemberKey): string {
  return `${pool} ${address} ${port}`;
}
