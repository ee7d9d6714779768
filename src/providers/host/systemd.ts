import { existsSync } from 'node:fs';
import { CliError } from '../../core/model/errors.ts';
import { withFullStop } from '../../util/wording.ts';
import { runHostProgram } from './run.ts';

/** Returns whether this host runs systemd, using the same test as sd_booted(3). */
export function isSystemdHost(): boolean {
  return existsSync('/run/systemd/system');
}

/**
 * Runs `systemctl` and returns its output.
 *
 * @param mayFail accept a non-zero exit status, which queries such as `is-active` use to mean "no"
 * @throws CliError (exit 1) if `systemctl` is missing or fails
 */
export async function runSystemctl(
  args: readonly string[],
  { mayFail = false }: { readonly mayFail?: boolean } = {},
): Promise<string> {
  const { error, stdout, stderr } = await runHostProgram('systemctl', args);
  if (error === null || (mayFail && error.code !== 'ENOENT')) return stdout.trim();

  const reason =
    error.code === 'ENOENT' ? 'systemctl is not installed' : stderr.trim() || error.message;
  throw new CliError(`\`systemctl ${args.join(' ')}\` failed: ${withFullStop(reason)}`, {
    fix: 'Run flannel-bigip as root.',
    cause: error,
  });
}
