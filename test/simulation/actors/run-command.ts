/** Does what `main` does, but parses each command line only once. Parsing would otherwise take an eighth of the simulation's time. */
import { parseCommandLine } from '../../../src/cli/main.ts';
import { reportError } from '../../../src/cli/report-error.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';

const parsedCommandLines = new Map<string, ReturnType<typeof parseCommandLine>>();

/** Advice then names commands without the flags of this run. */

const rejectNestedCommand = () => Promise.reject(new Error('Only init runs another command.'));

export async function runCommand(argv: readonly string[], runtime: Runtime): Promise<number> {
  const key = argv.join(' ');
  const parsed = parsedCommandLines.get(key) ?? parseCommandLine(argv, runtime);
  parsedCommandLines.set(key, parsed);

  // A command line that does not parse is a mistake in the simulation, so that error is not caught.
  const invocation = await parsed;
  if (!('command' in invocation)) throw new Error(`${key} is not a command.`);
  return invocation.command
    .run(invocation.flags as never, { runtime, runCommand: rejectNestedCommand })
    .catch((error: unknown) => reportError(error, argv, runtime));
}
