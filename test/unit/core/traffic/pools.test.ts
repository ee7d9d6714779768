import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../src/core/model/bigip/objects.ts';
import { createFailedReading, createReading } from '../../../../src/core/model/reading.ts';
import type { KubeService } from '../../../../src/core/model/service.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { isReached } from '../../../../src/core/traffic/routing/reachability.ts';
import {
  DEFAULT_ROUTE,
  memberOf,
  modelTraffic,
  siteRoute,
  virtualServer,
  webSlice,
} from './cluster.ts';

const POD = '10.244.11.5';
const WITH_POD = { serviceSlices: createReading([webSlice({ [POD]: 11 })]) };
const UNREADABLE = { serviceSlices: createFailedReading('forbidden') };
const WEB: KubeService = {
  name: 'shop/web',
  ports: [{ name: 'http', protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 30080 }],
  loadBalancerIPs: ['192.0.2.7'],
};

const cis = (bigipHost?: string) => ({
  cisDeployments: [
    {
      name: 'cis',
      version: null,
      tunnel: null,
      agent: null,
      makesRoutes: false,
      partition: 'apps',
      ...(bigipHost && { bigipHost }),
    },
  ],
});

type Case = [string, Partial<DeviceState>, Partial<ObservedState>, string];

describe('the owner of a pool', () => {
  const manualRoute = { ...siteRoute(11), path: '/Common/manual', description: null };
  const peer = { hostname: 'lb-b.example.com', failoverState: 'standby', address: '10.1.1.246' };
  const holding = (...addresses: string[]) => ({
    members: addresses.map((address) => memberOf(address)),
  });

  it.each<Case>([
    ['a node address', holding('10.1.10.11'), {}, 'ours node-address'],
    [
      'a load balancer address',
      holding('192.0.2.7'),
      { services: createReading([WEB]) },
      'ours load-balancer-address',
    ],
    [
      'an old pod behind a stale route',
      { ...holding('10.244.99.5'), routes: [siteRoute(99)] },
      {},
      'ours behind-site-route',
    ],
    [
      'an old pod behind a manual route to its node',
      { ...holding(POD), routes: [manualRoute] },
      {},
      'ours path-to-node',
    ],
    [
      "no members, and the path in a Service's labels",
      { emptyPools: ['/shop/app/web'] },
      { ...WITH_POD, services: createReading([{ ...WEB, labelledPool: '/shop/app/web' }]) },
      'ours service-labels',
    ],
    [
      "another cluster's pods, and the path in a Service's labels",
      holding('10.9.0.1'),
      {
        ...WITH_POD,
        services: createReading([{ ...WEB, labelledPool: memberOf('10.9.0.1').pool }]),
      },
      'foreign not-in-cluster',
    ],
    ['pods without a route', holding(POD), WITH_POD, 'ours endpoints'],
    [
      'a pod without a route, and more pods of another cluster',
      holding(POD, '10.9.0.1', '10.9.0.2'),
      WITH_POD,
      'ours endpoints',
    ],
    [
      'one pod address among virtual machines',
      holding(POD, '10.244.11.6', '10.244.11.7'),
      WITH_POD,
      'foreign not-in-cluster',
    ],
    [
      'a virtual machine in a pod subnet',
      { ...holding(POD), routes: [DEFAULT_ROUTE] },
      {},
      'foreign not-in-cluster',
    ],
    [
      'that address, if EndpointSlices are unreadable',
      holding(POD),
      UNREADABLE,
      'unknown endpoints-not-read',
    ],
    [
      'old pods, in the partition of CIS',
      { ...holding(POD), managementAddress: '10.1.1.245' },
      cis('10.1.1.245'),
      'ours cis-partition',
    ],
    [
      'old pods, if CIS targets the peer',
      { ...holding(POD), peers: [peer] },
      cis('lb-b'),
      'ours cis-partition',
    ],
    [
      'old pods, if CIS targets another BIG-IP',
      holding(POD),
      cis('10.9.9.9'),
      'foreign not-in-cluster',
    ],
    ['old pods, if the target of CIS is unknown', holding(POD), cis(), 'foreign not-in-cluster'],
    [
      'our pods in a route domain without a path',
      holding(`${POD}%2`),
      WITH_POD,
      'ours misplaced-endpoints',
    ],
    [
      'our nodes in a route domain without a path',
      holding('10.1.10.11%2'),
      {},
      'ours misplaced-endpoints',
    ],
    [
      'old pods in the partition of CIS, in a route domain without a path',
      { ...holding(`${POD}%2`), managementAddress: '10.1.1.245' },
      cis('10.1.1.245'),
      'ours cis-partition',
    ],
    [
      'our addresses in a route domain with a path to the pod range',
      { ...holding(`${POD}%2`), routes: [{ ...manualRoute, network: '10.244.12.0%2/24' }] },
      WITH_POD,
      'foreign other-route-domain',
    ],
    [
      'nothing, under the name of a Service',
      { emptyPools: ['/apps/web_80_shop'] },
      { services: createReading([WEB]) },
      'foreign not-in-cluster',
    ],
    [
      'nothing, under the name of a Service, if the target of CIS is unknown',
      { emptyPools: ['/apps/web_80_shop'] },
      { ...cis(), services: createReading([WEB]) },
      'ours cis-pool-name',
    ],
    [
      'nothing, under the name of a Service, if CIS targets another BIG-IP',
      { emptyPools: ['/apps/web_80_shop'] },
      { ...cis('10.9.9.9'), services: createReading([WEB]) },
      'foreign not-in-cluster',
    ],
    [
      'nothing, under another name, if the target of CIS is unknown',
      { emptyPools: ['/apps/api_80_shop'] },
      { ...cis(), services: createReading([WEB]) },
      'foreign not-in-cluster',
    ],
  ])('that holds %s', (_, device, cluster, expected) => {
    const { pools } = modelTraffic(device, cluster);
    expect(pools.map(({ owner, reason }) => `${owner} ${reason}`)).toEqual([expected]);
  });

  it('is remembered only while the pool is empty or holds dead pod addresses', () => {
    const options = { rememberedPools: new Set(['/apps/web']) };
    expect(modelTraffic({ emptyPools: ['/apps/web'] }, {}, options).pools).toMatchObject([
      { owner: 'ours', state: 'empty' },
    ]);
    const findOwner = (member: PoolMember) =>
      modelTraffic({ members: [member] }, {}, options).pools[0]?.owner;
    expect(findOwner(memberOf('10.244.99.5', 'down'))).toBe('ours');
    expect(findOwner(memberOf('10.244.99.5', 'up'))).toBe('foreign');
    expect(findOwner(memberOf('10.9.0.1', 'down'))).toBe('foreign');
  });
});

