import { expect, it } from 'vitest';
import {
  detectClusterCni,
  explainUnidentifiedCni,
} from '../../../../src/core/cluster/detect-cni.ts';
import { findUnsupportedCluster } from '../../../../src/core/cluster/unsupported-clusters.ts';
import { createReading, listReadItems } from '../../../../src/core/model/reading.ts';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';
import {
  buildCluster,
  type ClusterShape,
  ciliumNodes,
  UNSUPPORTED_CLUSTERS,
} from '../../../support/kubernetes/unsupported-clusters.ts';

function buildEvidence(shape: ClusterShape) {
  const { nodes, slices } = buildCluster(shape);
  const items = [...nodes, ...slices, ...(shape.objects?.items ?? [])];
  return parseNodeList(JSON.stringify({ kind: 'List', items }), 'nodes');
}

const check = (shape: ClusterShape) => findUnsupportedCluster(buildEvidence(shape));
const rejectionOf = (name: string) => ({
  isCertain: true,
  error: { exit: 1, message: expect.stringContaining(name) },
});

const KUBE_OVN_WITHOUT_PODS = UNSUPPORTED_CLUSTERS['Kube-OVN'];
const KUBE_OVN: ClusterShape = {
  ...KUBE_OVN_WITHOUT_PODS,
  podIp: (node, pod) => `10.16.0.${2 * pod + node}`,
};

it.each(Object.entries({ ...UNSUPPORTED_CLUSTERS, 'Kube-OVN': KUBE_OVN }))(
  'rejects %s',
  (name, shape) => {
    expect(check(shape)).toMatchObject(rejectionOf(name));
  },
);

it.each<[string, ClusterShape, string]>([
  ['Kube-OVN', KUBE_OVN, 'ovn.kubernetes.io/ annotations on Nodes node-1'],
  ['the AWS VPC CNI', UNSUPPORTED_CLUSTERS['AWS VPC CNI'], 'on the node 10.1.10.1'],
  [
    'Azure CNI',
    { cloud: 'azure', labels: { 'kubernetes.azure.com/podnetwork-type': 'vnetblock' } },
    'vnetblock on Nodes node-1',
  ],
  ['OpenShift SDN', UNSUPPORTED_CLUSTERS['OpenShift SDN'], 'HostSubnet'],
  [
    "Calico's etcd datastore",
    UNSUPPORTED_CLUSTERS["Calico's etcd datastore"],
    'Calico runs on Nodes node-1',
  ],
])('only warns about %s if four pod IPs are known', (plugin, shape, observation) => {
  const evidence = buildEvidence(shape);
  const verdict = findUnsupportedCluster({
    ...evidence,
    pods: createReading(listReadItems(evidence.pods).slice(0, 4)),
  });
  expect(verdict).toMatchObject({
    isCertain: false,
    warning: {
      severity: 'warning',
      message: expect.stringMatching(`^This cluster may use ${plugin}\\. .*${observation}`),
      fix: expect.stringContaining('five pods'),
    },
  });
});

it('does not take a flannel site for Kube-OVN if its pod IPs are allocated per node', () => {
  const evidence = buildEvidence({ ...KUBE_OVN, podIp: (node, pod) => `10.99.${node}.${pod}` });
  expect(findUnsupportedCluster(evidence, 'flannel')).toBeNull();
  expect(findUnsupportedCluster(buildEvidence(KUBE_OVN), 'flannel')).toMatchObject(
    rejectionOf('Kube-OVN'),
  );
});

it('detects a supported plugin with a warning if the evidence is inconclusive', () => {
  expect(detectClusterCni(buildEvidence(KUBE_OVN_WITHOUT_PODS))).toMatchObject({
    cni: 'pod-cidr',
    warning: { message: expect.stringContaining('may use Kube-OVN') },
  });
});

it('mentions inconclusive evidence if no plugin is identified', () => {
  const evidence = buildEvidence({ ...KUBE_OVN_WITHOUT_PODS, hasPodCidr: false });
  expect(detectClusterCni(evidence)).toBeNull();
  expect(explainUnidentifiedCni(evidence, 'in nodes').message).toMatch(
    /^Could not identify.* may use Kube-OVN/,
  );
});

const inVpc = (node: number, pod: number) => `10.1.10.${16 * node + pod}`;
const inOverlay = (node: number, pod: number) => `10.244.${node}.${pod}`;
const overlayCiliumNodes = ciliumNodes((node) => ({
  ipam: { podCIDRs: [`10.244.${node}.0/24`] },
  eni: {},
  azure: {},
}));

it.each<[string, ClusterShape]>([
  ['below Cilium', { reason: 'CiliumIsUp', objects: overlayCiliumNodes, podIp: inVpc }],
  [
    'with custom networking',
    { labels: { 'k8s.amazonaws.com/eniConfig': 'a' }, podIp: (n, pod) => `100.64.${pod}.${n}` },
  ],
])('recognises the AWS VPC CNI %s', (_, shape) => {
  expect(check({ cloud: 'aws', ...shape })).toMatchObject(rejectionOf('AWS VPC CNI'));
});

it.each<[string, ClusterShape]>([
  ['a cloud providerID alone', { cloud: 'aws' }],
  ['only host-network pods', { cloud: 'aws', podIp: (node) => `10.1.10.${node}` }],
  ['flannel with etcd on cloud machines', { cloud: 'aws', podIp: inOverlay }],
  [
    "an overlay next to the nodes' network",
    { cloud: 'aws', podIp: (n, pod) => `10.1.${n}.${pod}` },
  ],
  ['kubenet on Azure', { cloud: 'azure', hasPodCidr: true, podIp: inOverlay }],
  ['a self-managed cluster on Google Cloud', { cloud: 'gce', hasPodCidr: true, podIp: inOverlay }],
  [
    'a Cilium overlay on AWS',
    { cloud: 'aws', reason: 'CiliumIsUp', objects: overlayCiliumNodes, podIp: inOverlay },
  ],
  ['Cilium on AWS with unread CiliumNodes', { cloud: 'aws', reason: 'CiliumIsUp', podIp: inVpc }],
  [
    'a Calico node list without BlockAffinities',
    {
      reason: 'CalicoIsUp',
      annotations: { 'projectcalico.org/IPv4Address': '10.1.10.1/24' },
      podIp: inOverlay,
    },
  ],
  ['a Calico node list without pods', { reason: 'CalicoIsUp' }],
  ['Calico with host-local IPAM', { reason: 'CalicoIsUp', hasPodCidr: true, podIp: inOverlay }],
  ['Kube-OVN as a secondary network', { ...UNSUPPORTED_CLUSTERS['Kube-OVN'], podIp: inOverlay }],
  [
    'HostSubnets that remain after a migration',
    {
      ...UNSUPPORTED_CLUSTERS['OpenShift SDN'],
      annotations: { 'k8s.ovn.org/node-subnets': '{"default":["10.128.0.0/23"]}' },
    },
  ],
])('does not reject %s', (_, shape) => {
  expect(check(shape)).toBeNull();
});
