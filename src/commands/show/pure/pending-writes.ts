// A run stores its backups before it writes, so a recorded write proves nothing by itself. Only `origin.pending` shows what was made.

import { formatPendingWrite } from '../../../core/model/backup.ts';
import type { Change, ChangeAction } from '../../../core/model/change.ts';
import { AWAITED_ADDRESS_PATTERN } from '../../../core/plan/bigip/vxlan/awaited-subnet.ts';
import type { RecordedWrite } from './review.ts';

const ACTIONS: readonly ChangeAction[] = ['create', 'update', 'delete', 'rewrite'];

/** Lists the names that a write may have in `origin.pending`. A backup does not record the action, so every action counts. */
export function listPossibleWriteNames({ object, place }: Change, address: string): string[] {
  // A run uses the provider's name if it has no address for it.
  return [address, place].flatMap((location) =>
    ACTIONS.map((action) => formatPendingWrite(action, object, location)),
  );
}

/**
 * Decides which changes in one backup are known to have been written.
 *
 * @param pending undefined if the backup is from a release that did not record its pending writes
 */
export function assessWrites(
  changes: readonly Change[],
  address: string,
  pending: readonly string[] | undefined,
): RecordedWrite[] {
  // A pending write whose name has a placeholder is recorded under its final name, and cannot be told from the others.
  const hasPlaceholder = pending?.some((name) => name.search(AWAITED_ADDRESS_PATTERN) >= 0);
  const pendingNames = new Set(pending);
  const isDone = (change: Change) => {
    if (pending === undefined || (hasPlaceholder && change.kind === 'device')) return false;
    return !listPossibleWriteNames(change, address).some((name) => pendingNames.has(name));
  };
  return changes.map((change) => ({ change, isDone: isDone(change) }));
}
