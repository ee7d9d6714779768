/** Decides whether a CIS instance watches a resource. An input that is unknown never excludes a resource. */

import { ownValue } from '../../util/json-object.ts';
import type { CisDeployment, CisSettings } from '../model/cis.ts';
import type {
  CisResource,
  CisResources,
  IngressClass,
  Labels,
  ResourceKind,
} from '../model/cis-resource.ts';
import { listSelectorKeys, parseLabelSelector } from '../site/label-selector.ts';
import { DEFAULT_CUSTOM_RESOURCE_LABEL } from './arguments.ts';
import { CIS_INGRESS_CONTROLLER } from './ingress-class.ts';
import { extractNamespace } from './publication.ts';
import { getCisBehavior } from './releases.ts';

/** Why a CIS instance ignores a resource. */
export type Exclusion =
  | { readonly by: 'mode' }
  | { readonly by: 'label' | 'namespace-label'; readonly selector: string }
  | { readonly by: 'class' | 'missing-class' | 'class-controller'; readonly className: string }
  | { readonly by: 'namespace'; readonly namespaces: readonly string[] };

export type WatchResult = 'watched' | 'unknown' | Exclusion;

interface WatchRule {
  /** Returns whether CIS handles the kind in its mode, or undefined if that is unknown. */
  readonly isEnabled: (settings: CisSettings) => boolean | undefined;
  readonly checkResource: (
    cis: CisDeployment,
    resource: CisResource,
    cluster: CisResources,
  ) => WatchResult;
}

const CUSTOM_RESOURCE_RULE: WatchRule = {
  isEnabled: ({ mode }) => mode === 'customresource',
  checkResource: ({ settings }, { labels }) =>
    checkLabels('label', settings?.customResourceLabel, labels),
};

const AS3_SERVICE_RULE: WatchRule = {
  isEnabled: ({ mode, managesConfigMaps }) => mode === 'legacy' && managesConfigMaps,
  checkResource: () => 'watched',
};

const WATCH_RULES: Readonly<Record<ResourceKind, WatchRule>> = {
  VirtualServer: CUSTOM_RESOURCE_RULE,
  TransportServer: CUSTOM_RESOURCE_RULE,
  IngressLink: { ...CUSTOM_RESOURCE_RULE, checkResource: checkIngressLinkLabel },
  Ingress: {
    isEnabled: ({ mode, managesIngresses }) => mode === 'legacy' && managesIngresses,
    checkResource: checkIngressClass,
  },
  Route: {
    // In the mode `openshift`, the route groups in a ConfigMap decide.
    isEnabled: ({ mode, managesRoutes }) =>
      mode === 'openshift' ? undefined : mode === 'legacy' && managesRoutes,
    checkResource: ({ settings }, { labels }) => checkLabels('label', settings?.routeLabel, labels),
  },
  Service: { isEnabled: ({ mode }) => mode !== 'legacy', checkResource: checkLoadBalancerClass },
};

export function isExclusion(result: WatchResult): result is Exclusion {
  return typeof result !== 'string';
}

export function mayWatchKind(cis: CisDeployment, kind: ResourceKind): boolean {
  return !isExclusion(checkMode(cis, WATCH_RULES[kind]));
}

export function mayWatchConfigMaps(cis: CisDeployment): boolean {
  return !isExclusion(checkMode(cis, AS3_SERVICE_RULE));
}

/** Lists the label keys by which these CIS instances select namespaces. */
export function listNamespaceLabelKeys(deployments: readonly CisDeployment[]): string[] {
  const selectors = deployments.map(({ settings }) => settings?.namespaceLabel ?? '');
  return [...new Set(selectors.flatMap(listSelectorKeys))];
}

