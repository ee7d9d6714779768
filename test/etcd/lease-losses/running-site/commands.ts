/** Runs `watch` and the user's commands in the test's process, and passes on their output as they print it. */
import path from 'node:path';
import { Readable, Writable } from 'node:stream';
import { expect } from 'vitest';
import type { Clock } from '../../../../src/util/clock.ts';
import { buildEnvironment, builtCli } from '../../../support/cli/built-cli.ts';
import { createTestRuntime } from '../../../support/cli/in-process.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { waitUntilIdle } from './pending-io.ts';

export const SITE_NAME = 'prod';
export const PAUSE_FILE = 'paused';
const TICK_MS = 1_000;

export interface Shell {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  onOutput(text: string): void;
}

/** The commands share a clock that advances only while they are idle, so a slow machine changes no result. */
export class Commands {
  readonly #clock = new FakeClock(new Date());
  #watch: { readonly termination: AbortController; readonly exitCode: Promise<number> } | undefined;

  run(args: readonly string[], shell: Shell): Promise<number> {
    return this.#waitForExit(runCommand(args, shell, this.#clock));
  }

  startWatch(file: string, shell: Shell): void {
    const pauseFile = path.join(shell.cwd, PAUSE_FILE);
    const termination = new AbortController();
    const args = ['watch', '-f', file, '--log-format=json', '--interval=25s', '--pause', pauseFile];
    this.#watch = {
      termination,
      exitCode: runCommand(args, shell, this.#clock, termination.signal),
    };
  }

  async stopWatch(): Promise<void> {
    if (this.#watch === undefined) return;
    this.#watch.termination.abort();
    expect.soft(await this.#waitForExit(this.#watch.exitCode), 'the status of watch').toBe(0);
    this.#watch = undefined;
  }

  /** Gives `watch` the time to notice an edited file or lease, and optionally to poll the BIG-IPs. */
  async letWatchReact(includesPoll: boolean): Promise<void> {
    if (this.#watch === undefined) return;
    await waitUntilIdle();
    const durationMs = includesPoll ? 28_000 : 4_000;
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += TICK_MS) await this.#tick();
  }

  async #waitForExit(exitCode: Promise<number>): Promise<number> {
    let hasExited = false;
    const result = exitCode.finally(() => {
      hasExited = true;
    });
    await waitUntilIdle();
    while (!hasExited) await this.#tick();
    return result;
  }

  async #tick(): Promise<void> {
    await this.#clock.advance(TICK_MS);
    await waitUntilIdle();
  }
}

function runCommand(
  args: readonly string[],
  { cwd, env, onOutput }: Shell,
  clock: Clock,
  termination?: AbortSignal,
): Promise<number> {
  const screen = new Writable({
    write(chunk: unknown, _, done) {
      onOutput(String(chunk));
      done();
    },
  });
  const streams = { stdin: Readable.from([]), stdout: screen, stderr: screen };
  const fields = { ...streams, cwd, env: buildEnvironment(cwd, env), clock };
  return builtCli.main(args, createTestRuntime(fields, termination));
}
