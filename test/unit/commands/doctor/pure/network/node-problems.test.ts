import { describe, expect, it } from 'vitest';
import { findCausesOfLoss } from '../../../../../../src/commands/doctor/pure/causes/ping-causes.ts';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { createFailedReading, createReading } from '../../../../../../src/core/model/reading.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import {
  BIGIP,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
} from '../../../../snapshots.ts';
import {
  buildClusterSite,
  type ClusterParts,
  checkLeases,
  diagnoseCluster,
  flannelNode,
  member,
  observeCluster,
  pod,
  ROUTED_BIGIP,
  routeTo,
} from '../node-cluster.ts';
import { kubeNode, macOf, NOT_READ, read } from '../observations.ts';

function plan(parts: ClusterParts) {
  const { site, observed } = observeCluster(parts);
  return planApply(site, observed, () => true);
}

function withEtcd(leases: ReturnType<typeof node>[], config: object = NETWORK) {
  return { etcd: read(buildObservedEtcd(buildSnapshot({ leases, config }))) };
}

const ETCD_SITE = buildSite({ bigips: [ROUTED_BIGIP] });

describe('a Node whose path cannot be checked', () => {
  const withoutSubnet = kubeNode(12, { annotations: {} });
  const nodes = [flannelNode(11), withoutSubnet];
  const device = { routes: [routeTo(11)] };

  it('fails if it is Ready without a podCIDR, even if the node list has no kubelet versions', () => {
    expect(checkLeases({ nodes, device })).toMatchObject([
      {
        status: 'fail',
        rule: 'node-without-subnet',
        effect: 'later',
        nodes: ['node-12'],
      },
    ]);
    expect(plan({ nodes, device }).reach).toMatchObject([{ now: 1, nodes: 2 }]);
  });

  it('has a broken path if it runs a pod without having a podCIDR', () => {
    const [result] = checkLeases({ nodes, device, pods: [pod(12, '10.88.0.4')] });
    expect(result).toMatchObject({ effect: 'broken', nodes: ['node-12'] });
  });

  it('is only a warning if the pools hold only node addresses', () => {
    expect(checkLeases({ nodes, device: { members: [member('10.1.10.11')] } })).toMatchObject([
      { status: 'warn', rule: 'node-without-subnet' },
    ]);
  });

  it('is named, but no failure, if Calico has not given it a block yet', () => {
    const site = buildClusterSite({ cni: 'calico' });
    expect(checkLeases({ site, nodes, device })).toMatchObject([
      { status: 'skip', subjects: ['node-12'], message: expect.stringContaining('first pod') },
      { status: 'pass' },
    ]);
    expect(plan({ site, nodes, device }).reach).toMatchObject([
      { nodes: 1, uncountedNodes: ['node-12'] },
    ]);
  });

  it('is named if the site ignores it, with a warning if a pool uses it', () => {
    const site = buildClusterSite({ kubernetes: { ignoreNodes: 'batch' } });
    const parts = { site, nodes: [flannelNode(11), flannelNode(12, { labels: { batch: '' } })] };
    expect(checkLeases(parts)).toMatchObject([
      { status: 'skip', message: 'Not checked: node-12. Excluded by kubernetes.ignoreNodes' },
      { status: 'pass' },
    ]);
    const [result] = checkLeases({ ...parts, device: { members: [member('10.244.12.5')] } });
    expect(result).toMatchObject({ status: 'warn', subjects: ['node-12'] });
  });

  it("fails if it lacks flannel's annotations and its members are down", () => {
    const parts = { nodes: [flannelNode(11), flannelNode(12, { annotations: {} })] };
    const members = [member('10.244.12.5', 'down')];
    expect(checkLeases({ ...parts, device: { members } })).toMatchObject([
      { status: 'fail', rule: 'node-without-flannel', nodes: ['node-12'] },
    ]);
    expect(checkLeases({ ...parts, observed: { bigips: new Map() } })).toMatchObject([
      { status: 'warn', rule: 'node-without-flannel' },
    ]);
  });
});

