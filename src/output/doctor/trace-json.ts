import type { Diagnosis } from '../../doctor/diagnose.ts';
import { describeScope } from '../../doctor/scope-summary.ts';
import { describeHops } from '../../doctor/trace/hops.ts';
import type { Trace } from '../../doctor/trace/trace.ts';
import { checkToJson } from './json.ts';

/** Builds the output of `doctor trace -o json`. */
export function traceToJson(trace: Trace, diagnosis: Diagnosis): Record<string, unknown> {
  const { subject, ok, message, notes, pools, causes } = trace;
  return {
    ...describeScope(diagnosis),
    target: subject,
    ok,
    message,
    notes,
    pools: pools.map(describeHops),
    checks: causes.map(checkToJson),
  };
}
