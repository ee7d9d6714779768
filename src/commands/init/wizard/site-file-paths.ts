import path from 'node:path';
import { isHomeRelative, resolveUserPath } from '../../../io/files/home-folder.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import type { LoadedKubeconfig } from '../../../providers/kubernetes/credentials/kubeconfig.ts';
import {
  findDefaultKubeconfig,
  HOME_KUBECONFIG,
} from '../../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import type { KubernetesDocument } from '../pure/site-draft.ts';

/**
 * Returns the form of a path to store in the site file. If the user entered a relative path, the
 * result is relative to the site file's folder. `-` (standard input) and `~/file` stay as entered.
 */
export function toSiteFilePath(
  absolutePath: string,
  enteredPath: string | undefined,
  siteFolder: string,
): string {
  if (enteredPath === undefined || path.isAbsolute(enteredPath)) return absolutePath;
  if (enteredPath === '-' || isHomeRelative(enteredPath)) return enteredPath;
  return path.relative(siteFolder, absolutePath);
}

/**
 * Returns the keys with which the site file selects a cluster. The context is always stored, so that
 * `kubectl config use-context` cannot redirect `apply` to another cluster. The path of kubectl's
 * default kubeconfig is omitted, because it differs for each user.
 */
export function buildClusterSelection(
  { file, context }: Pick<LoadedKubeconfig, 'file' | 'context'>,
  enteredPath: string | undefined,
  siteFolder: string,
  { cwd, env }: Runtime,
): KubernetesDocument {
  if (enteredPath === undefined) return { context };

  // The site file omits the path only if it is `~/.kube/config`. A path from KUBECONFIG is stored, because that
  // variable may differ in the next shell.
  const homeKubeconfig = resolveUserPath(cwd, HOME_KUBECONFIG, env);
  const isDefault = file === homeKubeconfig && findDefaultKubeconfig(cwd, env).list === file;
  if (isDefault) return { context };
  return { kubeconfig: toSiteFilePath(file, enteredPath, siteFolder), context };
}
