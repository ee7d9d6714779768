import { assert, describe, expect, test } from 'vitest';
import { isHealthy } from '../../../../src/commands/doctor/pure/check.ts';
import { selectInitialPings } from '../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import { selectProbeTargets } from '../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../src/core/model/bigip/objects.ts';
import type { ServiceSlice } from '../../../../src/core/model/pod.ts';
import { createFailedReading, createReading } from '../../../../src/core/model/reading.ts';
import type { KubeService } from '../../../../src/core/model/service.ts';
import type { BigipPingResults, ObservedState } from '../../../../src/core/model/state.ts';
import { addObstructions } from '../../../../src/core/traffic/applications.ts';
import { diagnose } from '../../../support/diagnosis.ts';
import { toReading } from '../../../support/readings.ts';
import { buildClusterSite, flannelNode } from '../../commands/doctor/pure/node-cluster.ts';
import { read } from '../../commands/doctor/pure/observations.ts';
import { UNCONFIGURED_DEVICE } from '../plan/bigip/states.ts';
import { memberOf, observeCluster, siteRoute, virtualServer, webSlice } from './cluster.ts';

const POOL = '/k8s/web_80_shop';
const POD_11 = '10.244.11.2';
const POD_12 = '10.244.12.2';

const HTTP = {
  name: 'http',
  protocol: 'TCP',
  port: 80,
  targetPort: 8080,
  nodePort: 30080,
} as const;
const WEB_SERVICE: KubeService = { name: 'shop/web', ports: [HTTP] };
const LOCAL_SERVICE: KubeService = { ...WEB_SERVICE, isTrafficPolicyLocal: true };
const BOTH_PODS = webSlice({ [POD_11]: 11, [POD_12]: 12 });
const ONLY_POD_11 = webSlice({ [POD_11]: 11 });
const NODE_12_LOST = read([flannelNode(11), flannelNode(12, { isReady: false })]);
const CIS = {
  name: 'cis',
  version: '2.16.1',
  tunnel: null,
  agent: 'as3',
  makesRoutes: false,
  poolMemberType: 'cluster',
  partition: 'k8s',
  bigipHost: 'bigip-1',
};

const web = (address: string, monitored: PoolMember['monitored'] = null, fields = {}) =>
  memberOf(address, monitored, { pool: POOL, ...fields });

const nodePort = (node: number, monitored: PoolMember['monitored'] = null) =>
  web(`10.1.10.${node}`, monitored, { port: 30080 });

const withUnready = (slice: ServiceSlice, ...ips: string[]): ServiceSlice => ({
  ...slice,
  ready: slice.ready.filter((ip) => !ips.includes(ip)),
  notReady: ips,
});

interface Changes extends Partial<ObservedState> {
  readonly device?: Partial<DeviceState>;
  readonly members?: readonly PoolMember[];
  /** Adds a standby unit, which differs from the active unit by these fields. */
  readonly standby?: Partial<DeviceState>;
  readonly answers?: BigipPingResults['answers'];
}

/** Diagnoses a changed copy of a healthy site, whose Service shop/web has a monitored pod on each of two nodes. */
function diagnoseShop({ device, members, standby, answers = {}, ...cluster }: Changes = {}) {
  const activeUnit: DeviceState = {
    ...UNCONFIGURED_DEVICE,
    routes: [siteRoute(11), siteRoute(12)],
    members: members ?? [web(POD_11, 'up'), web(POD_12, 'up')],
    automap: [virtualServer(POOL)],
    policies: [],
    ...device,
  };
  const units = [activeUnit];
  if (standby) {
    const selfIps = activeUnit.selfIps.map((selfIp) => ({ ...selfIp, address: '10.1.10.246/24' }));
    units.push({
      ...activeUnit,
      hostname: 'bigip-2',
      failoverState: 'standby',
      selfIps,
      ...standby,
    });
  }

  const bigips = units.map((_, index) => ({
    name: `bigip-${index + 1}`,
    mode: 'static-routes',
    publicIP: `10.1.10.${245 + index}`,
  }));
  const observed = observeCluster(activeUnit, {
    nodes: read([flannelNode(11), flannelNode(12)]),
    bigips: new Map(
      units.map((unit, index) => [`bigip-${index + 1}`, read({ device: unit, unsaved: null })]),
    ),
    serviceSlices: createReading([BOTH_PODS]),
    services: createReading([WEB_SERVICE]),
    ...cluster,
  });
  const observations = {
    site: buildClusterSite({ bigips }),
    observed,
    pings: new Map([['bigip-1', { answers, drops: null, failure: null }]]),
    findings: [],
    takenAt: '2026-01-02T03:04:05.000Z',
    cisVersion: CIS.version,
    cisDeployments: createReading([CIS]),
  };
  return diagnose(observations);
}

