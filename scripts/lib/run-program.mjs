// Runs the programs of a build step without blocking, so that independent steps can overlap.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { root } from './root.mjs';

/** Runs a program in the repository root and returns its stdout. Throws if the program fails. */
export async function runProgram(command, args, extraEnv = {}) {
  const child = spawn(command, args, {
    cwd: root,
    env: { ...process.env, ...extraEnv },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [stdout, [status, signal]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (status !== 0) throw new Error(`${command} failed with ${signal ?? `status ${status}`}.`);
  return stdout;
}

/** Waits until every step has ended, so that none is still writing files, and then throws the first error. */
export async function waitForAll(steps) {
  await Promise.allSettled(steps);
  await Promise.all(steps);
}
