/** Without a route to its subnet, a BIG-IP reaches a pod only through the pod's own ARP entry, which CIS writes for pool members. */

import type { KnownCis } from '../../../../core/cis/known-deployments.ts';
import { describeRestartPrice, UNKNOWN_CIS } from '../../../../core/cis/restart.ts';
import { getLeaseVtepMac } from '../../../../core/flannel/lease.ts';
import { listsArpEntries, scopeToRouteDomain } from '../../../../core/model/bigip/device-state.ts';
import type { ObservedState } from '../../../../core/model/state.ts';
import { describeMissingObject } from '../../../../core/plan/bigip/path-wording.ts';
import { resolveDeviceNames } from '../../../../core/site/route-domain.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import { getResolver } from '../../../../core/traffic/routing/resolver.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Check } from '../check.ts';
import { warnOfAnyRejectedDeclaration } from '../fixes/rejected-declaration.ts';
import { arePoolsKnown } from '../impact.ts';
import { formatPathDestinations } from '../paths/pod-paths.ts';

interface ArpEntryFault {
  readonly path: SubnetPath;
  readonly message: string;
  /** False if CIS certainly does not have the pod as a pool member, and would not write its entry after a restart either. */
  readonly mayBeMember: boolean;
}

/** Returns whether packets to a pod depend on an ARP entry for that pod, while the tunnel has all else that they need. */
function needsOwnArpEntry(podIP: string, traffic: Traffic): boolean {
  return traffic.findPath(podIP)?.podsWithArpEntry !== undefined;
}

/** Returns null unless the pod's ARP entry is known to be missing or stale. */
export function findArpEntryFault(
  podIP: string,
  traffic: Traffic,
  observed: ObservedState,
): ArpEntryFault | null {
  const { bigip, device, cluster } = traffic;
  const path = traffic.findPath(podIP);
  const nodeMac = path && getLeaseVtepMac(path.lease);
  if (!path || !nodeMac || !needsOwnArpEntry(podIP, traffic) || !listsArpEntries(device))
    return null;

  const { routeDomain } = resolveDeviceNames(bigip);
  const missing = getResolver(device).findPodEntryFault(podIP, routeDomain, nodeMac);
  if (missing === null) return null;

  const fault = `${bigip.name} cannot reach ${podIP} on ${formatPathDestinations([path])}, because it is missing ${describeMissingObject({ ...path, missing })}.`;

  const { members } = scopeToRouteDomain(device, routeDomain);
  const isMember = members.some(({ address }) => toCanonicalIP(address) === podIP);
  const areAllPoolsRead = arePoolsKnown(bigip.name, observed) && !device.partitionAccess?.isLimited;
  if (!isMember && areAllPoolsRead) {
    const message = `${fault} ${podIP} is in no pool, and CIS writes ARP entries only for pool members.`;
    return { path, message, mayBeMember: false };
  }
  if (cluster.areEndpointsCurrent && !cluster.getEndpoints()?.hasPod(podIP)) {
    const message = `${fault} ${podIP} is not a pod of any Service, so CIS writes no ARP entry for it.`;
    return { path, message, mayBeMember: false };
  }

  const doubt = isMember
    ? ''
    : ' Not all pools were read. If the pod is no pool member, that is normal, and needs no fix.';
  return { path, message: `${fault}${doubt}`, mayBeMember: true };
}

/** Returns whether the BIG-IP's objects show that it cannot reach a pod. */
export function lacksPathToPod(podIP: string, traffic: Traffic, observed: ObservedState): boolean {
  return needsOwnArpEntry(podIP, traffic)
    ? findArpEntryFault(podIP, traffic, observed) !== null
    : traffic.findPath(podIP)?.reaches === 'none';
}

/** Names the pod's ARP entry as a possible cause of a lost ping, if the BIG-IP does not list its entries. */
export function suspectUnlistedArpEntry(
  podIP: string,
  traffic: Traffic,
  knownCis: KnownCis,
): Check | null {
  if (!needsOwnArpEntry(podIP, traffic) || listsArpEntries(traffic.device)) return null;

  const { name } = traffic.bigip;
  return {
    id: 'bigip-arp',
    status: 'warn',
    subjects: [name],
    message: `One possible cause is a missing or stale ARP entry for ${podIP}. The entries of ${name} could not be read, because BIG-IP 13.1 and earlier do not list them.`,
    advice: `Look for the entry with \`tmsh list net arp\`. If the pod is a pool member, and its entry is missing or has an old MAC, restart CIS. ${describeRestartPrice(UNKNOWN_CIS)}${warnOfAnyRejectedDeclaration(knownCis)}`,
  };
}
