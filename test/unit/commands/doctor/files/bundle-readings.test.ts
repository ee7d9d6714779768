import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { readReadingsJson } from '../../../../../src/commands/doctor/files/bundle-readings.ts';
import { temporaryFolder } from '../../../../support/cli/process.ts';

const LONG_FOLDER = 'f'.repeat(95);
const READINGS = JSON.stringify('Zürich'.repeat(200));
/** This text is larger than the decoder's buffer, and than the limit for tar headers. */
const LONG_TEXT = 'other'.repeat(2_000_000);

/** Packs the files in the given order with the system's tar. */
function packFiles(files: Record<string, string>, format = 'gnu'): Buffer {
  const args = ['-c', `--format=${format}`, ...Object.keys(files)];
  const cwd = temporaryFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.join(cwd, path.dirname(name)), { recursive: true });
    writeFileSync(path.join(cwd, name), text);
  }
  return gzipSync(execFileSync('tar', args, { cwd, maxBuffer: Number.POSITIVE_INFINITY }));
}

function readArchive(archive: Buffer): Promise<unknown> {
  const cwd = temporaryFolder();
  writeFileSync(path.join(cwd, 'bundle'), archive);
  return readReadingsJson('bundle', cwd);
}

it.each(['gnu', 'posix', 'ustar'])(
  'reads the first readings.json, with a long path, from a %s archive',
  async (format) => {
    const files = {
      [`${LONG_FOLDER}/a.txt`]: LONG_TEXT,
      [`${LONG_FOLDER}/readings.json`]: READINGS,
      'later/readings.json': '{}',
    };
    expect(await readArchive(packFiles(files, format))).toBe(JSON.parse(READINGS));
  },
);

it('reads a long readings.json that follows short files', async () => {
  const readings = JSON.stringify(LONG_TEXT);
  const archive = packFiles({ 'a.txt': 'a', 'b.txt': 'b', 'readings.json': readings });
  expect(await readArchive(archive)).toHaveLength(LONG_TEXT.length);
});

it('rejects an archive without readings.json', async () => {
  const archive = packFiles({ 'a.txt': 'other' });
  await expect(readArchive(archive)).rejects.toThrow('it does not contain readings.json');
});

it('rejects an archive that is cut off after readings.json', async () => {
  const archive = packFiles({ 'readings.json': READINGS, 'a.txt': LONG_TEXT });
  await expect(readArchive(archive.subarray(0, -100))).rejects.toThrow('it cannot be unpacked');
});
