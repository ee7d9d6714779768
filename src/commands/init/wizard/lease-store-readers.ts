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
  if (flanneldEnv === undefined && providers.hasEtcdSetting('endpoints', flags, runtime)) {
    return null;
  }

  const flanneld = findFlanneldFile(flanneldEnv, runtime.cwd);
  if (flanneldEnv === undefined || flanneld?.settings.endpoints !== undefined) return flanneld;
  throw new CliError(`${flanneldEnv} does not set the etcd endpoints.`, {
    exit: EXIT.invalid,
    fix: 'Pass --endpoints.',
  });
}
