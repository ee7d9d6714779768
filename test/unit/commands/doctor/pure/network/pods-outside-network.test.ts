import { describe, expect, it } from 'vitest';
import {
  createBundleRecord,
  decodeObservedState,
} from '../../../../../../src/commands/doctor/pure/bundle/bundle.ts';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import { traceApplication } from '../../../../../../src/commands/doctor/pure/trace/trace.ts';
import { liveWarning } from '../../../../../../src/core/model/finding.ts';
import type { Pod } from '../../../../../../src/core/model/pod.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { buildObservedEtcd, buildSite, buildSnapshot, node } from '../../../../snapshots.ts';
import {
  buildClusterSite,
  type ClusterParts,
  checkLeases,
  diagnoseCluster,
  flannelNode,
  member,
  pod,
  ROUTED_BIGIP,
  routeTo,
} from '../node-cluster.ts';
import { kubeNode, read } from '../observations.ts';

const BOTH_READINGS = expect.stringMatching(/ignores flannel's subnet, or the pods are older/);
const DELETE_POD = { commands: ['kubectl -n shop delete pod web-12'] };

const IN_KUBERNETES = { nodes: [flannelNode(11), flannelNode(12)] };
const IN_ETCD = {
  site: buildSite({ bigips: [ROUTED_BIGIP] }),
  nodes: [kubeNode(11), kubeNode(12)],
  observed: { etcd: read(buildObservedEtcd(buildSnapshot({ leases: [node(11), node(12)] }))) },
};

const HEALTHY_POD = pod(11, '10.244.11.5');
const DOCKER_POD = pod(12, '172.17.0.2');
const ROUTES = [routeTo(11), routeTo(12)];

/** Puts all pods into a Service and its pool. Only the members in the pod network are up. */
function withPool(cluster: ClusterParts, pods: Pod[], duplicateIpPods: Pod[] = []): ClusterParts {
  const ready = [...new Set([...pods, ...duplicateIpPods].map(({ ip }) => ip))];
  const members = ready.map((ip) => member(ip, ip.startsWith('10.244.') ? 'up' : 'down'));
  const serviceSlices = createReading([{ service: 'shop/web', ports: [''], ready, notReady: [] }]);
  const observed = { ...cluster.observed, serviceSlices, duplicateIpPods };
  return { ...cluster, pods, observed, device: { routes: ROUTES, members } };
}

function listProblems(parts: ClusterParts) {
  return checkLeases(parts).filter(({ status }) => status === 'fail' || status === 'warn');
}

describe.each<[string, ClusterParts]>([
  ['Kubernetes', IN_KUBERNETES],
  ['etcd', IN_ETCD],
])('a node without a known pod in the pod network, with leases in %s', (_, cluster) => {
  const parts = withPool(cluster, [HEALTHY_POD, DOCKER_POD]);

  it('fails with both readings, and has the runtime checked before the pods are recreated', () => {
    const failure = findFirstFailure(diagnoseCluster(parts).checks);
    expect(failure).toMatchObject({ id: 'nodes-lease', subjects: ['node-12'], effect: 'lost' });
    expect(failure?.message).toEqual(BOTH_READINGS);
    expect(failure?.advice).toMatch(/--bip.*CNI config.*stops all containers.*Then recreate/s);
    expect(failure?.remediation).toBeUndefined();
  });

  it.each([
    ['some', [HEALTHY_POD, DOCKER_POD]],
    ['all', [DOCKER_POD]],
  ])('is the only cause in a trace if it cuts off %s members', (_, pods) => {
    const { causes } = traceApplication(diagnoseCluster(withPool(cluster, pods)), '/k8s/web');
    expect(causes).toMatchObject([{ id: 'nodes-lease', message: BOTH_READINGS }]);
  });

  it("does not explain a pool's failure if another member is down too", () => {
    const pods = [DOCKER_POD, pod(11, '192.168.7.5'), pod(11, '10.244.11.5', 'other')];
    const members = [member('172.17.0.2', 'down'), member('192.168.7.5', 'down')];
    const device = { routes: ROUTES, members };
    expect(diagnoseCluster({ ...withPool(cluster, pods), device }).checks).toContainEqual(
      expect.objectContaining({ id: 'bigip-pools', status: 'fail' }),
    );
  });

  it('is a warning if no pool uses the pods', () => {
    expect(listProblems({ ...parts, device: { routes: ROUTES } })).toMatchObject([
      { status: 'warn', message: BOTH_READINGS, advice: expect.stringContaining('Multus') },
    ]);
  });

  it('gets its route first if the pods still serve clients', () => {
    const device = {
      routes: [routeTo(11)],
      members: [member('10.244.11.5'), member('172.17.0.2')],
    };
    expect(listProblems({ ...parts, device })[0]?.advice).toMatch(
      /^If .*Multus, change nothing\.\nBefore.*missing path.*--bip/s,
    );
    expect(listProblems(parts)[0]?.advice).not.toContain('missing path');
  });

  it('is a warning for each node if Docker gave their pods the same IP, also in a trace', () => {
    const duplicates = withPool(cluster, [], [pod(11, '172.17.0.2'), DOCKER_POD]);
    const warnings = ['node-11', 'node-12'].map((name) => ({
      status: 'warn',
      subjects: [name],
      message: BOTH_READINGS,
    }));
    expect(listProblems(duplicates)).toMatchObject(warnings);
    const { causes } = traceApplication(diagnoseCluster(duplicates), '/k8s/web');
    expect(causes.filter(({ id }) => id === 'nodes-lease')).toMatchObject(warnings);
  });

  it.each([
    ['beside a pod in the pod network', [DOCKER_POD, pod(12, '10.244.12.5', 'other')]],
    ['beside a pod of a former subnet', [DOCKER_POD, pod(12, '10.244.40.5', 'other')]],
    ['in a former subnet', [pod(12, '10.244.40.5')]],
  ])('does not change the fix of a stray pod %s', (_, pods) => {
    const [problem] = listProblems(withPool(cluster, pods));
    expect(problem?.remediation?.commands[0]).toContain(DELETE_POD.commands[0]);
    expect(problem?.pools).toBeUndefined();
  });

  it('is not a node without pods, or with a duplicate IP beside a pod in its subnet', () => {
    expect(listProblems(withPool(cluster, [HEALTHY_POD]))).toEqual([]);
    expect(listProblems(withPool(cluster, [HEALTHY_POD], [pod(11, '172.17.0.2')]))).toEqual([]);
  });
});

describe('without a BIG-IP', () => {
  const withoutBigip = (cluster: ClusterParts, pods: Pod[], observed = {}) =>
    listProblems({
      ...cluster,
      pods,
      observed: { ...cluster.observed, bigips: new Map(), ...observed },
    });
  const besideMultusPod = [DOCKER_POD, pod(12, '10.244.12.5', 'other')];

  it('leases in etcd warn about a node without a known pod in the pod network', () => {
    expect(withoutBigip(IN_ETCD, [DOCKER_POD])).toMatchObject([
      { status: 'warn', message: BOTH_READINGS },
    ]);
  });

  it('leases in etcd do not warn about a single pod in another network', () => {
    expect(withoutBigip(IN_ETCD, besideMultusPod)).toEqual([]);
  });

  it('an export and leases in Kubernetes still warn about that pod', () => {
    const serviceSlices = { state: 'read', value: [], isFromExport: true };
    const warning = [{ status: 'warn', remediation: DELETE_POD }];
    expect(withoutBigip(IN_ETCD, besideMultusPod, { serviceSlices })).toMatchObject(warning);
    expect(withoutBigip(IN_KUBERNETES, besideMultusPod)).toMatchObject(warning);
  });

  it('nothing is outside a pod network that is unknown', () => {
    const site = { ...IN_ETCD.site, network: { ...IN_ETCD.site.network, pods: [] } };
    expect(withoutBigip({ ...IN_ETCD, site }, [DOCKER_POD])).toEqual([]);
  });
});

describe('many pods outside the pod network, which look like another CNI plugin', () => {
  const pods = [2, 3, 4, 5, 6].map((host) => pod(11 + (host % 2), `10.88.0.${host}`, `p${host}`));

  it('lead with both readings if the Nodes run flannel', () => {
    const { checks } = diagnoseCluster(withPool(IN_KUBERNETES, pods));
    expect(findFirstFailure(checks)?.message).toEqual(BOTH_READINGS);
    expect(checks.map(({ rule }) => rule)).toContain('network-differs');
  });

  it('are left to the warning about a cluster that may be unsupported', () => {
    const clusterWarning = liveWarning('network-differs', undefined, 'Unsupported.', 'Check it.');
    const parts = withPool({ ...IN_KUBERNETES, observed: { clusterWarning } }, pods);
    expect(listProblems(parts)).not.toContainEqual(
      expect.objectContaining({ message: BOTH_READINGS }),
    );
  });

  it('are only reported as another plugin if the Nodes have no flannel annotations', () => {
    const nodes = [11, 12].map((n) => flannelNode(n, { annotations: {} }));
    expect(listProblems(withPool({ nodes }, pods))).not.toContainEqual(
      expect.objectContaining({ message: BOTH_READINGS }),
    );
  });
});

it('does not blame the runtime with another CNI plugin', () => {
  const cluster = { ...IN_KUBERNETES, site: buildClusterSite({ cni: 'pod-cidr' }) };
  expect(listProblems(withPool(cluster, [DOCKER_POD]))).toMatchObject([
    { remediation: DELETE_POD },
  ]);
});

it("does not blame the runtime if a pod has its node's subnet, which the site's network omits", () => {
  const nodes = [flannelNode(11), flannelNode(12, { podCIDRs: ['10.99.12.0/24'] })];
  const pods = [DOCKER_POD, pod(12, '10.99.12.5', 'other')];
  expect(listProblems(withPool({ nodes }, pods))).not.toContainEqual(
    expect.objectContaining({ message: BOTH_READINGS }),
  );
});

it('a support bundle keeps the pods with a duplicate IP', () => {
  const live = diagnoseCluster(withPool(IN_KUBERNETES, [], [DOCKER_POD]));
  const stored = JSON.parse(JSON.stringify(createBundleRecord('site: text', live, [])));
  expect(decodeObservedState(stored).duplicateIpPods).toEqual([DOCKER_POD]);
});

describe('the advice for a pool that is down, if no failure names its cause', () => {
  const findAdvice = (parts: ClusterParts) =>
    diagnoseCluster(parts).checks.find(({ id }) => id === 'bigip-pools')?.advice;
  const dockerFirst = /^Pods such as .*ignores flannel's subnet.*--bip.*stops all containers/;

  /** `doctor --bigip` gives a cluster whose pod IPs fit no plugin this form: each pod IP is a subnet of its node. */
  function withoutKnownPlugin(ip: string, annotations = flannelNode(12).annotations): ClusterParts {
    const site = buildClusterSite({ cni: 'pod-cidr', network: { Network: '172.16.0.0/12' } });
    const nodes = [flannelNode(12, { podCIDRs: [`${ip}/32`], annotations })];
    const parts = withPool({ site, nodes }, [pod(12, ip)]);
    const routes = [{ ...routeTo(12), network: `${ip}/32` }];
    return { ...parts, device: { ...parts.device, routes } };
  }

  it('starts with Docker if pods on different nodes have the same IP', () => {
    const pods = [pod(11, '172.17.0.2'), DOCKER_POD];
    expect(findAdvice(withPool(IN_ETCD, [], pods))).toMatch(dockerFirst);
  });

  it("starts with Docker if flannel's Nodes have pods in Docker's default network", () => {
    expect(findAdvice(withoutKnownPlugin('172.17.0.2'))).toMatch(dockerFirst);
  });

  it('does not name Docker for another network, or without flannel', () => {
    expect(findAdvice(withoutKnownPlugin('172.18.0.2'))).not.toContain('--bip');
    expect(findAdvice(withoutKnownPlugin('172.17.0.2', {}))).not.toContain('--bip');
  });

  it("does not name Docker if flannel's own network is 172.17.0.0/16", () => {
    const site = buildClusterSite({
      network: { Network: '172.17.0.0/16', Backend: { Type: 'vxlan' } },
    });
    const nodes = [flannelNode(12, { podCIDRs: ['172.17.12.0/24'] })];
    const parts = withPool({ site, nodes }, [pod(12, '172.17.12.2')]);
    const routes = [{ ...routeTo(12), network: '172.17.12.0/24' }];
    expect(findAdvice({ ...parts, device: { ...parts.device, routes } })).not.toContain('--bip');
  });
});
