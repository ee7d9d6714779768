// Many installation guides have flanneld's systemd unit write the network config to etcd. Each restart of flanneld then
// restores that config, and so removes an allocation range that was added later.

import { listUnitAssignments, readUnitInvocation } from './flanneld-start.ts';
import { expandVariables } from './shell-words.ts';

/** A systemd unit file or one of its drop-ins. */
export interface UnitSource {
  readonly file: string;
  readonly text: string;
}

/** The location of an `ExecStartPre=` command. The command is left out, because it may contain a password. */
export interface UnitConfigWrite {
  readonly file: string;
  readonly line: number;
}

/** Finds the `ExecStartPre=` commands of flanneld's unit that overwrite the network config under the etcd `prefix`. */
export function findUnitConfigWrites(
  sources: readonly UnitSource[],
  environmentFileText: string,
  prefix: string,
): UnitConfigWrite[] {
  const unitText = sources.map(({ text }) => text).join('\n');
  const { variables } = readUnitInvocation(unitText, environmentFileText);
  const commands = sources
    .flatMap(({ file, text }) => listUnitAssignments(text).map((setting) => ({ ...setting, file })))
    .filter(({ name }) => name === 'ExecStartPre');

  // An empty assignment clears the earlier commands.
  const activeCommands = commands.slice(commands.findLastIndex(({ value }) => value === '') + 1);
  return activeCommands
    .filter(({ value }) => overwritesNetworkConfig(expandVariables(value, variables), prefix))
    .map(({ file, line }) => ({ file, line }));
}

/** `etcdctl mk` and curl with `prevExist=false` do not count, because they only create a missing key. */
function overwritesNetworkConfig(command: string, prefix: string): boolean {
  // Quotes only separate words here, so that a command inside `sh -c '...'` is found too.
  const words = command.split(/[\s'"\\?]+/);
  const configKey = [...prefix.split('/').filter(Boolean), 'config'].join('/');
  const namesConfigKey = words.some((word) => {
    const hasUnknownPrefix = word.includes('$');
    return word.endsWith(hasUnknownPrefix ? '/config' : configKey);
  });

  const hasWord = (pattern: RegExp) => words.some((word) => pattern.test(word));
  const isEtcdctlWrite = hasWord(/etcdctl/) && hasWord(/^(set|put|update)$/);
  const isCurlWrite = hasWord(/curl$/) && hasWord(/^(-\w*X)?PUT$/) && !hasWord(/prevExist=false/);
  return namesConfigKey && (isEtcdctlWrite || isCurlWrite);
}
