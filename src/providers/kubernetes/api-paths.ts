/** Restricts the path of a collection to one namespace. Without a namespace, the path keeps covering all of them. */
export function restrictToNamespace(path: string, namespace: string | undefined): string {
  if (namespace === undefined) return path;
  return path.replace(/\/(?=[^/]+$)/, `/namespaces/${encodeURIComponent(namespace)}/`);
}

/** Converts the API path of a collection to its name in RBAC, such as `ciliumnodes.cilium.io`. */
export function toRbacResourceName(path: string): string {
  const [, group, resource] =
    /^\/apis\/([^/]+)\/[^/]+\/(?:namespaces\/[^/]+\/)?(\w+)/.exec(path) ?? [];
  return group === undefined ? path.replace(/^.*\//, '') : `${resource}.${group}`;
}
