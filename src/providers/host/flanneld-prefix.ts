import path from 'node:path';

/** Normalizes an etcd key prefix as flanneld does: Go's `path.Join` drops repeated and trailing slashes. */
export function normalizePrefix(prefix: string): string {
  return path.posix.normalize(prefix).replace(/\/$/, '');
}
