import { describe, expect, it } from 'vitest';
import { describeDuplicateNodes } from '../../../../../src/commands/watch/route-conditions.ts';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { filterDeviceChanges } from '../../../../../src/core/model/change.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { mayNeedAllEndpoints } from '../../../../../src/core/plan/bigip/needed-endpoints.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { toReading } from '../../../../support/readings.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import {
  DEFAULT_ROUTE,
  memberOf,
  nodeOf,
  observeCluster,
  SITE,
  siteRoute,
  virtualServer,
  webSlice,
} from '../../traffic/cluster.ts';

function decide(
  device: Partial<DeviceState>,
  cluster: Partial<ObservedState> = {},
  level: 'yes' | 'unattended' = 'unattended',
) {
  const observed = observeCluster(device, cluster);
  const plan = planBigips(['bigip-1'], SITE, observed);
  const { changes, withheld } = decideWrites(plan, observed, { level });
  return {
    plan,
    writes: filterDeviceChanges(changes, 'bigip-1').map(
      ({ action, after }) => `${action} ${after?.['gateway']}`,
    ),
    risks: withheld.map(({ risk }) => risk.id),
  };
}

const leftover = { ...nodeOf(11), name: 'old', kubelet: 'v1.34.3', isReady: false };
const routes = [siteRoute(11), siteRoute(12)];

describe('a Node with the address of another Node', () => {
  const successor = nodeOf(13, 11);

  it('gets its route if the other Node is NotReady, whose route stays', () => {
    const { writes, plan } = decide(
      { routes },
      { nodes: read([leftover, nodeOf(12), successor]) },
      'yes',
    );
    expect(writes).toEqual(['create 10.1.10.11']);
    expect(plan.findings).toMatchObject([
      { rule: 'gateway-shared', severity: 'warning', object: 'old' },
    ]);
  });

  it.each([true, false])('gets no route if the Ready condition of both is %s', (isReady) => {
    const nodes = read([{ ...leftover, isReady }, nodeOf(12), { ...successor, isReady }]);
    expect(decide({ routes }, { nodes }).writes).toEqual([]);
  });

  it('is not routed through a virtual IP that a NotReady Node also reports', () => {
    const nodes = [leftover, nodeOf(13)].map((node) => ({
      ...node,
      internalIPs: ['10.1.10.100', ...node.internalIPs],
    }));
    expect(decide({ routes }, { nodes: read(nodes) }).writes).toEqual(['create 10.1.10.13']);
  });
});

describe('a Ready Node with the subnet of a NotReady Node', () => {
  const nodes = read([nodeOf(11, 21), nodeOf(12), leftover]);
  const onSuccessor = [webSlice({ '10.244.11.5': 21 })];

  it('gets a missing route', () => {
    expect(decide({ routes: [siteRoute(12)] }, { nodes }).writes).toEqual(['create 10.1.10.21']);
  });

  it('keeps its route in apply although only the NotReady Node has listed pods', () => {
    const pods = [5, 6, 7, 8, 9].map((host) => ({
      ip: `10.244.11.${host}`,
      node: 'old',
      service: 'shop/web',
    }));
    const movedRoutes = [{ ...siteRoute(11), gateway: '10.1.10.21' }, siteRoute(12)];
    const { plan } = decide({ routes: movedRoutes }, { nodes, pods: createReading(pods) }, 'yes');

    expect(plan.changes).toEqual([]);
    expect(plan.findings).toMatchObject([{ rule: 'gateway-shared', severity: 'warning' }]);
  });

  it('makes watch name the NotReady Node, and stay ready', () => {
    expect(describeDuplicateNodes('bigip-1', decide({ routes }, { nodes }).plan)).toMatchObject([
      { reason: expect.stringContaining('Node old is not Ready'), isHarmless: true },
    ]);
  });

  it('takes the route if each member is down or its own pod', () => {
    const members = [memberOf('10.244.11.5'), memberOf('10.244.11.6', 'down')];
    expect(
      decide({ routes, members }, { nodes, serviceSlices: createReading(onSuccessor) }).writes,
    ).toEqual(['update 10.1.10.21']);
  });

  it.each([
    ['is up', memberOf('10.244.11.6', 'up'), onSuccessor, 'members-redirected'],
    ['is not its pod', memberOf('10.244.11.6'), onSuccessor, 'unready-node-in-use'],
    ['cannot be identified', memberOf('10.244.11.5'), 'forbidden', 'unready-node-in-use'],
  ])('leaves the route while a member %s', (_, member, serviceSlices, risk) => {
    expect(
      decide({ routes, members: [member] }, { nodes, serviceSlices: toReading(serviceSlices) }),
    ).toMatchObject({
      writes: [],
      risks: [risk],
    });
  });
});

