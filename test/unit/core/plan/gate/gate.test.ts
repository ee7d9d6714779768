import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import { EMPTY_PLAN, isDeviceChange, type Plan } from '../../../../../src/core/model/change.ts';
import { liveError } from '../../../../../src/core/model/finding.ts';
import { createFailedReading } from '../../../../../src/core/model/reading.ts';
import type { Risk } from '../../../../../src/core/model/risk.ts';
import { blockActiveUnitsIfStandbyIsBlocked } from '../../../../../src/core/plan/bigip/ha-pair.ts';
import type { Approval, SubnetFact } from '../../../../../src/core/plan/gate/approval.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { node } from '../../../snapshots.ts';
import { ANNOTATION, buildDevice, LEASES, planSituation, type Situation } from './situation.ts';

const UNATTENDED: Approval = { level: 'unattended' };
const MOVED = 'update 10.244.21.0-24';
const ADDED = 'create 10.244.24.0-24';
function decide(devices: readonly DeviceState[], approval: Approval, situation: Situation = {}) {
  const { plan, observed } = planSituation(devices, situation);
  const { changes, withheld } = decideWrites(plan, observed, approval);
  return {
    writes: changes
      .filter((change) => isDeviceChange(change, 'route'))
      .map(({ action, object }) => `${action} ${object.split('site-a-')[1]}`)
      .sort(),
    places: [...new Set(changes.map(({ place }) => place))],
    withheld: withheld.map(({ risk, objects }) => `${risk.id} ${objects.join()}`),
  };
}

const createError = (place: string) => ({ ...liveError('object-differs', undefined, ''), place });

const knowing = (kind: SubnetFact['kind'], subnet = '10.244.21.0/24'): Approval => ({
  level: 'unattended',
  facts: [{ kind, place: 'bigip-1', subnet }],
});

describe('a plan that redirects a pool member that is up', () => {
  it.each([
    ['--confirm', { level: 'confirm' }, [ADDED, MOVED]],
    ['--yes', { level: 'yes' }, []],
    ['watch', UNATTENDED, [ADDED]],
    ['watch, which saw the Node change its address', knowing('node-readdressed'), [ADDED, MOVED]],
    ['watch, which saw the subnet move', knowing('moved-between-ready-nodes'), [ADDED, MOVED]],
    ['watch, with a fact about another risk', knowing('new-or-routed-earlier'), [ADDED]],
    [
      'watch, with a fact about another subnet',
      knowing('node-readdressed', '10.244.22.0/24'),
      [ADDED],
    ],
  ] as const)('is decided for %s', (_, approval, writes) => {
    expect(decide([buildDevice('up')], approval).writes).toEqual(writes);
  });

  it('reports the risk with the subnet that it withholds', () => {
    expect(decide([buildDevice('up')], UNATTENDED).withheld).toEqual([
      'members-redirected 10.244.21.0/24',
    ]);
  });

  it('is also a risk if both nodes have static ARP entries', () => {
    const arp = [21, 121].map((host) => ({
      path: `/Common/node-${host}`,
      ipAddress: `10.1.10.${host}`,
      macAddress: `52:54:00:00:00:${host.toString(16)}`,
      description: null,
    }));
    expect(decide([buildDevice('up', { arp })], { level: 'yes' })).toMatchObject({ writes: [] });
    expect(decide([buildDevice('up', { arp })], UNATTENDED)).toMatchObject({
      writes: [ADDED],
      withheld: ['members-redirected 10.244.21.0/24'],
    });
  });
});

describe('watch, if the pool members are down', () => {
  const devices = [buildDevice('down')];

  it('redirects the route', () => {
    expect(decide(devices, UNATTENDED)).toMatchObject({ writes: [ADDED, MOVED], withheld: [] });
  });

  it('withholds a kind of risk that no exception names', () => {
    const risk = { id: 'a-new-kind', place: 'bigip-1', objects: ['10.244.21.0/24'], message: '' };
    const extraRisks = [risk as unknown as Risk];
    expect(decide(devices, knowing('node-readdressed'), { extraRisks }).writes).toEqual([ADDED]);
  });

  it('only adds routes if the pools could not be read', () => {
    expect(
      decide(devices, UNATTENDED, { unreadPools: createFailedReading('It failed.') }),
    ).toMatchObject({
      writes: [ADDED],
      withheld: ['pools-unknown 10.244.21.0/24'],
    });
  });
});

