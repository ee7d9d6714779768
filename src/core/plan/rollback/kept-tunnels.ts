// A rollback keeps a moved tunnel that was modified after the run. That tunnel carries traffic only with its current self IP and lease.

import { advise, citeCommand } from '../../model/advice.ts';
import type { RollbackRecord } from '../../model/backup.ts';
import { type Change, filterDeviceChanges, isNodeDeletion, type Plan } from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { keepsMovedTunnel, listBigipsWithTunnelChange } from './bigip/changed-tunnels.ts';

/**
 * Reports an error for each moved tunnel that stays, if the plan deletes a self IP of its BIG-IP, or creates or deletes the lease of any
 * BIG-IP. That happens if the runs also changed a subnet. The error stops the whole rollback, so that no unit of an HA pair is rolled
 * back without its lease.
 */
export function checkKeptTunnels(
  plan: Plan,
  records: readonly RollbackRecord[],
  observed: ObservedState,
): Finding[] {
  const changesSetOfLeases = plan.changes.some(createsOrDeletesBigipLease);

  return [...new Set(listBigipsWithTunnelChange(records))].flatMap((name) => {
    const tunnel = getObservedDevice(observed, name)?.tunnel;
    if (!tunnel || !keepsMovedTunnel(name, plan, records, observed)) return [];
    const deletesSelfIp = filterDeviceChanges(plan.changes, name).some(
      ({ target, action }) => target === 'self-ip' && action === 'delete',
    );
    if (!deletesSelfIp && !changesSetOfLeases) return [];

    const message = `The tunnel ${tunnel.path} changed after the run, so it cannot be rolled back. The rest of the rollback would change self IPs or leases without that tunnel, which can cut off the pods.`;
    const fix = advise`Undo the later change of the tunnel, and run this command again. To see the values that the run wrote, run ${citeCommand('show', 'RUN')}.`;
    return { ...liveError('tunnel-modified', tunnel.path, message, fix), place: name };
  });
}

function createsOrDeletesBigipLease(change: Change): boolean {
  if (change.kind !== 'lease') return isNodeDeletion(change);
  return change.action === 'delete' || (change.action === 'create' && change.ttl === null);
}
