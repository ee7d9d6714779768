// `watch` undoes a change of a BIG-IP's lease or Node, but follows a change of the site file only if the BIG-IP's tunnel confirms it.
// It never undoes a replacement by `add` or `apply`.

import { getLeaseVtepMac } from '../../../core/flannel/lease.ts';
import { findBigipForLease } from '../../../core/leases/bigip-lease.ts';
import { getLeaseProviderName } from '../../../core/leases/leases.ts';
import { readChangeHistory } from '../../../core/leases/replaced-addresses.ts';
import { advise } from '../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { Change } from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { Risk } from '../../../core/model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { listLeaseWrites } from '../../../core/plan/cut-off/lease-writes.ts';
import type { Withholding } from '../../../core/plan/gate/gate.ts';
import { checkLostPackets } from '../../../core/plan/lease-warnings.ts';
import type { Site, TunnelBigIp } from '../../../core/site/site.ts';
import { addressToString } from '../../../util/net/address.ts';
import { citeApplyWithConfirmFlag } from '../route-conditions.ts';
import { findAddressHistory, type MatchedEntries } from './matched-entries.ts';
import { type Blocker, findTunnelMismatch } from './tunnel-mismatch.ts';

/** What `watch` knows when it decides about the lease or Node of a BIG-IP. */
export interface LeaseEvidence {
  readonly site: Site;
  readonly observed: ObservedState;
  readonly matchedEntries: MatchedEntries;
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

/** Lists the addresses that the changes would bring back, although `add` or `apply` has replaced them since the lease matched its entry. */
export function listReturningAddresses(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  { site, observed, matchedEntries }: LeaseEvidence,
): string[] {
  if (matchedEntries.isNothingReplacedSinceMatch(bigip, site, observed)) return [];
  const { current, replaced } = findAddressHistory(bigip, site, observed);
  return changes
    .flatMap((change) => readChangeHistory(change).after.current)
    .filter((address) => replaced.includes(address) && !current.includes(address));
}

/**
 * Lists the losses of other reservations if a missing lease is put back in etcd. Such a reservation may be the BIG-IP's new lease, after
 * a move to another subnet. The list of replaced addresses cannot show that move, because the list belongs to one key.
 */
function listLossesOfOtherReservations(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  { site, observed }: LeaseEvidence,
): Finding[] {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  if (leaseWrites?.place !== 'etcd') return [];
  if (leaseWrites.leases.some((lease) => findBigipForLease(lease, [bigip]))) return [];
  return checkLostPackets({ changes, risks: [] }, observed, site);
}

/**
 * Returns a risk if the changes would undo a replacement, or put back a lease that takes the packets of another reservation. It also
 * returns one if they would redirect the packets of a lease, unless they undo another client's change, or the tunnel confirms them.
 */
export function assessUnconfirmedAddress(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): Risk[] {
  // A replaced device still confirms its own addresses, so that no loss is predicted. The replacement must therefore be tested first.
  const message =
    describeUndoneReplacement(bigip, changes, evidence) ??
    describeUndoneMove(bigip, changes, evidence) ??
    describeRedirection(bigip, changes, evidence);
  if (message === null) return [];

  const objects = changes.map(({ object }) => object);
  const place = getLeaseProviderName(evidence.site);
  return [{ id: 'address-unconfirmed', place, objects, message }];
}

function describeUndoneReplacement(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): string | null {
  const addresses = listReturningAddresses(bigip, changes, evidence);
  if (addresses.length === 0) return null;

  const undo = `Writing ${addresses.join(' and ')} would undo a replacement by \`add\` or \`apply\`.`;
  const tunnelFact = describeTunnel(bigip, evidence.observed);
  return tunnelFact === null ? undo : `${undo} ${tunnelFact}`;
}

function describeUndoneMove(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): string | null {
  const losses = listLossesOfOtherReservations(bigip, changes, evidence);
  if (losses.length === 0) return null;

  const tunnelFact = describeTunnel(bigip, evidence.observed) ?? [];
  return [losses.map(({ message }) => message), tunnelFact].flat().join(' ');
}

function describeRedirection(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): string | null {
  const { site, observed } = evidence;
  const losses = checkLostPackets({ changes, risks: [] }, observed, site);
  if (losses.length === 0 || isUndo(bigip, changes, evidence)) return null;

  const tunnelFact =
    describeTunnel(bigip, observed) ??
    `The tunnel confirms a new IPv4 address or MAC only if ${bigip.name} has the lease's current IP or MAC, and watch can read the tunnel's MAC.`;
  return [...losses.map(({ message }) => message), tunnelFact].join(' ');
}

/** Reports the changes that the gate withholds because of `assessUnconfirmedAddress`, or returns null. */
export function describeUnconfirmedAddress(
  bigip: TunnelBigIp,
  withholdings: readonly Withholding[],
  evidence: LeaseEvidence,
): Blocker | null {
  const withholding = withholdings.find(({ risk }) => risk.id === 'address-unconfirmed');
  if (withholding === undefined) return null;
  const { site, observed } = evidence;
  const { risk, objects, changes } = withholding;
  const blocker = {
    objection: risk.message,
    withheld: { risk: risk.id, place: risk.place, objects },
  };
  const apply = citeApplyWithConfirmFlag(site);

  if (listReturningAddresses(bigip, changes, evidence).length > 0) {
    const fix = advise`To keep the replacement, give watch the new site file. To undo it, run ${apply} with the site file that watch reads.`;
    return { ...blocker, fix };
  }

  if (listLossesOfOtherReservations(bigip, changes, evidence).length > 0) {
    const fix = advise`If ${bigip.name} has moved to the other lease, give watch the new site file. If the site file that watch reads is right, run ${apply}.`;
    return { ...blocker, fix };
  }

  const tunnel = getObservedDevice(observed, bigip.name)?.tunnel;
  const publicIP = addressToString(bigip.ipv4.publicIP);
  const mayUseNat = tunnel && stripRouteDomainAndMask(tunnel.localAddress) !== publicIP;
  const natNote = mayUseNat
    ? ` If ${publicIP} leads to the tunnel through NAT, add --only ${risk.place}.`
    : '';
  const fix = advise`If the site file that watch reads is right, run ${apply}.${natNote} Otherwise, correct that file.`;
  return { ...blocker, fix };
}

/** Returns null if the tunnel was read, and agrees with the site file. */
function describeTunnel(bigip: TunnelBigIp, observed: ObservedState): string | null {
  const device = getObservedDevice(observed, bigip.name);
  if (device === null) return `The tunnel of ${bigip.name} has not been read.`;
  return findTunnelMismatch(bigip, device)?.objection ?? null;
}
