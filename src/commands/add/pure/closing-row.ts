import { isReadableLease } from '../../../core/flannel/lease.ts';
import type { ObservedState, WriteResult } from '../../../core/model/state.ts';
import {
  adviseOnRestarts,
  needsRestart,
  warnOfExcludedNodes,
} from '../../../core/plan/etcd/restart.ts';
import { listKnownNodeLeases } from '../../../core/plan/nodes/node-reservations.ts';
import type { AddPlan } from './plan-add.ts';

/** Repeats the result of a successful run. It names the first remaining step only if nothing has to come before that step. */
export function describeClosingRow(
  { startsWithTunnelCheck, site }: AddPlan,
  observed: ObservedState,
  written: readonly WriteResult[],
): string {
  const result = written.length > 0 ? 'Applied.' : 'No changes.';
  const keys = observed.etcd.state === 'read' ? observed.etcd.value.keys : null;
  // Lost leases must be restored, and invalid ones deleted, before flanneld restarts.
  if (!startsWithTunnelCheck || !keys?.leases.every(isReadableLease))
    return `${result} Scroll up, and read the whole output before you start step 1.`;

  const nodeLeases = listKnownNodeLeases(observed, site);
  if (adviseOnRestarts(observed, written, nodeLeases).length === 0)
    return `${result} Now check the BIG-IP's tunnel (step 1).`;
  const configChanges = written.map(({ change }) => change).filter(({ kind }) => kind === 'config');
  if (configChanges.some((change) => !needsRestart(change, keys, nodeLeases)))
    return `${result} Scroll up to step 1, which names nodes that the config excludes.`;
  return site && warnOfExcludedNodes(nodeLeases, site.network.config)
    ? `${result} Now restart flanneld, except on the nodes that step 1 names above.`
    : `${result} Now restart flanneld (step 1). First scroll up for the precautions.`;
}
