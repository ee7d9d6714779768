/**
 * Keeps each BIG-IP's lease consistent with the MAC of its tunnel.
 *
 * A BIG-IP chooses the MAC when it creates a tunnel. A plan that creates a tunnel therefore writes the lease with the
 * placeholder `device`, which is replaced during `apply` once the MAC can be read.
 */

import { isAssignableMac } from '../../../util/net/mac.ts';
import { BACKEND_DATA } from '../../flannel/annotations.ts';
import { isReadableLeaseValue } from '../../flannel/lease.ts';
import type { DecodedSnapshot, StoredLease } from '../../flannel/snapshot.ts';
import {
  findBigipForLease,
  formatReservationKey,
  type ReservationDocument,
} from '../../leases/bigip-lease.ts';
import { type Advice, advise, citeCommand } from '../../model/advice.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import {
  type Change,
  type EtcdChange,
  isNodeDeletion,
  type NodeChange,
} from '../../model/change.ts';
import { type Finding, liveError } from '../../model/finding.ts';
import { getObservedDevice, type ObservedState, unwrapReadResult } from '../../model/state.ts';
import { checkVtepMacs } from '../../site/rules/bigips.ts';
import { MAC_FROM_DEVICE, type Site, type TunnelBigIp, vxlanBigips } from '../../site/site.ts';
import { suggestSiteEdit } from '../../site/snippets.ts';
import { describeIdleTunnel } from '../../traffic/routing/idle-tunnel.ts';
import { adviseRecreatingTunnel } from '../nodes/bigip-node-findings.ts';
import { findOtherNodeWithMac } from '../nodes/bigip-nodes.ts';
import { formatLeasePublicIP } from '../nodes/match-nodes.ts';
import { unlistMacInNodeChange, unlistMacInReservation } from '../replaced-lists.ts';
import { isReservationOfDevice } from './former-leases.ts';
import { decodeLeaseDocument, diffLeaseFields } from './key-changes.ts';

/** Returns the MAC of a BIG-IP's tunnel from the device, or else from its lease in etcd, or else from its last known lease. */
export function findKnownTunnelMac(bigip: TunnelBigIp, observed: ObservedState): string | null {
  const { etcd, watchHistory } = observed;
  const deviceMac = getObservedDevice(observed, bigip.name)?.mac ?? null;
  if (deviceMac !== null || etcd.state !== 'read') return deviceMac;

  // Matching the key is not enough: if a node has taken over the key, the lease has that node's MAC.
  const lease = etcd.value.keys.leases.find(
    (candidate) => findBigipForLease(candidate, [bigip]) !== undefined,
  );
  const value =
    lease && isReadableLeaseValue(lease.value)
      ? lease.value
      : watchHistory?.lastLeases?.get(bigip.name)?.value;
  return value?.vtepMAC ?? null;
}

/**
 * Returns a copy of the site in which each BIG-IP without a `vtepMAC` has the MAC that was observed on its tunnel.
 *
 * @param bigipsWithUnknownMac the BIG-IPs whose observed MAC may be outdated, for example because their tunnel is about to be created
 */
export function fillKnownTunnelMacs(
  site: Site,
  observed: ObservedState,
  bigipsWithUnknownMac: ReadonlySet<string>,
): Site {
  const bigips = site.bigips.map((bigip) => {
    if (bigip.mode !== 'vxlan') return bigip;
    const { ipv4, name } = bigip;
    const knownMac = bigipsWithUnknownMac.has(name) ? null : findKnownTunnelMac(bigip, observed);
    return { ...bigip, ipv4: { ...ipv4, vtepMAC: ipv4.vtepMAC ?? knownMac } };
  });
  return { ...site, bigips };
}

/**
 * Validates the tunnel MACs that come from the devices instead of the site file, and reports those that are unknown.
 *
 * @param siteWithMacs the result of `fillKnownTunnelMacs` for `declaredSite`
 */
