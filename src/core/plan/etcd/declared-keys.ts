/** Plans the etcd keys that a site file describes: flannel's network config, and a reservation for each VXLAN BIG-IP. */

import { formatShellOption } from '../../../util/shell-quote.ts';
import { isNewlyInRange, overlapsAllocationRange } from '../../flannel/allocation.ts';
import { describeConfigLimit } from '../../flannel/exceeded-limits.ts';
import { isNodeLease, isReadableLeaseValue, listLeaseMacs } from '../../flannel/lease.ts';
import type { NetworkConfig } from '../../flannel/network-config.ts';
import {
  buildUnreadKey,
  type DecodedSnapshot,
  decodeSnapshot,
  type StoredLease,
} from '../../flannel/snapshot.ts';
import { isWrongLeaseVni } from '../../flannel/windows-vni.ts';
import {
  buildReservation,
  filterNodeLeases,
  filterPodLeases,
  formatReservationKey,
  hasBigipPublicIP,
  hasReservationKey,
  isBigipLease,
  matchesReservation,
} from '../../leases/bigip-lease.ts';
import { checkLeasesForConflicts } from '../../leases/conflicts.ts';
import { findNestedNetwork } from '../../leases/etcd/nested-network.ts';
import { checkNodesUseSameEtcdStore, checkStoresAgree } from '../../leases/etcd/other-store.ts';
import { checkFreeSubnetCount } from '../../leases/free-subnets.ts';
import {
  checkLeases,
  checkNodeConflictsWithBigips,
  checkNodesFitConfig,
  filterFindingsThatNeedRestart,
  findBigipSubnetHeldByNode,
  findReservationsNotInSiteFile,
  reportWrongVni,
} from '../../leases/rules.ts';
import { checkUnmanagedConfig } from '../../leases/unmanaged-config.ts';
import { advise, citeCommand, nameCommand } from '../../model/advice.ts';
import type { EtcdChange, Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import { getKnownNodes, type ObservedEtcd, type ObservedState } from '../../model/state.ts';
import {
  type BigIp,
  managesNetworkConfig,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../site/site.ts';
import { formatBigipName } from '../bigip-name.ts';
import { createLeaseLookupByNode, formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { checkBigipsAreNotNodes, findNodeReservations } from '../nodes/node-reservations.ts';
import type { ApplyOptions } from '../options.ts';
import { addListToReservation } from '../replaced-lists.ts';
import { addSiteEditToRisks } from './adopt-config.ts';
import { checkLostConfig, checkNewNetwork, planConfig } from './declared-config.ts';
import { assessDirectRoutingRisks } from './direct-routing-risks.ts';
import { isReservationOfDevice, listBigipsNeedingNewLease } from './former-leases.ts';
import {
  buildLeaseChange,
  buildLeaseRemoval,
  isVniField,
  rewriteReservationsSharingMac,
  TTL_REMOVED_FIELD,
} from './key-changes.ts';
import { checkFlanneldRestartNeeded, onlyRevertsVniToRunningValue } from './restart.ts';
import {
  assessConfigRisks,
  assessNodeLeaseOverwriteRisks,
  assessReservationPruneRisks,
} from './risks.ts';

export interface EtcdPlanOptions
  extends Pick<
    ApplyOptions,
    'prune' | 'rewrite' | 'unfinishedDeletions' | 'reclaimLease' | 'recordsReplacements'
  > {
  /** The BIG-IPs that still depend on the reservation of their previous tunnel or subnet. */
  readonly bigipsNeedingOldLease: readonly BigIp[];
  /** The names of the BIG-IPs whose tunnel this plan creates. Such a tunnel's MAC is read once the tunnel exists. */
  readonly pendingTunnels: ReadonlySet<string>;
  /** The cluster's Nodes. They are needed to recognise reservations that belong to nodes. */
  readonly nodes: ObservedState['nodes'];
  readonly bigips: ObservedState['bigips'];
}

/** Plans the changes that make flannel's network config and the BIG-IPs' reservations in etcd match the site file. */
export function planConfigAndReservations(
  site: Site,
  { keys: store, other: otherStore }: ObservedEtcd,
  options: EtcdPlanOptions,
): Plan<EtcdChange> {
  const { bigipsNeedingOldLease } = options;
  const configChange = managesNetworkConfig(site) ? planConfig(site, store) : undefined;
  const reservationChanges = vxlanBigips(site).flatMap((bigip) =>
    planReservation(bigip, site.network.config, store, options),
  );

  const undeclared = findPrunableReservations(site, store, options.nodes);
  const areNewLeasesPlanned = listBigipsNeedingNewLease(site, store.leases).every(({ name }) =>
    reservationChanges.some(({ about }) => about === name),
  );
  const pruned =
    options.prune && areNewLeasesPlanned
      ? undeclared.filter((lease) => !hasBigipPublicIP(lease, bigipsNeedingOldLease))
      : [];
  const prunedEarly = selectReservationsToDeleteFirst(pruned, site, options);
  const prunedLate = pruned.filter((lease) => !prunedEarly.includes(lease));

  const orderedChanges = [
    ...prunedEarly.map((lease) => buildLeaseRemoval(lease, store)),
    ...(configChange ? [configChange] : []),
    ...reservationChanges,
    ...prunedLate.map((lease) => buildLeaseRemoval(lease, store)),
  ];
  const changedKeys = new Set(orderedChanges.map(({ object }) => object));
  const deleted = [...pruned, ...options.unfinishedDeletions];
  const rewrites = rewriteReservationsSharingMac(deleted, store).filter(
    ({ object }) => !changedKeys.has(object),
  );
  const changes = [...orderedChanges, ...rewrites];

  const podLeases = filterPodLeases(store.leases, site);
  const nodes = getKnownNodes(options.nodes);
  const nodeReservations = findNodeReservations(store.leases, nodes, site.kubernetes.nodes);
  // A Node's reservation is at risk even if the site file declares it as a BIG-IP.
  const leasesAtRisk = [...new Set([...podLeases, ...nodeReservations.keys()])];
  const configAffectsNodes =
    configChange !== undefined && !onlyRevertsVniToRunningValue(configChange, store.leases);
  const configRisks = configAffectsNodes
    ? addSiteEditToRisks(
        [
          ...assessConfigRisks(store, site.network.config, leasesAtRisk),
          ...assessDirectRoutingRisks(store, site.network.config, { ...options, site }),
        ],
        configChange,
        store,
        site,
      )
    : [];
  const nodeLeases = filterNodeLeases(store.leases, site.bigips);
  const knownNodeLeases = [...nodeLeases, ...nodeReservations.keys()];
  const findings = [
    ...checkEtcdAfterChanges(site, store, changes, undeclared, podLeases, options),
    ...(configChange ? checkWidenedRange(site, store, undeclared, changedKeys) : []),
    ...checkBigipsAreNotNodes(site.bigips, nodeReservations),
    ...checkFlanneldRestartNeeded(configChange, store, configRisks, knownNodeLeases),
    ...checkNewNetwork(configChange, store),
    ...checkLostConfig(configChange, store),
    ...(configChange ? checkNodesUseSameEtcdStore(store, otherStore, site) : []),
    ...checkStoresAgree(store, otherStore, site),
  ];

  return {
    changes,
    findings: findings.map((finding) => ({ ...finding, place: 'etcd' })),
    risks: [
      ...configRisks,
      ...assessReservationPruneRisks(pruned, podLeases),
      ...(options.reclaimLease
        ? assessNodeLeaseOverwriteRisks(reservationChanges, nodeLeases)
        : []),
    ],
    nodeCount: nodeLeases.filter(({ stored }) => !changedKeys.has(stored.key)).length,
  };
}

/**
 * Selects the pruned reservations that must be deleted before any other write: those inside the new allocation range, and those
 * with the MAC of a BIG-IP in the site file. If the latter were deleted last, flanneld would also delete the FDB entry of that
 * BIG-IP's new lease. A recreated tunnel may keep its MAC, so its former lease is selected too.
 */
function selectReservationsToDeleteFirst(
  pruned: readonly StoredLease[],
  site: Site,
  options: EtcdPlanOptions,
): StoredLease[] {
  const desiredRange = site.network.config.ipv4;
  const bigipMacs = new Set(
    vxlanBigips(site).flatMap(({ ipv4, ipv6 }) => [ipv4.vtepMAC, ipv6?.vtepMAC]),
  );
  return pruned.filter((lease) => {
    const isInDesiredRange =
      desiredRange !== null &&
      lease.subnets.some((subnet) => overlapsAllocationRange(subnet, desiredRange));
    const mayHaveMacOfNewTunnel = options.pendingTunnels
      .values()
      .some((name) => isReservationOfDevice(lease, name, options));
    return (
      isInDesiredRange ||
      mayHaveMacOfNewTunnel ||
      listLeaseMacs(lease).some((mac) => bigipMacs.has(mac))
    );
  });
}

function planReservation(
  bigip: TunnelBigIp,
  config: NetworkConfig,
  store: DecodedSnapshot,
  options: EtcdPlanOptions,
): EtcdChange[] {
  const { name } = bigip;
  const awaitsTunnel = options.pendingTunnels.has(name);
  if (bigip.ipv4.vtepMAC === null && !awaitsTunnel) return [];

  const current = store.leases.find((lease) => hasReservationKey(lease, bigip));
  const conflictingLease = filterNodeLeases(store.leases, [bigip]).find((lease) =>
    findBigipSubnetHeldByNode(lease, bigip),
  );
  const mayReclaim = options.reclaimLease && conflictingLease === current;
  if (conflictingLease && !mayReclaim) return [];

  const isEquivalent =
    current !== undefined &&
    isReadableLeaseValue(current.value) &&
    matchesReservation(current.value, bigip);
  const isInSync = isEquivalent && !current.stored.expires && !awaitsTunnel;
  if (isInSync && !options.rewrite) return [];

  const desired = addListToReservation(
    buildReservation(bigip, config),
    current?.stored.value,
    options.recordsReplacements,
  );
  const correctsVni = current !== undefined && isWrongLeaseVni(getLeaseVni(current), config);
  const change = buildLeaseChange(store, current, {
    object: `${store.snapshot.prefix}/subnets/${formatReservationKey(bigip)}`,
    about: name,
    after: desired,
    value: JSON.stringify(desired),
    ...(isInSync && !correctsVni ? { action: 'rewrite' } : {}),
    ...(awaitsTunnel ? { awaits: name } : {}),
  });
  // Differences in formatting alone are not shown.
  const fields = change.fields.filter(
    ({ field }) =>
      !isEquivalent || field === TTL_REMOVED_FIELD.field || (correctsVni && isVniField(field)),
  );
  return [{ ...change, fields }];
}

/** Reports the problems in etcd that remain after the changes, and those that the changes cause. */
function checkEtcdAfterChanges(
  site: Site,
  store: DecodedSnapshot,
  changes: readonly EtcdChange[],
  undeclared: readonly StoredLease[],
  podLeases: readonly StoredLease[],
  options: EtcdPlanOptions,
): Finding[] {
  const changedKeys = new Set(changes.map(({ object }) => object));
  // Overwriting a lease resolves its findings, except that flanneld may still need a restart.
  const leaseFindings = [...checkLeases(store)].flatMap(([key, findings]) =>
    changedKeys.has(key) ? filterFindingsThatNeedRestart(findings) : findings,
  );
  return [
    ...checkNodeConflictsWithBigips(site, store),
    ...checkConfigReadable(store, changedKeys),
    ...checkUnmanagedConfig(site, store),
    ...leaseFindings,
    ...checkPlannedDuplicates(changes, store),
    ...checkNodesFitConfig(store, site),
    ...checkFreeSubnetCount(store.leases, site.network.config),
    ...(findNestedNetwork(store) === null ? undeclared : [])
      .filter(({ stored }) => !changedKeys.has(stored.key))
      .map((lease) => reportReservationNotInSiteFile(lease, site, podLeases, options)),
    ...checkStaleFdbEntries(site, store),
    ...checkReservationVnis(site, store, changedKeys),
  ];
}

/** Warns about each undeclared reservation, such as an HA peer's, that remains, and that the site's range newly includes. */
function checkWidenedRange(
  site: Site,
  store: DecodedSnapshot,
  undeclared: readonly StoredLease[],
  changedKeys: ReadonlySet<string>,
): Finding[] {
  return undeclared
    .filter(({ object }) => !changedKeys.has(object))
    .filter((lease) => isNewlyInRange(lease, store.config, site.network.config))
    .map(({ name, object }) => {
      const message = `The new allocation range includes the lease ${name}, which has no TTL and may belong to another BIG-IP.`;
      const fix = 'If it does, choose SubnetMin and SubnetMax so that they exclude it.';
      return liveWarning('range-includes-bigip', object, message, fix);
    });
}

/** Reports public IPs and MACs that the planned leases would share with each other or with unchanged reservations. */
function checkPlannedDuplicates(changes: readonly EtcdChange[], store: DecodedSnapshot): Finding[] {
  const leaseChanges = changes.filter(({ kind }) => kind === 'lease');
  const changedKeys = new Set(leaseChanges.map(({ object }) => object));
  const writtenKeys = leaseChanges.flatMap(({ object, value }) =>
    value === null ? [] : [buildUnreadKey(object, value)],
  );
  const { leases: plannedLeases } = decodeSnapshot({
    ...store.snapshot,
    config: null,
    leases: writtenKeys,
  });

  // Conflicts with nodes are reported by `checkNodeConflictsWithBigips`.
  const unchangedReservations = store.leases.filter(
    (lease) => !isNodeLease(lease) && !changedKeys.has(lease.stored.key),
  );
  // A conflict between two leases is reported for the later one in the list, so the planned leases come last.
  return checkLeasesForConflicts([...unchangedReservations, ...plannedLeases])
    .filter(([{ stored }, { rule }]) => rule !== 'subnets-overlap' && changedKeys.has(stored.key))
    .map(([{ stored }, finding]) => ({ ...finding, object: stored.key }));
}

function checkConfigReadable(store: DecodedSnapshot, changedKeys: ReadonlySet<string>): Finding[] {
  const stored = store.snapshot.config;
  if (stored === null || store.config !== null) return [];
  const message =
    describeConfigLimit(store.snapshot) ??
    'The network config in etcd is invalid, so flanneld cannot start.';
  const fix = changedKeys.has(stored.key)
    ? 'Apply this plan to replace the config.'
    : 'Replace the config with a valid one.';
  // flannel v0.12 and v0.20 do not start with a network config that they reject.
  return [liveWarning('config-unreadable', stored.key, message, fix)];
}

function reportReservationNotInSiteFile(
  lease: StoredLease,
  site: Site,
  podLeases: readonly StoredLease[],
  { bigipsNeedingOldLease, bigips }: EtcdPlanOptions,
): Finding {
  const message = `Reservation ${lease.name} exists in etcd, but is not declared in the site file.`;
  // Only the BIG-IP itself shows that it has left its former subnet.
  const unreadBigips = site.bigips.filter(({ name }) => bigips.get(name)?.state !== 'read');
  const flags = hasBigipPublicIP(lease, unreadBigips)
    ? [formatShellOption('confirm', site.name)]
    : [];
  const prune = citeCommand('apply', '--prune', ...flags);
  const pruneImpact =
    'If other site files share this network, that command deletes their reservations too, which cuts off their BIG-IPs.';
  // Only a BIG-IP in VXLAN mode needs an extra step. In static-routes mode, `apply --prune` itself deletes the old tunnel and
  // self IP.
  const dependentBigip = bigipsNeedingOldLease.find(
    (bigip) => bigip.mode === 'vxlan' && hasBigipPublicIP(lease, [bigip]),
  );
  if (dependentBigip) {
    const fix = advise`${dependentBigip.name} still uses this reservation. Once the BIG-IP's tunnel has no self IP other than the one in the site file, run ${prune} to delete the reservation. ${pruneImpact}`;
    return liveWarning('undeclared-reservation', lease.stored.key, message, fix);
  }

  const declareOwner = podLeases.includes(lease)
    ? "If the reservation belongs to a node, add the node's public IP under kubernetes.nodes. If it belongs to a BIG-IP, declare that BIG-IP under bigips."
    : 'Declare the BIG-IP that uses the reservation under bigips.';
  const fix = advise`${declareOwner} Leave the reservation if another site file declares it. Otherwise, run ${prune} to delete it. ${pruneImpact}`;
  return liveWarning('undeclared-reservation', lease.stored.key, message, fix);
}

function getLeaseVni({ value }: StoredLease): number | null {
  return isReadableLeaseValue(value) ? value.vni : null;
}

function checkReservationVnis(
  site: Site,
  store: DecodedSnapshot,
  changedKeys: ReadonlySet<string>,
): Finding[] {
  return vxlanBigips(site).flatMap((bigip) => {
    const lease = store.leases.find((candidate) => isBigipLease(candidate, bigip));
    if (lease === undefined || changedKeys.has(lease.object)) return [];
    const vni = getLeaseVni(lease);
    return isWrongLeaseVni(vni, site.network.config)
      ? reportWrongVni(formatBigipName(bigip.name), lease.object, vni)
      : [];
  });
}

/** Warns if a reservation's MAC changes, because flanneld does not delete the FDB entry of the old MAC. */
function checkStaleFdbEntries(site: Site, store: DecodedSnapshot): Finding[] {
  return vxlanBigips(site).flatMap((bigip) => {
    const lease = store.leases.find((candidate) => hasReservationKey(candidate, bigip));
    if (lease === undefined || !isReadableLeaseValue(lease.value)) return [];
    // The plan does not overwrite a node's lease.
    if (isNodeLease(lease) && !isBigipLease(lease, bigip)) return [];

    const { vtepMAC, vtepMACv6 } = lease.value;
    return [
      ...checkMacChange(lease, vtepMAC, bigip.ipv4.vtepMAC, store),
      ...(bigip.ipv6 ? checkMacChange(lease, vtepMACv6, bigip.ipv6.vtepMAC, store) : []),
    ];
  });
}

function checkMacChange(
  lease: StoredLease,
  currentMac: string | null,
  desiredMac: string | null,
  { leases }: DecodedSnapshot,
): Finding[] {
  if (currentMac === null || desiredMac === null || currentMac === desiredMac) return [];

  const otherHolder = leases.find(
    (other) =>
      listLeaseMacs(other).includes(currentMac) &&
      formatLeasePublicIP(other) !== formatLeasePublicIP(lease),
  );
  if (otherHolder) {
    const message = `Nodes may still send the packets for the lease ${otherHolder.name} to the wrong host, because they keep the FDB entry for the shared MAC ${currentMac}.`;
    const fix = `After this change, write that lease again. For a BIG-IP, run ${nameCommand('apply', '--rewrite')} with a site file that declares it. For a node, restart its flanneld.`;
    return [liveWarning('stale-fdb-entry', lease.stored.key, message, fix)];
  }

  const message = `Every node will keep an unused FDB entry for the old VTEP MAC ${currentMac}. The entry is harmless.`;
  // flannel v0.12 and v0.20 do not delete the old FDB entry when the MAC of a lease changes.
  return [liveWarning('stale-fdb-entry', lease.stored.key, message)];
}

/**
 * Finds the reservations that belong neither to one of the site's BIG-IPs nor to a node in the cluster or the site file. A node
 * can reserve its subnet permanently (flannel, Documentation/reservations.md).
 */
export function findPrunableReservations(
  site: Site,
  { leases }: DecodedSnapshot,
  nodesResult: ObservedState['nodes'],
): readonly StoredLease[] {
  const undeclared = findReservationsNotInSiteFile(site, leases);
  if (undeclared.length === 0) return undeclared;

  const { nodes: publicIPsByNode = {} } = site.kubernetes;
  const nodes = nodesResult.state === 'read' ? nodesResult.value : [];
  const nodeReservations = new Set(
    nodes.flatMap(createLeaseLookupByNode(undeclared, publicIPsByNode)),
  );
  const declaredNodeIPs = new Set(Object.values(publicIPsByNode));
  return undeclared.filter(
    (lease) =>
      !nodeReservations.has(lease) && !declaredNodeIPs.has(formatLeasePublicIP(lease) ?? ''),
  );
}
