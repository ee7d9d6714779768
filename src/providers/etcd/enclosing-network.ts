import {
  configKey,
  type DecodedSnapshot,
  type StoredKey,
  subnetsFolder,
} from '../../core/flannel/snapshot.ts';
import {
  isEnclosingNetwork,
  listEnclosingPrefixes,
} from '../../core/leases/etcd/enclosing-network.ts';
import type { KeyStore } from '../../core/model/key-store.ts';
import { StoreError } from './errors.ts';

/**
 * Finds the prefix of a flannel network among whose leases the store's prefix lies. It sends no request for an ordinary prefix.
 *
 * @throws StoreError if etcd is temporarily unavailable
 */
export function findEnclosingPrefix(
  store: KeyStore,
  keys: DecodedSnapshot,
): Promise<string | undefined> {
  return findPrefixWithNetwork(listEnclosingPrefixes(keys.snapshot.prefix), store, keys);
}

/** Finds the first of the prefixes that has a flannel network. `keys` are those under the selected prefix. */
export async function findPrefixWithNetwork(
  prefixes: readonly string[],
  store: KeyStore,
  keys: DecodedSnapshot,
): Promise<string | undefined> {
  for (const prefix of prefixes) {
    // These are two requests, because an account may be allowed only one of them.
    const [config = null] = await readKeysIfAllowed(store, configKey(prefix));
    const leases = await readKeysIfAllowed(store, subnetsFolder(prefix));
    if (isEnclosingNetwork({ ...keys.snapshot, prefix, config, leases }, keys)) return prefix;
  }
  return undefined;
}

async function readKeysIfAllowed(store: KeyStore, path: string): Promise<readonly StoredKey[]> {
  try {
    return await store.readKeys(path);
  } catch (error) {
    if (error instanceof StoreError && !error.transient) return [];
    throw error;
  }
}