describe('a pod whose Node object is gone', () => {
  const diagnoseOrphan = (memberIP: string) =>
    checkLeases({
      nodes: [flannelNode(11)],
      device: { routes: [routeTo(11)], members: [member(memberIP)] },
      observed: { orphanedPods: [pod(13, '10.244.13.5')] },
    });

  it('is named as not checked', () => {
    expect(diagnoseOrphan('10.244.11.5')).toMatchObject([
      { status: 'skip', subjects: ['node-13'], message: expect.stringContaining('shop/web-13') },
      { status: 'pass' },
    ]);
  });

  it('is a warning if a pool uses it', () => {
    expect(diagnoseOrphan('10.244.13.5')[0]).toMatchObject({
      status: 'warn',
      subjects: ['node-13'],
    });
  });
});

describe('a problem of some nodes', () => {
  it('fails although the pools hold only node addresses, if it breaks the traffic between nodes', () => {
    const nodes = [flannelNode(11), flannelNode(12, {}, { mac: macOf(11) })];
    const parts = { nodes, device: { members: [member('10.1.10.11')] } };
    for (const isSiteDerived of [false, true]) {
      expect(checkLeases({ ...parts, isSiteDerived })).toMatchObject([
        { status: 'fail', rule: 'vtep-mac-shared' },
      ]);
    }
  });

  const clones = [flannelNode(11), flannelNode(12, {}, { mac: macOf(11) })];
  const members = (state: 'up' | 'down') => [member('10.244.11.5'), member('10.244.12.5', state)];

  it('is a warning if pods on all of them are up, and otherwise concerns only the others', () => {
    expect(checkLeases({ nodes: clones, device: { members: members('up') } })).toMatchObject([
      { status: 'warn', rule: 'vtep-mac-shared' },
    ]);
    expect(checkLeases({ nodes: clones, device: { members: members('down') } })).toMatchObject([
      { status: 'fail', effect: 'lost', nodes: ['node-12'] },
    ]);
  });

  it.each([
    ['up', { status: 'warn' }],
    ['down', { status: 'fail', effect: 'lost', nodes: ['10.244.12.0-24'] }],
  ] as const)('evaluates a lease with an old IP by a member that is %s', (state, expected) => {
    const nodes = [kubeNode(11), kubeNode(12, { internalIPs: ['10.1.10.112'] })];
    const observed = withEtcd([node(11), node(12)]);
    const device = { members: members(state) };
    expect(checkLeases({ site: ETCD_SITE, nodes, observed, device })).toMatchObject([expected]);
  });

  it('still fails for an expired lease whose pods are up through a leftover route', () => {
    const results = checkLeases({
      site: ETCD_SITE,
      nodes: [kubeNode(11), kubeNode(12)],
      pods: [pod(12, '10.244.12.5')],
      observed: withEtcd([node(11)]),
      device: { routes: [routeTo(11), routeTo(12)], members: members('up') },
    });
    expect(results).toMatchObject([{ status: 'fail', effect: 'later' }]);
  });
});

