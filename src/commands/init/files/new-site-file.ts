import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { CliError, fileAccessError } from '../../../core/model/errors.ts';
import { writeAtomic } from '../../../io/files/atomic-file.ts';
import { writeNewFile } from '../../../io/files/new-file.ts';

/**
 * Returns whether a file already exists at the path where a new site file is to be written.
 *
 * @throws CliError if the path is a folder, or its parent folder does not exist
 */
export function siteFileExists(file: string, cwd: string): boolean {
  const target = path.resolve(cwd, file);
  const folder = path.dirname(target);
  if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory()) {
    throw new CliError(`Cannot write ${file}: the folder ${folder} does not exist.`, {
      fix: 'Create the folder, or use --file to choose another path.',
    });
  }

  const stats = statSync(target, { throwIfNoEntry: false });
  if (stats?.isDirectory()) {
    throw new CliError(`${file} is a folder.`, { fix: 'Pass the path of a file to --file.' });
  }
  return stats !== undefined;
}

/**
 * Backs up a site file before it is replaced. The copy is named `FILE.old`, or `FILE.old-1` and so
 * on if that name is taken.
 *
 * @returns the path of the copy, or null if the site file does not exist
 */
export function backUpSiteFile(file: string, cwd: string): string | null {
  if (!siteFileExists(file, cwd)) return null;
  const source = path.resolve(cwd, file);
  for (let attempt = 0; ; attempt++) {
    const backupFile = `${file}.old${attempt === 0 ? '' : `-${attempt}`}`;
    try {
      writeNewFile(path.resolve(cwd, backupFile), readFileSync(source), statSync(source).mode);
      return backupFile;
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code === 'EEXIST') continue;
      const message = `${file} was not changed, because it cannot be backed up to ${backupFile}`;
      throw fileAccessError(message, cause, 'Use --file to choose another path.');
    }
  }
}

/**
 * Writes a site file atomically.
 *
 * @param options `secret` makes the file readable only by its owner; `replace` allows overwriting an existing
 *   file
 * @throws CliError if the file cannot be written, or if it exists and `replace` is false
 */
export async function writeSiteFile(
  file: string,
  cwd: string,
  text: string,
  options: { readonly secret: boolean; readonly replace: boolean },
): Promise<void> {
  if (!options.replace && siteFileExists(file, cwd)) {
    throw new CliError(`${file} already exists and was not changed.`, {
      fix: 'Add --force to replace the file, or use --file to choose another path.',
    });
  }
  try {
    await writeAtomic(path.resolve(cwd, file), text, options.secret ? 0o600 : undefined);
  } catch (cause) {
    const fix = 'Use --file to choose a writable path.';
    throw fileAccessError(`Cannot write ${file}`, cause, fix);
  }
}
