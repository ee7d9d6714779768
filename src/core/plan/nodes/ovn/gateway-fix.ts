import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { ExternalGateways } from '../../../model/pod.ts';
import type { Site } from '../../../site/site.ts';

/** The placeholder in suggested commands for a namespace that the user has to fill in. */
export const NAMESPACE_PLACEHOLDER = 'NAMESPACE';

/**
 * Builds the commands that make a BIG-IP the OVN-Kubernetes external gateway of some namespaces.
 *
 * @param knownNamespaces empty if the namespaces are unknown, in which case the commands contain a placeholder
 * @param externalGateways null if they were not read, in which case the commands must not replace an existing policy
 */
export function suggestExternalGateway(
  knownNamespaces: readonly string[],
  nextHops: readonly string[],
  externalGateways: ExternalGateways | null,
  site: Site,
): {
  readonly advice: string;
  readonly commands: readonly string[];
  readonly notes: readonly string[];
} {
  const usesPlaceholder = knownNamespaces.length === 0;
  const namespaces = usesPlaceholder ? [NAMESPACE_PLACEHOLDER] : knownNamespaces;
  const placeholderNotes = usesPlaceholder
    ? [`Replace ${NAMESPACE_PLACEHOLDER} with the namespaces of the pods that the BIG-IP serves.`]
    : [];
  const instruction = "Make the BIG-IP the external gateway of the pods' namespaces.";
  if (externalGateways?.knowsPolicies === false) {
    const command = `kubectl annotate namespace ${namespaces.map(quoteShellWord).join(' ')} k8s.ovn.org/routing-external-gws=${nextHops.join()}`;
    return { advice: instruction, commands: [command], notes: placeholderNotes };
  }

  // The manifest replaces an existing policy of this name, so it must include that policy's namespaces.
  const policyName = `bigip-${site.name.toLowerCase().replace(/[^a-z\d]+/g, '-')}`.replace(
    /-+$/,
    '',
  );
  const existingPolicy = externalGateways?.all.find(({ policy }) => policy === policyName);
  const existingNamespaces =
    existingPolicy?.namespaces.filter((name) => name !== NAMESPACE_PLACEHOLDER) ?? [];
  const allNamespaces = [...new Set([...existingNamespaces, ...namespaces])].toSorted();

  // A node list file may be outdated, so the cluster may have a policy that the file does not show.
  const isFromNodeList = site.kubernetes.nodeList !== undefined;
  const refreshHint = isFromNodeList
    ? 'Export a new node list first, because the file in kubernetes.nodeList may be outdated. If the problem remains, take the following steps. '
    : '';
  const verb = existingPolicy || (externalGateways && !isFromNodeList) ? 'apply' : 'create';

  // The manifest is inside the shell's single quotes, so YAML must escape that character.
  const namespaceValues = allNamespaces
    .map((name) => JSON.stringify(name).replaceAll("'", '\\u0027'))
    .join(', ');
  const nextHopValues = nextHops.map((ip) => `{ ip: "${ip}" }`).join(', ');
  return {
    advice: `${refreshHint}${instruction}`,
    notes: [
      ...placeholderNotes,
      'If the cluster supports BGP (RouteAdvertisements), prefer BGP to an external gateway.',
    ],
    commands: [
      "echo '",
      'apiVersion: k8s.ovn.org/v1',
      'kind: AdminPolicyBasedExternalRoute',
      `metadata: { name: ${policyName} }`,
      'spec:',
      '  from:',
      '    namespaceSelector:',
      '      matchExpressions:',
      `        - { key: kubernetes.io/metadata.name, operator: In, values: [${namespaceValues}] }`,
      `  nextHops: { static: [${nextHopValues}] }`,
      `' | kubectl ${verb} -f -`,
    ],
  };
}
