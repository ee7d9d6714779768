/** flannel's keys in an etcd in memory. They follow the views of a lease source. */
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease } from '../../support/sites.ts';
import type { View } from './lease-source.ts';

export const ETCD_CONFIG_KEY = `${ETCD_PREFIX}/config`;

interface EtcdKey {
  readonly key: string;
  readonly value: string;
  readonly revision: string;
  /** The leases of nodes expire. The network config and the leases of BIG-IPs do not. */
  readonly expires: boolean;
  readonly ttl: null;
}

export class EtcdKeys {
  readonly keys = new Map<string, EtcdKey>();
  readonly listeners = new Set<() => void>();
  revision = 0;
  isDown = false;

  constructor() {
    this.write(ETCD_CONFIG_KEY, CONFIG_VALUE);
  }

  listBigipLeases(): string[] {
    const permanentKeys = [...this.keys.values()].filter(({ expires }) => !expires);
    return permanentKeys.map(({ key }) => key).filter((key) => key !== ETCD_CONFIG_KEY);
  }

  deleteBigipLeases(): void {
    for (const key of this.listBigipLeases()) this.write(key, null);
  }

  giveBigipLeasesToNodes(): void {
    for (const [index, key] of this.listBigipLeases().entries()) {
      this.write(key, nodeLease(`10.1.10.${200 + index}`, `5a:7d:2e:91:fe:0${index}`), true);
    }
  }

  show({ records }: View): void {
    this.isDown = records === null;
    if (records === null) return;

    const leases = new Map<string, string>();
    for (const { subnets, address, mac } of records) {
      for (const subnet of subnets) {
        leases.set(`${ETCD_PREFIX}/subnets/${subnet.replace('/', '-')}`, nodeLease(address, mac));
      }
    }
    for (const { key, expires } of this.keys.values()) {
      if (expires && !leases.has(key)) this.write(key, null);
    }
    for (const [key, value] of leases) {
      if (this.keys.get(key)?.value !== value) this.write(key, value, true);
    }
  }

  /** @param value null deletes the key */
  write(key: string, value: string | null, expires = false): void {
    const revision = String(++this.revision);
    if (value === null) this.keys.delete(key);
    else this.keys.set(key, { key, value, revision, expires, ttl: null });
    for (const listener of this.listeners) listener();
  }
}
