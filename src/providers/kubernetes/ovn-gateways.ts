/**
 * With OVN-Kubernetes, pods reply through a BIG-IP only if it is an external gateway of their
 * namespace. Gateways are set by an AdminPolicyBasedExternalRoute or by a namespace annotation.
 */
import type { ExternalGateway, ExternalGateways } from '../../core/model/pod.ts';
import { createReading, type Reading } from '../../core/model/reading.ts';
import { type LabelSelector, parseLabelSelector } from '../../core/site/label-selector.ts';

export const NAMESPACES_PATH = '/api/v1/namespaces';
export const EXTERNAL_ROUTE_POLICIES_PATH = '/apis/k8s.ovn.org/v1/adminpolicybasedexternalroutes';

/** The fields of a Namespace that flannel-bigip uses. */
export interface KubeNamespace {
  readonly metadata?: {
    readonly name?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

interface NamespaceSelector {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly {
    readonly key: string;
    readonly operator: string;
    readonly values?: readonly string[];
  }[];
}

/** The fields of an AdminPolicyBasedExternalRoute that flannel-bigip uses. */
export interface ExternalRoutePolicy {
  readonly metadata?: { readonly name?: string };
  readonly spec?: {
    readonly from?: { readonly namespaceSelector?: NamespaceSelector };
    readonly nextHops?: { readonly static?: readonly { readonly ip?: string }[] };
  };
  readonly status?: { readonly status?: string; readonly messages?: readonly string[] };
}

/** Since 1.21, Kubernetes sets this label on every Namespace. */
const NAME_LABEL = 'kubernetes.io/metadata.name';

const GATEWAYS_ANNOTATION = 'k8s.ovn.org/routing-external-gws';

const PRIMARY_NETWORK_LABEL = 'k8s.ovn.org/primary-user-defined-network';

/**
 * Collects the OVN-Kubernetes external gateways from policies and namespace annotations.
 *
 * @param policies null if the cluster does not support AdminPolicyBasedExternalRoutes
 * @param namespaceReading without the Namespaces, only policies that select namespaces by name can be evaluated
 */
export function collectExternalGateways(
  policies: readonly ExternalRoutePolicy[] | null,
  namespaceReading: Reading<readonly KubeNamespace[]>,
): Reading<ExternalGateways> {
  const knowsPolicies = policies !== null;
  const policyGateways: ExternalGateway[] = [];
  for (const { metadata, spec, status } of policies ?? []) {
    const selector = spec?.from?.namespaceSelector ?? {};
    let selectedNamespaces: ExternalGateway['namespaces'];
    if (namespaceReading.state === 'read') {
      selectedNamespaces = selectNamespaces(selector, namespaceReading.value);
    } else {
      const explicitNames = listExplicitNames(selector);
      if (explicitNames === null) return namespaceReading;
      selectedNamespaces = explicitNames;
    }

    policyGateways.push({
      policy: metadata?.name ?? '',
      namespaces: selectedNamespaces,
      hops: (spec?.nextHops?.static ?? []).flatMap(({ ip }) => ip ?? []),
      ...describeRejection(status),
    });
  }

  if (namespaceReading.state !== 'read') {
    return knowsPolicies ? createReading({ knowsPolicies, all: policyGateways }) : namespaceReading;
  }

  const namespaces = namespaceReading.value;
  const isolatedNamespaces = namespaces.flatMap(({ metadata: { name = '', labels = {} } = {} }) =>
    PRIMARY_NETWORK_LABEL in labels ? [name] : [],
  );
  return createReading({
    knowsPolicies,
    all: [...policyGateways, ...namespaces.flatMap(parseGatewayAnnotation)],
    ...(isolatedNamespaces.length > 0 ? { isolatedNamespaces } : {}),
  });
}

function parseGatewayAnnotation({
  metadata: { name = '', annotations } = {},
}: KubeNamespace): ExternalGateway[] {
  const addresses = (annotations?.[GATEWAYS_ANNOTATION] ?? '').split(',');
  const hops = addresses.map((address) => address.trim()).filter(Boolean);
  return hops.length > 0 ? [{ policy: null, namespaces: [name], hops }] : [];
}

/** Quotes one failure from a policy's status. Each OVN zone (usually a node) adds a message, and some may report success. */
function describeRejection(
  status: ExternalRoutePolicy['status'],
): Pick<ExternalGateway, 'rejection'> {
  if (status?.status !== 'Fail') return {};

  const messages = status.messages ?? [];
  const failure = messages.find((message) => /fail/i.test(message)) ?? messages[0];
  return { rejection: failure?.replace(/\s+/g, ' ').trim() || 'no reason is given in its status' };
}

function selectNamespaces(
  selector: NamespaceSelector,
  namespaces: readonly KubeNamespace[],
): readonly string[] {
  const text = formatSelector(selector);
  // An empty selector matches every namespace.
  const isSelected: LabelSelector | null = text === '' ? () => true : parseLabelSelector(text);
  return namespaces.flatMap(({ metadata: { name = '', labels = {} } = {} }) =>
    isSelected?.({ [NAME_LABEL]: name, ...labels }) ? [name] : [],
  );
}

/** Formats a selector in the syntax of `kubectl --selector`. */
function formatSelector({ matchLabels = {}, matchExpressions = [] }: NamespaceSelector): string {
  return [
    ...Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`),
    ...matchExpressions.map(({ key, operator, values = [] }) => {
      if (operator === 'Exists') return key;
      if (operator === 'DoesNotExist') return `!${key}`;
      return `${key} ${operator.toLowerCase()} (${values.join()})`;
    }),
  ].join();
}

/** Returns the namespaces that a selector lists by name, or null if it uses any other criterion. */
function listExplicitNames({
  matchLabels = {},
  matchExpressions = [],
}: NamespaceSelector): readonly string[] | null {
  const requirements = [
    ...Object.entries(matchLabels).map(([key, value]) => ({
      key,
      operator: 'In',
      values: [value],
    })),
    ...matchExpressions,
  ];
  const [first] = requirements;
  const selectsByName =
    requirements.length === 1 && first?.key === NAME_LABEL && first.operator === 'In';
  return selectsByName ? (first.values ?? []) : null;
}
