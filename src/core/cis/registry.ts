import type { CisResource, ResourceKind } from '../model/cis-resource.ts';
import { readField, readLabels, readText } from './fields.ts';
import { type ResourceReader, readQualifiedName } from './reader.ts';
import { readIngress } from './readers/ingress.ts';
import { readIngressLink } from './readers/ingress-link.ts';
import { readRoute } from './readers/route.ts';
import { readLoadBalancer } from './readers/service.ts';
import { readTransportServer } from './readers/transport-server.ts';
import { readVirtualServer } from './readers/virtual-server.ts';

interface KindDefinition {
  readonly apiVersion: string;
  /** The API group of the kind in older clusters. */
  readonly formerGroup?: string;
  /** The name of the kind in URLs and RBAC rules. */
  readonly resource: string;
  readonly read: ResourceReader;
}

const CIS_API = 'cis.f5.com/v1';

const KINDS: Readonly<Record<ResourceKind, KindDefinition>> = {
  VirtualServer: { apiVersion: CIS_API, resource: 'virtualservers', read: readVirtualServer },
  TransportServer: { apiVersion: CIS_API, resource: 'transportservers', read: readTransportServer },
  IngressLink: { apiVersion: CIS_API, resource: 'ingresslinks', read: readIngressLink },
  Ingress: {
    apiVersion: 'networking.k8s.io/v1',
    formerGroup: 'extensions',
    resource: 'ingresses',
    read: readIngress,
  },
  Route: { apiVersion: 'route.openshift.io/v1', resource: 'routes', read: readRoute },
  Service: { apiVersion: 'v1', resource: 'services', read: readLoadBalancer },
};

/** Services are already listed for the traffic model, and carry their resource in `KubeService`. */
const KINDS_EXCEPT_SERVICE = Object.keys(KINDS).filter(
  (kind) => kind !== 'Service',
) as ResourceKind[];

/** The kinds to list, each with the URL path that covers all namespaces. */
export const LISTED_KINDS: readonly { kind: ResourceKind; path: string; resource: string }[] =
  KINDS_EXCEPT_SERVICE.map((kind) => {
    const { apiVersion, resource } = KINDS[kind];
    return { kind, resource, path: `/apis/${apiVersion}/${resource}` };
  });

/** Reduces a Kubernetes object to the fields in use. Returns null if it has no name, or asks nothing of CIS. */
export function readCisResource(kind: ResourceKind, object: unknown): CisResource | null {
  if (readText(object, 'metadata', 'name') === undefined) return null;

  const { name, namespace } = readQualifiedName(object);
  const fields = KINDS[kind].read({
    name,
    namespace,
    labels: readLabels(object, 'metadata', 'labels'),
    annotations: readLabels(object, 'metadata', 'annotations'),
    spec: readField(object, 'spec'),
    status: readField(object, 'status'),
  });
  return fields ? { kind, name, ...fields } : null;
}

/** Finds an object's kind among the listed kinds. The API group must match, because NGINX and Knative use the same names. */
export function findResourceKind(object: {
  apiVersion?: unknown;
  kind?: unknown;
}): ResourceKind | null {
  const kind = KINDS_EXCEPT_SERVICE.find((candidate) => candidate === object.kind);
  if (kind === undefined || typeof object.apiVersion !== 'string') return null;

  const [group] = object.apiVersion.split('/');
  const { apiVersion, formerGroup } = KINDS[kind];
  return apiVersion.startsWith(`${group}/`) || group === formerGroup ? kind : null;
}

/** Formats a kind unambiguously for kubectl, as in `virtualservers.cis.f5.com`. */
export function formatKubectlKind(kind: ResourceKind): string {
  // A support bundle may name a kind that this release does not know.
  const { resource = kind, apiVersion = '' } = KINDS[kind] ?? {};
  const [group, version] = apiVersion.split('/');
  return version === undefined ? resource : `${resource}.${group}`;
}
