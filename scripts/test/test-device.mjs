// Runs the acceptance suite in test/device, against the simulator or a lab BIG-IP. See
// docs/development/device-tests.md.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runDeviceSuite } from '../../test/device/suite.ts';
import { root } from '../lib/root.mjs';

// No signal may cut the cleanup short. One Ctrl-C can arrive twice, because npm forwards it.
const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    process.stderr.write('Stopping. Wait for the cleanup to finish.\n');
    interrupt.abort();
  });
}
// The cleanup must also survive a closed terminal, or a `| tee` that Ctrl-C has ended.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => interrupt.abort());

// The simulator's certificates are deleted with this folder.
const tempFolder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-test-device-'));
process.env.TMPDIR = tempFolder;
try {
  process.exitCode = await runDeviceSuite({
    root,
    args: process.argv.slice(2),
    env: process.env,
    signal: interrupt.signal,
    isInteractive: process.stdin.isTTY === true,
    print: (text) => process.stdout.write(`${text}\n`),
    log: (text) => process.stderr.write(`${text}\n`),
  });
} finally {
  rmSync(tempFolder, { recursive: true, force: true });
}
