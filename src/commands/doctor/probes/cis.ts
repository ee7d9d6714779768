// Collects what `doctor` needs to know about Container Ingress Services (CIS): its Deployments, its resources and its log. It also
// collects the resources of other ingress controllers.

import { formatDeploymentName } from '../../../core/cis/deployment.ts';
import { listNamespaceLabelKeys, mayWatchKind } from '../../../core/cis/watchers.ts';
import type { CisLogs, CisResources } from '../../../core/model/cis-resource.ts';
import {
  createFailedReading,
  createReading,
  listReadItems,
  NOT_REQUESTED,
} from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import {
  getKubernetesProvider,
  getRequiredProvider,
  type ProviderSet,
} from '../../../engine/providers.ts';
import { explainListError } from '../../../providers/kubernetes/provider.ts';
import type { Observations } from '../pure/check.ts';
import { listCisOfOutdatedPools } from '../pure/checks/connectivity/outdated-pools.ts';
import type { Diagnosis } from '../pure/diagnose.ts';
import { listCisLogsToRead } from '../pure/publications/results.ts';

export async function readCisDeployments(
  providers: ProviderSet,
  observed: ObservedState,
): Promise<Observations['cisDeployments']> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  if (observed.nodes.state !== 'read' || kubernetes === null) return createReading([]);
  if (observed.cisDeployments !== undefined) return createReading(observed.cisDeployments);

  try {
    const listing = kubernetes.listCisDeployments();
    return createReading(await providers.waitWithProgress(kubernetes, listing));
  } catch (error) {
    return createFailedReading(await explainListError('deployments', error));
  }
}

export async function readCisResources(
  providers: ProviderSet,
  observed: ObservedState,
  cisDeployments: Observations['cisDeployments'],
  namespace?: string,
): Promise<CisResources | undefined> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  if (observed.nodes.state !== 'read' || kubernetes === null) return undefined;

  const deployments = listReadItems(cisDeployments);
  const needsNamespaces = listNamespaceLabelKeys(deployments).length > 0;
  const resources = await providers.waitWithProgress(
    kubernetes,
    kubernetes.listCisResources(needsNamespaces, namespace),
  );
  if (deployments.length === 0) return resources;

  // Users are not asked for access to a kind that no CIS watches.
  const unread = resources.unread.filter(({ kind }) =>
    deployments.some((cis) => mayWatchKind(cis, kind)),
  );
  return { ...resources, unread };
}

export async function readWebRoutes(
  providers: ProviderSet,
  observed: ObservedState,
): Promise<ObservedState['webRoutes']> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  if (observed.nodes.state !== 'read' || kubernetes === null) return NOT_REQUESTED;
  const listing = kubernetes.listWebRoutes(listReadItems(observed.services));
  return createReading(await providers.waitWithProgress(kubernetes, listing));
}

/** Reads the logs that may explain what a diagnosis could not. Returns null if no log is needed, or none can be read. */
export async function readNeededCisLogs(
  providers: ProviderSet,
  diagnosis: Diagnosis<unknown>,
): Promise<CisLogs | null> {
  const kubernetes = getKubernetesProvider(providers.access);
  if (kubernetes === null) return null;

  const instances = [
    ...listCisLogsToRead(diagnosis.publications),
    ...listCisOfOutdatedPools(diagnosis),
  ];
  const instancesByName = new Map(instances.map((cis) => [formatDeploymentName(cis), cis]));
  const reads = [...instancesByName].map(async ([name, cis]) => {
    const lines = await kubernetes.readCisErrorLines(cis);
    return lines === null ? [] : [[name, lines] as const];
  });
  const logs = (await providers.waitWithProgress(kubernetes, Promise.all(reads))).flat();
  return logs.length > 0 ? new Map(logs) : null;
}
