import { statSync } from 'node:fs';
import path from 'node:path';
import {
  getKubernetesProvider,
  getRequiredProvider,
  getUnusableKubeconfig,
  type ProviderAccess,
} from '../../engine/providers.ts';
import { readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { splitKubeconfigPaths } from '../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import type { WatchedSite } from './service.ts';

/** Returns a function that checks whether the site file still contains `originalText`. */
export function createSiteFileCheck(
  file: string,
  originalText: string,
  runtime: Runtime,
): WatchedSite['isSiteFileUnchanged'] {
  // A pipe can be read only once, so it always counts as unchanged. A missing file is not a pipe: an editor may be replacing it.
  const stats = statSync(path.resolve(runtime.cwd, file), { throwIfNoEntry: false });
  const isPipe = stats?.isFile() === false;
  return async () =>
    isPipe ||
    readTextInput(file, runtime).then(
      (currentText) => currentText === originalText,
      () => false,
    );
}

/** Returns a function that checks whether a TLS file, password file or kubeconfig has changed since this call. */
export function createCredentialChangeCheck(
  access: ProviderAccess,
  bigipPasswordFile: string | undefined,
): WatchedSite['haveCredentialsChanged'] {
  const { tls, passwordFile } = getRequiredProvider(access.etcd)?.access.connection ?? {};
  const kubeconfigs = splitKubeconfigPaths(
    getKubernetesProvider(access)?.access.kubeconfig ?? getUnusableKubeconfig(access)?.files ?? '',
    '/',
  );
  const files = [tls?.ca, tls?.cert, tls?.key, passwordFile, bigipPasswordFile, ...kubeconfigs];

  // A missing file does not count as a change, because it may be in the middle of being replaced.
  const originalVersions = new Set([null, ...files.map(readFileVersion)]);
  return () => files.some((file) => !originalVersions.has(readFileVersion(file)));
}

/** Identifies a version of a file by its inode and modification time. Returns null if the file is missing. */
function readFileVersion(file = ''): string | null {
  try {
    const { ino, mtimeMs } = statSync(file);
    return `${ino} ${mtimeMs}`;
  } catch {
    return null;
  }
}
