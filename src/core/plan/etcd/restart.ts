/** Determines when flanneld must be restarted, because it does not pick up every change in etcd while it runs. */

import { formatSubnet, subnetContains } from '../../../util/net/address.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { listMisfits } from '../../flannel/allocation.ts';
import { describeBackend, STATE_VXLAN_ADVICE } from '../../flannel/default-backend.ts';
import { isNodeLease, isReadableLease, type Lease } from '../../flannel/lease.ts';
import { isVxlan, type NetworkConfig } from '../../flannel/network-config.ts';
import { differsOnlyInRange } from '../../flannel/other-settings.ts';
import {
  type DecodedSnapshot,
  parseConfigForStore,
  type StoredLease,
} from '../../flannel/snapshot.ts';
import { type FlanneldRestartScope, RESTART_SCOPE_TEXT } from '../../flannel/unreadable-entry.ts';
import { doAllNodesPublishVni, matchesPublishedVni } from '../../flannel/windows-vni.ts';
import { RESTORE_BEFORE_RESTART } from '../../leases/etcd/lost-keys.ts';
import { findNestedNetwork } from '../../leases/etcd/nested-network.ts';
import { checkLeases, describeLease } from '../../leases/rules.ts';
import { type Advice, advise, nameCommand } from '../../model/advice.ts';
import type { Change, EtcdChange } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import type { ObservedState, WriteResult } from '../../model/state.ts';

const MAX_NAMED_NODES = 10;

/** An etcd without a network config may be new, or may have lost its keys. A flanneld that still runs then misses later changes. */
export const START_OR_RESTART_FLANNELD =
  'Start flanneld on the nodes, or restart it where it runs.';

function createsConfig({ kind, action }: Change): boolean {
  return kind === 'config' && action === 'create';
}

/** The first step after a plan for an etcd without node leases. Its sentences are in the order in which the user must act. */
export function adviseOnStartingFlanneld(changes: readonly Change[]): Advice {
  const start = changes.some(createsConfig)
    ? START_OR_RESTART_FLANNELD
    : 'In a new cluster, start flanneld on the nodes.';
  return advise`${RESTORE_BEFORE_RESTART} ${start}`;
}

export function hasCreatedConfig(results: readonly WriteResult[]): boolean {
  return results.some(({ status, change }) => status === 'done' && createsConfig(change));
}

/**
 * Returns whether a config change only sets the VNI that all nodes already use, according to their leases. This happens if
 * the VNI in etcd was edited and no flanneld has restarted since.
 */
export function onlyRevertsVniToRunningValue(
  { fields }: Change,
  leases: readonly StoredLease[],
): boolean {
  const [changedField, ...otherFields] = fields;
  if (changedField?.field !== 'Backend.VNI' || otherFields.length > 0) return false;
  return doAllNodesPublishVni(leases, Number(changedField.after ?? changedField.byDefault));
}

function changesOnlyRange(change: Change, store: DecodedSnapshot): boolean {
  return change.kind === 'config' && differsOnlyInRange(store, change.value ?? '');
}

/** Returns whether flanneld must restart after a config is written. After a new range, only an earlier change of the backend needs that. */
export function needsRestart(
  change: Change,
  store: DecodedSnapshot,
  nodes: readonly Lease[],
): boolean {
  const { config } = store;
  if (config === null || !changesOnlyRange(change, store)) return true;
  return filterLeasesWithOtherBackend(nodes, config).length > 0;
}

/** Selects the leases that show another backend type or VNI than a network config has. */
export function filterLeasesWithOtherBackend(
  leases: readonly Lease[],
  config: NetworkConfig,
): Lease[] {
  return leases.filter(isReadableLease).filter(({ value: { backendType, vni } }) => {
    const hasOtherType = backendType !== null && backendType !== config.backendType.toLowerCase();
    return hasOtherType || (vni !== null && !matchesPublishedVni(config.vxlan.vni, vni));
  });
}

/** Describes what a restart of flanneld interrupts. Pod traffic continues, because the kernel retains the device and routes. */
export function describeFlanneldRestart(unitName: string): string {
  return `Restarting flanneld interrupts no traffic. However, if docker.service requires ${unitName}.service, as on RHEL, Docker restarts too.`;
}

/** Says what else restarts with flanneld, and promises nothing about traffic. */
export function describeDockerRestart(unitName: string): string {
  return `If docker.service requires ${unitName}.service, Docker restarts too.`;
}

