import { describe, expect, it } from 'vitest';
import type { CheckId } from '../../../../../../src/commands/doctor/pure/check.ts';
import { checkPoolHealth } from '../../../../../../src/commands/doctor/pure/checks/connectivity/pools.ts';
import type { Diagnosis } from '../../../../../../src/commands/doctor/pure/diagnose.ts';
import {
  BREAKS_ALL_PATHS,
  breaksPathsTo,
  type Impact,
} from '../../../../../../src/commands/doctor/pure/findings.ts';
import { listDisplaySections } from '../../../../../../src/commands/doctor/pure/report/sections.ts';
import { getObservedLeases } from '../../../../../../src/core/leases/leases.ts';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import type { ServiceSlice } from '../../../../../../src/core/model/pod.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../../snapshots.ts';
import {
  diagnoseSite,
  kubeNode,
  NOT_READ,
  type Parts,
  read,
  runChecks,
  trafficOf,
} from '../observations.ts';

const [A1, A2, A3] = ['10.244.11.2', '10.244.11.3', '10.244.11.4'];
const [B1, B2] = ['10.244.12.2', '10.244.12.3'];
const [NODE_A, NODE_B] = ['10.1.10.11', '10.1.10.12'];

const site = buildSite({
  cni: 'pod-cidr',
  network: { Network: '10.244.0.0/16' },
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});
const nodes = read([11, 12].map((n) => kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`] })));
const routes = [11, 12].map((n) => ({
  path: `/Common/flannel-10.244.${n}.0-24`,
  network: `10.244.${n}.0/24`,
  gateway: `10.1.10.${n}`,
  description: 'flannel-bigip site-a',
}));

const FIELDS_BY_STATE = {
  up: { monitored: 'up' },
  down: { monitored: 'down' },
  unmonitored: { monitored: null },
  checking: { monitored: null, isChecking: true },
  offline: { monitored: null, isForcedOffline: true },
} as const;

function pool(
  name: string,
  state: keyof typeof FIELDS_BY_STATE,
  addresses: string[],
  port = 8080,
): PoolMember[] {
  return addresses.map((address) => ({
    pool: `/k8s/${name}`,
    address,
    port,
    ...FIELDS_BY_STATE[state],
  }));
}

function slice(
  service: string,
  ready: string[],
  notReady: string[] = [],
  port = 8080,
): ServiceSlice {
  return { service: `shop/${service}`, ports: ['http'], targetPorts: [port], ready, notReady };
}

function diagnosePools(pools: PoolMember[][], parts: Parts = {}) {
  const bigip = read({ ...UNCONFIGURED_DEVICE, routes, members: pools.flat() });
  return diagnoseSite({ site, nodes, etcd: NOT_READ, host: NOT_READ, bigip, ...parts });
}

function checkPools(pools: PoolMember[][], parts: Parts = {}, checkId: CheckId = 'bigip-pools') {
  return diagnosePools(pools, parts).checks.filter(({ id }) => id === checkId);
}

/** Runs the pool check after another check has failed. */
function checkPoolsAfter(id: CheckId, impact: Impact, pools: PoolMember[][]) {
  const diagnosis = diagnosePools(pools);
  const leases = getObservedLeases(diagnosis.observed, site);
  const checks = runChecks((report) => {
    report.problem(id, { message: 'broken', subjects: ['bigip-1'], impact });
    checkPoolHealth(trafficOf(diagnosis), { ...diagnosis, report, leases });
  }, diagnosis);
  return checks.filter((check) => check.id === 'bigip-pools' && check.status !== 'pass');
}

const result = (status: string, text: string) => ({
  status,
  message: expect.stringContaining(text),
});

const WEB = pool('web', 'up', [A1, B1]);
const WEB_SLICE = slice('web', [A1, B1]);
const VERIFIED = { status: 'pass' };

describe('a pool whose members are all down', () => {
  it('fails and is named although another pool is up on the same nodes', () => {
    expect(checkPools([WEB, pool('cms', 'down', [A2])])).toMatchObject([
      {
        ...result('fail', 'every member of pool /k8s/cms as down'),
        effect: 'lost',
        advice: expect.stringContaining('1. A network policy blocks the BIG-IP.'),
      },
      VERIFIED,
    ]);
  });

  it('fails if its members were on a node that has been removed', () => {
    expect(checkPools([WEB, pool('cms', 'down', ['10.244.13.2'])])[0]).toMatchObject(
      result('fail', '/k8s/cms'),
    );
  });

  it('is a warning about the application if the pods are not ready', () => {
    const serviceSlices = [slice('cms', [], [A2, B2])];
    expect(
      checkPools([pool('cms', 'down', [A2, B2])], { serviceSlices: createReading(serviceSlices) }),
    ).toMatchObject([result('warn', 'shop/cms: none of its pods is ready')]);
  });

  it.each([
    ['only some pods are not ready', [slice('cms', [B2], [A2])], 'listen on the monitored port'],
    [
      'ready pods are not members',
      [slice('cms', [A3], [A2, B2])],
      'Correct the members where the pool is declared',
    ],
    [
      'ready pods reuse the addresses of terminating ones',
      [slice('cms', [A2, B2], [A2, B2])],
      'network policy',
    ],
    ['the members have the wrong port', [slice('cms', [A2, B2], [], 80)], 'targetPort'],
  ])('fails if %s', (_, slices, advice) => {
    const serviceSlices = [WEB_SLICE, ...slices];
    expect(
      checkPools([WEB, pool('cms', 'down', [A2, B2])], {
        serviceSlices: createReading(serviceSlices),
      }),
    ).toMatchObject([{ status: 'fail', advice: expect.stringContaining(advice) }, VERIFIED]);
  });

  it('is a warning if members outside the cluster serve its clients', () => {
    const pools = [WEB, pool('cms', 'down', [A2]), pool('cms', 'up', ['192.0.2.7'])];
    expect(checkPools(pools)).toMatchObject([result('warn', 'outside the cluster'), VERIFIED]);
  });

  it('is not reported if the site file ignores it', () => {
    const parts = {
      site: { ...site, ignorePools: ['/k8s/cms'] },
      serviceSlices: createReading([WEB_SLICE]),
    };
    const pools = [WEB, pool('cms', 'down', [A2])];
    expect(checkPools(pools, parts)).toMatchObject([result('pass', 'Ignored: pool /k8s/cms')]);
    expect(checkPools(pools, parts, 'bigip-pool-members')).toMatchObject([{ status: 'pass' }]);
  });

  it('is reported together with its nodes in a total outage', () => {
    expect(checkPools([pool('web', 'down', [A1, B1])])).toMatchObject([
      result('fail', 'No pod on node-11, node-12 is up'),
    ]);
  });
});

describe('the count of members that are up', () => {
  const listShownMessages = (diagnosis: Diagnosis) =>
    listDisplaySections(diagnosis).flatMap(({ checks }) => checks.map(({ message }) => message));
  const COUNT = 'bigip-1 has 2 members in 2 pools: 1 up, 1 down';
  const pools = [pool('web', 'up', [B1]), pool('cms', 'down', [A2])];

  it.each([
    ['fails', routes],
    ['shows the symptom of a missing route', routes.slice(1)],
  ])('is not shown as a pass if the same check %s, but stays in JSON', (_, deviceRoutes) => {
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes: deviceRoutes, members: pools.flat() });
    const diagnosis = diagnosePools(pools, { bigip, pings: { answers: {} } });
    expect(listShownMessages(diagnosis)).not.toContain(COUNT);
    expect(diagnosis.checks).toContainEqual(expect.objectContaining({ message: COUNT }));
  });

  it('is shown beside a warning', () => {
    const serviceSlices = [slice('web', [B1]), slice('cms', [], [A2])];
    expect(
      listShownMessages(diagnosePools(pools, { serviceSlices: createReading(serviceSlices) })),
    ).toContain(COUNT);
  });
});

describe('members without a monitor result', () => {
  it.each([
    ['offline', result('warn', 'pool /k8s/cms in this cluster is disabled or forced offline')],
    ['checking', result('skip', 'pool /k8s/cms have no result yet')],
    ['unmonitored', result('skip', 'no health monitors for members of pool /k8s/cms')],
  ] as const)('are reported for a pool in which all are %s', (state, expected) => {
    expect(checkPools([WEB, pool('cms', state, [A2, B2])])).toMatchObject([expected, VERIFIED]);
  });

  it('do not hide that all other members are down if they are forced offline', () => {
    expect(
      checkPools([WEB, pool('cms', 'offline', [A2]), pool('cms', 'down', [B2])])[0]?.status,
    ).toBe('fail');
  });

  it('are counted in a pool that is up', () => {
    const pools = [WEB, pool('web', 'checking', [A2]), pool('web', 'offline', [B2])];
    expect(checkPools(pools)).toMatchObject([
      result('pass', '4 members in 1 pool: 2 up, 1 forced offline, 1 being checked'),
    ]);
  });
});

describe('a node whose members are all down', () => {
  const pools = [pool('web', 'up', [B1]), pool('web', 'down', [A1, A2])];

  it('fails, while the other node is verified', () => {
    expect(checkPools(pools)).toMatchObject([
      { status: 'fail', effect: 'lost', nodes: ['node-11'] },
      VERIFIED,
    ]);
    expect(trafficOf(diagnosePools(pools)).nodes.get('node-12')?.state).toBe('verified');
  });

  it('is not blamed for pods that are not ready', () => {
    const serviceSlices = [slice('web', [B1], [A1, A2])];
    expect(checkPools(pools, { serviceSlices: createReading(serviceSlices) })).toMatchObject([
      result('pass', '1 up, 2 down'),
    ]);
  });

  it('is blamed if the same port works on another node, although no Service uses it', () => {
    const serviceSlices = [slice('web', [A1, A2, B1], [], 80)];
    expect(checkPools(pools, { serviceSlices: createReading(serviceSlices) })[0]).toMatchObject(
      result('fail', 'on node-11'),
    );
  });

  it('fails although its node port is up', () => {
    expect(checkPools([...pools, pool('np', 'up', [NODE_A], 30080)])[0]).toMatchObject(
      result('fail', 'on node-11'),
    );
  });
});

describe('a pool of node addresses', () => {
  it('names the nodes on which its node port is down', () => {
    const pools = [pool('np', 'up', [NODE_A], 30080), pool('np', 'down', [NODE_B], 30080)];
    expect(checkPools(pools)).toMatchObject([result('pass', 'Node ports are down on node-12.')]);
  });

  it('passes both checks if it is up only on the node with the pod', () => {
    const pools = [pool('np', 'up', [NODE_A], 30080), pool('np', 'down', [NODE_B], 30080)];
    const parts = { serviceSlices: createReading([WEB_SLICE]) };
    expect(checkPools(pools, parts)).toMatchObject([VERIFIED]);
    expect(diagnosePools(pools, parts).verdict.message).toBe(
      'Traffic is verified for 1 pool on 1 node.',
    );
    expect(checkPools(pools, parts, 'bigip-pool-members')).toMatchObject([{ status: 'pass' }]);
  });

  it.each([
    ['its own host-network pods are not ready', 8080, 'warn'],
    ['only host-network pods on another port are not ready', 9100, 'fail'],
  ])('is down while %s', (_, port, status) => {
    const serviceSlices = [slice('host', [], [NODE_A, NODE_B], port)];
    expect(
      checkPools([pool('host', 'down', [NODE_A, NODE_B])], {
        serviceSlices: createReading(serviceSlices),
      }),
    ).toMatchObject([{ status }]);
  });
});

it('evaluates pools of pods and of nodes in a cluster without pod subnets', () => {
  const pools = [
    pool('web', 'up', ['172.31.0.5']),
    pool('cms', 'down', ['172.31.0.6']),
    pool('np', 'down', [NODE_B], 30080),
    pool('foreign', 'down', ['172.31.0.7']),
  ];
  const checks = checkPools(pools, {
    nodes: read([kubeNode(11), kubeNode(12)]),
    serviceSlices: createReading([slice('web', ['172.31.0.5']), slice('cms', ['172.31.0.6'])]),
    pods: createReading([{ node: 'node-11', ip: '172.31.0.5', service: 'shop/web' }]),
  });
  expect(checks).toMatchObject([result('fail', 'pools /k8s/cms, /k8s/np as down'), VERIFIED]);
});

it('warns about a wrong port even if a ping monitor marks the members as up', () => {
  const checks = checkPools(
    [pool('web', 'up', [A1, B1], 80)],
    { serviceSlices: createReading([WEB_SLICE]) },
    'bigip-pool-members',
  );
  expect(checks).toMatchObject([
    result('warn', 'use port 80, but Services reach those pods on port 8080'),
  ]);
});

describe('the cause of a pool that is down', () => {
  const lostA = breaksPathsTo(['node-11']);

  it('is an earlier failure only if that explains every member', () => {
    const pools = [pool('one', 'down', [A1]), pool('both', 'down', [A2, B2])];
    const bigip = read({ ...UNCONFIGURED_DEVICE, routes: routes.slice(1), members: pools.flat() });
    expect(checkPools(pools, { bigip, pings: { answers: {} } })).toMatchObject([
      result('fail', '/k8s/both'),
      { ...result('skip', '/k8s/one'), because: 'bigip-routes' },
    ]);
  });

  it.each([
    ['other pods on the node are up', [WEB, pool('cms', 'down', [A2])]],
    ['the members are node addresses', [pool('np', 'down', [NODE_A], 30080)]],
  ])('is not a route if %s', (_, pools) => {
    expect(checkPoolsAfter('bigip-routes', BREAKS_ALL_PATHS, pools)).toMatchObject([
      { status: 'fail' },
    ]);
  });

  it('can be a missing ARP entry although other pods on the node are up', () => {
    expect(checkPoolsAfter('bigip-arp', lostA, [WEB, pool('cms', 'down', [A2])])).toMatchObject([
      { because: 'bigip-arp' },
    ]);
  });
});
