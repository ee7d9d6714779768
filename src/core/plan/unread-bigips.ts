// A BIG-IP that a run was to read, but could not, may not have the site file's address yet. Its working lease or Node therefore stays
// as it is. A BIG-IP that `--only` excludes is the user's responsibility.

import { isNodeLease, listLeaseMacs } from '../flannel/lease.ts';
import { buildUnreadKey, type DecodedSnapshot, decodeSnapshot } from '../flannel/snapshot.ts';
import { leasesOverlap } from '../leases/conflicts.ts';
import { readChangeHistory } from '../leases/replaced-addresses.ts';
import { advise, citeCommand } from '../model/advice.ts';
import type { Change, EtcdChange, Plan } from '../model/change.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import type { ObservedState } from '../model/state.ts';
import type { BigIp } from '../site/site.ts';
import { type Site, vxlanBigips } from '../site/site.ts';
import { isReservationOfDevice, listBigipsNeedingNewLease } from './etcd/former-leases.ts';
import { isVniField, TTL_REMOVED_FIELD } from './etcd/key-changes.ts';
import { getDeletedPodCidr } from './nodes/bigip-nodes.ts';
import type { ApplyOptions, ProviderFilter } from './options.ts';

function hasReadFailed(name: string, { bigips }: ObservedState, only: ProviderFilter): boolean {
  return only(name) && bigips.get(name)?.state === 'failed';
}

/** Lists the BIG-IPs that a run was to read, but could not reach, or has no credentials for. */
export function listUnreadBigips(
  { bigips }: Site,
  observed: ObservedState,
  only: ProviderFilter,
  { waitsForSkippedBigips }: Pick<ApplyOptions, 'waitsForSkippedBigips'>,
): string[] {
  const lacksCredentials = ({ name, management }: BigIp) =>
    only(name) && management !== null && observed.bigips.get(name)?.state === 'skipped';
  return bigips
    .filter(
      (bigip) =>
        hasReadFailed(bigip.name, observed, only) ||
        (waitsForSkippedBigips && lacksCredentials(bigip)),
    )
    .map(({ name }) => name);
}

/**
 * Makes the changes in etcd wait for each BIG-IP that could not be read, if they could take the packets of its working lease. After an edit
 * of the site file, that may be any lease without TTL, unless another BIG-IP shows that the lease is its own.
 */
export function blockLeasesOfUnreadBigips(
  plan: Plan<EtcdChange>,
  store: DecodedSnapshot,
  site: Site,
  observed: ObservedState,
  unreadNames: readonly string[],
): Plan {
  if (unreadNames.length === 0) return plan;

  const movingBigips = listBigipsNeedingNewLease(site, store.leases);
  const isFormerLeaseOfReadBigip = ({ object }: EtcdChange) =>
    store.leases.some(
      (lease) =>
        lease.object === object &&
        movingBigips.some(({ name }) => isReservationOfDevice(lease, name, observed)),
    );
  const blockedDeletions = plan.changes.filter(
    (change) => change.action === 'delete' && !isFormerLeaseOfReadBigip(change),
  );
  const blockedWrites = plan.changes.filter(
    (change) =>
      unreadNames.includes(change.about ?? '') &&
      (changesLeaseEndpoint(change) || createsRivalLease(change, store)),
  );

  const addDependencies = (change: EtcdChange): EtcdChange => {
    if (blockedDeletions.includes(change))
      return { ...change, needs: [...(change.needs ?? []), ...unreadNames] };
    return blockedWrites.includes(change) ? { ...change, needs: [change.about ?? ''] } : change;
  };
  const warnings = [
    ...blockedWrites.map((change) => createBlockedChangeWarning(change, site)),
    ...blockedDeletions.map((change) => createBlockedDeletionWarning(change, unreadNames)),
  ];
  return {
    ...plan,
    changes: plan.changes.map(addDependencies),
    findings: [...plan.findings, ...warnings],
  };
}

