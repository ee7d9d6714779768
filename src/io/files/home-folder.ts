import { userInfo } from 'node:os';
import path from 'node:path';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the user's home folder. Windows and systemd set no `HOME`, and the account of the container image has no home folder. */
export function getHomeFolder(env: Environment): string {
  return env['HOME'] || findAccountHomeFolder() || '/root';
}

function findAccountHomeFolder(): string | undefined {
  try {
    return userInfo().homedir;
  } catch {
    // The user ID has no entry in the system's user database.
    return undefined;
  }
}

/** Returns whether a path is `~` or starts with `~/`. The form `~user` is not supported. */
export function isHomeRelative(file: string): boolean {
  return file === '~' || file.startsWith('~/');
}

/** Replaces a leading `~` with the home folder, as a shell does. */
export function expandHome(file: string, env: Environment): string {
  return isHomeRelative(file) ? path.join(getHomeFolder(env), file.slice(1)) : file;
}

/** Converts a path that the user entered into an absolute path, and expands a leading `~`. */
export function resolveUserPath(baseFolder: string, file: string, env: Environment): string {
  return path.resolve(baseFolder, expandHome(file, env));
}

/** Expands `~` in the values of parsed flags, because shells do not expand it in `--flag=~/file`. */
export function expandHomeInFlags<Flags extends object>(flags: Flags, env: Environment): Flags {
  const expandValue = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(expandValue);
    return typeof value === 'string' ? expandHome(value, env) : value;
  };
  const entries = Object.entries(flags).map(([name, value]) => [name, expandValue(value)]);
  return Object.fromEntries(entries) as Flags;
}
