const DEFAULT_MANAGER = 'endpointslice-controller.k8s.io';

/**
 * Returns an EndpointSlice as the EndpointSlice controller writes it. Pods are ready, unless their address ends with `.99`.
 *
 * @param pods the Node name for each pod IP
 */
export function sliceOf(
  service: string,
  pods: Readonly<Record<string, string>>,
  managedBy = DEFAULT_MANAGER,
) {
  const endpoints = Object.entries(pods).map(([ip, node]) => ({
    ...{ addresses: [ip], nodeName: node, targetRef: { kind: 'Pod', uid: `of ${ip} on ${node}` } },
    conditions: { ready: !ip.endsWith('.99'), terminating: ip.endsWith('.99') },
  }));
  const labels = {
    'endpointslice.kubernetes.io/managed-by': managedBy,
    'kubernetes.io/service-name': service,
  };
  return {
    ...{ apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4' },
    metadata: { name: `${service}-a1b2c`, namespace: 'shop', labels },
    endpoints,
  };
}
