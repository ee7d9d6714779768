// Writing to a slow BIG-IP can take minutes, and a node may rejoin or change its address in that time. Each update or deletion of
// a route, ARP entry or FDB record is therefore checked against the current leases just before it is written.

import { RESOURCE_KINDS } from '../core/model/bigip/kinds.ts';
import { type Change, identifyWrite } from '../core/model/change.ts';
import { CliError } from '../core/model/errors.ts';
import type { ObservedState } from '../core/model/state.ts';
import type { ProviderSet } from './providers.ts';

/** The maximum age of the leases at a write. Older leases are read again before a route, ARP entry or FDB record is changed. */
const MAX_LEASE_AGE_MS = 5_000;

/** Checks, just before a write, that the change is still needed and safe. Throws an `OutdatedChangeError` if it is not. */
export type Recheck = (change: Change) => Promise<void>;

/** A change was not written, because the state from which it was planned is no longer current. */
export class OutdatedChangeError extends CliError {
  constructor({ object, place }: Change) {
    super(
      `${object} on ${place} was left unchanged, because the plan may be outdated. Either the nodes have changed, or they could not be read again.`,
      { fix: 'Run the same command again to make a new plan.' },
    );
  }
}

/** Returns whether a change updates or deletes a route, ARP entry or FDB record, and so depends on the current leases. */
export function needsRecheck(change: Change): boolean {
  if (change.kind !== 'device' || change.action === 'create' || change.awaitsSubnet) return false;
  return RESOURCE_KINDS[change.target].followsNodes;
}

/**
 * Creates the check that runs just before a write. Whenever the state has changed, it calls `decide` again, and rejects any
 * change that `decide` no longer returns.
 *
 * @param getLatestState must return the same value for as long as nothing has changed
 * @param decide returns the changes that may be written in a state
 */
export function createRecheck<State>(
  plannedState: State,
  getLatestState: () => State | Promise<State>,
  decide: (state: State) => readonly Change[],
): Recheck {
  let decidedState = plannedState;
  let approvedWrites: ReadonlySet<string> | null = null;
  return async (change) => {
    const state = await getLatestState();
    if (state !== decidedState) approvedWrites = new Set(decide(state).map(identifyWrite));
    decidedState = state;
    if (approvedWrites === null || approvedWrites.has(identifyWrite(change))) return;
    throw new OutdatedChangeError(change);
  };
}

/** Creates a function that returns `plannedState` with current leases. It reads the leases again if they are older than 5 seconds. */
export function createLeaseRefresher(
  providers: ProviderSet,
  plannedState: ObservedState,
): () => Promise<ObservedState> {
  const { clock } = providers.runtime;
  let state = plannedState;
  return async () => {
    if (clock.monotonicMs() - providers.leasesReadAt > MAX_LEASE_AGE_MS) {
      state = await providers.readLeasesAgain(plannedState);
    }
    return state;
  };
}
