/** Serves the clusters in test/data/cases. Each file is a `List` of Kubernetes objects. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { V1Deployment } from '@kubernetes/client-node';
import { onTestFinished } from 'vitest';
import { type ApiServer, startApiServer } from './api-server.ts';
import type { NodeObject } from './node-store.ts';

const LIST_PATH_BY_KIND = {
  EndpointSlice: '/apis/discovery.k8s.io/v1/endpointslices',
  BlockAffinity: '/apis/crd.projectcalico.org/v1/blockaffinities',
  BGPPeer: '/apis/crd.projectcalico.org/v1/bgppeers',
  CiliumNode: '/apis/cilium.io/v2/ciliumnodes',
};

/** The CIS Deployments in the files name this BIG-IP. */
const PLACEHOLDER_URL = 'https://127.0.0.1:8443';

export function locateCaseFile(name: string): string {
  return fileURLToPath(new URL(`../../data/cases/${name}.json`, import.meta.url));
}

/** Starts an API server for the current test. The CIS Deployments of the case manage the BIG-IP at `bigipUrl`. */
export async function serveCaseCluster(name: string, bigipUrl: string): Promise<ApiServer> {
  const text = readFileSync(locateCaseFile(name), 'utf8').replaceAll(PLACEHOLDER_URL, bigipUrl);
  const { items } = JSON.parse(text) as { items: NodeObject[] };
  const listKind = (kind: string) => items.filter((item) => item.kind === kind);

  const api = await startApiServer(listKind('Node'));
  onTestFinished(() => api.stop());
  api.deployments.push(...(listKind('Deployment') as V1Deployment[]));
  for (const { metadata, data } of listKind('ConfigMap')) {
    const key = `${metadata['namespace']}/configmaps/${metadata.name}`;
    api.configMaps.set(key, data as Record<string, string>);
  }
  for (const [kind, listPath] of Object.entries(LIST_PATH_BY_KIND)) {
    const objects = listKind(kind);
    if (objects.length > 0 || kind === 'EndpointSlice') api.lists.set(listPath, objects);
  }
  return api;
}
