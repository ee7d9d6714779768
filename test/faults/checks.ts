import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import type { CliResult } from '../support/cli/process.ts';
import type { Keyspace } from '../support/etcd/test-client.ts';
import type { Stores } from './scenarios.ts';

const isSameEntry = (a: Keyspace[string] | undefined, b: Keyspace[string] | undefined) =>
  a?.value === b?.value && a?.expires === b?.expires;

/** All keys that any of these keyspaces has. */
function listKeys(...keyspaces: readonly Keyspace[]): string[] {
  return [...new Set(keyspaces.flatMap((keys) => Object.keys(keys)))];
}

/**
 * Holds what a stopped command left against what was there and what it was to make of it: every key
 * is the old one or the new one, and one it had nothing to do with is untouched.
 */
export function checkStopped(
  failures: string[],
  where: string,
  { before, interrupted, after }: Readonly<Record<'before' | 'interrupted' | 'after', Stores>>,
): void {
  for (const api of ['v2', 'v3'] as const) {
    for (const key of listKeys(before[api], interrupted[api], after[api])) {
      const [old, current, desired] = [before[api][key], interrupted[api][key], after[api][key]];
      if (isSameEntry(current, old) || isSameEntry(current, desired)) continue;
      const description = `${where}: ${api} ${key} is ${JSON.stringify(current)}`;
      if (isSameEntry(old, desired)) failures.push(description);
      else if (!isBeingDeleted(api, old, current, desired)) failures.push(description);
    }
  }
}

/** On v2 a key is taken away by letting it expire: its own value, for a second more. */
function isBeingDeleted(
  api: string,
  old: Keyspace[string] | undefined,
  current: Keyspace[string] | undefined,
  desired: Keyspace[string] | undefined,
): boolean {
  return (
    api === 'v2' &&
    desired === undefined &&
    current?.expires === true &&
    current.value === old?.value
  );
}

/** Holds the stores against what they must be in the end. */
export function checkConverged(
  failures: string[],
  where: string,
  current: Stores,
  desired: Stores,
): void {
  for (const api of ['v2', 'v3'] as const) {
    for (const key of listKeys(current[api], desired[api])) {
      if (isSameEntry(current[api][key], desired[api][key])) continue;
      failures.push(`${where}: ${api} ${key} is ${JSON.stringify(current[api][key])} in the end`);
    }
  }
}

interface Backup {
  readonly api: 'v2' | 'v3';
  readonly config: { readonly key: string; readonly value: string } | null;
  readonly leases: readonly { readonly key: string; readonly value: string }[];
}

/** Every value that was replaced or removed so far must be in a backup that only its owner may read. */
export function checkBackups(
  failures: string[],
  where: string,
  folder: string,
  { before, interrupted }: Readonly<Record<'before' | 'interrupted', Stores>>,
): void {
  const backups = readBackups(failures, where, path.join(folder, 'state/flannel-bigip/backups'));
  for (const api of ['v2', 'v3'] as const) {
    for (const [key, { value }] of Object.entries(before[api])) {
      if (interrupted[api][key]?.value === value) continue;
      const isBackedUp = backups
        .filter((backup) => backup.api === api)
        .flatMap(({ config, leases }) => [...(config ? [config] : []), ...leases])
        .some((entry) => entry.key === key && entry.value === value);
      if (!isBackedUp) failures.push(`${where}: ${api} ${key} is gone and in no backup`);
    }
  }
}

function readBackups(failures: string[], where: string, folder: string): Backup[] {
  let names: string[];
  try {
    names = readdirSync(folder).filter((name) => name.endsWith('.json'));
  } catch {
    return [];
  }
  if (statSync(folder).mode & 0o077) failures.push(`${where}: others may read ${folder}`);
  return names.flatMap((name) => {
    const file = path.join(folder, name);
    if (statSync(file).mode & 0o077) failures.push(`${where}: others may read ${file}`);
    try {
      return [JSON.parse(readFileSync(file, 'utf8')) as Backup];
    } catch {
      failures.push(`${where}: ${file} is not whole`);
      return [];
    }
  });
}

/** A command that fails says so in words, and names no line of its own code. */
export function checkErrorOutput(
  failures: string[],
  where: string,
  { code, stderr }: CliResult,
): void {
  const hasCleanError = code === 1 && /^error: /m.test(stderr) && !/^\s+at /m.test(stderr);
  if (code !== 0 && !hasCleanError) failures.push(`${where}: ended with ${code}: ${stderr}`);
}
