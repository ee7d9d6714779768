import { setMaxListeners } from 'node:events';
import { writesFlannelAnnotations } from '../../core/flannel/annotations.ts';
import { describeLimitExceededByValue } from '../../core/flannel/exceeded-limits.ts';
import { isNodeLease, parseLeaseValue } from '../../core/flannel/lease.ts';
import { isSubnetKey } from '../../core/flannel/lease-key.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  type EtcdApi,
  formatEtcdPrefix,
  type StoredKey,
  type StoredLease,
  subnetsFolder,
} from '../../core/flannel/snapshot.ts';
import {
  listNeighborPrefixes,
  needsEnclosingCheck,
} from '../../core/leases/etcd/enclosing-network.ts';
import { type Advice, advise, SHOW_STATE_COMMAND } from '../../core/model/advice.ts';
import type { Change, EtcdChange } from '../../core/model/change.ts';
import { CliError, ignoreCliError } from '../../core/model/errors.ts';
import type { KeyStore } from '../../core/model/key-store.ts';
import type {
  ObservedEtcd,
  ObservedState,
  Provider,
  ReadResult,
  WriteResult,
} from '../../core/model/state.ts';
import type { BackupDocument } from '../../generated/documents.ts';
import type { EtcdConnection } from './connection.ts';
import { findEnclosingPrefix, findPrefixWithNetwork } from './enclosing-network.ts';
import { isCausedByMissingV2Api, StoreError, V2UnavailableError } from './errors.ts';
import {
  type OpenStore,
  openOtherStore,
  openStore,
  type StoreChoiceOptions,
} from './open-store.ts';
import { findNetworkConfigs } from './store.ts';
import { watchStore } from './watch.ts';

export interface EtcdProviderOptions extends StoreChoiceOptions {
  readonly connection: EtcdConnection;
  readonly api: EtcdApi;
  /** The flag or setting that selected `api`, for error messages. */
  readonly apiSource: string;
  /** The fix to report if etcd does not serve the v2 API. The default fix recommends `--etcd-api`. */
  readonly v2UnavailableFix?: Advice;
  /**
   * Returns a connection with other credentials after etcd rejected the previous ones.
   *
   * @throws CliError if there are no other credentials to try
   */
  retryLogin?(rejection: StoreError): Promise<EtcdConnection>;
  /**
   * When to also read the etcd store (v2 or v3) that was not selected. With `always`, that store must be readable. A
   * callback receives the selected store's keys, and returns true to try the other store too.
   */
  readonly readOtherStore: 'always' | ((keys: DecodedSnapshot) => boolean);
  /** Whether to read the remaining lifetime of each lease. On the v3 store this takes one request per lease. */
  readonly readTtls: boolean;
  /** Receives the selected store's keys, and returns true to search etcd for flannel networks under other prefixes. */
  searchNetworks?(keys: DecodedSnapshot): boolean;
  /** Receives the selected store's keys, and returns true to search etcd for a flanneld that keeps its leases in Kubernetes. */
  searchDaemonSets?(keys: DecodedSnapshot): boolean;
  /**
   * Set during a migration to this store. Returns the revision of each lease that the migration has written, by lease
   * name. Any other revision of a node's lease shows that a flanneld already uses this store.
   */
  migratedRevisions?(): Readonly<Record<string, string>>;
}

/** The options that select what a command reads from etcd, and which store it takes. */
export type EtcdReadOptions = StoreChoiceOptions &
  Pick<EtcdProviderOptions, 'readOtherStore' | 'readTtls' | 'searchNetworks' | 'searchDaemonSets'>;

/** A lease in the selected store, and one in etcd's other store. */
interface LeasePair {
  readonly lease: StoredLease;
  readonly otherLease: StoredLease;
}

/** The number of writes after which a migration checks again whether any flanneld watches the store. */
const WRITES_PER_DELAY_CHECK = 100;

/**
 * Reads and writes flannel's network config and leases in etcd, or in a local file that is used
 * instead of etcd.
 */
export class EtcdProvider implements Provider<ObservedEtcd> {
  readonly access: EtcdProviderOptions;
  readonly name = 'etcd';
  #store: KeyStore | null = null;
  /** True once an optional read of the other store has failed. Trying again could add a timeout to each read. */
  #isOtherStoreUnreadable = false;
  /**
   * The revision at which this provider wrote the network config. Null if it deleted the config,
   * and undefined if it has not changed the config since the last read.
   */
  #writtenConfigRevision: string | null | undefined;
  #connection: EtcdConnection;
  readonly #abortController = new AbortController();

