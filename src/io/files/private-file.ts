import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileAccessError } from '../../core/model/errors.ts';
import { writeAtomic } from './atomic-file.ts';
import { ensureFolder } from './state-folder.ts';

/**
 * Atomically writes a JSON file that only its owner can read, and creates missing parent folders.
 *
 * @param fix the advice to show if writing fails
 * @throws CliError (exit 1) if the file cannot be written
 */
export async function writePrivateJson(
  file: string,
  document: object,
  fix = 'Choose a writable folder.',
): Promise<void> {
  try {
    ensureFolder(path.dirname(file), 0o700);
    await writeAtomic(file, `${JSON.stringify(document, null, 2)}\n`, 0o600);
  } catch (cause) {
    throw fileAccessError(`Cannot write ${file}`, cause, fix);
  }
}

/**
 * Reads a UTF-8 file. Returns null if it does not exist.
 *
 * @throws CliError (exit 1) if the file exists but cannot be read
 */
export function readFileIfExists(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw fileAccessError(`Cannot read ${file}`, cause);
  }
}
