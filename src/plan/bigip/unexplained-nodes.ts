import { isNodeLease } from '../../flannel/lease.ts';
import type { ReachabilityCount } from '../../model/change.ts';
import { type Finding, isBlocking } from '../../model/finding.ts';
import { isReached, type Reachability } from './reachability.ts';

/**
 * Finds the nodes that a plan leaves unreachable without saying why, for example because CIS has not written their new MAC yet. A
 * node that the plan itself cuts off is omitted, because a risk reports it.
 */
export function findUnexplainedUnreachableNodes(
  tracesBefore: readonly Reachability[],
  tracesAfter: readonly Reachability[],
  findings: readonly Finding[],
): ReachabilityCount['unexplained'] {
  if (findings.some(isBlocking)) return undefined;

  const explainedNames = new Set(findings.flatMap(({ nodes = [] }) => nodes));
  const unreachedNames = new Set(
    tracesBefore.filter((trace) => !isReached(trace)).map(({ lease }) => lease.name),
  );
  const traces = tracesAfter
    .filter((trace) => !isReached(trace) && isNodeLease(trace.lease))
    .filter(({ lease: { name } }) => unreachedNames.has(name) && !explainedNames.has(name));
  const missing = traces[0]?.missing;
  if (!missing) return undefined;
  return { nodes: [...new Set(traces.map(({ lease }) => lease.name))], missing: missing.text };
}
