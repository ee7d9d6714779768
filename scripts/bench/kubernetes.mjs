// Starts a real Kubernetes API server that holds a large Calico cluster, for the benchmarks.
// The cluster includes EndpointSlices, because flannel-bigip checks routes against pod IPs.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Etcd3 } from 'etcd3';
import { LabCluster } from '../../test/lab/kubernetes/cluster.ts';
import { findFreePort, nodeIp, WRITES_PER_TRANSACTION } from './etcd.mjs';

export const PODS_PER_SERVICE = 6;

/** Defines a custom resource that accepts any fields. */
export function defineCustomResource(cluster, { group, scope, kind, plural }) {
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  return cluster.must('admin', 'POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope,
      names: { kind, plural },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
}

/** Returns the first address of a node's Calico IPAM block, which has 64 addresses. */
const blockAddress = (index) =>
  `10.${16 + (index >> 10)}.${(index >> 2) & 255}.${(index & 3) * 64}`;

export const getPodSubnet = (index) => `${blockAddress(index)}/26`;

/** Creates a Node of realistic size. The image list is most of the status that a kubelet reports. */
export function createNode(index) {
  const images = Array.from({ length: 50 }, (_, i) => ({
    names: [`registry.example.com/team-${i}/service@sha256:${String(i).padStart(64, 'a')}`],
    sizeBytes: 123_456_789 + i,
  }));
  const name = `node-${index}`;
  const podCIDR = getPodSubnet(index);
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid: name, creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { podCIDR, podCIDRs: [podCIDR] },
    status: {
      addresses: [{ type: 'InternalIP', address: nodeIp(index) }],
      conditions: [{ type: 'Ready', status: 'True' }],
      nodeInfo: { kubeletVersion: 'v1.34.0' },
      images,
    },
  };
}

function createBlockAffinity(index) {
  const cidr = getPodSubnet(index);
  return {
    apiVersion: 'crd.projectcalico.org/v1',
    kind: 'BlockAffinity',
    metadata: { name: `node-${index}-${cidr.replace(/[./]/g, '-')}`, uid: `block-${index}` },
    spec: { cidr, node: `node-${index}`, state: 'confirmed', deleted: 'false' },
  };
}

/** Creates the endpoint of a pod. Pods are assigned to nodes round-robin. */
export function createPodEndpoint(podIndex, nodeCount) {
  const nodeIndex = podIndex % nodeCount;
  const offsetInBlock = Math.floor(podIndex / nodeCount);
  const address = blockAddress(nodeIndex).replace(/\d+$/, (octet) => Number(octet) + offsetInBlock);
  const podName = `pod-${podIndex}`;
  return {
    addresses: [address],
    nodeName: `node-${nodeIndex}`,
    targetRef: { kind: 'Pod', namespace: 'shop', name: podName, uid: podName },
    conditions: { ready: true },
  };
}

function createEndpointSlice(index, nodeCount) {
  const endpoints = Array.from({ length: PODS_PER_SERVICE }, (_, offset) =>
    createPodEndpoint(index * PODS_PER_SERVICE + offset, nodeCount),
  );
  const labels = {
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
    'kubernetes.io/service-name': `service-${index}`,
  };
  return {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name: `service-${index}-abcde`, namespace: 'shop', uid: `slice-${index}`, labels },
    addressType: 'IPv4',
    endpoints,
    ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
  };
}

/** Writes objects directly to etcd, which is much faster than an API request for each. */
export async function writeObjects(etcdEndpoint, count, resourcePath, createObject) {
  const client = new Etcd3({ hosts: etcdEndpoint });
  for (let batchStart = 0; batchStart < count; batchStart += WRITES_PER_TRANSACTION) {
    const batchSize = Math.min(WRITES_PER_TRANSACTION, count - batchStart);
    const puts = Array.from({ length: batchSize }, (_, offset) => {
      const object = createObject(batchStart + offset);
      const key = Buffer.from(`/registry/${resourcePath}/${object.metadata.name}`);
      return { request_put: { key, value: Buffer.from(JSON.stringify(object)) } };
    });
    await client.kv.txn({ success: puts });
  }
  client.close();
}

async function populateCluster(etcdEndpoint, nodeCount, podCount) {
  // The API server stores Nodes under their former name, "minions".
  await writeObjects(etcdEndpoint, nodeCount, 'minions', createNode);
  await writeObjects(
    etcdEndpoint,
    nodeCount,
    'crd.projectcalico.org/blockaffinities',
    createBlockAffinity,
  );
  await writeObjects(etcdEndpoint, podCount / PODS_PER_SERVICE, 'endpointslices/shop', (index) =>
    createEndpointSlice(index, nodeCount),
  );
}

/** Writes a site file that connects to the cluster as `user`, and returns its path. */
function writeSiteFile(folder, cluster, user, cni = 'calico') {
  const file = path.join(folder, `${user}-${cni}.yaml`);
  const bigip = '{ name: bigip-1, mode: static-routes, publicIP: 172.16.255.245 }';
  const access = `kubernetes: { kubeconfig: ${cluster.kubeconfig(user)} }`;
  const text = `apiVersion: flannel-bigip/v1\nkind: Site\nname: bench\ncni: ${cni}\nnetwork: [10.0.0.0/8]\n${access}\nbigips: [${bigip}]\n`;
  writeFileSync(file, text);
  return file;
}

/**
 * Starts an API server on a running etcd and fills it with nodes and pods.
 *
 * @returns the cluster, the path of an admin kubeconfig, the paths of three site files, and a `stop` function
 */
export async function startKubernetes(folder, etcdEndpoint, nodeCount, podCount) {
  const port = await findFreePort();
  const cluster = new LabCluster(folder, '10.0.0.0/8', { etcd: etcdEndpoint, port });
  await cluster.serve();

  await defineCustomResource(cluster, {
    group: 'crd.projectcalico.org',
    scope: 'Cluster',
    kind: 'BlockAffinity',
    plural: 'blockaffinities',
  });
  await populateCluster(etcdEndpoint, nodeCount, podCount);

  const verbs = ['get', 'list'];
  await cluster.allow('without-pods', [
    { apiGroups: [''], resources: ['nodes'], verbs },
    { apiGroups: ['crd.projectcalico.org'], resources: ['blockaffinities'], verbs },
  ]);
  return {
    cluster,
    kubeconfig: cluster.kubeconfig('admin'),
    siteFiles: {
      podCidr: writeSiteFile(folder, cluster, 'admin', 'pod-cidr'),
      withPodAccess: writeSiteFile(folder, cluster, 'admin'),
      withoutPodAccess: writeSiteFile(folder, cluster, 'without-pods'),
    },
    stop: () => cluster.stop(),
  };
}
