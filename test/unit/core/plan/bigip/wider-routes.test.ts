import { describe, expect, it } from 'vitest';
import {
  listSubnetsAwaitingPoolRead,
  planBigips,
} from '../../../../../src/commands/watch/routes/route-decision.ts';
import { buildLeasesFromNodes } from '../../../../../src/core/leases/from-nodes.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember, StaticRoute } from '../../../../../src/core/model/bigip/objects.ts';
import { createFailedReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import {
  buildDevicePlanInput,
  buildPlanFromSteps,
} from '../../../../../src/core/plan/bigip/plan-device.ts';
import { buildDeleteSteps } from '../../../../../src/core/plan/bigip/step.ts';
import { parseKubeNode } from '../../../../../src/providers/kubernetes/nodes.ts';
import { leaseNode } from '../../../../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../../../../support/sites.ts';
import { NOT_READ, read } from '../../../commands/doctor/pure/observations.ts';
import { decideUnattended } from '../../../commands/watch/unattended.ts';
import { buildEditedSite, planFirstBigipRoutes, UNCONFIGURED_DEVICE } from './states.ts';

const SITE = buildEditedSite(
  () => `${siteFileHeader('site-b')}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }]
`,
);
const NODES = [leaseNode(151, 23), leaseNode(152, 24)].map((node) => parseKubeNode(node));
const LEASES = buildLeasesFromNodes(NODES, SITE);

const TUNNEL = { interface: '/Common/overlay' };
const GATEWAY = { gateway: '10.1.6.1' };
const DEFAULT = { ...GATEWAY, network: 'default' };

function buildDevice(
  route: Partial<StaticRoute>,
  members: Readonly<Record<string, PoolMember['monitored']>>,
): DeviceState {
  const overlaySelfIps = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
    ...selfIp,
    path: '/Common/overlay',
    address: '10.1.6.34/24',
    vlan: '/Common/overlay',
  }));
  return {
    ...UNCONFIGURED_DEVICE,
    selfIps: [...UNCONFIGURED_DEVICE.selfIps, ...overlaySelfIps],
    routes: [
      {
        path: '/Common/pods',
        network: '10.244.0.0/16',
        gateway: null,
        description: null,
        ...route,
      },
    ],
    members: Object.entries(members).map(([address, monitored]) => ({
      pool: '/Common/web',
      address,
      monitored,
    })),
  };
}

function observe(device: DeviceState): ObservedState {
  const bigips = new Map([['bigip-1', read({ device, unsaved: null })]]);
  return { ...NO_OPTIONAL_READINGS, etcd: NOT_READ, nodes: read(NODES), host: NOT_READ, bigips };
}

const planFor = (device: DeviceState) => planBigips(['bigip-1'], SITE, observe(device));