/** Sums up the verdict, and the state of one pool on the first unit. */
function judge(changes: Changes = {}, poolPath = POOL) {
  const { verdict, checks, applications } = diagnoseShop(changes);
  const application = applications.get('bigip-1')?.find(({ pool }) => pool.path === poolPath);
  const { problem, loss, servingCount } = application ?? {};
  return { ...verdict, ok: isHealthy(checks), problem, loss, servingCount };
}

const containing = (text: string) => expect.stringContaining(text);

describe('traffic is lost', () => {
  test.each<[string, Changes, string, 'all' | 'some']>([
    [
      'the path to a selected member is broken',
      { members: [web(POD_11), web(POD_12)], device: { routes: [siteRoute(11)] } },
      'no-path',
      'some',
    ],
    [
      'members without a monitor have a port that the Service does not use',
      { members: [web(POD_11, null, { port: 80 })] },
      'wrong-port',
      'all',
    ],
    [
      'the BIG-IP selects a member whose pod is gone',
      { members: [web(POD_11), web(POD_12)], serviceSlices: createReading([ONLY_POD_11]) },
      'stale',
      'some',
    ],
    [
      "the BIG-IP selects another Service's pod",
      {
        serviceSlices: createReading([
          ONLY_POD_11,
          { ...webSlice({ [POD_12]: 12 }), service: 'shop/api' },
        ]),
      },
      'other-service',
      'some',
    ],
    [
      'a pool is empty although its Service has ready pods',
      { members: [], device: { emptyPools: [POOL] } },
      'empty',
      'all',
    ],
    [
      'the pods were lost with their node',
      {
        members: [web(POD_12, 'down')],
        nodes: NODE_12_LOST,
        serviceSlices: createReading([withUnready(webSlice({ [POD_12]: 12 }), POD_12)]),
      },
      'pods-lost-with-nodes',
      'all',
    ],
    [
      'the BIG-IP selects a closed node port, even during a rollout',
      {
        members: [nodePort(11), nodePort(12)],
        services: createReading([LOCAL_SERVICE]),
        serviceSlices: createReading([withUnready(ONLY_POD_11, '10.244.11.3')]),
      },
      'closed-node-port',
      'some',
    ],
  ])('if %s', (_, changes, problem, loss) => {
    const message = containing(
      `${loss} requests to shop/web ${problem === 'wrong-port' ? 'may fail' : 'fail'}`,
    );
    expect(judge(changes)).toMatchObject({ traffic: 'lost', ok: false, problem, loss, message });
  });

  test('if the path to a ready member is broken, although no request fails once it is down', () => {
    const members = [web(POD_11, 'up'), web(POD_12, 'down')];
    expect(judge({ members, device: { routes: [siteRoute(11)] } })).toMatchObject({
      traffic: 'lost',
      ok: false,
      problem: 'no-path',
      loss: 'some',
      message: containing('Traffic is lost: shop/web has lost 1 of 2 members.'),
    });
  });

  test('if the BIG-IP has no path to a selected member, even if no Service has its pod', () => {
    const members = [web(POD_11), web(POD_12)];
    const changes = {
      members,
      device: { routes: [siteRoute(11)] },
      serviceSlices: createReading([]),
      services: createReading([]),
    };
    expect(judge(changes)).toMatchObject({ traffic: 'lost', loss: 'some', servingCount: 1 });
  });

  test('if a path is broken, even if the virtual server is disabled', () => {
    const device = {
      routes: [siteRoute(11)],
      automap: [virtualServer(POOL, { isDisabled: true })],
    };
    const members = [web(POD_11, 'up'), web(POD_12, 'down')];
    expect(judge({ device, members })).toMatchObject({ traffic: 'lost', problem: 'no-path' });
  });
});

