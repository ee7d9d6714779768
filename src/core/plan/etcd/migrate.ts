/**
 * Plans moving flannel's keys between etcd's v2 and v3 stores. The keys are copied to the new store, flanneld is upgraded
 * node by node (the cutover), and finally the old store is emptied (retired).
 */

import { formatSubnet } from '../../../util/net/address.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { listMisfits } from '../../flannel/allocation.ts';
import { describeConfigLimit, isRejectedByFlannel } from '../../flannel/exceeded-limits.ts';
import { ipv4Subnet, isNodeLease, isReadableLeaseValue, type Lease } from '../../flannel/lease.ts';
import { configKey, type DecodedSnapshot, type StoredLease } from '../../flannel/snapshot.ts';
import { formatLeaseArgument } from '../../leases/rules.ts';
import { type Advice, advise, citeCommand } from '../../model/advice.ts';
import { EMPTY_PLAN, type EtcdChange, type Plan } from '../../model/change.ts';
import { type Finding, liveError, liveWarning } from '../../model/finding.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { assignFindingToEtcd, planLeaseCopies } from './copy-leases.ts';
import {
  buildConfigChange,
  buildLeaseRemoval,
  EMPTY_KEY_PLAN,
  type KeyPlan,
  planSkippingKey,
} from './key-changes.ts';

/** The revision of each key that flannel-bigip has written to the target store, by lease name or `config`. */
export type WrittenRevisions = Readonly<Record<string, string>>;

export interface MigrationInput {
  readonly source: DecodedSnapshot;
  readonly target: DecodedSnapshot;
  /** The remaining TTL in seconds of each lease, by key. It is used if the snapshot has no TTLs. */
  readonly sourceTtls: ReadonlyMap<string, number>;
  readonly targetTtls: ReadonlyMap<string, number>;
  readonly written: WrittenRevisions;
}

/** The key under which `WrittenRevisions` records the revision of the network config. */
const CONFIG_NAME = 'config';

const TARGET_DIFFERS_FIX =
  "Make the key identical in both stores. Copy the value from the store that the nodes' flanneld currently reads to the other store.";

/**
 * Plans copying flannel's keys from the source store to the target store. Node leases keep their remaining TTL.
 * A key that flannel-bigip did not write is never overwritten, because it may be the newer lease of an upgraded node.
 */
export function planMigration(input: MigrationInput): Plan<EtcdChange> {
  const { source, target, sourceTtls, targetTtls, written } = input;
  return planLeaseCopies(source.leases, planConfigCopy(input), {
    target,
    targetTtls,
    getTtl: ({ stored }) => stored.ttl ?? sourceTtls.get(stored.key) ?? 0,
    mayReplace: ({ name, stored }) => written[name] === stored.revision,
    reportConflict: (copy, existing) => reportConflict(copy, existing, target),
    reportKeyWithoutTtl: (copy, existing) => reportKeyWithoutTtl(copy, existing, target),
  });
}

function planConfigCopy({ source, target, written }: MigrationInput): KeyPlan {
  const sourceKey = source.snapshot.config;
  const targetKey = target.snapshot.config;
  if (sourceKey === null || sourceKey.value === targetKey?.value) return EMPTY_KEY_PLAN;

  if (source.config === null) {
    const message =
      describeConfigLimit(source.snapshot) ??
      'The network config is not copied, because flannel rejects it as invalid.';
    const fix = 'Correct the config in the source store first.';
    return planSkippingKey(liveError('target-differs', sourceKey.key, message, fix));
  }
  if (targetKey !== null && written[CONFIG_NAME] !== targetKey.revision) {
    const message = `flannel's network config is not copied, because etcd's ${target.snapshot.api} store already has a different one.`;
    const { api } = target.snapshot;
    const etcdctl =
      api === 'v2'
        ? 'ETCDCTL_API=2 etcdctl --endpoints URL rm'
        : 'ETCDCTL_API=3 etcdctl --endpoints URL del';
    const fix = `If no flanneld uses the ${api} store yet, delete the config there with \`${etcdctl} ${quoteShellWord(targetKey.key)}\`, using this etcd's URL and credentials. Otherwise, make the key identical in both stores.`;
    return planSkippingKey(liveError('target-differs', targetKey.key, message, fix));
  }

  const desired = { text: sourceKey.value, config: source.config };
  return { changes: [buildConfigChange(desired, target)], findings: [] };
}

