import type { Plan } from '../core/model/change.ts';
import type { Runtime } from '../io/output/runtime.ts';
import type { Rollback } from './job.ts';
import type { RunOptions } from './run.ts';

/** What a job needs from the command line that started it. */
export interface JobContext {
  readonly runtime: Runtime;
  readonly options: RunOptions;
  /** Expands a subcommand to a full command line, with the site file and connection flags of this run. */
  readonly formatCommand: (words: string) => string;
  /** Formats the instruction with the rollback command, and the flags of this run that the command needs. */
  readonly formatRollback: (rollback: Rollback) => Promise<string>;
  /** Adds this run's site and connection flags to the commands that a plan's findings recommend. */
  qualifyAdvice(plan: Plan): Plan;
}
