import { expect, it } from 'vitest';
import { selectNodePings } from '../../../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { CisResource } from '../../../../../../src/core/model/cis-resource.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { getKnownNodes } from '../../../../../../src/core/model/state.ts';
import { viewCluster } from '../../../../../../src/core/plan/nodes/node-reservations.ts';
import { ServiceIndex } from '../../../../../../src/core/traffic/pools/service-index.ts';
import { extractServiceSlice } from '../../../../../../src/providers/kubernetes/endpoint-slices.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { sliceOf } from '../../../../../support/kubernetes/slices.ts';
import { members, observeApplications, WEB_PODS } from '../application-site.ts';

it.each<[string, string, Partial<DeviceState>]>([
  ['unpublished', 'lists', { partitionAccess: { partitions: ['k8s', 'team'], isLimited: false } }],
  ['not-checked', 'does not list', { partitionAccess: { partitions: ['k8s'], isLimited: false } }],
])(
  'a missing pool is %s if the BIG-IP %s its partition for a remote account',
  (state, _, access) => {
    const rule = {
      port: 80,
      protocol: 'tcp',
      scheme: null,
      host: null,
      path: null,
      service: 'shop/cart',
      servicePort: 80,
    } as const;
    const resource: CisResource = {
      kind: 'TransportServer',
      name: 'shop/cart',
      hasF5Sign: true,
      address: '10.2.1.5',
      partition: 'team',
      rules: [rule],
    };
    const observations = observeApplications({
      device: { members: members(WEB_PODS, 'up'), automap: [], ...access },
    });
    const { publications } = diagnose({
      ...observations,
      cisResources: { resources: [resource], unread: [] },
    });
    expect(publications.map(({ match }) => match?.state)).toEqual([state]);
  },
);

it('plans do not see the pods of custom EndpointSlices', () => {
  const slice = { service: 'shop/web', ports: [], notReady: [] };
  const serviceSlices = [
    { ...slice, ready: ['10.244.11.8'] },
    { ...slice, ready: ['10.244.11.9'], isCustom: true as const },
  ];
  const { observed, site } = observeApplications({
    services: [],
    observed: { serviceSlices: createReading(serviceSlices) },
  });
  const cluster = viewCluster(observed, site);
  expect([cluster.isEndpoint('10.244.11.8'), cluster.isEndpoint('10.244.11.9')]).toEqual([
    true,
    false,
  ]);
});

it('pings a NotReady node and its neighbours only if its pool has no monitor', () => {
  const nodes = getKnownNodes(observeApplications({}).observed.nodes).map((node, index) => ({
    ...node,
    isReady: index > 0,
  }));
  const nodeIPs = nodes.flatMap(({ internalIPs }) => internalIPs);
  const selectPings = (monitored: 'up' | null) => {
    const device = { members: members(nodeIPs, monitored, { port: 30080 }) };
    const { trafficByBigip } = diagnose(observeApplications({ nodes, device }));
    return [...trafficByBigip.values()].flatMap(selectNodePings);
  };
  expect(selectPings(null)).toEqual(nodeIPs);
  expect(selectPings('up')).toEqual([]);
});

it('an endpoint without a Pod reference is neither a stale member nor a pod', () => {
  const [staleIP, ...endpointIPs] = WEB_PODS;
  const slice = extractServiceSlice({
    ...sliceOf('web', {}, 'endpointslicemirroring-controller.k8s.io'),
    endpoints: endpointIPs.map((ip) => ({ addresses: [ip] })),
  });
  const observations = observeApplications({
    device: { members: members(WEB_PODS, null) },
    observed: { serviceSlices: createReading(slice ? [slice] : []) },
  });
  const traffic = diagnose(observations).trafficByBigip.get('bigip-1');
  expect(traffic?.poolDifferences).toMatchObject([{ stale: [staleIP] }]);
  expect(traffic?.cluster.getEndpoints()?.listPods('shop/web')).toEqual([]);
  expect(traffic?.cluster.getEndpoints()?.areAllEndpointsPods('shop/web')).toBe(false);
});

it('tells terminating pods from running ones', () => {
  const slice = extractServiceSlice(sliceOf('web', { '10.244.11.99': 'a', '10.244.11.5': 'a' }));
  const pods = new ServiceIndex(slice ? [slice] : []).listPods('shop/web');
  expect(pods.filter(({ isTerminating }) => isTerminating)).toMatchObject([{ ip: '10.244.11.99' }]);
});
