/** Everything that flannel-bigip talks to: the cluster, the store of its leases, and the BIG-IPs. */
import { FakeClock } from '../../support/fake-clock.ts';
import type { SiteOptions } from '../histories/history.ts';
import { Cluster } from './cluster.ts';
import { EtcdKeys } from './etcd-keys.ts';
import { createForeignServer, type ForeignServer } from './foreign-server.ts';
import { DEFAULT_GATEWAY, POD_ROUTER } from './forwarding.ts';
import { KubernetesApi } from './kubernetes-api.ts';
import { FIRST_CLUSTER_ID, LeaseSource, type View } from './lease-source.ts';
import { Unit } from './unit.ts';
import { Workload } from './workload.ts';

export const SITE_NAME = 'site-a';
export const NEIGHBOUR_NAME = 'site-b';
export const OWNER_TAG = `flannel-bigip ${SITE_NAME}`;

export function formatManualRouteName(subnet: string): string {
  return `manual-${subnet.replace(/[:/]/g, '-')}`;
}

export class World {
  readonly options: SiteOptions;
  readonly clock = new FakeClock(new Date('2030-01-01T00:00:00Z'));
  readonly cluster: Cluster;
  readonly workload: Workload;
  readonly foreignServer: ForeignServer | null;
  readonly leaseSource: LeaseSource;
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
  /** The value of `clusterId`, if the site file has that key. */
  declaredClusterId = FIRST_CLUSTER_ID;

  constructor(options: SiteOptions) {
    this.options = options;
    const { clock } = this;
    const cluster = new Cluster(clock, '10.244', 10, options.isDualStack);
    const workload = new Workload(options, cluster, () => this.now);
    const leaseSource = new LeaseSource(clock, cluster, options.otherCluster);
    this.cluster = cluster;
    this.workload = workload;
    this.foreignServer = options.foreignServer ? createForeignServer(options.foreignServer) : null;
    this.leaseSource = leaseSource;
    this.store =
      options.leases === 'etcd'
        ? new EtcdKeys(options.isDualStack)
        : new KubernetesApi(clock, options.leases === 'calico', options.isDualStack);
    if (this.store instanceof KubernetesApi) this.#publishWorkload(this.store);
    const indexes = options.units === 'pair' ? [0, 1] : [0];
    this.units = indexes.map((index) => new Unit(index, options, clock, this));
    for (const unit of this.units) unit.peer = this.units.find((other) => other !== unit) ?? null;

    for (let count = 0; count < options.nodeCount; count++) cluster.join();
    leaseSource.onChange = (view) => this.store.show(view);
    cluster.onChange = () => {
      leaseSource.recordClusterChange();
      for (const unit of this.units) unit.probeMembers();
    };
    cluster.onChange();

    for (const unit of this.units) this.#createInitialRoutes(unit);
    if (options.hasNeighbour) this.#createNeighbourCluster();
  }

  get now(): number {
    return this.clock.monotonicMs();
  }

  get canListEndpoints(): boolean {
    return this.options.leases !== 'etcd' && this.options.denied !== 'services-and-slices';
  }

  /** Returns whether a read of a view shows another cluster ID than the one in the site file. */
  showsUnexpectedId({ clusterId }: View): boolean {
    const { hasClusterId = false, leases, denied } = this.options;
    const isReadable = leases === 'etcd' || denied === undefined;
    return hasClusterId && isReadable && clusterId !== this.declaredClusterId;
  }

  log(message: string): void {
    this.trace.push(`${(this.now / 1000).toFixed(2).padStart(8)} s  ${message}`);
  }

  /** Records that a fault begins now, and returns its duration in milliseconds. */
  beginFault(seconds: number, unit?: Unit): number {
    const endsAt = this.now + seconds * 1000;
    this.faultsEndAt = Math.max(this.faultsEndAt, endsAt);
    if (unit) unit.faultsEndAt = Math.max(unit.faultsEndAt, endsAt);
    return seconds * 1000;
  }

  #publishWorkload({ listers, deniedResources }: KubernetesApi): void {
    const { workload, leaseSource } = this;
    listers.set('endpointslices', () => workload.buildSlices(leaseSource.view));
    listers.set('services', () => [
      workload.buildService(leaseSource.view),
      buildApiService(leaseSource.view),
    ]);
    if (this.options.denied) deniedResources.add('services');
    if (!this.canListEndpoints) deniedResources.add('endpointslices');
  }

  #createInitialRoutes(unit: Unit): void {
    const { widerRoute, start } = this.options;
    if (widerRoute === 'default')
      unit.setRoute('0.0.0.0/0', { name: 'default', gw: DEFAULT_GATEWAY });
    if (widerRoute === 'summary')
      unit.setRoute('10.244.0.0/16', { name: 'summary', gw: DEFAULT_GATEWAY });
    if (widerRoute === 'working') unit.setRoute('10.244.0.0/16', { name: 'pods', gw: POD_ROUTER });
    for (const { subnets, address } of start === 'manual' ? this.cluster.records : []) {
      for (const subnet of subnets)
        unit.setRoute(subnet, { name: formatManualRouteName(subnet), gw: address });
    }
    const server = this.foreignServer;
    if (server?.kind === 'pod-of-other-cluster')
      unit.setRoute(server.subnet, { name: 'other-cluster', gw: server.gateway });
    unit.save();
  }

  #createNeighbourCluster(): void {
    const neighbour = new Cluster(this.clock, '10.245', 200);
    neighbour.join();
    neighbour.join();
    this.neighbourApi.show({
      since: 0,
      records: neighbour.records,
      source: 'truth',
      clusterId: 'neighbour',
      breaksWatches: false,
    });
  }
}

function buildApiService({ clusterId }: View): object {
  return {
    metadata: { name: 'kubernetes', namespace: 'default', uid: clusterId },
    spec: { type: 'ClusterIP', ports: [{ name: 'https', port: 443, targetPort: 6443 }] },
  };
}
