/** Policy rules and data group records are indexed by a host followed by a path prefix, such as `*.example.com/cart`. */

export interface ClientRequest {
  /** In lower case, and possibly a wildcard such as `*.example.com`. Null matches only what applies to every host. */
  readonly host: string | null;
  readonly path: string | null;
}

export function splitPathSegments(path: string | null): string[] {
  return (path ?? '').split('/').filter(Boolean);
}

/** Lists a host and the wildcards that cover it, most specific first. */
export function listHostKeys(host: string | null): string[] {
  if (host === null) return [];
  const wildcards = [...host.matchAll(/\./g)].map(({ index }) => `*${host.slice(index)}`);
  return [...new Set([host, ...wildcards])];
}

/** Lists the keys that may apply to a request, most specific first. */
export function listRequestKeys({ host, path }: ClientRequest): string[] {
  const segments = splitPathSegments(path);
  const keys: string[] = [];
  for (const hostKey of [...listHostKeys(host), '']) {
    for (let length = segments.length; length >= 0; length--)
      keys.push([hostKey, ...segments.slice(0, length)].join('/'));
  }
  return keys;
}
