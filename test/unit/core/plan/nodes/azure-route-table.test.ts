import { expect, it } from 'vitest';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { checkAzureRouteTable } from '../../../../../src/core/plan/nodes/azure-route-table.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { parseNodeList } from '../../../../../src/providers/kubernetes/parse-node-list.ts';
import { AKS_KUBENET, AKS_POD_SUBNET } from '../../../../support/kubernetes/cloud-clusters.ts';
import { buildCluster } from '../../../../support/kubernetes/unsupported-clusters.ts';

const selfManaged = buildCluster({ cloud: 'azure', hasPodCidr: true });

it.each([
  ['warns about AKS with kubenet', AKS_KUBENET, 'pod-cidr', ['azure-route-table']],
  ['does not warn about AKS with Calico IPAM', AKS_KUBENET, 'calico', []],
  ['does not warn about AKS without podCIDRs', AKS_POD_SUBNET, 'pod-cidr', []],
  ['does not warn about a self-managed cluster on Azure', selfManaged, 'pod-cidr', []],
] as const)('%s', (_, cluster, cni, rules) => {
  const { nodes } = parseNodeList(JSON.stringify({ items: cluster.nodes }), 'nodes');
  const observed = { nodes: { state: 'read', at: '', value: nodes } } as ObservedState;
  const fix = expect.stringContaining('first copy the routes');
  expect(checkAzureRouteTable({ cni } as Site, observed)).toMatchObject(
    rules.map((rule) => ({ rule, fix })),
  );
});
