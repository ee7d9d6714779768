// The run that adds a second BIG-IP finds the Nodes annotated, and so records nothing about them. Its CIS still needs the annotations.
// The rollback of an earlier run therefore leaves them alone while the lease of a later BIG-IP remains. Any newer lease without
// TTL counts as a BIG-IP's, unless its public IP belongs to a Node.

import { truncatedList } from '../../../util/wording.ts';
import { isNodeLease, isReadableLease } from '../../flannel/lease.ts';
import { listReservationNames, sortBackupsByAge } from '../../model/backup.ts';
import { type Change, isEtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { findNodeReservations } from '../nodes/node-reservations.ts';
import { decodeEtcdBackup } from './etcd/decode-backup.ts';
import { reportOtherEndpoints } from './origin.ts';
import type { SelectedBackups } from './request.ts';

const RESTORE_FILE_FIX =
  "To roll them back anyway, pass the run's backup file of the Nodes instead of its ID, and confirm with --confirm.";

/** Omits the changes that remove or replace annotations, if a BIG-IP was added after the runs. */
export function keepAnnotationsForLaterBigips(
  plan: Plan,
  backups: SelectedBackups,
  site: Site | null,
  observed: ObservedState,
): Plan {
  const recorded = findOldestReservations(backups);
  if (recorded === undefined || !plan.changes.some(replacesAnnotations)) return plan;
  const addFindings = (...findings: Finding[]) => ({
    ...plan,
    findings: [...plan.findings, ...findings],
  });
  const { etcd, nodes } = observed;
  if (etcd.state !== 'read') return addFindings(reportUnreadEtcd(recorded.store));

  const { leases } = etcd.value.keys;
  const nodeReservations = findNodeReservations(
    leases,
    getKnownNodes(nodes),
    site?.kubernetes.nodes,
  );
  const deletedKeys = plan.changes
    .filter((change) => isEtcdChange(change) && change.action === 'delete')
    .map(({ object }) => object);
  const laterLeases = leases
    .filter(
      (lease) => isReadableLease(lease) && !isNodeLease(lease) && !nodeReservations.has(lease),
    )
    .filter(({ name, object }) => !recorded.names.includes(name) && !deletedKeys.includes(object));
  // The origin of a backup of etcd has been checked already.
  const isOtherEtcd = backups.etcdBackups.length === 0 && recorded.store !== etcd.at;
  const originWarnings = isOtherEtcd ? [reportOtherEndpoints(recorded.store, etcd.at)] : [];
  if (laterLeases.length === 0) return addFindings(...originWarnings);

  const message = `The annotations on the Nodes are not rolled back, because CIS may need them while a newer lease of a BIG-IP remains: ${truncatedList(laterLeases.map(({ name }) => name))}.`;
  const warning = liveWarning('rollback-incomplete', undefined, message, RESTORE_FILE_FIX);
  return {
    ...addFindings(...originWarnings, { ...warning, place: 'nodes' }),
    changes: plan.changes.filter((change) => !replacesAnnotations(change)),
  };
}

function replacesAnnotations({ kind, action, before }: Change): boolean {
  return kind === 'node' && action === 'update' && before !== null;
}

/** Finds the leases without TTL that existed before the runs. A run of 0.10 that only changed Nodes has not recorded them. */
function findOldestReservations({ etcdBackups, objects }: SelectedBackups) {
  const reservationLists = sortBackupsByAge([...etcdBackups, ...objects]).map((backup) => {
    if (backup.kind !== 'Backup') return backup.reservations;
    const { leases } = decodeEtcdBackup(backup, backup.prefix);
    // A lease from which the run removed the TTL is not a later BIG-IP's.
    const writtenKeys = (backup.changes ?? []).map(({ key }) => key);
    const rewrittenLeases = leases.filter(({ object }) => writtenKeys.includes(object));
    const names = [...listReservationNames(leases), ...rewrittenLeases.map(({ name }) => name)];
    return { store: backup.store, names };
  });
  return reservationLists.find((list) => list !== undefined);
}

function reportUnreadEtcd(recordedEtcd: string): Finding {
  const message = `Cannot tell whether a BIG-IP was added after the run, because etcd could not be read. The CIS of such a BIG-IP would need the annotations. The run used ${recordedEtcd}.`;
  const fix = 'Continue only if no BIG-IP has a tunnel to this cluster.';
  return { ...liveWarning('rollback-unverified', undefined, message, fix), place: 'nodes' };
}
