import { describe, expect, it } from 'vitest';
import { decidePruning } from '../../../../../src/commands/watch/routes/prune-policy.ts';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import {
  findSubnetsDueForPruning,
  listStaleRoutes,
  updatePruneTimers,
} from '../../../../../src/commands/watch/routes/stale-routes.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import { filterDeviceChanges } from '../../../../../src/core/model/change.ts';
import { CliError } from '../../../../../src/core/model/errors.ts';
import { createFailedReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { listObservedHaPeers } from '../../../../../src/core/plan/bigip/ha-pair.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { IN_SYNC_DEVICE, UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import { BIGIP, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const ROUTED_BIGIP = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const ROUTED_SITE = buildSite({ bigips: [ROUTED_BIGIP] });
const FAILED = { state: 'failed', at: '', why: new CliError('It is unreachable.') } as const;
const DUE_AT = 10_000;

function route(n: number, siteName = 'site-a', network = `10.244.${n}.0/24`) {
  const path = `/Common/flannel-${siteName}-${network.replace('/', '-')}`;
  return { path, network, gateway: `10.1.10.${n}`, description: `flannel-bigip ${siteName}` };
}

const ROUTED_DEVICE: DeviceState = {
  ...UNCONFIGURED_DEVICE,
  routes: [21, 22, 23, 24].map((n) => route(n)),
};
const DELETE_24 = `delete ${route(24).path}`;

function withMember(monitored: PoolMember['monitored'], device = ROUTED_DEVICE): DeviceState {
  return { ...device, members: [{ pool: '/Common/web', address: '10.244.24.7', monitored }] };
}

function observe(nodeNumbers: readonly number[], ...devices: DeviceState[]): ObservedState {
  const keys = buildSnapshot({ leases: nodeNumbers.map((n) => node(n)) });
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: read({ keys, other: null, ttls: new Map(), otherTtls: new Map(), networks: [] }),
    nodes: read(nodeNumbers.map((n) => kubeNode(n))),
    host: NOT_READ,
    bigips: new Map(
      devices.map((device, i) => [`bigip-${i + 1}`, read({ device, unsaved: null })]),
    ),
  };
}

function decide(
  observed: ObservedState,
  { site = ROUTED_SITE as Site, now = DUE_AT, subnets = ['10.244.24.0/24'] } = {},
) {
  const timers = updatePruneTimers(new Map(), subnets, 0, DUE_AT);
  const dueSubnets = findSubnetsDueForPruning(timers, now);
  const group = ['bigip-1', ...listObservedHaPeers('bigip-1', observed)];
  const { changes, objections } = decidePruning(group, { site, observed, dueSubnets });
  const reasons = objections.filter(({ bigip }) => bigip === 'bigip-1').map(({ reason }) => reason);
  return {
    changes: filterDeviceChanges(changes, 'bigip-1').map(
      ({ action, object }) => `${action} ${object}`,
    ),
    objection: reasons.join(' ') || null,
  };
}

const keptBecause = (reason: string) => ({
  changes: [],
  objection: expect.stringContaining(reason),
});

describe('the timer of a subnet', () => {
  it('keeps running while the subnet has no node, and starts again after it had one', () => {
    const started = updatePruneTimers(new Map(), ['a', 'b'], 0, 10);
    const afterReturn = updatePruneTimers(started, ['a'], 4, 10);
    expect(Object.fromEntries(updatePruneTimers(afterReturn, ['a', 'b'], 6, 10))).toEqual({
      a: 10,
      b: 16,
    });
  });
});

describe('pruning static routes', () => {
  it('deletes only the routes whose timer has expired', () => {
    const observed = observe([21, 22], ROUTED_DEVICE);
    expect(decide(observed, { now: DUE_AT - 1 })).toEqual({ changes: [], objection: null });
    expect(decide(observed)).toEqual({ changes: [DELETE_24], objection: null });
  });

  it('keeps a route whose subnet has a node again', () => {
    expect(decide(observe([21, 22, 23, 24], ROUTED_DEVICE)).changes).toEqual([]);
  });

  it('keeps the route of a Node whose lease in etcd has expired', () => {
    const { nodes } = observe([21, 22, 23, 24]);
    expect(decide({ ...observe([21, 22, 23], ROUTED_DEVICE), nodes }).changes).toEqual([]);
  });

  it('deletes a route whose pool members are down', () => {
    expect(decide(observe([21, 22, 23], withMember('down'))).changes).toEqual([DELETE_24]);
  });

  it.each(['up', null] as const)('keeps a route if a monitor reports %s', (monitored) => {
    expect(decide(observe([21, 22, 23], withMember(monitored)))).toEqual(
      keptBecause('Pool members in 10.244.24.0/24 may still get traffic, because no monitor'),
    );
  });

  it.each(['up', null] as const)('deletes other routes if a monitor reports %s', (monitored) => {
    const subnets = ['10.244.23.0/24', '10.244.24.0/24'];
    expect(decide(observe([21, 22], withMember(monitored)), { subnets })).toEqual({
      changes: [`delete ${route(23).path}`],
      objection:
        'Pool members in 10.244.24.0/24 may still get traffic, because no monitor has marked them down.',
    });
  });

  it('counts a route with an unmonitored member towards the limit of half of all routes', () => {
    const subnets = ['10.244.23.0/24'];
    expect(decide(observe([21], withMember(null)), { subnets })).toEqual(
      keptBecause('3 of its 4 routes'),
    );
  });

  it('deletes nothing if apply would need --confirm, even if only one timer has expired', () => {
    expect(decide(observe([21], ROUTED_DEVICE))).toEqual(keptBecause('3 of its 4 routes'));
  });

  it('deletes nothing if no lease or no Node is left', () => {
    const withoutNodes = { ...observe([21, 22, 23], ROUTED_DEVICE), nodes: read([]) };
    expect(decide(observe([], ROUTED_DEVICE))).toEqual(
      keptBecause('The cluster has no nodes left'),
    );
    expect(decide(withoutNodes)).toEqual(keptBecause('The cluster has no nodes left'));
  });

  it.each([{ nodes: FAILED }, { etcd: FAILED }, { bigips: new Map([['bigip-1', FAILED]]) }])(
    'deletes nothing if a read has failed (%#)',
    (failure) => {
      const observed = { ...observe([21, 22, 23], ROUTED_DEVICE), ...failure };
      expect(decide(observed)).toEqual(keptBecause('It is unreachable.'));
    },
  );

  it('neither counts nor deletes the routes of other clusters', () => {
    const foreignRoutes = [route(25, 'site-b'), route(26, 'site-a', '10.99.26.0/24')];
    const routes = [...ROUTED_DEVICE.routes, ...foreignRoutes];
    const observed = observe([21, 22, 23], { ...ROUTED_DEVICE, routes });
    const subnets = routes.map(({ network }) => network);
    expect(listStaleRoutes('bigip-1', ROUTED_SITE, observed)).toEqual([route(24)]);
    expect(decide(observed, { subnets }).changes).toEqual([DELETE_24]);
  });
});

