/** Helpers for the full paths of BIG-IP objects, such as `/Common/fl-tunnel`. */

/** Matches a name that ends in a network, such as `pods_10.244.1.0/24`. F5's guides name self IPs and routes after networks. */
const NAMED_NETWORK = /(?<=^|\/)[^/]*[.:][\da-f]*(%\d+)?\/\d+$/i;

/** Returns the name in a full path. A name can contain a slash: `/Common/10.244.100.3/16` has the name `10.244.100.3/16`. */
export function getObjectName(path: string): string {
  const lastSegment = path.slice(path.lastIndexOf('/') + 1);
  const mayBePrefixLength = /^\d+$/.test(lastSegment);
  return mayBePrefixLength ? (NAMED_NETWORK.exec(path)?.[0] ?? lastSegment) : lastSegment;
}

/** Returns the folder in a full path, such as `/Common` for `/Common/fl-tunnel`. */
export function getParentFolder(path: string): string {
  return path.slice(0, -getObjectName(path).length - 1);
}

/** Returns the partition in a full path, or `Common` if the path has none. */
export function getPartition(path: string): string {
  return path.split('/')[1] || 'Common';
}