describe('a node that has returned with another subnet', () => {
  const pods = [pod(11, '10.244.11.5'), pod(12, '10.244.12.5'), pod(12, '10.244.40.2', 'new')];
  const device = {
    routes: [routeTo(11), routeTo(12)],
    members: [member('10.244.11.5'), member('10.244.12.5', 'down')],
  };
  const inKubernetes = {
    nodes: [flannelNode(11), flannelNode(12, { podCIDRs: ['10.244.40.0/24'] })],
    pods,
    device,
  };
  const etcd = withEtcd([node(11), node(12, {}, '10.244.40.0-24')]);
  const inEtcd = {
    site: ETCD_SITE,
    nodes: [kubeNode(11), kubeNode(12)],
    pods,
    device,
    observed: etcd,
  };

  it.each([
    ['Kubernetes', inKubernetes, 'node-12'],
    ['etcd', inEtcd, '10.244.40.0-24'],
  ])(
    'is the first failure with leases in %s, and its old pods are to be recreated',
    (_, parts, lease) => {
      expect(findFirstFailure(diagnoseCluster(parts).checks)).toMatchObject({
        message:
          "Node node-12 runs 1 pod with an IP outside the Node's pod subnets: shop/web-12 (10.244.12.5).",
        remediation: { commands: ['kubectl -n shop delete pod web-12'] },
        effect: 'lost',
        nodes: [lease],
      });
      const staleRoute = plan(parts).findings.find(({ rule }) => rule === 'route-without-lease');
      expect(staleRoute?.message).toContain('has returned with another subnet, 10.244.40.0/24');
      expect(String(staleRoute?.fix)).toMatch(/^Recreate the pods/);
    },
  );

  it('is recognized by its old route if there is no access to Kubernetes', () => {
    const observed = { ...etcd, nodes: NOT_READ, pods: createFailedReading('not read') };
    expect(findFirstFailure(diagnoseCluster({ ...inEtcd, observed }).checks)).toMatchObject({
      message: "Node 10.1.10.12 runs 1 pod with an IP outside the Node's pod subnets: 10.244.12.5.",
      advice: expect.stringMatching(/^Recreate these pods/),
    });
  });

  it('gets no command to delete pods that are up while its new subnet has no route', () => {
    const members = [member('10.244.12.5')];
    const [unrouted] = checkLeases({ ...inKubernetes, device: { ...device, members } });
    expect(unrouted).toMatchObject({ status: 'fail', effect: 'later' });
    expect(unrouted?.remediation).toBeUndefined();

    const routes = [...device.routes, routeTo(40, 12)];
    const [routed] = checkLeases({ ...inKubernetes, device: { routes, members } });
    expect(routed?.remediation?.commands).toEqual(['kubectl -n shop delete pod web-12']);
  });

  it('is a warning if no pool uses the old pods', () => {
    expect(checkLeases({ ...inKubernetes, device: { ...device, members: [] } })).toMatchObject([
      { status: 'warn', subjects: ['node-12'] },
    ]);
  });

  it('is not mistaken for a CNI plugin without node subnets if another node has its former subnet', () => {
    const nodes = [...inKubernetes.nodes, flannelNode(13, { podCIDRs: ['10.244.12.0/24'] })];
    const neighbours = [2, 3, 4].map((host) => pod(13, `10.244.12.${host}`, `other-${host}`));
    expect(checkLeases({ nodes, device, pods: [...pods, ...neighbours] })).toMatchObject([
      {
        message: expect.stringContaining('node-12 runs 1 pod with an IP outside'),
        nodes: ['node-12', 'node-13'],
      },
    ]);
  });
});

it("does not say that a new node has returned if its pod has an address of another node's subnet", () => {
  const results = checkLeases({
    nodes: [flannelNode(11), flannelNode(12)],
    pods: [pod(11, '10.244.11.5'), pod(12, '10.244.11.9')],
    device: {
      routes: [routeTo(11), routeTo(12)],
      members: [member('10.244.11.5'), member('10.244.11.9', 'down')],
    },
  });
  expect(results).toMatchObject([
    {
      status: 'fail',
      message:
        "Node node-12 runs 1 pod with an IP outside the Node's pod subnets: shop/web-12 (10.244.11.9).",
      remediation: { commands: ['kubectl -n shop delete pod web-12'] },
      advice: expect.not.stringContaining('former subnet'),
    },
  ]);
});

