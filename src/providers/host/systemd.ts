import { existsSync } from 'node:fs';
import { CliError } from '../../core/model/errors.ts';
import type { UnitProperties } from '../../core/plan/host/unit-results.ts';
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

/**
 * Reads properties of units, in the order of their names. A unit that does not exist has them too.
 *
 * @returns null unless the output has properties for each unit, for example if systemd does not respond
 */
export async function readUnitProperties(
  names: readonly string[],
  properties: readonly string[],
): Promise<UnitProperties[] | null> {
  // `--value` is avoided, because it needs systemd 230.
  const args = ['show', `--property=${properties.join(',')}`, '--', ...names];
  const output = await runSystemctl(args, { mayFail: true });
  const blocks = output.split('\n\n').filter((block) => /^\w+=/m.test(block));
  if (blocks.length !== names.length) return null;

  return blocks.map((block) =>
    Object.fromEntries(
      [...block.matchAll(/^(\w+)=(.*)/gm)].map(([, name, value]) => [name, value]),
    ),
  );
}
