import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { CliError, fileAccessError } from '../../../core/model/errors.ts';
import { writeNewFile } from '../../../io/files/new-file.ts';
import type { SupportBundleRecord } from '../pure/bundle/bundle.ts';
import { parseBundleRecord } from '../pure/bundle/parse-bundle.ts';
import { invalidBundleError, READINGS_FILE, readReadingsJson } from './bundle-readings.ts';

/**
 * Writes a support bundle as a gzipped tar archive that only its owner can read.
 *
 * @param record the observed state, which is stored as `readings.json`
 * @param files the text of additional files, by file name
 * @throws CliError (exit 1) if the archive already exists or cannot be written
 */
export async function writeBundleArchive(
  file: string,
  record: SupportBundleRecord,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const textByName = { ...files, [READINGS_FILE]: `${JSON.stringify(record, null, 2)}\n` };
  const mtime = new Date(record.takenAt);
  const entries = Object.entries(textByName).map(([name, text]) => ({
    header: { name: `doctor/${name}`, size: Buffer.byteLength(text), mode: 0o600, mtime },
    body: text,
  }));
  const tar = await packTar(entries);
  try {
    writeNewFile(file, gzipSync(tar), 0o600);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EEXIST') {
      const fix = 'Check that the folder exists and is writable.';
      throw fileAccessError(`Cannot write ${file}`, cause, fix);
    }
    throw new CliError(`Cannot write ${file}: the file already exists.`, {
      fix: 'Choose another file name, or delete the existing file.',
      cause,
    });
  }
}

/**
 * Reads a support bundle, either as an archive or as its extracted `readings.json`.
 *
 * @throws CliError with exit 1 if the file cannot be read, or exit 3 if it is not a support bundle or exceeds an input limit
 */
export async function readSupportBundle(file: string, cwd: string): Promise<SupportBundleRecord> {
  const record = parseBundleRecord(await readReadingsJson(file, cwd));
  if (typeof record === 'string') throw invalidBundleError(file, record);
  return record;
}
