// `watch` undoes a change of a BIG-IP's lease or Node, but follows a change of the site file only if the BIG-IP's tunnel confirms it.

import { getLeaseVtepMac } from '../../../core/flannel/lease.ts';
import { getLeaseProviderName } from '../../../core/leases/leases.ts';
import { advise } from '../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { Change } from '../../../core/model/change.ts';
import type { Risk } from '../../../core/model/risk.ts';
import { getObservedDevice, type ObservedState } from '../../../core/model/state.ts';
import { listLeaseWrites } from '../../../core/plan/cut-off/lease-writes.ts';
import type { Withholding } from '../../../core/plan/gate/gate.ts';
import { checkLostPackets } from '../../../core/plan/lease-warnings.ts';
import type { Site, TunnelBigIp } from '../../../core/site/site.ts';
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

/** Returns a risk if the changes would redirect the packets of a lease, unless they are an undo or the tunnel confirms them. */
export function assessUnconfirmedAddress(
  bigip: TunnelBigIp,
  changes: readonly Change[],
  evidence: LeaseEvidence,
): Risk[] {
  const { site, observed } = evidence;
  const losses = checkLostPackets({ changes, risks: [] }, observed, site);
  if (losses.length === 0 || isUndo(bigip, changes, evidence)) return [];

  const device = getObservedDevice(observed, bigip.name);
  const sentences = [...losses.map(({ message }) => message), describeTunnel(bigip, device)];
  const objects = changes.map(({ object }) => object);
  const place = getLeaseProviderName(site);
  return [{ id: 'address-unconfirmed', place, objects, message: sentences.join(' ') }];
}

/** Reports the changes that the gate withholds because of `assessUnconfirmedAddress`, or returns null. */
export function describeUnconfirmedAddress(
  bigip: TunnelBigIp,
  withholdings: readonly Withholding[],
  { site, observed }: LeaseEvidence,
): Blocker | null {
  const withholding = withholdings.find(({ risk }) => risk.id === 'address-unconfirmed');
  if (withholding === undefined) return null;
  const { risk, objects } = withholding;

  const tunnel = getObservedDevice(observed, bigip.name)?.tunnel;
  const publicIP = addressToString(bigip.ipv4.publicIP);
  const mayUseNat = tunnel && stripRouteDomainAndMask(tunnel.localAddress) !== publicIP;
  const natNote = mayUseNat
    ? ` If ${publicIP} leads to the tunnel through NAT, add --only ${risk.place}.`
    : '';
  return {
    objection: risk.message,
    fix: advise`If the site file that watch reads is right, run ${citeApplyWithConfirmFlag(site)}.${natNote} Otherwise, correct that file.`,
    withheld: { risk: risk.id, place: risk.place, objects },
  };
}

function describeTunnel(bigip: TunnelBigIp, device: DeviceState | null): string {
  if (device === null) return `The tunnel of ${bigip.name} has not been read.`;
  return (
    findTunnelMismatch(bigip, device)?.objection ??
    `The tunnel confirms a new IPv4 address or MAC only if ${bigip.name} has the lease's current IP or MAC, and watch can read the tunnel's MAC.`
  );
}
