// A rollback command repeats the connection flags of its run. This file shortens that list to the flags that the site file does not
// supply, and extends it if the site file came from a pipe and so cannot be read again.

import { statSync } from 'node:fs';
import path from 'node:path';
import { DEFAULT_ETCD_PREFIX } from '../../core/flannel/lease-key.ts';
import { advise, citeCommand, type FlagOverrides, onOwnLine } from '../../core/model/advice.ts';
import { ignoreCliError } from '../../core/model/errors.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { formatShellOption } from '../../util/shell-quote.ts';
import type { Rollback } from '../job.ts';
import { getKubernetesProvider, type ProviderAccess } from '../providers.ts';
import { resolveEtcdConnection } from './etcd-connection.ts';
import { type KubernetesFlags, openNodesForAnnotations } from './nodes.ts';
import { type LoadedSite, loadOptionalSiteWithFindings, type SiteFlags } from './site-file.ts';

export type RollbackFlags = SiteFlags &
  KubernetesFlags & { readonly backupDir?: string | undefined };

const SITE_FILE_PLACEHOLDER = 'SITE_FILE';

/** The flags that have a counterpart in the site file. */
const DECLARABLE_FLAGS = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'passwordFile',
  'user',
  'prefix',
  'etcdApi',
  'kubeconfig',
  'context',
] as const;

/** Formats the instruction with the `restore` command that rolls back runs. */
export async function formatRollbackWithFlags(
  rollback: Rollback,
  flags: RollbackFlags,
  runtime: Runtime,
): Promise<string> {
  const args = [...rollback.runIds];
  if (flags.backupDir !== undefined)
    args.push(formatShellOption('backup-dir', path.resolve(runtime.cwd, flags.backupDir)));
  const overrides = await chooseRepeatedFlags(rollback, flags, runtime);

  const command = { ...citeCommand('restore', ...args), overrides };
  const instruction = runtime.formatAdvice(advise`To roll back, run:${onOwnLine(command)}`);
  if (overrides['file'] !== SITE_FILE_PLACEHOLDER) return instruction;
  return `${instruction}\nReplace ${SITE_FILE_PLACEHOLDER} with the path of the site file, which this run read from a pipe.`;
}

/** Chooses the flags with which the rollback reaches the same systems as this run. */
async function chooseRepeatedFlags(
  { access, needsSiteFile }: Rollback,
  flags: RollbackFlags,
  runtime: Runtime,
): Promise<FlagOverrides> {
  const { file } = flags;
  if (file !== undefined && !isRegularFile(file, runtime))
    return needsSiteFile
      ? { file: SITE_FILE_PLACEHOLDER }
      : { file: undefined, ...toFlags(access) };

  const isDefaultFile =
    file !== undefined && path.normalize(file) === findDefaultSiteFile(runtime.cwd);
  const overrides: Record<string, undefined> = isDefaultFile ? { file: undefined } : {};
  const passedFlags = DECLARABLE_FLAGS.filter((name) => flags[name]);
  try {
    const loaded =
      passedFlags.length > 0 ? await loadOptionalSiteWithFindings(flags, runtime) : null;
    if (loaded === null) return overrides;

    const connections = await describeConnections(flags, loaded, runtime);
    for (const name of passedFlags) {
      const withoutFlag = { ...flags, ...overrides, [name]: undefined };
      const others = await describeConnections(withoutFlag, loaded, runtime).catch(ignoreCliError);
      if (others === connections) overrides[name] = undefined;
    }
  } catch (error) {
    // Repeating a flag is always correct, for example if the site file has become invalid.
    ignoreCliError(error);
  }
  return overrides;
}

function isRegularFile(file: string, { cwd }: Runtime): boolean {
  // /dev/stdin looks like a regular file if the shell has redirected one to it.
  if (file === '-' || /^\/dev\/(stdin$|fd\/)/.test(file)) return false;
  return statSync(path.resolve(cwd, file), { throwIfNoEntry: false })?.isFile() ?? false;
}

/** Returns a text that is the same for two sets of flags if they result in the same connections to etcd and Kubernetes. */
async function describeConnections(
  flags: SiteFlags,
  loaded: LoadedSite,
  runtime: Runtime,
): Promise<string> {
  const declared = { etcd: loaded.site.etcd, folder: loaded.folder };
  const { connection, api, origins } = await resolveEtcdConnection(flags, runtime, declared, {
    offline: true,
  });
  const { endpoints, prefix, tls, passwordFile } = connection;
  const user = origins.find(({ option }) => option === 'user')?.value;
  const cluster = openNodesForAnnotations(flags, loaded, 'write', runtime).provider?.access;
  const context = cluster?.context ?? cluster?.recordedContext?.name;
  return JSON.stringify([
    endpoints,
    prefix,
    tls,
    user,
    passwordFile,
    api,
    cluster?.kubeconfig,
    context,
  ]);
}

/** Expresses the connections to etcd and Kubernetes as flags. */
function toFlags(access: ProviderAccess): FlagOverrides {
  const { connection, api } = access.etcd.provider?.access ?? {};
  const cluster = getKubernetesProvider(access)?.access;
  return {
    endpoints: connection?.endpoints.join(','),
    cacert: connection?.tls.ca,
    cert: connection?.tls.cert,
    key: connection?.tls.key,
    user: connection?.credentials?.user,
    passwordFile: connection?.passwordFile,
    prefix: connection?.prefix === DEFAULT_ETCD_PREFIX ? undefined : connection?.prefix,
    etcdApi: api === 'auto' ? undefined : api,
    kubeconfig: cluster?.kubeconfig ?? undefined,
    context: cluster?.context ?? cluster?.recordedContext?.name,
  };
}
