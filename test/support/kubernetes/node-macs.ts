/** Reads and writes the MAC in the annotations of a Node on the fake API server, as other programs do. */
import { BACKEND_DATA } from '../../../src/core/flannel/annotations.ts';
import type { ApiServer } from './api-server.ts';

export function readNodeMac({ store }: ApiServer, nodeName: string): string | undefined {
  return JSON.parse(store.get(nodeName).metadata.annotations?.[BACKEND_DATA] ?? '{}').VtepMAC;
}

export function writeBackendData(
  { store }: ApiServer,
  nodeName: string,
  backendData: { readonly VNI?: number; readonly VtepMAC: string },
): void {
  const node = store.get(nodeName);
  const annotations = { ...node.metadata.annotations, [BACKEND_DATA]: JSON.stringify(backendData) };
  store.update({ ...node, metadata: { ...node.metadata, annotations } });
}

/** Sets the condition that flanneld reports with `--kube-subnet-mgr`. */
export function reportFlannelIsUp({ store }: ApiServer, nodeName: string): void {
  const node = store.get(nodeName);
  const conditions = [
    { type: 'Ready', status: 'True' },
    { type: 'NetworkUnavailable', status: 'False', reason: 'FlannelIsUp' },
  ];
  store.update({ ...node, status: { ...(node['status'] as object), conditions } });
}
