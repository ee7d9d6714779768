import type { V1Endpoints } from '@kubernetes/client-node';
import type { ApiServer } from './api-server.ts';
import { serviceOf } from './services.ts';

export const ENDPOINTS_PATH = '/api/v1/endpoints';
export const SLICES_PATH = '/apis/discovery.k8s.io/v1/endpointslices';

/**
 * Returns Endpoints in the namespace of `serviceOf`, as the Endpoints controller writes them. The pod 10.244.N.5 runs on `node-N`, and
 * listens on port 8080.
 */
export function endpointsOf(
  name: string,
  readyIPs: readonly string[],
  unreadyIPs: readonly string[] = [],
): V1Endpoints {
  const toAddress = (ip: string) => ({
    ip,
    nodeName: `node-${ip.split('.')[2]}`,
    targetRef: { kind: 'Pod', uid: `of ${ip}` },
  });
  const subset = {
    ...(readyIPs.length > 0 && { addresses: readyIPs.map(toAddress) }),
    ...(unreadyIPs.length > 0 && { notReadyAddresses: unreadyIPs.map(toAddress) }),
    ports: [{ port: 8080 }],
  };
  const hasPods = readyIPs.length + unreadyIPs.length > 0;
  return { metadata: { name, namespace: 'shop' }, ...(hasPods && { subsets: [subset] }) };
}

/** Makes a fake API server behave like Kubernetes 1.18. Every Endpoints object gets a Service with a selector. */
export function serveEndpoints(api: ApiServer, endpoints: readonly V1Endpoints[]): void {
  const services = endpoints.map(({ metadata: { name = '' } = {} }) =>
    serviceOf(name, { selector: { app: name } }),
  );
  api.lists.delete(SLICES_PATH);
  api.lists.set(ENDPOINTS_PATH, endpoints);
  api.lists.set('/api/v1/services', services);
}
