// Decides whether Nodes with pod subnets belong to the cluster for which a site's BIG-IPs are already set up.

import { getLeaseVtepMac, type Lease } from '../../flannel/lease.ts';
import { filterPodLeases, isBigipLease } from '../../leases/bigip-lease.ts';
import { getObservedLeases, indexLeasesBySubnet } from '../../leases/leases.ts';
import { resolveSite } from '../../leases/resolve-site.ts';
import {
  isAddressInSubnet,
  stripRouteDomain,
  stripRouteDomainAndMask,
} from '../../model/bigip/addresses.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import { getObservedDevice, type ObservedState } from '../../model/state.ts';
import { scopeToSite } from '../../site/route-domain.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { leadsToNode } from '../../traffic/routing/next-hops.ts';
import { listOwnedRoutes, parseOwnerTag } from '../../traffic/site-objects.ts';
import { formatLeasePublicIP } from './match-nodes.ts';

/** Returns whether a Node matches a static route, an FDB record of the site's tunnel, or the tunnel itself as the BIG-IP's lease. */
export function doesAnyNodeMatchSite(declaredSite: Site, observed: ObservedState): boolean {
  const site = resolveSite(declaredSite, observed);
  const leases = getObservedLeases(observed, site) ?? [];
  const podLeases = filterPodLeases(leases, site);

  return site.bigips.some((bigip) => {
    const device = getObservedDevice(observed, bigip.name);
    const tunnelMac = bigip.mode === 'vxlan' ? (device?.mac ?? bigip.ipv4.vtepMAC) : null;
    const hasLease = leases.some(
      (lease) =>
        isBigipLease(lease, bigip) && tunnelMac !== null && getLeaseVtepMac(lease) === tunnelMac,
    );
    if (hasLease || device === null) return hasLease;
    return hasFdbRecordOfNode(device, podLeases) || hasRouteToNode(device, podLeases, bigip, site);
  });
}

function hasFdbRecordOfNode({ fdb }: DeviceState, leases: readonly Lease[]): boolean {
  const records = new Set(
    fdb.map(({ mac, endpoint }) => `${mac} ${stripRouteDomainAndMask(endpoint)}`),
  );
  return leases.some((lease) =>
    records.has(`${getLeaseVtepMac(lease)} ${formatLeasePublicIP(lease)}`),
  );
}

/** Another cluster may share the BIG-IP, so routes without an owner tag count only while the site has no routes of its own. */
function hasRouteToNode(
  device: DeviceState,
  leases: readonly Lease[],
  bigip: BigIp,
  site: Site,
): boolean {
  const routes = scopeToSite(device, site, bigip.name).routes.filter(({ network }) =>
    site.network.pods.some((cidr) => isAddressInSubnet(network, cidr)),
  );
  const ownedRoutes = listOwnedRoutes({ routes }, site);
  const untaggedRoutes = routes.filter(({ description }) => parseOwnerTag(description) === null);
  const leaseBySubnet = indexLeasesBySubnet(leases);

  return (ownedRoutes.length > 0 ? ownedRoutes : untaggedRoutes).some(({ network, gateway }) => {
    const lease = leaseBySubnet.get(stripRouteDomain(network));
    return lease !== undefined && leadsToNode({ network, target: gateway }, lease, { bigip, site });
  });
}
