// Nodes send their replies to a BIG-IP according to its lease. These warnings say whom a finished plan may cut off, whichever command
// made the plan. They are not risks, because a real move looks like a typo, and scripts make such changes with `--yes`.

import { groupBy } from '../../util/group-by.ts';
import { addressToString } from '../../util/net/address.ts';
import { getLeaseVtepMac, isNodeLease, type Lease, leasePublicIPs } from '../flannel/lease.ts';
import { hasBigipPublicIP, isBigipLease } from '../leases/bigip-lease.ts';
import { isAddressInSubnet, stripRouteDomainAndMask } from '../model/bigip/addresses.ts';
import { type Change, filterDeviceChanges, type Plan } from '../model/change.ts';
import type { Finding } from '../model/finding.ts';
import type { Risk } from '../model/risk.ts';
import { getRuleTraits } from '../model/rule-traits.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { routedBigips, type Site } from '../site/site.ts';
import { simulateChanges } from './bigip/simulate.ts';
import { isTunnelCreation } from './bigip/vxlan/tunnel-bigip.ts';
import { describeLosses } from './cut-off/describe-loss.ts';
import { listLeaseWrites } from './cut-off/lease-writes.ts';
import { findLosses, type Loss } from './cut-off/lost-packets.ts';
import { checkTunnelInterruptions } from './cut-off/tunnel-interruptions.ts';
import { checkGbpChange } from './etcd/restart.ts';
import type { WriteDecision } from './gate/gate.ts';

/** Lists the warnings that the confirmation prompt repeats. */
export function listPromptWarnings(findings: readonly Finding[]): string[] {
  return findings
    .filter(({ rule }) => getRuleTraits(rule).isRepeatedInPrompt)
    .map(({ message }) => message);
}

/** Returns the plan of a decision, with the warnings about its approved changes. */
export function addCutOffWarnings(
  decision: WriteDecision,
  observed: ObservedState,
  site: Site | null,
): Plan {
  const { plan } = decision;
  return { ...plan, findings: [...listCutOffWarnings(decision, observed, site), ...plan.findings] };
}

/** Warns about each lease without TTL that would lose its packets, an interrupted tunnel, and a change of `GBP`, unless the plan already does. */
export function listCutOffWarnings(
  { plan, changes }: WriteDecision,
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  if (!changes.some(mayNeedWarning)) return [];

  const warnings = [
    ...checkLostPackets({ ...plan, changes }, observed, site),
    ...checkTunnelInterruptions(changes, observed),
    ...checkGbpChange(changes, observed),
  ];
  // A saved plan has the warnings of the run that saved it.
  const isStored = ({ rule, object }: Finding) =>
    plan.findings.some((finding) => finding.rule === rule && finding.object === object);
  return warnings.filter((warning) => !isStored(warning));
}

function mayNeedWarning(change: Change): boolean {
  if (change.kind === 'device') return change.target === 'tunnel' || change.target === 'profile';
  return change.kind !== 'host';
}

/** Warns about each lease without TTL that would lose its packets through changes that the gate has approved, unless a risk names the loss. */
export function checkLostPackets(
  { changes, risks }: Pick<Plan, 'changes' | 'risks'>,
  observed: ObservedState,
  site: Site | null,
): Finding[] {
  const leaseWrites = listLeaseWrites(changes, observed, site);
  if (leaseWrites === null || leaseWrites.writes.length === 0) return [];

  const bigips = site?.bigips ?? [];
  const isJudged = (lease: Lease) =>
    !isNodeLease(lease) || bigips.some((bigip) => isBigipLease(lease, bigip));
  const losses = findLosses(leaseWrites, isJudged).filter(
    (loss) => !bigips.some(({ name }) => agreesWithBigip(loss, name, changes, observed)),
  );

  return [...groupBy(losses, ({ before }) => before.lease)].flatMap(([lease, leaseLosses]) => {
    const warning = describeLosses(lease, leaseLosses, bigips);
    // No risk says that a new MAC needs checking.
    const isNamed =
      warning.rule !== 'vtep-mac-unverified' && risks.some((risk) => namesLoss(risk, lease, site));
    return isNamed ? [] : [{ ...warning, place: leaseWrites.place }];
  });
}

/** Returns whether a BIG-IP that was read holds the lease, and will either have left its subnet or be the new destination. */
function agreesWithBigip(
  { before: { lease, subnet }, after }: Loss,
  name: string,
  changes: readonly Change[],
  observed: ObservedState,
): boolean {
  const device = getObservedDevice(observed, name);
  if (device === null) return false;

  const addresses = [
    device.tunnel?.localAddress ?? '',
    ...device.selfIps.map(({ address }) => address),
  ].map(stripRouteDomainAndMask);
  const hasLeaseIP = leasePublicIPs(lease).some((ip) => addresses.includes(addressToString(ip)));
  const hasLeaseMac = device.mac !== null && device.mac === getLeaseVtepMac(lease);
  // If the lease stays as it is, a device with only its MAC may be a clone of the holder.
  const isLeaseWritten = changes.some(({ object }) => object === lease.object);
  if (!hasLeaseIP && !(hasLeaseMac && isLeaseWritten)) return false;

  const deviceChanges = filterDeviceChanges(changes, name);
  const { selfIps, tunnel } = simulateChanges(device, deviceChanges);
  const staysInSubnet = selfIps.some(({ address }) => isAddressInSubnet(address, subnet));
  if (after === null || tunnel === null) return !staysInSubnet;

  // The engine compares the MAC of a new tunnel before it writes the lease.
  const hasNewMac = after.mac === device.mac || deviceChanges.some(isTunnelCreation);
  const isNewDestination =
    hasNewMac && after.publicIP === stripRouteDomainAndMask(tunnel.localAddress);
  const leavesSubnet =
    !staysInSubnet && device.selfIps.some(({ address }) => isAddressInSubnet(address, subnet));
  return isNewDestination || leavesSubnet;
}

function namesLoss({ id, objects, message }: Risk, lease: Lease, site: Site | null): boolean {
  // A saved plan stores only the messages of its risks.
  if (id === 'saved-with-plan') return message.includes(lease.name);
  if (id === 'routes-unknown') return hasBigipPublicIP(lease, site ? routedBigips(site) : []);
  // The risk of recreating a Node names only the gap until the new Node exists.
  return id !== 'bigip-node-recreated' && objects.includes(lease.object);
}
