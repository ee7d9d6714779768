import { appendFileSync, readFileSync, statSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { fileAccessError } from '../../../core/model/errors.ts';
import { ensureFolder, resolveStateFolder } from '../../../io/files/state-folder.ts';

/**
 * A journal of the keys that a migration between etcd's v2 and v3 stores has written.
 *
 * Each line holds the name and revision of a key, and the last line for a key wins. The file is append-only, so no
 * entry is lost if the process is killed.
 */
export class MigrationRecord {
  readonly #file: string;

  /** @param name identifies the migration by cluster, prefix and direction */
  constructor(env: Readonly<Record<string, string | undefined>>, name: string) {
    this.#file = path.join(resolveStateFolder(env), 'migrations', `${name}.jsonl`);
  }

  /**
   * Returns the etcd revision at which the migration wrote each key, by key name. An unreadable journal counts as empty, so the
   * migration cannot mistake the keys of another client for its own.
   */
  read(): Record<string, string> {
    let text: string;
    try {
      text = readFileSync(this.#file, 'utf8');
    } catch {
      return {};
    }
    return Object.fromEntries(text.split('\n').flatMap(parseJournalLine));
  }

  /**
   * Records that the migration wrote an etcd key, and the revision that the write produced.
   *
   * @throws CliError (exit 1) if the journal cannot be written
   */
  add(name: string, revision: string): void {
    try {
      ensureFolder(path.dirname(this.#file), 0o700);
      appendWholeLine(this.#file, JSON.stringify([name, revision]));
    } catch (cause) {
      const fix =
        'Set XDG_STATE_HOME to a writable folder, then run the command again to continue.';
      throw fileAccessError(`Cannot write the migration journal ${this.#file}`, cause, fix);
    }
  }
}

/** Appends a line completely or not at all. The part that fits on a full disk would make the next line unreadable too. */
function appendWholeLine(file: string, line: string): void {
  appendFileSync(file, '', { mode: 0o600 });
  const { size } = statSync(file);
  try {
    appendFileSync(file, `${line}\n`);
  } catch (error) {
    truncateSync(file, size);
    throw error;
  }
}

/** Returns the key name and revision in a line of the journal, or an empty list if the line is truncated. */
function parseJournalLine(line: string): [string, string][] {
  try {
    const [name, revision] = JSON.parse(line) as unknown[];
    return typeof name === 'string' && typeof revision === 'string' ? [[name, revision]] : [];
  } catch {
    return [];
  }
}
