import type { Runtime } from '../io/output/runtime.ts';
import { EtcdProvider, type EtcdProviderOptions } from '../providers/etcd/provider.ts';
import { NO_PROVIDERS, openForWriting, type ProviderSet, withProviders } from './providers.ts';

/** Runs `work` with etcd as the only provider, and closes the connection afterwards. */
export function withEtcd<T>(
  access: EtcdProviderOptions,
  runtime: Runtime,
  work: (providers: ProviderSet, etcd: EtcdProvider) => Promise<T>,
): Promise<T> {
  const etcd = new EtcdProvider(access);
  return withProviders({ ...NO_PROVIDERS, etcd: openForWriting(etcd) }, runtime, (providers) =>
    work(providers, etcd),
  );
}
