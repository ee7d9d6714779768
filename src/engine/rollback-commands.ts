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

  const { access, runtime } = providers;
  const folder = resolveBackupFolder(backupDir, runtime.env, runtime.cwd);
  const origin = { site: siteName, command: commandName, run: runId };
  const changes = written.filter(({ status }) => status === 'done').map(({ change }) => change);

  // If all writes failed, only the earlier runs that this run tried to continue can be rolled back. Those runs may have written
  // nothing either, so there are no lines unless a BIG-IP has unsaved changes.
  if (changes.length === 0) {
    const attempts = written.map(({ change }) => change).filter(isNotConfigSave);
    if (!attempts.some(({ place }) => hasUnsavedChanges(before, place))) return [];
    const runIds = findContinuedRuns(origin, attempts, before, folder);
    if (runIds.length === 0) return [];
    return [EARLIER_RUN_NOTE, await formatRollback({ runIds, access, needsSiteFile: true })];
  }

  if (recordingError) return [`\`restore\` cannot roll back this run. ${recordingError.message}`];
  const continuedRuns = findContinuedRuns(origin, changes, before, folder);
  const runIds = [...continuedRuns, ...(runId === null ? [] : [runId])];
  const hasChangeToRevert =
    continuedRuns.length > 0 || changes.some((change) => isRevertible(change, before));
  if (runIds.length === 0 || !hasChangeToRevert) return [];
  // `restore` cannot recreate a BIG-IP's Node, and rolling back only the rest would leave the tunnel without a matching Node.
  if (changes.some(isNodeDeletion)) return [];

  const mayHaveContinuedOnBigip =
    continuedRuns.length > 0 && before.bigips.values().some(({ state }) => state === 'read');
  const needsSiteFile = mayHaveContinuedOnBigip || changes.some(({ kind }) => kind === 'device');
  const instruction = await formatRollback({ runIds, access, needsSiteFile });
  return continuedRuns.length > 0 ? [CONTINUED_RUN_NOTE, instruction] : [instruction];
}

function hasUnsavedChanges({ bigips }: ObservedState, bigipName: string): boolean {
  const result = bigips.get(bigipName);
  return result?.state === 'read' && Boolean(result.value.unsaved);
}

const EARLIER_RUN_NOTE =
  '\nAn earlier run of this command stopped halfway, and its changes are still in effect.';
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
