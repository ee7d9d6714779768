/** Builds the input of `cis/` from Kubernetes objects, with the product's own readers. */
import type { V1Deployment, V1Service } from '@kubernetes/client-node';
import { CauseFinder } from '../../../../src/core/cis/causes.ts';
import { readIngressClass } from '../../../../src/core/cis/ingress-class.ts';
import { type CisCluster, listPublications } from '../../../../src/core/cis/publications.ts';
import { findResourceKind, readCisResource } from '../../../../src/core/cis/registry.ts';
import type { CisResources } from '../../../../src/core/model/cis-resource.ts';
import { parseKubeService } from '../../../../src/providers/kubernetes/services.ts';
import { extractCisDeployments } from '../../../../src/providers/kubernetes/workloads.ts';

export type KubeObject = { apiVersion?: string; kind: string; [field: string]: unknown };

export const CRD_MODE = '--custom-resource-mode=true';

export function buildCluster(
  objects: readonly KubeObject[],
  overrides: Partial<CisResources> = {},
): CisCluster {
  const select = (kind: string) => objects.filter((object) => object.kind === kind);
  const resources = objects.flatMap((object) => {
    const kind = findResourceKind(object);
    return (kind && readCisResource(kind, object)) ?? [];
  });
  const ingressClasses = select('IngressClass').flatMap((object) => readIngressClass(object) ?? []);
  return {
    resources: { resources, ingressClasses, unread: [], ...overrides },
    deployments: select('Deployment').flatMap((object) =>
      extractCisDeployments(object as V1Deployment),
    ),
    services: select('Service').flatMap((object) => parseKubeService(object as V1Service) ?? []),
  };
}

/** Lists the distinct causes that show without a BIG-IP. */
export function listCauseIds(cluster: CisCluster): string[] {
  const publications = listPublications(cluster);
  const finder = new CauseFinder(cluster, publications);
  return [
    ...new Set(
      publications.flatMap((publication) => finder.findWithoutBigip(publication)?.id ?? []),
    ),
  ].sort();
}

export function buildCis(
  args: string[],
  { name = 'cis', version = '2.20.2', availableReplicas = 1 } = {},
): KubeObject {
  const containers = [{ image: `f5networks/k8s-bigip-ctlr:${version}`, args }];
  return {
    kind: 'Deployment',
    metadata: { namespace: 'f5', name },
    spec: { template: { spec: { containers } } },
    status: { availableReplicas },
  };
}

export const WEB_SERVICE: KubeObject = {
  kind: 'Service',
  metadata: { namespace: 'shop', name: 'web' },
  spec: { ports: [{ name: 'http', port: 80, targetPort: 8080, nodePort: 30080 }] },
};

export const WEB_POOL = { path: '/', service: 'web', servicePort: 80 };

export function buildVirtualServer(spec: object = {}, metadata: object = {}): KubeObject {
  return {
    apiVersion: 'cis.f5.com/v1',
    kind: 'VirtualServer',
    metadata: { namespace: 'shop', name: 'front', labels: { f5cr: 'true' }, ...metadata },
    spec: { host: 'a.test', virtualServerAddress: '192.0.2.1', pools: [WEB_POOL], ...spec },
  };
}

export function buildIngress(
  name: string,
  spec: object = {},
  annotations: object = { 'virtual-server.f5.com/ip': '192.0.2.1' },
): KubeObject {
  const paths = [{ path: '/', backend: { service: { name: 'web', port: { number: 80 } } } }];
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { namespace: 'shop', name, annotations },
    spec: { rules: [{ host: `${name}.test`, http: { paths } }], ...spec },
  };
}
