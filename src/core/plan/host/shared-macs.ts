// A VXLAN device has one FDB entry for each MAC. If two leases share a MAC, that entry can lead to only one of their public IPs, and
// the leases do not show which is in use. So only the user moves the entry from one lease to another.

import { type Group, groupBy } from '../../../util/group-by.ts';
import { findBigipForLease } from '../../leases/bigip-lease.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { BigIp } from '../../site/site.ts';
import type { ComparedEntries } from './compare-entries.ts';
import { buildFdbReplaceCommand, type LeaseEntries } from './entries.ts';

/** Two leases that need the FDB entry of one MAC for different public IPs. */
export interface FdbConflict {
  /** The lease that has the entry. If none has it, this is the lease that gets it from `node repair`. */
  readonly holder: ComparedEntries;
  readonly displaced: ComparedEntries;
}

interface FdbAssignment {
  /** One lease for each MAC. `node repair` changes the FDB only for these leases. */
  readonly holders: ReadonlySet<ComparedEntries>;
  readonly conflicts: readonly FdbConflict[];
}

/** Decides which lease the FDB entry of each MAC serves. */
export function assignFdbEntries(
  compared: readonly ComparedEntries[],
  bigips: readonly BigIp[],
): FdbAssignment {
  const holders = new Set<ComparedEntries>();
  const conflicts: FdbConflict[] = [];
  const leasesByMac = groupBy(compared, ({ entries }) => `${entries.dev} ${entries.mac}`);
  for (const leases of leasesByMac.values()) {
    const holder = chooseHolder(leases, bigips);
    holders.add(holder);
    for (const lease of leases.filter(usesTunnel)) {
      if (lease.entries.publicIP !== holder.entries.publicIP)
        conflicts.push({ holder, displaced: lease });
    }
  }
  return { holders, conflicts };
}

/** Lists the conflicts in which one of the two leases already has the FDB entry. */
export function listCurrentFdbConflicts(compared: readonly ComparedEntries[]): FdbConflict[] {
  return assignFdbEntries(compared, []).conflicts.filter(({ holder }) => holder.fdb.is === 'right');
}

/** Prefers the lease that has the entry, then a BIG-IP of the site file, and then the last lease, as flanneld does when it starts. */
function chooseHolder(leases: Group<ComparedEntries>, bigips: readonly BigIp[]): ComparedEntries {
  const tunneled = leases.filter(usesTunnel);
  return (
    tunneled.find(({ fdb }) => fdb.is === 'right') ??
    tunneled.find(({ entries }) => findBigipForLease(entries.lease, bigips)) ??
    tunneled.at(-1) ??
    leases[0]
  );
}

function usesTunnel({ entries }: ComparedEntries): boolean {
  return entries.direct === null;
}

/** Explains a conflict, with the command that moves the FDB entry to the displaced lease. */
export function warnOfFdbConflict(conflict: FdbConflict): Finding {
  const [holder, displaced] = [conflict.holder.entries, conflict.displaced.entries];
  const outcome =
    conflict.holder.fdb.is === 'right'
      ? `This host's FDB entry for that MAC leads to ${holder.publicIP}, so packets for ${displaced.subnet} go there too.`
      : `A MAC has only one FDB entry. The repair points that entry at ${holder.publicIP}, so packets for ${displaced.subnet} will go there too.`;
  const message = `${describeSharedMac(conflict)} ${outcome}`;
  const fix = `Find out which lease is stale or belongs to a clone. Moving the entry can cut off ${holder.publicIP} from this host's pods. If only ${displaced.publicIP} still uses the MAC, run:\n  ${buildFdbReplaceCommand(displaced)}`;
  return { ...liveWarning('vtep-mac-shared', undefined, message, fix), place: 'host' };
}

export function describeSharedMac({ holder, displaced }: FdbConflict): string {
  return `The leases ${describeLease(holder.entries)} and ${describeLease(displaced.entries)} have the same MAC.`;
}

function describeLease({ lease, publicIP }: LeaseEntries): string {
  return `${lease.name} (${publicIP})`;
}
