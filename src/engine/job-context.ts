import type { Runtime } from '../io/output/runtime.ts';
import type { Rollback } from './job.ts';
import type { RunOptions } from './run.ts';

/** What a job needs from the command line that started it. */
export interface JobContext {
  readonly runtime: Runtime;
  readonly options: RunOptions & { readonly file?: string | undefined };
  /** Formats the instruction with the rollback command, and the flags of this run that the command needs. */
  readonly formatRollback: (rollback: Rollback) => Promise<string>;
}
