import { Parser } from 'yargs/helpers';
import type { WatchLogger } from '../commands/watch/log.ts';
import { CliError, type ExitCode, formatErrorWithFix } from '../core/model/errors.ts';
import { type Runtime, writeLine } from '../io/output/runtime.ts';
import {
  detectStyle,
  escapeUnprintable,
  escapeUnprintableLines,
} from '../io/output/terminal/style.ts';
import { wrapLine } from '../io/output/terminal/width.ts';
import { writeWrapped } from '../io/output/terminal/write-wrapped.ts';
import { PROGRAM } from '../util/project.ts';
import { normalizeSwitches } from './switches.ts';

/** Prints an error and returns its exit code. Every error that ends a command passes through here. */
export async function reportError(
  thrown: unknown,
  argv: readonly string[],
  runtime: Runtime,
): Promise<ExitCode> {
  const error = thrown instanceof CliError ? thrown : wrapUnexpectedError(thrown);
  const { verbose } = parseLeniently(argv);
  const stack = verbose ? formatCauseChain(thrown) : undefined;

  const log = await createJsonLogger(argv, runtime);
  if (log) {
    log('error', error.message, { fix: error.fix, exitCode: error.exit, stack });
  } else {
    writeLine(runtime.stderr, formatError(error, runtime));
    if (stack !== undefined) writeLine(runtime.stderr, escapeUnprintableLines(stack));
  }
  return error.exit;
}

export async function reportWarning(
  message: string,
  argv: readonly string[],
  runtime: Runtime,
): Promise<void> {
  const log = await createJsonLogger(argv, runtime);
  if (log) log('warn', message);
  else writeWrapped(runtime.stderr, `warning: ${escapeUnprintable(message)}`, runtime.env);
}

function wrapUnexpectedError(thrown: unknown): CliError {
  return new CliError(`Unexpected error: ${thrown}. This is a bug in ${PROGRAM}.`, {
    fix: 'Run the command again with --verbose to see the stack trace.',
  });
}

/** Parses the arguments without validating them, because the error may be that the command line is invalid. */
function parseLeniently(argv: readonly string[]): ReturnType<typeof Parser> {
  return Parser([...normalizeSwitches(argv).argv], { boolean: ['verbose'] });
}

/** Returns null unless the command line is `watch --log-format json`. */
async function createJsonLogger(
  argv: readonly string[],
  runtime: Runtime,
): Promise<WatchLogger | null> {
  const { _: words, logFormat } = parseLeniently(argv);
  if (words[0] !== 'watch' || logFormat !== 'json') return null;
  const { createWatchLogger } = await import('../commands/watch/log.ts');
  return createWatchLogger(runtime.stderr, 'json', runtime.clock, runtime.formatAdvice);
}

/**
 * Formats an error for the terminal. The suggested fix may span several lines. Indented lines of the fix hold commands or
 * YAML, so they are not wrapped.
 */
function formatError({ message, fix }: CliError, { stderr, env, formatAdvice }: Runtime): string {
  const style = detectStyle(stderr, env);
  const [firstFixLine, ...otherFixLines] = fix === undefined ? [] : formatAdvice(fix).split('\n');
  const summary = escapeUnprintable(
    formatAdvice(formatErrorWithFix({ message, fix: firstFixLine })),
  );
  const details = otherFixLines
    .map(escapeUnprintable)
    .map((line) => (line.startsWith('  ') ? line : wrapLine(line, style, 2)));
  return [wrapLine(`${style.colour.red('error:')} ${summary}`, style, 2), ...details].join('\n');
}

/** Formats the stack traces of an error and of all its causes. */
function formatCauseChain(error: unknown): string {
  const lines: string[] = [];
  for (let current = error; current instanceof Error; current = current.cause) {
    lines.push(current.stack ?? current.message);
  }
  return lines.join('\ncaused by ');
}
