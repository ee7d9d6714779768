import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { CliError } from '../../core/model/errors.ts';
import { extractPinMacSettings, type PinNetwork } from '../../core/plan/host/pin-network.ts';
import { isEtcdSettingOverridden } from '../../engine/connect/etcd-connection.ts';
import { inheritFlanneldEtcdSettings } from '../../engine/connect/local-flanneld.ts';
import { createLeasesNotInEtcdError, resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite, type SiteFlags } from '../../engine/connect/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { escapeUnprintable } from '../../util/printable.ts';

/**
 * Reads flannel's network config and leases from etcd for `node pin-mac`. Returns null if etcd is
 * not configured or unreachable. That is not an error, because at boot the command can use the MAC
 * address that it saved earlier.
 */
export async function tryReadNetworkForMacPinning(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<PinNetwork | null> {
  const warnAndContinue = (error: unknown): undefined => {
    if (!(error instanceof CliError)) throw error;
    runtime.stderr.write(`Continuing without etcd. ${escapeUnprintable(error.message)}\n`);
  };

  const loaded = await loadOptionalSite(flags, runtime).catch(warnAndContinue);
  if (loaded && storesSubnetsInKubernetes(loaded.site))
    throw createLeasesNotInEtcdError(loaded.site);

  const isSiteFileUnusable = loaded === undefined;
  if (isSiteFileUnusable) return null;
  if (loaded === null && !isEtcdSettingOverridden('endpoints', flags, runtime)) return null;

  const readNetwork = async () => {
    const etcd = new EtcdProvider(await resolveEtcdAccess(flags, loaded, runtime));
    return etcd
      .read()
      .then(({ keys }) => extractPinMacSettings(keys))
      .finally(() => etcd.close());
  };
  return (await readNetwork().catch(warnAndContinue)) ?? null;
}

/** Reads the network with the etcd settings of this host's flanneld. Returns null if other settings apply, or etcd is unreachable. */
export async function tryReadNetworkOfFlanneld(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<PinNetwork | null> {
  const flanneldRuntime = inheritFlanneldEtcdSettings(flags, null, runtime);
  return flanneldRuntime && (await tryReadNetworkForMacPinning(flags, flanneldRuntime));
}
