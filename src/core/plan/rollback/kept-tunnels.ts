// A rollback keeps a moved tunnel that was modified after the run. That tunnel still needs its current self IP, routes and lease.

import type { RollbackRecord } from '../../model/backup.ts';
import { filterDeviceChanges, isNodeDeletion, type Plan } from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { keepsMovedTunnel, listBigipsWithTunnelChange } from './bigip/changed-tunnels.ts';

/**
 * Reports an error for each moved tunnel that stays, if the plan deletes an object on its BIG-IP, or any lease. For example, the runs
 * may have changed the subnet too. The error stops the whole rollback, because the HA peer's lease may also wait for this tunnel.
 */
export function checkKeptTunnels(
  plan: Plan,
  records: readonly RollbackRecord[],
  observed: ObservedState,
): Finding[] {
  const deletesLease = plan.changes.some(
    (change) => isNodeDeletion(change) || (change.kind === 'lease' && change.action === 'delete'),
  );

  return [...new Set(listBigipsWithTunnelChange(records))].flatMap((name) => {
    const tunnel = getObservedDevice(observed, name)?.tunnel;
    if (!tunnel || !keepsMovedTunnel(name, plan, records, observed)) return [];
    const deletesObject = filterDeviceChanges(plan.changes, name).some(
      ({ action }) => action === 'delete',
    );
    if (!deletesObject && !deletesLease) return [];

    const message = `The tunnel ${tunnel.path} changed after the run, so it cannot be rolled back. The rollback would still delete a lease or objects that use the tunnel, and ${name} could then lose its pods.`;
    const fix =
      'If a later run changed the tunnel, roll back that run first. Otherwise, undo the change manually. Then run this command again.';
    return { ...liveError('tunnel-modified', tunnel.path, message, fix), place: name };
  });
}
