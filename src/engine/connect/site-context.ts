// A site file may set `kubernetes.context` without `kubernetes.kubeconfig`. The same file is used on workstations, in CI and by services,
// and not each of them has a kubeconfig with that name. The functions here let such a host do the work that it can.

import { CliError, ignoreCliError } from '../../core/model/errors.ts';
import { type Site, usesDefaultKubeconfig } from '../../core/site/site.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { MissingSiteContextError } from '../../providers/kubernetes/credentials/kubeconfig-context.ts';
import { resolveKubeconfigList } from '../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import type { KubernetesProvider } from '../../providers/kubernetes/provider.ts';
import type { ProviderSlot } from '../providers.ts';
import {
  getKubeconfigFromEnvironment,
  type KubernetesFlags,
  namesNodesInOnlyFlag,
} from './nodes.ts';

interface SkipOptions {
  /** True for `watch`, which also continues if the file in `--kubeconfig` does not have the context. */
  readonly isService: boolean;
  /** True if the run cannot succeed without the Nodes. */
  readonly areNodesNeeded: boolean;
}

/**
 * Skips the Nodes of a site with leases in etcd if no usable kubeconfig has the site file's context. If the user has asked for the
 * Nodes with a flag, the slot is returned unchanged, so that reading it fails.
 */
export async function skipNodesWithoutUsableKubeconfig(
  slot: ProviderSlot<KubernetesProvider>,
  flags: KubernetesFlags,
  { isService, areNodesNeeded }: SkipOptions,
): Promise<ProviderSlot<KubernetesProvider>> {
  if (slot.role !== 'write' || namesNodesInOnlyFlag(flags) || flags.context !== undefined)
    return slot;
  const { kubeconfig, recordedContext } = slot.provider.access;
  if (kubeconfig === null || recordedContext === undefined) return slot;

  try {
    await slot.provider.client();
    return slot;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const isTolerated =
      !flags.kubeconfig || (isService && error instanceof MissingSiteContextError);
    if (!isTolerated) return slot;
    const skipped = `No usable kubeconfig has the context ${JSON.stringify(recordedContext.name)} (kubernetes.context)`;
    const skippedSlot = { skipped, unusableKubeconfig: { files: kubeconfig, error } };
    if (!areNodesNeeded) return skippedSlot;

    // The run has done work, so it ends with status 1 even if the kubeconfig's error is one of usage or input.
    const failure = new CliError(error.message, { fix: error.fix, cause: error });
    return { ...skippedSlot, missingAccess: { at: kubeconfig, error: failure } };
  }
}

/**
 * Returns the name of the only context in the files of `KUBECONFIG`, if the site file asks for another one. Otherwise returns null.
 * A service often has a kubeconfig of its own, whose one context is not named like that of the workstation that wrote the site file.
 */
export async function findSubstituteContext(
  flags: KubernetesFlags,
  { kubernetes }: Site,
  runtime: Runtime,
): Promise<string | null> {
  const list = getKubeconfigFromEnvironment(runtime);
  if (!list || flags.kubeconfig || flags.context || !usesDefaultKubeconfig(kubernetes)) return null;

  const { listContextNames, loadKubeconfigFiles } = await import(
    '../../providers/kubernetes/credentials/kubeconfig-files.ts'
  );
  try {
    const files = loadKubeconfigFiles(resolveKubeconfigList(list, runtime.cwd, runtime.env));
    const [name, ...otherNames] = listContextNames(files);
    return name !== undefined && name !== kubernetes.context && otherNames.length === 0
      ? name
      : null;
  } catch (error) {
    // Opening the Nodes reports a missing or invalid kubeconfig.
    return ignoreCliError(error);
  }
}
