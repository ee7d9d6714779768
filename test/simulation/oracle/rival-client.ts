import { isSameEntry } from '../world/forwarding.ts';
import type { Unit } from '../world/unit.ts';
import type { Actor } from './actor.ts';

/** Returns whether `watch` has more than once overwritten a change that another client made to the same entry while `watch` ran. */
export function hasRivalClient(unit: Unit, watch: Actor): boolean {
  const ids = new Set(unit.revisions.flatMap(({ entries }) => entries.map(({ id }) => id)));
  return ids.values().some((id) => countCorrections(unit, watch, id) > 1);
}

function countCorrections({ revisions }: Unit, watch: Actor, entryId: string): number {
  const versions = revisions.map(({ entries }) => entries.find(({ id }) => id === entryId));
  const authors = revisions
    .filter((_, index) => !isSameEntry(versions[index - 1], versions[index]))
    .filter(({ since }) => since >= watch.startedAt)
    .map(({ author }) => author);
  return authors.filter((author, index) => author !== watch && authors[index + 1] === watch).length;
}
