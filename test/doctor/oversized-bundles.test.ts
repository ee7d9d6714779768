import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { expect, it } from 'vitest';
import { MIB } from '../../src/util/input-limits.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const CLI = path.resolve('bin/flannel-bigip.js');
/** `maxRSS` would include the memory that the test's process used when it forked the command. */
const REPORT_PEAK_MEMORY = `data:text/javascript,${encodeURIComponent(String.raw`
  import { readFileSync } from 'node:fs';
  process.on('exit', () => console.log(/VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]));
`)}`;

/** Builds an archive with one file that repeats a text. Concatenated gzip streams unpack as one. */
async function buildArchive(name: string, mebibytes: number, text: string): Promise<Buffer> {
  const header = Buffer.from(await packTar([{ header: { name, size: 0 } }])).subarray(0, 512);
  header.write((mebibytes * MIB).toString(8).padStart(11, '0'), 124);
  const content = Array(mebibytes).fill(gzipSync(Buffer.alloc(MIB, text)));
  return Buffer.concat([gzipSync(header), ...content]);
}

/** Builds an archive of empty files whose headers have many extended attributes. */
async function buildArchiveOfHeaders(): Promise<Buffer> {
  const pax = Object.fromEntries(Array.from({ length: 500_000 }, (_, index) => [`k${index}`, 'v']));
  const tar = await packTar([{ header: { name: 'empty', size: 0, pax } }]);
  const withoutEndMarker = tar.subarray(0, -1024);
  return Buffer.concat(Array(5).fill(gzipSync(withoutEndMarker)));
}

it.each([
  ['has huge tar headers', buildArchiveOfHeaders, 'more than 4 MiB of tar headers'],
  ['is too large', () => buildArchive('report.txt', 513, ' '), 'is larger than 512 MiB'],
  ['is too dense', () => buildArchive('readings.json', 80, '0,'), 'more than 5,242,880 values'],
  ['is too deep', () => buildArchive('readings.json', 200, '['), 'more than 72 levels deep'],
  ['is too deep and not packed', () => Buffer.alloc(100 * MIB, '['), 'more than 72 levels deep'],
])('a support bundle that %s is rejected within 256 MB', async (_, build, message) => {
  const file = path.join(temporaryFolder({}), 'bundle');
  writeFileSync(file, await build());

  const args = ['--import', REPORT_PEAK_MEMORY, CLI, 'doctor', '--from', file];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect({ status, stderr }).toEqual({ status: 3, stderr: expect.stringContaining(message) });
  const peakKilobytes = Number.parseInt(stdout, 10);
  expect(peakKilobytes).toBeLessThan(250_000);
});
