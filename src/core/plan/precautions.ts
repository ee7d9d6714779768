// A node's next reboot can undo what `add` or `apply` has just set up: the node gets a new MAC, and its boot script may write the old
// network config. Only the run that makes the change says so, because later runs have nothing to write.

import type { Subnet } from '../../util/net/address.ts';
import { overlapsAllocationRange } from '../flannel/allocation.ts';
import { isNodeLease } from '../flannel/lease.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import { type Advice, advise, joinAdvice, nameCommand } from '../model/advice.ts';
import { addsFirstAnnotations, type Change } from '../model/change.ts';
import type { ObservedState } from '../model/state.ts';
import { type BigIp, hasPodRoutes, type Site, vxlanBigips } from '../site/site.ts';
import { citePipedTmshDiffs } from './bigip/tmsh-list-command.ts';
import { listLeaseWrites } from './cut-off/lease-writes.ts';
import { parseWrittenConfig } from './etcd/restart.ts';
import { citePinMacCommands } from './nodes/annotations.ts';
import {
  type FinishedRun,
  listWrittenChanges,
  needsAnnotationAdvice,
} from './nodes/cis-restart.ts';

const PIN_INTRODUCTION =
  "A node's next reboot changes its MAC. To pin it, run as root on each node";

/** A new node needs the units before its first pod, because CIS adds no ARP entry while a Node with a published pod is not annotated. */
export const PIN_MACS = advise`${PIN_INTRODUCTION}, and on each new node after it has joined, before it gets pods:${citePinMacCommands()}`;

export const PIN_MACS_OF_CURRENT_NODES = advise`${PIN_INTRODUCTION}:${citePinMacCommands()}`;

export const PIN_MACS_WITHOUT_CIS = advise`${PIN_INTRODUCTION}:${citePinMacCommands('--no-annotate')}`;

export const BOOT_SCRIPT_WARNING =
  'A boot script or unit that writes the config would undo the new range.';

/** Returns the precautions that the completed writes of `add` or `apply` call for, or null. */
export function describePrecautions(run: FinishedRun, site: Site | null): Advice | null {
  const changes = listWrittenChanges(run);
  const newBigips = site?.bigips.filter((bigip) => hasNewLease(bigip, changes)) ?? [];

  const paragraphs = [
    needsPinnedMacs(run, site) ? PIN_MACS : null,
    site && adviseOnRebootsWithoutCis(newBigips.filter(hasPodRoutes), site),
    movesRangeOffBigip(changes, run.observed, site) ? BOOT_SCRIPT_WARNING : null,
  ].filter((paragraph) => paragraph !== null);
  return paragraphs.length === 0 ? null : joinAdvice(paragraphs, '\n');
}

/** Returns whether a run has given a Node the first annotations, and CIS depends on the MAC in them. */
export function needsPinnedMacs(run: FinishedRun, site: Site | null): boolean {
  return (
    listWrittenChanges(run).some(addsFirstAnnotations) && needsAnnotationAdvice(run.plan, site)
  );
}

/** Returns whether changes create a BIG-IP's lease in etcd. */
export function hasNewLease({ name }: BigIp, changes: readonly Change[]): boolean {
  return changes.some(
    ({ kind, action, about }) => kind === 'lease' && action === 'create' && about === name,
  );
}

/** @param bigips BIG-IPs that get the nodes' MACs from flannel-bigip, and not from CIS */
function adviseOnRebootsWithoutCis(bigips: readonly BigIp[], site: Site): Advice | null {
  if (bigips.length === 0) return null;

  const names = bigips.map(({ name }) => name).join(' and ');
  const advice = `A reboot gives a node a new MAC, unless the MAC is pinned. ${names} then cannot reach that node's pods. Keep ${nameCommand('watch')} running, or run ${nameCommand('apply')} after each reboot.`;
  const manualBigips = bigips.filter(({ management }) => management === null);
  if (manualBigips.length === 0) return advice;
  return advise`${advice} For a BIG-IP without management.url, run this command instead, and paste its output into tmsh:${citePipedTmshDiffs(manualBigips, site)}`;
}

/** Returns whether changes replace a network config whose range includes a BIG-IP's subnet with one whose range does not. */
export function movesRangeOffBigip(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site | null,
): boolean {
  const configChange = changes.find(({ kind }) => kind === 'config');
  if (configChange === undefined || observed.etcd.state !== 'read') return false;

  const { keys } = observed.etcd.value;
  const newConfig = parseWrittenConfig(configChange, keys);
  return listBigipSubnets(changes, observed, site).some(
    (subnet) => isInRange(subnet, keys.config) && !isInRange(subnet, newConfig),
  );
}

/** A saved plan can be applied without its site file, so the leases without TTL count too. */
function listBigipSubnets(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site | null,
): Subnet[] {
  const { leases = [], writes = [] } = listLeaseWrites(changes, observed, site) ?? {};
  const writtenLeases = writes.flatMap(({ after }) => after ?? []);
  const reservations = [...leases, ...writtenLeases].filter((lease) => !isNodeLease(lease));
  const declaredSubnets = site ? vxlanBigips(site).map(({ ipv4 }) => ipv4.subnet) : [];
  return [...declaredSubnets, ...reservations.flatMap(({ subnets }) => subnets)];
}

function isInRange(subnet: Subnet, config: NetworkConfig | null): boolean {
  return [config?.ipv4, config?.ipv6].some(
    (range) => range && overlapsAllocationRange(subnet, range),
  );
}
