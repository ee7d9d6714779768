// Runs one command of a scenario as a user would, in a process of its own.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { interruption } from './interruption.mjs';
import { SHORT_PROCESS_OPTIONS } from './test-support.mjs';

const TIMEOUT_MS = 60_000;

/** `status` is the exit status, or the signal that killed the command. `missedLine` is the pattern of a log line that never came. */
export async function runCommand({ run, input = '', env = {}, events }, build, site) {
  const program = path.join(build.checkout, 'bin/flannel-bigip.js');
  const args = site.fillPlaceholders(run).split(' ').filter(Boolean);
  const child = spawn(process.execPath, [...SHORT_PROCESS_OPTIONS, program, ...args], {
    cwd: site.folder,
    env: { ...site.env, ...env },
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  const kill = () => child.kill('SIGKILL');
  interruption.addEventListener('abort', kill);
  // A command may exit without reading its input.
  child.stdin.on('error', () => undefined).end(input);

  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr']) {
    child[stream].setEncoding('utf8').on('data', (text) => {
      output[stream] += text;
    });
  }

  const closed = once(child, 'close');
  try {
    const missedLine = events ? await playEvents(events, site, { child, output, closed }) : null;
    const [status, signal] = await closed;
    return { status: status ?? signal, ...output, missedLine };
  } finally {
    kill();
    interruption.removeEventListener('abort', kill);
  }
}

/** Changes the site and waits for log lines in turn, and then stops the command. Returns the pattern that it waited for in vain, or null. */
async function playEvents(events, site, { child, output, closed }) {
  let logOffset = 0;
  for (const event of events) {
    if (event.change) {
      logOffset = output.stderr.length;
      await site.change(event.change);
      continue;
    }
    while (!event.waitFor.test(output.stderr.slice(logOffset))) {
      const hasMoreOutput = await Promise.race([
        once(child.stderr, 'data').then(() => true),
        closed.then(() => false),
      ]);
      if (!hasMoreOutput) return event.waitFor;
    }
  }
  child.kill('SIGTERM');
  return null;
}
