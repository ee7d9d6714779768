import type {
  V1ConfigMap,
  V1Container,
  V1DaemonSet,
  V1Deployment,
  V1PodList,
} from '@kubernetes/client-node';
import { CIS_IMAGES, type CisDeployment } from '../../model/cis.ts';
import type { KubeNode } from '../../model/kube-node.ts';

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

/** Describes each CIS container of a Deployment. Only the flags that flannel-bigip needs are kept, because others may hold secrets. */
export function extractCisDeployments({ metadata, spec }: V1Deployment): CisDeployment[] {
  const containers = spec?.template.spec?.containers ?? [];
  return containers
    .filter(({ image }) => CIS_IMAGES.some((name) => image?.includes(name)))
    .map((container) => ({ container, image: container.image, args: listCommandWords(container) }))
    .map(({ container, image, args }) => ({
      namespace: metadata?.namespace ?? 'default',
      name: metadata?.name ?? '',
      version: /:v?(\d+\.\d+\.\d+)/.exec(image ?? '')?.[1] ?? null,
      tunnel: findFlagValue(args, 'flannel-name'),
      agent: findFlagValue(args, 'agent'),
      makesRoutes: findFlagValue(args, 'static-routing-mode') === 'true',
      poolMemberType: findFlagValue(args, 'pool-member-type'),
      ...readNodeSelector(container),
      ...readBigipTarget(container, args),
    }));
}

/** Reads the BIG-IP and the partition that CIS manages. A value that depends on an unknown variable is omitted. */
function readBigipTarget(
  { env = [] }: V1Container,
  args: readonly string[],
): Pick<CisDeployment, 'partition' | 'bigipHost'> {
  const variables = new Map(env.map(({ name, value }) => [name, value]));
  const findExpandedValue = (flag: string) => {
    const value = findFlagValue(args, flag);
    if (value === null || value === 'true') return '';
    return value.replace(/\$\((\w+)\)/g, (reference, name) => variables.get(name) ?? reference);
  };

  const partition = findExpandedValue('bigip-partition');
  const bigipHost = extractHost(findExpandedValue('bigip-url'));
  return {
    ...(/^[\w.-]+$/.test(partition) ? { partition } : {}),
    ...(bigipHost === null ? {} : { bigipHost }),
  };
}

/** Extracts the host name or IP address from a URL whose scheme is optional. Returns null if the URL has no valid host. */
function extractHost(url: string): string | null {
  // The credentials are cut off at the last `@`, because a password may contain characters that would end the host.
  const address = url.slice(url.lastIndexOf('@') + 1).replace(/^\w+:\/\//, '');
  const [, ipv6, nameOrIpv4] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::[^:/]+)?(?:\/|$)/i.exec(address) ?? [];
  return (ipv6 ?? nameOrIpv4)?.toLowerCase() ?? null;
}

/** Reads `--node-label-selector`. The command line is not split into words for this flag, because a selector can contain spaces. */
function readNodeSelector({
  command = [],
  args = [],
}: V1Container): Pick<CisDeployment, 'nodeSelector'> {
  // The first pattern matches the flag as an argument of its own. The second matches it inside a shell script.
  const items = [...command, ...args].join('\n');
  const match =
    /^--node-label-selector[=\n](?!.* (?:--|\\))(.+)$/m.exec(items) ??
    /--node-label-selector[= ]("[^"]*"|'[^']*'|[^\s"']+)/.exec(items);
  const nodeSelector = match?.[1]?.replace(/["']/g, '').trim();
  return nodeSelector ? { nodeSelector } : {};
}

/** Splits a container's command line into unquoted words. Flags can be in `command`, in `args`, or in a shell script in either. */
function listCommandWords({ command = [], args = [] }: V1Container): string[] {
  return [...command, ...args].flatMap((text) => text.replace(/["']/g, '').split(/\s+/));
}

export const DAEMON_SETS_PATH = '/apis/apps/v1/daemonsets';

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
