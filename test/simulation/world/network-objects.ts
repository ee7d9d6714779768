/** The network objects that a BIG-IP has before a history begins, apart from the routes in the site's route domain. */
import type { ObjectHandler } from '../../support/bigip/objects.ts';
import type { SiteOptions } from '../histories/history.ts';
import {
  addRouteDomain,
  formatPodSubnet,
  OTHER_ROUTE_DOMAIN,
  toIpv6NodeAddress,
} from './addresses.ts';

const NODE_VLAN = '/Common/internal';

/** The last octets of the addresses that the cluster's first nodes have, and that the nodes of a wrong cluster have. */
const HOSTS_WITH_ARP_ENTRY = [11, 12, 13, 14, 15, 16, 17, 18, 150, 151, 152, 153, 154];

export function createNetworkObjects(
  objects: ObjectHandler,
  options: SiteOptions,
  selfIp: string,
): void {
  const { routeDomain = 0, widerRoute } = options;
  objects.put('net/route-domain', {
    name: String(routeDomain),
    id: routeDomain,
    vlans: routeDomain === 0 ? [] : [NODE_VLAN],
    routingProtocol: widerRoute === 'bgp' ? ['BGP'] : [],
  });
  if (options.isDualStack) {
    const address = addRouteDomain(`${toIpv6NodeAddress(selfIp)}/64`, routeDomain);
    objects.put('net/self', { name: 'underlay6', address, vlan: NODE_VLAN });
  }
  if (options.hasNodeArpEntries) createNodeArpEntries(objects, routeDomain);
  if (options.hasOtherRouteDomain) createOtherRouteDomain(objects, options.nodeCount, selfIp);
}

/** The MACs are those of the network interfaces. They stay with their addresses, so these entries never drop a packet. */
function createNodeArpEntries(objects: ObjectHandler, routeDomain: number): void {
  for (const host of HOSTS_WITH_ARP_ENTRY) {
    objects.put('net/arp', {
      name: `host-${host}`,
      ipAddress: addRouteDomain(`10.1.10.${host}`, routeDomain),
      macAddress: `00:50:56:00:00:${host.toString(16).padStart(2, '0')}`,
    });
  }
}

/** The other cluster has a route for each of its first nodes, and reaches its other pods through a router. */
function createOtherRouteDomain(objects: ObjectHandler, nodeCount: number, selfIp: string): void {
  const vlan = '/Common/other';
  const inDomain = (address: string) => addRouteDomain(address, OTHER_ROUTE_DOMAIN);
  const createRoute = (name: string, network: string, gateway: string) =>
    objects.put('net/route', { name, network: inDomain(network), gw: inDomain(gateway) });

  objects.put('net/vlan', { name: 'other' });
  objects.put('net/route-domain', { name: 'other', id: OTHER_ROUTE_DOMAIN, vlans: [vlan] });
  const address = inDomain(`${selfIp.replace('10.1.', '10.3.')}/24`);
  objects.put('net/self', { name: 'other', address, vlan });
  createRoute('other-pods', '10.244.0.0/16', '10.3.10.1');
  for (let index = 0; index < nodeCount; index++)
    createRoute(`other-node-${index}`, formatPodSubnet(index), `10.3.10.${11 + index}`);
}
