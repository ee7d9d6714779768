// Starts a cluster on a real API server, and a BIG-IP simulator that serves each of its Services.
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { startBigIp } from '../../test/support/bigip/device.ts';
import { nodeIp, startEtcd } from './etcd.mjs';
import {
  createPodEndpoint,
  getPodSubnet,
  PODS_PER_SERVICE,
  startKubernetes,
} from './kubernetes.mjs';
import { addApplication, addRoute } from './routed-site.mjs';

export const SELF_IP = '172.16.255.245';

/** Starts a cluster with the given numbers of Nodes and Services, and passes it to `measure`. */
export async function withCluster(parentFolder, { nodeCount, poolCount }, measure) {
  const folder = mkdtempSync(path.join(parentFolder, 'joins-'));
  const etcd = await startEtcd(folder);
  let kubernetes;
  try {
    const podCount = poolCount * PODS_PER_SERVICE;
    kubernetes = await startKubernetes(folder, etcd.endpoint, nodeCount, podCount);
    return await measure({ folder, nodeCount, poolCount, kubernetes, etcd });
  } finally {
    kubernetes?.stop();
    etcd.stop();
  }
}

/** Returns a simulator with a route to each node, and a pool for each Service. */
export async function startDevice({ nodeCount, poolCount }, hasDefaultRoute) {
  const device = await startBigIp({ underlay: `${SELF_IP}/16` });
  for (let index = 0; index < nodeCount; index++)
    addRoute(device, getPodSubnet(index), nodeIp(index));
  if (hasDefaultRoute)
    device.put('net/route', { name: 'default', network: 'default', gw: '172.16.255.1' });

  for (let index = 0; index < poolCount; index++) {
    const endpoints = Array.from({ length: PODS_PER_SERVICE }, (_, offset) =>
      createPodEndpoint(index * PODS_PER_SERVICE + offset, nodeCount),
    );
    const podIps = endpoints.flatMap(({ addresses }) => addresses);
    addApplication(device, index, podIps);
  }
  return device;
}
