/**
 * A dump is the saved output of `etcdctl get` or of etcd's v2 HTTP API. flannel-bigip can read one instead of
 * connecting to etcd.
 */

import type { StoredKey } from '../../core/flannel/snapshot.ts';
import { type Advice, advise, ifAvailable, nameCommand } from '../../core/model/advice.ts';
import { extractCommandOutput } from '../../util/pasted-text.ts';

/** The keys parsed from an etcd dump or a backup. */
export interface EtcdDump {
  readonly api: 'v2' | 'v3';
  readonly revision: string;
  readonly keys: readonly StoredKey[];
  /** The folders that a v2 dump mentions without including their content. */
  readonly unlisted?: readonly string[];
}

/** Explains why a file cannot be used as an etcd dump. `reason` completes a sentence that starts with the file name. */
export interface DumpRejection {
  readonly reason: string;
  readonly fix: Advice;
}

const CREATE_DUMP_FIX =
  'Create a dump with `etcdctl get --prefix PREFIX -w json` or, for the v2 store, `GET /v2/keys/PREFIX?recursive=true`.';

export const NOT_A_DUMP: DumpRejection = {
  reason: 'is neither a flannel-bigip store file nor an etcd dump',
  fix: CREATE_DUMP_FIX,
};

export const DUMP_WITHOUT_VALUES: DumpRejection = {
  reason: 'contains etcd keys without their values',
  fix: 'Create the dump without --keys-only. For the v2 store, run `etcdctl -o json ls --recursive PREFIX`.',
};

export const DUMP_WITHOUT_KEYS: DumpRejection = {
  reason: 'contains etcd values without their keys',
  fix: 'Create the dump without --print-value-only. For the v2 store, run `etcdctl -o json ls --recursive PREFIX`.',
};

export const DUMP_OF_KUBERNETES_OBJECTS: DumpRejection = {
  reason: 'contains Kubernetes objects instead of etcd keys',
  fix: advise`${ifAvailable('--node-list', 'If flannel stores its leases in Kubernetes, pass the output of `kubectl get nodes -o json` with --node-list.', CREATE_DUMP_FIX)} To check a ConfigMap, use ${nameCommand('validate', 'FILE')}.`,
};

export const TRUNCATED_DUMP: DumpRejection = {
  reason: 'is an etcd dump that is truncated or mixed with other text',
  fix: 'Create the dump again, and save the complete output of etcdctl.',
};

/** Matches the blank lines and JSON log lines that etcdctl may print before its output. */
const LEADING_LOG_LINES = /^(?:[ \t\r]*\n|\{"level":"\w+","ts":[^\n]*\n)+/;

/** Extracts the output of etcdctl or curl from pasted text, without command lines, prompts and log lines. */
export function extractDumpText(text: string): string {
  return extractCommandOutput('etcdctl|curl', text).replace(LEADING_LOG_LINES, '');
}

/** Explains that an etcd dump has only some of the keys, for example because it was created with `--limit`. */
export function explainPartialDump(keyCount: number, totalCount: unknown): DumpRejection {
  return {
    reason: `contains only ${keyCount} of ${totalCount} keys`,
    fix: 'Create the dump without a limit on the number of keys.',
  };
}

/** Merges several etcd dumps into one. Rejects them if they come from different stores or have a key in common. */
export function mergeDumps(dumps: readonly EtcdDump[]): EtcdDump | DumpRejection {
  const [first, ...laterDumps] = dumps;
  if (first === undefined) return NOT_A_DUMP;
  if (laterDumps.length === 0) return first;
  if (laterDumps.some(({ api }) => api !== first.api)) {
    return {
      reason: "contains dumps of both etcd's v2 store and its v3 store",
      fix: 'Keep only one of the dumps in the file.',
    };
  }

  const keys = new Map<string, StoredKey>();
  for (const storedKey of dumps.flatMap((dump) => dump.keys)) {
    // A repeated key indicates dumps from different times, and the older one may contain expired leases.
    if (keys.has(storedKey.key)) return explainDuplicateKey(storedKey.key);
    keys.set(storedKey.key, storedKey);
  }
  return {
    api: first.api,
    revision: laterDumps.at(-1)?.revision ?? first.revision,
    keys: [...keys.values()],
    unlisted: dumps.flatMap((dump) => dump.unlisted ?? []),
  };
}

export function explainDuplicateKey(key: string): DumpRejection {
  return { reason: `contains the key ${key} twice`, fix: 'Keep only the newest dump in the file.' };
}

/**
 * Checks whether an etcd v2 dump is missing flannel's leases because it was not recursive. Returns
 * the folder whose content is missing, or undefined if the dump is complete.
 */
export function findFolderWithOmittedLeases(
  leaseFolder: string,
  { unlisted = [], keys }: EtcdDump,
): string | undefined {
  if (keys.some(({ key }) => key.startsWith(leaseFolder))) return undefined;
  return unlisted.find((folder) => leaseFolder.startsWith(`${folder}/`));
}