function reportConflict(
  { name, stored }: StoredLease,
  existing: StoredLease,
  target: DecodedSnapshot,
): Finding {
  const removalFix = isNodeLease(existing) ? undefined : suggestRemovingKey(existing, target);
  if (existing.name === name) {
    const message = `Lease ${name} is not copied, because the target store already has a different lease for this subnet.`;
    return liveError('target-differs', stored.key, message, removalFix ?? TARGET_DIFFERS_FIX);
  }
  const message = `Lease ${name} is not copied, because it overlaps lease ${existing.name} in the target store.`;
  return liveWarning('subnets-overlap', existing.stored.key, message, removalFix);
}

/** `etcdctl migrate` copies leases without their TTL. An identical copy is harmless, because the node's flanneld takes it over. */
function reportKeyWithoutTtl(
  copy: StoredLease,
  existing: StoredLease,
  target: DecodedSnapshot,
): Finding[] {
  if (isSameLease(copy, existing)) return [];
  const message = `Lease ${copy.name} is not copied, because it conflicts with the key ${existing.name} in the ${target.snapshot.api} store. That key has no TTL, so it may be an old copy that no node renews.`;
  const fix = suggestRemovingKey(existing, target);
  return [liveWarning('target-differs', existing.stored.key, message, fix)];
}

function isSameLease(a: StoredLease, b: StoredLease): boolean {
  return a.name === b.name && a.stored.value === b.stored.value;
}

function suggestRemovingKey(lease: StoredLease, { snapshot }: DecodedSnapshot): Advice {
  const remove = citeCommand('remove', formatLeaseArgument(lease), '--etcd-api', snapshot.api);
  return advise`If the key in the ${snapshot.api} store is outdated, delete it with ${remove}. Then run migrate again.`;
}

/** Returns the name under which `migrate` records that it wrote a key: `config`, or the part of a lease's key after `subnets/`. */
export function getNameInMigrationRecord({ kind, object: key }: EtcdChange): string {
  const folder = '/subnets/';
  return kind === 'config' ? CONFIG_NAME : key.slice(key.indexOf(folder) + folder.length);
}

/**
 * Plans deleting the config and reservations from a store that flanneld no longer reads. The config is deleted first, so
 * that a flanneld that is started by mistake cannot take a subnet that was reserved.
 *
 * @param newStore the store that flannel now reads, which must have a config and the same reservations
 */
export function planStoreRetirement(
  oldStore: DecodedSnapshot,
  newStore: DecodedSnapshot,
): Plan<EtcdChange> {
  const reservations = oldStore.leases.filter((lease) => !isNodeLease(lease));
  const changes = [
    ...(oldStore.snapshot.config === null ? [] : [buildConfigChange(null, oldStore)]),
    ...reservations.map((lease) => buildLeaseRemoval(lease, oldStore)),
  ];
  const findings = [
    ...checkAllKeysMigrated(oldStore, newStore),
    ...checkNoNodeLeasesRemain(oldStore),
  ];
  return { ...EMPTY_PLAN, changes, findings: findings.map(assignFindingToEtcd) };
}

function checkAllKeysMigrated(oldStore: DecodedSnapshot, newStore: DecodedSnapshot): Finding[] {
  const fix = advise`Run ${citeCommand('migrate', '--from', oldStore.snapshot.api, '--to', newStore.snapshot.api)} to copy the keys first.`;
  if (newStore.snapshot.config === null) {
    const message = `Cannot delete flannel's keys from etcd's ${oldStore.snapshot.api} store, because the ${newStore.snapshot.api} store has no network config. flannel would be left without a config.`;
    return [liveError('store-in-use', configKey(oldStore.snapshot.prefix), message, fix)];
  }

  return oldStore.leases
    .filter((lease) => !isNodeLease(lease) && !isRejectedByFlannel(lease))
    .filter(
      ({ name }) => !newStore.leases.some((lease) => lease.name === name && !isNodeLease(lease)),
    )
    .map(({ name, stored }) => {
      const message = `Cannot delete flannel's keys from etcd's ${oldStore.snapshot.api} store, because reservation ${name} is missing from the ${newStore.snapshot.api} store.`;
      return liveError('store-in-use', stored.key, message, fix);
    });
}

/**
 * Reports an error for each node lease in the etcd store that is to be emptied. In all flannel versions, a running flanneld
 * renews its lease in the store that it uses, and an unused lease expires within a day.
 */
