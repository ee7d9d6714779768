import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from './cli/process.ts';

const RELEASED_DATA_FOLDER = path.resolve('test/data/released');

/** The releases that have their own fixtures of stored files. */
export const RELEASES: readonly string[] = readdirSync(RELEASED_DATA_FOLDER);

/** Lists the releases that have a sample of a file that early releases did not store. It throws if none has, because no test would run. */
export function listReleasesWith(fileName: string): readonly string[] {
  const releases = RELEASES.filter((release) =>
    existsSync(path.join(RELEASED_DATA_FOLDER, release, fileName)),
  );
  if (releases.length === 0) throw new Error(`No release has a sample of ${fileName}.`);
  return releases;
}

/**
 * Copies the files that a release stored into a new temporary folder, and returns its path. The
 * fixtures of a patch release contain only the files that differ from its minor release.
 */
export function copyReleasedFiles(release: string): string {
  const folder = temporaryFolder();
  const minorRelease = release.replace(/^(\d+\.\d+)\.\d+$/, '$1');
  for (const sourceRelease of new Set([minorRelease, release])) {
    for (const name of readdirSync(path.join(RELEASED_DATA_FOLDER, sourceRelease))) {
      const destination = path.join(folder, name);
      rmSync(destination, { recursive: true, force: true });
      cpSync(path.join(RELEASED_DATA_FOLDER, sourceRelease, name), destination, {
        recursive: true,
      });
    }
  }
  return folder;
}
