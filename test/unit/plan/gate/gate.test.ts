import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../src/model/bigip/device-state.ts';
import { isDeviceChange } from '../../../../src/model/change.ts';
import type { Risk } from '../../../../src/model/risk.ts';
import type { ObservedState } from '../../../../src/model/state.ts';
import type { Approval, SubnetFact } from '../../../../src/plan/gate/approval.ts';
import { decideWrites } from '../../../../src/plan/gate/gate.ts';
import { planBigips } from '../../../../src/watch/route-decision.ts';
import { NOT_READ, read } from '../../doctor/observations.ts';
import { buildSite, buildSnapshot, node } from '../../snapshots.ts';
import { UNCONFIGURED_DEVICE } from '../bigip/states.ts';

const UNITS = [
  { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' },
  { name: 'bigip-2', mode: 'static-routes', publicIP: '10.1.10.246' },
];
const UNATTENDED: Approval = { level: 'unattended' };
const MOVED = 'update 10.244.21.0-24';
const ADDED = 'create 10.244.24.0-24';
/** Node 21 has a new address, and node 24 is new. */
const LEASES = [node(21, { PublicIP: '10.1.10.121' }), node(22), node(23), node(24)];

function buildDevice(monitored: 'up' | 'down', overrides: Partial<DeviceState> = {}): DeviceState {
  const routes = [21, 22, 23].map((n) => ({
    path: `/Common/flannel-site-a-10.244.${n}.0-24`,
    network: `10.244.${n}.0/24`,
    gateway: `10.1.10.${n}`,
    description: 'flannel-bigip site-a',
  }));
  const members = [{ pool: '/Common/web', address: '10.244.21.7', monitored }];
  return { ...UNCONFIGURED_DEVICE, routes, members, ...overrides };
}

interface Situation {
  readonly leases?: typeof LEASES;
  readonly extraRisks?: readonly Risk[];
  readonly poolsUnknownBecause?: string;
}

function decide(devices: readonly DeviceState[], approval: Approval, situation: Situation = {}) {
  const { leases = LEASES, extraRisks = [], ...unknown } = situation;
  const keys = buildSnapshot({ leases });
  const observed: ObservedState = {
    etcd: read({ keys, other: null, ttls: new Map(), otherTtls: new Map(), networks: [] }),
    nodes: NOT_READ,
    host: NOT_READ,
    bigips: new Map(
      devices.map((device, i) => [`bigip-${i + 1}`, read({ device, unsaved: null, ...unknown })]),
    ),
  };
  const site = buildSite({ bigips: UNITS.slice(0, devices.length) });
  const plan = planBigips([...observed.bigips.keys()], site, observed);
  const risks = [...plan.risks, ...extraRisks];
  const { changes, withheld } = decideWrites({ ...plan, risks }, observed, approval);
  return {
    writes: changes
      .filter((change) => isDeviceChange(change, 'route'))
      .map(({ action, object }) => `${action} ${object.split('site-a-')[1]}`)
      .sort(),
    places: [...new Set(changes.map(({ place }) => place))],
    withheld: withheld.map(({ risk, objects }) => `${risk.id} ${objects.join()}`),
  };
}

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
    expect(decide(devices, UNATTENDED, { poolsUnknownBecause: 'It failed.' })).toMatchObject({
      writes: [ADDED],
      withheld: ['pools-unknown 10.244.21.0/24'],
    });
  });

  it('writes nothing if most routes would be redirected', () => {
    const leases = LEASES.with(1, node(22, { PublicIP: '10.1.10.122' }));
    expect(decide(devices, UNATTENDED, { leases })).toMatchObject({
      writes: [],
      withheld: [expect.stringMatching(/^most-routes-redirected /)],
    });
  });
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

  it("keeps a route on both units if one unit's monitor proves that it works", () => {
    expect(decide(buildPair('up'), UNATTENDED).writes).toEqual([ADDED, ADDED]);
  });
});
