import { withFullStop } from '../../util/wording.ts';
import { type Advice, advise } from './advice.ts';

/** The exit codes of flannel-bigip. docs/reference/exit-statuses.md documents them. */
export const EXIT = {
  done: 0,
  failed: 1,
  found: 2,
  invalid: 3,
  usage: 64,
  interrupted: 130,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

export interface CliErrorOptions {
  /** The exit code. The default is {@link EXIT.failed}. */
  readonly exit?: ExitCode;
  /** Tells the user how to fix the problem, in complete sentences. It is printed as written. */
  readonly fix?: Advice | undefined;
  readonly cause?: unknown;
}

/** An expected failure, which is shown to the user without a stack trace. Any other thrown error is a bug. */
export class CliError extends Error {
  readonly exit: ExitCode;
  readonly fix: Advice | undefined;

  constructor(message: string, { exit = EXIT.failed, fix, cause }: CliErrorOptions = {}) {
    super(message, { cause });
    this.name = new.target.name;
    this.exit = exit;
    this.fix = fix;
  }
}

/** The error for a cluster that needs no per-node routes, or whose pods such routes cannot reach. */
export class UnsupportedClusterError extends CliError {}

/** The error for an etcd in which no network config was found, in either store or under another prefix. */
export class EmptyEtcdError extends CliError {}

/** Joins an error's message and its fix. The result has several lines if the fix has commands on lines of their own. */
export function formatErrorWithFix({ message, fix }: Pick<CliError, 'message' | 'fix'>): Advice {
  if (fix === undefined) return message;
  return advise`${withFullStop(message)} ${fix}`;
}

/** Node.js has no name for EDQUOT, and reports its number on Linux instead. */
const FULL_DISK_CODES: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'Unknown system error -122'];

/**
 * Creates the error for a file that cannot be read, written or deleted. The system's error code, or else the message
 * of the cause, is appended to `message`, which therefore has no full stop.
 *
 * @param fix the advice for any cause other than a full disk
 */
export function fileAccessError(message: string, cause: unknown, fix?: Advice): CliError {
  const origin = cause instanceof CliError ? (cause.cause ?? cause) : cause;
  const { code, message: reason } = origin as NodeJS.ErrnoException;
  if (FULL_DISK_CODES.includes(code)) {
    const fullDiskFix = 'Free up space on that disk, then try again.';
    return new CliError(`${message} (${code}). The disk is full.`, { fix: fullDiskFix, cause });
  }
  return new CliError(`${message} (${code ?? reason}).`, { fix, cause });
}

/** Creates the error for an invalid command line, which exits with status 64. */
export function usageError(message: string, fix?: Advice): CliError {
  return new CliError(message, { exit: EXIT.usage, fix });
}

/** Returns null for an expected failure, as in `promise.catch(ignoreCliError)`. Any other error is rethrown. */
export function ignoreCliError(error: unknown): null {
  if (error instanceof CliError) return null;
  throw error;
}