describe('a plan that redirects most routes', () => {
  const leases = LEASES.with(1, node(22, { PublicIP: '10.1.10.122' }));
  const ALL_WRITES = [ADDED, MOVED, 'update 10.244.22.0-24'];
  const withMember = (member: Partial<PoolMember>) =>
    buildDevice('down', {
      members: [{ pool: '/Common/web', address: '10.244.21.7', monitored: null, ...member }],
    });

  it.each([
    ['up', { monitored: 'up' }],
    ['unmonitored', {}],
    ['waiting for its first monitor result', { isChecking: true }],
  ] as const)('is withheld as a whole while a member behind one of them is %s', (_, member) => {
    const { writes, withheld } = decide([withMember(member)], UNATTENDED, { leases });
    expect(writes).toEqual([]);
    expect(withheld).toContainEqual(expect.stringMatching(/^most-routes-redirected /));
  });

  it('is withheld while the pools are unreadable', () => {
    const situation = { leases, unreadPools: createFailedReading('It failed.') };
    expect(decide([buildDevice('down')], UNATTENDED, situation).writes).toEqual([]);
  });

  it.each([
    ['down', { monitored: 'down' }],
    ['forced offline', { isForcedOffline: true }],
    ['up behind a route that the leases confirm', { monitored: 'up', address: '10.244.23.7' }],
    ['up in another route domain', { monitored: 'up', address: '10.244.21.7%2' }],
  ] as const)('is written by watch and by --yes if the only member is %s', (_, member) => {
    for (const approval of [UNATTENDED, { level: 'yes' } as const])
      expect(decide([withMember(member)], approval, { leases }).writes).toEqual(ALL_WRITES);
  });
});

it('creates a route inside a stale route whose deletion is withheld', () => {
  const staleRoutes = ['10.244.24.0/23', '10.244.30.0/24', '10.244.31.0/24', '10.244.32.0/24'].map(
    (network) => ({
      path: `/Common/flannel-site-a-${network.replace('/', '-')}`,
      network,
      gateway: '10.1.10.99',
      description: 'flannel-bigip site-a',
    }),
  );
  const device = buildDevice('down', { routes: [...buildDevice('down').routes, ...staleRoutes] });

  const leases = LEASES.with(3, node(25));

  expect(decide([device], { level: 'yes' }, { leases }).withheld).toEqual([
    expect.stringMatching(/^most-routes-deleted 10.244.24.0\/23,/),
  ]);
  expect(decide([device], UNATTENDED, { leases }).writes).toEqual(['create 10.244.25.0-24', MOVED]);
});

describe('an HA pair', () => {
  const buildPair = (monitoredByStandby: 'up' | 'down') => [
    buildDevice('down', {
      hostname: 'a',
      failoverState: 'active',
      peers: [{ hostname: 'b', failoverState: 'standby' }],
    }),
    buildDevice(monitoredByStandby, {
      hostname: 'b',
      failoverState: 'standby',
      peers: [{ hostname: 'a', failoverState: 'active' }],
    }),
  ];

  it.each(['unattended', 'yes', 'confirm'] as const)('is written standby first (%s)', (level) => {
    expect(decide(buildPair('down'), { level }).places).toEqual(['bigip-2', 'bigip-1']);
  });

  it('has its active unit written despite a blocked standby unit, except in a rollback', () => {
    const { plan, observed } = planSituation(buildPair('down'));
    const blockedPlan = { ...plan, findings: [createError('bigip-2')] };
    const listPlaces = (candidate: Plan) =>
      decideWrites(candidate, observed, { level: 'confirm' }).changes.map(({ place }) => place);

    expect(new Set(listPlaces(blockedPlan))).toEqual(new Set(['bigip-1']));
    expect(listPlaces(blockActiveUnitsIfStandbyIsBlocked(blockedPlan, observed))).toEqual([]);
  });

  it("keeps a route on both units if one unit's monitor proves that it works", () => {
    expect(decide(buildPair('up'), UNATTENDED).writes).toEqual([ADDED, ADDED]);
  });

  it.each([
    ['down', ['create 10.244.21.0-25', 'create 10.244.21.128-25'], []],
    ['up', [], ['members-redirected 10.244.21.0/25,10.244.21.128/25']],
  ] as const)(
    "follows the active unit's own monitor (%s) if the standby unit reaches the pods through a router",
    (monitored, repairs, withheldOnActiveUnit) => {
      const [active, standby] = buildPair('up') as [DeviceState, DeviceState];
      const widerRoute = {
        path: '/Common/pods',
        network: '10.244.0.0/16',
        gateway: '10.1.10.1',
        description: null,
      };
      const devices = [
        { ...active, members: buildDevice(monitored).members },
        { ...standby, routes: standby.routes.with(0, widerRoute) },
      ];

      expect(decide(devices, UNATTENDED)).toMatchObject({
        writes: [...repairs, ADDED, ADDED],
        withheld: [...withheldOnActiveUnit, 'wider-route-in-use 10.244.21.0/24'],
      });
    },
  );

  it("repairs the active unit although the standby unit's pools are unreadable", () => {
    const risk = { id: 'pools-unknown', place: 'bigip-2', objects: ['10.244.21.0/24'] } as const;
    const extraRisks = [{ ...risk, message: '' }];
    // The routes are in a synchronized folder, so `watch` overrides the outdated one with two more-specific routes.
    expect(decide(buildPair('down'), UNATTENDED, { extraRisks }).writes).toEqual([
      'create 10.244.21.0-25',
      'create 10.244.21.128-25',
      ADDED,
      ADDED,
    ]);
  });
});

it('lets only watch annotate a Node despite an error about another Node', () => {
  const { observed } = planSituation([]);
  const plan = { ...EMPTY_PLAN, changes: [ANNOTATION], findings: [createError('nodes')] };
  expect(decideWrites(plan, observed, UNATTENDED).changes).toEqual([ANNOTATION]);
  expect(decideWrites(plan, observed, { level: 'confirm' }).changes).toEqual([]);
});
