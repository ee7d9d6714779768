import { stripUnusedLabels } from '../../../../core/cis/used-labels.ts';
import { listNamespaceLabelKeys } from '../../../../core/cis/watchers.ts';
import type { CisResources, Labels } from '../../../../core/model/cis-resource.ts';
import { listReadItems, mapReading, type Reading } from '../../../../core/model/reading.ts';
import type { KubeService } from '../../../../core/model/service.ts';
import type { Observations } from '../check.ts';

/** Returns the Services and the resources of CIS for a support bundle, with only the labels that a check uses, and without selectors. */
export function stripLabelsForBundle({
  observed: { services },
  cisDeployments,
  cisResources,
}: Observations): { services: Reading<readonly KubeService[]>; cisResources?: CisResources } {
  const deployments = listReadItems(cisDeployments);
  const strip = <T extends { readonly labels?: Labels }>(objects: readonly T[]) =>
    stripUnusedLabels(objects, deployments, cisResources?.resources ?? []);

  const storedResources = cisResources && {
    ...stripNamespaceLabels(cisResources, listNamespaceLabelKeys(deployments)),
    resources: strip(cisResources.resources),
  };
  return {
    services: mapReading(services, (list) =>
      strip(list.map(({ selector: _, ...service }) => service)),
    ),
    ...(storedResources ? { cisResources: storedResources } : {}),
  };
}

function stripNamespaceLabels(
  { namespaceLabels, ...otherFields }: CisResources,
  usedKeys: readonly string[],
): CisResources {
  if (namespaceLabels === undefined || usedKeys.length === 0) return otherFields;

  const selectUsedLabels = (labels: Labels) =>
    Object.fromEntries(Object.entries(labels).filter(([key]) => usedKeys.includes(key)));
  const namespaces = Object.entries(namespaceLabels).map(([name, labels]) => [
    name,
    selectUsedLabels(labels),
  ]);
  return { ...otherFields, namespaceLabels: Object.fromEntries(namespaces) };
}
