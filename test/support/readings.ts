import {
  createFailedReading,
  createReading,
  NOT_REQUESTED,
  type Reading,
} from '../../src/core/model/reading.ts';

/** The fields in which the state of `watch` differs from that of the other commands. */
export const WATCH_STATE = { pods: NOT_REQUESTED, ignoresPods: true, watchHistory: {} } as const;

/** Converts the objects that were read, or the reason why they were not, into a reading. */
export function toReading<T extends object>(outcome: T | string | undefined): Reading<T> {
  if (outcome === undefined) return NOT_REQUESTED;
  return typeof outcome === 'string' ? createFailedReading(outcome) : createReading(outcome);
}
