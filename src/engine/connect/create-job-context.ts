import type { Runtime } from '../../io/output/runtime.ts';
import type { JobContext } from '../job-context.ts';
import type { RunOptions } from '../run.ts';
import { formatRollbackWithFlags, type RollbackFlags } from './rollback-flags.ts';

/** Gives a job what it needs from the flags of a command that writes. */
export function createJobContext(flags: RunOptions & RollbackFlags, runtime: Runtime): JobContext {
  return {
    runtime,
    options: flags,
    formatRollback: (rollback) => formatRollbackWithFlags(rollback, flags, runtime),
  };
}