describe('pruning after most nodes have left', () => {
  const subnets = ['10.244.24.0/24'];
  const observeDeparture = (device: DeviceState, formerAddress = '10.1.10.24'): ObservedState => ({
    ...observe([21], device),
    watchHistory: {
      leaseEvents: {
        formerAddresses: new Map(subnets.map((subnet) => [subnet, new Set([formerAddress])])),
        newSubnets: new Set(),
      },
    },
  });

  it('deletes only the route whose node left in an event', () => {
    const due = { subnets: ['10.244.23.0/24', ...subnets] };
    expect(decide(observeDeparture(ROUTED_DEVICE), due)).toEqual({
      changes: [DELETE_24],
      objection: expect.stringContaining('3 of its 4 routes'),
    });
  });

  it('keeps a route that did not lead to the node that left', () => {
    expect(decide(observeDeparture(ROUTED_DEVICE, '10.1.10.99')).changes).toEqual([]);
  });

  it.each(['up', 'down', null] as const)('keeps a route if a monitor reports %s', (monitored) => {
    expect(decide(observeDeparture(withMember(monitored))).changes).toEqual([]);
  });

  it('keeps the route if the account may not see the pools of this cluster', () => {
    const partitionAccess = { isLimited: true, partitions: ['Common'] };
    expect(decide(observeDeparture({ ...ROUTED_DEVICE, partitionAccess })).changes).toEqual([]);
  });

  it('keeps the route while the pools are unreadable', () => {
    const bigip = read({
      device: ROUTED_DEVICE,
      unsaved: null,
      unreadPools: createFailedReading('Denied.'),
    });
    const bigips = new Map([['bigip-1', bigip]]);
    expect(decide({ ...observeDeparture(ROUTED_DEVICE), bigips }).changes).toEqual([]);
  });
});

describe('pruning on an HA pair', () => {
  const peer = { ...ROUTED_BIGIP, name: 'bigip-2', publicIP: '10.1.10.246' };
  const site = buildSite({ bigips: [ROUTED_BIGIP, peer] });
  const unit = (hostname: string, peerHostname: string): DeviceState => ({
    ...ROUTED_DEVICE,
    hostname,
    peers: [{ hostname: peerHostname, failoverState: null }],
  });
  const first = withMember('down', unit('a', 'b'));

  it.each([
    ['down', [DELETE_24]],
    ['up', []],
    [null, []],
  ] as const)('also depends on the peer, whose monitor reports %s', (monitored, changes) => {
    const observed = observe([21, 22, 23], first, withMember(monitored, unit('b', 'a')));
    expect(decide(observed, { site }).changes).toEqual(changes);
  });

  it('waits while the peer is unreachable', () => {
    const observed = observe([21, 22, 23], first);
    const bigips = new Map(observed.bigips).set('bigip-2', FAILED);
    expect(decide({ ...observed, bigips }, { site })).toEqual(keptBecause('read from bigip-2'));
  });
});

it('prunes the route, the ARP entry and the FDB record of a node in that order', () => {
  const site = buildSite({ bigips: [{ ...BIGIP, cis: false }] });
  const { changes } = planBigips(['bigip-1'], site, observe([21, 22, 23, 24], IN_SYNC_DEVICE));
  const device = simulateChanges(IN_SYNC_DEVICE, filterDeviceChanges(changes, 'bigip-1'));
  expect(decide(observe([21, 22], device), { site }).changes).toEqual([
    DELETE_24,
    'delete /Common/flannel-site-a-10.244.100.4',
    'delete /Common/fl-tunnel 0a:00:00:00:00:18',
  ]);
});
