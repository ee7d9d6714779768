import { describe, expect, it } from 'vitest';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import { renderFindingFix } from '../../../../../src/core/model/finding.ts';
import { createFailedReading, createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { formatMemberKey } from '../../../../../src/core/traffic/member-state.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { buildObservedEtcd, buildSnapshot, node } from '../../../snapshots.ts';
import {
  memberOf,
  nodeOf,
  observeCluster,
  SITE,
  siteRoute,
  virtualServer,
  webSlice,
} from '../../traffic/cluster.ts';

const POD = memberOf('10.244.11.5', 'down');
const STRANGER = memberOf('10.244.12.9', 'down', { pool: '/apps/old' });
const ONE_MATCHING_ROUTE = [siteRoute(11), siteRoute(12), siteRoute(13, 23)];

/** Plans for three Nodes, none of which the BIG-IP's routes lead to by default. */
function plan(device: Partial<DeviceState>, cluster: Partial<ObservedState> = {}) {
  const observed = observeCluster(
    { routes: [siteRoute(11), siteRoute(12), siteRoute(13)], members: [POD], ...device },
    {
      nodes: read([nodeOf(11, 21), nodeOf(12, 22), nodeOf(13, 23)]),
      serviceSlices: createReading([webSlice({ '10.244.11.5': 21, '10.244.13.5': 23 })]),
      ...cluster,
    },
  );
  return planApply({ ...SITE, clusterId: 'c1' }, observed, () => true);
}

function listReasons(...input: Parameters<typeof plan>) {
  return [...new Set(plan(...input).risks.map(({ suspicion }) => suspicion?.reason))];
}

describe('Nodes that contradict most routes while the members are down', () => {
  const members = [POD, STRANGER];

  it('are followed only if a member has the address and the port of a pod', () => {
    expect(listReasons({})).toEqual([]);
    expect(listReasons({ members: [{ ...POD, port: 80 }] })).toEqual(['other-pods']);
  });

  it('are followed if the member accepts any port', () => {
    const { port: _, ...wildcardMember } = POD;
    expect(listReasons({ members: [wildcardMember] })).toEqual([]);
  });

  it('are not followed while a pool has no pod, and the risk names that pool', () => {
    expect(listReasons({ members })).toEqual(['pools-without-pods']);
    expect(plan({ members }).risks[0]?.message).toContain(
      'serve /apps/old, where no member is a pod',
    );
  });

  it.each([
    ['is not in use', { members, automap: [virtualServer('/apps/web')] }],
    ['is behind none of the routes', { members: [POD, { ...STRANGER, address: '10.244.99.9' }] }],
    [
      'is forced offline',
      { members: [POD, { ...STRANGER, monitored: null, isForcedOffline: true as const }] },
    ],
  ])('are followed if the pool without a pod %s', (_, device) => {
    expect(listReasons(device)).toEqual([]);
  });

  it('are followed once the pool without a pod has long been down', () => {
    const longDownMembers = new Map([['bigip-1', new Set([formatMemberKey(STRANGER)])]]);
    expect(listReasons({ members }, { watchHistory: { longDownMembers } })).toEqual([]);
  });

  it('are followed without permission to list EndpointSlices', () => {
    expect(listReasons({ members }, { serviceSlices: createFailedReading('forbidden') })).toEqual(
      [],
    );
  });

  it('are confirmed by one matching route, unless all members behind that route are down', () => {
    const routes = ONE_MATCHING_ROUTE;
    const withPod = (state: 'up' | 'down') => [...members, memberOf('10.244.13.5', state)];
    expect(listReasons({ routes, members })).toEqual([]);
    expect(listReasons({ routes, members: withPod('up') })).toEqual([]);
    expect(listReasons({ routes, members: withPod('down') })).toEqual(['pools-without-pods']);
  });
});

describe('leases in etcd that contradict all routes while the members are down', () => {
  function listReasonsWithNodes(
    hosts: readonly number[],
    members = [POD, STRANGER],
    isReady = true,
  ) {
    const observed = observeCluster(
      { routes: [siteRoute(11, 31), siteRoute(12, 32)], members },
      {
        etcd: read(buildObservedEtcd(buildSnapshot({ leases: [node(11), node(12)] }))),
        nodes: read(hosts.map((host) => ({ ...nodeOf(host), kubelet: 'v1.34.3', isReady }))),
        serviceSlices: createReading([webSlice({ '10.244.11.5': 11 })]),
      },
    );
    const { changes, risks } = planApply(
      { ...SITE, subnetManager: 'etcd' },
      observed,
      (name) => name === 'bigip-1',
    );
    expect(changes).not.toEqual([]);
    return risks.map(({ suspicion }) => suspicion?.reason);
  }

  it('are checked against the pods only if the Nodes match the leases', () => {
    expect(listReasonsWithNodes([11, 12])).toEqual(['pools-without-pods']);
    expect(listReasonsWithNodes([41, 42])).toEqual([]);
  });

  it('are not followed while the routes lead to Ready Nodes, and no Node has a lease', () => {
    expect(listReasonsWithNodes([31, 32], [POD])).toEqual(['other-nodes']);
    expect(listReasonsWithNodes([31, 32], [POD], false)).toEqual([]);
    expect(listReasonsWithNodes([31, 32, 11, 12], [POD])).toEqual([]);
  });

  it('are followed if the pools hold only node ports of this cluster', () => {
    const nodePort = memberOf('10.1.10.11', 'up', { port: 30080 });
    expect(listReasonsWithNodes([11, 12], [nodePort])).toEqual([]);
    expect(listReasonsWithNodes([11, 12], [nodePort, STRANGER])).toEqual(['other-pods']);
    expect(listReasonsWithNodes([11, 12], [{ ...nodePort, address: '10.1.10.31' }])).toEqual([
      'other-pods',
    ]);
  });
});

describe('clusterId', () => {
  const otherId = { kubernetesClusterId: '1234' };

  it('keeps a risk that the pools would end, if the cluster has another ID', () => {
    const listRisks = (device: Partial<DeviceState>) =>
      plan(device, otherId).risks.map(({ id, suspicion }) => [id, suspicion?.reason]);
    expect(listRisks({})).toEqual([
      ['cluster-id-differs', undefined],
      ['other-cluster', 'other-cluster-id'],
      ['most-routes-redirected', 'other-cluster-id'],
    ]);
    expect(listRisks({ routes: ONE_MATCHING_ROUTE })).toEqual([
      ['cluster-id-differs', undefined],
      ['most-routes-redirected', 'other-cluster-id'],
    ]);
  });

  it('only warns about another ID if most routes match, and quotes an ID that looks like a number', () => {
    const routes = [siteRoute(11), siteRoute(12, 22), siteRoute(13, 23)];
    const { risks, findings } = plan({ routes }, otherId);
    expect(risks).toEqual([]);
    expect(findings.map(renderFindingFix)[0]).toMatchObject({
      rule: 'cluster-id-differs',
      severity: 'warning',
      fix: expect.stringContaining('Set clusterId: "1234" in the site file.'),
    });
  });

  it('neither raises nor ends a risk if the IDs are equal', () => {
    const sameId = { kubernetesClusterId: 'C1' };
    expect(listReasons({}, sameId)).toEqual([]);
    expect(listReasons({ members: [POD, STRANGER] }, sameId)).toEqual(['pools-without-pods']);
  });
});
