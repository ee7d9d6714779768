import {
  configKey,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../../../core/flannel/snapshot.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../../core/model/key-store.ts';
import type { Clock } from '../../../util/clock.ts';
import type { EtcdConnection } from '../connection.ts';
import { StoreError } from '../errors.ts';
import { findNetworkConfigKeys, KUBERNETES_KEY_FOLDERS } from '../store.ts';
import { STORE_POLL_INTERVAL_MS } from '../watch.ts';
import { KEY_NOT_FOUND, V2Client } from './client.ts';
import { hasV3NodeLease } from './json-gateway.ts';
import { listLeafNodes, v2NodeToStoredKey } from './node.ts';
import type { V2Reply } from './replies.ts';

const COMPARE_FAILED = 101;
const NODE_EXISTS = 105;
const FOLDER_NOT_EMPTY = 108;

/** How long to wait for an expired key to disappear. etcd removes expired keys about twice per second. */
const EXPIRY_TIMEOUT_MS = 3_000;

/** Accesses flannel's keys in etcd's v2 store, which flannel uses up to v0.17. */
export class V2Store implements KeyStore {
  readonly connection: EtcdConnection;
  readonly api = 'v2';
  readonly prefix: string;
  readonly description: string;
  readonly clock: Clock;
  settle = 0;
  readonly #client: V2Client;
  /**
   * True after the first write, from which point reads require a quorum. Earlier reads may be
   * stale, which is safe because every write checks the key's revision.
   */
  #hasWritten = false;

  constructor(connection: EtcdConnection) {
    this.connection = connection;
    // The v2 store treats keys as paths, so the prefix always has a leading slash there.
    this.prefix = connection.prefix.replace(/^(?=[^/])/, '/');
    this.clock = connection.clock;
    this.description = `etcd v2 at ${connection.endpoints.join(', ')}`;
    this.#client = new V2Client(connection);
  }

  async read(previous?: Snapshot): Promise<Snapshot> {
    if (previous) {
      // Every reply carries the index of the latest change in the store, so one small read shows whether anything
      // changed.
      const { index } = await this.#client.get(configKey(this.prefix), this.#hasWritten);
      if (index === previous.revision) return previous;
    }

    const deadline = this.clock.monotonicMs() + EXPIRY_TIMEOUT_MS;
    for (;;) {
      const snapshot = await this.readOnce();
      // A key with at most one second to live is probably being deleted by `remove`, so wait until it is gone.
      const { config, leases } = snapshot;
      const hasKeyAboutToExpire = [...leases, ...(config ? [config] : [])].some(
        ({ ttl }) => ttl !== null && ttl <= 1,
      );
      if (!hasKeyAboutToExpire || this.clock.monotonicMs() > deadline) return snapshot;
      await this.clock.sleep(100);
    }
  }

  private async readOnce(): Promise<Snapshot> {
    const reply = await this.#client.get(this.prefix, this.#hasWritten, true);
    const children = reply.node?.nodes ?? [];
    const folder = children.find((child) => `${child.key}/` === subnetsFolder(this.prefix));
    const config = children.find((child) => child.key === configKey(this.prefix) && !child.dir);
    return {
      api: 'v2',
      prefix: this.prefix,
      revision: reply.index,
      clusterId: reply.clusterId,
      config: config ? v2NodeToStoredKey(config) : null,
      leases: listLeafNodes(folder).map(v2NodeToStoredKey),
    };
  }

  async readKeys(path: string): Promise<readonly StoredKey[]> {
    const isFolder = path.endsWith('/');
    const { node } = await this.#client.get(isFolder ? path.slice(0, -1) : path, false, isFolder);
    if (node === null) return [];
    if (isFolder) return listLeafNodes(node).map(v2NodeToStoredKey);
    return node.dir ? [] : [v2NodeToStoredKey(node)];
  }

  async write(change: GuardedWrite, signal?: AbortSignal): Promise<KeyWriteResult> {
    this.#hasWritten = true;
    const config = configKey(this.prefix);
    if (change.key !== config) {
      // A v2 write can only be conditional on its own key, so check the config's revision immediately before it.
      const revision = extractRevision(await this.readKey(config));
      if (revision !== change.configRevision) return { outcome: 'stale', key: config, revision };
    }
    if (signal?.aborted) return { outcome: 'aborted' };
    return change.value === null ? this.remove(change) : this.put(change, change.value, change.ttl);
  }

  async listNetworkConfigKeys(): Promise<readonly string[]> {
    const root = await this.#client.get('/', false);
    const folders = (root.node?.nodes ?? []).filter(
      ({ dir, key = '' }) => dir && !KUBERNETES_KEY_FOLDERS.includes(key),
    );
    const replies = await Promise.all(
      folders.map(({ key = '' }) => this.#client.get(key, false, true)),
    );
    const keys = replies.flatMap(({ node }) =>
      listLeafNodes(node ?? undefined).map(v2NodeToStoredKey),
    );
    return findNetworkConfigKeys(keys, this.api);
  }

  async listen(onChange: () => void, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (await this.#client.waitForChange(this.prefix, signal)) onChange();
      else await this.clock.sleep(STORE_POLL_INTERVAL_MS, signal);
    }
  }

  listTlsFaults() {
    return this.#client.endpoints.listTlsFaults();
  }

  isEtcd2(): Promise<boolean> {
    return this.#client.isEtcd2();
  }

  /** Returns whether etcd's JSON gateway shows a node's lease in the v3 store. Returns false if the gateway cannot be read. */
  hasNodeLeaseInV3(): Promise<boolean> {
    return hasV3NodeLease(this.#client);
  }

  close(): void {
    this.#client.close();
  }

  /** Reads one key or folder with a quorum, so that the result is up to date. */
  private readKey(key: string): Promise<V2Reply> {
    return this.#client.get(key, true);
  }

  private async put(
    change: GuardedWrite,
    value: string,
    ttl: GuardedWrite['ttl'],
  ): Promise<KeyWriteResult> {
    const { revision: prevIndex } = change;
    const form = new URLSearchParams({
      value,
      ...(prevIndex === null ? { prevExist: 'false' } : { prevIndex }),
      // With `ttl=0` the key would expire at once.
      ...(ttl ? { ttl: String(ttl) } : {}),
    });

    let wasRetried = false;
    const reply = await this.#client.endpoints.run((endpoint, timeoutMs, mayHaveRun) => {
      wasRetried = mayHaveRun;
      return this.#client.send(endpoint, timeoutMs, 'PUT', change.key, '', form);
    });
    if (reply.errorCode === null) {
      return { outcome: 'done', revision: String(reply.node?.modifiedIndex ?? reply.index) };
    }
    if (![KEY_NOT_FOUND, COMPARE_FAILED, NODE_EXISTS].includes(reply.errorCode)) {
      throw new StoreError(
        'refused',
        `etcd rejected the request to write ${change.key} (error ${reply.errorCode}).`,
      );
    }

    const current = await this.readKey(change.key);
    const revision = extractRevision(current);
    // The write may have failed only because an earlier attempt, whose reply was lost, had succeeded. In that case, a
    // deleted key may already be gone, and any other key has the new value.
    if (wasRetried && change.value === null && revision === null) {
      return { outcome: 'done', revision: current.index };
    }
    const hasWrittenValue =
      revision !== null && revision !== change.revision && current.node?.value === value;
    if (wasRetried && hasWrittenValue) return { outcome: 'done', revision };
    return { outcome: 'stale', key: change.key, revision };
  }

  /**
   * Deletes a key by rewriting its current value with a TTL of one second.
   *
   * A conditional DELETE would stop flanneld up to v0.17 from processing any further events. flanneld handles the
   * expiry correctly, and the key survives if another client rewrites it in the meantime.
   */
  private async remove(change: GuardedWrite): Promise<KeyWriteResult> {
    if (change.revision === null) return this.verifyKeyIsAbsent(change.key);
    const put = await this.put(change, change.liveValue ?? '', 1);
    if (put.outcome !== 'done') return put;

    const deadline =
      this.clock.monotonicMs() + Math.max(this.connection.timeout, EXPIRY_TIMEOUT_MS);
    for (;;) {
      const current = await this.readKey(change.key);
      const revision = extractRevision(current);
      if (revision === null) return { outcome: 'done', revision: current.index };
      if (revision !== put.revision)
        return { outcome: 'stale', key: change.key, revision, hasSetTtl: true };
      if (this.clock.monotonicMs() > deadline) {
        const message = `Timed out while deleting ${change.key}. The key was set to expire after one second, but it still exists.`;
        throw new StoreError('timeout', message, {
          fix: advise`Run ${citeCommand('list')} to check whether the key is gone.`,
        });
      }
      await this.clock.sleep(100);
    }
  }

  /**
   * Removes flannel's empty folders, because etcd 3.6 fails to start while the v2 store contains anything. Call it only after
   * every flanneld has stopped using this store, because flanneld would then miss all later events.
   */
  async removeFolders(): Promise<void> {
    const [, ...segments] = `${this.prefix}/subnets`.split('/');
    for (let depth = segments.length; depth > 0; depth--) {
      const folder = `/${segments.slice(0, depth).join('/')}`;
      const { node } = await this.readKey(folder);
      // An interrupted run may have removed this folder, but not its parents.
      if (node === null) continue;
      if (node.dir !== true || (node.nodes ?? []).length > 0) return;
      if (!(await this.removeFolderIfEmpty(folder))) return;
    }
  }

  /**
   * Deletes a folder. Returns false if the folder is not empty. Keys are deleted by giving them a short TTL, but that
   * fails for a folder on etcd 3.5.30, so this sends a DELETE.
   */
  private async removeFolderIfEmpty(folder: string): Promise<boolean> {
    const { errorCode } = await this.#client.endpoints.run((endpoint, timeoutMs) =>
      this.#client.send(endpoint, timeoutMs, 'DELETE', folder, '?dir=true'),
    );
    if (errorCode === null || errorCode === KEY_NOT_FOUND) return true;
    if (errorCode === FOLDER_NOT_EMPTY) return false;
    throw new StoreError(
      'refused',
      `etcd rejected the request to delete the folder ${folder} (error ${errorCode}).`,
    );
  }

  /**
   * Confirms that a key that is to be deleted is still absent. Keys are normally deleted by rewriting them with a short
   * TTL, but that would create this key, and flanneld would see an empty value.
   */
  private async verifyKeyIsAbsent(key: string): Promise<KeyWriteResult> {
    const current = await this.readKey(key);
    const revision = extractRevision(current);
    return revision === null
      ? { outcome: 'done', revision: current.index }
      : { outcome: 'stale', key, revision };
  }
}

/** Returns the revision of the key in a reply, or null if the key does not exist. */
function extractRevision({ node }: V2Reply): string | null {
  return node && String(node.modifiedIndex);
}
