import { describe, expect, it } from 'vitest';
import { Resolver } from '../../../../src/core/traffic/routing/resolver.ts';
import { buildManualRoute, IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../plan/bigip/states.ts';

const TUNNEL = IN_SYNC_DEVICE.tunnel?.path ?? '';
const VTEP_MAC = '0a:00:00:00:00:21';
const POD = '10.244.21.7';

const selfIp = (address: string, vlan: string) => ({
  path: `/Common/self-${address}`,
  address,
  vlan,
  allowService: 'default',
  trafficGroup: '/Common/traffic-group-local-only',
});
const arpEntry = (ipAddress: string, macAddress = VTEP_MAC) => ({
  path: `/Common/arp-${ipAddress}`,
  ipAddress,
  macAddress,
  description: null,
});

const UNDERLAY = selfIp('10.1.10.245/24', '/Common/internal');

function createResolver(objects: object) {
  return new Resolver({
    ...UNCONFIGURED_DEVICE,
    tunnel: IN_SYNC_DEVICE.tunnel,
    selfIps: [UNDERLAY, selfIp('10.244.100.10/16', TUNNEL)],
    fdb: [{ mac: VTEP_MAC, endpoint: '10.1.10.21', description: null }],
    ...objects,
  });
}

describe('a route via a node address', () => {
  const routes = [buildManualRoute('10.244.21.0/24', '10.1.10.21')];

  it.each([
    ['no ARP entry', []],
    ['an ARP entry with the MAC of its NIC', [arpEntry('10.1.10.21', '52:54:00:00:00:21')]],
    ['an ARP entry with its VTEP MAC', [arpEntry('10.1.10.21')]],
  ])('leads to the node outside the tunnel if the node has %s', (_, arp) => {
    expect(createResolver({ routes, arp }).resolveAddress(POD)).toMatchObject({
      entry: { object: routes[0] },
      link: { object: UNDERLAY },
      isLinkShadowed: false,
      isInTunnel: false,
      arpEntry: arp[0] ?? null,
      vtepMac: null,
      target: '10.1.10.21',
    });
  });

  it('has no link if only another gateway leads to the node', () => {
    const remote = buildManualRoute('10.244.21.0/24', '10.9.9.21');
    const resolver = createResolver({ routes: [remote, buildManualRoute('default', '10.1.10.1')] });
    expect(resolver.resolveRoute(remote)).toMatchObject({ link: null, target: '10.9.9.21' });
  });
});

describe('a route through the tunnel', () => {
  const viaTunnel = buildManualRoute('10.244.21.0/24', '10.244.100.21');
  const complete = { routes: [viaTunnel], arp: [arpEntry('10.244.100.21')] };
  const TO_NODE = { isInTunnel: true, vtepMac: VTEP_MAC, target: '10.1.10.21' };

  it("leads to the FDB endpoint of its next hop's MAC", () => {
    expect(createResolver(complete).resolveAddress(POD)).toMatchObject(TO_NODE);
    expect(createResolver(complete).identifyNode(viaTunnel)).toBe('10.1.10.21');
  });

  it.each([
    ['ARP entry', { arp: [] }],
    ['FDB record', { fdb: [] }],
  ])('leads nowhere without its %s', (_, missing) => {
    const resolver = createResolver({ ...complete, ...missing });
    const dropped = { isInTunnel: true, vtepMac: null, target: null };
    expect(resolver.resolveAddress(POD)).toMatchObject(dropped);
    expect(resolver.identifyNode(viaTunnel)).toBe('10.244.21.0/24');
  });

  it('may reach its next hop through an interface route', () => {
    const routes = [viaTunnel, buildManualRoute('10.244.100.0/24', null, { interface: TUNNEL })];
    const resolver = createResolver({ ...complete, routes, selfIps: [UNDERLAY] });
    expect(resolver.resolveAddress(POD)).toMatchObject(TO_NODE);
  });

  it('identifies its node, but is marked, if it covers its own next hop', () => {
    const routes = [buildManualRoute('10.244.21.0/24', '10.244.21.0')];
    const resolver = createResolver({ routes, arp: [arpEntry('10.244.21.0')] });
    expect(resolver.resolveAddress(POD)).toMatchObject({ ...TO_NODE, isLinkShadowed: true });
  });
});

describe('a pod that is directly connected to the tunnel', () => {
  it('is reached only with an ARP entry of its own', () => {
    const resolver = createResolver({ arp: [arpEntry(POD)] });
    expect(resolver.resolveAddress(POD)?.target).toBe('10.1.10.21');
    expect(resolver.resolveAddress('10.244.21.8')).toMatchObject({
      isInTunnel: true,
      target: null,
    });
  });
});

describe('a route without a gateway', () => {
  it.each([
    [{ blackhole: true }, null],
    [{ pool: '/Common/routers' }, '/Common/routers'],
    [{ interface: '/Common/external' }, '/Common/external'],
  ])('with %j leads to %s', (attributes, target) => {
    const withoutGateway = buildManualRoute('10.244.21.0/24', null, attributes);
    const resolver = createResolver({ routes: [withoutGateway] });
    expect(resolver.resolveRoute(withoutGateway).target).toBe(target);
  });
});

describe('route domains', () => {
  it('keeps the same addresses in two route domains apart', () => {
    const resolver = createResolver({
      selfIps: [selfIp('10.244.100.10/16', TUNNEL), selfIp('10.244.100.10%2/16', '/Common/other')],
      routes: [
        buildManualRoute('10.244.21.0/24', '10.244.100.21'),
        buildManualRoute('10.244.21.0%2/24', '10.244.100.21%2'),
      ],
      arp: [arpEntry('10.244.100.21')],
    });
    expect(resolver.resolveAddress(POD)?.target).toBe('10.1.10.21');
    expect(resolver.resolveAddress(`${POD}%0`)?.target).toBe('10.1.10.21');
    expect(resolver.resolveAddress(`${POD}%2`)).toMatchObject({
      isInTunnel: false,
      arpEntry: null,
      target: '10.244.100.21',
    });
    expect(resolver.resolveAddress(`${POD}%3`)).toBeNull();
  });
});