describe('the verdict names the application, but nothing fails', () => {
  test.each<[string, Changes, string, string]>([
    [
      'one monitor is down on a proven path',
      {
        members: [web(POD_11, 'up'), web('10.244.11.3', 'down')],
        serviceSlices: createReading([webSlice({ [POD_11]: 11, '10.244.11.3': 11 })]),
      },
      'monitor-down',
      'has members that are down',
    ],
    [
      'only another cluster serves the pool',
      {
        members: [web(POD_11, 'down'), web('10.42.0.5', 'up')],
        serviceSlices: createReading([withUnready(ONLY_POD_11, POD_11)]),
      },
      'served-elsewhere',
      'is served only from outside this cluster',
    ],
    [
      'a member outlives its pod during a rollout',
      {
        members: [web(POD_11), web(POD_12)],
        serviceSlices: createReading([withUnready(ONLY_POD_11, '10.244.12.3')]),
      },
      'stale',
      'has members without a known pod',
    ],
    [
      'members respond on a port that the Service does not use',
      { members: [web(POD_11, 'up', { port: 80 })] },
      'wrong-port',
      'has members with the wrong port',
    ],
    [
      'the pods crash on Ready nodes',
      {
        members: [web(POD_11, 'down'), web(POD_12, 'down')],
        serviceSlices: createReading([withUnready(BOTH_PODS, POD_11, POD_12)]),
      },
      'pods-not-ready',
      'has no ready pod',
    ],
    [
      'the Service has no endpoints',
      { members: [], device: { emptyPools: [POOL] }, serviceSlices: createReading([]) },
      'no-endpoints',
      'has no endpoints',
    ],
    [
      'the Service behind node ports without a monitor has no endpoints',
      { members: [nodePort(11), nodePort(12)], serviceSlices: createReading([]) },
      'no-endpoints',
      'has no endpoints',
    ],
    [
      'the virtual server is disabled, so that no client meets the stale members',
      {
        members: [web(POD_11), web(POD_12)],
        serviceSlices: createReading([ONLY_POD_11]),
        device: { automap: [virtualServer(POOL, { isDisabled: true })] },
      },
      'virtual-server-disabled',
      'has a disabled virtual server',
    ],
    [
      'all members are disabled',
      { members: [web(POD_11, 'up', { isDisabled: true })] },
      'disabled',
      'has only disabled members',
    ],
  ])('if %s', (_, changes, problem, clause) => {
    const message = containing(`shop/web ${clause}`);
    expect(judge(changes)).toMatchObject({ ok: true, problem, loss: null, message });
  });

  test('if an empty pool of ours has no known Service', () => {
    expect(judge({ device: { emptyPools: ['/k8s/old'] } }, '/k8s/old')).toMatchObject({
      ok: true,
      problem: 'empty-without-service',
      message: containing('/k8s/old is empty'),
    });
  });
});

test('a pool with only a terminating pod is draining, unless something obstructs that pod', () => {
  const slice = { ...withUnready(BOTH_PODS, POD_12), terminating: [POD_12] };
  const { applications, trafficByBigip } = diagnoseShop({
    members: [web(POD_12)],
    serviceSlices: createReading([slice]),
  });
  const [application] = applications.get('bigip-1') ?? [];
  const traffic = trafficByBigip.get('bigip-1');
  assert(application && traffic);

  expect(application).toMatchObject({ loss: 'all', isDraining: true });
  expect(addObstructions(application, () => true, traffic)).toMatchObject({
    loss: 'all',
    isDraining: false,
  });
});

describe('traffic is at risk', () => {
  const AT_RISK = { traffic: 'verified', atRisk: true, ok: false, loss: null };

  test('if the standby unit has no routes, although clients are served now', () => {
    const standby = { routes: [], members: [web(POD_11, 'down'), web(POD_12, 'down')] };
    const message = containing('Clients are served now, but a failover to bigip-2 would lose');
    expect(judge({ standby })).toMatchObject({ ...AT_RISK, message });
  });

  test('if a Ready node without members has no route', () => {
    const changes = {
      members: [web(POD_11, 'up')],
      serviceSlices: createReading([ONLY_POD_11]),
      device: { routes: [siteRoute(11)] },
    };
    expect(judge(changes)).toMatchObject(AT_RISK);
  });
});

