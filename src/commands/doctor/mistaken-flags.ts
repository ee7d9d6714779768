// Beside `--bigip`, etcd's `--user` and `--cacert` are easily mistaken for settings of the BIG-IP.

import { usageError } from '../../core/model/errors.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { StoreError } from '../../providers/etcd/errors.ts';
import { WIZARD_PROVIDERS } from '../init/connect.ts';
import type { InitOptions } from '../init/pure/options.ts';
import { createLeaseStoreReaders } from '../init/wizard/lease-store-readers.ts';

export const BIGIP_CA_ADVICE = "To trust the BIG-IP's CA, pass --bigip URL,ca=FILE.";

type Flags = InitOptions & { readonly passwordFile?: string | undefined };

/** @throws CliError (exit 64) if one of these flags is set, although nothing else points to an etcd */
export async function rejectEtcdFlagsWithoutEtcd(
  flags: Flags,
  runtime: Runtime,
  providers = WIZARD_PROVIDERS,
): Promise<void> {
  const { env } = runtime;
  const hasEtcdPassword =
    flags.passwordFile || env['ETCDCTL_PASSWORD'] || env['FLANNELD_ETCD_PASSWORD'];
  if (flags.user === undefined && flags.cacert === undefined) return;
  if (hasEtcdPassword || (await hasEtcd(flags, runtime, providers))) return;

  if (flags.user !== undefined) {
    throw usageError(
      '--user sets the user for etcd, but no etcd was found.',
      'To select the BIG-IP account, set the environment variable BIGIP_USERNAME and omit --user. To use etcd, pass --endpoints.',
    );
  }
  throw usageError(
    '--cacert sets the CA for etcd, but no etcd was found.',
    `${BIGIP_CA_ADVICE} To use etcd, pass --endpoints.`,
  );
}

/** If no other setting selects an etcd, the default endpoint is tried without a login. */
async function hasEtcd(
  flags: Flags,
  runtime: Runtime,
  providers: typeof WIZARD_PROVIDERS,
): Promise<boolean> {
  const createReaders = (otherFlags: Flags) =>
    createLeaseStoreReaders(otherFlags, runtime.cwd, runtime, providers);
  const flagsWithoutUser = { ...flags, user: undefined };
  const { clusterReader } = createReaders({ ...flagsWithoutUser, cacert: undefined });
  if (clusterReader.etcdSelectedBy !== null) return true;

  const error = await createReaders(flagsWithoutUser).etcd.findConnectionError(new Map());
  const needsLogin =
    error instanceof StoreError &&
    ['auth-needed', 'auth-failed', 'permission-denied'].includes(error.failure);
  return error === null || needsLogin;
}
