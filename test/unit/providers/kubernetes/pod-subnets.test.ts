import { describe, expect, it } from 'vitest';
import type { CniName } from '../../../../src/core/model/kube-node.ts';
import { getNodesWithCniSubnets } from '../../../../src/providers/kubernetes/evidence.ts';
import { parseNodeList } from '../../../../src/providers/kubernetes/parse-node-list.ts';
import { SubnetAssignmentIndex } from '../../../../src/providers/kubernetes/pod-subnets.ts';

const FLANNEL = {
  'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
  'flannel.alpha.coreos.com/public-ip': '10.1.10.1',
};
const OVN = { 'k8s.ovn.org/node-subnets': '{"default":["10.48.2.0/23"]}' };
const CALICO = {
  'projectcalico.org/IPv4Address': '172.30.0.1/24',
  'projectcalico.org/IPv6Address': 'fd00:1::1/64',
};

function listed(items: readonly object[], cni: CniName | null) {
  const evidence = parseNodeList(JSON.stringify({ kind: 'List', items }), 'nodes.json');
  return getNodesWithCniSubnets(evidence, cni);
}

function nodeRead(cni: CniName, annotations: object, reason?: string) {
  const addresses = ['10.1.10.1', 'fd00:1::1'].map((address) => ({ type: 'InternalIP', address }));
  const conditions = reason ? [{ type: 'NetworkUnavailable', status: 'False', reason }] : [];
  const node = {
    kind: 'Node',
    metadata: { name: 'node-1', annotations },
    spec: { podCIDR: '10.244.1.0/24' },
    status: { addresses, conditions },
  };
  const block = { kind: 'BlockAffinity', metadata: { name: 'b' }, spec: {} };
  const items = cni === 'calico' ? [node, block] : [node];
  return listed(items, cni)[0];
}

it.each([
  ['flannel', FLANNEL, undefined],
  ['cilium', FLANNEL, 'CiliumIsUp'],
  ['cilium', OVN, 'CiliumIsUp'],
  ['calico', { ...FLANNEL, ...CALICO }, 'CalicoIsUp'],
  ['calico', CALICO, undefined],
  // canal
  ['flannel', { ...FLANNEL, ...CALICO }, 'FlannelIsUp'],
  ['flannel', { ...FLANNEL, ...CALICO }, undefined],
  ['ovn-kubernetes', OVN, undefined],
  [undefined, {}, 'RouteCreated'],
] as const)(
  'detects the CNI plugin %s from the annotations %o and the reason %s',
  (network, annotations, reason) => {
    expect(nodeRead('flannel', annotations, reason)?.network).toBe(network);
  },
);

it('detects Cilium from a CiliumNode if the Nodes have no CNI annotations', () => {
  const spec = { ipam: { podCIDRs: ['10.48.1.0/24'] } };
  const items = [
    { kind: 'Node', metadata: { name: 'node-1' }, spec: {}, status: {} },
    { kind: 'CiliumNode', metadata: { name: 'node-1' }, spec },
  ];
  const [node] = listed(items, null);
  expect(node).toMatchObject({ network: 'cilium', podCIDRs: ['10.48.1.0/24'] });
});

it('a Node keeps its old podCIDR after Cilium switches to pools, unless a pool assigns it to another Node', () => {
  const nodes = [
    ['node-1', '10.0.1.0/24', ['10.20.0.0/27'], ['10.0.1.0/24', '10.20.0.0/27']],
    ['node-2', '10.0.2.0/24', ['10.0.2.0/24', '10.0.3.0/24'], ['10.0.2.0/24', '10.0.3.0/24']],
    ['node-3', '10.0.3.0/24', ['10.20.0.32/27'], ['10.20.0.32/27']],
  ] as const;
  const items = nodes.flatMap(([name, podCIDR, cidrs]) => {
    const ipam = { podCIDRs: [podCIDR], pools: { allocated: [{ pool: 'default', cidrs }] } };
    return [
      { kind: 'Node', metadata: { name }, status: {} },
      { kind: 'CiliumNode', metadata: { name }, spec: { ipam } },
    ];
  });
  expect(listed(items, 'cilium').map(({ podCIDRs }) => podCIDRs)).toEqual(
    nodes.map(([, , , subnets]) => subnets),
  );
});

const ONE = { 'kube-router.io/pod-cidr': '10.48.1.0/24' };
const SEVERAL = { 'kube-router.io/pod-cidrs': '10.48.2.0/24,fd00:2::/64' };

it.each([
  ['pod-cidr', { ...ONE, ...SEVERAL }, ['10.48.1.0/24']],
  ['pod-cidr', SEVERAL, ['10.48.2.0/24', 'fd00:2::/64']],
  ['pod-cidr', { 'kube-router.io/pod-cidr': 'none' }, ['10.244.1.0/24']],
  ['flannel', ONE, ['10.244.1.0/24']],
] as const)('with cni: %s and the annotations %o, a Node has %o', (cni, annotations, subnets) => {
  expect(nodeRead(cni, annotations)?.podCIDRs).toEqual(subnets);
});

it('a Node without CNI annotations does not confirm the declared CNI plugin', () => {
  expect(nodeRead('calico', {})?.network).toBeUndefined();
});

it("Calico's addresses of a Node come before the others", () => {
  const addresses = ['172.30.0.1', 'fd00:1::1', '10.1.10.1'];
  expect(nodeRead('calico', CALICO)?.internalIPs).toEqual(addresses);
});

describe('a Calico block that a node is releasing', () => {
  const releasedBlock = { name: 'a', node: 'node-1', subnets: [], legacySubnets: ['10.48.0.0/26'] };
  const claimedBlock = { name: 'b', node: 'node-2', subnets: ['10.48.0.0/26'] };

  it('belongs to that node until another node claims it', () => {
    const index = new SubnetAssignmentIndex([releasedBlock]);
    expect(index.subnetsForNode('node-1')).toEqual(['10.48.0.0/26']);
    expect(index.upsert(claimedBlock)).toEqual(['node-2', 'node-1']);
    expect(index.subnetsForNode('node-1')).toEqual([]);
    expect(index.subnetsForNode('node-2')).toEqual(['10.48.0.0/26']);
    expect(index.remove('b')).toEqual(['node-2', 'node-1']);
    expect(index.subnetsForNode('node-1')).toEqual(['10.48.0.0/26']);
  });
});
