/** Everything that flannel-bigip talks to: the cluster, the store of its leases, and the BIG-IPs. */
import { FakeClock } from '../../support/fake-clock.ts';
import type { SiteOptions } from '../histories/history.ts';
import { Cluster } from './cluster.ts';
import { EtcdKeys } from './etcd-keys.ts';
import { DEFAULT_GATEWAY, POD_ROUTER } from './forwarding.ts';
import { KubernetesApi } from './kubernetes-api.ts';
import { LeaseSource } from './lease-source.ts';
import { Unit } from './unit.ts';

export const SITE_NAME = 'site-a';
export const NEIGHBOUR_NAME = 'site-b';
export const OWNER_TAG = `flannel-bigip ${SITE_NAME}`;

export function formatManualRouteName(subnet: string): string {
  return `manual-${subnet.replace('/', '-')}`;
}

export class World {
  readonly clock = new FakeClock(new Date('2030-01-01T00:00:00Z'));
  readonly cluster = new Cluster(this.clock, '10.244', 10);
  readonly leaseSource = new LeaseSource(this.clock, this.cluster);
  readonly store: EtcdKeys | KubernetesApi;
  /** The API server of the second site, whose cluster never changes. */
  readonly neighbourApi = new KubernetesApi(this.clock, false);
  /** The BIG-IPs in the site file. */
  readonly units: readonly Unit[];
  /** What has happened so far, for the report of a failure. */
  readonly trace: string[] = [];
  /** The time at which the last temporary fault ends. */
  faultsEndAt = 0;
  bigipLeaseDeletionCount = 0;

  constructor(readonly options: SiteOptions) {
    const { clock, cluster, leaseSource } = this;
    this.store =
      options.leases === 'etcd'
        ? new EtcdKeys()
        : new KubernetesApi(clock, options.leases === 'calico');
    const indexes = options.units === 'pair' ? [0, 1] : [0];
    this.units = indexes.map((index) => new Unit(index, options, clock, cluster));
    for (const unit of this.units) unit.peer = this.units.find((other) => other !== unit) ?? null;

    for (let count = 0; count < options.nodeCount; count++) cluster.join();
    leaseSource.onChange = (view) => this.store.show(view);
    cluster.onChange = () => {
      leaseSource.recordClusterChange();
      for (const unit of this.units) unit.probePods();
    };
    cluster.onChange();

    for (const unit of this.units) this.#createInitialRoutes(unit);
    if (options.hasNeighbour) this.#createNeighbourCluster();
  }

  get now(): number {
    return this.clock.monotonicMs();
  }

  log(message: string): void {
    this.trace.push(`${(this.now / 1000).toFixed(2).padStart(8)} s  ${message}`);
  }

  /** Records that a fault begins now, and returns its duration in milliseconds. */
  beginFault(seconds: number): number {
    this.faultsEndAt = Math.max(this.faultsEndAt, this.now + seconds * 1000);
    return seconds * 1000;
  }

  #createInitialRoutes(unit: Unit): void {
    const { widerRoute, start } = this.options;
    if (widerRoute === 'default')
      unit.setRoute('0.0.0.0/0', { name: 'default', gw: DEFAULT_GATEWAY });
    if (widerRoute === 'working') unit.setRoute('10.244.0.0/16', { name: 'pods', gw: POD_ROUTER });
    for (const { subnets, address } of start === 'manual' ? this.cluster.records : []) {
      for (const subnet of subnets)
        unit.setRoute(subnet, { name: formatManualRouteName(subnet), gw: address });
    }
    unit.save();
  }

  #createNeighbourCluster(): void {
    const neighbour = new Cluster(this.clock, '10.245', 200);
    neighbour.join();
    neighbour.join();
    this.neighbourApi.show({ since: 0, records: neighbour.records, breaksWatches: false });
  }
}
