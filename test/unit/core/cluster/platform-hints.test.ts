import { expect, it } from 'vitest';
import {
  detectClusterCni,
  explainUnidentifiedCni,
} from '../../../../src/core/cluster/detect-cni.ts';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';
import { sliceOf } from '../../../support/kubernetes/slices.ts';
import {
  buildCluster,
  type ClusterShape,
} from '../../../support/kubernetes/unsupported-clusters.ts';

function evidenceOf(shape: ClusterShape, pods: Record<string, string> = {}, kubelet = 'v1.29.3') {
  const nodes = buildCluster(shape).nodes.map((node) => ({
    ...node,
    status: { ...(node['status'] as object), nodeInfo: { kubeletVersion: kubelet } },
  }));
  const items = [...nodes, sliceOf('web', pods)];
  return parseNodeList(JSON.stringify({ kind: 'List', items }), 'nodes');
}

it.each([
  ['OpenShift SDN', evidenceOf({ labels: { 'node.openshift.io/os_id': 'rhcos' } })],
  ['the AWS VPC CNI', evidenceOf({ cloud: 'aws' }, {}, 'v1.29.3-eks-ae9a62a')],
])('names %s as the probable plugin of its platform', (plugin, evidence) => {
  expect(detectClusterCni(evidence)).toBeNull();
  expect(explainUnidentifiedCni(evidence, 'in nodes')).toMatchObject({
    message: expect.stringContaining(`probably ${plugin}`),
    fix: expect.stringContaining('--endpoints'),
  });
});

it('names no probable plugin because of a cloud providerID', () => {
  const { message } = explainUnidentifiedCni(evidenceOf({ cloud: 'aws' }), 'in nodes');
  expect(message).not.toContain('probably');
});

it('does not assume pod-cidr if the pods of several nodes are all outside the podCIDRs', () => {
  const detect = (secondNode: string) =>
    detectClusterCni(
      evidenceOf({ hasPodCidr: true }, { '100.106.253.4': 'node-1', '100.117.9.66': secondNode }),
    );
  expect(detect('node-2')).toBeNull();
  expect(detect('node-1')).toMatchObject({ cni: 'pod-cidr' });
});

it('recognises Azure CNI with static block allocation', () => {
  const labels = { 'kubernetes.azure.com/podnetwork-type': 'vnetblock' };
  const pods = Object.fromEntries(
    [1, 2, 3, 4, 5].map((pod) => [`10.60.0.${pod}`, `node-${1 + (pod % 2)}`]),
  );
  expect(detectClusterCni(evidenceOf({ cloud: 'azure', labels }, pods))).toMatchObject({
    message: expect.stringContaining('uses Azure CNI'),
  });
});
