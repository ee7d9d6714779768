// A batch of writes to a slow BIG-IP can take minutes. A node may return or move in that time, so the decision to change or
// delete one of its entries is made again just before the write.

import { RESOURCE_KINDS } from '../model/bigip/kinds.ts';
import { type Change, identifyWrite } from '../model/change.ts';
import { CliError } from '../model/errors.ts';
import type { ObservedState } from '../model/state.ts';
import type { ProviderSet } from './providers.ts';

/** A command reads the leases again before a write if its last read ended longer ago than this. */
const MAX_LEASE_AGE_MS = 5_000;

/** Resolves if a change may still be written according to the latest known state. Otherwise it throws an `OutdatedChangeError`. */
export type Recheck = (change: Change) => Promise<void>;

/** A change was not written, because the state from which it was planned is no longer current. */
export class OutdatedChangeError extends CliError {
  constructor({ object, place }: Change) {
    super(
      `${object} on ${place} was left unchanged, because the nodes have changed or could not be read since the plan was made.`,
      { fix: 'Run the same command again to make a new plan.' },
    );
  }
}

/** Returns whether a change alters or deletes an object on a BIG-IP that was derived from the leases. */
export function needsRecheck(change: Change): boolean {
  if (change.kind !== 'device' || change.action === 'create' || change.awaitsSubnet) return false;
  return RESOURCE_KINDS[change.target].followsNodes;
}

/**
 * Creates a `Recheck` that decides again whenever the latest known state has changed.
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

/** Creates a function that returns the planned state with recent leases. A command has no watch, so it reads them again. */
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
