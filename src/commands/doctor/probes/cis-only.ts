import type { ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import { getKubernetesProvider, type ProviderSet } from '../../../engine/providers.ts';
import { KubeApiError } from '../../../providers/kubernetes/errors.ts';
import type { Observations } from '../pure/check.ts';
import { readCisDeployments, readCisResources } from './cis.ts';

/** Reads CIS, its resources and the Services. Nothing here depends on the CNI plugin. */
export async function observeCisOnly(providers: ProviderSet, site: Site): Promise<Observations> {
  const observed = await addServices(providers, tolerateDeniedNodes(await providers.read()));
  const cisCalls = await readCisDeployments(providers, observed);
  const cisResources = await readCisResources(providers, observed, cisCalls);
  const takenAt = providers.runtime.clock.now().toISOString();
  return {
    site,
    findings: [],
    observed,
    pings: new Map(),
    cisCalls,
    cisResources,
    cisVersion: null,
    takenAt,
  };
}

/** The Nodes only show that the cluster is reachable, and so does a denial. The built-in role `view` may not list Nodes. */
function tolerateDeniedNodes(observed: ObservedState): ObservedState {
  const { nodes } = observed;
  const isDenied =
    nodes.state === 'failed' && nodes.why instanceof KubeApiError && nodes.why.status === 403;
  return isDenied ? { ...observed, nodes: { state: 'read', at: nodes.at, value: [] } } : observed;
}

async function addServices(
  providers: ProviderSet,
  observed: ObservedState,
): Promise<ObservedState> {
  const kubernetes = getKubernetesProvider(providers.access);
  if (observed.nodes.state !== 'read' || kubernetes === null) return observed;

  const services = await providers.waitWithProgress(kubernetes, kubernetes.readServices());
  return {
    ...observed,
    ...services,
    ...(kubernetes.context ? { kubeContext: kubernetes.context } : {}),
  };
}
