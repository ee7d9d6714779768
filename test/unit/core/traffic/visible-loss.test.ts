import { describe, expect, it } from 'vitest';
import { createReading } from '../../../../src/core/model/reading.ts';
import {
  type ApplicationParts,
  diagnoseApplications,
  HTTP_PORT,
  members,
  NODE_IPS,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../../commands/doctor/pure/application-site.ts';
import { buildClusterSite, flannelNode } from '../../commands/doctor/pure/node-cluster.ts';

const CART_POD = '10.244.13.2';
const GONE = ['10.244.11.7', '10.244.12.7', '10.244.13.7'];
const NODE_PORTS = { ports: [{ ...HTTP_PORT, nodePort: 30080 }] };

describe('a pool without a member of this cluster, reached over BGP', () => {
  /** CIS names the BIG-IP by an alias, so its partition proves nothing. The pool of shop/cart works. */
  function diagnoseBeside(poolMembers: ReturnType<typeof members>, parts: ApplicationParts = {}) {
    return diagnoseApplications({
      cis: { bigipHost: 'lb.example.net', makesRoutes: false },
      services: [
        service('web', WEB_PODS, { ...NODE_PORTS, labelledPool: '/retail/web/main' }),
        service('cart', [CART_POD]),
      ],
      pings: { answers: Object.fromEntries([...WEB_PODS, CART_POD].map((ip) => [ip, true])) },
      ...parts,
      device: {
        routes: [],
        routingProtocols: { 0: ['BGP'] },
        members: [...members([CART_POD], 'up', { pool: '/k8s/Shared/cart' }), ...poolMembers],
        ...parts.device,
      },
    });
  }

  it.each([
    ['AS3 labels name it', members(GONE, 'down', { pool: '/retail/web/main' })],
    [
      'AS3 labels name it, and it has no monitor',
      members(GONE, null, { pool: '/retail/web/main' }),
    ],
    ["it has CIS's name, beside a pool of ours", members(GONE, 'down')],
    [
      'it has that name, and holds replaced nodes',
      members(['10.1.10.77'], 'down', { port: 30080 }),
    ],
  ])('is ours and lost if %s', (_, poolMembers) => {
    expect(diagnoseBeside(poolMembers).text).toContain('all requests to shop/web fail');
  });

  it.each([
    ["only CIS's name", members(GONE, 'down', { pool: '/staging/Shared/web_80_shop' }), {}],
    ['only a node port', members(['10.1.10.77'], 'down', { pool: '/x/y', port: 30080 }), {}],
    [
      'labels, but members in another network',
      members(['10.9.0.2'], 'down', { pool: '/retail/web/main' }),
      {},
    ],
    [
      'only a DNS name',
      [],
      {
        emptyPools: ['/x/y'],
        fqdnTemplates: [{ pool: '/x/y', name: 'web.shop.svc.cluster.local' }],
      },
    ],
  ])('may be ours with %s', (_, poolMembers, device) => {
    const { traffic, problem } = diagnoseBeside(poolMembers, { device });
    expect(traffic).toBe('verified');
    expect(problem).toMatchObject({
      status: 'warn',
      message: expect.stringContaining('may belong'),
      advice: expect.stringContaining('--ignore'),
    });
  });

  it.each([
    ['has no sign', members(GONE, 'down', { pool: '/x/y' })],
    ['serves clients', members(['10.9.0.2'], 'up', { pool: '/retail/web/main' })],
    ['is ignored', members(GONE, 'down', { pool: '/staging/Shared/web_80_shop' })],
  ])('is no problem if it %s', (_, poolMembers) => {
    const site = { ...buildClusterSite({}), ignorePools: ['/staging/Shared/web_80_shop'] };
    expect(diagnoseBeside(poolMembers, { site }).problem).toBeUndefined();
  });
});

it('does not advise deleting a retired pool that an iRule may select', () => {
  const adviseWith = (rules: string[]) =>
    diagnoseApplications({
      device: {
        members: [...members(WEB_PODS, 'up'), ...members(GONE, 'down', { pool: '/Common/old' })],
        automap: [
          { path: '/Common/front', pool: WEB_POOL, rules, trafficGroup: '/Common/traffic-group-1' },
        ],
      },
    }).text;
  expect(adviseWith([])).toContain('delete');
  expect(adviseWith(['/Common/pick'])).not.toContain('delete');
  expect(adviseWith(['/Common/pick'])).toContain('An iRule may still select');
});

describe('three unmonitored members whose pods are gone', () => {
  it.each([
    ['one pod that keeps crashing', ['10.244.13.8'], [], true, true],
    [
      'three pods that are starting',
      ['10.244.13.8', '10.244.13.9', '10.244.13.10'],
      [],
      true,
      false,
    ],
    ['a pod that terminates', ['10.244.13.8'], ['10.244.13.8'], true, false],
    ['a pod that is stuck on a lost node', ['10.244.13.8'], ['10.244.13.8'], false, true],
  ])('count as a loss or as a rollout beside %s', (_, notReady, terminating, isReady, isLost) => {
    const nodeByIP = Object.fromEntries(notReady.map((ip) => [ip, 'node-13']));
    const { traffic } = diagnoseApplications({
      nodes: [flannelNode(11), flannelNode(12), flannelNode(13, { isReady })],
      device: { members: members([...WEB_PODS, ...GONE], null) },
      observed: {
        serviceSlices: createReading([
          {
            service: 'shop/web',
            ports: ['http'],
            ready: WEB_PODS,
            notReady,
            terminating,
            nodeByIP,
          },
        ]),
      },
    });
    expect(traffic === 'lost').toBe(isLost);
  });
});

it.each([
  ['fail', { '10.1.10.11': true, '10.1.10.13': false }],
  ['warn', { '10.1.10.11': false, '10.1.10.13': false }],
  ['warn', { '10.1.10.11': true, '10.1.10.13': true }],
])('gives %s for a NotReady node in an unmonitored pool, with the pings %o', (status, answers) => {
  const { problem } = diagnoseApplications({
    nodes: [flannelNode(11), flannelNode(12), flannelNode(13, { isReady: false })],
    services: [service('web', WEB_PODS, NODE_PORTS)],
    device: { members: members(NODE_IPS, null, { port: 30080 }) },
    pings: { answers },
  });
  expect(problem).toMatchObject({ id: 'bigip-pools', status });
});

it.each([
  ['lost', 'tcp', []],
  ['verified', 'tcp', [WEB_POOL]],
  ['verified', 'udp', []],
])(
  'calls traffic %s if %s packets from a SNAT pool get replies in the pools %o',
  (expected, protocol, replyingPools) => {
    const { traffic } = diagnoseApplications({
      device: {
        members: members(WEB_PODS, 'up'),
        automap: [],
        otherVirtuals: [{ path: '/k8s/front', pool: WEB_POOL, snatPool: '/k8s/snat', protocol }],
        snatPools: [{ path: '/k8s/snat', addresses: ['10.1.10.200'] }],
      },
      pings: { oneWayMembers: members(WEB_PODS.slice(0, 1), 'up'), replyingPools },
    });
    expect(traffic).toBe(expected);
  },
);

it.each([
  ['fail', 'clients connect', {}, []],
  ['warn', 'no client connects', { hasOnlyOldConnections: true }, []],
  [undefined, 'its monitor and another member contradict the counters', {}, [WEB_POOL]],
] as const)(
  'gives the status %s to a silent endpoint outside the cluster if %s',
  (status, _, counters, replyingPools) => {
    const outsideMembers = members(['10.9.0.2'], 'up');
    const oneWayMembers = outsideMembers.map((member) => ({ ...member, ...counters }));
    const slice = { service: 'shop/web', ports: ['http'], ready: WEB_PODS, notReady: [] };
    const { problem, text } = diagnoseApplications({
      device: { members: [...members(WEB_PODS, 'up'), ...outsideMembers] },
      pings: { oneWayMembers, replyingPools },
      observed: { serviceSlices: createReading([{ ...slice, withoutPod: ['10.9.0.2'] }]) },
    });
    expect(problem?.status, text).toBe(status);
    expect(text.includes('gets none back')).toBe(status !== undefined);
  },
);

describe('a member of lower priority', () => {
  const diagnoseWith = (address: string, monitored: 'up' | 'down', priorityGroup: number) =>
    diagnoseApplications({
      services: [service('web', WEB_PODS), service('sorry', [CART_POD])],
      device: {
        members: [
          ...members(WEB_PODS, monitored, { priorityGroup: 10 }),
          ...members([address], 'up', { priorityGroup }),
        ],
      },
    });

  it.each(['10.9.0.2', CART_POD])('at %s does not hide that all ready pods are down', (address) => {
    expect(diagnoseWith(address, 'down', 1).text).toMatch(
      /FAIL bigip-pools.*sorry page.*may be lost: shop\/web is served only by members of lower priority/s,
    );
    expect(diagnoseWith(address, 'up', 1).traffic).toBe('verified');
  });

  it('differs from a foreign member of the same priority, which serves the application', () => {
    expect(diagnoseWith('10.9.0.2', 'down', 10).traffic).not.toBe('lost');
  });
});

it.each([
  ['down', true],
  [null, false],
] as const)(
  'judges a Service whose endpoints are not pods by its monitors: %s',
  (monitored, isLost) => {
    const slice = {
      service: 'shop/web',
      ports: ['http'],
      ready: [],
      notReady: [],
      withoutPod: WEB_PODS,
    };
    const { traffic } = diagnoseApplications({
      device: { members: members(WEB_PODS, monitored) },
      observed: { serviceSlices: createReading([slice]) },
    });
    expect(traffic === 'lost').toBe(isLost);
  },
);

it('does not blame one hung pod on its unmonitored neighbour over BGP', () => {
  const { text } = diagnoseApplications({
    services: [service('web', WEB_PODS), service('cart', ['10.244.11.3'])],
    device: {
      routes: [],
      routingProtocols: { 0: ['BGP'] },
      members: [
        ...members(['10.244.11.2'], 'down'),
        ...members(['10.244.12.2'], 'up'),
        ...members(['10.244.11.3'], null, { pool: '/k8s/Shared/cart' }),
      ],
    },
  });
  expect(text).toContain('shop/web');
  expect(text).not.toContain('shop/cart');
});

it("needs no pod routes for dead node ports, even beside another cluster's pool of the same name", () => {
  const { problem } = diagnoseApplications({
    services: [service('web', WEB_PODS, NODE_PORTS)],
    device: {
      routes: [],
      members: [
        ...members(['10.1.10.77'], 'down', { pool: '/x/y', port: 30080 }),
        ...members(GONE, 'down', { pool: '/staging/Shared/web_80_shop' }),
      ],
    },
  });
  expect(problem?.status).toBe('warn');
});
