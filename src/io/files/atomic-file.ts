import { open, writeFile } from 'node:fs/promises';
import path from 'node:path';
import writeFileAtomic from 'write-file-atomic';

/**
 * Replaces the content of a file atomically and preserves its owner.
 *
 * @param mode permission bits, e.g. 0o600; by default an existing file keeps its mode
 * @throws NodeJS.ErrnoException if the file cannot be written, in which case it is unchanged
 */
export async function writeAtomic(file: string, text: string, mode?: number): Promise<void> {
  // write-file-atomic does not notice if a full disk truncates its write. Give it no content, and fill its temporary file here.
  const tmpfileCreated = (temporaryFile: string) => writeFile(temporaryFile, text);
  await writeFileAtomic(file, '', { mode, tmpfileCreated });
  await syncFolder(path.dirname(file));
}

/** Flushes a folder to disk. Without this, a rename in the folder may not survive a power failure. */
async function syncFolder(folder: string): Promise<void> {
  try {
    const handle = await open(folder, 'r');
    await handle.sync().finally(() => handle.close());
  } catch {
    // Some file systems cannot sync a folder. The file itself has already been written.
  }
}
