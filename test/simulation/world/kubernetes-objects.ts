/** Builds the Kubernetes objects in which flannel and Calico record a node. */
import type { NodeObject } from '../../support/kubernetes/node-store.ts';
import { toIpv6NodeAddress } from './addresses.ts';
import type { NodeRecord } from './cluster.ts';

export function buildFlannelNode(record: NodeRecord, isDualStack: boolean): NodeObject {
  const backendData = JSON.stringify({ VNI: 1, VtepMAC: record.mac });
  const annotations = {
    'flannel.alpha.coreos.com/backend-data': backendData,
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/public-ip': record.address,
    ...(isDualStack && {
      'flannel.alpha.coreos.com/backend-v6-data': backendData,
      'flannel.alpha.coreos.com/public-ipv6': toIpv6NodeAddress(record.address),
    }),
  };
  const spec = { podCIDR: record.subnets[0], podCIDRs: record.subnets };
  return buildNode(record, isDualStack, annotations, spec);
}

export function buildCalicoNode(record: NodeRecord, isDualStack: boolean): NodeObject {
  const annotations = {
    'projectcalico.org/IPv4Address': `${record.address}/24`,
    ...(isDualStack && {
      'projectcalico.org/IPv6Address': `${toIpv6NodeAddress(record.address)}/64`,
    }),
  };
  return buildNode(record, isDualStack, annotations, {});
}

export function buildBlockAffinities({ name: node, subnets }: NodeRecord): NodeObject[] {
  return subnets.map((cidr) => {
    const name = `${node}-${cidr.replace(/[.:/]/g, '-')}`;
    return { metadata: { name, uid: name }, spec: { cidr, node, state: 'confirmed' } };
  });
}

function buildNode(
  { name, uid, address, isReady }: NodeRecord,
  isDualStack: boolean,
  annotations: Record<string, string>,
  spec: object,
): NodeObject {
  const addresses = isDualStack ? [address, toIpv6NodeAddress(address)] : [address];
  return {
    metadata: { name, uid, annotations, labels: { 'kubernetes.io/os': 'linux' } },
    spec,
    status: {
      nodeInfo: { kubeletVersion: 'v1.31.0' },
      addresses: addresses.map((ip) => ({ type: 'InternalIP', address: ip })),
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }],
    },
  };
}
