import type { CisExclusion } from '../../../../core/cis/causes.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import { CIS_INGRESS_CONTROLLER } from '../../../../core/cis/ingress-class.ts';
import { formatKubectlKind } from '../../../../core/cis/registry.ts';
import type { CisResource, ResourceKind } from '../../../../core/model/cis-resource.ts';
import { ownValue } from '../../../../util/json-object.ts';
import { truncatedList } from '../../../../util/wording.ts';
import { formatObjectCommand } from '../fixes/kubectl-command.ts';

export interface CauseWording {
  readonly message: string;
  readonly advice: string;
}

const CUSTOM_RESOURCE_MODE = 'with --custom-resource-mode=true';
const LEGACY_MODE = 'without --custom-resource-mode and --controller-mode';

const REQUIRED_ARGUMENTS: Readonly<Record<ResourceKind, string>> = {
  VirtualServer: CUSTOM_RESOURCE_MODE,
  TransportServer: CUSTOM_RESOURCE_MODE,
  IngressLink: CUSTOM_RESOURCE_MODE,
  Service: CUSTOM_RESOURCE_MODE,
  Ingress: `${LEGACY_MODE}, and with --manage-ingress=true`,
  Route: `with --controller-mode=openshift, or with --manage-routes=true but ${LEGACY_MODE}`,
};

const MAX_DESCRIBED_INSTANCES = 3;

/** Says why CIS ignores a resource or a namespace. Instances in another mode are named only if no instance has the right mode. */
export function describeExclusions(
  exclusions: readonly CisExclusion[],
  resource: CisResource,
  namespace: string,
): CauseWording {
  const inRightMode = exclusions.filter(({ exclusion }) => exclusion.by !== 'mode');
  const wordings = (inRightMode.length > 0 ? inRightMode : exclusions)
    .slice(0, MAX_DESCRIBED_INSTANCES)
    .map((exclusion) => describeExclusion(exclusion, resource, namespace));

  const fixes = [...new Set(wordings.map(({ advice }) => advice))];
  if (fixes.length > 1)
    fixes.unshift('Apply only the fix for the CIS that should publish the resource.');
  return { message: wordings.map(({ message }) => message).join(' '), advice: fixes.join('\n') };
}

function describeExclusion(
  { cis, exclusion }: CisExclusion,
  resource: CisResource,
  namespace: string,
): CauseWording {
  const instance = `CIS ${formatDeploymentName(cis)}`;
  const { kind } = resource;
  switch (exclusion.by) {
    case 'mode': {
      const ignored = resource.poolPath
        ? 'AS3 ConfigMaps and the AS3 labels of Services'
        : `${kind} resources`;
      const requiredArguments = resource.poolPath
        ? `${LEGACY_MODE}, and with --manage-configmaps=true`
        : REQUIRED_ARGUMENTS[kind];
      return {
        message: `${instance} runs in a mode that ignores ${ignored}.`,
        advice: `Use a kind of resource that CIS watches, or run another CIS ${requiredArguments}. Give each CIS its own partition.`,
      };
    }
    case 'label':
      return {
        message: `${instance} requires the label ${exclusion.selector}.`,
        advice: recommendLabel(resource, exclusion.selector),
      };
    case 'class':
      return describeWrongClass(instance, resource, exclusion.className);
    case 'missing-class':
      return {
        message: `${instance} needs the IngressClass ${exclusion.className}, which does not exist.`,
        advice: `Create the IngressClass ${exclusion.className} with the controller ${CIS_INGRESS_CONTROLLER}.`,
      };
    case 'class-controller':
      return {
        message: `${instance} ignores the IngressClass ${exclusion.className}, which names another controller.`,
        advice: `Use an IngressClass with the controller ${CIS_INGRESS_CONTROLLER}, and pass its name to CIS in --ingress-class.`,
      };
    case 'namespace':
      return {
        message: `${instance} does not watch the namespace ${namespace}, only ${truncatedList(exclusion.namespaces)}.`,
        advice: `Add --namespace=${namespace} to the arguments of ${instance}.`,
      };
    case 'namespace-label':
      return {
        message: `${instance} does not watch the namespace ${namespace}, whose labels do not match ${exclusion.selector}.`,
        advice: `Label the namespace ${namespace} so that it matches ${exclusion.selector}.`,
      };
  }
}

function recommendLabel({ kind, name, labels }: CisResource, selector: string): string {
  const [, key, value] = /^(\w[\w./-]*)(?:==?| in \()([\w.-]+)\)?$/.exec(selector) ?? [];
  if (key === undefined) return `Label the ${kind} so that it matches ${selector}.`;

  const flags = ownValue(labels, key) === undefined ? [] : ['--overwrite'];
  return `If the ${kind} should be published, label it:${formatObjectCommand('label', formatKubectlKind(kind), name, `${key}=${value}`, ...flags)}`;
}

function describeWrongClass(
  instance: string,
  { kind, className, annotatedClass }: CisResource,
  watchedClass: string,
): CauseWording {
  const actualClass = annotatedClass ?? className;
  const actual = actualClass ? `the class ${actualClass}` : 'no class';
  const watched = watchedClass ? `watches the class ${watchedClass}` : 'has no class configured';
  const message = `The ${kind} has ${actual}, and ${instance} ${watched}.`;
  if (kind === 'Service') {
    return {
      message,
      advice:
        'Make spec.loadBalancerClass of the Service and --load-balancer-class of CIS the same.',
    };
  }

  // Every release of CIS reads the annotation, and it works without an IngressClass.
  const usesClassName =
    annotatedClass === undefined && className !== undefined && className !== watchedClass;
  const field = usesClassName
    ? 'spec.ingressClassName'
    : 'the annotation kubernetes.io/ingress.class';
  return { message, advice: `If CIS should publish the Ingress, set ${field} to ${watchedClass}.` };
}