/**
 * Warns that a change to the network config takes effect only after flanneld is restarted on every node.
 *
 * @param risks the ways in which the new config would disrupt running nodes
 */
export function checkFlanneldRestartNeeded(
  configChange: EtcdChange | undefined,
  store: DecodedSnapshot,
  risks: readonly Risk[],
  nodeLeases: readonly Lease[] = store.leases.filter(isNodeLease),
): Finding[] {
  if (configChange === undefined || store.snapshot.config === null) return [];
  if (onlyRevertsVniToRunningValue(configChange, store.leases)) return [];
  if (!needsRestart(configChange, store, nodeLeases)) return [];

  const isForEarlierChange = changesOnlyRange(configChange, store);
  const desired = parseWrittenConfig(configChange, store);
  const message = isForEarlierChange
    ? describeLeaseMismatch(desired)
    : 'Nodes keep using the old network config until flanneld is restarted, because flanneld reads all settings but the allocation range only at startup.';
  const cutOffs = describeAddedAddresses(configChange, store);
  const exclusion = warnOfExcludedNodes(nodeLeases, desired);
  const mayInterruptTraffic =
    risks.length > 0 ||
    isForEarlierChange ||
    cutOffs.length > 0 ||
    // An invalid config does not show the settings with which the nodes run.
    store.config === null ||
    changesGbp(configChange, store) ||
    desired === null ||
    listMisfits(nodeLeases, desired).length > 0;
  const impact = mayInterruptTraffic
    ? describeDockerRestart('flanneld')
    : describeFlanneldRestart('flanneld');
  const instruction = `After this change, restart flanneld on ${exclusion ? 'all other nodes' : 'every node'}, one node at a time.`;
  const fix = [...cutOffs, exclusion, instruction, impact].filter(Boolean).join(' ');
  return [liveWarning('flanneld-restart', configChange.object, message, fix)];
}

function describeLeaseMismatch(config: NetworkConfig | null): string {
  return config?.usesDefaultBackend
    ? `The network config's backend is ${describeBackend(config)}, so the config may not match a node's lease. In that case, flanneld needs a restart. ${STATE_VXLAN_ADVICE}`
    : "A node's lease has another backend or VNI than the network config, so flanneld needs a restart. If the config is wrong, correct it first.";
}

/** Warns of each pod network that a change gives more addresses. The BIG-IP and the nodes then treat those addresses as pod IPs. */
export function describeAddedAddresses(change: Change, store: DecodedSnapshot): string[] {
  const desired = parseWrittenConfig(change, store);
  return (['ipv4', 'ipv6'] as const).flatMap((family) => {
    const before = store.config?.[family]?.network;
    const after = desired?.[family]?.network;
    if (!before || !after || subnetContains(before, after)) return [];
    const key = family === 'ipv4' ? 'Network' : 'IPv6Network';
    return `${key} changes from ${formatSubnet(before)} to ${formatSubnet(after)}. Any other host at the added addresses can be cut off from the BIG-IP and the pods.`;
  });
}

function listExcludedNodes(nodes: readonly Lease[], config: NetworkConfig | null): string[] {
  return config ? listMisfits(nodes.filter(isReadableLease), config).map(describeLease) : [];
}

/** Names every node that a restart of flanneld with this config would cut off. Returns an empty string if there is none. */
export function warnOfExcludedNodes(nodes: readonly Lease[], config: NetworkConfig | null): string {
  const names = listExcludedNodes(nodes, config);
  if (names.length === 0) return '';
  return `The network config excludes ${pluralize(names.length, 'node')}: ${names.join(', ')}. Do not restart flanneld on such a node until the config includes it, or it is drained. A restart would cut off its pods.`;
}

/** Replaces `warnOfExcludedNodes` if no restart is advised. The user then needs no complete list of the nodes to skip. */
function warnOfNextReboot(nodes: readonly Lease[], config: NetworkConfig | null): string[] {
  const names = listExcludedNodes(nodes, config);
  if (names.length === 0) return [];
  const seeAll = ` To see all of them, run ${nameCommand('list')}, and look for "no" under IN RANGE.`;
  const warning = `Warning: The network config excludes ${pluralize(names.length, 'node')}: ${truncatedList(names, MAX_NAMED_NODES)}. Such a node loses its subnet at its next reboot or flanneld restart. Only the restart cuts off running pods. Include the node in the range, or drain it.`;
  return [names.length > MAX_NAMED_NODES ? warning + seeAll : warning];
}

