import { Readable, Writable } from 'node:stream';
import type { main } from '../../../src/cli/main.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { systemClock } from '../../../src/system-clock.ts';

const CLOCK_AT_1970: Runtime['clock'] = { ...systemClock, now: () => new Date(0) };

/** The CLI's runtime. By default it has no files, input or environment, and its date is fixed at 1970. */
interface RuntimeOptions {
  readonly cwd?: string;
  readonly input?: string;
  readonly env?: Runtime['env'];
  readonly clock?: Runtime['clock'];
  /** Ends `watch`, as SIGTERM does. */
  readonly termination?: AbortSignal;
  /** Makes standard output a terminal of this width. */
  readonly columns?: number | undefined;
}

/**
 * Runs the CLI in the test's process.
 *
 * @param program the CLI's `main` function; defaults to the one in src/
 */
export async function runInProcess(
  args: readonly string[],
  {
    cwd = '/nonexistent',
    input = '',
    env = {},
    clock = CLOCK_AT_1970,
    termination,
    columns,
  }: RuntimeOptions = {},
  program?: typeof main,
): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
  const output = { stdout: '', stderr: '' };
  const captureStream = (name: keyof typeof output) =>
    new Writable({
      write(chunk: unknown, _, done) {
        output[name] += String(chunk);
        done();
      },
    });
  const streams = {
    stdin: Readable.from([input]),
    stdout: Object.assign(captureStream('stdout'), columns && { isTTY: true, columns }),
    stderr: captureStream('stderr'),
  };
  const runMain = program ?? (await import('../../../src/cli/main.ts')).main;
  const code = await runMain(args, createTestRuntime({ ...streams, cwd, env, clock }, termination));
  return { code, ...output };
}

type RequiredRuntimeField = 'cwd' | 'env' | 'clock' | 'stdin' | 'stdout' | 'stderr';

/** Creates a runtime that delivers no signal to the CLI, except `termination`. */
export function createTestRuntime(
  fields: Pick<Runtime, RequiredRuntimeField>,
  termination: AbortSignal = new AbortController().signal,
): Runtime {
  return {
    ...fields,
    signal: termination,
    formatAdvice: String,
    whileWriting: (work) => work(),
    serve: (work) => work(termination),
    beforeExit: () => () => undefined,
    onHangUp: () => undefined,
  };
}
