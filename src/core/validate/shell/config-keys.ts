// Finds the etcd keys to which a script may write a network config, also where it is unknown what a command writes, or where.

import { mayWriteNetworkConfig } from '../script-configs.ts';
import type { ShellCommand } from './commands.ts';
import type { EtcdWrite } from './etcd-writes.ts';

export const UNKNOWN_KEY = '$UNKNOWN';

/** Matches a write with etcdctl whose key ends in a variable, or has a template tag. */
const WRITE_TO_VARIABLE_KEY = / (?:set|put|mk|update) (?:-\S* )*\S*(?:\$\w+(?: |$)|\{\{)/;

/** @param write the write of one of flannel's keys that was recognized in the command, or null */
export function findConfigKey({ words }: ShellCommand, write: EtcdWrite | null): string | null {
  if (write !== null && !mayWriteNetworkConfig(write)) return null;
  const key = write?.key ?? findUnrecognizedKey(words.map(({ text }) => text).join(' '));
  const mayChange = words.some(({ text, isUncertain }) => isUncertain && key && text.includes(key));
  return mayChange ? UNKNOWN_KEY : key;
}

function findUnrecognizedKey(commandLine: string): string | null {
  if (!/etcd|curl|"Network"|^\$/i.test(commandLine)) return null;
  const isCurlWrite = / value[=@]/.test(commandLine);
  if (!isCurlWrite) return WRITE_TO_VARIABLE_KEY.test(commandLine) ? UNKNOWN_KEY : null;
  const [, key = UNKNOWN_KEY] = /\/v2\/keys([^?\s]*)/.exec(commandLine) ?? [];
  return /\/config$|\$\w+$|\{\{/.test(key) ? key : null;
}
