import path from 'node:path';
import { createCredentialPluginContext, isRunningInPod } from '../../engine/connect/nodes.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { parseDuration, parseTimeout } from '../../io/command-line/duration.ts';
import {
  DRY_RUN_OPTION,
  defineOutputOption,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
  YES_OPTION,
} from '../../io/command-line/options.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { KubernetesProvider } from '../../providers/kubernetes/provider.ts';
import { annotateLocalNode } from './jobs/annotate.ts';

/** The path at which kubeadm stores the kubelet's kubeconfig. */
export const KUBELET_KUBECONFIG = '/etc/kubernetes/kubelet.conf';

export const nodeAnnotateCommand = defineCommand({
  usage: 'annotate',
  describe: "Set flannel's annotations on this host's Node, using the kubelet's credentials",
  options: {
    ...SITE_FILE_OPTION,
    node: {
      type: 'string',
      array: true,
      describe:
        "NAME: Node to annotate, repeatable (default: NODE_NAME, the name in the kubelet's certificate, or the host name)",
    },
    wait: {
      type: 'string',
      describe: 'DURATION: How long to wait for flanneld to create its VXLAN device and lease',
    },
    ...YES_OPTION,
    ...DRY_RUN_OPTION,
    'backup-dir': WRITE_OPTIONS['backup-dir'],
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
    ...KUBERNETES_OPTIONS,
    kubeconfig: {
      ...KUBERNETES_OPTIONS.kubeconfig,
      describe: `FILE: Kubeconfig file (default ${KUBELET_KUBECONFIG})`,
    },
  },
  examples: [
    ['flannel-bigip node annotate', "Annotate this host's Node (requires root)"],
    [
      'flannel-bigip node annotate --wait 20s --yes',
      'Annotate the Node at boot, after flanneld has started',
    ],
  ],
  async run(flags, { runtime }) {
    const loaded = await loadOptionalSite(flags, runtime);
    const etcd = new EtcdProvider(await resolveEtcdAccess(flags, loaded, runtime));

    const nodes = openLocalNode(flags, runtime);

    const { wait } = flags;
    const waitLimit = wait === undefined ? null : { text: wait, ms: parseDuration(wait, 'wait') };
    return annotateLocalNode(
      loaded?.site ?? null,
      { etcd, nodes },
      { ...flags, waitLimit },
      runtime,
    );
  },
});

interface LocalNodeFlags {
  readonly kubeconfig: string | undefined;
  readonly timeout: string | undefined;
  readonly context?: string | undefined;
  readonly node?: readonly string[] | undefined;
}

/** Opens this host's Node with the kubelet's credentials, or with those that the flags select. */
export function openLocalNode(flags: LocalNodeFlags, runtime: Runtime): KubernetesProvider {
  const usesServiceAccount = flags.kubeconfig === undefined && isRunningInPod(runtime);
  return new KubernetesProvider({
    kubeconfig: usesServiceAccount
      ? null
      : path.resolve(runtime.cwd, flags.kubeconfig ?? KUBELET_KUBECONFIG),
    context: flags.context,
    onKubeletCertificate: runtime.kubectl?.useNodeCredentials,
    ...createCredentialPluginContext(runtime, parseTimeout(flags.timeout)),
    names: flags.node ?? [runtime.env['NODE_NAME'] ?? ''].filter(Boolean),
  });
}
