import { wasNamespaceRead } from '../../../core/cis/publication.ts';
import { mapReading } from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import { getRequiredProvider, type ProviderSet } from '../../../engine/providers.ts';
import { KubeApiError } from '../../../providers/kubernetes/errors.ts';
import type { Observations } from '../pure/check.ts';
import { readCisDeployments, readCisResources } from './cis.ts';

interface ReadScope {
  readonly namespace: string | undefined;
  readonly readsPods: boolean;
}

/** Reads CIS, its resources and the Services. Nothing here depends on the CNI plugin. */
export async function observeCisOnly(
  providers: ProviderSet,
  site: Site,
  scope: ReadScope,
): Promise<Observations> {
  const observed = await readCluster(providers, scope);
  const cisDeployments = await readCisDeployments(providers, observed);
  const cisResources = await readCisResources(providers, observed, cisDeployments, scope.namespace);
  const takenAt = providers.runtime.clock.now().toISOString();
  return {
    site,
    findings: [],
    observed,
    pings: new Map(),
    cisDeployments,
    cisResources,
    cisVersion: null,
    takenAt,
  };
}

async function readCluster(providers: ProviderSet, scope: ReadScope): Promise<ObservedState> {
  const withNodes = await providers.read();
  const withServices = await addServices(providers, tolerateDeniedNodes(withNodes), scope);

  // If an http:// server denies anonymous requests for Nodes and Services, report the error for the Nodes, which advises https://.
  const needsTls =
    findNodesError(withNodes)?.isAnonymousOverHttp && withServices.services.state === 'denied';
  return needsTls ? withNodes : withServices;
}

function findNodesError({ nodes }: ObservedState): KubeApiError | null {
  return nodes.state === 'failed' && nodes.why instanceof KubeApiError ? nodes.why : null;
}

/** The Nodes only show that the cluster is reachable, and so does a denial. The built-in role `view` may not list Nodes. */
function tolerateDeniedNodes(observed: ObservedState): ObservedState {
  const { nodes } = observed;
  const isDenied = nodes.state === 'failed' && findNodesError(observed)?.status === 403;
  return isDenied ? { ...observed, nodes: { state: 'read', at: nodes.at, value: [] } } : observed;
}

async function addServices(
  providers: ProviderSet,
  observed: ObservedState,
  { namespace, readsPods }: ReadScope,
): Promise<ObservedState> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  if (observed.nodes.state !== 'read' || kubernetes === null) return observed;
  if (kubernetes.isFile)
    return selectNamespace({ ...observed, ...(await kubernetes.readExportedSlices()) }, namespace);

  const reads = Promise.all([
    kubernetes.readServices(namespace),
    readsPods ? kubernetes.readEndpointSlices(observed.nodes.value, namespace) : {},
  ]);
  const [services, slices] = await providers.waitWithProgress(kubernetes, reads);
  return {
    ...observed,
    ...services,
    ...slices,
    ...(kubernetes.context ? { kubeContext: kubernetes.context } : {}),
  };
}

/** A Service can be a resource itself, so an export must not contribute those of other namespaces. */
function selectNamespace(observed: ObservedState, namespace: string | undefined): ObservedState {
  if (namespace === undefined) return observed;
  const services = mapReading(observed.services, (allServices) =>
    allServices.filter(({ name }) => wasNamespaceRead({ namespace }, name)),
  );
  return { ...observed, services };
}
