// A resource can add static members to its pool, and a Service can list endpoints that are no pods. Such members are outside the cluster
// on purpose, unlike those of another cluster or of replaced nodes.

import type { Publication } from '../../cis/publication.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { ClusterView } from '../cluster-view.ts';
import { toCanonicalIP } from './service-index.ts';

/**
 * Returns whether a resource or a Service of a pool names the address of a member that is no pod.
 *
 * @param publications the publications that the pool serves
 */
export function isDeclaredOutsideMember(
  { address }: PoolMember,
  publications: readonly Publication[],
  services: readonly string[],
  cluster: ClusterView,
): boolean {
  const ip = toCanonicalIP(address);
  const isStatic = publications.some(({ staticAddresses }) =>
    staticAddresses?.some((staticAddress) => toCanonicalIP(staticAddress) === ip),
  );
  return isStatic || (cluster.getEndpoints()?.isEndpointWithoutPodOf(services, ip) ?? false);
}
