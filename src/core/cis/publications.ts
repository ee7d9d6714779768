import { groupBy } from '../../util/group-by.ts';
import type { CisDeployment } from '../model/cis.ts';
import type { CisLogs, CisResource, CisResources, ResourceRule } from '../model/cis-resource.ts';
import type { KubeService } from '../model/service.ts';
import { CIS_INGRESS_CONTROLLER } from './ingress-class.ts';
import { listPlacements, type Placement } from './placement.ts';
import { extractNamespace, type Publication } from './publication.ts';
import { listIngressLinkRules } from './readers/ingress-link.ts';
import { readAs3Service } from './readers/service.ts';
import { checkWatch } from './watchers.ts';

export interface CisCluster {
  readonly resources: CisResources;
  /** Empty if no CIS is visible. */
  readonly deployments: readonly CisDeployment[];
  /** Null if the Services were not read. */
  readonly services: readonly KubeService[] | null;
  readonly logs?: CisLogs | undefined;
}

/** Lists what the cluster asks CIS to publish, including resources that no CIS watches. */
export function listPublications(cluster: CisCluster): Publication[] {
  const services = cluster.services ?? [];
  const servicesByNamespace = groupBy(services, ({ name }) => extractNamespace(name));
  const resources = [
    ...cluster.resources.resources.map((resource) => recognizeCisClass(resource, cluster)),
    ...services.flatMap((service) => service.cisResource ?? []),
    ...services.flatMap((service) => readAs3Service(service) ?? []),
  ];
  const addressedGroupMembers = groupBy(
    resources.filter(({ hostGroup, address }) => hostGroup && address),
    ({ hostGroup }) => hostGroup,
  );

  return resources.flatMap((resource) => {
    const namespaceServices = servicesByNamespace.get(extractNamespace(resource.name)) ?? [];
    const rules = resource.serviceSelector
      ? listIngressLinkRules(resource, namespaceServices)
      : resource.rules;
    const groupMembers = addressedGroupMembers.get(resource.hostGroup) ?? [];

    return placeResource(resource, groupMembers, cluster).flatMap((placement) =>
      rules.map((rule) => ({
        resource,
        ...rule,
        ...placement,
        service: isLocalBackend(rule, placement.watchers) ? rule.service : null,
        ...(resource.poolPath === undefined ? {} : { poolPath: resource.poolPath }),
      })),
    );
  });
}

/** An Ingress class of any name is a sign of F5 if it belongs to CIS. */
function recognizeCisClass(
  resource: CisResource,
  { deployments, resources }: CisCluster,
): CisResource {
  const className = resource.annotatedClass ?? resource.className;
  if (resource.hasF5Sign || className === undefined) return resource;

  const ingressClass = resources.ingressClasses?.find(({ name }) => name === className);
  const hasF5Sign =
    ingressClass?.controller === CIS_INGRESS_CONTROLLER ||
    deployments.some(({ settings }) => settings?.ingressClass === className);
  return { ...resource, hasF5Sign };
}

/** Lists the distinct placements of a resource, each with the CIS instances that would create it. */
function placeResource(
  resource: CisResource,
  groupMembers: readonly CisResource[],
  cluster: CisCluster,
): (Placement & Pick<Publication, 'watchers'>)[] {
  const watchers = cluster.deployments.filter((cis) => countsAsWatcher(cis, resource, cluster));
  if (watchers.length === 0) {
    return listPlacements(resource, undefined, groupMembers[0]?.address).map((placement) => ({
      ...placement,
      watchers,
    }));
  }

  const placements = new Map<string, Placement & { watchers: CisDeployment[] }>();
  for (const cis of watchers) {
    const groupMember = groupMembers.find((member) => countsAsWatcher(cis, member, cluster));
    for (const placement of listPlacements(resource, cis, groupMember?.address)) {
      const key = JSON.stringify(placement);
      placements.set(key, {
        ...placement,
        watchers: [...(placements.get(key)?.watchers ?? []), cis],
      });
    }
  }
  return [...placements.values()];
}

/** In doubt, only a resource with a sign of F5 counts as watched, because most Ingresses and Routes belong to other controllers. */
function countsAsWatcher(
  cis: CisDeployment,
  resource: CisResource,
  { resources }: CisCluster,
): boolean {
  const result = checkWatch(cis, resource, resources);
  return result === 'watched' || (result === 'unknown' && resource.hasF5Sign);
}

function isLocalBackend({ cluster }: ResourceRule, watchers: readonly CisDeployment[]): boolean {
  return (
    cluster === undefined ||
    watchers.some(({ multiCluster }) => multiCluster?.localClusterName === cluster)
  );
}
