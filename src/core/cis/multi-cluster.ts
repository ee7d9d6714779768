// In multi-cluster mode, one CIS also publishes the pods of other clusters. It either adds them to the same pool, or creates one pool for
// each cluster, whose name then contains the cluster's name before any path.

import { getPartition } from '../model/bigip/full-paths.ts';
import type { CisDeployment } from '../model/cis.ts';
import { collectCisPartitions } from './partitions.ts';
import type { Publication } from './publication.ts';

/** Whose pods a pool holds. `shared`: they may run in any of the clusters. */
export type PoolScope = 'local' | 'other-cluster' | 'shared';

/** Tells the scope of each pool in the partition of a multi-cluster CIS. Other pools have no entry. */
export function classifyMultiClusterPools(
  poolPaths: readonly string[],
  deployments: readonly CisDeployment[],
  publications: readonly Publication[],
): ReadonlyMap<string, PoolScope> {
  const declaredClusters = [...new Set(publications.flatMap(({ cluster }) => cluster ?? []))];
  const scopes = new Map<string, PoolScope>();
  for (const cis of deployments.filter(({ multiCluster }) => multiCluster)) {
    const partitions = collectCisPartitions([cis]);
    const paths = poolPaths.filter((path) => partitions.has(getPartition(path)));
    const localName = cis.multiCluster?.localClusterName;
    const localPrefixes = new Map(
      paths.map((path) => [path, localName && cutBeforeClusterName(path, localName)]),
    );
    const prefixes = new Set(localPrefixes.values());

    for (const path of paths) {
      const hasLocalSibling = listWordPrefixes(path).some((prefix) => prefixes.has(prefix));
      const namesCluster = declaredClusters.some((name) => cutBeforeClusterName(path, name));
      const otherScope = hasLocalSibling || namesCluster ? 'other-cluster' : 'shared';
      scopes.set(path, localPrefixes.get(path) ? 'local' : otherScope);
    }
  }
  return scopes;
}

function cutBeforeClusterName(path: string, clusterName: string): string | undefined {
  const words = clusterName.replace(/[-.]/g, '_');
  return listWordPrefixes(path).findLast((prefix) => `${path}_`.startsWith(`${prefix}_${words}_`));
}

/** Lists the beginnings of a pool's path that a cluster name can follow. They include at least `SERVICE_PORT_NAMESPACE`. */
function listWordPrefixes(path: string): string[] {
  const prefixes = [...path.matchAll(/_/g)].map(({ index }) => path.slice(0, index));
  return prefixes.slice(2);
}
