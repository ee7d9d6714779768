import { expect, it } from 'vitest';
import { detectClusterCni } from '../../../../src/core/cluster/detect-cni.ts';
import { findUnsupportedCluster } from '../../../../src/core/cluster/unsupported-clusters.ts';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';
import {
  ADJACENT_POD_IPS,
  AKS_POD_SUBNET,
  buildEksCluster,
  type CloudCluster,
  SCATTERED_POD_IPS,
} from '../../../support/kubernetes/cloud-clusters.ts';
import {
  buildCluster,
  type ClusterShape,
  ciliumNodes,
} from '../../../support/kubernetes/unsupported-clusters.ts';

function buildEvidence({ nodes, slices }: CloudCluster, objects: readonly object[] = []) {
  const items = [...nodes, ...slices, ...objects];
  return parseNodeList(JSON.stringify({ kind: 'List', items }), 'nodes');
}

const evidenceOf = (shape: ClusterShape) =>
  buildEvidence(buildCluster(shape), shape.objects?.items);

const adjacent = (node: number, pod: number) => `10.241.0.${2 * pod + node}`;
const scattered = (node: number, pod: number) => `10.241.${2 * pod + node}.7`;
const CLOUD_VERDICT = {
  message: expect.stringMatching(/^flannel-bigip is probably not needed/),
  fix: expect.stringMatching(/^Make sure that the BIG-IP has a route to the pod IPs/),
};

it.each(['aws', 'azure', 'gce', 'oci', 'alicloud'])(
  'says first that the cloud routes pod IPs that follow no per-node subnet, on %s',
  (cloud) => {
    expect(detectClusterCni(evidenceOf({ cloud, podIp: adjacent }))).toMatchObject(CLOUD_VERDICT);
    expect(detectClusterCni(evidenceOf({ cloud, podIp: scattered }))).toMatchObject(CLOUD_VERDICT);
  },
);

it.each(['k3s', 'rke2', 'kind', 'vsphere', 'openstack'])(
  'recommends NodePort for such pod IPs with a %s providerID',
  (cloud) => {
    expect(detectClusterCni(evidenceOf({ cloud, podIp: adjacent }))).toMatchObject({
      fix: expect.stringMatching(/^Use NodePort/),
    });
  },
);

it('recognises prefix delegation on EKS, but not on machines whose plugin could be any', () => {
  const podIps = [16, 32].map((base) => [1, 2, 3].map((pod) => `100.64.0.${base + pod}`));
  const eks = buildEvidence(buildEksCluster(podIps));
  expect(detectClusterCni(eks)).toMatchObject(CLOUD_VERDICT);
  expect(findUnsupportedCluster(eks, 'flannel')).toBeNull();
  expect(findUnsupportedCluster(buildEvidence(buildEksCluster(podIps, 'v1.31.2')))).toBeNull();
});

it('recognises EKS custom networking below a plugin that only enforces policy', () => {
  const addCilium = ({ nodes, slices }: CloudCluster) => ({
    slices,
    nodes: nodes.map((node) => {
      const conditions = [{ type: 'NetworkUnavailable', status: 'False', reason: 'CiliumIsUp' }];
      return { ...node, status: { ...(node['status'] as object), conditions } };
    }),
  });
  const scatteredCluster = addCilium(buildEksCluster(SCATTERED_POD_IPS));
  const unusedSubnets = scatteredCluster.nodes.map(({ metadata: { name } }, index) => ({
    kind: 'CiliumNode',
    metadata: { name },
    spec: { ipam: { podCIDRs: [`10.0.${index}.0/24`] } },
  }));
  expect(detectClusterCni(buildEvidence(scatteredCluster, unusedSubnets))).toMatchObject(
    CLOUD_VERDICT,
  );
  expect(
    detectClusterCni(buildEvidence(addCilium(buildEksCluster(ADJACENT_POD_IPS)))),
  ).toMatchObject(CLOUD_VERDICT);
});

it('recognises Azure CNI Pod Subnet by its label, and only warns without pod IPs', () => {
  expect(detectClusterCni(buildEvidence(AKS_POD_SUBNET))).toMatchObject({
    message: expect.stringMatching(/uses Azure CNI\. Found the label \S+podnetwork-subnet/),
  });
  expect(findUnsupportedCluster(buildEvidence({ ...AKS_POD_SUBNET, slices: [] }))).toMatchObject({
    isCertain: false,
  });
});

const calicoBlocks = {
  path: '',
  items: [1, 2].map((node) => ({
    kind: 'BlockAffinity',
    metadata: { name: `block-${node}` },
    spec: { node: `node-${node}`, cidr: `10.48.${node}.0/26`, state: 'confirmed' },
  })),
};
const calicoAnnotations = { 'projectcalico.org/IPv4Address': '10.1.10.1/24' };

it.each<[string, ClusterShape]>([
  [
    'Calico with borrowed addresses',
    {
      annotations: calicoAnnotations,
      objects: calicoBlocks,
      podIp: (node, pod) => `10.48.1.${2 * pod + node}`,
    },
  ],
  ['Calico whose blocks were not read', { annotations: calicoAnnotations, podIp: scattered }],
  [
    'Cilium whose pods still have the IPs of a replaced plugin',
    {
      reason: 'CiliumIsUp',
      objects: ciliumNodes((node) => ({ ipam: { podCIDRs: [`10.0.${node}.0/24`] } })),
      podIp: scattered,
    },
  ],
  ['flannel', { reason: 'FlannelIsUp', podIp: scattered }],
  ['flannel with etcd and /20 subnets', { podIp: (node, pod) => `10.244.${16 * node + pod}.2` }],
  [
    'flannel with etcd and one outdated pod IP',
    { podIp: (node, pod) => (node === 1 && pod === 4 ? '10.244.9.4' : `10.244.${node}.${pod}`) },
  ],
])('does not reject self-managed %s on cloud machines', (_, shape) => {
  expect(findUnsupportedCluster(evidenceOf({ cloud: 'aws', ...shape }))).toBeNull();
});
