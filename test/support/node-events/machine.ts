/** The hosts of a simulated cluster, and what their kubelets, flanneld and the node units write about them. */
import { buildFlannelAnnotations } from '../../../src/core/flannel/annotations.ts';
import type { NodeObject } from '../kubernetes/node-store.ts';

/** A host that runs flanneld. */
export interface Machine {
  name: string;
  /** The address on which flanneld receives VXLAN packets. */
  ip: string;
  /** An earlier address that is still on the same interface. */
  oldIP?: string;
  mac: string;
  /** The third octet of the pod subnet, 10.244.N.0/24. */
  subnet: number;
  isRunning: boolean;
  /** The addresses of the published pods. */
  pods: string[];
}

export interface NodeSettings {
  readonly isReady?: boolean;
  /** The address that the kubelet reports. By default, it is flanneld's. */
  readonly internalIP?: string;
  readonly isAnnotated?: boolean;
}

const UNREACHABLE_TAINT = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };

/** Returns the machine `node-N`, with the address 10.1.10.N and no pod. */
export function createMachine(host: number, subnet: number): Machine {
  const mac = `5a:7d:2e:91:00:${host.toString(16)}`;
  return { name: `node-${host}`, ip: `10.1.10.${host}`, mac, subnet, isRunning: true, pods: [] };
}

export function formatSubnetOf({ subnet }: Pick<Machine, 'subnet'>): string {
  return `10.244.${subnet}.0/24`;
}

/** @param holdsLease true if flanneld runs with `--kube-subnet-mgr` */
export function buildNode(
  machine: Machine,
  holdsLease: boolean,
  { isReady = true, internalIP = machine.ip, isAnnotated = false }: NodeSettings,
): NodeObject {
  const annotations =
    holdsLease || isAnnotated ? buildFlannelAnnotations(machine.ip, machine.mac) : {};
  const podCIDR = formatSubnetOf(machine);
  return {
    metadata: { name: machine.name, labels: { 'kubernetes.io/os': 'linux' }, annotations },
    spec: {
      ...(holdsLease && { podCIDR, podCIDRs: [podCIDR] }),
      ...(!isReady && { taints: [UNREACHABLE_TAINT] }),
    },
    status: {
      addresses: [{ type: 'InternalIP', address: internalIP }],
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'Unknown' }],
      nodeInfo: { kubeletVersion: 'v1.34.3' },
    },
  };
}

/** Marks a Node on which no kubelet has ever run, as kube-controller-manager does after a minute. */
export function markUnreachable(node: NodeObject): NodeObject {
  return {
    ...node,
    spec: { ...(node['spec'] as object), taints: [UNREACHABLE_TAINT] },
    status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
  };
}
