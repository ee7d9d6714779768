import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readProcesses } from '../../src/providers/host/processes.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { FakeClock } from '../support/fake-clock.ts';

it('does not take a flanneld that has exited for a running one', async () => {
  const flanneld = path.join(temporaryFolder(), 'flanneld');
  symlinkSync('/bin/true', flanneld);
  // The shell becomes `cat`, which never collects its child. When descriptor 3 is closed, the child
  // becomes flanneld and exits at once, so that `doctor` in concurrent tests does not find it running.
  const parent = spawn('sh', ['-c', '(read _ <&3; exec "$0") & echo $!; exec cat', flanneld], {
    stdio: ['pipe', 'pipe', 'inherit', 'pipe'],
  });
  onTestFinished(() => void parent.kill());
  const pid = String(await once(parent.stdout as NodeJS.ReadableStream, 'data')).trim();
  const readStatus = (id: unknown) => readFileSync(`/proc/${id}/stat`, 'utf8');
  const polling = { timeout: 30_000 };

  await expect.poll(() => readStatus(parent.pid), polling).toContain('(cat)');
  parent.stdio[3]?.destroy();
  await expect.poll(() => readStatus(pid), polling).toContain('(flanneld) Z');

  expect(['stopped', 'unseen']).toContain((await readProcesses(new FakeClock())).flanneld);
});