describe('nodes that run another backend than the config says', () => {
  const hostGwLeases = [11, 12].map((n) => node(n, { BackendType: 'host-gw', BackendData: null }));
  const hostGwNodes = [11, 12].map((n) => flannelNode(n, {}, { backend: 'host-gw' }));
  const tunnelSite = buildClusterSite({ bigips: [BIGIP] });

  it.each<[string, ClusterParts]>([
    ['Kubernetes', { site: tunnelSite, nodes: hostGwNodes }],
    [
      'etcd',
      { site: buildSite(), nodes: [], observed: { ...withEtcd(hostGwLeases), nodes: NOT_READ } },
    ],
  ])('get no tunnel with leases in %s, and doctor names their backend first', (_, parts) => {
    const message = expect.stringContaining('their flannel backend is host-gw');
    const { changes, findings } = plan(parts);
    expect(changes.filter(({ kind }) => kind === 'device')).toEqual([]);
    expect(findings).toContainEqual(expect.objectContaining({ severity: 'error', message }));
    const advice = expect.stringContaining('can interrupt traffic');
    expect(findFirstFailure(diagnoseCluster(parts).checks)).toMatchObject({ message, advice });
  });

  it('get a warning if they leave the tunnel at their next restart', () => {
    const flannelConfig = '{"Network":"10.244.0.0/16","Backend":{"Type":"host-gw"}}';
    const { findings } = plan({
      site: tunnelSite,
      nodes: [flannelNode(11)],
      observed: { flannelConfig: createReading(flannelConfig) },
    });
    expect(findings.map(({ message }) => message).join()).toContain(
      'specifies the backend host-gw',
    );
  });

  it('get a warning that names both defaults if the ConfigMap has no Backend', () => {
    const { findings } = plan({
      site: tunnelSite,
      nodes: [flannelNode(11)],
      observed: { flannelConfig: createReading('{"Network":"10.244.0.0/16"}') },
    });
    expect(findings.find(({ rule }) => rule === 'network-differs')).toMatchObject({
      severity: 'warning',
      message: expect.stringContaining('udp before flannel v0.29.0, vxlan from v0.29.0 on'),
    });
  });
});

it("diff and doctor warn if flannel's ConfigMap exceeds an input limit, and name the limit", () => {
  const flannelConfig = `{"Note":${'['.repeat(70)}${']'.repeat(70)}}`;
  const parts = {
    nodes: [flannelNode(11)],
    observed: { flannelConfig: createReading(flannelConfig) },
  };
  const message = expect.stringContaining('is nested more than 64 levels deep');
  const isUnreadableConfig = ({ rule }: { rule?: string | undefined }) =>
    rule === 'config-unreadable';

  expect(plan(parts).findings.filter(isUnreadableConfig)).toMatchObject([
    { severity: 'warning', message },
  ]);
  expect(diagnoseCluster(parts).checks.filter(isUnreadableConfig)).toMatchObject([
    { status: 'warn', message },
  ]);
});

describe('a ping that a BIG-IP has lost', () => {
  function explain(address: string, parts: Partial<ClusterParts> = {}) {
    const pings = new Map([
      ['bigip-1', { answers: { [address]: false }, drops: null, failure: null }],
    ]);
    const device = { routes: [routeTo(11)], members: [member('10.244.11.5')] };
    const diagnosis = diagnoseCluster({
      nodes: [flannelNode(11), flannelNode(12)],
      device,
      pings,
      ...parts,
    });
    const destination = { name: address, selfIP: address, publicIP: null };
    return findCausesOfLoss([destination], new Set([address, 'bigip-1']), diagnosis);
  }

  it('is explained by the missing route, although other nodes are reachable', () => {
    expect(explain('10.244.12.5')).toMatchObject([
      {
        id: 'bigip-routes',
        message:
          'bigip-1 cannot reach 10.244.12.5 on node-12, because it is missing a route to 10.244.12.0/24.',
      },
    ]);
  });

  it("is explained by an address outside every node's subnet", () => {
    expect(explain('10.244.77.5')).toMatchObject([
      { message: expect.stringContaining('outside the pod subnets') },
    ]);
  });

  it("is not blamed on another node's missing route", () => {
    expect(explain('10.244.11.9')).toEqual([]);
  });
});

it('calls annotations left over only if the mode is known from the site file or the BIG-IP', () => {
  const parts = { site: ETCD_SITE, nodes: [kubeNode(11)] };
  const etcd = withEtcd([node(11)]);
  const unread = { ...etcd, bigips: new Map() };
  const listRules = (more: Partial<ClusterParts>) =>
    diagnoseCluster({ ...parts, ...more })
      .checks.filter(({ id }) => id === 'nodes-lease')
      .flatMap(({ rule }) => rule ?? []);

  expect(listRules({ observed: unread })).toEqual(['other-mode-left']);
  expect(listRules({ observed: etcd, isSiteDerived: true })).toEqual(['other-mode-left']);
  expect(listRules({ observed: unread, isSiteDerived: true })).toEqual([]);
});
