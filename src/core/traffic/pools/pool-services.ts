// Finds the Services behind a pool. What the cluster declares comes first, then the pool's name, and then its members.

import type { Publication } from '../../cis/publication.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { PoolService } from './service-directory.ts';
import { toCanonicalIP } from './service-index.ts';

interface ServiceHints {
  /** The publications that the pool serves. */
  readonly publications: readonly Publication[];
  /** The Service that the pool had in an earlier read. */
  readonly formerService: string | undefined;
}

/** Returns all Services of a pool, and the one to show in reports. A Service that does not exist is left out. */
export function findPoolServices(
  poolPath: string,
  members: readonly PoolMember[],
  cluster: ClusterView,
  { publications, formerService }: ServiceHints,
): { readonly service: PoolService | null; readonly services: readonly string[] } {
  const directory = cluster.getServiceDirectory();
  const exists = (name: string) =>
    directory.get(name) !== undefined || Boolean(cluster.getEndpoints()?.listPods(name).length);

  const published = publications.flatMap(({ service }) => service ?? []).filter(exists);
  const labelled = directory
    .listLabelledServices(poolPath)
    .filter((name) => !directory.isDisplaced(name, poolPath, members));
  const declared = [...new Set([...published, ...labelled])];
  const inferred = directory.findServiceOfPool(poolPath, members, cluster.isNodeAddress);
  // The inferred Service is preferred, because a pool's name also identifies the Service's port.
  if (inferred && inferred.foundBy !== 'members' && declared.includes(inferred.name))
    return { service: inferred, services: declared };

  const name = declared.find((candidate) => candidate === inferred?.name) ?? declared[0];
  if (name !== undefined)
    return {
      service: { name, foundBy: published.includes(name) ? 'publication' : 'labels' },
      services: declared,
    };
  if (inferred) {
    const sharing = inferred.foundBy === 'members' ? listServicesOfMembers(members, cluster) : [];
    return { service: inferred, services: [...new Set([inferred.name, ...sharing])] };
  }

  return members.length === 0 && formerService !== undefined && exists(formerService)
    ? { service: { name: formerService, foundBy: 'members' }, services: [formerService] }
    : { service: null, services: [] };
}

/** Several Services can select the same pods, and a manually created pool can hold the pods of several Services. */
function listServicesOfMembers(members: readonly PoolMember[], cluster: ClusterView): string[] {
  const endpoints = cluster.getEndpoints();
  return members.flatMap(
    ({ address, port = 0 }) => endpoints?.listServicesByTarget(toCanonicalIP(address), port) ?? [],
  );
}
