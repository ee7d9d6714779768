import { CliError, EXIT } from '../../../core/model/errors.ts';
import { type FlanneldFile, findFlanneldFile } from '../../../io/files/flanneld-environment.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import type { InitOptions } from '../pure/options.ts';
import type { WizardProviders } from './context.ts';
import { EtcdQuestions } from './etcd-questions.ts';
import { ClusterReader } from './read-cluster.ts';

/** Creates the readers for the two systems that can store the pod subnets: etcd and Kubernetes. */
export function createLeaseStoreReaders(
  flags: InitOptions,
  siteFolder: string,
  runtime: Runtime,
  providers: WizardProviders,
  { isQuiet = false } = {},
) {
  const flanneld = loadFlanneldFile(flags, runtime, providers);
  const etcd = new EtcdQuestions(flags, flanneld, siteFolder, runtime, providers);
  const clusterReader = new ClusterReader(
    flags,
    siteFolder,
    detectEtcdSelection(flags, flanneld, runtime, providers),
    async () => (await etcd.discover(new Map())).etcdState,
    runtime,
    providers,
    isQuiet,
  );
  return { etcd, clusterReader };
}

/** Determines whether a flag or this host's environment points to an etcd. Returns null if neither does. */
function detectEtcdSelection(
  flags: InitOptions,
  flanneld: FlanneldFile | null,
  runtime: Runtime,
  providers: WizardProviders,
): ClusterReader['etcdSelectedBy'] {
  const { endpoints, cacert, cert, key, user, prefix, etcdApi, flanneldEnv } = flags;
  const etcdFlags = [endpoints, cacert, cert, key, user, prefix, etcdApi, flanneldEnv];
  if (etcdFlags.some((value) => value !== undefined)) return 'option';

  const isHostConfigured =
    flanneld !== null || providers.hasEtcdSetting('endpoints', flags, runtime);
  return isHostConfigured ? 'host' : null;
}

/** Loads flanneld's environment file if `--flanneld-env` names it, or if no etcd endpoints are set. */
function loadFlanneldFile(flags: InitOptions, runtime: Runtime, providers: WizardProviders) {
  const { flanneldEnv } = flags;
  const hasEndpoints = providers.hasEtcdSetting('endpoints', flags, runtime);
  if (flanneldEnv === undefined)
    return hasEndpoints ? null : findFlanneldFile(undefined, runtime.cwd);

  const flanneld = findFlanneldFile(flanneldEnv, runtime.cwd);
  if (hasEndpoints || flanneld?.settings.endpoints !== undefined) return flanneld;

  const hasPrefix =
    flanneld?.settings.prefix !== undefined || providers.hasEtcdSetting('prefix', flags, runtime);
  const message = `${flanneldEnv} does not set the etcd endpoints${hasPrefix ? '' : ', and names no key prefix either'}.`;
  const flagsToPass = hasPrefix
    ? '--endpoints'
    : "--endpoints, and --prefix unless flanneld uses flannel's default";
  throw new CliError(message, {
    exit: EXIT.invalid,
    fix: `Pass ${flagsToPass}. If flanneld's systemd unit turns the file's variables into flags, you can pass that unit with --flanneld-env instead.`,
  });
}