export function checkTunnelMacs(
  declaredSite: Site,
  siteWithMacs: Site,
  observed: ObservedState,
  pendingTunnels: ReadonlySet<string>,
): Finding[] {
  const namesWithoutDeclaredMac = vxlanBigips(declaredSite)
    .filter(({ ipv4 }) => ipv4.vtepMAC === null)
    .map(({ name }) => name);
  const bigips = vxlanBigips(siteWithMacs);

  // `checkVtepMacs` validates site files and reports JSON paths. Each BIG-IP's index is passed as its path, to identify the BIG-IP.
  const locatedBigips = bigips.map((bigip, index) => ({
    bigip,
    path: String(index),
    ipv6Keys: [],
  }));
  const invalidMacs = checkVtepMacs(locatedBigips).flatMap(
    ({ path, rule, severity, message }): Finding[] => {
      const name = bigips[Number.parseInt(path, 10)]?.name ?? '';
      return namesWithoutDeclaredMac.includes(name)
        ? [{ rule, severity, message, place: name }]
        : [];
    },
  );

  const unknownMacs = bigips
    .filter(({ name, ipv4 }) => ipv4.vtepMAC === null && !pendingTunnels.has(name))
    .map((bigip) => reportUnknownMac(bigip, observed));
  return [...invalidMacs, ...unknownMacs];
}

/** Creates the error for a lease that cannot be written because the tunnel's MAC is unknown. */
function reportUnknownMac(bigip: TunnelBigIp, observed: ObservedState): Finding {
  const { name } = bigip;
  const { etcd } = observed;
  const prefix = etcd.state === 'read' ? etcd.value.keys.snapshot.prefix : '';
  const key = `${prefix}/subnets/${formatReservationKey(bigip)}`;
  const device = getObservedDevice(observed, name);
  const { message, fix } = explainUnknownMac(name, device);
  // The tunnel must exist before the lease, which needs its MAC. F5's guide for CIS with flannel uses the same order.
  return { ...liveError('tunnel-missing', key, message, fix), place: name };
}

function explainUnknownMac(
  name: string,
  device: DeviceState | null,
): { readonly message: string; readonly fix: Advice } {
  const idleTunnel = describeIdleTunnel(name, device);
  if (idleTunnel) {
    const message = `Cannot write the lease of ${name}, which needs the MAC of the active unit's tunnel. ${idleTunnel.cause}`;
    return { message, fix: idleTunnel.fix };
  }
  if (device) {
    const message = `Cannot write the lease of ${name}, because the BIG-IP reports no MAC for its tunnel.`;
    return { message, fix: 'Check the tunnel on the BIG-IP.' };
  }
  return {
    message: `Cannot write the lease of ${name}. The lease needs the tunnel's MAC, which was not read from the BIG-IP.`,
    fix: advise`Run ${citeCommand('apply')} with access to the BIG-IP.`,
  };
}

/**
 * Fills the MAC of a newly created tunnel into the change to a lease or Node that was waiting for it.
 *
 * @param otherChanges the changes that are written before this one, which may add or delete a lease with the same MAC
 * @returns the completed change, or an error if the MAC cannot be used
 */
export function completeChangeWithMac<C extends EtcdChange | NodeChange>(
  change: C,
  mac: string,
  observed: ObservedState,
  otherChanges: readonly Change[],
): C | Finding {
  const { place: providerName, object, about: bigipName } = change;
  const reject = (rule: Finding['rule'], message: string, fix: Advice): Finding => {
    return { ...liveError(rule, object, message, fix), place: providerName };
  };

  const declaredMac =
    change.kind === 'node' ? MAC_FROM_DEVICE : getPlannedReservation(change).BackendData.VtepMAC;
  if (declaredMac !== MAC_FROM_DEVICE && declaredMac !== mac) {
    const fix = advise`${suggestSiteEdit({ vtepMAC: MAC_FROM_DEVICE }, bigipName ?? providerName)} Then run ${citeCommand('apply')} again.`;
    const message = `The new tunnel of ${bigipName} has MAC ${mac}, but the site file specifies ${declaredMac}.`;
    // Nodes send VXLAN packets to the MAC in the lease, so that MAC must be the tunnel's real one.
    return reject('tunnel-mac', message, fix);
  }
  if (!isAssignableMac(mac)) {
    const message = `The new tunnel of ${bigipName} has MAC ${mac}, which is not a valid unicast MAC.`;
    return reject('vtep-mac-unusable', message, 'Check the tunnel on the BIG-IP.');
  }

  const sharedMac = findSharedMac(change, mac, observed, otherChanges);
  if (sharedMac) return reject('vtep-mac-shared', sharedMac.message, sharedMac.fix);

  if (change.kind === 'node')
    return unlistMacInNodeChange(fillMacIntoNodeChange(change, mac), mac) as C;
  return fillMacIntoLeaseChange(change, mac, unwrapReadResult(observed.etcd).keys) as C;
}

