import type { Etcd3, ICompare, IRequestOp } from 'etcd3';
import {
  configKey,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../../../core/flannel/snapshot.ts';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../../core/model/key-store.ts';
import type { Clock } from '../../../util/clock.ts';
import { type EtcdConnection, loadTlsOptions } from '../connection.ts';
import { EndpointPool } from '../endpoints.ts';
import { findNetworkConfigKeys, KUBERNETES_KEY_FOLDERS, mayBeConfigKey } from '../store.ts';
import { STORE_POLL_INTERVAL_MS } from '../watch.ts';
import { EndpointClient } from './client.ts';
import { explainV3Error } from './errors.ts';
import {
  folderRangeEnd,
  mergeChangedKeys,
  parseRangeResponses,
  parseSnapshotResponse,
  requireResponseHeader,
} from './keys.ts';

const MAX_PARALLEL_TTL_REQUESTS = 32;

/** The maximum number of keys whose values are fetched when searching for network configs. */
const MAX_CONFIG_CANDIDATES = 100;

/** The smallest possible key. As a `range_end`, it means that the range has no upper bound. */
const ZERO_KEY = Buffer.from([0]);

/** Accesses flannel's keys in etcd's v3 store, which flannel uses since v0.18. */
export class V3Store implements KeyStore {
  readonly connection: EtcdConnection;
  readonly api = 'v3';
  readonly prefix: string;
  readonly description: string;
  readonly clock: Clock;
  settle: number;
  readonly #endpoints: EndpointPool;
  readonly #clients = new Map<string, EndpointClient>();
  #lastSubnetWrite = Number.NEGATIVE_INFINITY;
  /**
   * True if, since the last read, an established watch stream has ended, or a stream was established after a failed attempt. etcd may
   * have been restored meanwhile, even too quickly for a read to fail.
   */
  #wasDisconnected = false;

  constructor(connection: EtcdConnection) {
    this.connection = connection;
    this.prefix = connection.prefix;
    this.settle = connection.settle;
    this.clock = connection.clock;
    this.description = `etcd v3 at ${connection.endpoints.join(', ')}`;
    this.#endpoints = new EndpointPool(connection, loadTlsOptions(connection));
  }

  async read(lastSnapshot?: Snapshot): Promise<Snapshot> {
    const previous = this.#wasDisconnected ? undefined : lastSnapshot;
    if (lastSnapshot) this.#wasDisconnected = false;
    const revisionFilter = previous
      ? { min_mod_revision: String(BigInt(previous.revision) + 1n) }
      : {};
    // A single transaction reads the config and the leases at the same revision, and skips other keys under the prefix.
    const { count, ...result } = await this.withFailover(async (client, deadline) => {
      const leases = { ...buildFolderRange(subnetsFolder(this.prefix)), ...revisionFilter };
      const success = [buildRangeRequest(configKey(this.prefix)), { request_range: leases }];
      return parseSnapshotResponse(await client.kv.txn({ success }, { deadline }));
    });
    const snapshot = { api: 'v3', prefix: this.prefix, ...result } as const;
    if (previous === undefined) return snapshot;

    // Only changed leases were read. Fall back to a full read if any lease was deleted, or if etcd was replaced or
    // restored.
    const leases = mergeChangedKeys(previous.leases, result.leases);
    const isSameHistory =
      previous.clusterId === result.clusterId &&
      BigInt(result.revision) >= BigInt(previous.revision);
    return isSameHistory && leases.length === count ? { ...snapshot, leases } : this.read();
  }

  async readTtls(keys: readonly StoredKey[]): Promise<Map<string, number>> {
    const leaseIds = [...new Set(keys.flatMap((key) => (key.leaseId ? [key.leaseId] : [])))];
    const ttlByLeaseId = new Map<string, number>();
    const pendingIds = leaseIds.values();
    const worker = async () => {
      for (const id of pendingIds) {
        const result = await this.withFailover((client, deadline) =>
          client.leaseClient.leaseTimeToLive({ ID: id }, { deadline }),
        );
        ttlByLeaseId.set(id, Number(result.TTL));
      }
    };
    await Promise.all(Array.from({ length: MAX_PARALLEL_TTL_REQUESTS }, worker));

    return new Map(
      keys.flatMap((key): [string, number][] => {
        const ttl = ttlByLeaseId.get(key.leaseId ?? '');
        return ttl === undefined || ttl < 0 ? [] : [[key.key, ttl]];
      }),
    );
  }

  async write(change: GuardedWrite, signal?: AbortSignal): Promise<KeyWriteResult> {
    const configPath = configKey(this.prefix);
    const isLeaseKey = change.key.startsWith(subnetsFolder(this.prefix));
    if (isLeaseKey) await this.waitForWriteDelay(signal);
    if (signal?.aborted) return { outcome: 'aborted' };

    // If the transaction fails, this etcd lease remains unused and expires by itself.
    const lease = change.ttl ? await this.grantLease(change.ttl) : undefined;
    let wasRetried = false;
    const result = await this.withFailover(async (client, deadline, mayHaveRun) => {
      wasRetried = mayHaveRun;
      const { succeeded, ...response } = await client.kv.txn(
        {
          compare: [
            buildRevisionGuard(change.key, change.revision),
            ...(change.key === configPath
              ? []
              : [buildRevisionGuard(configPath, change.configRevision)]),
          ],
          success: [
            change.value === null
              ? buildDeleteRequest(change.key)
              : buildPutRequest(change.key, change.value, lease),
          ],
          failure: [buildRangeRequest(change.key), buildRangeRequest(configPath)],
        },
        { deadline },
      );
      const { revision } = requireResponseHeader(response);
      return { succeeded, revision, currentKeys: succeeded ? [] : parseRangeResponses(response) };
    });

    if (isLeaseKey) this.#lastSubnetWrite = this.clock.monotonicMs();
    const { succeeded, revision, currentKeys } = result;
    if (succeeded) return { outcome: 'done', revision };
    return this.classifyFailedCompareAndSwap(change, revision, currentKeys, wasRetried);
  }

  readDaemonSets(): Promise<readonly StoredKey[]> {
    return this.readKeys('/registry/daemonsets/');
  }

  readKeys(path: string): Promise<readonly StoredKey[]> {
    const request_range = path.endsWith('/') ? buildFolderRange(path) : { key: Buffer.from(path) };
    return this.readRanges([{ request_range }]);
  }

  private readRanges(success: IRequestOp[]): Promise<StoredKey[]> {
    return this.withFailover(async (client, deadline) =>
      parseRangeResponses(await client.kv.txn({ success }, { deadline })).flat(),
    );
  }

  async listNetworkConfigKeys(): Promise<readonly string[]> {
    const skippedRanges = KUBERNETES_KEY_FOLDERS.map((folder) => buildFolderRange(`${folder}/`));
    const rangesAroundKubernetes = [
      ZERO_KEY,
      ...skippedRanges.map(({ range_end }) => range_end),
    ].map((key, index) => ({ key, range_end: skippedRanges[index]?.key ?? ZERO_KEY }));

    const allKeys = await this.readRanges(
      rangesAroundKubernetes.map((range) => ({ request_range: { ...range, keys_only: true } })),
    );
    const candidates = allKeys
      .filter(({ key }) => mayBeConfigKey(key))
      .slice(0, MAX_CONFIG_CANDIDATES);
    const keys = await this.readRanges(candidates.map(({ key }) => buildRangeRequest(key)));
    return findNetworkConfigKeys(keys, this.api);
  }

  async listen(onChange: () => void, signal: AbortSignal): Promise<void> {
    const create_request = buildFolderRange(`${this.prefix}/`);
    let hasLastAttemptFailed = false;
    while (!signal.aborted) {
      let isEstablished = false;
      const { etcd } = this.getClient(this.#endpoints.preferred);
      const events = await etcd.watchClient.watch().catch(() => null);
      if (events && !signal.aborted) {
        const stop = () => events.cancel();
        signal.addEventListener('abort', stop);
        events.on('data', ({ created }) => {
          isEstablished = true;
          if (created && hasLastAttemptFailed) this.#wasDisconnected = true;
        });
        events.write({ create_request });
        await new Promise((resolve) =>
          events.on('data', onChange).on('error', resolve).on('status', resolve),
        );
        signal.removeEventListener('abort', stop);
      }
      // A proxy may refuse every stream, which must not turn each poll into a full read.
      if (isEstablished) this.#wasDisconnected = true;
      hasLastAttemptFailed = !isEstablished;
      await this.clock.sleep(STORE_POLL_INTERVAL_MS, signal);
    }
  }

  listTlsFaults() {
    return this.#endpoints.listTlsFaults();
  }

  close(): void {
    for (const client of this.#clients.values()) client.etcd.close();
  }

  /** Creates an etcd lease with a TTL in seconds, and returns its ID. */
  private async grantLease(ttl: number): Promise<string> {
    const { ID } = await this.withFailover((client, deadline) =>
      client.leaseClient.leaseGrant({ TTL: ttl, ID: 0 }, { deadline }),
    );
    return ID;
  }

  /**
   * Spaces out lease writes, because flannel v0.18.0 to v0.21.2 handles only the first of several events that
   * arrive together.
   */
  private async waitForWriteDelay(signal: AbortSignal | undefined): Promise<void> {
    const remainingMs = this.settle - (this.clock.monotonicMs() - this.#lastSubnetWrite);
    if (remainingMs <= 0) return;
    await this.clock.sleep(remainingMs, signal);
  }

  /**
   * Determines why a compare-and-swap write failed. Either another client wrote first, or an
   * earlier attempt of this write succeeded but its reply was lost.
   */
  private classifyFailedCompareAndSwap(
    change: GuardedWrite,
    revision: string,
    currentKeys: readonly StoredKey[][],
    mayHaveRun: boolean,
  ): KeyWriteResult {
    const [currentKey, config] = currentKeys.map(([first]) => first);
    const hasKeyChanged = (currentKey?.revision ?? null) !== change.revision;
    if (mayHaveRun && hasKeyChanged && (currentKey?.value ?? null) === change.value) {
      return { outcome: 'done', revision: currentKey?.revision ?? revision };
    }
    const [key, changedKey] = hasKeyChanged
      ? [change.key, currentKey]
      : [configKey(this.prefix), config];
    return { outcome: 'stale', key, revision: changedKey?.revision ?? null };
  }

  private withFailover<T>(
    operation: (client: Etcd3, deadline: Date, mayHaveRun: boolean) => Promise<T>,
  ): Promise<T> {
    return this.#endpoints.run(async (endpoint, timeoutMs, mayHaveRun) => {
      const client = this.getClient(endpoint);
      // biome-ignore lint/plugin: gRPC compares the deadline with the system's time
      const deadline = new Date(Date.now() + timeoutMs);
      try {
        return await operation(client.etcd, deadline, mayHaveRun);
      } catch (error) {
        throw explainV3Error(endpoint, client.tls?.unwrapNameMismatch(error) ?? error);
      }
    });
  }

  private getClient(endpoint: string): EndpointClient {
    return this.#clients.getOrInsertComputed(
      endpoint,
      () => new EndpointClient(endpoint, this.connection, this.#endpoints.tls),
    );
  }
}

function buildRevisionGuard(key: string, revision: string | null): ICompare {
  return {
    key: Buffer.from(key),
    target: 'Mod',
    result: 'Equal',
    mod_revision: revision ?? '0',
  };
}

function buildRangeRequest(key: string): IRequestOp {
  return { request_range: { key: Buffer.from(key) } };
}

function buildFolderRange(folder: string) {
  return { key: Buffer.from(folder), range_end: folderRangeEnd(folder) };
}

/** Builds a put request. A put without an etcd lease removes any TTL that the key had. */
function buildPutRequest(key: string, value: string, lease?: string): IRequestOp {
  const put = { key: Buffer.from(key), value: Buffer.from(value) };
  return { request_put: lease === undefined ? put : { ...put, lease } };
}

function buildDeleteRequest(key: string): IRequestOp {
  return { request_delete_range: { key: Buffer.from(key) } };
}
