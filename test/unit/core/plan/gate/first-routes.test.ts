import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { createDeniedReading, createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedBigip } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import type { Approval } from '../../../../../src/core/plan/gate/approval.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import {
  DEFAULT_ROUTE,
  memberOf,
  observeCluster,
  SITE,
  siteRoute,
  webSlice,
} from '../../traffic/cluster.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const POD = '10.244.11.5';
const LISTED_BGP = { routingProtocols: { 0: ['BGP'] } };
const BGP_INSTANCE = { hasBgpInstance: true } as const;
const UNREADABLE = { unreadPools: createDeniedReading('The request was denied.') };

/** Lists the risks for which the gate withholds changes. By default, the BIG-IP has a default route and an unmonitored pod. */
function listRisks(
  overrides: Partial<DeviceState>,
  level: Approval['level'] = 'yes',
  reads: Pick<ObservedBigip, 'unreadPools'> = {},
) {
  const members = reads.unreadPools ? [] : [memberOf(POD)];
  const device = { ...UNCONFIGURED_DEVICE, routes: [DEFAULT_ROUTE], members, ...overrides };
  const observed = observeCluster(
    {},
    {
      bigips: new Map([['bigip-1', read({ device, unsaved: null, ...reads })]]),
      serviceSlices: createReading([webSlice({ [POD]: 11 })]),
    },
  );
  const plan = planApply(SITE, observed, (name) => name === 'bigip-1');
  expect(plan.changes).not.toEqual([]);
  const { withheld } = decideWrites(plan, observed, { level });
  return withheld.map(({ risk }) => `${risk.id} ${risk.objects.join(' ')}`);
}

describe("the site's first routes, with unmonitored pods", () => {
  it.each<[string, Partial<DeviceState>]>([
    ['BGP in the route domain', LISTED_BGP],
    ['OSPF in the route domain', { routingProtocols: { 0: ['OSPFv2'] } }],
    ['a BGP instance', BGP_INSTANCE],
    ['a BGP instance, and no default route', { ...BGP_INSTANCE, routes: [] }],
    [
      "BGP, and another site's route",
      { ...LISTED_BGP, routes: [{ ...siteRoute(77), description: 'flannel-bigip other' }] },
    ],
  ])('need confirmation on a BIG-IP with %s, but are written by watch', (_, device) => {
    expect(listRisks(device)).toEqual(['first-routes-override-protocol 10.244.11.0/24']);
    expect(listRisks(device, 'unattended')).toEqual([]);
  });

  it.each<[string, Partial<DeviceState>]>([
    ['has no routing protocol', {}],
    ['has BGP in another route domain', { routingProtocols: { 7: ['BGP'] } }],
    ['does not show its route domains', { routingProtocols: null }],
    ['has a route of the site', { ...LISTED_BGP, routes: [DEFAULT_ROUTE, siteRoute(12)] }],
    ['has no members', { ...LISTED_BGP, members: [] }],
    ['marks the pod as down', { ...LISTED_BGP, members: [memberOf(POD, 'down')] }],
    [
      'has members only outside the pod subnets',
      { ...LISTED_BGP, members: [memberOf('10.9.0.5')] },
    ],
    [
      'has a manual route to the pod',
      { ...LISTED_BGP, routes: [{ ...siteRoute(11), path: '/Common/pods', description: null }] },
    ],
  ])('need no confirmation if the BIG-IP %s', (_, device) => {
    expect(listRisks(device)).toEqual([]);
  });
});

describe('with unreadable pools and a BGP instance', () => {
  it('the first routes need confirmation, but are written by watch', () => {
    const device = { ...BGP_INSTANCE, routes: [] };
    expect(listRisks(device, 'yes', UNREADABLE)).toEqual([
      'first-routes-override-protocol 10.244.11.0/24 10.244.12.0/24',
    ]);
    expect(listRisks(device, 'unattended', UNREADABLE)).toEqual([]);
  });

  it('the route of a later node needs none', () => {
    expect(listRisks({ ...BGP_INSTANCE, routes: [siteRoute(12)] }, 'yes', UNREADABLE)).toEqual([]);
  });
});

describe('under a blackhole route for the whole pod network', () => {
  const buildBlackhole = (network: string) => ({
    ...DEFAULT_ROUTE,
    path: '/Common/aggregate',
    network,
    gateway: null,
    blackhole: true as const,
  });
  const routes = [DEFAULT_ROUTE, buildBlackhole('10.244.0.0/16')];
  const podUp = { members: [memberOf(POD, 'up')] };

  describe.each<[string, Partial<DeviceState>]>([
    ['BGP in the route domain', LISTED_BGP],
    ['a BGP instance', BGP_INSTANCE],
  ])('with %s', (_, protocol) => {
    const SITUATIONS: [string, Partial<DeviceState>, Partial<typeof UNREADABLE>, string][] = [
      ['a pod is unmonitored', {}, {}, '10.244.11.0/24'],
      ['a pod is up', podUp, {}, '10.244.11.0/24'],
      ['the pools are unreadable', {}, UNREADABLE, '10.244.11.0/24 10.244.12.0/24'],
    ];

    it.each(SITUATIONS)(
      'the first routes need confirmation if %s, but are written by watch',
      (_, members, reads, subnets) => {
        const device = { ...protocol, ...members, routes };
        expect(listRisks(device, 'yes', reads)).toEqual([
          `first-routes-override-protocol ${subnets}`,
        ]);
        expect(listRisks(device, 'unattended', reads)).toEqual([]);
      },
    );

    it.each(SITUATIONS)('the route of a later node needs none if %s', (_, members, reads) => {
      const device = { ...protocol, ...members, routes: [...routes, siteRoute(12)] };
      expect(listRisks(device, 'yes', reads)).toEqual([]);
      expect(listRisks(device, 'unattended', reads)).toEqual([]);
    });

    it('the first routes need none if the pod is down', () => {
      expect(listRisks({ ...protocol, routes, members: [memberOf(POD, 'down')] })).toEqual([]);
    });
  });

  it('the first routes need no confirmation without a routing protocol', () => {
    expect(listRisks({ routes })).toEqual([]);
    expect(listRisks({ routes, ...podUp })).toEqual([]);
    expect(listRisks({ routes }, 'yes', UNREADABLE)).toEqual([]);
  });

  it('a blackhole route for one pod is no reason for confirmation, because it stays in effect', () => {
    const podRoutes = [DEFAULT_ROUTE, buildBlackhole(`${POD}/32`)];
    expect(listRisks({ ...LISTED_BGP, routes: podRoutes })).toEqual([]);
  });
});