  constructor(access: EtcdProviderOptions) {
    this.access = access;
    // Each parallel request listens to the signal, and Node.js would warn about more than ten listeners.
    setMaxListeners(0, this.#abortController.signal);
    this.#connection = { ...access.connection, signal: this.#abortController.signal };
  }

  get address(): string {
    return this.#store?.description ?? `etcd at ${this.access.connection.endpoints.join(', ')}`;
  }

  get at(): string {
    const prefix = this.#store?.prefix ?? this.access.connection.prefix;
    return `${this.address}, prefix ${formatEtcdPrefix(prefix)}`;
  }

  get readOnly(): string | null {
    return this.#store?.readOnly ?? null;
  }

  private get store(): KeyStore {
    if (this.#store === null) throw new Error('etcd must be read before it is written or watched.');
    return this.#store;
  }

  async read(): Promise<ObservedEtcd> {
    try {
      return await this.readStores();
    } catch (error) {
      const { v2UnavailableFix: fix } = this.access;
      if (fix === undefined || !isCausedByMissingV2Api(error)) throw error;
      throw new V2UnavailableError(error.message, { fix, cause: error });
    }
  }

  private async readStores(): Promise<ObservedEtcd> {
    this.#writtenConfigRevision = undefined;
    const { store, snapshot } = this.#store
      ? { store: this.#store, snapshot: await this.#store.read() }
      : await this.open();
    this.#store = store;
    const keys = decodeSnapshot(snapshot);
    return { keys, ...(await this.readOptionalState(store, keys)) };
  }

  private async open(): Promise<OpenStore> {
    const { api, apiSource, retryLogin } = this.access;
    try {
      return await openStore(this.#connection, api, apiSource, this.access);
    } catch (error) {
      if (!retryLogin || !(error instanceof StoreError) || error.failure !== 'auth-failed')
        throw error;
      this.#connection = { ...(await retryLogin(error)), signal: this.#abortController.signal };
      return this.open();
    }
  }

  /**
   * Reads what only some commands or prefixes need: the etcd store (v2 or v3) that was not selected, the leases' TTLs, and
   * flannel networks under other prefixes.
   */
  private async readOptionalState(
    store: KeyStore,
    keys: DecodedSnapshot,
  ): Promise<Omit<ObservedEtcd, 'keys'>> {
    const { readOtherStore, readTtls, searchNetworks, searchDaemonSets } = this.access;
    const isOtherRequired = readOtherStore === 'always';
    const needsOtherStore =
      isOtherRequired || (!this.#isOtherStoreUnreadable && readOtherStore(keys));
    const other = needsOtherStore
      ? await openOtherStore(this.#connection, store.api, { isRequired: isOtherRequired })
      : null;
    if (needsOtherStore && other === null) this.#isOtherStoreUnreadable = true;

    const readLeaseTtls = async (source: OpenStore | null) => {
      if (!readTtls || source === null) return new Map<string, number>();
      const expiringLeases = source.snapshot.leases.filter(({ expires }) => expires);
      return (await source.store.readTtls?.(expiringLeases)) ?? new Map<string, number>();
    };
    try {
      const otherKeys = other && decodeSnapshot(other.snapshot);
      let enclosingPrefix = await findEnclosingPrefix(store, keys);
      // A migration selects both stores, and its target may still be empty.
      if (isOtherRequired && other && otherKeys)
        enclosingPrefix ??= await findEnclosingPrefix(other.store, otherKeys);
      // Before a migration, only its source has the nodes' leases.
      const keysInUse = keys.leases.some(isNodeLease) ? keys : (otherKeys ?? keys);
      const neighbors = listNeighborPrefixes(keys.snapshot);

      return {
        enclosingPrefix,
        neighborPrefix: await findPrefixWithNetwork(neighbors, store, keysInUse),
        other: otherKeys,
        ttls: await readLeaseTtls({ store, snapshot: keys.snapshot }),
        otherTtls: await readLeaseTtls(other),
        networks: searchNetworks?.(keys)
          ? await findNetworkConfigs(other ? [store, other.store] : [store])
          : [],
        ...(searchDaemonSets?.(keys) && (await findKubeSubnetManager(store))),
        tlsFaults: store.listTlsFaults?.(),
      };
    } finally {
      other?.store.close();
    }
  }

  /** Reads the store (v2 or v3) that was not selected. Returns null if it is disabled or unreadable. */
  async readOtherStore(): Promise<DecodedSnapshot | null> {
    const other = await openOtherStore(this.#connection, this.store.api);
    other?.store.close();
    return other && decodeSnapshot(other.snapshot);
  }

  /**
   * Reads the store that was not selected, and the current TTLs of some leases in both stores.
   *
   * @param selectPairs receives the other store's keys, and selects the leases. In the v3 store, each TTL takes a request.
   * @returns the TTLs in seconds by etcd key, or null if the other store is disabled, or a request has failed
   */
  async readTtlsInBothStores<Pair extends LeasePair>(
    selectPairs: (otherKeys: DecodedSnapshot) => readonly Pair[],
  ) {
    // A gRPC proxy hides the v2 store, whose lease may supersede the one in v3. Finding that lease is worth the wait for a silent member.
    const other = await openOtherStore(this.#connection, this.store.api, { searchesForV2: true });
    if (other === null) return null;

    try {
      const pairs = selectPairs(decodeSnapshot(other.snapshot));
      const [ttls, otherTtls] = await Promise.all([
        readCurrentTtls(
          this.store,
          pairs.map(({ lease }) => lease.stored),
        ),
        readCurrentTtls(
          other.store,
          pairs.map(({ otherLease }) => otherLease.stored),
        ),
      ]);
      return { pairs, ttls, otherTtls };
    } catch (error) {
      if (error instanceof CliError) return null;
      throw error;
    } finally {
      other.store.close();
    }
  }

  async *follow(signal: AbortSignal): AsyncGenerator<ReadResult<ObservedEtcd>, void> {
    const value = await this.read();
    let { keys, enclosingPrefix } = value;
    let latestResult: ReadResult<ObservedEtcd> = { state: 'read', at: this.at, value };
    yield latestResult;
    for await (const event of watchStore(this.store, value.keys.snapshot, signal)) {
      if (event.kind === 'changed') {
        const previous = keys.snapshot;
        keys = decodeSnapshot(event.snapshot, keys);
        if (enclosingPrefix !== undefined || needsEnclosingCheck(previous, keys.snapshot))
          enclosingPrefix = await findEnclosingPrefix(this.store, keys).catch(
            () => enclosingPrefix,
          );
        const origin = {
          ...(event.isContinuation && { isFromEvent: true as const }),
          ...(event.isRewound && { isRewound: true as const }),
        };
        const latestValue = { ...value, keys, enclosingPrefix };
        latestResult = { state: 'read', at: this.at, value: latestValue, ...origin };
      }
      yield event.kind === 'lost'
        ? { state: 'failed', at: this.at, why: event.error }
        : latestResult;
    }
  }

  /** Backs up all of flannel's keys, because `restore FILE` writes them as a set. */
  async backUp(
    _changes: readonly Change[],
    { etcd }: ObservedState,
    now: Date,
  ): Promise<BackupDocument | null> {
    if (etcd.state !== 'read') return null;
    const { createEtcdBackup } = await import('../../io/files/backup-document.ts');
    return createEtcdBackup(etcd.value.keys.snapshot, etcd.at, now);
  }

  /** Writes the changes one key at a time, and stops at the first failure. */
  async *write(changes: readonly Change[], signal: AbortSignal): AsyncGenerator<WriteResult> {
    const { store } = this;
    for (const [index, change] of (changes as readonly EtcdChange[]).entries()) {
      if (index % WRITES_PER_DELAY_CHECK === 0) await this.skipWriteDelayIfStoreIsUnused(store);
      const result = await this.writeKey(change, signal);
      if (result === null) return;
      yield result;
      if (result.status !== 'done') return;
    }
  }

  /**
   * Removes flannel's empty folders from a v2 store that no flanneld uses any more.
   *
   * @throws CliError if etcd cannot be written
   */
  async removeFolders(): Promise<void> {
    await this.#store?.removeFolders?.();
  }

  /**
   * Speeds up a migration by dropping the delay between writes while no flanneld uses the target store. A flanneld is
   * detected by a node's lease that the migration did not write.
   */
  private async skipWriteDelayIfStoreIsUnused(store: KeyStore): Promise<void> {
    const { migratedRevisions, connection } = this.access;
    if (migratedRevisions === undefined) return;

    const revisionByName = migratedRevisions();
    const { leases } = decodeSnapshot(await store.read());
    const isWatchedByFlanneld = leases.some(
      (lease) => isNodeLease(lease) && revisionByName[lease.name] !== lease.stored.revision,
    );
    store.settle = isWatchedByFlanneld ? connection.settle : 0;
  }

  /** Returns null if the signal was aborted before the request was sent. */
  private async writeKey(change: EtcdChange, signal: AbortSignal): Promise<WriteResult | null> {
    const rejection = checkFlannelCanParseLease(change, this.store.prefix);
    if (rejection !== null) return { change, status: 'failed', error: rejection };

    const { object: key, value, ttl, liveValue, revision } = change;
    const configRevision =
      this.#writtenConfigRevision === undefined
        ? change.configRevision
        : this.#writtenConfigRevision;
    try {
      const result = await this.store.write(
        { key, value, ttl, liveValue, revision, configRevision },
        signal,
      );
      if (result.outcome === 'aborted') return null;
      if (result.outcome === 'stale') {
        const message = result.hasSetTtl
          ? `${result.key} was not deleted. It was given a TTL of one second, but another client rewrote it before it expired, possibly with a new TTL.`
          : `${result.key} was not overwritten, because another client changed it after it was read.`;
        const error = new CliError(message, {
          fix: advise`Run ${SHOW_STATE_COMMAND} to review the current state, then run the same command again.`,
        });
        return { change, status: 'moved', error, isPartial: result.hasSetTtl };
      }
      if (change.kind === 'config')
        this.#writtenConfigRevision = value === null ? null : result.revision;
      return { change, status: 'done', revision: result.revision };
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const isOutcomeUnknown = error instanceof StoreError && error.transient;
      return { change, status: isOutcomeUnknown ? 'unknown' : 'failed', error };
    }
  }

  /** Fails the requests in progress, which would otherwise last until their timeout, and all later requests. */
  abortRequests(): void {
    this.#abortController.abort(new CliError('The request to etcd was aborted.'));
  }

  async close(): Promise<void> {
    this.#store?.close();
  }
}

/** Reads the TTLs of at least the given keys. The v2 store is read again, because the TTLs in a snapshot do not count down. */
async function readCurrentTtls(
  store: KeyStore,
  keys: readonly StoredKey[],
): Promise<ReadonlyMap<string, number>> {
  if (keys.length === 0) return new Map();
  if (store.readTtls) return store.readTtls(keys);
  const { leases } = await store.read();
  return new Map(leases.flatMap(({ key, ttl }) => (ttl === null ? [] : [[key, ttl]])));
}

/**
 * Returns whether a stored DaemonSet, in JSON or in protobuf, has scheduled pods. Without any, the protobuf has `currentNumberScheduled`
 * and `numberMisscheduled` with the value 0, followed by the tag of `desiredNumberScheduled`. JSON inside protobuf is only an annotation.
 */
function hasScheduledPods({ value }: { readonly value: string }): boolean {
  const isJson = value.startsWith('{');
  const statusWithoutPods = isJson ? '"currentNumberScheduled":0,' : '\x08\x00\x10\x00\x18';
  return !value.includes(statusWithoutPods);
}

/** Kubernetes stores objects as protobuf, in which a container's arguments are plain text. */
async function findKubeSubnetManager(
  store: KeyStore,
): Promise<Pick<ObservedEtcd, 'kubeSubnetManagerKey'>> {
  const daemonSets = (await store.readDaemonSets?.().catch(ignoreCliError)) ?? [];
  const daemonSet = daemonSets
    .filter(hasScheduledPods)
    .find(({ value }) => writesFlannelAnnotations(value));
  return daemonSet ? { kubeSubnetManagerKey: daemonSet.key } : {};
}

/** Returns an error for a lease that flannel cannot parse, because writing it can make every node drop its routes. */
function checkFlannelCanParseLease(
  { object, value, kind }: EtcdChange,
  prefix: string,
): CliError | null {
  if (kind === 'config' || value === null) return null;
  const name = object.slice(subnetsFolder(prefix).length);
  const valueOrReason = isSubnetKey(name) ? parseLeaseValue(value) : 'it is not a subnet key';
  if (typeof valueOrReason !== 'string') return null;

  const exceededLimit = describeLimitExceededByValue('The value', value);
  if (exceededLimit !== null) return new CliError(`${object} was not written. ${exceededLimit}`);
  return new CliError(
    `${object} was not written, because flannel would not be able to parse it: ${valueOrReason}.`,
    {
      fix: 'See the rules key-unreadable and value-unreadable in docs/reference/rules.md.',
    },
  );
}
