import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import {
  planRoutesRemoval,
  planVtepRemoval,
} from '../../../../../../src/core/plan/bigip/removal-plan.ts';
import {
  DESIRED,
  IN_SYNC_DEVICE,
  planFirstBigipRoutes,
  buildEditedSite as tunnelSite,
  UNCONFIGURED_DEVICE,
} from '../../../../core/plan/bigip/states.ts';
import { buildSite, buildSnapshot } from '../../../../snapshots.ts';
import { diagnoseSite, idsOf, LEASES, NOT_READ, type Parts, read } from '../observations.ts';

const site = buildSite({
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});
const leases = LEASES.slice(0, 2);
const keys = buildSnapshot({ leases });
const routes = [11, 12].map((n) => ({
  path: `/Common/flannel-10.244.${n}.0-24`,
  network: `10.244.${n}.0/24`,
  gateway: `10.1.10.${n}`,
  description: 'flannel-bigip site-a',
}));

function poolMembers(suffix: string, monitored: PoolMember['monitored']): PoolMember[] {
  return [11, 12].map((n) => ({ pool: '/k8s/web', address: `10.244.${n}.2${suffix}`, monitored }));
}

function failedChecks(device: Partial<DeviceState>, parts: Parts = {}) {
  const bigip = read({ ...UNCONFIGURED_DEVICE, routes, ...device });
  const { checks } = diagnoseSite({ site, keys, nodes: NOT_READ, host: NOT_READ, bigip, ...parts });
  return idsOf(checks, 'fail');
}

describe('pool members of another cluster with the same pod network in another route domain', () => {
  it('do not hide that no pod responds', () => {
    const silent = [11, 12].flatMap((n) => [`10.244.${n}.0`, `10.244.${n}.2`]);
    const members = poolMembers('%2', 'up');
    expect(failedChecks({ members }, { silent })).toEqual(['bigip-to-pods']);
  });

  it('do not fail a check when they are down', () => {
    expect(failedChecks({ members: poolMembers('', 'down') })).toEqual(['bigip-pools']);
    expect(failedChecks({ members: poolMembers('%2', 'down') })).toEqual([]);
  });

  it('are not checked for SNAT', () => {
    const trafficGroup = '/Common/traffic-group-1';
    const floating = { path: '/Common/ext', address: '10.9.0.5/24', vlan: '/Common/ext' };
    const device = {
      selfIps: [
        ...UNCONFIGURED_DEVICE.selfIps,
        { ...floating, allowService: 'none', trafficGroup },
      ],
      automap: [{ path: '/k8s/web', trafficGroup, rules: [], pool: '/k8s/web' }],
    };
    expect(failedChecks({ ...device, members: poolMembers('', 'up') })).toEqual(['bigip-self-ip']);
    expect(failedChecks({ ...device, members: poolMembers('%2', 'up') })).toEqual([]);
  });

  it.each([
    ['', 1],
    ['%2', 0],
  ])(
    'count as users of routes and tunnels only in their own route domain: "%s"',
    (suffix, count) => {
      const members = poolMembers(suffix, 'up');
      const routeRemoval = planRoutesRemoval(
        { ...UNCONFIGURED_DEVICE, routes, members },
        site,
        true,
      );
      expect(routeRemoval.findings).toHaveLength(count);
      const tunnelRemoval = planVtepRemoval(
        DESIRED,
        { ...IN_SYNC_DEVICE, members },
        tunnelSite(),
        false,
      );
      expect(tunnelRemoval.findings).toHaveLength(count);

      const outdatedRoutes = routes.map((route) => ({ ...route, gateway: '10.1.10.99' }));
      const device = { ...UNCONFIGURED_DEVICE, routes: outdatedRoutes, members };
      const { risks } = planFirstBigipRoutes(site, device, keys.leases);
      expect(risks.filter((risk) => risk.includes('to a different node'))).toHaveLength(count);
    },
  );
});
