import { existsSync } from 'node:fs';
import path from 'node:path';
import { resolveUserPath } from '../../../io/files/home-folder.ts';

export const HOME_KUBECONFIG = '~/.kube/config';

/**
 * Splits a KUBECONFIG-style list into absolute paths. If the whole string names an existing file, it
 * is not split, because a file name may contain the delimiter.
 */
export function splitKubeconfigPaths(
  list: string,
  baseFolder: string,
  env: NodeJS.ProcessEnv = {},
): string[] {
  const singlePath = resolveUserPath(baseFolder, list, env);
  if (existsSync(singlePath)) return [singlePath];

  const files = list.split(path.delimiter).filter((file) => file !== '');
  return files.map((file) => resolveUserPath(baseFolder, file, env));
}

/** Makes every path in a KUBECONFIG-style list absolute. */
export function resolveKubeconfigList(
  list: string,
  baseFolder: string,
  env: NodeJS.ProcessEnv,
): string {
  return splitKubeconfigPaths(list, baseFolder, env).join(path.delimiter);
}

/** Returns the kubeconfig files that kubectl reads by default, and whether any of them exists. */
export function findDefaultKubeconfig(
  cwd: string,
  env: NodeJS.ProcessEnv,
): { readonly list: string; readonly exists: boolean } {
  const files = splitKubeconfigPaths(env['KUBECONFIG'] || HOME_KUBECONFIG, cwd, env);
  return { list: files.join(path.delimiter), exists: files.some((file) => existsSync(file)) };
}
