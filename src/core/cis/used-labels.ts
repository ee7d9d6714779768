import type { CisDeployment } from '../model/cis.ts';
import type { CisResource, Labels } from '../model/cis-resource.ts';
import { listSelectorKeys } from '../site/label-selector.ts';

/** Removes the labels that neither CIS nor an IngressLink selects by, so that a support bundle does not disclose them. */
export function stripUnusedLabels<T extends { readonly labels?: Labels }>(
  objects: readonly T[],
  deployments: readonly CisDeployment[],
  resources: readonly CisResource[],
): T[] {
  const selectors = deployments.flatMap(({ settings }) => [
    settings?.customResourceLabel ?? '',
    settings?.routeLabel ?? '',
  ]);
  const usedKeys = new Set([
    ...selectors.flatMap(listSelectorKeys),
    ...resources.flatMap(({ serviceSelector = {} }) => Object.keys(serviceSelector)),
  ]);

  return objects.map((object) => {
    if (object.labels === undefined) return object;
    const usedLabels = Object.entries(object.labels).filter(([key]) => usedKeys.has(key));
    return { ...object, labels: Object.fromEntries(usedLabels) };
  });
}