describe('a route to an unmonitored virtual machine in a pool of node ports', () => {
  const members = [memberOf('10.244.11.77'), memberOf('10.1.10.12', null, { port: 30080 })];
  const device = { routes: [DEFAULT_ROUTE], members, automap: [virtualServer('/apps/web')] };

  it('needs --confirm, but is written by watch', () => {
    expect(decide(device, {}, 'yes')).toMatchObject({ writes: [], risks: ['mixed-pool-diverted'] });
    expect(decide(device).writes).toContain('create 10.1.10.11');
  });

  it.each([
    ['nothing uses the pool', { automap: [virtualServer('/apps/other')] }, []],
    ['the member is a pod', {}, [webSlice({ '10.244.11.77': 11 })]],
    [
      'the pool also holds pods',
      { members: [...members, memberOf('10.244.12.5')] },
      [webSlice({ '10.244.12.5': 12 })],
    ],
    ['the EndpointSlices are denied', {}, 'forbidden'],
  ])('needs only --yes if %s', (_, overrides, serviceSlices) => {
    expect(
      decide({ ...device, ...overrides }, { serviceSlices: toReading(serviceSlices) }, 'yes')
        .writes,
    ).toContain('create 10.1.10.11');
  });
});

describe('a dead IP in an unmonitored pool', () => {
  const pod = memberOf('10.244.13.5', 'up');
  const deadIP = memberOf('10.244.11.77', null, { pool: '/old/web' });
  const device = {
    routes: [...routes, siteRoute(13)],
    members: [pod, deadIP],
    automap: [virtualServer('/apps/web')],
  };
  const replacedNodes = [nodeOf(11, 21), nodeOf(12, 22)];
  const cluster = {
    nodes: read([...replacedNodes, nodeOf(13)]),
    serviceSlices: createReading([webSlice({ '10.244.13.5': 13 })]),
  };

  it.each(['yes', 'unattended'] as const)('does not hold back replaced nodes (%s)', (level) => {
    expect(decide(device, cluster, level).writes).toEqual([
      'update 10.1.10.21',
      'update 10.1.10.22',
    ]);
  });

  it('does not keep a route on a leftover Node', () => {
    const nodes = read([leftover, nodeOf(11, 21), nodeOf(12), nodeOf(13)]);
    expect(decide(device, { ...cluster, nodes }).writes).toEqual(['update 10.1.10.21']);
  });

  it.each([
    ['a virtual server uses its pool', { automap: [virtualServer('/old/web')] }],
    ['no route matches a Node', { routes, members: [memberOf('10.244.13.5'), deadIP] }],
    ['no pool has pods of the cluster', { members: [deadIP] }],
  ])('holds back replaced nodes if %s', (_, overrides) => {
    expect(decide({ ...device, ...overrides }, cluster).risks).toContain('most-routes-redirected');
  });

  it('makes apply read all EndpointSlices, even if its subnet has no Node or a leftover Node', () => {
    const needsSlices = (...nodes: KubeNode[]) =>
      mayNeedAllEndpoints(observeCluster(device, { nodes: read(nodes) }));
    expect(needsSlices(nodeOf(13))).toBe(true);
    expect(needsSlices(nodeOf(11, 21), leftover)).toBe(true);
    expect(needsSlices(nodeOf(11))).toBe(false);
  });
});
