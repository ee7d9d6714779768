import { expect, it } from 'vitest';
import {
  findClusterCidrInKubeadmConfig,
  findClusterCidrInNodeArgs,
  findClusterCidrInPodArgs,
} from '../../../../src/providers/kubernetes/workloads.ts';
import { kubeNode } from '../../commands/doctor/pure/observations.ts';

it('finds --cluster-cidr where k3s, RKE2, static pods and kubeadm write it', () => {
  const both = '10.42.0.0/16,fd00:42::/56';
  const server = (key: string, words: readonly string[]) => [
    kubeNode(11, {}),
    kubeNode(12, { annotations: { [key]: JSON.stringify(words) } }),
  ];
  expect(
    findClusterCidrInNodeArgs(server('k3s.io/node-args', ['server', '--cluster-cidr', both])),
  ).toBe(both);
  expect(
    findClusterCidrInNodeArgs(server('rke2.io/node-args', [`--cluster-cidr=${both}`, '-v'])),
  ).toBe(both);
  expect(findClusterCidrInNodeArgs(server('k3s.io/node-args', ['agent']))).toBeNull();
  const command = ['kube-controller-manager', '--cluster-cidr=10.244.0.0/16', '--v=2'];
  const spec = { containers: [{ name: 'kube-controller-manager', command }] };
  expect(findClusterCidrInPodArgs({ items: [{ spec }] })).toBe('10.244.0.0/16');
  expect(findClusterCidrInPodArgs({ items: [] })).toBeNull();
  const text = 'kind: ClusterConfiguration\nnetworking:\n  podSubnet: "10.244.0.0/16"\n';
  expect(findClusterCidrInKubeadmConfig({ data: { ClusterConfiguration: text } })).toBe(
    '10.244.0.0/16',
  );
  expect(findClusterCidrInKubeadmConfig({ data: {} })).toBeNull();
});
