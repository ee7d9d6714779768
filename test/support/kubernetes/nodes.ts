import type { NodeObject } from './node-store.ts';

function nodeAddress(nodeNumber: number): string {
  return `10.1.${10 + (nodeNumber >> 8)}.${nodeNumber & 255}`;
}

/**
 * Returns a Node as a kubelet registers it, with the name `node-N` and an address in 10.1.0.0/16.
 */
export function nodeObject(
  nodeNumber: number,
  metadataOverrides: Partial<NodeObject['metadata']> = {},
): NodeObject {
  const address = nodeAddress(nodeNumber);
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name: `node-${nodeNumber}`,
      labels: { 'kubernetes.io/os': 'linux', 'kubernetes.io/hostname': `node-${nodeNumber}` },
      annotations: { 'node.alpha.kubernetes.io/ttl': '0' },
      ...metadataOverrides,
    },
    spec: {},
    status: {
      addresses: [
        { type: 'InternalIP', address },
        { type: 'Hostname', address: `node-${nodeNumber}` },
      ],
      conditions: [{ type: 'Ready', status: 'True' }],
    },
  };
}

/**
 * Returns a Node that holds a flannel lease, with the pod CIDR from kube-controller-manager and the
 * annotations from `flanneld --kube-subnet-mgr`.
 */
export function leaseNode(nodeNumber: number, subnet: number): NodeObject {
  const node = nodeObject(nodeNumber);
  const podCIDR = `10.244.${subnet}.0/24`;
  const prefix = 'flannel.alpha.coreos.com';
  return {
    ...node,
    metadata: {
      ...node.metadata,
      annotations: {
        ...node.metadata.annotations,
        [`${prefix}/backend-data`]: `{"VNI":1,"VtepMAC":"5a:7d:2e:91:00:${nodeNumber.toString(16).padStart(2, '0')}"}`,
        [`${prefix}/backend-type`]: 'vxlan',
        [`${prefix}/kube-subnet-manager`]: 'true',
        [`${prefix}/public-ip`]: nodeAddress(nodeNumber),
      },
    },
    spec: { podCIDR, podCIDRs: [podCIDR] },
  };
}
