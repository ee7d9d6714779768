import { existsSync } from 'node:fs';
import path from 'node:path';
import { advise, ifSiteFile } from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import { usesDefaultKubeconfig, vxlanBigips } from '../../core/site/site.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import type { KUBERNETES_OPTIONS } from '../../io/command-line/options.ts';
import { resolveUserPath } from '../../io/files/home-folder.ts';
import { canPrompt, type Runtime } from '../../io/output/runtime.ts';
import { withExclusiveTerminal } from '../../io/output/terminal/ask.ts';
import type { CredentialPluginRuntime } from '../../providers/kubernetes/credentials/credential-plugin.ts';
import {
  findDefaultKubeconfig,
  resolveKubeconfigList,
} from '../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import { NodeListProvider } from '../../providers/kubernetes/node-list.ts';
import {
  buildNodeListCommand,
  suggestKubectlEditsForOlderClusters,
} from '../../providers/kubernetes/pod-subnets.ts';
import { KubernetesProvider, type NodesAccess } from '../../providers/kubernetes/provider.ts';
import { EXCLUDED_PROVIDER, type ProviderSlot } from '../providers.ts';
import type { LoadedSite } from './site-file.ts';

export type KubernetesFlags = Partial<ParsedFlags<typeof KUBERNETES_OPTIONS>> & {
  readonly timeout?: string | undefined;
  readonly only?: string | undefined;
};

const SERVICE_ACCOUNT_TOKEN_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/** Returns whether flannel-bigip runs in a pod that has a service account token. */
export function isRunningInPod({ env }: Runtime): boolean {
  return env['KUBERNETES_SERVICE_HOST'] !== undefined && existsSync(SERVICE_ACCOUNT_TOKEN_FILE);
}

/**
 * Opens the Kubernetes cluster of a site whose leases are in etcd, to read or annotate its Nodes.
 * `KUBECONFIG` may point to another cluster, so it is used only if the site file sets `kubernetes.context`. A pod's
 * service account is used only with that key or with `--only nodes`.
 *
 * @param role `write` to annotate the Nodes, `look` for a read whose failure is tolerated, or null if the Nodes are excluded
 *   from this run
 * @throws CliError (exit 64) if `--only` includes `nodes` but no cluster is configured
 */
export function openNodesForAnnotations(
  flags: KubernetesFlags,
  loaded: LoadedSite | null,
  role: 'write' | 'look' | null,
  runtime: Runtime,
): ProviderSlot<KubernetesProvider> {
  if (role === null) return EXCLUDED_PROVIDER;

  const isExplicitlySelected = role === 'write' && namesNodesInOnlyFlag(flags);
  const access = resolveClusterAccess(flags, loaded, runtime, isExplicitlySelected);
  if (access !== null) {
    // If the Nodes are optional (`look`), a credential plugin gets no terminal, so that it cannot prompt for a
    // login.
    const optionalReadSettings = { cni: loaded?.site.cni ?? 'flannel', lendTerminal: null };
    return {
      provider: new KubernetesProvider({
        ...access,
        ...(role === 'look' ? optionalReadSettings : {}),
      }),
      role,
    };
  }

  if (!isExplicitlySelected) {
    return { skipped: 'No kubeconfig is set (kubernetes.kubeconfig, --kubeconfig)' };
  }
  const declared = loaded?.site.kubernetes;
  if (declared && usesDefaultKubeconfig(declared)) {
    const [cause, fix] = describeMissingDefaultKubeconfig(declared.context, runtime);
    throw usageError(`Cannot read the Nodes, because ${cause}.`, `${fix}, or pass --kubeconfig.`);
  }
  throw usageError(
    'No kubeconfig is set.',
    advise`Pass --kubeconfig${ifSiteFile(', or set kubernetes.kubeconfig in the site file')}.`,
  );
}

export function namesNodesInOnlyFlag({ only }: KubernetesFlags): boolean {
  return only?.split(',').includes('nodes') === true;
}

/** Returns the list of paths in `KUBECONFIG`, or undefined if the variable is unset or empty. */
export function getKubeconfigFromEnvironment({ env: { KUBECONFIG } }: Runtime): string | undefined {
  return KUBECONFIG || undefined;
}

interface NodeNeeds {
  /** How many pods to read along with the Nodes. */
  readonly pods?: NodesAccess['pods'];
  /** True if the command cannot do its work with a node list, which is read-only. */
  readonly mustWrite?: boolean;
}

/**
 * Opens the Nodes of a site whose pod subnets are stored in Kubernetes. They come from a node list
 * file, from the configured cluster, or from the cluster in which this pod runs.
 *
 * @throws CliError (exit 64) if none of these sources is available
 */
