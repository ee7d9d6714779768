import { openNodesForAnnotations } from '../../engine/connect/nodes.ts';
import { type ConnectionFlags, resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { NO_PROVIDERS, openForWriting, type ProviderAccess } from '../../engine/providers.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { isEtcdUsedByNodes } from './pure/lease-store.ts';
import type { PartialAddRequest } from './pure/request.ts';

const NETWORK_AND_STORE_FIX = [
  'To start a new network, pass its CIDR and the store, as in:',
  '  --network 10.244.0.0/16 --etcd-api v3',
  'For flannel up to v0.17, use --etcd-api v2 instead.',
].join('\n');

/** Returns a function that opens etcd and the Nodes. Its argument selects a store if both of etcd's stores are empty. */
export async function prepareAddProviders(
  given: PartialAddRequest,
  flags: ConnectionFlags,
  runtime: Runtime,
): Promise<(apiIfEmpty?: 'v2' | 'v3') => ProviderAccess> {
  const etcdAccess = await resolveEtcdAccess(flags, null, runtime, {
    newNetworkFix: given.network === undefined ? NETWORK_AND_STORE_FIX : undefined,
    readOtherStore: () => true,
    searchNetworks: ({ snapshot, leases }) =>
      snapshot.config === null || !isEtcdUsedByNodes(leases, [], given),
    searchDaemonSets: ({ leases }) => !isEtcdUsedByNodes(leases, [], given),
  });
  return (apiIfEmpty) => ({
    ...NO_PROVIDERS,
    etcd: openForWriting(new EtcdProvider({ ...etcdAccess, apiIfEmpty })),
    nodes: openNodesForAnnotations(flags, null, 'write', runtime),
    leftoverLeaseCheck: { site: null },
  });
}
