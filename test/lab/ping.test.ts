import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';

const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-ping-'));
let results: Readonly<Record<string, unknown>>;

beforeAll(async () => {
  const script = path.join(import.meta.dirname, 'ping-scenarios.ts');
  const command = [process.execPath, script];
  const namespaceFlags = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const env = { ...process.env, TMPDIR: folder };

  const args = [...namespaceFlags, ...command];
  const { stdout } = await promisify(execFile)('unshare', args, { env });
  results = JSON.parse(stdout);
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('accepts a late reply to a single ping', () => {
  expect(results['singleLate']).toEqual([true]);
});

it('reports a dropped single ping as lost', () => {
  expect(results['singleLost']).toEqual([false, true]);
});

it('waits for the outstanding replies of continuous pings', () => {
  expect(results['continuousLate']).toBe(0);
});

it('counts a single dropped packet among continuous pings', () => {
  expect(results['continuousLost']).toBe(1);
});

it('counts a missing route as a loss', () => {
  expect(results['withoutRoute']).toBe(1);
});

it('gets a reply from the BIG-IP for each packet of a burst', () => {
  expect(results['burst']).toBe(0);
});
