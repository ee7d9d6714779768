import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { CliError } from '../../core/model/errors.ts';
import { extractPinMacSettings, type PinNetwork } from '../../core/plan/host/pin-network.ts';
import { isEtcdSettingOverridden } from '../../engine/connect/etcd-connection.ts';
import { inheritFlanneldEtcdSettings } from '../../engine/connect/local-flanneld.ts';
import { createLeasesNotInEtcdError, resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite, type SiteFlags } from '../../engine/connect/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { readFlanneldUnit } from '../../providers/host/processes.ts';
import { escapeUnprintable } from '../../util/printable.ts';

/** Each reader returns null if its settings are missing, or if etcd is unreachable. */
interface NetworkReaders {
  /** Uses the flags, the environment and the site file. */
  readConfigured(): Promise<PinNetwork | null>;
  /**
   * Uses the settings of this host's flanneld, unless the user has set the endpoints.
   *
   * @param defaultTimeout replaces the default of `--timeout`
   */
  readAsFlanneld(defaultTimeout?: string): Promise<PinNetwork | null>;
}

/**
 * Prepares reading flannel's network config and leases from etcd for `node pin-mac`. An unreadable etcd is not an error, because at boot
 * the command can use the MAC address that it saved earlier.
 */
export async function prepareNetworkReaders(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<NetworkReaders> {
  const warnAndContinue = (error: unknown): undefined => {
    if (!(error instanceof CliError)) throw error;
    runtime.stderr.write(`Continuing without etcd. ${escapeUnprintable(error.message)}\n`);
  };

  const loaded = await loadOptionalSite(flags, runtime).catch(warnAndContinue);
  if (loaded && storesSubnetsInKubernetes(loaded.site))
    throw createLeasesNotInEtcdError(loaded.site);

  const isSiteFileUnusable = loaded === undefined;
  if (isSiteFileUnusable)
    return { readConfigured: async () => null, readAsFlanneld: async () => null };

  const readNetwork = async (etcdRuntime: Runtime, defaultTimeout?: string) => {
    const etcdFlags = { ...flags, timeout: flags.timeout ?? defaultTimeout };
    const etcd = new EtcdProvider(await resolveEtcdAccess(etcdFlags, loaded, etcdRuntime));
    return etcd
      .read()
      .then(({ keys }) => extractPinMacSettings(keys))
      .finally(() => etcd.close());
  };
  const readWithInheritedSettings = async (defaultTimeout?: string) => {
    if (!(await readFlanneldUnit())?.usesEtcd) return null;
    const etcdRuntime = inheritFlanneldEtcdSettings(flags, loaded?.site ?? null, runtime);
    return etcdRuntime && (await readNetwork(etcdRuntime, defaultTimeout));
  };
  return {
    async readConfigured() {
      if (loaded === null && !isEtcdSettingOverridden('endpoints', flags, runtime)) return null;
      return (await readNetwork(runtime).catch(warnAndContinue)) ?? null;
    },
    readAsFlanneld: async (defaultTimeout) =>
      (await readWithInheritedSettings(defaultTimeout).catch(warnAndContinue)) ?? null,
  };
}