describe('a wider route', () => {
  it.each([
    ['an interface route', TUNNEL, 'up', 2, true, true],
    ['a gateway route', GATEWAY, 'up', 2, true, true],
    ['a pool route', { pool: '/Common/routers' }, 'up', 2, true, true],
    ['the default route', DEFAULT, 'up', 2, true, true],
    ['an interface route', TUNNEL, null, 0, true, true],
    ['a gateway route', GATEWAY, 'down', 0, true, false],
    ['the default route', DEFAULT, 'down', 0, false, false],
    ['the default route', DEFAULT, null, 0, false, false],
    ['the route 0.0.0.0/0', { ...GATEWAY, network: '0.0.0.0/0' }, null, 0, false, false],
    ['the default route of another domain', { network: 'default%2' }, 'up', 0, false, true],
    ['a blackhole', { blackhole: true }, null, 0, false, false],
  ] as const)(
    'is assessed for %s (%j) with monitor state %s',
    (_, route, state, reachableNow, isNamed, isDisruptive) => {
      const device = buildDevice(route, { '10.244.23.5': state });
      const plan = planFor(device);
      expect(plan.reach).toMatchObject([{ nodes: 2, now: reachableNow, afterwards: 2 }]);
      expect(plan.findings.some(({ rule }) => rule === 'wider-route')).toBe(isNamed);
      expect(plan.risks).toHaveLength(isDisruptive ? 1 : 0);
      expect(
        decideUnattended(plan, observe(device)).changes.map(({ after }) => after),
      ).toMatchObject([
        ...(isDisruptive ? [] : [{ network: '10.244.23.0/24' }]),
        { network: '10.244.24.0/24' },
      ]);
    },
  );

  it.each([
    [TUNNEL, 'changes from 10.1.6.34 to 10.1.10.245.'],
    [GATEWAY, 'changes from 10.1.6.34 to 10.1.10.245.'],
    [{ gateway: '10.1.10.1' }, 'stays 10.1.10.245.'],
  ])('is reported with the source address for %j', (route, text) => {
    expect(planFor(buildDevice(route, { '10.244.23.5': 'up' })).risks[0]?.message).toContain(text);
  });

  it.each([
    ['up', 2, 'warning', true],
    ['down', 0, 'error', false],
  ] as const)(
    'decides the severity for off-link nodes if members are %s',
    (state, reachableNow, severity, isNamed) => {
      const device = buildDevice(GATEWAY, { '10.244.23.5': state });
      const selfIps = device.selfIps.filter(({ vlan }) => vlan === TUNNEL.interface);
      const { reach, findings } = planFor({ ...device, selfIps });
      const offLink = findings.filter(({ rule }) => rule === 'gateway-unreachable');
      expect(reach).toMatchObject([{ now: reachableNow, afterwards: reachableNow }]);
      expect(offLink).toMatchObject([{ severity }]);
      expect(offLink[0]?.message.includes('/Common/pods')).toBe(isNamed);
    },
  );

  it('does not count for a node whose members are all down', () => {
    const plan = planFor(buildDevice(TUNNEL, { '10.244.23.5': 'up', '10.244.24.5': 'down' }));
    expect(plan.reach).toMatchObject([{ now: 1, widerRoutes: ['/Common/pods'] }]);
  });

  it('ignores members outside the pod subnets and in other route domains', () => {
    const plan = planFor(buildDevice(DEFAULT, { '192.0.2.5': 'up', '10.244.23.5%2': 'up' }));
    expect(plan).toMatchObject({ risks: [], reach: [{ now: 0 }] });
  });

  it('loses no traffic to a route with the same node as its gateway', () => {
    const plan = planFor(buildDevice({ gateway: '10.1.10.151' }, { '10.244.23.5': 'up' }));
    expect(plan.risks).toEqual([]);
  });

  it('makes watch read the pools only while routes are missing', () => {
    const device = buildDevice(DEFAULT, {});
    const listAwaitingPools = (state: DeviceState) => {
      const unread = {
        device: state,
        unsaved: null,
        unreadPools: createFailedReading('They were not needed.'),
      };
      const observed = { ...observe(state), bigips: new Map([['bigip-1', read(unread)]]) };
      const plan = planBigips(['bigip-1'], SITE, observed);
      return listSubnetsAwaitingPoolRead(decideUnattended(plan, observed));
    };
    expect(listAwaitingPools(device)).toEqual(['10.244.23.0/24', '10.244.24.0/24']);
    expect(listAwaitingPools(planFirstBigipRoutes(SITE, device, LEASES).after)).toEqual([]);
    expect(listAwaitingPools(UNCONFIGURED_DEVICE)).toEqual([]);
  });

  it("is not assumed to work because members are up through the site's own routes", () => {
    const { after } = planFirstBigipRoutes(
      SITE,
      buildDevice(DEFAULT, { '10.244.23.5': 'up' }),
      LEASES,
    );
    const deletions = buildDeleteSteps('route', after.routes.slice(1));
    const plans = SITE.bigips
      .flatMap((bigip) => buildDevicePlanInput(observe(after), bigip, SITE, LEASES) ?? [])
      .map((input) => buildPlanFromSteps(input, deletions, []));
    expect(plans).toMatchObject([{ reach: [{ now: 2, afterwards: 0 }] }]);
  });
});
