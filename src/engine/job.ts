import type { Plan } from '../model/change.ts';
import type { ObservedState, WriteResult } from '../model/state.ts';

/**
 * The part of a command that is specific to it: how to plan, and how to word the result.
 * `executeJob` and `showPlan` do everything else.
 */
export interface Job {
  /** Null if the command runs without a site file. */
  readonly siteName: string | null;
  /** Plans the changes. It is called again after writing, and must then no longer return them. */
  plan(observed: ObservedState): Plan;
  /** Replaces `plan` when a decision is repeated between two writes. */
  planWhileWriting?(observed: ObservedState): Plan;
  /** Replaces `plan` for the verification, if `plan` makes checks that apply only before the writes. */
  planAfterWriting?(observed: ObservedState): Pick<Plan, 'changes'>;
  /** True if the user has already reviewed the plan, so that only risks need confirmation. */
  readonly isReviewed?: boolean;
  /** The verb for the summary, in the past tense, such as `Applied`. */
  readonly summaryVerb: string;
  /** The command that the plan's summary names, as in `0/2 after remove`. The default is `apply`. */
  readonly commandName?: string;
  /** The sentence that follows "No changes." if the plan is empty. By default, it says that the live state matches the site file. */
  readonly noChangesMessage?: string;
  /**
   * Explains why a plan does not fully reach the job's goal, or returns null if it does. The text
   * is shown after the plan or the writes, and prevents the outcome `in-sync`.
   */
  describeShortfall?(plan: Plan): string | null;
  /** Loads the formatter for the rollback command. If omitted, no rollback command is suggested. */
  loadCommandFormatter?(): Promise<(words: string) => string>;
  /** Called after each successful write, before the next write starts. */
  onChangeWritten?(result: WriteResult): void;
}
