import { isNodeLease, isReadableLease } from '../core/flannel/lease.ts';
import type { Change } from '../core/model/change.ts';
import type { ObservedState } from '../core/model/state.ts';
import { quoteShellWord } from '../util/shell-quote.ts';
import type { WriteOutcome } from './write.ts';

/**
 * Builds the commands that roll back a run, in execution order and without the program name.
 * `restore` brings back replaced values. `remove` deletes new reservations and BIG-IP Nodes, which
 * `restore` would leave in place.
 *
 * @param before the state before the writes
 * @param formatBackupName converts the path of a backup file to the argument for `restore`
 * @returns no commands if the run cannot be rolled back completely
 */
export function buildRollbackCommands(
  { backups, written }: Pick<WriteOutcome, 'backups' | 'written'>,
  before: ObservedState,
  formatBackupName: (file: string) => string,
): string[] {
  const changes = written.filter(({ status }) => status === 'done').map(({ change }) => change);
  if (changes.some(isIrreversible)) return [];

  const commands: string[][] = [];
  const restoreArguments = buildRestoreArguments(changes, backups, before, formatBackupName);
  if (restoreArguments.length > 0) commands.push(['restore', ...restoreArguments]);

  const newLeases = listCreatedNames(changes, 'lease');
  if (newLeases.length > 0) commands.push(['remove', ...newLeases]);

  // Without `--only nodes`, `remove` would also delete the objects on the BIG-IP.
  const newNodes = listCreatedNames(changes, 'node');
  if (newNodes.length > 0) commands.push(['remove', ...newNodes, '--only', 'nodes']);

  return commands.map((words) => words.join(' '));
}

/**
 * Returns true for changes that `restore` and `remove` cannot revert: deleting a BIG-IP's Node, creating the
 * network config, and creating a node's lease.
 */
function isIrreversible({ kind, action, ttl }: Change): boolean {
  if (kind === 'node') return action === 'delete';
  return action === 'create' && (kind === 'config' || ttl !== null);
}

/** Returns the backup files and flags for `restore`, or nothing if there is nothing to restore. */
function buildRestoreArguments(
  changes: readonly Change[],
  backups: WriteOutcome['backups'],
  { etcd }: ObservedState,
  formatBackupName: (file: string) => string,
): string[] {
  const keys = etcd.state === 'read' ? etcd.value.keys : null;
  const leasesByKey = new Map(keys?.leases.map((lease) => [lease.object, lease]));
  const restorableEtcdChanges = changes.filter(({ place, before, action, object }) => {
    if (place !== 'etcd' || before === null || action === 'rewrite') return false;
    // `restore` skips a lease or network config that flannel cannot parse.
    const lease = leasesByKey.get(object);
    return lease ? isReadableLease(lease) : keys?.config != null;
  });

  const hasUpdatedNode = changes.some(({ kind, action }) => kind === 'node' && action === 'update');
  const needsRestore = (providerName: string) => {
    if (providerName === 'etcd') return restorableEtcdChanges.length > 0;
    return providerName !== 'nodes' || hasUpdatedNode;
  };
  const files = backups
    .filter(({ place }) => needsRestore(place))
    .map(({ file }) => quoteShellWord(formatBackupName(file)));
  if (files.length === 0) return [];

  const hasDeletedNodeLease = restorableEtcdChanges.some(({ action, object }) => {
    const lease = leasesByKey.get(object);
    return lease !== undefined && isNodeLease(lease) && action === 'delete';
  });
  return hasDeletedNodeLease ? [...files, '--include-nodes'] : files;
}

function listCreatedNames(changes: readonly Change[], kind: Change['kind']): string[] {
  return changes
    .filter((change) => change.kind === kind && change.action === 'create')
    .map(({ object }) => quoteShellWord(object.replace(/.*\//, '')));
}