export function checkWatch(
  cis: CisDeployment,
  resource: CisResource,
  cluster: CisResources,
): WatchResult {
  const isAs3Service = resource.poolPath !== undefined;
  const rule = isAs3Service ? AS3_SERVICE_RULE : WATCH_RULES[resource.kind];
  const results = [checkMode(cis, rule), rule.checkResource(cis, resource, cluster)];

  // In hub mode, an AS3 ConfigMap finds its Services in every namespace.
  if (!isAs3Service || cis.settings?.isHubMode === false) {
    results.push(checkNamespace(cis, extractNamespace(resource.name), cluster));
  }
  return results.find(isExclusion) ?? (results.includes('unknown') ? 'unknown' : 'watched');
}

export function checkNamespace(
  { settings }: CisDeployment,
  namespace: string,
  { namespaceLabels }: CisResources,
): WatchResult {
  const namespaces = settings?.namespaces;
  if (namespaces === undefined) return 'unknown';
  if (namespaces.length > 0)
    return namespaces.includes(namespace) ? 'watched' : { by: 'namespace', namespaces };
  return checkLabels(
    'namespace-label',
    settings?.namespaceLabel,
    ownValue(namespaceLabels, namespace),
  );
}

function checkMode({ settings }: CisDeployment, rule: WatchRule): WatchResult {
  const isEnabled = settings?.mode === undefined ? undefined : rule.isEnabled(settings);
  if (isEnabled === undefined) return 'unknown';
  return isEnabled ? 'watched' : { by: 'mode' };
}

function checkLabels(
  by: 'label' | 'namespace-label',
  selector: string | undefined,
  labels: Labels | undefined,
): WatchResult {
  if (selector === '') return 'watched';
  if (selector === undefined || labels === undefined) return 'unknown';

  const matches = parseLabelSelector(selector);
  if (matches === null) return 'unknown';
  return matches(labels) ? 'watched' : { by, selector };
}

/** An IngressLink needs a label only if `--custom-resource-label` is not the default. */
function checkIngressLinkLabel({ settings }: CisDeployment, { labels }: CisResource): WatchResult {
  const selector = settings?.customResourceLabel;
  const isDefault = selector === DEFAULT_CUSTOM_RESOURCE_LABEL || selector === 'f5cr in (true)';
  return isDefault ? 'watched' : checkLabels('label', selector, labels);
}

function checkIngressClass(
  { settings, version }: CisDeployment,
  ingress: CisResource,
  { ingressClasses }: CisResources,
): WatchResult {
  const className = settings?.ingressClass;
  if (className === undefined) return 'unknown';

  const wrongClass: Exclusion = { by: 'class', className };
  if (ingress.annotatedClass !== undefined)
    return ingress.annotatedClass === className ? 'watched' : wrongClass;

  const behavior = getCisBehavior(version);
  if (behavior?.readsIngressClasses === false)
    return settings?.requiresIngressClass ? wrongClass : 'unknown';
  if (ingress.className !== undefined && ingress.className !== className) return wrongClass;
  if (ingressClasses === undefined) return 'unknown';

  const ingressClass = ingressClasses.find(({ name }) => name === className);
  if (ingress.className !== undefined) return checkClassController(className, ingressClass);
  if (ingressClass?.isDefault) return 'watched';
  return behavior?.needsIngressClass || settings?.requiresIngressClass ? wrongClass : 'unknown';
}

function checkClassController(
  className: string,
  ingressClass: IngressClass | undefined,
): WatchResult {
  if (ingressClass === undefined) return { by: 'missing-class', className };
  return ingressClass.controller === CIS_INGRESS_CONTROLLER
    ? 'watched'
    : { by: 'class-controller', className };
}

function checkLoadBalancerClass(
  { settings, version }: CisDeployment,
  service: CisResource,
): WatchResult {
  if (getCisBehavior(version)?.readsLoadBalancerClass === false) return 'watched';
  const className = settings?.loadBalancerClass;
  if (className === undefined) return 'unknown';

  const isAccepted =
    service.className === undefined
      ? !settings?.requiresLoadBalancerClass
      : service.className === className;
  return isAccepted ? 'watched' : { by: 'class', className };
}
