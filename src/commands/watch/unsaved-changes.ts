import { type Change, isDeviceChange } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import type { WriteResult } from '../../core/model/state.ts';
import type { Site } from '../../core/site/site.ts';
import {
  clearUnsavedMarker,
  readUnsavedMarker,
  unsavedMarkerPathForWatch,
  writeUnsavedMarker,
} from '../../io/files/unsaved-device.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import type { BigipProvider } from '../../providers/bigip/provider.ts';
import type { ConditionTracker } from './log.ts';

interface MarkerFile {
  readonly file: string;
  readonly url: string;
}

/**
 * Tracks the BIG-IPs that `watch` has changed without saving their configuration. A marker file exists on disk from before the first write
 * until the save. If `watch` is killed in between, the next `watch` process finds the file and saves the configuration.
 */
export class UnsavedChanges {
  readonly runtime: Runtime;
  readonly conditions: ConditionTracker;
  /** The time of the first unsaved change in ISO 8601 format, by BIG-IP name. */
  readonly #startTimes = new Map<string, string>();
  readonly #markers = new Map<string, MarkerFile>();
  #hasReportedFileError = false;

  constructor(runtime: Runtime, conditions: ConditionTracker) {
    this.runtime = runtime;
    this.conditions = conditions;
  }

  /** Reads the marker file that an earlier `watch` process leaves behind if it is killed before saving a BIG-IP's configuration. */
  load({ name, at: url }: BigipProvider, site: Site): void {
    const file = unsavedMarkerPathForWatch(this.runtime.env, url, site.name);
    this.#markers.set(name, { file, url });
    try {
      const unsaved = readUnsavedMarker(file);
      if (unsaved !== null) this.#startTimes.set(name, unsaved.begun);
    } catch (error) {
      this.reportFileError(error);
    }
  }

  /** Returns the time of a BIG-IP's first unsaved change, or undefined if all changes are saved. */
  getStartTime(bigipName: string): string | undefined {
    return this.#startTimes.get(bigipName);
  }

  /** Writes a marker file for each BIG-IP that is about to be changed, so that the pending save is not lost if `watch` is killed. */
  async createMarkerFiles(changes: readonly Change[]): Promise<void> {
    const begun = this.runtime.clock.now().toISOString();
    for (const name of listBigipNames(changes)) {
      const marker = this.#markers.get(name);
      if (marker === undefined || this.#startTimes.has(name)) continue;
      await writeUnsavedMarker(marker.file, { url: marker.url, begun, records: [] }).catch(
        (error) => this.reportFileError(error),
      );
    }
  }

  /** Records which BIG-IPs have unsaved changes after the writes, and deletes the marker files of the others. */
  recordWriteResults(changes: readonly Change[], results: readonly WriteResult[]): void {
    const now = this.runtime.clock.now().toISOString();
    for (const { change, status } of results) {
      const { kind, place: name } = change;
      if (isDeviceChange(change, 'saved-config')) {
        if (status === 'done') this.#startTimes.delete(name);
      } else if (kind === 'device' && ['done', 'unknown'].includes(status)) {
        this.#startTimes.getOrInsert(name, now);
      }
    }

    for (const name of listBigipNames(changes)) {
      const marker = this.#markers.get(name);
      if (marker && !this.#startTimes.has(name)) clearUnsavedMarker(marker.file);
    }
  }

  /** Logs, once, that a marker file cannot be read or written. Writes continue, because the file is needed only if `watch` is killed. */
  private reportFileError(error: unknown): void {
    if (!(error instanceof CliError)) throw error;
    if (this.#hasReportedFileError) return;
    this.#hasReportedFileError = true;
    this.conditions.log('warn', 'Cannot record unsaved changes on disk', {
      reason: `${error.message} If watch is killed before it saves a BIG-IP's configuration, the next watch process will not know that a save is pending.`,
      fix: 'Make the state directory writable for the user who runs watch.',
    });
  }
}

function listBigipNames(changes: readonly Change[]): ReadonlySet<string> {
  return new Set(changes.filter(({ kind }) => kind === 'device').map(({ place }) => place));
}
