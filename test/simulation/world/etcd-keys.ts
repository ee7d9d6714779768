/** flannel's keys in an etcd in memory. They follow the views of a lease source. */
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease } from '../../support/sites.ts';
import { IPV6_CLUSTER_CIDR, toIpv6NodeAddress } from './addresses.ts';
import type { NodeRecord } from './cluster.ts';
import { FIRST_CLUSTER_ID, type View } from './lease-source.ts';

export const ETCD_CONFIG_KEY = `${ETCD_PREFIX}/config`;

/** A restored snapshot sets the revision back by this much, which is more than a history advances it. */
const RESTORED_REVISIONS = 1_000;

/** Returns flannel's network config as JSON. */
export function renderNetworkConfig(isDualStack = false): string {
  const ipv6 = isDualStack ? { EnableIPv6: true, IPv6Network: IPV6_CLUSTER_CIDR } : {};
  return JSON.stringify({ ...JSON.parse(CONFIG_VALUE), ...ipv6 });
}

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
  revision = 100 * RESTORED_REVISIONS;
  clusterId = FIRST_CLUSTER_ID;
  isDown = false;

  constructor(isDualStack = false) {
    this.write(ETCD_CONFIG_KEY, renderNetworkConfig(isDualStack));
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

  /** A client can tell a snapshot or another cluster from events: by an outage, a lower revision or another cluster ID. */
  show({ records, source, clusterId, breaksWatches }: View): void {
    const wasDown = this.isDown;
    this.isDown = records === null;
    if (records === null) return;

    this.clusterId = clusterId;
    if (source === 'snapshot' && breaksWatches && !wasDown) {
      this.revision -= RESTORED_REVISIONS;
      for (const { key, value, expires } of [...this.keys.values()])
        this.write(key, value, expires);
    }

    const leases = new Map(records.filter(({ subnets }) => subnets.length > 0).map(renderLease));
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

/** Returns the key and the value of a node's lease. A dual-stack node has one lease for both of its subnets. */
function renderLease({ subnets, address, mac }: NodeRecord): [string, string] {
  const key = `${ETCD_PREFIX}/subnets/${subnets.join('&').replaceAll('/', '-')}`;
  const lease = JSON.parse(nodeLease(address, mac));
  const ipv6 = { PublicIPv6: toIpv6NodeAddress(address), BackendV6Data: lease.BackendData };
  return [key, JSON.stringify(subnets.length > 1 ? { ...lease, ...ipv6 } : lease)];
}
