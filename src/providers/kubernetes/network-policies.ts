// Finds the NetworkPolicies that restrict ingress. They are only a hint for the diagnosis, so their rules and selectors are not read.

import type { V1NetworkPolicy } from '@kubernetes/client-node';
import type { IngressPolicies } from '../../core/model/pod.ts';
import { readBoundedReply } from '../../util/bounded-reply.ts';
import { groupBy } from '../../util/group-by.ts';
import type { Page } from './api.ts';
import { restrictToNamespace } from './api-paths.ts';
import type { KubernetesClient } from './client.ts';

const NETWORK_POLICIES_PATH = '/apis/networking.k8s.io/v1/networkpolicies';
const MAX_POLICIES_PER_NAMESPACE = 500;

/** Reads the policies of a namespace with one request. Any failure gives null. */
export async function readIngressPolicies(
  client: KubernetesClient,
  namespace: string,
): Promise<IngressPolicies | null> {
  try {
    const reply = await client.requestOnce(restrictToNamespace(NETWORK_POLICIES_PATH, namespace), {
      limit: String(MAX_POLICIES_PER_NAMESPACE),
    });
    const { items, metadata } = JSON.parse(await readBoundedReply(reply)) as Page<V1NetworkPolicy>;
    const names = listIngressPolicyNames(items);
    // The first page cannot show that a namespace has no such policy.
    return names.length === 0 && metadata?.continue ? null : { namespace, names };
  } catch {
    return null;
  }
}

/** Extracts the policies from a `kubectl get` export. Every namespace with a NetworkPolicy gets an entry. */
export function extractIngressPolicies(objects: readonly V1NetworkPolicy[]): IngressPolicies[] {
  // Calico and Antrea also have a kind with this name.
  const policies = objects.filter(({ apiVersion }) => apiVersion?.startsWith('networking.k8s.io/'));
  const policiesByNamespace = groupBy(policies, ({ metadata }) => metadata?.namespace ?? 'default');
  return [...policiesByNamespace].map(([namespace, items]) => ({
    namespace,
    names: listIngressPolicyNames(items),
  }));
}

/** If `policyTypes` is absent or empty, the API server's default for it always includes Ingress. */
function listIngressPolicyNames(policies: readonly V1NetworkPolicy[]): string[] {
  return policies
    .filter(({ spec }) => !spec?.policyTypes?.length || spec.policyTypes.includes('Ingress'))
    .map(({ metadata }) => metadata?.name ?? '');
}
