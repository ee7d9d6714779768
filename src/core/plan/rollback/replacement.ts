// A replacement is a run that sets up a new device, and gives the BIG-IP's lease that device's IP or MAC. Its rollback needs the new
// device, which may be the very thing that has failed. Applying the old values needs only the old device.

import { formatShellOption } from '../../../util/shell-quote.ts';
import { listLeaseAddresses } from '../../flannel/lease.ts';
import type { StoredLease } from '../../flannel/snapshot.ts';
import { hasReservationKey } from '../../leases/bigip-lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { readNodeHistory } from '../../leases/replaced-addresses.ts';
import { type Advice, advise, citeCommand } from '../../model/advice.ts';
import { listRecordedEntries, sortBackupsByAge } from '../../model/backup.ts';
import type { NodeChange } from '../../model/change.ts';
import { findVxlanBigip, type Site, type TunnelBigIp } from '../../site/site.ts';
import { listTunnelEntries } from './bigip/changed-tunnels.ts';
import { decodeEtcdBackup } from './etcd/decode-backup.ts';
import { simulateKeyChanges } from './etcd/run-rollback.ts';
import type { SelectedBackups } from './request.ts';

/** Says how to return to the old device without a rollback. Returns null unless the recorded runs may have replaced this BIG-IP. */
export function adviseOnUndoingReplacement(
  bigipName: string,
  backups: SelectedBackups,
  site: Site | null,
): Advice | null {
  const bigip = site && findVxlanBigip(site, bigipName);
  if (!bigip || hadTunnelBeforeRuns(bigipName, backups)) return null;

  const oldValues = storesSubnetsInKubernetes(site)
    ? listOldValuesOfNode(bigip, backups, site)
    : listOldValuesOfLease(bigip, backups);
  if (oldValues.length === 0) return null;

  const apply = citeCommand('apply', formatShellOption('confirm', site.name));
  return advise`If the run replaced ${bigipName}, you can return to the old device without the new one. Make sure that the site file has the old device's entry (its lease had ${oldValues.join(' and ')}), and run ${apply}.`;
}

/** A run that deleted or changed a tunnel has worked on the device that already had the lease. */
function hadTunnelBeforeRuns(bigipName: string, { objects }: SelectedBackups): boolean {
  return Boolean(listTunnelEntries(objects, bigipName)[0]?.before);
}

/** Lists the IPs and MACs that the runs have replaced in the BIG-IP's lease in etcd. */
function listOldValuesOfLease(bigip: TunnelBigIp, { etcdBackups }: SelectedBackups): string[] {
  const findLease = (leases: readonly StoredLease[]) =>
    leases.find((lease) => hasReservationKey(lease, bigip));

  for (const backup of sortBackupsByAge(etcdBackups)) {
    const keys = decodeEtcdBackup(backup, backup.prefix);
    const writes = (backup.changes ?? []).map(({ key, value }) => ({
      object: key,
      value,
      ttl: null,
    }));
    const before = findLease(keys.leases);
    const after = findLease(simulateKeyChanges(keys, writes).leases);
    if (before === undefined || after === undefined) continue;

    const newValues = listLeaseAddresses(after);
    const oldValues = listLeaseAddresses(before).filter((value) => !newValues.includes(value));
    if (oldValues.length > 0) return oldValues;
  }
  return [];
}

/** Lists the IP and MAC that the runs have replaced on the BIG-IP's Node. A manually created Node can have any name. */
function listOldValuesOfNode(
  bigip: TunnelBigIp,
  { objects }: SelectedBackups,
  site: Site,
): string[] {
  const otherNames = site.bigips.filter((other) => other !== bigip).map(({ name }) => name);
  const entry = listRecordedEntries(objects, 'nodes').find(
    ({ target, object }) => target === 'annotations' && !otherNames.includes(object),
  );
  const listValues = (recorded: unknown) =>
    readNodeHistory((recorded ?? null) as NodeChange['before']).current;
  const newValues = listValues(entry?.after);
  return listValues(entry?.before).filter((value) => !newValues.includes(value));
}
