/** Invariant 6: after a command reports success, a reboot loses nothing that it wrote. Invariant 5 asks the same of `watch`. */
import { type Entries, isSameEntry } from '../world/forwarding.ts';
import type { Actor, EntryWrite } from './actor.ts';
import type { ExemptionLog } from './exemptions.ts';

/**
 * Describes a write that a reboot would lose, or returns null. An actor is responsible for its own writes, and for those of
 * earlier runs of the same command that did not finish.
 *
 * @param stateLostAt the time at which the state folder was last deleted
 */
export function checkDurability(
  actor: Actor,
  writes: readonly EntryWrite[],
  stateLostAt: number,
  exemptions: ExemptionLog = actor.exemptions,
): string | null {
  const isSameCommand = (other: Actor) =>
    actor.isWatch ? other.isWatch : other.words.join() === actor.words.join();
  // Allowance: only the state folder tells that an earlier run left changes unsaved. `restore` must then say that it cannot tell.
  const mayIgnoreLostState = actor.name !== 'restore' || actor.output.includes('--save');
  const isResponsibleFor = (write: EntryWrite) =>
    write.actor === actor || write.actor.startedAt > stateLostAt || !mayIgnoreLostState;

  const unsavedWrites = writes.filter((write) => isSameCommand(write.actor) && isUnsaved(write));
  if (unsavedWrites.length === 0) return null;
  const lostWrite = unsavedWrites.find(isResponsibleFor);
  if (lostWrite === undefined) return exemptions.grant('durability/state-lost');
  const { unit, before, after } = lostWrite;
  const author = lostWrite.actor === actor ? 'its own change' : "an earlier run's change";
  return `${actor.name} left ${author} of ${(after ?? before)?.id} on ${unit.name} unsaved.`;
}

/** Returns whether a write is still in effect, and is missing from the saved configuration. */
function isUnsaved({ unit, at, before, after }: EntryWrite): boolean {
  const isWrittenEntry = ({ id }: { id: string }) => id === (after ?? before)?.id;
  const hasWrite = (entries: Entries) => isSameEntry(entries.find(isWrittenEntry), after);
  // Other changes, such as a reload, can precede or follow the write within the same millisecond.
  const ownRevision = unit.revisions.findIndex(
    ({ since, entries }) => since >= at && hasWrite(entries),
  );
  const laterVersions = unit.revisions.slice(ownRevision).map(({ entries }) => entries);
  const isInEffect = [...laterVersions, unit.entries].every(hasWrite);
  return isInEffect && !hasWrite(unit.savedEntries);
}
