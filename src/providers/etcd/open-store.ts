/**
 * etcd has two independent key spaces, the v2 store and the v3 store. flannel up to v0.17 uses v2, and later
 * releases use v3. This file finds and opens the store that a cluster uses.
 */

import {
  type EtcdApi,
  formatEtcdPrefix,
  hasFlannelKeys,
  type Snapshot,
  type StoreApi,
} from '../../core/flannel/snapshot.ts';
import { RESTORE_EMPTY_ETCD } from '../../core/leases/etcd/lost-keys.ts';
import { suggestParentPrefix, suggestPrefixes } from '../../core/leases/etcd/other-prefixes.ts';
import { advise, ifAvailable } from '../../core/model/advice.ts';
import { CliError, EmptyEtcdError } from '../../core/model/errors.ts';
import type { KeyStore } from '../../core/model/key-store.ts';
import { isNetworkFailure } from '../../util/net/errors.ts';
import type { EtcdConnection } from './connection.ts';
import { isCausedByProxy, StoreError, V2UnavailableError } from './errors.ts';
import { findNetworkConfigs } from './store.ts';
import type { V2Store } from './v2/store.ts';

/** An open store, with the snapshot that was read when it was opened. */
export interface OpenStore<Store extends KeyStore = KeyStore> {
  readonly store: Store;
  readonly snapshot: Snapshot;
}

/** Lets `auto` choose a store although flannel's keys do not show which one is in use. */
export interface StoreChoiceOptions {
  /** True if nothing will be written. If both stores have flannel's keys, `auto` then takes the only one with a network config. */
  readonly isInspectOnly?: boolean | undefined;
  /** The store that `auto` takes if neither has flannel's keys. */
  readonly apiIfEmpty?: StoreApi | undefined;
  /** Says how to start a new network if `auto` finds both stores empty. The default names only `--etcd-api` and `etcd.api`. */
  readonly newNetworkFix?: string | undefined;
}

/**
 * Opens and reads the store that holds flannel's keys. With `auto`, it reads both of etcd's stores to decide.
 *
 * @param apiSource the flag or setting that selected `api`, for error messages
 * @throws StoreError if etcd cannot be reached or read
 * @throws CliError if `auto` cannot decide between the stores
 */
export async function openStore(
  connection: EtcdConnection,
  api: EtcdApi,
  apiSource?: string,
  options: StoreChoiceOptions = {},
): Promise<OpenStore> {
  const [first, second] = await openAvailableStores(connection, api, apiSource);
  if (first === undefined) throw new Error("Neither etcd's v2 store nor its v3 store was opened.");
  if (second === undefined) return first;

  const choice =
    guessStore([first, second], options) ??
    (await selectStoreWithKeys(first, second, connection, options));
  for (const opened of [first, second]) {
    if (opened !== choice) opened.store.close();
  }
  if (choice instanceof Error) throw choice;
  return choice;
}

/** Returns the store that the options select. Returns undefined if they do not apply. */
function guessStore(
  stores: readonly OpenStore[],
  { isInspectOnly, apiIfEmpty }: StoreChoiceOptions,
): OpenStore | undefined {
  const areAllEmpty = stores.every(({ snapshot }) => !hasFlannelKeys(snapshot));
  if (areAllEmpty) return stores.find(({ store }) => store.api === apiIfEmpty);
  if (!isInspectOnly) return undefined;

  const storesWithConfig = stores.filter(({ snapshot }) => snapshot.config !== null);
  return storesWithConfig.length === 1 ? storesWithConfig[0] : undefined;
}

/**
 * Opens and reads the requested etcd store. With `auto`, it opens every store that etcd offers, and lists v2 before
 * v3.
 *
 * @param apiSource the flag or setting that selected `api`, for error messages
 * @throws StoreError if etcd cannot be reached, or one of its stores cannot be read
 */
