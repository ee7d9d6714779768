import { isReadableLease } from '../core/flannel/lease.ts';
import {
  type Change,
  isEtcdChange,
  isNeverRolledBack,
  isNodeDeletion,
  isNotConfigSave,
} from '../core/model/change.ts';
import type { ObservedState } from '../core/model/state.ts';
import { resolveBackupFolder } from '../io/files/backup.ts';
import { findContinuedRuns } from './interrupted-runs.ts';
import type { Job } from './job.ts';
import type { ProviderSet } from './providers.ts';
import type { RecordedWriteOutcome } from './write.ts';

/**
 * Returns the lines that tell the user how to roll back a run, or none if `restore` cannot do that.
 *
 * @param before the state before the writes
 */
export async function describeRollback(
  { siteName, commandName = 'apply', formatRollback }: Job,
  { written, runId, recordingError }: RecordedWriteOutcome,
  before: ObservedState,
  providers: ProviderSet,
  backupDir: string | undefined,
): Promise<string[]> {
  if (formatRollback === undefined) return [];
  if (recordingError) return [`\`restore\` cannot roll back this run. ${recordingError.message}`];

  const { env, cwd } = providers.runtime;
  const folder = resolveBackupFolder(backupDir, env, cwd);
  const origin = { site: siteName, command: commandName, run: runId };
  const changes = written.filter(({ status }) => status === 'done').map(({ change }) => change);
  const continuedRuns = findContinuedRuns(origin, changes, before, folder);
  const runIds = [...continuedRuns, ...(runId === null ? [] : [runId])];
  const hasChangeToRevert =
    continuedRuns.length > 0 || changes.some((change) => isRevertible(change, before));
  if (runIds.length === 0 || !hasChangeToRevert) return [];
  // `restore` cannot recreate a BIG-IP's Node, and rolling back only the rest would leave the tunnel without a matching Node.
  if (changes.some(isNodeDeletion)) return [];

  const mayHaveContinuedOnBigip =
    continuedRuns.length > 0 && [...before.bigips.values()].some(({ state }) => state === 'read');
  const needsSiteFile = mayHaveContinuedOnBigip || changes.some(({ kind }) => kind === 'device');
  const instruction = await formatRollback({ runIds, access: providers.access, needsSiteFile });
  return continuedRuns.length > 0 ? [CONTINUED_RUN_NOTE, instruction] : [instruction];
}

/**
 * For a run whose writes all failed, returns the lines that say how to roll back the earlier runs that it tried to continue. Those runs
 * may have written nothing either, so there are no lines unless a BIG-IP has unsaved changes.
 */
export async function describeRollbackOfEarlierRuns(
  { siteName, commandName = 'apply', formatRollback }: Job,
  { written, runId }: RecordedWriteOutcome,
  before: ObservedState,
  providers: ProviderSet,
  backupDir: string | undefined,
): Promise<string[]> {
  const isOnUnsavedBigip = ({ place }: Change) => {
    const result = before.bigips.get(place);
    return result?.state === 'read' && Boolean(result.value.unsaved);
  };
  const attempts = written.map(({ change }) => change).filter(isNotConfigSave);
  if (formatRollback === undefined || !attempts.some(isOnUnsavedBigip)) return [];

  const { env, cwd } = providers.runtime;
  const origin = { site: siteName, command: commandName, run: runId };
  const folder = resolveBackupFolder(backupDir, env, cwd);
  const runIds = findContinuedRuns(origin, attempts, before, folder);
  if (runIds.length === 0) return [];
  const instruction = await formatRollback({
    runIds,
    access: providers.access,
    needsSiteFile: true,
  });
  return [
    '\nAn earlier run of this command stopped halfway, and its changes are still in effect.',
    instruction,
  ];
}

const CONTINUED_RUN_NOTE =
  'This run continued earlier work that was interrupted. The command below rolls back that work too.';

/** Returns whether `restore RUN` reverts a change. It keeps a new network config or node lease, and writes nothing that flannel cannot parse. */
export function isRevertible(change: Change, { etcd }: ObservedState): boolean {
  if (change.kind === 'device') return !isNeverRolledBack(change);
  if (!isEtcdChange(change)) return change.kind === 'node';
  if (etcd.state !== 'read' || change.value === change.liveValue) return false;

  const { config, leases } = etcd.value.keys;
  if (change.kind === 'config') return config !== null;
  const previous = leases.find(({ object }) => object === change.object);
  return previous ? isReadableLease(previous) : change.ttl === null;
}
