// The fake Kubernetes API server for one run of a scenario.
import { startApiServer } from '../test-support.mjs';

/** A real API server lists these kinds even if it has no such object. */
const BUILT_IN_LISTS = [
  '/api/v1/namespaces',
  '/api/v1/services',
  '/apis/discovery.k8s.io/v1/endpointslices',
  '/apis/networking.k8s.io/v1/ingressclasses',
  '/apis/networking.k8s.io/v1/ingresses',
];

export async function startCluster(port) {
  const cluster = await startApiServer([], port);
  for (const listPath of BUILT_IN_LISTS) cluster.lists.set(listPath, []);
  return cluster;
}

export function changeCluster(cluster, change) {
  const { objects = [], updatedNodes = [], deletedNodes = [], deniedPaths = [] } = change;
  for (const name of deletedNodes) cluster.store.remove(name);
  for (const node of updatedNodes) cluster.store.update(node);

  cluster.addObjects(objects);
  for (const { metadata, data } of objects.filter(({ kind }) => kind === 'ConfigMap')) {
    cluster.configMaps.set(`${metadata.namespace}/configmaps/${metadata.name}`, data);
  }
  if (change.cisLog) cluster.logs.set('kube-system/cis', change.cisLog);
  for (const deniedPath of deniedPaths) cluster.listFailures.set(deniedPath, 403);
}
