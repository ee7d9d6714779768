import { clearHostBits, formatSubnet } from '../../../util/net/address.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { Named, StaticRoute } from '../../model/bigip/objects.ts';
import type { Reachability } from '../../traffic/routing/reachability.ts';

/** Names the object that keeps packets from a pod subnet, as a noun phrase that completes the sentence "The BIG-IP is missing ...". */
export function describeMissingObject({ lease, subnet, missing }: Reachability): string {
  const route = `a route to ${formatSubnet(clearHostBits(subnet))}`;
  if (missing === null) return 'nothing';
  switch (missing.reason) {
    case 'no-route':
      return route;
    case 'wrong-next-hop':
    case 'via-other-node': {
      const { nextHop, owners } = missing;
      const ownerNote = owners.length === 0 ? '' : `, which belongs to ${truncatedList(owners)}`;
      return `${route} via its node (the current next hop is ${nextHop}${ownerNote})`;
    }
    case 'next-hop-off-link':
      return `a self IP in the network of ${missing.nextHop}`;
    case 'no-next-hop-entry':
      return `an ARP entry for ${missing.nextHop}, the next hop of ${missing.object}`;
    case 'next-hop-has-vtep-mac':
      return `a usable next hop (the ARP entry ${missing.object} maps ${missing.nextHop} to a VTEP MAC)`;
    case 'unknown-vtep-mac':
      return `the VTEP MAC of ${lease.name}`;
    case 'outdated-vtep-mac':
      return `an ARP entry with ${missing.nodeMac}, the current VTEP MAC of ${lease.name} (the entry has ${missing.entryMac})`;
    case 'no-pod-entry':
      return `an ARP entry that maps ${missing.pod} to ${missing.nodeMac}`;
    case 'lost-pod-entries':
      return describeLostPodEntries(missing.pods);
    case 'outdated-pod-entry':
      return `an ARP entry that maps ${missing.pod} to ${missing.nodeMac} (the entry has ${missing.entryMac})`;
    case 'no-record':
      return `an FDB record for ${missing.mac}`;
    case 'wrong-endpoint':
      return `an FDB record that maps ${missing.mac} to ${lease.name} (the current endpoint is ${missing.endpoint})`;
  }
}

export function describeLostPodEntries(podIPs: readonly string[]): string {
  const entries = podIPs.length === 1 ? 'entry of the ready pod' : 'entries of the ready pods';
  return `the ARP ${entries} ${truncatedList(podIPs)}`;
}

/** Names a route with its destination and next hop, such as `/Common/pods (10.0.0.0/16 via 10.1.10.1)`. */
export function formatRouteWithNextHop(route: Named<StaticRoute>): string {
  const nextHop = route.gateway ?? route.interface ?? route.pool;
  return `${route.path} (${route.network}${nextHop ? ` via ${nextHop}` : ''})`;
}
