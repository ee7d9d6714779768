import type {
  V1ConfigMap,
  V1Container,
  V1DaemonSet,
  V1DaemonSetStatus,
  V1Deployment,
  V1PodList,
} from '@kubernetes/client-node';
import { readCisArguments } from '../../core/cis/arguments.ts';
import {
  type KubeSubnetManager,
  writesFlannelAnnotations,
} from '../../core/flannel/annotations.ts';
import { type CisDeployment, isCisImage } from '../../core/model/cis.ts';
import type { KubeNode } from '../../core/model/kube-node.ts';

/** Selects the static pods of kube-controller-manager, which allocates the Nodes' pod CIDRs. */
export const CONTROLLER_MANAGER_PODS_PATH =
  '/api/v1/namespaces/kube-system/pods?labelSelector=component%3Dkube-controller-manager';

export const KUBEADM_CONFIG_PATH = '/api/v1/namespaces/kube-system/configmaps/kubeadm-config';

/** k3s and RKE2 record each server's command line in one of these Node annotations. */
const NODE_ARGS_ANNOTATIONS = ['k3s.io/node-args', 'rke2.io/node-args'];

/** Finds `--cluster-cidr` in the annotations of k3s or RKE2 Nodes. A dual-stack value contains a comma. */
export function findClusterCidrInNodeArgs(nodes: readonly KubeNode[]): string | null {
  const texts = nodes.flatMap(({ annotations }) =>
    NODE_ARGS_ANNOTATIONS.map((key) => annotations[key] ?? ''),
  );
  // Each annotation is a JSON array of strings.
  const words = [...texts.join(' ').matchAll(/"([^"]*)"/g)].map(([, word = '']) => word);
  return findFlagValue(words, 'cluster-cidr');
}

/** Finds `--cluster-cidr` in the command line of the kube-controller-manager pods. */
export function findClusterCidrInPodArgs({ items }: V1PodList): string | null {
  const containers = items.flatMap(({ spec }) => spec?.containers ?? []);
  const words = containers.flatMap(({ command = [], args = [] }) => [...command, ...args]);
  return findFlagValue(words, 'cluster-cidr');
}

