import type { Clock } from '../../util/clock.ts';
import type { Snapshot, StoreApi, StoredKey } from '../flannel/snapshot.ts';
import type { EtcdChange } from './change.ts';

/**
 * A compare-and-swap write of one etcd key. It succeeds only if that key and flannel's network config are unchanged since they
 * were read.
 */
export interface GuardedWrite
  extends Pick<EtcdChange, 'value' | 'liveValue' | 'revision' | 'configRevision'> {
  readonly key: string;
  /** The whole seconds until the key expires. Without a TTL, the key never expires. */
  readonly ttl?: number | null;
}

/**
 * The outcome of a compare-and-swap write. `stale` means that another client changed `key` first.
 * The store was changed only if the outcome is `done`.
 */
export type KeyWriteResult =
  | { readonly outcome: 'aborted' }
  | { readonly outcome: 'done'; readonly revision: string }
  | {
      readonly outcome: 'stale';
      readonly key: string;
      readonly revision: string | null;
      /** True if a deletion on the v2 store had already given the key its short TTL. */
      readonly hasSetTtl?: true;
    };

/** The error of an etcd member that was passed over because of a TLS fault. The message names the member and the cause. */
export interface TlsFault {
  readonly message: string;
  readonly fix?: string | undefined;
}

/**
 * A store of flannel's keys: etcd v2, etcd v3 or a file.
 *
 * Every implementation guards its writes by revision, and avoids patterns that break a watching flanneld. It writes
 * one lease at a time, waits between writes on v3, and never sends a conditional DELETE on v2.
 */
export interface KeyStore {
  readonly clock: Clock;
  readonly api: StoreApi;
  /** The type and location of the store, e.g. `etcd v3 at https://10.1.10.151:2379`. */
  readonly description: string;
  readonly prefix: string;
  /** The minimum delay in milliseconds between two writes under `subnets/`, which flanneld needs on the v3 store. */
  settle: number;
  /** The reason why the store cannot be written. Null or absent if it is writable. */
  readonly readOnly?: string | null;
  /**
   * Reads a consistent snapshot of all of flannel's keys.
   *
   * @param previous an earlier snapshot, which lets the store skip transferring unchanged keys
   * @throws StoreError
   */
  read(previous?: Snapshot): Promise<Snapshot>;
  /**
   * Reads the remaining TTL of each key, in seconds. Only etcd's v3 store needs this, because its snapshots have no TTLs.
   *
   * @throws StoreError
   */
  readTtls?(keys: readonly StoredKey[]): Promise<Map<string, number>>;
  /**
   * Reads one key under any prefix. If the path ends with a slash, it reads the keys in that folder and its subfolders.
   *
   * @throws StoreError
   */
  readKeys(path: string): Promise<readonly StoredKey[]>;
  /**
   * Writes or deletes one key, unless the signal is aborted before the request is sent.
   *
   * @throws StoreError
   */
  write(change: GuardedWrite, signal?: AbortSignal): Promise<KeyWriteResult>;
  /**
   * Lists the keys, under any prefix, that hold a valid flannel network config.
   *
   * @throws StoreError
   */
  listNetworkConfigKeys(): Promise<readonly string[]>;
  /**
   * Reads the DaemonSets that Kubernetes stores in this etcd. Only the v3 store can have them.
   *
   * @throws StoreError
   */
  readDaemonSets?(): Promise<readonly StoredKey[]>;
  /**
   * Removes flannel's empty folders from a v2 store that no flanneld uses any more.
   *
   * @throws StoreError
   */
  removeFolders?(): Promise<void>;
  /** Lists the TLS faults of the etcd members that were tried, and have not responded since. */
  listTlsFaults?(): readonly TlsFault[];
  /** Returns whether the server of a v2 store reports etcd 2, which has no v3 store. Never throws. */
  isEtcd2?(): Promise<boolean>;
  /**
   * Calls `onChange` whenever flannel's keys may have changed, until the signal is aborted. Changes can be missed
   * while the connection is down. Never throws.
   */
  listen?(onChange: () => void, signal: AbortSignal): Promise<void>;
  close(): void;
}
