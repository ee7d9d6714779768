// Writes values into a systemd unit. Each kind of setting has its own quoting rules (systemd.syntax(7)).

import { escapeUnprintable } from '../../../util/printable.ts';
import { usageError } from '../../model/errors.ts';

/** Formats the command line of a setting such as `ExecStart` (systemd.service(5), "Command lines"). */
export function formatCommandLine([program = '', ...args]: readonly string[]): string {
  if (/["'\\]/.test(program)) throw unusableValueError(program, 'a quote or a backslash');
  // systemd expands variables in the arguments, but not in the program's path.
  const literalArgs = args.map((argument) => argument.replaceAll('$', '$$$$'));
  return [program, ...literalArgs].map(formatListItem).join(' ');
}

/** Reverts the doubling of `%` and `$` in an argument of a command line whose quotes are already removed. */
export function unescapeArgument(argument: string): string {
  return argument.replace(/([%$])\1/g, '$1');
}

/** Formats one item of a setting that is split at spaces, such as `ReadWritePaths`. */
export function formatListItem(value: string): string {
  const escaped = escapeSpecifiers(value);
  return /^[\w@%+=:,./$-]+$/.test(escaped) ? escaped : `"${escaped.replace(/["\\]/g, '\\$&')}"`;
}

/** Formats a setting that takes the rest of its line as one path, such as `ConditionPathExists`. Quotes would become part of the path. */
export function formatSinglePath(file: string): string {
  if (/[ \\]$/.test(file)) throw unusableValueError(file, 'a space or a backslash at its end');
  return escapeSpecifiers(file);
}

/** Formats the path of `EnvironmentFile`, which systemd takes for a wildcard pattern. */
export function formatEnvironmentFile(file: string): string {
  return formatSinglePath(file).replace(/[\\*?[]/g, '\\$&');
}

/**
 * Completes the name of a unit with `.service`, as `systemctl` does. In a unit file, systemd ignores names without a suffix.
 *
 * @throws CliError (exit 64) if systemd does not allow the name
 */
export function parseUnitName(name: string): string {
  if (!/^[\w:.@\\-]+$/.test(name)) {
    throw usageError(`"${escapeUnprintable(name)}" is not a valid name for a systemd unit.`);
  }
  const hasUnitType =
    /\.(service|socket|target|device|(auto)?mount|swap|timer|path|slice|scope)$/.test(name);
  return hasUnitType ? name : `${name}.service`;
}

/** Escapes `%`, which starts a specifier in every setting. Rejects control characters, because a line break would start a new setting. */
function escapeSpecifiers(value: string): string {
  if (/\p{Cc}/u.test(value)) throw unusableValueError(value, 'a control character');
  return value.replaceAll('%', '%%');
}

function unusableValueError(value: string, defect: string): Error {
  return usageError(
    `Cannot write "${escapeUnprintable(value)}" into a systemd unit, because it has ${defect}.`,
  );
}
