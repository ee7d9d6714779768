/** Plans copying leases into an etcd store. `migrate` copies them from etcd's other store, and `restore` from a backup. */

import { describeLimitExceededByLease } from '../../flannel/exceeded-limits.ts';
import { isNodeLease, isReadableLease } from '../../flannel/lease.ts';
import { isSubnetKey } from '../../flannel/lease-key.ts';
import { type DecodedSnapshot, type StoredLease, subnetsFolder } from '../../flannel/snapshot.ts';
import { filterNodeLeases } from '../../leases/bigip-lease.ts';
import { leasesOverlap } from '../../leases/conflicts.ts';
import { isSameExceptForList } from '../../leases/replaced-addresses.ts';
import type { EtcdChange, Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { buildLeaseCopy, EMPTY_KEY_PLAN, type KeyPlan, planSkippingKey } from './key-changes.ts';

/** Controls how leases are copied into an etcd store. `migrate` and `restore` each supply their own policy. */
export interface LeaseCopyPolicy {
  readonly target: DecodedSnapshot;
  /** Returns the TTL in seconds for the copy of a node's lease. */
  readonly getTtl: (original: StoredLease) => number;
  /** The remaining TTL in seconds of each lease in the target store, by key. It is used if the snapshot has no TTLs. */
  readonly targetTtls?: ReadonlyMap<string, number>;
  /** Returns whether a copy may overwrite a lease in the target. */
  readonly mayReplace: (existing: StoredLease, copy: StoredLease) => boolean;
  /** Creates the finding for a lease that is not copied because another lease in the target has its key or addresses. */
  readonly reportConflict: (copy: StoredLease, existing: StoredLease) => Finding;
  /** Reports a node's lease that is not copied because its node has a key without a TTL in the target. By default, that key counts as newer. */
  readonly reportKeyWithoutTtl?: (copy: StoredLease, existing: StoredLease) => Finding[];
}

/** A lease that was already copied is written again if the original's TTL exceeds the copy's by more than this. */
const RENEWAL_THRESHOLD_SECONDS = 300;

/** A lease with less time left is not copied, because the copy would expire before its node could renew it. */
const MIN_TTL_SECONDS = 5;

/**
 * Plans copying leases and the network config into an etcd store. Reservations come first, so that no node is allocated their
 * subnets, and then the leases of nodes. The config comes last: a waiting flanneld looks for its lease as soon as a config
 * exists, and takes a new subnet if it finds none.
 */
export function planLeaseCopies(
  leases: readonly StoredLease[],
  configPlan: KeyPlan,
  policy: LeaseCopyPolicy,
): Plan<EtcdChange> {
  const reservationsFirst = [
    ...leases.filter((lease) => !isNodeLease(lease)),
    ...leases.filter(isNodeLease),
  ];
  const keyPlans = [...reservationsFirst.map((lease) => planLeaseCopy(lease, policy)), configPlan];
  const changes = keyPlans.flatMap((plan) => plan.changes);

  const changedKeys = new Set(changes.map(({ object }) => object));
  const nodeLeases = filterNodeLeases(policy.target.leases, []);
  return {
    changes,
    findings: keyPlans.flatMap((plan) => plan.findings).map(assignFindingToEtcd),
    risks: [],
    nodeCount: nodeLeases.filter(({ stored }) => !changedKeys.has(stored.key)).length,
  };
}

export function assignFindingToEtcd(finding: Finding): Finding {
  return { ...finding, place: 'etcd' };
}

function planLeaseCopy(original: StoredLease, policy: LeaseCopyPolicy): KeyPlan {
  const { target, getTtl, mayReplace } = policy;
  const { name } = original;
  const key = `${subnetsFolder(target.snapshot.prefix)}${name}`;
  if (!isReadableLease(original)) {
    const exceededLimit = describeLimitExceededByLease(original);
    const message =
      exceededLimit === null
        ? `Lease ${name} is skipped, because flannel cannot parse it.`
        : `${exceededLimit} The lease is skipped.`;
    return planSkippingKey(liveWarning('value-unreadable', key, message));
  }
  if (!isSubnetKey(name)) {
    const message = `Key ${name} is skipped, because its name is not in the format of flannel's lease keys.`;
    return planSkippingKey(liveWarning('key-unreadable', key, message));
  }

  const copy = { ...original, stored: { ...original.stored, key } };
  const ttl = isNodeLease(copy) ? getTtl(original) : null;
  if (ttl !== null && ttl < MIN_TTL_SECONDS) return EMPTY_KEY_PLAN;

  const existing = target.leases.find((lease) => lease.name === name);
  const hasSameValue = isSameExceptForList(existing?.stored.value, copy.stored.value);
  if (existing && hasSameValue && isNodeLease(existing) === isNodeLease(copy)) {
    return mayReplace(existing, copy) ? planRenewal(copy, existing, ttl, policy) : EMPTY_KEY_PLAN;
  }
  if (original.hasHostBits) {
    // For such a key, flannel v0.12 and v0.20 delete the FDB entry of its MAC, and v0.28 redirects that entry.
    const message = `Key ${name} is skipped, because its subnet has host bits set. Writing it could cut off the BIG-IP or node that has the same MAC.`;
    return planSkippingKey(liveWarning('lease-host-bits', key, message));
  }
  return planCopyUnlessConflicting(copy, existing, ttl, policy);
}

/** Plans writing a lease to the target store, unless its key or subnet is in use there, or its node already has another lease there. */
function planCopyUnlessConflicting(
  copy: StoredLease,
  existing: StoredLease | undefined,
  ttl: number | null,
  policy: LeaseCopyPolicy,
): KeyPlan {
  const { target, mayReplace, reportConflict } = policy;
  if (existing !== undefined && !mayReplace(existing, copy)) {
    if (!isNodeLease(copy)) return planSkippingKey(reportConflict(copy, existing));
    return planKeepingLeaseOfNode(copy, existing, policy);
  }

  const overlapping = target.leases.find(
    (lease) => lease !== existing && leasesOverlap(lease, copy),
  );
  if (overlapping !== undefined) return planSkippingKey(reportConflict(copy, overlapping));

  const newerLease = isNodeLease(copy) ? findOtherLeaseOfSameNode(copy, policy) : undefined;
  if (newerLease !== undefined) return planKeepingLeaseOfNode(copy, newerLease, policy);
  return { changes: [buildLeaseCopy(copy, existing, target, ttl)], findings: [] };
}

/** Skips the copy of a node's lease, because the target already has a lease for its subnet or its node. */
function planKeepingLeaseOfNode(
  copy: StoredLease,
  existing: StoredLease,
  { reportKeyWithoutTtl }: LeaseCopyPolicy,
): KeyPlan {
  if (reportKeyWithoutTtl && !isNodeLease(existing))
    return { changes: [], findings: reportKeyWithoutTtl(copy, existing) };

  // In all flannel versions, flanneld rewrites its own lease, so the stored lease is the current one.
  const reason =
    existing.name === copy.name
      ? 'etcd already has a newer lease for this subnet'
      : `its node now has the newer lease ${existing.name}`;
  const message = `Lease ${copy.name} is skipped, because ${reason}.`;
  return planSkippingKey(liveWarning('newer-lease', existing.stored.key, message));
}

/**
 * Finds another lease in the target store with the same public IP as the copied lease. A node must not have two leases,
 * because its flanneld might pick the wrong one.
 */
function findOtherLeaseOfSameNode(
  copy: StoredLease,
  { target, mayReplace }: LeaseCopyPolicy,
): StoredLease | undefined {
  const publicIP = formatLeasePublicIP(copy);
  if (publicIP === null) return undefined;
  return target.leases.find(
    (lease) =>
      lease.name !== copy.name &&
      formatLeasePublicIP(lease) === publicIP &&
      !mayReplace(lease, copy),
  );
}

/** Plans extending the TTL of a lease that was already copied, if its node has since renewed the original. */
function planRenewal(
  copy: StoredLease,
  existing: StoredLease,
  ttl: number | null,
  { target, targetTtls }: LeaseCopyPolicy,
): KeyPlan {
  const existingTtl = existing.stored.ttl ?? targetTtls?.get(existing.stored.key) ?? null;
  if (ttl === null || existingTtl === null || ttl - existingTtl <= RENEWAL_THRESHOLD_SECONDS) {
    return EMPTY_KEY_PLAN;
  }
  const change = buildLeaseCopy(copy, existing, target, ttl);
  return { changes: [{ ...change, action: 'rewrite' }], findings: [] };
}
