import type { Diagnosis } from '../pure/diagnose.ts';
import { toPublicationRow } from '../pure/publications/rows.ts';
import { describeScope } from '../pure/report/scope-summary.ts';
import type { ConcludedClusterTrace } from '../pure/trace/cluster/cluster-trace.ts';
import { describeHops } from '../pure/trace/hops.ts';
import type { ProbeResult } from '../pure/trace/probe/probe-result.ts';
import type { Trace } from '../pure/trace/trace.ts';
import { checkToJson } from './json.ts';

/** Builds the output of `doctor trace -o json`. */
export function traceToJson(trace: Trace, diagnosis: Diagnosis): Record<string, unknown> {
  const { subject, ok, message, notes, requests, pools, causes, curlCommands } = trace;
  const results = new Set(requests.flatMap(({ result }) => result ?? []));
  return {
    ...describeScope(diagnosis),
    target: subject,
    ok,
    message,
    notes,
    curl: curlCommands,
    ...(trace.urlCommand && { urlCommand: trace.urlCommand }),
    ...(trace.probes && { probes: trace.probes.map(probeResultToJson) }),
    publications: [...results].map((result) => toPublicationRow(result)),
    pools: pools.map(describeHops),
    routes: trace.routes,
    checks: causes.map(checkToJson),
  };
}

/** Has the same fields as `traceToJson`. The hops are in `backends`, because no pool was read. */
export function clusterTraceToJson(
  trace: ConcludedClusterTrace,
  diagnosis: Diagnosis,
): Record<string, unknown> {
  const { subject, ok, message, notes, requests, backends, curlCommands } = trace;
  return {
    ...describeScope(diagnosis),
    target: subject,
    ok,
    message,
    notes,
    curl: curlCommands,
    ...(trace.probes && { probes: trace.probes.map(probeResultToJson) }),
    publications: requests.map(({ result }) => toPublicationRow(result)),
    backends,
    pools: [],
    routes: [],
    checks: [],
  };
}

function probeResultToJson({
  probe,
  status,
  message,
  attempts,
}: ProbeResult): Record<string, unknown> {
  const { target, virtualServer, address, port } = probe;
  return {
    target,
    virtualServer,
    address,
    port,
    status,
    message,
    attempts: attempts.map(({ outcome, httpStatus, milliseconds }) => ({
      outcome,
      httpStatus: httpStatus ?? null,
      milliseconds: Math.round(milliseconds),
    })),
  };
}
