// A review is what `show` prints about a run, a backup file or a saved plan. It holds only what the files say.

import type { FieldChange } from '../../../core/flannel/compare-config.ts';
import type { RecordedOrigin } from '../../../core/model/backup.ts';
import type { Change, Plan } from '../../../core/model/change.ts';

export type Review = BackupReview | PlanReview;

/** The system that a backup or a plan concerns: etcd, a BIG-IP or the Nodes. */
interface ReviewedTarget {
  /** The provider's name. */
  readonly name: string;
  /** The system's address or hostname. Null if the file has neither. */
  readonly at: string | null;
}

interface BaseReview {
  readonly createdAt: string;
  readonly site: string | null;
  readonly files: readonly string[];
  readonly targets: readonly ReviewedTarget[];
  /** flannel's key prefix. Null if the files do not concern etcd. */
  readonly etcdPrefix: string | null;
  /** Sentences that say what the files cannot show. */
  readonly notes: readonly string[];
}

export interface BackupReview extends BaseReview {
  readonly kind: 'run' | 'backup';
  /** Null for a backup of release 0.5 or earlier. */
  readonly origin: RecordedOrigin | null;
  /** Null if the backups do not say whether their run has finished. */
  readonly isFinished: boolean | null;
  readonly values: readonly StoredValue[];
  readonly writes: readonly RecordedWrite[];
  /** The names of the writes that the run is not known to have made, and whose values are not in these backups. */
  readonly otherPendingWrites: readonly string[];
}

export interface PlanReview extends BaseReview {
  readonly kind: 'plan';
  readonly plan: Plan;
  /** The value that `--confirm` requires if the plan has risks. */
  readonly confirmation: string;
}

/** The value that an object had when it was backed up. */
export interface StoredValue {
  readonly place: string;
  readonly kind: 'config' | 'reservation' | 'node-lease' | 'object';
  readonly object: string;
  /** Null if the object did not exist. */
  readonly value: unknown;
  /** Each field has its value in `before`. */
  readonly fields: readonly FieldChange[];
}

export interface RecordedWrite {
  readonly change: Change;
  /** False if the backup does not show that the write was made. The run may still have made it. */
  readonly isDone: boolean;
}
