/** Decides what the store of the leases serves: the truth, an old snapshot, another cluster or nothing. */
import type { FakeClock } from '../../support/fake-clock.ts';
import type { SiteOptions } from '../histories/history.ts';
import { formatPodSubnet } from './addresses.ts';
import { type Cluster, NOT_READY_DELAY_MS, type NodeRecord } from './cluster.ts';

export const FIRST_CLUSTER_ID = 'c1';

/** Two clusters have their own machines, but a node of the other cluster may have the address and subnets of one of the site's nodes. */
export const MAX_SHARED_ADDRESSES = 1;

/** The site's cluster never grows enough to allocate the subnet with this index. */
const FIRST_UNKNOWN_SUBNET_INDEX = 70;

/** What a read of the store shows from a point in time until the next view. */
export interface View {
  readonly since: number;
  /** Null while the store is down. */
  readonly records: readonly NodeRecord[] | null;
  /** Whose records these are. */
  readonly source: 'truth' | 'snapshot' | 'other-cluster';
  /** etcd's cluster ID, or the UID of the Service `default/kubernetes`. */
  readonly clusterId: string;
  /** True if no events lead to this view from the previous one, so that a watch must list again. */
  readonly breaksWatches: boolean;
}

export class LeaseSource {
  private readonly clock: FakeClock;
  private readonly cluster: Cluster;
  private readonly otherCluster: SiteOptions['otherCluster'];
  /** Every view so far, oldest first. */
  readonly views: View[] = [];
  onChange: (view: View) => void = () => undefined;
  /** The true records after each change of the cluster, from which snapshots are taken. */
  readonly #pastRecords: (readonly NodeRecord[])[] = [];
  /** The records that are served in place of the true ones. */
  #falseRecords: readonly NodeRecord[] | null = null;
  #source: View['source'] = 'truth';
  #servedOtherCluster: readonly NodeRecord[] | null = null;
  #clusterIdCount = 1;
  #ownClusterId = FIRST_CLUSTER_ID;
  #otherClusterId = '';
  #downUntil = 0;
  #cancelTimers: (() => void)[] = [];

  constructor(clock: FakeClock, cluster: Cluster, otherCluster: SiteOptions['otherCluster'] = {}) {
    this.clock = clock;
    this.cluster = cluster;
    this.otherCluster = otherCluster;
  }

  get view(): View {
    const view = this.views.at(-1);
    if (view === undefined) throw new Error('The store has not started.');
    return view;
  }

  get records(): readonly NodeRecord[] | null {
    return this.views.at(-1)?.records ?? null;
  }

  get ownClusterId(): string {
    return this.#ownClusterId;
  }

  /** Until the store first serves the other cluster, that cluster grows with the site's cluster. */
  get otherClusterRecords(): readonly NodeRecord[] {
    return this.#servedOtherCluster ?? this.#buildOtherCluster(null);
  }

  /** Lists the views that a read could have shown at or after a point in time. */
  listViewsSince(time: number): View[] {
    return this.views.slice(
      Math.max(
        0,
        this.views.findLastIndex(({ since }) => since < time),
      ),
    );
  }

  recordClusterChange(): void {
    this.#pastRecords.push(this.cluster.records);
    if (this.#falseRecords === null) this.#publish(false);
  }

  renewClusterId(): void {
    this.#ownClusterId = this.#createClusterId();
    this.#publish(true);
  }

  fail(durationMs: number): void {
    this.#downUntil = Math.max(this.#downUntil, this.clock.monotonicMs() + durationMs);
    this.#publish(true);
    this.clock.startTimer(durationMs, () => this.#publish(true));
  }

  /** Serves an earlier state. Kubernetes soon notices which of its Nodes are dead. In the end, the nodes register again. */
  serveSnapshot(changesAgo: number, durationMs: number | null): void {
    const snapshot = this.#pastRecords.at(-1 - changesAgo) ?? this.#pastRecords[0] ?? [];
    this.#serveFalseRecords(snapshot, durationMs, 'snapshot');

    const isRunning = (name: string) =>
      this.cluster.machines.some((machine) => machine.record.name === name && machine.isRunning);
    const updateReadiness = () => {
      this.#falseRecords = snapshot.map((record) => ({
        ...record,
        isReady: isRunning(record.name),
      }));
      this.#publish(false);
    };
    this.#cancelTimers.push(this.clock.startTimer(NOT_READY_DELAY_MS, updateReadiness));
  }

  /** Serves a cluster that has the same subnets on other machines, except that one node has the same address too. */
  serveOtherCluster(sharedNode: NodeRecord | null, durationMs: number | null): void {
    this.#otherClusterId = this.#createClusterId();
    this.#servedOtherCluster = this.#buildOtherCluster(sharedNode);
    this.#serveFalseRecords(this.#servedOtherCluster, durationMs, 'other-cluster');
  }

  #createClusterId(): string {
    return `c${++this.#clusterIdCount}`;
  }

  #buildOtherCluster(sharedNode: NodeRecord | null): NodeRecord[] {
    const { nodeCount, unknownSubnetCount = 0 } = this.otherCluster ?? {};
    const { machines } = this.cluster;
    const buildNode = (index: number, subnets: readonly string[]) => ({
      name: `other-${index}`,
      uid: `other-uid-${index}`,
      address: `10.1.10.${150 + index}`,
      mac: `5a:7d:2e:91:ff:${(16 + index).toString(16)}`,
      subnets,
      isReady: true,
    });

    const nodesWithSameSubnets = machines
      .map(({ record, isLeftover }, index) => ({
        ...buildNode(index, isLeftover ? [] : record.subnets),
        ...(record === sharedNode && { address: record.address }),
      }))
      .filter(({ subnets }) => subnets.length > 0);
    const nodesWithUnknownSubnets = Array.from({ length: unknownSubnetCount }, (_, offset) =>
      buildNode(machines.length + offset, [formatPodSubnet(FIRST_UNKNOWN_SUBNET_INDEX + offset)]),
    );
    return [...nodesWithSameSubnets.slice(0, nodeCount), ...nodesWithUnknownSubnets];
  }

  #serveFalseRecords(
    records: readonly NodeRecord[],
    durationMs: number | null,
    source: View['source'],
  ): void {
    this.#cancelPendingChanges();
    this.#falseRecords = records;
    this.#source = source;
    this.#publish(true);
    if (durationMs === null) return;

    const serveTruth = () => {
      this.#cancelPendingChanges();
      this.#falseRecords = null;
      this.#source = 'truth';
      this.#publish(source === 'other-cluster');
    };
    this.#cancelTimers.push(this.clock.startTimer(durationMs, serveTruth));
  }

  #cancelPendingChanges(): void {
    for (const cancel of this.#cancelTimers) cancel();
    this.#cancelTimers = [];
  }

  #publish(breaksWatches: boolean): void {
    const since = this.clock.monotonicMs();
    const records = since < this.#downUntil ? null : (this.#falseRecords ?? this.cluster.records);
    const clusterId = this.#source === 'other-cluster' ? this.#otherClusterId : this.#ownClusterId;
    const view = { since, records, clusterId, source: this.#source, breaksWatches };
    this.views.push(view);
    this.onChange(view);
  }
}
