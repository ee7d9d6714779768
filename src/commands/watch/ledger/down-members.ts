// A forgotten pool looks like the pool of another cluster whose pods are restarting. Only time tells them apart, so this file records
// since when each pool member has been down.

import type { PoolMember } from '../../../core/model/bigip/objects.ts';
import { formatMemberKey, isMarkedDown } from '../../../core/traffic/member-state.ts';
import { FORGOTTEN_POOL_MS } from '../timing.ts';
import type { Ledger } from './ledger.ts';

/** Records a read of all pools. After a long gap between two reads, the count starts again, because the members may have been up. */
export function recordDownMembers(
  ledger: Ledger,
  bigipName: string,
  members: readonly PoolMember[],
): void {
  const bigip = ledger.getBigip(bigipName);
  const now = ledger.clock.monotonicMs();
  const previous = bigip.downMembers;
  const knownTimes =
    previous && now - previous.readAt < FORGOTTEN_POOL_MS ? previous.downSince : null;

  const keys = members.filter(isMarkedDown).map(formatMemberKey);
  const downSince = new Map(keys.map((key) => [key, knownTimes?.get(key) ?? now]));
  bigip.downMembers = { readAt: now, downSince };
}

/** Collects the keys of the members that every read has shown as down for `FORGOTTEN_POOL_MS`. */
export function collectLongDownMembers(ledger: Ledger, bigipName: string): ReadonlySet<string> {
  const { readAt = 0, downSince = [] } = ledger.getBigip(bigipName).downMembers ?? {};
  const longDown = [...downSince].filter(([, since]) => readAt - since >= FORGOTTEN_POOL_MS);
  return new Set(longDown.map(([key]) => key));
}
