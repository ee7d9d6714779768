import type { Snapshot } from '../../../src/core/flannel/snapshot.ts';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../../src/core/model/key-store.ts';
import { StoreError } from '../../../src/providers/etcd/errors.ts';
import type { Clock } from '../../../src/util/clock.ts';
import { ETCD_CONFIG_KEY, type EtcdKeys } from '../world/etcd-keys.ts';

interface Connection {
  /** Resolves when a request arrives at etcd. A poll is one of the reads that a watch repeats every second. */
  travel(isPoll: boolean): Promise<void>;
  onWrite(key: string): void;
}

/** The connection of one process to the etcd in memory. */
export class MemoryKeyStore implements KeyStore {
  private readonly etcd: EtcdKeys;
  readonly prefix: string;
  readonly clock: Clock;
  private readonly connection: Connection;
  readonly api = 'v3';
  readonly description = 'etcd v3 in memory';
  settle = 0;

  constructor(etcd: EtcdKeys, prefix: string, clock: Clock, connection: Connection) {
    this.etcd = etcd;
    this.prefix = prefix;
    this.clock = clock;
    this.connection = connection;
  }

  async read(previous?: Snapshot): Promise<Snapshot> {
    await this.#reachEtcd(previous !== undefined);
    const { keys, clusterId } = this.etcd;
    const revision = String(this.etcd.revision);
    if (previous?.revision === revision && previous.clusterId === clusterId) return previous;

    const leases = [...keys.values()]
      .filter(({ key }) => key !== ETCD_CONFIG_KEY)
      .sort((a, b) => (a.key < b.key ? -1 : 1));
    const config = keys.get(ETCD_CONFIG_KEY) ?? null;
    return { api: this.api, prefix: this.prefix, revision, clusterId, config, leases };
  }

  async write({ key, value, ttl, revision }: GuardedWrite): Promise<KeyWriteResult> {
    await this.#reachEtcd(false);
    const currentRevision = this.etcd.keys.get(key)?.revision ?? null;
    if (currentRevision !== revision) return { outcome: 'stale', key, revision: currentRevision };

    this.connection.onWrite(key);
    this.etcd.write(key, value, Boolean(ttl));
    return { outcome: 'done', revision: String(this.etcd.revision) };
  }

  async readKeys(): Promise<never> {
    throw new Error('The simulation has no prefix that needs keys outside its network.');
  }

  async listNetworkConfigKeys(): Promise<readonly string[]> {
    return [ETCD_CONFIG_KEY];
  }

  async listen(onChange: () => void, signal: AbortSignal): Promise<void> {
    const listener = () => this.clock.startTimer(1, onChange);
    this.etcd.listeners.add(listener);
    signal.addEventListener('abort', () => this.etcd.listeners.delete(listener));
  }

  close(): void {}

  async #reachEtcd(isPoll: boolean): Promise<void> {
    await this.connection.travel(isPoll);
    if (this.etcd.isDown) throw new StoreError('unreachable', 'etcd refused the connection.');
  }
}
