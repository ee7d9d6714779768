import type { V1Node } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import type { NodeChange } from '../../../../src/core/model/change.ts';
import { writeBigipNode } from '../../../../src/providers/kubernetes/bigip-node.ts';
import type { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';

it('creates a Node that is excluded from disruption counts and from external load balancers', async () => {
  const created: V1Node[] = [];
  const api = {
    createNode: async (node: V1Node) => void created.push(node),
  } as unknown as KubernetesClient;
  const change = { action: 'create', object: 'bigip-1', after: {}, podCIDR: '10.244.99.0/24' };
  await writeBigipNode(api, change as NodeChange);
  expect(created.map(({ metadata }) => metadata?.labels)).toEqual([
    {
      'node.kubernetes.io/exclude-from-external-load-balancers': '',
      'node.kubernetes.io/exclude-disruption': '',
    },
  ]);
});
