// Nodes send their replies to a BIG-IP according to its lease. These warnings concern changes to that lease whose effect on the
// BIG-IP cannot be checked. They are not risks, because scripts make such changes with `--yes`, but the prompt repeats them.

import {
  isNodeLease,
  isReadableLease,
  isReadableLeaseValue,
  type Lease,
} from '../flannel/lease.ts';
import { findBigipForLease } from '../leases/bigip-lease.ts';
import { getObservedLeases } from '../leases/leases.ts';
import type { Change } from '../model/change.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import { getRuleTraits } from '../model/rule-traits.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { formatBigipName } from './bigip-name.ts';

/** Lists the warnings that the confirmation prompt repeats. */
export function listPromptWarnings(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ rule }) => getRuleTraits(rule).isRepeatedInPrompt)
    .map(({ message }) => message);
}

/** Warns about each deleted lease of a BIG-IP that was not read, and whose tunnel may therefore still be in use. */
export function checkRemovedBigipLeases(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  return pairChangesWithLeases(changes, observed, site).flatMap(({ change, lease }) => {
    if (change.action !== 'delete' || !isReadableLease(lease)) return [];
    const bigip = findBigipForLease(lease, site?.bigips ?? []);
    if (bigip ? getObservedDevice(observed, bigip.name) !== null : isNodeLease(lease)) return [];

    const message = bigip
      ? `${bigip.name} will no longer reach any pod, because nodes need its lease to send their replies.`
      : `If the lease ${lease.name} belongs to a BIG-IP, that BIG-IP will no longer reach any pod.`;
    const fix = 'Continue only if no pool uses the tunnel any more.';
    return {
      ...liveWarning('bigip-lease-removed', change.object, message, fix),
      place: change.place,
    };
  });
}

/** Warns about each BIG-IP whose lease gets another MAC from the site file, while the tunnel's MAC is unknown. */
export function checkUnverifiedMacChanges(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site,
): Finding[] {
  // A change that needs a BIG-IP is not written if that BIG-IP could not be read.
  const isBlocked = ({ needs = [] }: Change) =>
    needs.some((name) => observed.bigips.get(name)?.state === 'failed');
  const bigipChanges = changes.filter((change) => change.about !== null && !isBlocked(change));

  return pairChangesWithLeases(bigipChanges, observed, site).flatMap(({ change, lease }) => {
    const bigip = vxlanBigips(site).find(({ name }) => name === change.about);
    if (!bigip || !findBigipForLease(lease, [bigip]) || change.action === 'create') return [];
    const macChange = findMacChange(lease, bigip);
    if (macChange === undefined || getObservedDevice(observed, bigip.name)?.mac) return [];

    const { name } = bigip;
    const message = `${formatBigipName(name, 'The')} may no longer reach any pod. Its lease changes from the MAC ${macChange.current} to ${macChange.desired}, which was not verified on the BIG-IP.`;
    const fix = `Before you continue, check that ${macChange.desired} is the MAC of the tunnel on ${formatBigipName(name)}.`;
    return {
      ...liveWarning('vtep-mac-unverified', change.object, message, fix),
      place: change.place,
    };
  });
}

function findMacChange({ value }: Lease, { ipv4, ipv6 }: TunnelBigIp) {
  if (!isReadableLeaseValue(value)) return undefined;
  return [
    { current: value.vtepMAC, desired: ipv4.vtepMAC },
    { current: value.vtepMACv6, desired: ipv6?.vtepMAC },
  ].find(({ current, desired }) => current && desired && current !== desired);
}

/** Pairs each change to an existing lease, which is an etcd key or a Node, with that lease. */
function pairChangesWithLeases(
  changes: readonly Change[],
  observed: ObservedState,
  site: Site | null,
) {
  const leaseChanges = changes.filter(({ kind }) => kind === 'lease' || kind === 'node');
  if (leaseChanges.length === 0) return [];
  const leases = getObservedLeases(observed, site) ?? [];
  const leaseByObject = new Map(leases.map((lease) => [lease.object, lease]));
  return leaseChanges.flatMap((change) => {
    const lease = leaseByObject.get(change.object);
    return lease ? { change, lease } : [];
  });
}