describe('nothing is wrong', () => {
  const HEALTHY = { traffic: 'verified', atRisk: false, ok: true, problem: null };
  const ONE_DOWN = [web(POD_11, 'up'), web(POD_12, 'down')];

  test('if externalTrafficPolicy: Local closes a monitored node port', () => {
    const members = [nodePort(11, 'up'), nodePort(12, 'down')];
    const changes = {
      members,
      services: createReading([LOCAL_SERVICE]),
      serviceSlices: createReading([ONLY_POD_11]),
    };
    expect(judge(changes)).toMatchObject(HEALTHY);
  });

  test.each([
    ['are read', [withUnready(BOTH_PODS, POD_12)]],
    ['cannot be read', 'no permission'],
  ])('if a NotReady node has lost its route, and the EndpointSlices %s', (_, serviceSlices) => {
    const device = { routes: [siteRoute(11)] };
    const changes = {
      members: ONE_DOWN,
      nodes: NODE_12_LOST,
      device,
      serviceSlices: toReading(serviceSlices),
    };
    expect(judge(changes)).toMatchObject(HEALTHY);
  });

  test('if the member of a removed node is down, and the EndpointSlices cannot be read', () => {
    const members = [web(POD_11, 'up'), web('10.244.40.2', 'down')];
    expect(judge({ members, serviceSlices: createFailedReading('no permission') })).toMatchObject(
      HEALTHY,
    );
  });
});

describe('without the EndpointSlices', () => {
  const serviceSlices = 'no permission';
  const api = (address: string, monitored: 'up' | 'down') =>
    memberOf(address, monitored, { pool: '/k8s/api' });
  const DOWN_ON_12 = [api('10.244.12.8', 'down'), api('10.244.12.9', 'down')];

  test('a selected member on a NotReady node is a warning', () => {
    const changes = {
      members: [web(POD_11), web(POD_12)],
      nodes: NODE_12_LOST,
      serviceSlices: createFailedReading(serviceSlices),
    };
    expect(judge(changes)).toMatchObject({
      problem: 'node-not-ready',
      loss: null,
      servingCount: 1,
    });
  });

  test('a pool that is down everywhere does not condemn its neighbours', () => {
    expect(
      judge({
        members: [web(POD_12), ...DOWN_ON_12],
        serviceSlices: createFailedReading(serviceSlices),
      }).loss,
    ).toBeNull();
  });

  test('a pool that is down on only one node condemns its neighbours there, unless they reply', () => {
    const members = [web(POD_12), ...DOWN_ON_12, api('10.244.11.8', 'up')];
    expect(judge({ members, serviceSlices: createFailedReading(serviceSlices) }).problem).toBe(
      'node-silent',
    );
    expect(
      judge({
        members,
        serviceSlices: createFailedReading(serviceSlices),
        answers: { [POD_12]: true },
      }).problem,
    ).toBeNull();
  });
});

describe('a retired pool', () => {
  const retiredMember = memberOf('10.244.12.99', null, { pool: '/Common/old' });
  const changes = {
    members: [web(POD_11, 'up'), retiredMember],
    serviceSlices: createReading([ONLY_POD_11]),
  };

  test('is a warning', () => {
    const expected = { traffic: 'verified', ok: true, problem: 'retired' };
    expect(judge(changes, '/Common/old')).toMatchObject(expected);
  });

  test('is not pinged in place of its node', () => {
    const { trafficByBigip, observed } = diagnoseShop(changes);
    const pings = [...trafficByBigip.values()].flatMap((traffic) =>
      selectInitialPings(selectProbeTargets(traffic, observed)),
    );
    expect(pings).toEqual(['10.244.12.0']);
  });
});

describe('the verdict says what it covers', () => {
  test('by counting the pools and nodes', () => {
    expect(judge().message).toBe('Traffic is verified for 1 pool on 2 nodes.');
  });

  test('if only the standby unit was read', () => {
    const { message } = judge({ device: { failoverState: 'standby' } });
    expect(message).toContain('Traffic is not verified: doctor read no active unit.');
  });

  test("if no pool is this cluster's, in which case missing routes fail but lose nothing", () => {
    const members = [memberOf('10.42.0.5', 'up', { pool: '/other/web' })];
    expect(judge({ members, device: { routes: [] } })).toMatchObject({
      traffic: 'not-verified',
      ok: false,
      message: containing('No pool on bigip-1 belongs to this cluster'),
    });
  });

  test("and the API server's pool verifies nothing", () => {
    const members = [memberOf('10.1.10.11', 'up', { pool: '/Common/api-server', port: 6443 })];
    const device = { automap: [virtualServer('/Common/api-server')] };
    expect(judge({ members, device }).traffic).toBe('not-verified');
  });
});
