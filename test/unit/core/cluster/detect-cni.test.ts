import { expect, it } from 'vitest';
import { detectClusterCni } from '../../../../src/core/cluster/detect-cni.ts';
import { buildFlannelAnnotations } from '../../../../src/core/flannel/annotations.ts';
import { CliError } from '../../../../src/core/model/errors.ts';
import type { CniName } from '../../../../src/core/model/kube-node.ts';
import { createReading, NOT_REQUESTED } from '../../../../src/core/model/reading.ts';
import { kubeNode } from '../../commands/doctor/pure/observations.ts';

const NODES = [1, 2, 3];

/** What networks give to node N, and the addresses of its pods. */
interface Cluster {
  readonly shown?: CniName;
  readonly given: Partial<Record<CniName, (node: number) => readonly string[]>>;
  readonly ips: (node: number) => readonly string[];
  /** Where pods run; default: everywhere. */
  readonly nodes?: readonly number[];
  readonly unread?: CniName;
  readonly annotations?: Readonly<Record<string, string>>;
}

function detectInCluster({ shown, given, ips, nodes = NODES, unread, annotations = {} }: Cluster) {
  const pods = nodes.flatMap((n) =>
    ips(n).map((ip) => ({ node: `node-${n}`, ip, service: 'shop/web' })),
  );
  const candidates = Object.entries(given).map(([cni, subnets]) => {
    const nodesWithPodCidrs = NODES.map((n) => kubeNode(n, { podCIDRs: subnets(n) }));
    return [cni as CniName, nodesWithPodCidrs] as const;
  });
  const kubeNodes = NODES.map((n) => kubeNode(n, { network: shown, annotations }));
  const refused = new Map(unread ? [[unread, new CliError('forbidden')]] : []);
  return detectClusterCni({
    nodes: kubeNodes,
    candidates: new Map(candidates),
    readErrors: refused,
    pods: createReading(pods),
    waysOut: NOT_REQUESTED,
  });
}

const podCIDR = (n: number) => [`10.244.${n}.0/24`];
const inPodCIDR = (n: number) => [2, 3, 4].map((i) => `10.244.${n}.${i}`);
const block = (n: number) => [`10.48.0.${64 * n}/26`];
const inBlock = (n: number) => [2, 3, 4].map((i) => `10.48.0.${64 * n + i}`);
const pool = (n: number) => [`10.20.0.${32 * n}/27`];
const inPool = (n: number) => [2, 3, 4].map((i) => `10.20.0.${32 * n + i}`);
/** Addresses of Kube-OVN are those of a namespace. */
const apart = (n: number) => [0, 3, 6].map((i) => `10.244.0.${n + i}`);

const CHAINED = {
  shown: 'cilium',
  given: { calico: block, cilium: pool, 'pod-cidr': podCIDR },
} as const;
const OF_9 = '9 of 9 pod IPs are in a pod subnet of their node';

it.each<[string, Cluster, string]>([
  ['Cilium that adds policies to Calico', { ...CHAINED, ips: inBlock }, `calico: ${OF_9}`],
  ['Cilium beside old blocks of Calico', { ...CHAINED, ips: inPool }, `cilium: ${OF_9}`],
  [
    'Antrea, which does not annotate Nodes',
    { given: { 'ovn-kubernetes': () => [], 'pod-cidr': podCIDR }, ips: inPodCIDR },
    `pod-cidr: ${OF_9}`,
  ],
  [
    'OVN-Kubernetes after flannel',
    { shown: 'flannel', given: { flannel: podCIDR, 'ovn-kubernetes': pool }, ips: inPool },
    `ovn-kubernetes: ${OF_9}`,
  ],
  [
    'Cilium on podCIDRs',
    { shown: 'cilium', given: { flannel: podCIDR, cilium: podCIDR }, ips: inPodCIDR },
    `cilium: ${OF_9}`,
  ],
  [
    'Calico, one of whose nodes takes addresses from the block of another',
    {
      given: { calico: (n) => (n === 3 ? [] : block(n)) },
      ips: (n) => (n === 3 ? [70, 71, 72].map((i) => `10.48.0.${i}`) : inBlock(n)),
    },
    `calico: ${OF_9}`,
  ],
  [
    'Kube-OVN',
    { given: { 'pod-cidr': podCIDR }, ips: apart },
    'Pod IPs in this cluster are not allocated from per-node subnets, so per-node routes cannot reach the pods. For example, 10.244.0.1 runs on node-1, but 10.244.0.2 runs on node-2.',
  ],
  [
    "Cilium with Kube-OVN's annotations, without pods",
    { ...CHAINED, annotations: { 'ovn.kubernetes.io/allocated': 'true' }, ips: () => [] },
    'cilium: null',
  ],
  [
    'Kube-OVN below Cilium',
    { ...CHAINED, annotations: { 'ovn.kubernetes.io/allocated': 'true' }, ips: apart },
    'Kube-OVN is not supported. Found ovn.kubernetes.io/ annotations on Nodes node-1, node-2, node-3. Kube-OVN allocates pod IPs per namespace instead of per node, so per-node routes cannot reach the pods.',
  ],
  [
    'flannel with etcd, annotated for CIS',
    {
      ...{
        shown: 'flannel',
        annotations: buildFlannelAnnotations('10.1.10.1', '0a:00:00:00:00:01'),
      },
      ...{ given: { flannel: podCIDR }, unread: 'calico', ips: inPool },
    },
    'none',
  ],
  ['flannel with etcd', { given: { 'pod-cidr': podCIDR }, ips: inPool }, 'none'],
  [
    'Calico blocks that the account cannot read',
    { ...CHAINED, given: { cilium: pool }, unread: 'calico', ips: inBlock },
    'Could not identify the CNI plugin. Pod IP 10.48.0.66 is in no known subnet of its node node-1. forbidden',
  ],
  [
    "unreadable Calico blocks, with Calico's annotations on the Nodes",
    { shown: 'calico', given: { 'pod-cidr': podCIDR }, unread: 'calico', ips: inBlock },
    'forbidden',
  ],
  [
    'a migration between two plugins',
    { ...CHAINED, ips: (n) => (n === 1 ? inPool(n) : inBlock(n)) },
    'cilium: null',
  ],
  ['pods on one node of several', { ...CHAINED, ips: inBlock, nodes: [1] }, 'cilium: null'],
  ['too few pods', { ...CHAINED, ips: (n) => inBlock(n).slice(0, 1) }, 'cilium: null'],
  [
    'no pods, and no annotations',
    { given: { 'pod-cidr': podCIDR }, ips: () => [] },
    'pod-cidr: guess',
  ],
  ['no podCIDRs either', { given: { 'pod-cidr': () => [] }, ips: () => [] }, 'none'],
])('detects the CNI plugin: %s', (_, cluster, network) => {
  const result = detectInCluster(cluster);
  const text = result instanceof CliError ? result.message : `${result?.cni}: ${result?.proof}`;
  expect(result === null ? 'none' : text).toBe(network);
});
