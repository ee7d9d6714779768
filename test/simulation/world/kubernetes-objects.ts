/** Builds the Kubernetes objects in which flannel and Calico record a node. */
import type { NodeObject } from '../../support/kubernetes/node-store.ts';
import type { NodeRecord } from './cluster.ts';

export function buildFlannelNode(record: NodeRecord): NodeObject {
  const annotations = {
    'flannel.alpha.coreos.com/backend-data': JSON.stringify({ VNI: 1, VtepMAC: record.mac }),
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/public-ip': record.address,
  };
  return buildNode(record, annotations, { podCIDR: record.subnets[0], podCIDRs: record.subnets });
}

export function buildCalicoNode(record: NodeRecord): NodeObject {
  return buildNode(record, { 'projectcalico.org/IPv4Address': `${record.address}/24` }, {});
}

export function buildBlockAffinities({ name: node, subnets }: NodeRecord): NodeObject[] {
  return subnets.map((cidr) => {
    const name = `${node}-${cidr.replace(/[./]/g, '-')}`;
    return { metadata: { name, uid: name }, spec: { cidr, node, state: 'confirmed' } };
  });
}

function buildNode(
  { name, uid, address, isReady }: NodeRecord,
  annotations: Record<string, string>,
  spec: object,
): NodeObject {
  return {
    metadata: { name, uid, annotations, labels: { 'kubernetes.io/os': 'linux' } },
    spec,
    status: {
      nodeInfo: { kubeletVersion: 'v1.31.0' },
      addresses: [{ type: 'InternalIP', address }],
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }],
    },
  };
}
