import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs';

/**
 * Creates a file, and deletes it again if its content cannot be written completely.
 *
 * @throws NodeJS.ErrnoException with the code `EEXIST` if the file exists, in which case it is unchanged
 */
export function writeNewFile(file: string, content: Uint8Array, mode: number): void {
  const descriptor = openSync(file, 'wx', mode);
  try {
    try {
      writeFileSync(descriptor, content);
    } finally {
      // NFS may report a full disk only now.
      closeSync(descriptor);
    }
  } catch (error) {
    rmSync(file, { force: true });
    throw error;
  }
}