describe('a pool that clusters share', () => {
  const members = [
    memberOf(POD, 'down'),
    memberOf('10.244.12.5', 'up'),
    memberOf('10.9.0.1', 'up'),
  ];
  const traffic = modelTraffic({ members, routes: [siteRoute(11), DEFAULT_ROUTE] }, WITH_POD);

  it('is served by its foreign members, which are never stale', () => {
    expect(traffic.pools).toMatchObject([
      {
        owner: 'ours',
        state: 'served-elsewhere',
        members: [{ kind: 'pod' }, { kind: 'foreign' }, { kind: 'foreign' }],
      },
    ]);
    expect(traffic.poolDifferences).toEqual([]);
  });

  it('proves no path through a foreign member, but still protects that member', () => {
    expect(traffic.nodes.get('node-12')?.cause).toBe('no-path');
    expect(traffic.trace('anyone').map(isReached)).toEqual([true, true]);
  });
});

describe('the Service of a pool', () => {
  const findService = (path: string, members: PoolMember[], services: KubeService[]) => {
    const device = {
      members: members.map((member) => ({ ...member, pool: path })),
      emptyPools: members.length > 0 ? [] : [path],
    };
    const options = { rememberedPools: new Set([path]) };
    const [pool] = modelTraffic(
      device,
      { ...WITH_POD, services: createReading(services) },
      options,
    ).pools;
    return pool?.service && `${pool.service.name} by ${pool.service.foundBy}`;
  };

  it('is found by labels first, then by its name, and then by its members', () => {
    const labelled = { ...WEB, name: 'shop/api', labelledPool: '/apps/web_80_shop', ports: [] };
    expect(findService('/apps/web_80_shop', [], [WEB, labelled])).toBe('shop/api by labels');
    expect(findService('/apps/web_80_shop', [], [WEB])).toBe('shop/web by name');
    expect(findService('/apps/x', [memberOf(POD)], [])).toBe('shop/web by members');
  });

  it.each([
    ['node port', memberOf('10.1.10.11', null, { port: 30080 })],
    ['load balancer address', memberOf('192.0.2.7')],
  ])('is found by a %s', (_, member) => {
    expect(findService('/apps/x', [member], [WEB])).toBe('shop/web by members');
  });

  it('is unknown if two Services yield its name', () => {
    const services = ['a/b-80-c', '80-c/x'].map((name) => ({ ...WEB, name }));
    const twins = [
      { ...WEB, name: 'c-80-d/b' },
      { ...WEB, name: 'd/b-80-c' },
    ];
    expect(findService('/apps/b_80_c_80_a', [], services)).toBe('a/b-80-c by name');
    expect(findService('/apps/b_80_c_80_d', [], twins)).toBeNull();
  });
});

describe('a pool without a Service', () => {
  const other = virtualServer('/apps/other');
  const policies = [{ path: '/apps/hosts', pools: ['/apps/web'] }];
  const withRule = virtualServer(null, { rules: ['/apps/select'] });

  it.each<[string, Partial<DeviceState>, Partial<ObservedState>, boolean]>([
    ['nothing names it', {}, {}, true],
    ['a virtual server names it', { automap: [virtualServer('/apps/web')] }, {}, false],
    ['a policy names it', { policies }, {}, false],
    [
      'a route names it',
      { routes: [{ ...DEFAULT_ROUTE, gateway: null, pool: '/apps/web' }] },
      {},
      false,
    ],
    ['a virtual server in its partition has an iRule', { automap: [withRule] }, {}, false],
    [
      'only another partition has iRules',
      { automap: [{ ...withRule, path: '/Common/vs' }] },
      {},
      true,
    ],
    ['the BIG-IP has no virtual server', { automap: [] }, {}, false],
    ['it is in the partition of CIS', {}, cis(), false],
    ['the EndpointSlices are unreadable', {}, UNREADABLE, false],
    ['the policies are unreadable', { policies: undefined as never }, {}, false],
  ])('is retired or not if %s', (_, device, cluster, isRetired) => {
    const { pools } = modelTraffic(
      { members: [memberOf(POD)], automap: [other], ...device },
      cluster,
    );
    expect(pools).toMatchObject([{ isRetired }]);
  });

  it('lists the virtual servers whose policies select it', () => {
    const server = virtualServer(null, {
      policies: ['/apps/hosts'],
      destination: '192.0.2.80:443',
    });
    expect(
      modelTraffic({ members: [memberOf(POD)], automap: [server, other], policies }).pools,
    ).toMatchObject([
      { virtualServers: [{ destination: '192.0.2.80:443', isEnabled: true, snat: 'automap' }] },
    ]);
  });
});
