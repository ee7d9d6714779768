import type { V1Service, V1ServiceSpec } from '@kubernetes/client-node';

/** Returns a Service in the namespace of `sliceOf`. By default, it has one unnamed port, 80, whose pods listen on 8080. */
export function serviceOf(
  name: string,
  spec: V1ServiceSpec = {},
  {
    labels = {},
    loadBalancerIP,
  }: { labels?: Record<string, string>; loadBalancerIP?: string } = {},
): V1Service {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'shop', labels },
    spec: { type: 'ClusterIP', ports: [{ protocol: 'TCP', port: 80, targetPort: 8080 }], ...spec },
    status: { loadBalancer: loadBalancerIP ? { ingress: [{ ip: loadBalancerIP }] } : {} },
  };
}
