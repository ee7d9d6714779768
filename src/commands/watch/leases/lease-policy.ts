/** Decides whether `watch` restores the lease of a BIG-IP in etcd. */

import { checkClusterId } from '../../../core/cluster/cluster-id.ts';
import { isNodeLease, isReadableLeaseValue } from '../../../core/flannel/lease.ts';
import {
  type DecodedSnapshot,
  formatEtcdPrefix,
  type StoredLease,
} from '../../../core/flannel/snapshot.ts';
import {
  filterNodeLeases,
  hasReservationKey,
  matchesReservation,
} from '../../../core/leases/bigip-lease.ts';
import {
  RESTORE_LOST_KEYS,
  RESTORE_UNMANAGED_CONFIG,
} from '../../../core/leases/etcd/lost-keys.ts';
import { getObservedLeases } from '../../../core/leases/leases.ts';
import { findBigipSubnetHeldByNode, OTHER_SUBNET_FIX } from '../../../core/leases/rules.ts';
import {
  describeMissingSelfIp,
  findReservationInUnconfirmedSubnet,
  isSubnetUnconfirmed,
} from '../../../core/leases/unconfirmed-subnet.ts';
import { listSubnetsInAllocationRange } from '../../../core/leases/unmanaged-config.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { Change, Plan } from '../../../core/model/change.ts';
import { isBlocking, leavesPlanIncomplete } from '../../../core/model/finding.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import {
  getObservedDevice,
  isStateUnknown,
  type ObservedState,
} from '../../../core/model/state.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { checkLostPackets } from '../../../core/plan/cut-off/lease-warnings.ts';
import { fillKnownTunnelMacs } from '../../../core/plan/etcd/macs.ts';
import {
  assessForeignLeaseRisks,
  assessForeignNodeLeaseRisks,
} from '../../../core/plan/etcd/risks.ts';
import { decideWrites, NO_CHANGES, type WriteDecision } from '../../../core/plan/gate/gate.ts';
import { formatLeasePublicIP } from '../../../core/plan/nodes/match-nodes.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../core/plan/options.ts';
import {
  managesNetworkConfig,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../../core/site/site.ts';
import { addressToString, findByFamily } from '../../../util/net/address.ts';
import { citeApplyWithConfirmFlag } from '../route-conditions.ts';
import type { ReconcileTask } from '../writer.ts';
import type { MatchedEntries } from './matched-entries.ts';
import {
  type Blocker,
  describeMismatch,
  findTunnelMismatch,
  RUN_APPLY_FIX,
} from './tunnel-mismatch.ts';
import {
  assessUnconfirmedAddress,
  describeUnconfirmedAddress,
  isUndo,
  type LeaseEvidence,
  selectLeaseChanges,
} from './unconfirmed-address.ts';

/** A task that restores the lease of one BIG-IP in etcd. */
export interface LeaseTask extends ReconcileTask {
  readonly bigip: string;
  /** Says how the lease differs from the site file. The text completes the sentence "The lease is ...", for example with `missing`. */
  readonly leaseState: string;
  /** The text of the lease that the task has found, if the key exists. */
  readonly leaseValue: string | undefined;
  /** True if the lease has matched the BIG-IP's entry, and that entry was not edited since. */
  readonly hasEntryMatched: boolean;
}

/** Creates one task for the lease of each BIG-IP in VXLAN mode. The task of a lease that is in sync has no changes. */
export function createLeaseTasks(
  site: Site,
  observed: ObservedState,
  matchedEntries: MatchedEntries,
): LeaseTask[] {
  if (observed.etcd.state !== 'read' || observed.leftoverLeases) return [];
  const { keys } = observed.etcd.value;
  // If etcd has no node leases, flannel may store its leases in Kubernetes instead. Wait for the Nodes, which show whether it does.
  if (isStateUnknown(observed.nodes) && filterNodeLeases(keys.leases, []).length === 0) return [];

  const evidence = { site, observed, matchedEntries };
  return vxlanBigips(site).map((bigip) => {
    // Each BIG-IP is planned separately, so that an error for one does not block the others.
    const singleBigipSite = { ...site, bigips: [bigip] };
    const lease = keys.leases.find((candidate) => hasReservationKey(candidate, bigip));
    const leaseState = describeLeaseState(lease);
    const emptyTask = {
      bigip: bigip.name,
      leaseState,
      leaseValue: lease?.stored.value,
      hasEntryMatched: matchedEntries.hasMatched(bigip),
      changes: NO_CHANGES,
      objection: null,
    };

    // The lease is usually in sync, which can be verified without the cost of a plan.
    const [desired = bigip] = vxlanBigips(
      fillKnownTunnelMacs(singleBigipSite, observed, new Set()),
    );
    if (lease && isLeaseInSync(lease, desired)) return emptyTask;

    const options = { ...DEFAULT_APPLY_OPTIONS, reclaimLease: true };
    const plan = planApply(singleBigipSite, observed, (name) => name === 'etcd', options);
    const changes = selectLeaseChanges(bigip, plan, evidence);
    // Errors in the lease's current value do not block the write, because the write replaces that value.
    const findings = plan.findings.filter(
      ({ object }) => !changes.some((change) => change.object === object),
    );
    // The plan for a single BIG-IP takes the public IPs of the site's other BIG-IPs for those of another site.
    const risks = [
      ...plan.risks.filter(({ id }) => id !== 'foreign-lease-changed'),
      ...assessForeignLeaseRisks(changes, site, observed),
      ...assessForeignNodeLeaseRisks(changes, site, observed),
      ...assessUnconfirmedAddress(bigip, changes, evidence),
    ];
    const leasePlan = { ...plan, changes, findings, risks };
    const decision = decideWrites(leasePlan, observed, { level: 'unattended' });
    const device = getObservedDevice(observed, bigip.name);
    const blocker =
      describeRefusedPrefix(decision) ??
      findNetworkConfigConflict(bigip, keys, site) ??
      findNodeInUnconfirmedSubnet(bigip, changes, site, observed) ??
      describeWithheldLease(decision, lease, evidence) ??
      describePossibleNodeReservation(bigip, site, observed) ??
      describeUnconfirmedAddress(decision.withheld) ??
      (device && findTunnelMismatch(bigip, device)) ??
      (isUndo(bigip, changes, evidence) ? null : findUnverifiedPublicIP(bigip, observed)) ??
      findBlockingError(leasePlan);
    if (blocker === null) {
      const warnings = checkLostPackets({ changes: decision.changes, risks }, observed, site);
      return { ...emptyTask, changes: decision.changes, warnings };
    }
    return {
      ...emptyTask,
      ...blocker,
      objection: `The lease is ${leaseState}. ${blocker.objection}`,
    };
  });
}

/** Describes the conflict with a node that has a BIG-IP's subnet, unless `watch` knows that the node took the subnet from the BIG-IP. */
function findNodeInUnconfirmedSubnet(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  site: Site,
  observed: ObservedState,
): Blocker | null {
  if (!isSubnetUnconfirmed(bigip, site, observed)) return null;
  const nodeLease = getObservedLeases(observed, site)?.find(
    (lease) => isNodeLease(lease) && findBigipSubnetHeldByNode(lease, bigip),
  );
  // A plan for another key restores the lease of the subnet that the tunnel still uses, and does not affect the node.
  if (nodeLease === undefined || changes.some(({ object }) => object !== nodeLease.object))
    return null;

  const [subnet] = listSubnetsInAllocationRange(bigip, site.network.config);
  const objection = `The site file's allocation range includes ${subnet}, and watch has not seen ${bigip.name} hold that subnet, so the node keeps it. ${describeMissingSelfIp(bigip, observed)}`;
  return { objection, fix: OTHER_SUBNET_FIX };
}

/** Describes a lease without TTL that may be a node's reservation of the BIG-IP's subnet, or returns null. */
function describePossibleNodeReservation(
  bigip: TunnelBigIp,
  site: Site,
  observed: ObservedState,
): Blocker | null {
  const reservation = findReservationInUnconfirmedSubnet(bigip, site, observed);
  if (reservation === undefined) return null;

  const objection = `It has the public IP ${formatLeasePublicIP(reservation)} and no TTL, so it may be a node's reservation. ${describeMissingSelfIp(bigip, observed)}`;
  const fix = advise`If a node has that IP, give ${bigip.name} a different subnet. Otherwise, run ${citeApplyWithConfirmFlag(site)}.`;
  return { objection, fix };
}

/** Compares the site file's public IPs with the last known lease, where no tunnel shows them. A missing lease is not restored with others. */
function findUnverifiedPublicIP(bigip: TunnelBigIp, observed: ObservedState): Blocker | null {
  const { name, ipv4, ipv6 } = bigip;
  const lastIPs = observed.watchHistory?.lastLeases?.get(name)?.value.publicIPs ?? [];
  const readState = observed.bigips.get(name)?.state ?? 'skipped';
  // If `watch` has access to the BIG-IP, it waits for a successful read instead of trusting the site file.
  if (readState !== 'read' && readState !== 'skipped' && !findByFamily(4, lastIPs)) {
    return {
      objection: `Cannot verify the site file's public IP, because the local address of the tunnel on ${name} is unknown.`,
      fix: RUN_APPLY_FIX,
    };
  }

  const unverifiedIPs = [
    ...(readState === 'read' ? [] : [ipv4.publicIP]),
    ...(ipv6 ? [ipv6.publicIP] : []),
  ];
  for (const publicIP of unverifiedIPs) {
    const lastIP = findByFamily(publicIP.family, lastIPs);
    if (!lastIP || lastIP.value === publicIP.value) continue;
    const subject = "The lease's last known public IP";
    return describeMismatch(subject, addressToString(lastIP), addressToString(publicIP));
  }
  return null;
}

/** Returns the error in a plan that prevents restoring a BIG-IP's lease, or null if there is none. */
function findBlockingError({ changes, findings }: Plan): Blocker | null {
  const error = findings.find((finding) =>
    changes.length > 0
      ? isBlocking(finding)
      : leavesPlanIncomplete(finding) || finding.rule === 'tunnel-missing',
  );
  if (error === undefined) return null;
  return { objection: error.message, ...(error.rule === 'tunnel-missing' && { fix: error.fix }) };
}

function describeRefusedPrefix({ plan }: WriteDecision): Blocker | null {
  const error = plan.findings.find(
    ({ rule, object }) => rule === 'prefix-among-leases' && object === undefined,
  );
  return error === undefined ? null : { objection: error.message, fix: error.fix };
}

function describeWithheldLease(
  { withheld }: WriteDecision,
  lease: StoredLease | undefined,
  { site, observed }: LeaseEvidence,
): Blocker | null {
  const risks = withheld.map(({ risk }) => risk).filter(({ id }) => id !== 'address-unconfirmed');
  const objection = listRiskMessages(risks).join(' ');
  if (objection === '') return null;

  // `apply` takes no lease from a node, but `watch` does once the site file has etcd's ID.
  const [otherId] = checkClusterId(site, observed);
  if (otherId && lease && isNodeLease(lease)) return { objection, fix: otherId.fix };

  const fix = advise`Check that watch reads the right etcd. If it does, run ${citeCommand('apply')}.`;
  return { objection, fix };
}

function isLeaseInSync({ stored, value }: StoredLease, bigip: TunnelBigIp): boolean {
  return !stored.expires && isReadableLeaseValue(value) && matchesReservation(value, bigip);
}

/** Explains why a BIG-IP's lease does not fit the network config in etcd, or returns null. Writing such a lease could crash flanneld. */
function findNetworkConfigConflict(
  { ipv6 }: TunnelBigIp,
  { snapshot, config }: DecodedSnapshot,
  site: Site,
): Blocker | null {
  if (snapshot.config === null) {
    const objection = `There is no network config under ${formatEtcdPrefix(snapshot.prefix)}.`;
    return {
      objection,
      fix: managesNetworkConfig(site) ? RESTORE_LOST_KEYS : RESTORE_UNMANAGED_CONFIG,
    };
  }
  if (config === null || (config.ipv6 === null) === (ipv6 === null)) return null;
  const objection =
    'The network config in etcd and the site file enable different address families.';
  return { objection, fix: RUN_APPLY_FIX };
}

function describeLeaseState(lease: StoredLease | undefined): string {
  if (lease === undefined) return 'missing';
  const publicIP = formatLeasePublicIP(lease);
  if (!isNodeLease(lease) || publicIP === null) return 'different from the site file';
  return `held by the node with IP ${publicIP}`;
}
