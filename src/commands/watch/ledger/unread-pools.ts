// Answers which new routes must wait for a BIG-IP's pools, and which can do without them.

import type { PoolListing } from '../../../core/model/bigip/device-state.ts';
import { RISK_TRAITS } from '../../../core/model/risk-traits.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import type { SubnetFact } from '../../../core/plan/gate/approval.ts';
import type { WriteDecision } from '../../../core/plan/gate/gate.ts';
import { explainHiddenPools } from '../../../core/traffic/pools/hidden-partitions.ts';
import { createOverlapTest, parseRange } from '../../../util/net/overlap.ts';
import { getPoolReadFailure, omitSubnetsWithMembers } from '../pools/pool-cache.ts';
import { listOtherPaths } from '../routes/route-decision.ts';
import { recordDownMembers } from './down-members.ts';
import type { Ledger } from './ledger.ts';

/** Records a successful read of all pools. */
export function recordPools(ledger: Ledger, place: string, listing: PoolListing): void {
  const bigip = ledger.getBigip(place);
  bigip.lastPools = listing;
  bigip.hasLongPoolWaitExpired = false;
  recordDownMembers(ledger, place, listing.members);
}

/** Records that a long wait for the pools has ended without a result. */
export function recordExpiredLongPoolWait(ledger: Ledger, place: string): void {
  ledger.getBigip(place).hasLongPoolWaitExpired = true;
}

/**
 * Returns whether a failed read would release the route of a subnet that may have another path. That is true of a subnet that has had no
 * route since startup, and of every subnet once the BIG-IP has reached members through an unknown path.
 */
export function needsLongPoolWait(
  ledger: Ledger,
  place: string,
  { withheld }: WriteDecision,
): boolean {
  const { unroutedSinceStart, hasLongPoolWaitExpired } = ledger.getBigip(place);
  if (hasLongPoolWaitExpired) return false;

  const retainedRisks = ledger.shownRisks
    .list(place)
    .filter(({ id }) => RISK_TRAITS[id].whileUnreadable === 'retained');
  const protectedSubnets = new Set(retainedRisks.flatMap(({ objects }) => objects));
  const hasUnknownPath = retainedRisks.some(({ id }) => id === 'unknown-path-in-use');
  const mayHaveOtherPath = (subnet: string) => hasUnknownPath || unroutedSinceStart?.has(subnet);
  return withheld
    .filter(({ risk }) => risk.place === place && risk.awaitsPoolRead)
    .flatMap(({ objects }) => objects)
    .some((subnet) => mayHaveOtherPath(subnet) && !protectedSubnets.has(subnet));
}

/**
 * Lists the subnets that appeared in an event, had no members at the last successful read of the pools, and overlap no route but the
 * default route. Such a subnet has no route that could be redirected. Without a complete read, any subnet may have members.
 */
export function listNewUnusedSubnets(
  ledger: Ledger,
  place: string,
  observed: ObservedState,
): string[] {
  const { lastPools, unroutedSinceStart } = ledger.getBigip(place);
  const bigip = ledger.site.bigips.find(({ name }) => name === place);
  const device = getObservedDevice(observed, place);
  if (!bigip || !device || !lastPools || lastPools.poolsIncompleteBecause) return [];
  if (explainHiddenPools(bigip, { ...device, ...lastPools }, ledger.site, observed)) return [];

  const otherPaths = listOtherPaths(bigip, observed);
  if (otherPaths === 'unknown') return [];

  // A subnet that passes from a deleted node to a new one is recorded with its former addresses.
  const { newSubnets, formerAddresses } = ledger.origins.events;
  const overlapsOtherPath = createOverlapTest(otherPaths);
  const unrouted = [...new Set([...newSubnets, ...formerAddresses.keys()])]
    .filter(
      (subnet) =>
        !unroutedSinceStart?.has(subnet) && ledger.holders.listCurrentHolders(subnet).length > 0,
    )
    .filter((subnet) => !overlapsOtherPath(parseRange(subnet)));
  return omitSubnetsWithMembers(unrouted, lastPools);
}

/** An old read of the pools counts only after a new one has failed. */
export function listFactsFromLastPools(
  ledger: Ledger,
  place: string,
  observed: ObservedState,
): SubnetFact[] {
  if (getPoolReadFailure(observed, place) === null) return [];
  const subnets = listNewUnusedSubnets(ledger, place, observed);
  return subnets.map((subnet) => ({ kind: 'new-and-unused', place, subnet }));
}
