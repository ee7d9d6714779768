import path from 'node:path';
import type { KubectlTarget } from '../core/model/kubectl-target.ts';
import type { Command } from '../io/command-line/define-command.ts';
import type { KubectlSelection, Runtime } from '../io/output/runtime.ts';
import { splitKubeconfigPaths } from '../providers/kubernetes/credentials/kubeconfig-paths.ts';

/** Creates the `Runtime.kubectl` of a run. Flags override the site file, as they do when the run connects to the cluster. */
export function createKubectlSelection(
  { usage }: Command,
  flags: { readonly kubeconfig?: string; readonly context?: string; readonly node?: unknown },
  { cwd, env }: Runtime,
): KubectlSelection {
  // A support bundle is read on other machines, where the path means nothing.
  const writesBundle = usage.startsWith('bundle ');
  const resolveKubeconfig = (list: string | undefined, folder: string): KubectlTarget => {
    if (!list || writesBundle) return {};
    const files = splitKubeconfigPaths(list, folder, env);
    return { kubeconfig: files.join(path.delimiter), isKubeconfigList: files.length > 1 };
  };

  // A single path is repeated as it was typed, as in the flannel-bigip commands beside it.
  const resolvedFlag = resolveKubeconfig(flags.kubeconfig, cwd);
  const isSinglePath = resolvedFlag.kubeconfig === path.resolve(cwd, flags.kubeconfig ?? '');
  const fromFlag = isSinglePath ? { kubeconfig: flags.kubeconfig } : resolvedFlag;

  // The unit that runs `node annotate` passes neither flag, and its kubeconfig may have a token, which does not show whose it is.
  let hasNodeCredentials =
    usage === 'annotate' && flags.node === undefined && flags.context === undefined;
  let fromSite: KubectlTarget = {};
  let loadedContext: string | undefined;
  return {
    getTarget: () => ({
      ...fromSite,
      ...fromFlag,
      hasNodeCredentials,
      context: flags.context ?? loadedContext ?? fromSite.context,
    }),
    useSite({ kubeconfig, context }, folder) {
      // The site file's context belongs to the site file's kubeconfig, so --kubeconfig replaces both.
      const isReplaced = flags.kubeconfig && kubeconfig;
      fromSite = isReplaced ? {} : { context, ...resolveKubeconfig(kubeconfig, folder) };
    },
    useContext(context) {
      // Without its kubeconfig, a name such as `default` could select another cluster.
      if (fromFlag.kubeconfig !== undefined) loadedContext = context;
    },
    useNodeCredentials() {
      hasNodeCredentials = true;
    },
  };
}
