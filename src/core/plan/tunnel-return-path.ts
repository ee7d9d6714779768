// Nodes learn a BIG-IP's tunnel endpoint from its lease. Without that lease they cannot reply through the tunnel, even if the
// BIG-IP's own configuration is complete.

import { addressToString } from '../../util/net/address.ts';
import { isReadableLease, leasePublicIPs } from '../flannel/lease.ts';
import type { ReservationDocument } from '../leases/bigip-lease.ts';
import { getLeaseProviderName, getObservedLeases } from '../leases/leases.ts';
import { getTunnelAddress } from '../model/bigip/objects.ts';
import type { Change, Plan, ReachabilityCount } from '../model/change.ts';
import { getObservedDevice, type ObservedState } from '../model/state.ts';
import { listBigipPublicIPs, type Site } from '../site/site.ts';

/** Corrects a finished plan's counts of reachable nodes: a node behind a tunnel counts only while the BIG-IP has a lease. */
export function discountNodesWithoutReturnPath(
  plan: Plan,
  site: Site | null,
  observed: ObservedState,
): Plan {
  if (plan.reach === undefined || site === null) return plan;

  const reach = plan.reach.map((count): ReachabilityCount => {
    const { viaTunnel } = count;
    if (viaTunnel === undefined) return count;

    const hasLease = checkTunnelLease(count.bigip, plan, site, observed);
    const lostNow = hasLease.now ? 0 : viaTunnel.now;
    const lostAfterwards = hasLease.afterwards ? 0 : viaTunnel.afterwards;
    if (lostNow + lostAfterwards === 0) return count;

    // Monitors still report members as up for a while after the lease is gone.
    const { verified: _, ...unverifiedCount } = count;
    return {
      ...(lostNow > 0 ? unverifiedCount : count),
      now: count.now - lostNow,
      afterwards: count.afterwards - lostAfterwards,
      lacksLease: true,
    };
  });
  return { ...plan, reach };
}

/** Returns whether a lease has the address and MAC of a BIG-IP's tunnel, before and after a plan. An unknown MAC matches any lease. */
function checkTunnelLease(bigipName: string, plan: Plan, site: Site, observed: ObservedState) {
  const { tunnel, mac: tunnelMac } = getObservedDevice(observed, bigipName) ?? {};
  const declaredAddresses = site.bigips
    .filter(({ name }) => name === bigipName)
    .flatMap((bigip) => listBigipPublicIPs(bigip).map(addressToString));
  const tunnelAddresses = tunnel?.localAddress ? [getTunnelAddress(tunnel)] : declaredAddresses;
  const matchingLeases = (getObservedLeases(observed, site) ?? [])
    .filter(isReadableLease)
    .filter(({ value }) => !tunnelMac || value.vtepMAC === tunnelMac)
    .filter((lease) =>
      leasePublicIPs(lease).some((ip) => tunnelAddresses.includes(addressToString(ip))),
    );

  const leaseChanges = plan.changes.filter(({ place }) => place === getLeaseProviderName(site));
  const deletedObjects = new Set(
    leaseChanges.filter(({ action }) => action === 'delete').map(({ object }) => object),
  );
  const keepsLease = matchingLeases.some(({ object }) => !deletedObjects.has(object));
  // A change that comes from a backup does not name its BIG-IP in `about`.
  const concernsBigip = ({ about, object, after }: Change) => {
    const publicIP = (after as Partial<ReservationDocument> | null)?.PublicIP ?? '';
    return about === bigipName || object === bigipName || tunnelAddresses.includes(publicIP);
  };
  const writesLease = leaseChanges.some(
    (change) => change.action !== 'delete' && concernsBigip(change),
  );
  return { now: matchingLeases.length > 0, afterwards: keepsLease || writesLease };
}
