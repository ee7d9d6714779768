// `watch` undoes a change of a BIG-IP's lease or Node, but follows a change of the site file only if the BIG-IP's tunnel confirms it.
// It never undoes a replacement by `add`, `apply` or `restore`.

import { getLeaseVtepMac } from '../../../core/flannel/lease.ts';
import { findBigipForLease } from '../../../core/leases/bigip-lease.ts';
import { getLeaseProviderName } from '../../../core/leases/leases.ts';
import { readChangeHistory } from '../../../core/leases/replaced-addresses.ts';
import { type Advice, advise } from '../../../core/model/advice.ts';
import { getTunnelAddress } from '../../../core/model/bigip/objects.ts';
import type { Change, Plan } from '../../../core/model/change.ts';
import type { Risk } from '../../../core/model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { checkLostPackets } from '../../../core/plan/cut-off/lease-warnings.ts';
import { listLeaseWrites } from '../../../core/plan/cut-off/lease-writes.ts';
import type { Withholding } from '../../../core/plan/gate/gate.ts';
import { restoreLostList } from '../../../core/plan/replaced-lists.ts';
import type { Site, TunnelBigIp } from '../../../core/site/site.ts';
import { describeIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';
import { addressToString } from '../../../util/net/address.ts';
import { citeApplyWithConfirmFlag } from '../route-conditions.ts';
import type { MatchedEntries } from './matched-entries.ts';
import { type Blocker, findTunnelMismatch } from './tunnel-mismatch.ts';

/** What `watch` knows when it decides about the lease or Node of a BIG-IP. */
export interface LeaseEvidence {
  readonly site: Site;
  readonly observed: ObservedState;
  readonly matchedEntries: MatchedEntries;
}

/** A reason not to write an address without confirmation. */
interface Doubt {
  readonly sentences: readonly string[];
  /** Follows the sentences if the tunnel was read, and agrees with the site file. */
  readonly tunnelNote?: string;
  readonly fix: Advice;
}

/** The risk carries its fix through the gate. Only this file creates risks with the id `address-unconfirmed`. */
interface UnconfirmedAddressRisk extends Risk {
  readonly fix: Advice;
}

/** Selects the changes to a BIG-IP's lease or Node from a plan. A lease that has lost its list of replaced addresses gets it back. */
export function selectLeaseChanges(
  bigip: TunnelBigIp,
  { changes }: Plan,
  { site, observed, matchedEntries }: LeaseEvidence,
): Change[] {
  const { replaced } = matchedEntries.findAddressHistory(bigip, site, observed);
  return changes
    .filter(({ about }) => about === bigip.name)
    .map((change) => restoreLostList(change, replaced));
}

/** Returns whether the changes to a BIG-IP's lease or Node only undo what another client has changed. */
export function isUndo(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  { site, observed, matchedEntries }: LeaseEvidence,
): boolean {
  const lease = listLeaseWrites(changes, observed, site)?.writes[0]?.after;
  if (lease === undefined) return false;
  return matchedEntries.isRestoredBy(bigip, getLeaseVtepMac(lease), site, observed);
}

/** Lists the addresses that the changes would bring back, although a command has replaced them since the lease matched its entry. */
export function listReturningAddresses(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  { site, observed, matchedEntries }: LeaseEvidence,
): string[] {
  if (matchedEntries.isNothingReplacedSinceMatch(bigip, site, observed)) return [];
  const { current, replaced } = matchedEntries.findAddressHistory(bigip, site, observed);
  return changes
    .flatMap((change) => readChangeHistory(change).after.current)
    .filter((address) => replaced.includes(address) && !current.includes(address));
}

/**
 * Returns a risk if the changes would undo a replacement, or put back a lease that takes the packets of another reservation. It also
 * returns one if they would redirect the packets of a lease, unless they undo another client's change, or the tunnel confirms them.
 */
export function assessUnconfirmedAddress(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): UnconfirmedAddressRisk[] {
  // A replaced device still confirms its own addresses, so that no loss is predicted. The replacement must therefore be tested first.
  const doubt =
    findUndoneReplacement(bigip, changes, evidence) ??
    findUndoneMove(bigip, changes, evidence) ??
    findRedirection(bigip, changes, evidence);
  if (doubt === null) return [];

  const tunnelFact = describeTunnel(bigip, evidence.observed) ?? doubt.tunnelNote ?? [];
  const message = doubt.sentences.concat(tunnelFact).join(' ');
  const objects = changes.map(({ object }) => object);
  const place = getLeaseProviderName(evidence.site);
  return [{ id: 'address-unconfirmed', place, objects, message, fix: doubt.fix }];
}

function findUndoneReplacement(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): Doubt | null {
  const addresses = listReturningAddresses(bigip, changes, evidence);
  if (addresses.length === 0) return null;

  const { site, observed, matchedEntries } = evidence;
  const { current } = matchedEntries.findAddressHistory(bigip, site, observed);
  return {
    sentences: [
      `Writing ${addresses.join(' and ')} would undo a replacement by \`add\`, \`apply\` or \`restore\`.`,
    ],
    fix: advise`To keep the replacement, give watch the site file for ${current.join(' and ')}. To undo it, run ${citeApplyWithConfirmFlag(site)} with the site file that watch reads.`,
  };
}

/**
 * Finds the losses of other reservations if a missing lease is put back in etcd. Such a reservation may be the BIG-IP's new lease, after
 * a move to another subnet. The list of replaced addresses cannot show that move, because the list belongs to one key.
 */
function findUndoneMove(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  { site, observed }: LeaseEvidence,
): Doubt | null {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  if (leaseWrites?.place !== 'etcd') return null;
  if (leaseWrites.leases.some((lease) => findBigipForLease(lease, [bigip]))) return null;
  const losses = checkLostPackets({ changes, risks: [] }, observed, site);
  if (losses.length === 0) return null;

  return {
    sentences: losses.map(({ message }) => message),
    fix: advise`If ${bigip.name} has moved to the other lease, give watch the new site file. If the site file that watch reads is right, run ${citeApplyWithConfirmFlag(site)}.`,
  };
}

function findRedirection(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): Doubt | null {
  const { site, observed } = evidence;
  const losses = checkLostPackets({ changes, risks: [] }, observed, site);
  if (losses.length === 0 || isUndo(bigip, changes, evidence)) return null;

  const sentences = losses.map(({ message }) => message);
  const apply = citeApplyWithConfirmFlag(site);
  const device = getObservedDevice(observed, bigip.name);
  const idleTunnel = describeIdleTunnel(bigip.name, device);
  if (idleTunnel && losses.some(({ rule }) => rule === 'vtep-mac-unverified')) {
    return { sentences, fix: advise`${idleTunnel.fix} If the new MAC is right, run ${apply}.` };
  }

  // The tunnel agrees with the site file, but the lease's IP may work through NAT.
  const workingIpLoss = losses.find(({ blamesSiteFile }) => blamesSiteFile);
  if (workingIpLoss) {
    return {
      sentences,
      fix: advise`watch replaces the IP once no pool member is up through the tunnel. ${workingIpLoss.fix ?? ''}`,
    };
  }

  const tunnel = device?.tunnel;
  const publicIP = addressToString(bigip.ipv4.publicIP);
  const mayUseNat = tunnel && getTunnelAddress(tunnel) !== publicIP;
  const natNote = mayUseNat
    ? ` If ${publicIP} leads to the tunnel through NAT, add --only ${getLeaseProviderName(site)}.`
    : '';
  return {
    sentences,
    tunnelNote: `The tunnel confirms a new IPv4 address or MAC only if ${bigip.name} has the lease's current IP or MAC, and watch can read the tunnel's MAC.`,
    fix: advise`If the site file that watch reads is right, run ${apply}.${natNote} Otherwise, correct that file.`,
  };
}

/** Reports the changes that the gate withholds because of `assessUnconfirmedAddress`, or returns null. */
export function describeUnconfirmedAddress(withholdings: readonly Withholding[]): Blocker | null {
  for (const { risk, objects } of withholdings) {
    if (!isUnconfirmedAddressRisk(risk)) continue;
    const { id, place, message, fix } = risk;
    return { objection: message, fix, withheld: { risk: id, place, objects } };
  }
  return null;
}

function isUnconfirmedAddressRisk(risk: Risk): risk is UnconfirmedAddressRisk {
  return risk.id === 'address-unconfirmed';
}

/** Returns null if the tunnel was read, and agrees with the site file. */
function describeTunnel(bigip: TunnelBigIp, observed: ObservedState): string | null {
  const device = getObservedDevice(observed, bigip.name);
  if (device === null) return `The tunnel of ${bigip.name} has not been read.`;
  return findTunnelMismatch(bigip, device)?.objection ?? null;
}
