import { describe, expect, it } from 'vitest';
import { checkPoolMembers } from '../../../../../../src/commands/doctor/pure/checks/connectivity/pool-members.ts';
import { listPoolRows } from '../../../../../../src/commands/doctor/pure/report/pool-table.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import type { ServiceSlice } from '../../../../../../src/core/model/pod.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { extractServiceSlice } from '../../../../../../src/providers/kubernetes/endpoint-slices.ts';
import { sliceOf } from '../../../../../support/kubernetes/slices.ts';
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

const [A, B, C, GONE] = ['10.244.11.2', '10.244.12.2', '10.244.12.3', '10.244.11.77'];
const [A6, B6] = ['fd00:244:0:11::2', 'fd00:244:0:12::2'];

const site = buildSite({
  cni: 'pod-cidr',
  network: { Network: '10.244.0.0/16', EnableIPv6: true, IPv6Network: 'fd00:244::/56' },
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});
const nodes = read(
  [11, 12].map((n) => kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`, `fd00:244:0:${n}::/64`] })),
);

function route(network: string, siteName: string, gateway = '10.1.10.50') {
  const path = `/Common/pods-${siteName}-${network.replace('/', '-')}`;
  return { path, network, gateway, description: `flannel-bigip ${siteName}` };
}

const routes = [11, 12].map((n) => route(`10.244.${n}.0/24`, 'site-a', `10.1.10.${n}`));

function slice(ready: string[], overrides: Partial<ServiceSlice> = {}): ServiceSlice {
  return { service: 'shop/web', ports: ['http'], ready, notReady: [], ...overrides };
}

function pool(addresses: string[], monitored: PoolMember['monitored'] = null): PoolMember[] {
  return addresses.map((address) => ({ pool: '/k8s/p1', address, monitored }));
}

function diagnoseDevice(device: Partial<DeviceState>, parts: Parts) {
  const bigip = read({ ...UNCONFIGURED_DEVICE, routes, ...device });
  return diagnoseSite({ site, nodes, etcd: NOT_READ, host: NOT_READ, bigip, ...parts });
}

function checkPools(device: Partial<DeviceState>, serviceSlices: ServiceSlice[]) {
  const { checks } = diagnoseDevice(device, { serviceSlices: createReading(serviceSlices) });
  return checks.filter(({ id }) => id === 'bigip-pool-members');
}

const warning = (text: string) => [{ status: 'warn', message: expect.stringContaining(text) }];

describe('bigip-pool-members', () => {
  it.each<[string, string[], ServiceSlice[]]>([
    ['a Service with several slices', [A, B], [slice([A]), slice([B])]],
    ['a pod that is not ready and not a member', [A], [slice([A], { notReady: [B] })]],
    [
      'a wider Service with the same pods',
      [A],
      [slice([A, B], { service: 'shop/all' }), slice([A])],
    ],
    [
      'a port that only some pods serve',
      [A],
      [slice([A], { ports: ['http', 'admin'] }), slice([B])],
    ],
    ['an IPv4 pool of a dual-stack Service', [A, B], [slice([A, B]), slice([A6, B6])]],
    ['another notation of an IPv6 address', ['FD00:244:0:11:0:0:0:2'], [slice([A6])]],
    ['members outside the pod network', [A, '10.42.0.5', 'any6'], [slice([A])]],
    ['a host-network pod', [A], [slice([A, '10.1.10.12'])]],
  ])('passes with %s', (_, members, slices) => {
    expect(checkPools({ members: pool(members) }, slices)).toMatchObject([{ status: 'pass' }]);
  });

  it('does not count a pool as healthy if ready pods are missing from it', () => {
    const diagnosis = diagnoseDevice(
      { members: pool([A], 'up') },
      { serviceSlices: createReading([slice([A, B])]) },
    );
    expect(listPoolRows(diagnosis)).toMatchObject([{ state: 'warning', problem: 'missing-pods' }]);
  });

  it('warns about a member that the BIG-IP selects although its pod is not ready', () => {
    expect(checkPools({ members: pool([A, B]) }, [slice([A], { notReady: [B] })])).toMatchObject([
      ...warning(`whose pods are not ready: ${B}.`),
      { status: 'pass' },
    ]);
  });

  it.each<[string, string[], ServiceSlice[], string]>([
    ['a stale member', [A, GONE], [slice([A])], `Member ${GONE} of pool /k8s/p1 is not a pod`],
    ['a missing pod', [A], [slice([A]), slice([B])], `Ready pod ${B} of Service shop/web`],
    ['a pool with only stale members', [GONE], [slice([A])], GONE],
    ['a member on a removed node', [A, '10.244.13.2'], [slice([A])], '10.244.13.2'],
    ['a missing IPv6 pod', [A, A6], [slice([A]), slice([A6, B6])], B6],
    ['a cluster without pools', ['10.42.0.5'], [slice([A])], 'Routes alone deliver no traffic'],
    ['another route domain', [`${A}%2`], [slice([A])], 'members in route domain 2'],
  ])('warns about %s', (_, members, slices, text) => {
    expect(checkPools({ members: pool(members) }, slices)).toMatchObject(warning(text));
  });

  it('ignores members of another cluster that shares the pool and the cluster CIDR', () => {
    const device = {
      members: pool([A, '10.244.50.2']),
      routes: [...routes, route('10.244.50.0/24', 'site-b')],
    };
    expect(checkPools(device, [slice([A])])).toMatchObject([{ status: 'pass' }]);
  });

  it('ignores a route domain that another site uses, or whose members are not pods', () => {
    const device = {
      members: pool([A, `${A}%2`, `${GONE}%3`]),
      routes: [...routes, route('10.244.11.0%2/24', 'site-b')],
    };
    expect(checkPools(device, [slice([A])])).toMatchObject([{ status: 'pass' }]);
  });

  it('describes the pools of a multi-port Service together', () => {
    const members = ['/k8s/p1', '/k8s/p2'].map((path) => ({
      pool: path,
      address: A,
      monitored: null,
    }));
    expect(checkPools({ members }, [slice([A, B], { ports: ['http', 'https'] })])).toMatchObject(
      warning('is missing from pools /k8s/p1, /k8s/p2.'),
    );
  });

  it('keeps the message short when thousands of pools differ', () => {
    const members = Array.from({ length: 3000 }, (_, index) => ({
      pool: `/k8s/p${index}`,
      address: `10.244.${100 + (index >> 8)}.${index & 255}`,
      monitored: null,
    }));
    const staleRoutes = [route('10.244.96.0/19', 'site-a')];
    expect(checkPools({ members, routes: staleRoutes }, [])).toMatchObject(
      warning('and 2992 more.'),
    );
  });

  it('reports a difference once for both units of an HA pair', () => {
    const diagnosis = diagnoseDevice({ members: pool([A]) }, { serviceSlices: createReading([]) });
    const names = ['bigip-1', 'bigip-2'];
    const trafficByBigip = new Map(names.map((name) => [name, trafficOf(diagnosis)]));
    const checks = runChecks((report) =>
      checkPoolMembers({ ...diagnosis, trafficByBigip, report, leases: [] }),
    );
    expect(checks.filter(({ status }) => status === 'warn')).toMatchObject([{ subjects: names }]);
  });

  it('is skipped if only a sample of the pods was read', () => {
    const pods = [{ node: 'node-11', ip: A, service: 'shop/web' }];
    const { checks } = diagnoseDevice({ members: pool([GONE]) }, { pods: createReading(pods) });
    expect(checks.find(({ id }) => id === 'bigip-pool-members')?.status).toBe('skip');
  });
});

it.each([
  ['only CIS if all are stale', [GONE, '10.244.11.78'], false],
  ['CIS and the pods if some are pods', [GONE, C], true],
])('the fix for members that are down names %s', (_, addresses, namesPods) => {
  const cis = { namespace: 'f5', name: 'cis', version: null, tunnel: null, agent: null };
  const { checks } = diagnoseDevice(
    { members: pool(addresses, 'down') },
    {
      serviceSlices: createReading([slice([C])]),
      cisDeployments: [{ ...cis, makesRoutes: false }],
    },
  );
  const { status, advice = '' } = checks.find(({ id }) => id === 'bigip-pools') ?? {};
  expect(status).toBe('fail');
  expect(advice).toContain('kubectl -n f5 logs deployment/cis');
  expect(advice.includes('monitored port')).toBe(namesPods);
});

it('a pod is ready unless its conditions say that it is not ready or is terminating', () => {
  const endpoints = [{}, { ready: false }, { ready: true, terminating: true }].map(
    (conditions, index) => ({
      addresses: [`10.244.11.${index}`],
      targetRef: { kind: 'Pod' },
      conditions,
    }),
  );
  expect(extractServiceSlice({ ...sliceOf('web', {}), endpoints })).toMatchObject({
    ready: ['10.244.11.0'],
    notReady: ['10.244.11.1', '10.244.11.2'],
  });
});