export async function openAvailableStores(
  connection: EtcdConnection,
  api: EtcdApi,
  apiSource = '--etcd-api',
): Promise<readonly OpenStore[]> {
  const { transport, endpoints, prefix, timeout, clock } = connection;
  if (transport) return [await readStore(transport.openKeyStore(endpoints, prefix))];

  const file = endpoints.find((endpoint) => endpoint.startsWith('file:'));
  if (file !== undefined) {
    const path = file.slice('file:'.length);
    const { FileStore } = await import('./file-store.ts');
    const opened = await readStore(new FileStore(path, prefix, timeout, clock));
    return [rejectDumpOfOtherApi(opened, api, apiSource)];
  }
  if (api === 'v2') return [await openV2Store(connection)];
  if (api === 'v3') return [await readStore(await createV3Store(connection))];
  return openBothStores(connection);
}

interface OtherStoreOptions {
  /** Throw a StoreError if the store cannot be read. */
  readonly isRequired?: boolean;
  /** Ask the other endpoints if one lacks the v2 API, although a silent endpoint then delays the result. */
  readonly searchesForV2?: boolean;
}

/**
 * Opens and reads etcd's v3 store if `api` is v2, and its v2 store if `api` is v3.
 *
 * @returns null for a file store, or if the other store is disabled or inaccessible
 */
export async function openOtherStore(
  connection: EtcdConnection,
  api: StoreApi,
  { isRequired = false, searchesForV2 = isRequired }: OtherStoreOptions = {},
): Promise<OpenStore | null> {
  if (api === 'file' || connection.transport) return null;
  try {
    const pendingStore =
      api === 'v2'
        ? createV3Store({ ...connection, isV3Optional: !isRequired })
        : createV2Store({ ...connection, shouldSearchForV2: async () => searchesForV2 });
    return await readStore(await pendingStore);
  } catch (error) {
    if (error instanceof CliError && !isRequired) return null;
    throw error;
  }
}

/**
 * Rejects a dump of etcd's v2 store if the user selected v3, and vice versa. This is a common
 * mistake.
 */
function rejectDumpOfOtherApi(opened: OpenStore, api: EtcdApi, apiSource: string): OpenStore {
  const dumpApi = opened.snapshot.api;
  if (api === 'auto' || dumpApi === 'file' || dumpApi === api) return opened;
  throw new StoreError(
    'bad-store',
    `The ${opened.store.description} is an etcd ${dumpApi} dump, but ${apiSource} selects ${api}.`,
    { fix: `Use a dump of etcd's ${api} store, or pass --etcd-api auto.` },
  );
}

async function createV2Store(connection: EtcdConnection): Promise<V2Store> {
  return new (await import('./v2/store.ts')).V2Store(connection);
}

async function createV3Store(connection: EtcdConnection): Promise<KeyStore> {
  return new (await import('./v3/store.ts')).V3Store(connection);
}

async function readStore<Store extends KeyStore>(store: Store): Promise<OpenStore<Store>> {
  try {
    return { store, snapshot: await store.read() };
  } catch (error) {
    store.close();
    throw error;
  }
}

/** Opens only the v2 store. If the server does not seem to speak HTTP/1.1, the v3 API shows whether it serves only gRPC. */
async function openV2Store(connection: EtcdConnection): Promise<OpenStore> {
  try {
    return await readStore(await createV2Store(connection));
  } catch (error) {
    const mayBeGrpcPort =
      error instanceof StoreError && ['tls-mismatch', 'closed'].includes(error.failure);
    const v3Store = mayBeGrpcPort ? await openOtherStore(connection, 'v2') : null;
    v3Store?.store.close();
    throw mayBeGrpcPort && v3Store ? explainOnlyV3Responded(error, connection) : error;
  }
}

/** Explains a failure of the v2 API at endpoints whose v3 API has responded, which rules out TLS and firewalls as the cause. */
function explainOnlyV3Responded(v2Error: StoreError, { endpoints }: EtcdConnection): StoreError {
  const useV3Fix =
    'If flannel uses the v3 store (v0.18 or later), pass --etcd-api v3, or set etcd.api to v3 in the site file.';
  const [message, fix] = isNetworkFailure(v2Error.failure)
    ? [
        `etcd at ${endpoints.join(', ')} responded to the v3 API, but not to the v2 API. Its client port serves only gRPC if etcd runs with --listen-client-http-urls.`,
        `${useV3Fix} For the v2 store, pass --etcd-api v2, and the URLs of --listen-client-http-urls as --endpoints.`,
      ]
    : [
        `etcd responded to the v3 API, but its v2 store cannot be read. ${v2Error.message}`,
        v2Error.fix ? advise`${v2Error.fix} ${useV3Fix}` : useV3Fix,
      ];
  return new StoreError(v2Error.failure, message, { cause: v2Error, fix });
}

