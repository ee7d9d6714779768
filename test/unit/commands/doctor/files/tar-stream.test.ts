import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import {
  extractTarFile,
  MissingTarEntryError,
} from '../../../../../src/commands/doctor/files/tar-stream.ts';

it.each(['gnu', 'posix', 'ustar'])(
  'extracts a file with a long path from a %s archive',
  async (format) => {
    const root = mkdtempSync(path.join(tmpdir(), 'tar-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const folder = 'f'.repeat(95);
    const content = 'wanted'.repeat(200);
    mkdirSync(path.join(root, folder));
    writeFileSync(path.join(root, folder, 'a.txt'), 'other');
    writeFileSync(path.join(root, folder, 'readings.json'), content);
    const files = [`${folder}/a.txt`, `${folder}/readings.json`];
    const archive = execFileSync('tar', ['-c', `--format=${format}`, ...files], { cwd: root });

    const chunks = Array.from({ length: Math.ceil(archive.length / 100) }, (_, index) =>
      archive.subarray(index * 100, (index + 1) * 100),
    );
    const extract = (name: string) => text(extractTarFile(Readable.from(chunks), name));
    expect(await extract('readings.json')).toBe(content);
    await expect(extract('b.txt')).rejects.toThrow(MissingTarEntryError);
  },
);