/** Returns whether a new lease has the MAC of a reservation, or overlaps its subnet. */
function createsRivalLease({ action, object, value }: EtcdChange, store: DecodedSnapshot): boolean {
  if (action !== 'create' || value === null) return false;
  const keys = [buildUnreadKey(object, value)];
  const [newLease] = decodeSnapshot({ ...store.snapshot, config: null, leases: keys }).leases;
  if (newLease === undefined) return false;

  const macs = listLeaseMacs(newLease);
  return store.leases
    .filter((lease) => !isNodeLease(lease))
    .some(
      (lease) =>
        leasesOverlap(lease, newLease) || listLeaseMacs(lease).some((mac) => macs.includes(mac)),
    );
}

/** Returns whether a change alters the value of a valid lease, and therefore where nodes send its traffic. */
function changesLeaseEndpoint({ action, before, fields }: EtcdChange): boolean {
  const isReadable = typeof before === 'object' && before !== null;
  return (
    action === 'update' &&
    isReadable &&
    fields.some(({ field }) => field !== TTL_REMOVED_FIELD.field && !isVniField(field))
  );
}

/** Makes the changes to a BIG-IP's Node wait for the BIG-IP, if they would delete the Node or replace one of its addresses. */
export function blockNodesOfFailedBigips(
  plan: Plan,
  site: Site,
  observed: ObservedState,
  only: ProviderFilter,
): Plan {
  const blockingChanges = plan.changes.filter(
    (change) =>
      change.about !== null &&
      hasReadFailed(change.about, observed, only) &&
      changesNodeEndpoint(change),
  );
  const blockedNames = blockingChanges.map(({ about }) => about);
  const changes = plan.changes.map((change) =>
    change.about !== null && blockedNames.includes(change.about)
      ? { ...change, needs: [change.about] }
      : change,
  );
  const warnings = blockingChanges.map((change) => createBlockedChangeWarning(change, site));
  return { ...plan, changes, findings: [...plan.findings, ...warnings] };
}

function changesNodeEndpoint(change: Change): boolean {
  // A Node without a podCIDR carries no traffic.
  const isDeletion = change.kind === 'node' && change.action === 'delete';
  if (isDeletion && getDeletedPodCidr(change) === null) return false;
  const { before, after } = readChangeHistory(change);
  return before.current.some((address) => !after.current.includes(address));
}

function createBlockedChangeWarning(change: Change, site: Site): Finding {
  const { kind, action, place, about: bigipName, object } = change;
  const noun = kind === 'node' ? 'Node' : 'lease';
  const message = `The ${noun} of ${bigipName} is not ${action === 'create' ? 'written' : 'updated'}. The BIG-IP could not be read, so its tunnel address is unknown.`;
  const retry = advise`Run ${citeCommand('apply')} again when the BIG-IP can be read.`;
  // Without a MAC in the site file, `--only` would pair the new IP with the MAC that the lease has now, which may be another device's.
  const hasDeclaredMac = vxlanBigips(site).some(
    ({ name, ipv4 }) => name === bigipName && ipv4.vtepMAC !== null,
  );
  const fix =
    action === 'update' && hasDeclaredMac
      ? advise`${retry} If you know that the tunnel already has the site file's publicIP and vtepMAC, you can instead run ${citeCommand('apply', '--only', place)}.`
      : retry;
  return { ...liveWarning('tunnel-missing', object, message, fix), place: bigipName ?? '' };
}

function createBlockedDeletionWarning(
  { object }: EtcdChange,
  unreadNames: readonly string[],
): Finding {
  const message = `${object} is not deleted, because ${unreadNames.join(' and ')} could not be read, and may still use that lease.`;
  const fix = advise`Run the command again when every BIG-IP can be read. If you know that the lease is unused, run ${citeCommand('apply', '--prune', '--only', 'etcd')} instead.`;
  return { ...liveWarning('tunnel-missing', object, message, fix), place: 'etcd' };
}
