import type { ObservedState } from '../../core/model/state.ts';
import {
  type BigipFlags,
  canGetBigipCredentials,
  createBigipProviderFactory,
  createNoManagementUrlError,
  rememberBigipCredentials,
  requireBigipCredentials,
  requireValidBigipNames,
  warnAboutInsecureTls,
} from '../../engine/connect/bigips.ts';
import {
  DEFAULT_ETCD_ENDPOINT,
  isEtcdSettingOverridden,
  resolveEtcdConnection,
} from '../../engine/connect/etcd-connection.ts';
import { createCredentialPluginContext } from '../../engine/connect/nodes.ts';
import { openSiteProviders } from '../../engine/connect/providers.ts';
import { loadSite } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import { parseTimeout } from '../../io/command-line/duration.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import {
  findDefaultKubeconfig,
  resolveKubeconfigList,
} from '../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import { KubernetesProvider } from '../../providers/kubernetes/provider.ts';
import { hasClusterFlag, type InitOptions } from './pure/options.ts';
import { confirmCertificate } from './wizard/confirm-certificate.ts';
import type { WizardProviders } from './wizard/context.ts';
import type { FillProviders } from './wizard/read-field-updates.ts';

export const WIZARD_PROVIDERS: WizardProviders = {
  defaultEtcdEndpoint: DEFAULT_ETCD_ENDPOINT,
  hasEtcdSetting: isEtcdSettingOverridden,
  resolveEtcd: resolveEtcdConnection,
  openCluster,
  readPodSubnets,
  bigipTimeout: ({ timeout }) => parseTimeout(timeout),
  canGetBigipCredentials,
  rememberBigipCredentials,
  warnInsecure: warnAboutInsecureTls,
};

/** Creates the functions through which `init fill` reads BIG-IPs. */
export function createFillProviders(
  flags: BigipFlags & Pick<InitOptions, 'yes'>,
  runtime: Runtime,
): FillProviders {
  return {
    requireValidBigipNames,
    createNoManagementUrlError,
    async askAboutCertificate({ url, ca, fingerprint }) {
      if (flags.insecure || ca !== null || fingerprint !== null) return null;
      requireBigipCredentials(flags, runtime);

      const { fetchServerCertificate } = await import('../../providers/bigip/connection.ts');
      const certificate = await fetchServerCertificate(url, parseTimeout(flags.timeout));
      if (certificate === null || certificate.isTrusted) return null;
      const options = { yes: flags.yes, scope: 'site-file' } as const;
      const isAccepted = await confirmCertificate(url, certificate.fingerprint, options, runtime);
      return isAccepted ? certificate.fingerprint : null;
    },
    readBigips(managedBigips, folder) {
      const createProvider = createBigipProviderFactory(flags, folder, runtime);
      const bigips = new Map(
        managedBigips.map((bigip) => [
          bigip.name,
          openForReading(createProvider({ ...bigip, needsMac: true })),
        ]),
      );
      if (bigips.size > 0) requireBigipCredentials(flags, runtime);
      return withProviders({ ...NO_PROVIDERS, bigips }, runtime, (providers) => providers.read());
    },
  };
}

async function readPodSubnets(flags: InitOptions, runtime: Runtime): Promise<ObservedState> {
  const loaded = await loadSite(flags, runtime);
  const access = await openSiteProviders(flags, loaded, (provider) => provider === 'etcd', runtime);
  return withProviders(access, runtime, (providers) => providers.read());
}

/** Opens the cluster that kubectl would use. Returns null if there is no kubeconfig. */
function openCluster(
  flags: InitOptions,
  runtime: Runtime,
  server?: string,
): KubernetesProvider | null {
  const { env, cwd } = runtime;
  const { kubeconfig: kubeconfigFlag, context, timeout = '3s' } = flags;
  const { list, exists } = findDefaultKubeconfig(cwd, env);
  if (!kubeconfigFlag && !exists) return null;

  const kubeconfig = kubeconfigFlag ? resolveKubeconfigList(kubeconfigFlag, cwd, env) : list;
  const requestedTimeout = parseTimeout(timeout);
  // If no flag selects a cluster, kubectl's current cluster may be unrelated or unreachable, so `init` waits at most 3s for it.
  const effectiveTimeout = hasClusterFlag(flags)
    ? requestedTimeout
    : Math.min(requestedTimeout, 3_000);
  return new KubernetesProvider({
    kubeconfig,
    context,
    server,
    transport: runtime.transport,
    ...createCredentialPluginContext(runtime, effectiveTimeout),
  });
}
