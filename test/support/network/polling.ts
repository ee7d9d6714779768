// A command that waits for a device prints nothing, so the tests watch how often it runs `ip`.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { type CliProcess, startCli, TUNED_CLI_COMMAND, temporaryFolder } from '../cli/process.ts';
import { waitUntil } from '../wait.ts';
import type { NamespaceHost } from './host.ts';

interface PollingProcess extends CliProcess {
  /** Waits until the command has seen the host's current state, and has polled again. It throws if the command exits instead. */
  waitForRepeatedPoll(): Promise<void>;
}

/** @param poll a part of the arguments of `ip` that the command uses once in each poll */
export function startPollingCommand(
  host: NamespaceHost,
  args: readonly string[],
  poll: string,
): PollingProcess {
  const folder = temporaryFolder({ calls: '' });
  const logFile = path.join(folder, 'calls');
  const realIp = host.exec('sh', '-c', 'command -v ip').trim();
  const loggingIp = `#!/bin/sh\necho "$*" >> '${logFile}'\nexec '${realIp}' "$@"\n`;
  writeFileSync(path.join(folder, 'ip'), loggingIp, { mode: 0o755 });

  const running = startCli(args, {
    cwd: host.folder,
    command: [...host.commandPrefix, ...TUNED_CLI_COMMAND],
    env: { PATH: `${folder}:${process.env['PATH']}` },
  });
  onTestFinished(() => void running.child.kill('SIGKILL'));

  const countPolls = () => readFileSync(logFile, 'utf8').split(poll).length - 1;
  const hasExited = () => running.child.exitCode !== null;
  return {
    ...running,
    async waitForRepeatedPoll() {
      const expectedPolls = countPolls() + 2;
      await waitUntil('two more polls', () => countPolls() >= expectedPolls || hasExited());
      if (hasExited()) throw new Error(`The command did not wait. ${running.stderr()}`);
    },
  };
}
