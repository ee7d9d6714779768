import { CliError } from '../../core/model/errors.ts';
import { expandHome } from './home-folder.ts';
import { readFileText } from './text-file.ts';

/**
 * Reads a password from the first line of a file.
 *
 * @throws CliError (exit 1) if the file cannot be read or its first line is empty
 */
export function readPasswordFile(file: string, cwd: string): string {
  const password = readFirstLine(file, cwd);
  if (password !== '') return password;
  throw new CliError(`The first line of the password file ${file} is empty.`, {
    fix: 'Put the password on the first line of the file.',
  });
}

/**
 * Returns `BIGIP_PASSWORD` without a trailing line break, or an empty string if it is unset. A
 * Kubernetes Secret that was created from a password file includes the file's line break.
 */
export function readBigipPasswordVariable(env: Readonly<NodeJS.ProcessEnv>): string {
  return (env['BIGIP_PASSWORD'] ?? '').replace(/\r?\n$/, '');
}

/**
 * Returns the file from which the BIG-IP password is read, or undefined if the password comes from `BIGIP_PASSWORD` or a prompt.
 * `--bigip-password-file` overrides `BIGIP_PASSWORD`, which overrides `BIGIP_PASSWORD_FILE`.
 */
export function selectBigipPasswordFile(
  flags: { readonly bigipPasswordFile?: string | undefined },
  env: Readonly<NodeJS.ProcessEnv>,
): string | undefined {
  if (flags.bigipPasswordFile !== undefined) return flags.bigipPasswordFile;
  const { BIGIP_PASSWORD, BIGIP_PASSWORD_FILE } = env;
  return BIGIP_PASSWORD_FILE && !BIGIP_PASSWORD ? expandHome(BIGIP_PASSWORD_FILE, env) : undefined;
}

function readFirstLine(file: string, cwd: string): string {
  try {
    return readFileText(file, cwd).replace(/\n.*/s, '');
  } catch (cause) {
    if (!(cause instanceof CliError)) throw cause;
    const { message, fix } = cause;
    throw new CliError(`The password file ${message}`, { fix, cause });
  }
}
