import { readdir } from 'node:fs/promises';

/** The default folder, and those of OpenShift, k3s and MicroK8s. */
const CNI_CONFIG_FOLDERS = [
  '/etc/cni/net.d',
  '/etc/kubernetes/cni/net.d',
  '/var/lib/rancher/k3s/agent/etc/cni/net.d',
  '/var/snap/microk8s/current/args/cni-network',
];

const CNI_CONFIG_NAME = /\.(conf|conflist|json)$/;

/** Returns whether this host has a CNI config. Returns undefined if an unreadable folder may hold one. */
export async function detectCniConfig(
  folders: readonly string[] = CNI_CONFIG_FOLDERS,
): Promise<boolean | undefined> {
  const listings = await Promise.all(folders.map(listFileNames));
  if (listings.some((names) => names?.some((name) => CNI_CONFIG_NAME.test(name)))) return true;
  return listings.includes(null) ? undefined : false;
}

/** Returns null if the folder may exist, but cannot be read. */
function listFileNames(folder: string): Promise<string[] | null> {
  return readdir(folder).catch(({ code }: NodeJS.ErrnoException) =>
    code === 'ENOENT' ? [] : null,
  );
}
