import type { CisDeployment } from '../model/cis.ts';
import type { CisResource, CisResources, ResourceRule } from '../model/cis-resource.ts';
import type { KubeService, KubeServicePort } from '../model/service.ts';

/** A publication says that a resource wants an address, port, host and path to reach a Service. A port that only redirects has none. */
export interface Publication extends ResourceRule {
  readonly resource: CisResource;
  /** The CIS instances that watch the resource, or may watch it, and that agree on its address and partition. */
  readonly watchers: readonly CisDeployment[];
  /** The address in canonical form, without a route domain. */
  readonly address: string | null;
  /** Whether a null address may be set in a place that was not read, such as a route group, IPAM or DNS. */
  readonly isAddressHidden: boolean;
  /** Null if the route domain is unknown. */
  readonly routeDomain: number | null;
  /** The pool that the AS3 labels of a Service name. */
  readonly poolPath?: string;
  readonly partition: string | null;
}

/** Formats a resource as `KIND/NAMESPACE/NAME`. */
export function formatResource({ kind, name }: CisResource): string {
  return `${kind}/${name}`;
}

/** Extracts the namespace from `NAMESPACE/NAME`. */
export function extractNamespace(qualifiedName: string): string {
  return qualifiedName.slice(0, qualifiedName.indexOf('/'));
}

export function stripNamespace(qualifiedName: string): string {
  return qualifiedName.slice(qualifiedName.indexOf('/') + 1);
}

/** Returns whether the namespace of `NAMESPACE/NAME` is among those that were read. */
export function wasNamespaceRead(
  { namespace }: Pick<CisResources, 'namespace'>,
  qualifiedName: string,
): boolean {
  return namespace === undefined || namespace === extractNamespace(qualifiedName);
}

/** Returns whether a name that the user typed is `KIND/NAMESPACE/NAME` of a resource. As in kubectl, the case does not matter. */
export function isNameOfResource(name: string, resource: CisResource): boolean {
  return name.toLowerCase() === formatResource(resource).toLowerCase();
}

/** Finds a port by its number, its name or its target port. A resource that names no port gets the first one. */
export function findServicePort(
  { ports }: KubeService,
  servicePort: number | string | null,
): KubeServicePort | undefined {
  if (servicePort === null) return ports[0];
  return (
    ports.find(({ port, name }) => port === servicePort || name === servicePort) ??
    ports.find(({ targetPort }) => targetPort === servicePort)
  );
}
