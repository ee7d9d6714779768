import type { Advice } from '../core/model/advice.ts';
import type { Change, Plan } from '../core/model/change.ts';
import type { Coverage } from '../core/model/coverage.ts';
import type { ExitCode } from '../core/model/errors.ts';
import type { Finding } from '../core/model/finding.ts';
import type { ObservedState, WriteResult } from '../core/model/state.ts';
import type { Site } from '../core/site/site.ts';
import type { RunReport } from '../io/output/plan/plan-json.ts';
import type { ProviderAccess } from './providers.ts';

/** What a rollback command must name and reach. */
export interface Rollback {
  /** The IDs of the runs to roll back, oldest first. */
  readonly runIds: readonly string[];
  /** The providers of the current run. */
  readonly access: ProviderAccess;
  /** True if flags cannot replace the site file, because the rollback connects to a BIG-IP. */
  readonly needsSiteFile: boolean;
}

/** Defines how one command plans its changes and words its result. `executeJob` and `showPlan` do the reading, prompting and writing. */
export interface Job {
  /** Null if the command runs without a site file. */
  readonly siteName: string | null;
  /**
   * Tells the warnings about leases where the leases are stored, and which BIG-IPs hold them. It is called after `plan`, because `add`
   * has no site file, and derives this state from its flags and from etcd.
   */
  getDesiredState?(): Site | null;
  /** Returns true if no flanneld reads the etcd store that the job writes to, so that no write can cut off traffic. */
  isStoreUnused?(observed: ObservedState): boolean;
  /** Returns whether a change deletes an object that the user has named, so that losing this object's traffic needs no `--confirm`. */
  isDeletedByName?(change: Change, observed: ObservedState): boolean;
  /** Plans the changes. It is called again to verify the writes, and must then not return any change that was written. */
  plan(observed: ObservedState): Plan;
  /** If set, it is called instead of `plan` between two writes, to check that the next change is still needed and safe. */
  planWhileWriting?(observed: ObservedState): Plan;
  /** If set, it is called instead of `plan` to verify the writes. A job needs it if `plan` would throw once the changes are written. */
  planAfterWriting?(observed: ObservedState): Pick<Plan, 'changes'>;
  /** Returns the conflicts that the read after the writes shows. */
  checkAfterWriting?(
    before: ObservedState,
    after: ObservedState,
    written: readonly WriteResult[],
  ): readonly Finding[];
  /** True for a saved plan, which the user has already reviewed. Without a terminal, it then needs no `--yes`. */
  readonly isReviewed?: boolean;
  /** The verb for the summary, in the past tense, such as `Applied`. */
  readonly summaryVerb: string;
  /** The command that the plan's summary names, as in `0/2 after remove`. The default is `apply`. */
  readonly commandName?: string;
  /** The sentence that follows "No changes." if the plan is empty. By default, it says that the live state matches the site file. */
  readonly noChangesMessage?: string;
  /** Replaces `noChangesMessage` for a job whose sentence depends on what was read. */
  describeNoChanges?(observed: ObservedState, plan: Plan): string;
  /** Returns sentences that explain the latest plan. They are printed below its changes. */
  listPlanNotes?(): readonly string[];
  /** Set if the job can omit some of its targets. If it does, the summary names them instead of printing `noChangesMessage`. */
  readonly coverage?: Coverage;
  /** Returns whether the plan leaves something undone. A run without changes then has the outcome `differs`. */
  isIncomplete?(plan: Plan): boolean;
  /** The sentence that follows "No changes." if the plan leaves something undone. */
  readonly incompleteMessage?: string;
  /** Returns whether a rollback's plan is known to leave nothing undone. If it is set, the JSON report has the field `complete`. */
  isKnownComplete?(plan: Plan): boolean;
  /** Lists the runs that the latest plan rolls back. The backups of this run name them. */
  listUndoneRuns?(): readonly string[];
  /** Lists what the user must do after a successful run. The steps are numbered, and follow a restart of flanneld if one is needed. */
  listRemainingSteps?(report: Readonly<RunReport>): readonly Advice[];
  /** Lists the steps that must precede the restart of flanneld after a run has created the network config. */
  readonly stepsAfterCreatingConfig?: readonly Advice[];
  /** Returns another way on than to repeat the command, for a BIG-IP that could not be read, or null. */
  adviseOnUnreadBigip?(name: string): Advice | null;
  /**
   * Returns advice for standard error about the completed writes, or null. It is printed even if the run fails, because no later run
   * repeats it.
   */
  adviseOnWrites?(report: Readonly<RunReport>): Advice | null;
  /** Returns how to protect the completed writes against a node's reboot, or null. It is omitted if remaining steps are printed. */
  describePrecautions?(report: Readonly<RunReport>): Advice | null;
  /** Returns the sentence that ends the text of a successful run, such as what it could not verify, or null. */
  describeConclusion?(plan: Plan): string | null;
  /** Returns one row that repeats the result of a successful run, or null. It is printed last if the result has left the screen. */
  describeClosingRow?(report: Readonly<RunReport>): string | null;
  /** Formats the instruction with the rollback command. If omitted, no rollback is suggested. */
  readonly formatRollback?: (rollback: Rollback) => Promise<string>;
  /** Called after each successful write, before the next write starts. */
  onChangeWritten?(result: WriteResult): void;
  /** Called after a successful run, to clean up and print closing notes. It may return an exit code other than 0. */
  finish?(report: Readonly<RunReport>): Promise<ExitCode>;
}
