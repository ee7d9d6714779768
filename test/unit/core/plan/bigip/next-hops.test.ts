import { describe, expect, it } from 'vitest';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { classifyNewRoutes } from '../../../../../src/core/plan/bigip/route-moves.ts';
import { ClusterView } from '../../../../../src/core/traffic/cluster-view.ts';
import { Traffic } from '../../../../../src/core/traffic/traffic.ts';
import { buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { buildManualRoute, IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from './states.ts';

describe('a route to the right node', () => {
  const site = buildSite({
    bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
  });
  const { leases } = buildSnapshot({ leases: [node(21)] });

  it.each([
    ['all', 'no other route', []],
    ['none', 'a blackhole', [buildManualRoute('10.1.10.21/32', null, { blackhole: true })]],
    ['none', 'a route to a router', [buildManualRoute('10.1.10.21/32', '10.1.10.1')]],
  ])('reaches %s of its pods if %s covers the next hop', (reaches, _, otherRoutes) => {
    const routes = [buildManualRoute('10.244.21.0/24', '10.1.10.21'), ...otherRoutes];
    const device = { ...UNCONFIGURED_DEVICE, routes };
    const cluster = new ClusterView(site, leases, {
      ...NO_OPTIONAL_READINGS,
      nodes: { state: 'skipped', why: '' },
    });
    const traces = site.bigips.flatMap((bigip) => new Traffic(bigip, device, cluster).paths);
    expect(traces).toMatchObject([{ reaches }]);
  });
});

describe('a new route under a wider route', () => {
  const move = { network: '10.244.21.0/24', from: null, to: '10.1.10.21', isNew: true };
  const tunnel = IN_SYNC_DEVICE.tunnel?.path;

  it.each([
    [false, 'a blackhole', buildManualRoute('10.244.16.0/20', null, { blackhole: true })],
    [false, "the site's tunnel", buildManualRoute('10.244.16.0/20', null, { interface: tunnel })],
    [false, 'the same node', buildManualRoute('10.244.16.0/20', '10.1.10.21')],
    [true, 'a router', buildManualRoute('10.244.16.0/20', '10.1.10.1')],
    [
      true,
      'a gateway in the tunnel without a known ARP entry',
      buildManualRoute('10.244.16.0/20', '10.250.0.1'),
    ],
  ])('may divert traffic (%s) if the wider route leads to %s', (isCovered, _, widerRoute) => {
    const routes = [widerRoute, buildManualRoute('10.250.0.0/24', null, { interface: tunnel })];
    const { covered } = classifyNewRoutes([move], { ...IN_SYNC_DEVICE, routes }, 0);
    expect(covered).toEqual(isCovered ? [move.network] : []);
  });
});