/** Describes the Node or lease that already has the MAC of a new tunnel. Returns null if there is none. */
function findSharedMac(
  change: EtcdChange | NodeChange,
  mac: string,
  observed: ObservedState,
  otherChanges: readonly Change[],
): { readonly message: string; readonly fix: Advice } | null {
  const name = change.about ?? change.object;
  const describeOtherHost = (holder: string) => ({
    message: `The new tunnel of ${name} has MAC ${mac}, which ${holder} already uses.`,
    fix: adviseRecreatingTunnel(name),
  });

  if (change.kind === 'node') {
    const deletedNames = new Set(otherChanges.filter(isNodeDeletion).map(({ object }) => object));
    const remainingNodes = unwrapReadResult(observed.nodes).filter(
      (node) => !deletedNames.has(node.name),
    );
    const nodes = [...remainingNodes, ...listPlannedNodes(otherChanges)];
    const otherNode = findOtherNodeWithMac(mac, change.object, nodes);
    return otherNode ? describeOtherHost(otherNode) : null;
  }

  const leases = listOtherLeasesWithMac(
    mac,
    change,
    unwrapReadResult(observed.etcd).keys,
    otherChanges,
  );
  const otherHost =
    findOtherBigipWithMac(mac, change, otherChanges) ??
    leases.find((lease) => !isReservationOfDevice(lease, name, observed))?.name;
  if (otherHost) return describeOtherHost(otherHost);

  const [formerLease] = leases;
  if (formerLease === undefined) return null;
  return {
    message: `The new tunnel of ${name} has MAC ${mac}, which is still in the BIG-IP's former lease ${formerLease.name}.`,
    fix: advise`Run ${citeCommand('apply', '--prune')} to delete the former lease and write the new one. If other site files share this network, that command deletes their reservations too, which cuts off their BIG-IPs.`,
  };
}

export function getPlannedReservation({ after }: Change): ReservationDocument {
  return after as ReservationDocument;
}

function listPlannedNodes(changes: readonly Change[]) {
  return changes
    .filter((change) => change.kind === 'node')
    .map(({ object, after }) => ({ name: object, annotations: after }));
}

/** Returns the name of another BIG-IP whose planned lease has the same MAC. */
function findOtherBigipWithMac(
  mac: string,
  change: EtcdChange,
  otherChanges: readonly Change[],
): string | undefined {
  const conflictingChange = otherChanges.find((other) => {
    if (other.kind !== 'lease' || !other.after) return false;
    const { BackendData, PublicIP } = getPlannedReservation(other);
    return BackendData.VtepMAC === mac && PublicIP !== getPlannedReservation(change).PublicIP;
  });
  return conflictingChange?.about ?? undefined;
}

/**
 * Lists the leases that have the same MAC with another public IP, and that are not deleted first. Such a lease breaks traffic,
 * because a node's FDB has one destination for each MAC.
 */
function listOtherLeasesWithMac(
  mac: string,
  change: EtcdChange,
  { leases }: DecodedSnapshot,
  earlierChanges: readonly Change[],
): StoredLease[] {
  const deletions = earlierChanges.filter(({ action }) => action === 'delete');
  const replacedKeys = new Set([change, ...deletions].map(({ object }) => object));
  return leases.filter(
    (lease) =>
      !replacedKeys.has(lease.stored.key) &&
      isReadableLeaseValue(lease.value) &&
      lease.value.vtepMAC === mac &&
      formatLeasePublicIP(lease) !== getPlannedReservation(change).PublicIP,
  );
}

function fillMacIntoLeaseChange(
  { awaits: _, ...change }: EtcdChange,
  mac: string,
  store: DecodedSnapshot,
): EtcdChange {
  const current = store.leases.find(({ stored }) => stored.key === change.object);
  const before = current === undefined ? null : decodeLeaseDocument(current);
  const planned = unlistMacInReservation(getPlannedReservation(change), mac);
  const after = { ...planned, BackendData: { ...planned.BackendData, VtepMAC: mac } };
  return { ...change, after, value: JSON.stringify(after), fields: diffLeaseFields(before, after) };
}

function fillMacIntoNodeChange({ awaits: _, ...change }: NodeChange, mac: string): NodeChange {
  const fillMac = (text: string | null | undefined) =>
    text?.replace(`"${MAC_FROM_DEVICE}"`, `"${mac}"`);
  return {
    ...change,
    after: { ...change.after, [BACKEND_DATA]: fillMac(change.after[BACKEND_DATA]) ?? null },
    fields: change.fields.map((field) => ({ ...field, after: fillMac(field.after as string) })),
  };
}
