import { decodeSnapshot, type StoreApi, type StoredKey } from '../../core/flannel/snapshot.ts';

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

/** The folder in which Kubernetes stores its objects. Searches skip it because it can be very large. */
export const KUBERNETES_KEY_FOLDER = '/registry';
