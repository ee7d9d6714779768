import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planBigips } from '../../../../../src/commands/watch/routes/route-decision.ts';
import { RoutePlanner } from '../../../../../src/commands/watch/routes/route-planner.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NOT_REQUESTED } from '../../../../../src/core/model/reading.ts';
import {
  getKnownNodes,
  NO_OPTIONAL_READINGS,
  type ObservedState,
} from '../../../../../src/core/model/state.ts';
import { decideWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { testPropertyInBatches } from '../../../../support/batches.ts';
import { WATCH_STATE } from '../../../../support/readings.ts';
import { UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const NAMES = ['bigip-1'];
// The pod network contains the IPs of the nodes, so that a pod subnet can cover one.
const SITE = buildSite({
  cni: 'pod-cidr',
  network: ['10.244.0.0/16', '10.1.10.0/25'],
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});

const buildNode = (name: string, address: string, podCIDRs: readonly string[]): KubeNode =>
  kubeNode(1, {
    name,
    internalIPs: [address],
    podCIDR: podCIDRs[0] ?? null,
    podCIDRs,
    annotations: {},
  });

const buildOwnRoute = (network: string, gateway: string, folder = '/Common') => ({
  path: `${folder}/pods-site-a-${network.replace('/', '-')}`,
  network,
  gateway,
  description: 'flannel-bigip site-a',
});

const buildForeignRoute = (network: string, gateway: string) => ({
  path: `/Common/manual-${network.replace('/', '-')}`,
  network,
  gateway,
  description: null,
});

const NUMBERS = [21, 22, 23, 24, 25];
const NODES = NUMBERS.map((n) => buildNode(`node-${n}`, `10.1.10.${n}`, [`10.244.${n}.0/24`]));
const NEW_NODE = buildNode('node-30', '10.1.10.30', ['10.244.30.0/24']);

function buildDevice(extraRoutes: DeviceState['routes'] = [], folder = '/Common'): DeviceState {
  const routes = NUMBERS.map((n) => buildOwnRoute(`10.244.${n}.0/24`, `10.1.10.${n}`, folder));
  return { ...UNCONFIGURED_DEVICE, routes: [...routes, ...extraRoutes] };
}

/** @param members null if the pools have not been read */
function buildState(
  nodes: readonly KubeNode[],
  device: DeviceState,
  members: DeviceState['members'] | null = [],
): ObservedState {
  const pools = members ? {} : { unreadPools: NOT_REQUESTED };
  const bigip = { device: { ...device, members: members ?? [] }, unsaved: null, ...pools };
  return {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read(nodes),
    bigips: new Map([['bigip-1', read(bigip)]]),
    ...WATCH_STATE,
  };
}

const decide = (plan: ReturnType<typeof planBigips>, state: ObservedState) =>
  decideWrites(plan, state, { level: 'unattended' });

/** Returns a planner that has seen a whole plan for the state. */
function startPlanner(state: ObservedState): RoutePlanner {
  const planner = new RoutePlanner(SITE);
  planner.recordDecision(decide(planner.plan(NAMES, state).plan, state));
  return planner;
}

it('plans a new node together with only one of the settled nodes', () => {
  const device = buildDevice();
  const planner = startPlanner(buildState(NODES, device));

  const { plan, plannedState, isPartial } = planner.plan(
    NAMES,
    buildState([...NODES, NEW_NODE], device),
  );

  expect(isPartial).toBe(true);
  expect(getKnownNodes(plannedState.nodes).map(({ name }) => name)).toEqual(['node-21', 'node-30']);
  expect(plan.changes.map(({ object }) => object)).toEqual(['/Common/pods-site-a-10.244.30.0-24']);
});

it('plans a new node by itself although the node that joined before it has pool members', () => {
  const device = buildDevice();
  const planner = startPlanner(buildState(NODES, device));
  const routes = [...device.routes, buildOwnRoute('10.244.30.0/24', '10.1.10.30')];
  const nodes = [...NODES, NEW_NODE, buildNode('node-31', '10.1.10.31', ['10.244.31.0/24'])];
  const member = { pool: '/Common/web', address: '10.244.30.7', monitored: 'up' } as const;

  const { plan, isPartial } = planner.plan(
    NAMES,
    buildState(nodes, { ...device, routes }, [member]),
  );

  expect(isPartial).toBe(true);
  expect(plan.changes.map(({ object }) => object)).toEqual(['/Common/pods-site-a-10.244.31.0-24']);
});

it('plans a new node by itself although a departed node has left a stale route via the same IP', () => {
  const device = buildDevice([buildOwnRoute('10.244.29.0/24', '10.1.10.30')]);
  const planner = startPlanner(buildState(NODES, device, null));

  expect(planner.plan(NAMES, buildState([...NODES, NEW_NODE], device, null)).isPartial).toBe(true);
});

describe('with a remote account that does not see the partition of CIS', () => {
  const device = {
    ...buildDevice([buildForeignRoute('default', '10.1.10.1')]),
    managementAddress: '192.0.2.1',
    partitionAccess: { partitions: ['Common'], isLimited: false },
  };
  const cis = { name: 'cis', version: null, tunnel: null, agent: null, makesRoutes: false };
  const cisDeployments = [{ ...cis, partition: 'k8s', bigipHost: '192.0.2.1' }];
  const planJoin = (members: DeviceState['members']) => {
    const state = { ...buildState([...NODES, NEW_NODE], device, members), cisDeployments };
    const planning = startPlanner(buildState(NODES, device, null)).plan(NAMES, state);
    return { ...planning, ...decide(planning.plan, planning.plannedState) };
  };

  it('routes a new node from a partial plan if pools of the cluster are visible', () => {
    const member = { pool: '/tenant/web', address: '10.244.22.7', monitored: 'up' } as const;
    const { isPartial, changes } = planJoin([member]);
    expect([isPartial, changes.length]).toEqual([true, 1]);
  });

  it('withholds the route if no such pool is visible', () => {
    expect(planJoin([]).withheld.map(({ risk }) => risk.id)).toEqual(['pools-unknown']);
  });
});

describe('plans the whole cluster', () => {
  const device = buildDevice();
  const withNode = (address: string, podCIDR: string) =>
    buildState([...NODES, buildNode('new', address, [podCIDR])], device);
  const member = { pool: '/Common/web', address: '10.244.30.7', monitored: 'down' } as const;

  it.each([
    ['if a node has left', buildState([...NODES.slice(0, -1), NEW_NODE], device)],
    ['if a new node has the IP of another', withNode('10.1.10.24', '10.244.30.0/24')],
    ["if a new subnet lies in another node's", withNode('10.1.10.30', '10.244.24.128/25')],
    ["if a new subnet contains another node's IP", withNode('10.1.10.30', '10.1.10.24/31')],
    ['if a new subnet has a pool member', buildState([...NODES, NEW_NODE], device, [member])],
    ['if a route is missing', buildState(NODES, { ...device, routes: device.routes.slice(0, -1) })],
    [
      'if a route must be redirected',
      buildState(NODES.with(3, buildNode('node-24', '10.1.10.99', ['10.244.24.0/24'])), device),
    ],
  ])('%s', (_, state) => {
    expect(startPlanner(buildState(NODES, device)).plan(NAMES, state).isPartial).toBe(false);
  });

  it('while the Nodes may belong to another cluster', () => {
    const otherNodes = NODES.map((node, index) => ({
      ...node,
      internalIPs: [`10.1.10.${50 + index}`],
    }));
    const planner = startPlanner(buildState(otherNodes, device, null));

    const state = buildState([...otherNodes, NEW_NODE], device, null);
    expect(planner.plan(NAMES, state).isPartial).toBe(false);
  });
});

describe('with random nodes, routes and pool members', () => {
  const anyAddress = fc.constantFrom(
    ...[21, 24, 30, 31, 32, 33, 245].map((host) => `10.1.10.${host}`),
    '10.9.9.9',
    '10.244.24.9',
  );
  const anySubnet = fc.constantFrom(
    ...[30, 31, 32, 33, 34, 35, 21, 24].map((n) => `10.244.${n}.0/24`),
    ...['10.244.30.0/25', '10.244.30.0/23', '10.244.24.0/25', '10.1.10.24/31', '10.1.10.0/24'],
    '192.168.0.0/24',
  );
  const anyNode = fc
    .tuple(
      fc.constantFrom('new-1', 'new-2', 'new-3', 'node-21', 'node-24'),
      anyAddress,
      fc.uniqueArray(anySubnet, { maxLength: 2 }),
    )
    .map(([name, address, subnets]) => buildNode(name, address, subnets));
  // Few arbitrary nodes allow a partial plan, so every second node is an ordinary new one.
  const joiningNode = fc
    .constantFrom(30, 31, 32)
    .map((n) => buildNode(`node-${n}`, `10.1.10.${n}`, [`10.244.${n}.0/24`]));
  const anyRoute = fc.oneof(
    fc.tuple(anySubnet, anyAddress).map((args) => buildOwnRoute(...args)),
    fc.tuple(anySubnet, anyAddress).map((args) => buildForeignRoute(...args)),
    fc.constantFrom('default', '10.244.0.0/16').map((to) => buildForeignRoute(to, '10.1.10.1')),
  );
  const anyMember = fc.record({
    pool: fc.constantFrom('/Common/a', '/Common/b'),
    address: fc.constantFrom(...[21, 24, 30, 31].map((n) => `10.244.${n}.7`)),
    monitored: fc.constantFrom('up' as const, 'down' as const, null),
  });
  const anyCase = fc.record({
    folder: fc.constantFrom('/Common', '/LOCAL_ONLY'),
    routes: fc.uniqueArray(anyRoute, { maxLength: 2, selector: ({ network }) => network }),
    changedNodes: fc.uniqueArray(fc.oneof(anyNode, joiningNode), {
      minLength: 1,
      maxLength: 2,
      selector: ({ name }) => name,
    }),
    isFirstNodeRouted: fc.boolean(),
    members: fc.option(fc.array(anyMember, { maxLength: 3 })),
  });

  testPropertyInBatches(
    'never approves other writes from a partial plan than from the whole plan',
    anyCase,
    {
      seed: 1,
      caseCount: 1_000,
      batchSize: 200,
      checkCoverage: (hadPartialWrites) =>
        expect(hadPartialWrites.filter(Boolean).length).toBeGreaterThan(50),
    },
    ({ folder, routes, changedNodes, isFirstNodeRouted, members }) => {
      const hasOwnRoute = (network: string) => NODES.some(({ podCIDR }) => podCIDR === network);
      const device = buildDevice(
        routes.filter(({ network }) => !hasOwnRoute(network)),
        folder,
      );
      const planner = startPlanner(buildState(NODES, device, null));
      const nodes = new Map([...NODES, ...changedNodes].map((node) => [node.name, node]));
      const gainedRoutes = changedNodes
        .slice(0, isFirstNodeRouted ? 1 : 0)
        .flatMap(({ podCIDRs, internalIPs }) =>
          podCIDRs.map((subnet) => buildOwnRoute(subnet, internalIPs.join(), folder)),
        )
        .filter((route) => !device.routes.some(({ network }) => network === route.network));
      const currentDevice = { ...device, routes: [...device.routes, ...gainedRoutes] };
      const state = buildState([...nodes.values()], currentDevice, members);

      const { plan, plannedState, isPartial } = planner.plan(NAMES, state);
      if (!isPartial) return false;
      const partial = decide(plan, plannedState);
      const whole = decide(planBigips(NAMES, SITE, state), state);
      const byObject = (a: { object: string }, b: { object: string }) =>
        a.object.localeCompare(b.object);
      expect(partial.changes.toSorted(byObject)).toEqual(whole.changes.toSorted(byObject));
      return partial.changes.length > 0;
    },
  );
});
