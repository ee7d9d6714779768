import { main } from './cli/main.ts';
import { EXIT, fileAccessError } from './core/model/errors.ts';
import { clearProgress } from './io/output/terminal/progress.ts';
import { closeTrackedSockets, trackAnnouncedSockets } from './io/process/client-sockets.ts';
import { tolerateClosedTerminal } from './io/process/closed-terminal.ts';
import { isHangUpIgnored } from './io/process/ignored-signals.ts';
import { optimizeForLowMemory } from './io/process/runtime.ts';
import { openStandardStream } from './io/process/standard-stream.ts';
import { systemClock } from './system-clock.ts';

// Tests import `main` from the bundle to run commands inside the test process.
export { main };

/**
 * Runs the CLI in this process. It connects `main` to the arguments, streams, signals and exit
 * code.
 */
export async function start(): Promise<void> {
  const env = { ...process.env };
  // If it is set to 0, this variable disables certificate checks for connections that libraries open, such as
  // token renewals.
  delete process.env['NODE_TLS_REJECT_UNAUTHORIZED'];

  let hasOutputFailed = false;
  const reportOutputError = (error: NodeJS.ErrnoException) => {
    // EPIPE means that the reader has exited, as with `| head`. The command still finishes, with
    // its normal exit code.
    if (error.code === 'EPIPE' || hasOutputFailed) return;
    hasOutputFailed = true;
    process.stderr.write(
      `error: ${fileAccessError('Failed to write the output', error).message}\n`,
    );
    // A stream may emit its error after `main` has returned, so the exit code is also set here.
    process.exitCode = EXIT.failed;
  };
  const stdout = openStandardStream(process.stdout, reportOutputError);
  const stderr = openStandardStream(process.stderr, reportOutputError);
  tolerateClosedTerminal();

  const interrupt = new AbortController();
  let isWriting = false;
  let isServing = false;
  const exitHandlers = new Set<() => Promise<void>>();
  let isExiting = false;
  const cleanUpAndExit = () => {
    clearProgress();
    if (isExiting || exitHandlers.size === 0) process.exit(EXIT.interrupted);
    isExiting = true;
    const cleanups = [...exitHandlers].map((work) => work());
    void Promise.allSettled(cleanups).then(() => process.exit(EXIT.interrupted));
  };

  const stop = () => {
    // If no write is in progress, the process exits immediately. A write in progress is finished first,
    // unless a second signal arrives.
    const stopsGracefully = (isWriting || isServing) && !interrupt.signal.aborted;
    if (!stopsGracefully) {
      cleanUpAndExit();
      return;
    }
    interrupt.abort();
    if (isServing) return;
    clearProgress();
    stderr.write('Stopping after the current write. Press Ctrl-C again to stop immediately.\n');
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);

  // The listener is needed even under `nohup`. Without it, the one that signal-exit adds during a file write would end the process.
  const ignoresHangUp = isHangUpIgnored();
  process.on('SIGHUP', () => {
    // A closed terminal sends SIGHUP twice, so SIGHUP never cuts a stop short. A service reloads instead of stopping.
    const isStopping = interrupt.signal.aborted || isExiting;
    if (!ignoresHangUp && !isStopping && !isServing) stop();
  });

  const args = process.argv.slice(2);

  trackAnnouncedSockets();
  const exitCode = await main(args, {
    env,
    cwd: process.cwd(),
    stdin: process.stdin,
    stdout,
    stderr,
    signal: interrupt.signal,
    formatAdvice: String,
    async whileWriting(work) {
      isWriting = true;
      try {
        return await work();
      } finally {
        isWriting = false;
      }
    },
    async serve(work) {
      optimizeForLowMemory();
      isServing = true;
      return work(interrupt.signal).finally(() => {
        isServing = false;
      });
    },
    beforeExit(work) {
      exitHandlers.add(work);
      return () => exitHandlers.delete(work);
    },
    onHangUp(listener) {
      process.on('SIGHUP', listener);
    },
    clock: systemClock,
  });
  // After an interrupt, an exit handler may still need its socket to log out of a BIG-IP.
  if (!isExiting) closeTrackedSockets();
  // A status such as 2 would tell a script that the report is complete.
  process.exitCode = hasOutputFailed ? EXIT.failed : exitCode;
}