async function openBothStores(connection: EtcdConnection): Promise<readonly OpenStore[]> {
  const pendingV3Store = createV3Store({ ...connection, isV3Optional: true }).then(readStore);
  const attempts = await Promise.allSettled([
    openV2StoreBesideV3(connection, pendingV3Store),
    pendingV3Store,
  ]);
  const [v2Attempt, v3Attempt] = attempts;
  const v2Store = v2Attempt.status === 'fulfilled' ? v2Attempt.value : undefined;
  const v3Store = v3Attempt.status === 'fulfilled' ? v3Attempt.value : undefined;
  const openStores = [v2Store, v3Store].filter((opened) => opened !== undefined);
  const errors = attempts
    .filter((attempt) => attempt.status === 'rejected')
    .map(({ reason }) => reason as Error);

  // A disabled v2 store can be ignored because it holds no keys. A store that fails for another reason might hold some.
  const failure = errors.findLast(
    (error) => !(error instanceof StoreError && error.failure === 'api-off'),
  );
  if (failure === undefined && v3Store) return openStores;
  if (failure === undefined && v2Store) {
    const doubt = await findReasonToDoubtV2(v2Store, errors[0], connection);
    if (doubt === null) return openStores;
    v2Store.store.close();
    throw doubt;
  }

  for (const { store } of openStores) store.close();
  if (failure instanceof StoreError && v3Store) throw explainOnlyV3Responded(failure, connection);
  const message = `${errors[0]?.message} The v3 API is not available either, so the server may not be etcd.`;
  // Only the v2 API shows a proxy's own failure, because gRPC hides it.
  const proxyFailure = errors.find(
    (error) => error instanceof StoreError && isCausedByProxy(error),
  );
  throw (
    proxyFailure ?? failure ?? new StoreError('api-off', message, { fix: 'Check --endpoints.' })
  );
}

/**
 * A gRPC proxy responds to the v2 API with status 404, as etcd does if its v2 store is disabled. The other endpoints are therefore asked,
 * unless the nodes evidently use v3. If that search fails for any reason, the v2 store counts as disabled.
 */
async function openV2StoreBesideV3(
  connection: EtcdConnection,
  pendingV3Store: Promise<OpenStore>,
): Promise<OpenStore<V2Store>> {
  let isSearching = false;
  const shouldSearchForV2 = async () => {
    const v3Store = await pendingV3Store.catch(() => null);
    isSearching = v3Store !== null && !hasNodeLeases(v3Store);
    return isSearching;
  };

  try {
    return await readStore(await createV2Store({ ...connection, shouldSearchForV2 }));
  } catch (error) {
    if (!(isSearching && error instanceof StoreError)) throw error;
    throw new V2UnavailableError(error.message, { cause: error });
  }
}

/** flanneld gives a node's lease a TTL, and a BIG-IP's lease has none. */
function hasNodeLeases({ snapshot }: OpenStore): boolean {
  return snapshot.leases.some(({ expires }) => expires);
}

/**
 * Every etcd 3 has a v3 store, which a proxy can hide. Only a node's lease shows that flanneld uses v2 instead, and such leases remain
 * for a day after a migration.
 *
 * @returns null if the v2 store may be used although the v3 store cannot be opened
 */