export function openNodesAsLeaseSource(
  flags: KubernetesFlags,
  loaded: LoadedSite,
  runtime: Runtime,
  { pods, mustWrite }: NodeNeeds = {},
): KubernetesProvider | NodeListProvider {
  const { kubernetes, cni } = loaded.site;
  const { nodeList } = kubernetes;
  if (nodeList !== undefined) {
    const { folder } = loaded;
    const file =
      nodeList === '-'
        ? '-'
        : path.relative(runtime.cwd, resolveUserPath(folder, nodeList, runtime.env));
    // An empty `loaded.file` means that there is no site file. The CNI plugin is then detected from the node list.
    return new NodeListProvider(file, runtime, loaded.file === '' ? null : cni);
  }

  // With flannel, the DaemonSets and the cluster CIDR are read only if a BIG-IP uses VXLAN.
  const flannelSettings =
    cni === 'flannel' ? { hasBigips: vxlanBigips(loaded.site).length > 0 } : {};
  const access = resolveClusterAccess(flags, loaded, runtime, true);
  if (access) {
    return new KubernetesProvider({
      ...access,
      ...flannelSettings,
      needsClusterId: loaded.site.clusterId !== undefined,
      ...(pods ? { pods } : {}),
      cni,
    });
  }

  const [cause, selectClusterFix] = usesDefaultKubeconfig(kubernetes)
    ? describeMissingDefaultKubeconfig(kubernetes.context, runtime)
    : ['no kubeconfig is set', 'Set kubernetes.kubeconfig in the site file'];
  const kubeconfigFix = `${selectClusterFix}, or pass --kubeconfig.`;
  const fixLines = [
    `${kubeconfigFix} If you have no cluster access, ask a cluster administrator to run this command, then pass --node-list nodes.json:`,
    `  ${buildNodeListCommand([cni])}`,
    suggestKubectlEditsForOlderClusters([cni]),
  ];
  throw usageError(
    `Cannot read the pod subnets of ${loaded.site.name} from Kubernetes, because ${cause}.`,
    mustWrite ? kubeconfigFix : fixLines.filter(Boolean).join('\n'),
  );
}

/** Returns whether `openClusterWithoutSite` has a cluster to open. */
export function hasClusterWithoutSite(
  flags: KubernetesFlags & { readonly nodeList?: string | undefined },
  runtime: Runtime,
): boolean {
  if (flags.nodeList !== undefined || flags.kubeconfig) return true;
  return findDefaultKubeconfig(runtime.cwd, runtime.env).exists || isRunningInPod(runtime);
}

/**
 * Opens the cluster in `--node-list` or `--kubeconfig`, or else the one that kubectl would use. The CNI plugin is not detected.
 *
 * @throws CliError (exit 64) if there is no such cluster
 */
export function openClusterWithoutSite(
  flags: KubernetesFlags & { readonly nodeList?: string | undefined },
  runtime: Runtime,
  { mustWrite }: Pick<NodeNeeds, 'mustWrite'> = {},
): KubernetesProvider | NodeListProvider {
  if (flags.nodeList !== undefined) return new NodeListProvider(flags.nodeList, runtime);

  const { list, exists } = findDefaultKubeconfig(runtime.cwd, runtime.env);
  const kubeconfig = flags.kubeconfig || (exists ? list : undefined);
  const access = resolveClusterAccess({ ...flags, kubeconfig }, null, runtime, true);
  if (access) return new KubernetesProvider(access);
  throw usageError(
    `Cannot read the cluster, because the kubeconfig ${list} does not exist.`,
    mustWrite
      ? 'Pass --kubeconfig.'
      : 'Pass --kubeconfig, or --node-list with an export of the cluster.',
  );
}

/**
 * Returns the error text for a site file that sets only `kubernetes.context`, if kubectl's default kubeconfig is
 * missing.
 */
function describeMissingDefaultKubeconfig(
  context: string,
  { cwd, env }: Runtime,
): readonly [cause: string, fix: string] {
  return [
    `the site file sets kubernetes.context, but the kubeconfig ${findDefaultKubeconfig(cwd, env).list} does not exist`,
    `Set KUBECONFIG to a kubeconfig with the context ${JSON.stringify(context)}`,
  ];
}

/**
 * Resolves the cluster connection from the flags, the site file, kubectl's default kubeconfig or the
 * pod's service account. Returns null if none of them applies.
 *
 * @param isRequired whether the command cannot work without a cluster
 */
function resolveClusterAccess(
  { kubeconfig, context, timeout }: KubernetesFlags,
  loaded: LoadedSite | null,
  runtime: Runtime,
  isRequired: boolean,
): NodesAccess | null {
  const { cwd, env } = runtime;
  const declared = loaded?.site.kubernetes;
  const recordedContext =
    declared && usesDefaultKubeconfig(declared)
      ? { name: declared.context, isKubeconfigFromFlag: Boolean(kubeconfig) }
      : undefined;
  const access = {
    context,
    recordedContext,
    transport: runtime.transport,
    ...createCredentialPluginContext(runtime, parseTimeout(timeout)),
  };
  if (kubeconfig) {
    const onContextSelected = recordedContext && runtime.kubectl?.useContext;
    const file = resolveKubeconfigList(kubeconfig, cwd, env);
    return { ...access, kubeconfig: file, onContextSelected };
  }

  const server = declared?.server;
  if (loaded && declared?.kubeconfig) {
    const file = resolveKubeconfigList(declared.kubeconfig, loaded.folder, env);
    return { ...access, kubeconfig: file, context: context ?? declared.context, server };
  }

  const serviceAccount = isRunningInPod(runtime) ? { ...access, kubeconfig: null } : null;
  if (recordedContext === undefined) return isRequired ? serviceAccount : null;

  const { list, exists } = findDefaultKubeconfig(cwd, env);
  const defaultKubeconfig = { ...access, kubeconfig: list, server };
  if (exists) return defaultKubeconfig;
  // If the Nodes are optional, return the missing kubeconfig anyway. The site file names a context, so the read
  // must fail visibly instead of being skipped.
  return serviceAccount ?? (isRequired ? null : defaultKubeconfig);
}

/**
 * Creates the environment in which a kubeconfig's credential plugin runs.
 *
 * @param timeout the time limit in milliseconds
 */
export function createCredentialPluginContext(
  runtime: Runtime,
  timeout: number,
): CredentialPluginRuntime {
  const { env, stderr, clock } = runtime;
  const lendTerminal: CredentialPluginRuntime['lendTerminal'] = (work) =>
    withExclusiveTerminal(runtime, work);
  return { env, stderr, lendTerminal: canPrompt(runtime) ? lendTerminal : null, timeout, clock };
}
