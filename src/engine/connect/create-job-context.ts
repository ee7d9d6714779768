import type { CommandContext } from '../../io/command-line/define-command.ts';
import type { JobContext } from '../job-context.ts';
import type { RunOptions } from '../run.ts';
import { createAdviceFlagAppender } from './qualify-advice.ts';
import { formatRollbackWithFlags, type RollbackFlags } from './rollback-flags.ts';

/** Gives a job what it needs from the flags of a command that writes. */
export function createJobContext(
  flags: RunOptions & RollbackFlags,
  context: CommandContext,
): JobContext {
  return {
    runtime: context.runtime,
    options: flags,
    formatCommand: context.formatCommand,
    formatRollback: (rollback) => formatRollbackWithFlags(rollback, flags, context),
    qualifyAdvice: createAdviceFlagAppender({ ...flags }, context),
  };
}
