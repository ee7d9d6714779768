import { decodeSnapshot, type StoreApi, type StoredKey } from '../../core/flannel/snapshot.ts';
import { ignoreCliError } from '../../core/model/errors.ts';
import type { KeyStore } from '../../core/model/key-store.ts';
import type { NetworkConfigLocation } from '../../core/model/state.ts';

/**
 * Returns whether an etcd key may hold a flannel network config, based on its name. The pattern is broad, so that a config under
 * a mistyped key is found too.
 */
export function mayBeConfigKey(key: string): boolean {
  return /(config|network|flannel)[^/]*\/?$/i.test(key);
}

/** Returns the names of the keys that hold a network config that flannel accepts. */
export function findNetworkConfigKeys(keys: readonly StoredKey[], api: StoreApi): string[] {
  const isValidConfig = (config: StoredKey) => {
    const snapshot = { api, prefix: '', revision: '', clusterId: null, config, leases: [] };
    return decodeSnapshot(snapshot).config !== null;
  };
  return keys
    .filter((stored) => mayBeConfigKey(stored.key) && isValidConfig(stored))
    .map(({ key }) => key);
}

/** Finds the network configs under any prefix. A store that the user has no permission to list is skipped. */
export async function findNetworkConfigs(
  stores: readonly KeyStore[],
): Promise<NetworkConfigLocation[]> {
  const locationsByStore = stores.map(async (store) => {
    const keys = (await store.listNetworkConfigKeys().catch(ignoreCliError)) ?? [];
    return keys.map((key) => ({ api: store.api, key }));
  });
  return (await Promise.all(locationsByStore)).flat();
}

/** The folders in which OpenShift and Kubernetes store their objects, in etcd's order. Searches skip them because they can be very large. */
export const KUBERNETES_KEY_FOLDERS = ['/kubernetes.io', '/openshift.io', '/registry'];