function checkNoNodeLeasesRemain(oldStore: DecodedSnapshot): Finding[] {
  return oldStore.leases.filter(isNodeLease).map(({ name, stored }) => {
    const message = `Cannot delete flannel's keys from etcd's ${oldStore.snapshot.api} store, because the node with lease ${name} may still use that store.`;
    const fix =
      'Try again after the lease has expired. A lease that is no longer renewed expires within 24 hours.';
    return liveError('store-in-use', stored.key, message, fix);
  });
}

/** The progress of one node in moving from the old store to the new store. */
export interface CutoverNode {
  readonly subnet: string;
  readonly publicIP: string | null;
  /**
   * `upgraded` means that the node renews its lease in the new store. `copied` means that the new store has only a copy,
   * and `missing` that it has no current lease for the node.
   */
  readonly state: 'upgraded' | 'copied' | 'missing';
  /** The remaining TTL in seconds of the node's lease: in the new store if flannel-bigip copied it there, and otherwise in the old store. */
  readonly ttl: number | null;
}

/** The progress of a cluster in moving from the old store to the new store. */
export interface CutoverStatus {
  readonly from: 'v2' | 'v3';
  readonly to: 'v2' | 'v3';
  readonly prefix: string;
  /** The nodes, sorted by remaining TTL. Upgraded nodes come last. */
  readonly nodes: readonly CutoverNode[];
  /** The leases of the nodes that are not upgraded yet, and that the network config excludes. */
  readonly excluded: readonly Lease[];
  /** Whether the new store has the config and a lease for every node. */
  readonly isPrepared: boolean;
  /** The shortest remaining TTL in seconds among the nodes that are not upgraded yet. Null if there is none. */
  readonly shortest: number | null;
}

interface CutoverStore {
  readonly api: 'v2' | 'v3';
  /** flannel's keys in this store. */
  readonly live: DecodedSnapshot;
  readonly ttls: ReadonlyMap<string, number>;
}

/** Determines, for each node with a lease in the old store, whether it has moved to the new store. */
export function assessCutover(
  from: CutoverStore,
  to: CutoverStore,
  written: WrittenRevisions,
): CutoverStatus {
  const nodes = from.live.leases.filter(isNodeLease).flatMap((lease): CutoverNode[] => {
    const subnet = ipv4Subnet(lease);
    if (subnet === null || !isReadableLeaseValue(lease.value)) return [];

    const node = { subnet: formatSubnet(subnet), publicIP: formatLeasePublicIP(lease) };
    const newLease = to.live.leases.find(({ name }) => name === lease.name);
    if (newLease === undefined) return [{ ...node, state: 'missing', ttl: getTtl(from, lease) }];
    // flanneld gives its lease a TTL, so a key without one shows no renewal.
    if (!isNodeLease(newLease)) {
      const isCopied = isSameLease(lease, newLease);
      return [{ ...node, state: isCopied ? 'copied' : 'missing', ttl: getTtl(from, lease) }];
    }
    const isCopy = written[lease.name] === newLease.stored.revision;
    if (isCopy) return [{ ...node, state: 'copied', ttl: getTtl(to, newLease) }];
    return [{ ...node, state: 'upgraded', ttl: getTtl(from, lease) }];
  });

  const pendingNodes = nodes.filter(({ state }) => state !== 'upgraded');
  const pendingSubnets = new Set(pendingNodes.map(({ subnet }) => subnet));
  const pendingLeases = from.live.leases.filter(({ subnets }) =>
    subnets.some((subnet) => pendingSubnets.has(formatSubnet(subnet))),
  );
  const config = to.live.config ?? from.live.config;
  const pendingTtls = pendingNodes.map(({ ttl }) => ttl).filter((ttl) => ttl !== null);
  return {
    from: from.api,
    to: to.api,
    prefix: to.live.snapshot.prefix,
    nodes: nodes.toSorted(
      (a, b) =>
        Number(a.state === 'upgraded') - Number(b.state === 'upgraded') ||
        (a.ttl ?? 0) - (b.ttl ?? 0),
    ),
    excluded: config ? listMisfits(pendingLeases, config) : [],
    isPrepared:
      to.live.snapshot.config !== null && pendingNodes.every(({ state }) => state === 'copied'),
    shortest: pendingTtls.length === 0 ? null : Math.min(...pendingTtls),
  };
}

function getTtl({ ttls }: CutoverStore, { stored }: StoredLease): number | null {
  return stored.ttl ?? ttls.get(stored.key) ?? null;
}
