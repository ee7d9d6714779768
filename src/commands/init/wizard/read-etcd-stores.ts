import { decodeSnapshot, hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { isPrefixUnused } from '../../../core/leases/etcd/other-prefixes.ts';
import type { NetworkConfigLocation } from '../../../core/model/state.ts';
import {
  type OpenStore,
  openAvailableStores,
  openOtherStore,
} from '../../../providers/etcd/open-store.ts';
import { findNetworkConfigs } from '../../../providers/etcd/store.ts';
import type { ResolvedEtcd } from './context.ts';

export interface EtcdContents {
  /** The etcd stores (v2, v3) that hold flannel's keys, or all available stores if neither does. */
  readonly stores: readonly OpenStore[];
  /** The network configs under any prefix. Filled only if the selected prefix is unused. */
  readonly networks: readonly NetworkConfigLocation[];
}

/**
 * Reads flannel's keys from etcd's stores, and closes the stores again.
 *
 * @throws CliError if etcd cannot be reached or read
 */
export async function readEtcdStores(resolved: ResolvedEtcd): Promise<EtcdContents> {
  const available = await openAvailableStores(resolved.connection, resolved.api);
  try {
    const populated = available.filter(({ snapshot }) => hasFlannelKeys(snapshot));
    const needsSearch = populated.every(({ snapshot }) => isPrefixUnused(decodeSnapshot(snapshot)));
    return {
      stores: populated.length > 0 ? populated : available,
      networks: needsSearch ? await searchBothStores(available, resolved) : [],
    };
  } finally {
    for (const { store } of available) store.close();
  }
}

/** Also searches the store that `--etcd-api` did not select, because a user who lacks the prefix may have guessed the store too. */
async function searchBothStores(
  available: readonly OpenStore[],
  { connection, api }: ResolvedEtcd,
): Promise<NetworkConfigLocation[]> {
  const stores = available.map(({ store }) => store);
  const [selected] = stores;
  const other = api !== 'auto' && selected ? await openOtherStore(connection, selected.api) : null;
  try {
    return await findNetworkConfigs(other ? [...stores, other.store] : stores);
  } finally {
    other?.store.close();
  }
}