async function findReasonToDoubtV2(
  v2Store: OpenStore<V2Store>,
  v3Error: Error | undefined,
  { prefix }: EtcdConnection,
): Promise<StoreError | null> {
  const underPrefix = `under ${formatEtcdPrefix(prefix)}`;
  if (hasNodeLeases(v2Store)) {
    if (!(await v2Store.store.hasNodeLeaseInV3())) return null;
    const evidence = `Both etcd's v2 store and its v3 store have node leases ${underPrefix}, but only the v2 store can be opened.`;
    return explainHiddenV3Store(evidence, v3Error, `pass --etcd-api v3, and ${REACH_V3_FIX}`);
  }

  if (await v2Store.store.isEtcd2()) return null;
  const evidence = `The v2 store has no node leases ${underPrefix}, and the v3 store cannot be read.`;
  return explainHiddenV3Store(evidence, v3Error, REACH_V3_FIX);
}

const REACH_V3_FIX =
  'use the address of an etcd member, or of a proxy that can carry gRPC, in --endpoints';

function explainHiddenV3Store(
  evidence: string,
  v3Error: Error | undefined,
  v3Fix: string,
): StoreError {
  const message = `Cannot tell which of etcd's stores flannel uses. ${evidence} ${v3Error?.message}`;
  const fix = advise`For flannel v0.18 or later, ${v3Fix}. For flannel up to v0.17, pass --etcd-api v2${ifAvailable('--file', ', or set etcd.api to v2 in the site file')}.`;
  return new StoreError('api-off', message, { cause: v3Error, fix });
}

const SELECT_STORE_FIX = advise`Select a store with --etcd-api v2 or --etcd-api v3${ifAvailable('--file', ', or set etcd.api in the site file')}.`;
const SITE_PREFIX_FIX = 'In a site file, set etcd.prefix.';
const NEW_NETWORK_FIX =
  'To start a new network, pass --etcd-api v3, or --etcd-api v2 for flannel up to v0.17. In a site file, set etcd.api.';

/** Says which store the nodes use. */
function describeStoresWithNodeLeases(stores: readonly OpenStore[]): string {
  const [first, second] = stores.filter(hasNodeLeases);
  if (first === undefined) return 'Neither store has node leases.';
  return second
    ? 'Both stores have node leases.'
    : `Only the ${first.store.api} store has node leases.`;
}

async function selectStoreWithKeys(
  v2Store: OpenStore,
  v3Store: OpenStore,
  { endpoints, prefix, defaultEndpointHint }: EtcdConnection,
  { newNetworkFix = NEW_NETWORK_FIX }: StoreChoiceOptions,
): Promise<OpenStore | Error> {
  const versionHint = 'flannel uses the v2 store up to v0.17, and the v3 store since v0.18.';
  const hasV2Keys = hasFlannelKeys(v2Store.snapshot);
  const hasV3Keys = hasFlannelKeys(v3Store.snapshot);
  if (hasV2Keys && hasV3Keys) {
    return new CliError(
      `Both etcd's v2 store and its v3 store contain flannel's keys under ${prefix}. ${describeStoresWithNodeLeases([v2Store, v3Store])} ${versionHint}`,
      {
        fix: SELECT_STORE_FIX,
      },
    );
  }
  if (hasV2Keys) return v2Store;
  if (hasV3Keys) return v3Store;

  // If no endpoint is configured, the user probably ran the command outside the site file's folder, and reached the wrong etcd.
  const endpointHint =
    defaultEndpointHint === undefined
      ? ''
      : advise` To use an endpoint other than the default, ${defaultEndpointHint}.`;
  const message = `etcd at ${endpoints.join(', ')} has no flannel keys under ${formatEtcdPrefix(prefix)}, in either its v2 or its v3 store.`;
  const configs = await findNetworkConfigs([v2Store.store, v3Store.store]);
  const parentFix = suggestParentPrefix(prefix, configs);
  if (parentFix !== null)
    return new CliError(message, { fix: advise`${parentFix}\n${SITE_PREFIX_FIX}${endpointHint}` });

  const prefixFix = suggestPrefixes(configs);
  const fix =
    prefixFix === null
      ? `${newNetworkFix}\nIf the network exists already, check --prefix.`
      : `${prefixFix}\n${SITE_PREFIX_FIX}\n${newNetworkFix}`;
  const ErrorClass = prefixFix === null ? EmptyEtcdError : CliError;
  return new ErrorClass(message, { fix: advise`${fix}${endpointHint}\n${RESTORE_EMPTY_ETCD}` });
}
