/** Derives what a BIG-IP reports about itself. */

import type { DeviceState } from '../../../src/core/model/bigip/device-state.ts';
import { macOf } from '../../unit/commands/doctor/pure/observations.ts';
import { UNCONFIGURED_DEVICE } from '../../unit/core/plan/bigip/states.ts';
import { observePools } from './observe-pools.ts';
import {
  findDetourNode,
  findNodeOfAddress,
  formatNodeIP,
  isPodAddress,
  type Unit,
  usesTunnel,
  type World,
} from './world.ts';

export const TUNNEL = '/Common/fl-tunnel';
const PROFILE = '/Common/fl-vxlan';
const LOCAL_ONLY = '/Common/traffic-group-local-only';
const OWNER_TAG = 'flannel-bigip site-a';

/** No host has the address 10.1.10.99. */
const VANISHED_HOST = 99;

export function getUnitAddresses({ units }: World, unit: Unit) {
  const index = units.indexOf(unit);
  return {
    hostname: `${unit.name}.example.com`,
    managementIP: `10.1.1.${245 + index}`,
    publicIP: `10.1.10.${245 + index}`,
    /** The first three octets of the unit's flannel subnet. */
    subnetPrefix: `10.244.${241 + index}`,
    mac: `00:0c:29:2e:db:0${index + 1}`,
  };
}

export function observeDevice(world: World, unit: Unit): DeviceState {
  const { hostname, publicIP } = getUnitAddresses(world, unit);
  const getFailoverState = (device: Unit) => (device === world.units[0] ? 'active' : 'standby');
  const peers = world.units
    .filter((peer) => peer !== unit)
    .map((peer) => ({
      hostname: getUnitAddresses(world, peer).hostname,
      address: getUnitAddresses(world, peer).managementIP,
      failoverState: getFailoverState(peer),
    }));
  const {
    selfIps = [],
    routes = [],
    ...tunnelObjects
  } = usesTunnel(world.setup) ? observeTunnel(world, unit) : observeNodeRoutes(world, unit);

  return {
    ...UNCONFIGURED_DEVICE,
    ...tunnelObjects,
    ...observePools(world, unit),
    hostname,
    failoverState: getFailoverState(unit),
    peers,
    folders:
      peers.length > 0
        ? [{ path: '/LOCAL_ONLY', deviceGroup: 'none', trafficGroup: LOCAL_ONLY }]
        : [],
    selfIps: [buildSelfIp('underlay', `${publicIP}/24`, '/Common/internal'), ...selfIps],
    routes: [...routes, ...listOtherRoutes(world)],
  };
}

function buildSelfIp(name: string, address: string, vlan: string) {
  return { path: `/Common/${name}`, address, vlan, allowService: 'none', trafficGroup: LOCAL_ONLY };
}

function listOtherRoutes({ setup, bystanders, applications }: World): DeviceState['routes'] {
  const defaultRoutes = setup.hasDefaultRoute ? [{ network: 'default', gateway: '10.1.10.1' }] : [];
  const hasSharedPool = applications.some(({ sharedWith }) => sharedWith === 'other-cluster');
  const sharedRoutes = hasSharedPool ? [{ network: '10.43.0.0/16', gateway: '10.1.10.204' }] : [];
  return [...defaultRoutes, ...sharedRoutes, ...bystanders.flatMap(({ routes }) => routes)].map(
    (route, index) => ({
      ...route,
      path: `/Common/route-${index}`,
      description: null,
    }),
  );
}

/** Lists the nodes to which a unit has some path, each with the host at which that path ends. */
function listNextHops(world: World, unit: Unit): { node: number; host: number }[] {
  return [...world.nodes.map(({ id }) => id), ...unit.leftoverPaths].flatMap((node) => {
    const fault = unit.pathFaults.get(node);
    if (fault === 'missing') return [];
    if (fault === 'detour') return { node, host: findDetourNode(world, node)?.id ?? node };
    return { node, host: fault === 'wrong' ? VANISHED_HOST : node };
  });
}

function buildSiteRoute({ units }: World, node: number, gateway: string) {
  return {
    path: `/${units.length > 1 ? 'LOCAL_ONLY' : 'Common'}/flannel-site-a-10.244.${node}.0-24`,
    network: `10.244.${node}.0/24`,
    gateway,
    description: OWNER_TAG,
  };
}

function observeNodeRoutes(world: World, unit: Unit): Partial<DeviceState> {
  const { paths } = world.setup;
  // iControl REST does not list learned routes.
  if (paths === 'bgp') return { routingProtocols: { 0: ['BGP'] } };

  const routes = listNextHops(world, unit).map(({ node, host }) => {
    const route = buildSiteRoute(world, node, formatNodeIP(host));
    if (paths === 'site-routes') return route;
    const path =
      paths === 'cis-routes' ? `/k8s/k8s-node-${node}-${route.gateway}` : `/Common/pods-${node}`;
    return { ...route, path, description: null };
  });
  return { routes };
}

function observeTunnel(world: World, unit: Unit): Partial<DeviceState> {
  const { publicIP, subnetPrefix, mac } = getUnitAddresses(world, unit);
  const isCis = world.setup.paths === 'cis-tunnel';
  const description = isCis ? null : OWNER_TAG;
  const selfIP = `${subnetPrefix}.200`;
  const tunnel = {
    mac,
    profile: { path: PROFILE, port: 8472, flooding: 'none' },
    tunnel: { path: TUNNEL, key: 1, localAddress: publicIP, profile: PROFILE },
    selfIps: [buildSelfIp(selfIP, `${selfIP}/${isCis ? 16 : 24}`, TUNNEL)],
    fdb: listNextHops(world, unit).map(({ node, host }) => ({
      mac: macOf(node),
      endpoint: formatNodeIP(host),
      description,
    })),
  };
  const buildArpEntry = (prefix: string, ipAddress: string, node: number) => ({
    path: `/Common/${prefix}-${ipAddress}`,
    ipAddress,
    macAddress: macOf(node),
    description,
  });

  if (isCis) {
    const addresses = world.applications.flatMap(({ members }) =>
      members.map(({ address }) => address).filter(isPodAddress),
    );
    const arp = [...new Set(addresses)].flatMap((address) => {
      const node = findNodeOfAddress(world, address);
      return node ? buildArpEntry('k8s', address, node.id) : [];
    });
    return { ...tunnel, arp };
  }

  const gateways = world.nodes.map(({ id }, index) => ({ id, ip: `${subnetPrefix}.${index + 1}` }));
  return {
    ...tunnel,
    arp: gateways.map(({ id, ip }) => buildArpEntry('flannel-site-a', ip, id)),
    routes: gateways.map(({ id, ip }) => buildSiteRoute(world, id, ip)),
  };
}