/** Returns null unless the change writes a valid network config. */
export function parseWrittenConfig(
  change: Change,
  { snapshot }: DecodedSnapshot,
): NetworkConfig | null {
  if (change.kind !== 'config' || change.value === null) return null;
  return parseConfigForStore(change.value, snapshot.api);
}

/** Returns whether a change turns `GBP` on or off. A starting flanneld recreates a device whose setting differs from the config. */
function changesGbp(change: Change, store: DecodedSnapshot): boolean {
  const { config } = store;
  const desired = parseWrittenConfig(change, store);
  if (config === null || desired === null) return false;
  return isVxlan(config) && isVxlan(desired) && desired.vxlan.gbp !== config.vxlan.gbp;
}

export function checkGbpChange(changes: readonly Change[], { etcd }: ObservedState): Finding[] {
  const change =
    etcd.state === 'read' && changes.find((candidate) => changesGbp(candidate, etcd.value.keys));
  if (!change) return [];

  const message =
    "GBP would change in the network config. On each node that has the old setting, a restart of flanneld recreates the VXLAN device with a new MAC. Traffic to that node's pods can stop until the BIG-IP has the new MAC.";
  const fix =
    "After each restart, update the Node's annotations and restart CIS. Without CIS, update the BIG-IP's FDB records and ARP entries. A rollback does not bring back the old MACs.";
  return [{ ...liveWarning('gbp-changed', change.object, message, fix), place: 'etcd' }];
}

/** Returns the instruction to restart flanneld if the completed writes to etcd require it, or else a warning about excluded nodes. */
export function adviseOnRestarts(
  { etcd }: ObservedState,
  results: readonly WriteResult[],
  nodeLeases: readonly Lease[],
): string[] {
  if (etcd.state !== 'read') return [];
  const { keys: store } = etcd.value;
  const appliedChanges = results
    .filter(({ status }) => status === 'done')
    .map(({ change }) => change);
  const changedKeys = new Set(appliedChanges.map(({ object }) => object));

  const nested = findNestedNetwork(store);
  const scopes = [...checkLeases(store)]
    .filter(([key]) => changedKeys.has(key))
    .flatMap(([, findings]) => findings.flatMap(({ restarts }) => restarts ?? []));
  const remainingInvalidKeys = store.leases
    .filter(({ subnets, stored }) => subnets.length === 0 && !changedKeys.has(stored.key))
    .filter(({ object }) => object !== nested?.configKey)
    .map(({ name }) => escapeUnprintable(name));
  // Deleting the network config needs no restart, because it is deleted only from an etcd store that flanneld no longer uses.
  const hasNewConfig =
    nested === null &&
    store.leases.length > 0 &&
    appliedChanges.some(
      (change) =>
        change.kind === 'config' &&
        change.value !== null &&
        !onlyRevertsVniToRunningValue(change, store.leases) &&
        (needsRestart(change, store, nodeLeases) || remainingInvalidKeys.length > 0),
    );
  const scope: FlanneldRestartScope | undefined =
    hasNewConfig || scopes.includes('every-node') ? 'every-node' : scopes[0];

  const configChange = appliedChanges.findLast(({ kind }) => kind === 'config');
  const config = configChange ? parseWrittenConfig(configChange, store) : store.config;
  const unchangedNodes = nodeLeases.filter(({ object }) => !changedKeys.has(object));
  if (scope === undefined) return configChange ? warnOfNextReboot(unchangedNodes, config) : [];

  // An invalid key or lease can cut off each node until its flanneld restarts, so a gradual restart would prolong the outage.
  const isUrgent = scopes.length > 0 || remainingInvalidKeys.length > 0;
  const exclusion = warnOfExcludedNodes(unchangedNodes, config);
  const where =
    exclusion && scope === 'every-node' ? 'on all other nodes' : RESTART_SCOPE_TEXT[scope];
  const instruction = `restart flanneld ${where}${isUrgent ? '' : ', one node at a time'}`;
  const step =
    remainingInvalidKeys.length === 0
      ? `To complete the change, ${instruction}.`
      : `Delete the remaining invalid keys first: ${truncatedList(remainingInvalidKeys)}. Then ${instruction}.`;
  return [`${exclusion} ${step}`.trim()];
}