/** Finds the cluster CIDR (`podSubnet`) in the ConfigMap that `kubeadm init` created. */
export function findClusterCidrInKubeadmConfig({ data }: V1ConfigMap): string | null {
  const text = data?.['ClusterConfiguration'] ?? '';
  return /^ *podSubnet: *["']?([^\s"']+)/m.exec(text)?.[1] ?? null;
}

/**
 * Finds the value of `--name=value` or `--name value`, with one or two dashes.
 *
 * @returns `true` as a string for a flag without a value, or null if the flag is absent
 */
function findFlagValue(args: readonly string[], name: string): string | null {
  const match = new RegExp(` --?${name}(?:[= ]([^ -]\\S*))?(?= |$)`).exec(` ${args.join(' ')}`);
  return match && (match[1] ?? 'true');
}

/** CIS is searched for in all namespaces, or only in kube-system if RBAC forbids more. */
export const CIS_DEPLOYMENT_PATHS = [
  '/apis/apps/v1/deployments',
  '/apis/apps/v1/namespaces/kube-system/deployments',
] as const;

/** Describes each CIS container of a Deployment. */
export function extractCisDeployments(deployment: V1Deployment): CisDeployment[] {
  const { metadata, spec } = deployment;
  const containers = spec?.template.spec?.containers ?? [];
  return containers
    .filter(({ image }) => isCisImage(image))
    .map((container) => ({
      namespace: metadata?.namespace ?? 'default',
      name: metadata?.name ?? '',
      version: /:v?(\d+\.\d+\.\d+)/.exec(container.image ?? '')?.[1] ?? null,
      ...readCisArguments(container),
      ...readReplicas(deployment),
      ...readPodSelector(deployment),
    }));
}

function readReplicas({ spec, status }: V1Deployment): Pick<CisDeployment, 'replicas'> {
  if (!status) return {};

  const outage = status.conditions?.find(
    (condition) => condition.type === 'Available' && condition.status === 'False',
  );
  const outageStart = new Date(outage?.lastTransitionTime ?? Number.NaN);
  const isOutageStartKnown = !Number.isNaN(outageStart.getTime());
  return {
    replicas: {
      desired: spec?.replicas ?? 1,
      // Kubernetes omits a count of zero.
      available: status.availableReplicas ?? 0,
      ...(isOutageStartKnown && { unavailableSince: outageStart.toISOString() }),
    },
  };
}

function readPodSelector({ spec }: V1Deployment): Pick<CisDeployment, 'podSelector'> {
  const labels = Object.entries(spec?.selector?.matchLabels ?? {});
  const podSelector = labels.map(([key, value]) => `${key}=${value}`).join(',');
  return podSelector ? { podSelector } : {};
}

export const DAEMON_SETS_PATH = '/apis/apps/v1/daemonsets';

/** Returns null unless a DaemonSet runs flanneld with `--kube-subnet-mgr`, and shows no other annotation prefix than the default. */
export function readKubeSubnetManager({
  metadata,
  spec,
  status,
}: V1DaemonSet): KubeSubnetManager | null {
  // Old manifests of flannel have a DaemonSet for each architecture, and most of those never get a pod.
  if (!status?.currentNumberScheduled) return null;

  const containers = spec?.template.spec?.containers ?? [];
  if (!containers.map(formatSettings).some(writesFlannelAnnotations)) return null;
  return { name: `${metadata?.namespace}/${metadata?.name}`, readyPods: countReadyPods(status) };
}

const SHELL_COMMENT_LINE = /^[ \t]*#.*/gm;

/**
 * Joins a container's variables and command line, without the comment lines of a script in that command line. An annotation prefix of the
 * form `$(NAME)` is replaced with that variable's value.
 */
function formatSettings({ env = [], command = [], args = [] }: V1Container): string {
  const variables = env.flatMap(({ name, value }) => (value ? [`${name}=${value}`] : []));
  const resolve = (reference: string, variableName: string) =>
    env.find(({ name }) => name === variableName)?.value ?? reference;
  const commandLine = [...command, ...args].map((word) => word.replace(SHELL_COMMENT_LINE, ''));
  const settings = [...variables, ...commandLine].join(' ');
  return settings.replace(/(?<=-kube-annotation-prefix[= ])\$\((\w+)\)/g, resolve);
}

/** Counts no more pods than the current template has, because those of an earlier one may still use etcd. */
function countReadyPods(status: V1DaemonSetStatus): number {
  const { numberReady = 0, updatedNumberScheduled, observedGeneration } = status;
  // The controller omits a count of zero. A status without a generation says nothing about a rollout.
  const updatedPods = updatedNumberScheduled ?? (observedGeneration ? 0 : numberReady);
  return Math.min(numberReady, updatedPods);
}

/** Lists the ConfigMaps that a flannel DaemonSet mounts, as `NAMESPACE/configmaps/NAME`. */
export function listFlannelConfigMaps({ metadata, spec }: V1DaemonSet): string[] {
  const { containers = [], volumes = [], nodeSelector = {} } = spec?.template.spec ?? {};
  const runsFlannel = containers.some(({ image = '', command = [], args = [] }) =>
    [image, ...command, ...args].some((word) => /flannel|--kube-subnet-mgr/.test(word)),
  );
  // Windows nodes use a separate network config.
  if (!runsFlannel || nodeSelector['kubernetes.io/os'] === 'windows') return [];

  const sources = volumes.flatMap((volume) => [volume, ...(volume.projected?.sources ?? [])]);
  const names = sources.flatMap(({ configMap }) => configMap?.name ?? []);
  return names.map((name) => `${metadata?.namespace}/configmaps/${name}`);
}

/**
 * Returns whether a DaemonSet tolerates every taint and selects no Nodes by label. Such a DaemonSet
 * schedules a pod on a BIG-IP's Node, where it stays pending forever.
 */
export function isUnrestrictedDaemonSet({ spec }: V1DaemonSet): boolean {
  const { tolerations = [], nodeSelector = {}, affinity } = spec?.template.spec ?? {};
  const wildcardTolerations = tolerations.filter(
    ({ key, operator }) => !key && operator === 'Exists',
  );
  const toleratesAll = ['NoSchedule', 'NoExecute'].every((taintEffect) =>
    wildcardTolerations.some(({ effect }) => !effect || effect === taintEffect),
  );
  const selectsByLabel =
    Object.keys(nodeSelector).length > 0 ||
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution !== undefined;
  return toleratesAll && !selectsByLabel;
}
