import path from 'node:path';
import { CliError, fileAccessError } from '../../core/model/errors.ts';
import { writeAtomic } from './atomic-file.ts';
import { readFileText, VERBATIM_CONFIG_FILE } from './text-file.ts';

/**
 * Atomically replaces the content of a file if it still equals `expectedText`. Preserves the mode and owner.
 *
 * @throws CliError (exit 1) if the file cannot be written, or has changed since it was read
 */
export async function replaceFileIfUnchanged(
  file: string,
  cwd: string,
  expectedText: string,
  newText: string,
): Promise<void> {
  const absolutePath = path.resolve(cwd, file);
  try {
    if (readFileText(absolutePath, cwd, VERBATIM_CONFIG_FILE) === expectedText) {
      await writeAtomic(absolutePath, newText);
      return;
    }
  } catch (cause) {
    const fix = 'Check the permissions of the file and its folder.';
    throw fileAccessError(`Cannot write ${file}`, cause, fix);
  }
  throw new CliError(
    `${file} was not overwritten, because another process changed it after it was read.`,
    {
      fix: 'Run the command again.',
    },
  );
}
