/** Runs `watch` and `list --watch` in the test's process, with a clock that the test can advance. */
import { Readable, Writable } from 'node:stream';
import { afterEach } from 'vitest';
import { SkippingClock } from '../skipping-clock.ts';
import { waitUntil } from '../wait.ts';
import { buildEnvironment, builtCli } from './built-cli.ts';
import { createTestRuntime } from './in-process.ts';
import type { CliResult, CliRunOptions } from './process.ts';

/** While a command shuts down, this much time is skipped at once, in case it retries requests to a failing server. */
const SHUTDOWN_STEP_MS = 5_000;

export interface RunningWatch {
  readonly clock: SkippingClock;
  readonly result: Promise<CliResult>;
  /** Returns the complete lines on stdout so far. */
  stdoutLines(): string[];
  /** Returns the output on stderr so far. */
  stderr(): string;
  /** Delivers a signal to `watch`. `list --watch` leaves signals to the process, so it does not react. */
  sendSignal(name: 'SIGTERM' | 'SIGHUP'): void;
  /** Ends either command, and waits until it has returned. */
  stop(): Promise<void>;
}

type WatchOptions = Pick<CliRunOptions, 'env'> & { readonly cwd: string };

/** Starts the built CLI. The caller must stop it. */
export function startWatch(args: readonly string[], { cwd, env }: WatchOptions): RunningWatch {
  const output = { stdout: '', stderr: '' };
  const captureStream = (name: keyof typeof output) =>
    new Writable({
      write(chunk: unknown, _, done) {
        output[name] += String(chunk);
        done();
      },
    }).on('error', () => undefined);
  const stdout = captureStream('stdout');
  const streams = { stdin: Readable.from([]), stdout, stderr: captureStream('stderr') };

  const clock = new SkippingClock();
  const termination = new AbortController();
  const hangUpListeners: (() => void)[] = [];
  let hasReturned = false;
  const result = builtCli
    .main(args, {
      ...createTestRuntime(
        { ...streams, cwd, env: buildEnvironment(cwd, env), clock },
        termination.signal,
      ),
      onHangUp: (listener) => void hangUpListeners.push(listener),
    })
    .then((code) => {
      hasReturned = true;
      return { code, signal: null, ...output };
    });

  return {
    clock,
    result,
    stdoutLines: () => output.stdout.split('\n').slice(0, -1),
    stderr: () => output.stderr,
    sendSignal(name) {
      if (name === 'SIGTERM') termination.abort();
      else for (const listener of hangUpListeners) listener();
    },
    async stop() {
      termination.abort();
      // `list --watch` returns when its output is closed.
      stdout.destroy(new Error('The test has closed the output.'));
      await waitUntil(`${args.join(' ')} to stop`, () => {
        clock.advance(SHUTDOWN_STEP_MS);
        return hasReturned;
      });
    },
  };
}

/**
 * Returns a `startWatch` whose commands are stopped after each test. Vitest runs `afterEach` hooks
 * in reverse order, so call this after registering the hooks that stop the servers.
 */
export function useWatch(): typeof startWatch {
  const started: RunningWatch[] = [];
  afterEach(async () => {
    await Promise.all(started.splice(0).map((watch) => watch.stop()));
  });
  return (args, options) => {
    const watch = startWatch(args, options);
    started.push(watch);
    return watch;
  };
}
