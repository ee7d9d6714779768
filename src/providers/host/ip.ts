import { CliError } from '../../core/model/errors.ts';
import { withFullStop } from '../../util/wording.ts';
import { runHostProgram } from './run.ts';

/**
 * Runs `ip` with these arguments.
 *
 * @returns its output, or null if the network device does not exist
 * @throws CliError (exit 1) if it fails for another reason
 */
export function runIp(...args: readonly string[]): Promise<string | null> {
  return runIprouteProgram('ip', args);
}

/**
 * Runs `bridge` with these arguments.
 *
 * @returns its output, or null if the network device does not exist
 * @throws CliError (exit 1) if it fails for another reason
 */
export function runBridge(...args: readonly string[]): Promise<string | null> {
  return runIprouteProgram('bridge', args);
}

/**
 * Runs an `ip` or `bridge` command line. It is split at spaces, without a shell.
 *
 * @throws CliError (exit 1) if it fails
 */
export async function runIprouteCommand(command: string): Promise<void> {
  const [program, ...args] = command.split(' ');
  if (program !== 'ip' && program !== 'bridge') {
    throw new Error(`Expected an ip or bridge command, but got ${program}.`);
  }

  const output = await runIprouteProgram(program, args);
  if (output !== null) return;
  throw new CliError(`\`${command}\` failed, because the network device does not exist.`, {
    fix: 'Run flannel-bigip again.',
  });
}

/**
 * Parses the output of `ip -j` or `bridge -j`. Returns null unless it is a list whose entries have the expected field.
 *
 * @param requiredField a field that every entry has in the known format
 */
export function parseIprouteJson<T>(text: string | null, requiredField: keyof T): T[] | null {
  try {
    // Older releases print nothing for an empty table.
    const entries = JSON.parse(text || '[]') as T[];
    return entries.every((entry) => entry[requiredField] !== undefined) ? entries : null;
  } catch {
    return null;
  }
}

async function runIprouteProgram(program: string, args: readonly string[]): Promise<string | null> {
  const { error, stdout, stderr } = await runHostProgram(program, args);
  if (error === null) return stdout;
  if (/does not exist|Cannot find device/i.test(stderr)) return null;
  throw explainIprouteFailure(program, args, error, stderr.trim());
}

function explainIprouteFailure(
  program: string,
  args: readonly string[],
  cause: Error,
  stderr: string,
): CliError {
  const command = `${program} ${args.join(' ')}`;
  const buildError = (message: string, fix: string) => new CliError(message, { fix, cause });

  if ((cause as NodeJS.ErrnoException).code === 'ENOENT') {
    return buildError(`The \`${program}\` command is not installed.`, 'Install iproute2.');
  }
  if (args[0] === '-j' && /Option .* is unknown/.test(stderr))
    return new JsonUnsupportedError(cause);
  if (/Operation not permitted|Permission denied/.test(stderr)) {
    return buildError(
      `\`${command}\` failed: operation not permitted.`,
      'Run flannel-bigip as root, or with CAP_NET_ADMIN.',
    );
  }
  if (/unknown command "dstport"/.test(stderr)) {
    return buildError(
      `\`${command}\` failed, because iproute2 is too old.`,
      'Install iproute2 4.11 or later.',
    );
  }
  if (/Operation not supported|Unknown device type/.test(stderr)) {
    return buildError(
      `\`${command}\` failed, because the kernel does not support VXLAN.`,
      'Load the vxlan kernel module.',
    );
  }
  return buildError(
    `\`${command}\` failed: ${withFullStop(stderr || cause.message)}`,
    `Check the error from \`${program}\` for the cause.`,
  );
}

/** Signals that `ip` or `bridge` has rejected `-j`. */
export class JsonUnsupportedError extends CliError {
  constructor(cause: unknown) {
    super("This host's iproute2 cannot print JSON.", { cause });
  }
}
