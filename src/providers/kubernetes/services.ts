import type { V1Service, V1ServicePort } from '@kubernetes/client-node';
import { readCisResource } from '../../core/cis/registry.ts';
import type { Labels } from '../../core/model/cis-resource.ts';
import type { KubeService, KubeServicePort } from '../../core/model/service.ts';
import type { ObservedState } from '../../core/model/state.ts';

export const SERVICES_PATH = '/api/v1/services';

/** Selects the Service `default/kubernetes` from a list, because the manifests grant `list` on Services, but not `get`. */
export const API_SERVICE_LIST_PATH =
  '/api/v1/namespaces/default/services?fieldSelector=metadata.name%3Dkubernetes';

/** With these labels, a Service tells CIS which pool of an AS3 declaration gets its endpoints. Their values form the pool's full path. */
const AS3_POOL_LABELS = ['cis.f5.com/as3-tenant', 'cis.f5.com/as3-app', 'cis.f5.com/as3-pool'];

const AS3_PRIORITY_LABEL = 'cis.f5.com/as3-pool-member-priorityGroup';

/** Extracts the fields that flannel-bigip uses from a Service. Returns null for an ExternalName Service, which is only a DNS alias. */
export function parseKubeService({ metadata, spec, status }: V1Service): KubeService | null {
  if (spec?.type === 'ExternalName') return null;

  const clusterIPs = (spec?.clusterIPs ?? [spec?.clusterIP ?? 'None']).filter(
    (ip) => ip !== 'None',
  );
  const ingressIPs = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip || []);
  const loadBalancerIPs = [...new Set([...ingressIPs, ...(spec?.externalIPs ?? [])])];
  const poolPathParts = AS3_POOL_LABELS.map((label) => metadata?.labels?.[label]);
  const poolPriority = metadata?.labels?.[AS3_PRIORITY_LABEL];
  const otherLabels = Object.entries(metadata?.labels ?? {}).filter(
    ([key]) => !AS3_POOL_LABELS.includes(key),
  );
  const cisResource = readCisResource('Service', { metadata, spec, status });
  return {
    name: `${metadata?.namespace ?? 'default'}/${metadata?.name}`,
    ports: (spec?.ports ?? []).map(parseServicePort),
    ...(clusterIPs.length > 0 ? { clusterIPs } : {}),
    ...(loadBalancerIPs.length > 0 ? { loadBalancerIPs } : {}),
    ...(spec?.externalTrafficPolicy === 'Local' ? { isTrafficPolicyLocal: true } : {}),
    ...(poolPathParts.every(Boolean) ? { labelledPool: `/${poolPathParts.join('/')}` } : {}),
    ...(poolPriority ? { poolPriority } : {}),
    ...parseSelector(spec?.selector),
    ...(otherLabels.length > 0 ? { labels: Object.fromEntries(otherLabels) } : {}),
    ...(cisResource ? { cisResource } : {}),
  };
}

/** The API server creates the Service `default/kubernetes` when it first starts, so that Service's UID identifies the cluster. */
export function extractClusterId(
  services: readonly V1Service[],
): Pick<ObservedState, 'kubernetesClusterId'> {
  const apiService = services.find(
    ({ metadata }) => metadata?.namespace === 'default' && metadata.name === 'kubernetes',
  );
  const uid = apiService?.metadata?.uid;
  return typeof uid === 'string' && uid !== '' ? { kubernetesClusterId: uid } : {};
}

function parseSelector(labels: Labels | undefined): Pick<KubeService, 'selector'> {
  const terms = Object.entries(labels ?? {}).map(([key, value]) => `${key}=${value}`);
  return terms.length > 0 ? { selector: terms.join(',') } : {};
}

function parseServicePort({
  name,
  protocol,
  port,
  targetPort,
  nodePort,
}: V1ServicePort): KubeServicePort {
  return {
    name: name ?? '',
    protocol: protocol === 'UDP' || protocol === 'SCTP' ? protocol : 'TCP',
    port,
    targetPort: targetPort || port,
    ...(nodePort ? { nodePort } : {}),
  };
}
