// If neither the site file nor the tunnel gives a BIG-IP's MAC, a plan keeps the MAC in the lease. A lease with another public IP may be
// that of another device, so its MAC must not be paired with the site file's IP.

import { addressToString } from '../../util/net/address.ts';
import { PUBLIC_IP } from '../flannel/annotations.ts';
import { isReadableLease, leasePublicIPs } from '../flannel/lease.ts';
import type { StoredLease } from '../flannel/snapshot.ts';
import { findBigipForLease } from '../leases/bigip-lease.ts';
import type { Plan } from '../model/change.ts';
import type { ObservedState } from '../model/state.ts';
import { getObservedDevice } from '../model/state.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { hasIdleTunnel } from '../traffic/routing/idle-tunnel.ts';
import { reportUnknownTunnelMac } from './nodes/bigip-node-findings.ts';
import type { ProviderFilter } from './options.ts';

/** Returns whether a run covers a BIG-IP, but gets no MAC from it, because it has no credentials or the tunnel is idle. */
function isMacUnavailable(name: string, observed: ObservedState, only: ProviderFilter): boolean {
  const device = getObservedDevice(observed, name);
  const isSkipped = observed.bigips.get(name)?.state === 'skipped';
  return only(name) && (isSkipped || (device !== null && hasIdleTunnel(device)));
}

/** Lists the BIG-IPs whose MAC is unavailable, and whose lease in etcd has another public IP. */
export function listBigipsWithNewIpAndUnreadMac(
  site: Site,
  leases: readonly StoredLease[],
  observed: ObservedState,
  only: ProviderFilter,
): string[] {
  const hasNewIp = (bigip: TunnelBigIp) => {
    const lease = leases.find((candidate) => findBigipForLease(candidate, [bigip]));
    if (lease === undefined || !isReadableLease(lease)) return false;
    const publicIPs = leasePublicIPs(lease).map(addressToString);
    return !publicIPs.includes(addressToString(bigip.ipv4.publicIP));
  };
  return vxlanBigips(site)
    .filter(({ name }) => isMacUnavailable(name, observed, only))
    .filter(hasNewIp)
    .map(({ name }) => name);
}

/** Replaces the changes to a BIG-IP's Node with an error, if the MAC is unavailable and the Node has another public IP. */
export function rejectNewIpsWithoutMac(
  plan: Plan,
  site: Site,
  observed: ObservedState,
  only: ProviderFilter,
): Plan {
  const nodeChanges = plan.changes.filter((change) => change.kind === 'node');
  const getsNewIpWithOldMac = ({ name, ipv4 }: TunnelBigIp) => {
    const changes = nodeChanges.filter(({ about }) => about === name);
    if (ipv4.vtepMAC !== null || changes.some(({ awaits }) => awaits !== undefined)) return false;
    const oldIPs = changes.flatMap(({ before }) => before?.[PUBLIC_IP] ?? []);
    return oldIPs.some((ip) => ip !== addressToString(ipv4.publicIP));
  };
  const rejectedBigips = vxlanBigips(site)
    .filter(({ name }) => isMacUnavailable(name, observed, only))
    .filter(getsNewIpWithOldMac);

  const errors = rejectedBigips.map((bigip) => ({
    ...reportUnknownTunnelMac(bigip, observed),
    about: bigip.name,
    place: 'nodes',
  }));
  return {
    ...plan,
    changes: plan.changes.filter(({ about }) => !rejectedBigips.some(({ name }) => name === about)),
    findings: [...plan.findings, ...errors],
  };
}
