import { isDeepStrictEqual } from 'node:util';
import { buildLeasesFromNodes } from '../../../core/leases/from-nodes.ts';
import { type KubeNode, parsePodSubnets } from '../../../core/model/kube-node.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { selectOverlappingSubnets } from '../../../core/plan/gate/change-subnets.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import {
  applyNodeEvent,
  type NodeWatchEvent,
  watchNodes,
} from '../../../providers/kubernetes/watch-nodes.ts';
import { createOverlapTest, parseRange, subnetToRange } from '../../../util/net/overlap.ts';
import { type ClusterIdContext, publishClusterId, readClusterId } from '../cluster-id.ts';
import { indexAddressesBySubnet } from '../ledger/origins.ts';
import { attemptRead, type WatchSession } from '../session.ts';
import { FRESHNESS_MS, LIST_MS_PER_NODE } from '../timing.ts';
import { takeWaitingValues } from './batches.ts';

type NodeFeedContext = ClusterIdContext &
  Pick<
    WatchSession,
    'abortController' | 'clock' | 'lastRelistAt' | 'ledger' | 'recordConnectionStatus' | 'service'
  >;

/** Stands for the name of the Node in a full list or a lost connection. */
const ALL_NODES = '*';

/** Watches the cluster's Nodes, and publishes them to the session. */
export class NodeFeed {
  readonly session: NodeFeedContext;
  readonly provider: KubernetesProvider;
  /** Caches the cluster's Nodes by name. It is null until the first list arrives. */
  nodes: Map<string, KubeNode> | null = null;
  /** Aborting this controller ends the current watch, and starts a new one with a full list. */
  #restart = new AbortController();
  #isRestarting = false;
  #lastEventAt = Number.NEGATIVE_INFINITY;

  constructor(session: NodeFeedContext, provider: KubernetesProvider) {
    this.session = session;
    this.provider = provider;
  }

  /** Follows the Nodes until the session ends. */
  async run(): Promise<void> {
    const sessionSignal = this.session.abortController.signal;
    while (!sessionSignal.aborted) {
      this.#restart = new AbortController();
      const signal = AbortSignal.any([sessionSignal, this.#restart.signal]);
      const events = watchNodes(await this.provider.client(), signal);
      for await (const batch of takeWaitingValues(events)) {
        // A list may come from another cluster. No plan may see its Nodes with the previous ID, or the previous Nodes with its ID.
        if (batch.some(({ kind }) => kind === 'all'))
          publishClusterId(this.session, await readClusterId(this.session));
        // A list can outlast its session, and must not change the conditions of the next one.
        if (sessionSignal.aborted) return;
        this.handleEvents(batch);
      }
    }
  }

  /**
   * Checks that the cached Nodes still match the API server for some pod subnets. A connection can go silent without an error, for
   * example behind a load balancer. If the cache is outdated, the watch is restarted.
   *
   * @param subnets the pod subnets, or parts of them, in CIDR notation
   * @returns false if the cache is outdated, or if the Nodes could not be read again and no event explains the changes
   */
  async isCurrent(subnets: ReadonlySet<string>): Promise<boolean> {
    if (this.#isRestarting) return false;
    const listDurationMs = (this.nodes?.size ?? 0) * LIST_MS_PER_NODE;
    const eventAgeMs = this.session.clock.monotonicMs() - this.#lastEventAt;
    if (eventAgeMs < FRESHNESS_MS + listDurationMs) return true;

    const listed = await this.session.waitForRead(attemptRead(this.provider));
    if (listed === null) return false;
    if (listed.state !== 'read') return this.haveChangedInEvents(subnets);

    const overlapsSubnets = createOverlapTest([...subnets].map(parseRange));
    const hasRelevantSubnet = (node: KubeNode) =>
      parsePodSubnets(node).map(subnetToRange).some(overlapsSubnets);
    const indexHolders = (nodes: Iterable<KubeNode>) => {
      const relevantNodes = [...nodes].filter(hasRelevantSubnet);
      const leases = buildLeasesFromNodes(relevantNodes, this.session.watched.site);
      const holders = [...indexAddressesBySubnet(leases)];
      return new Map(holders.filter(([subnet]) => overlapsSubnets(parseRange(subnet))));
    };
    if (isDeepStrictEqual(indexHolders(listed.value), indexHolders(this.nodes?.values() ?? [])))
      return true;

    const message = 'Listing the Nodes again, because the API server has not reported a change';
    this.session.service.conditions.log('warn', message, { source: 'kubernetes' });
    this.#isRestarting = true;
    this.#restart.abort();
    return false;
  }

  toReadResult(nodes: ReadonlyMap<string, KubeNode>): ObservedState['nodes'] {
    return { state: 'read', at: this.provider.at, value: [...nodes.values()] };
  }

  private haveChangedInEvents(subnets: ReadonlySet<string>): boolean {
    const { formerAddresses, newSubnets } = this.session.ledger.origins.events;
    const changedSubnets = new Set([...formerAddresses.keys(), ...newSubnets]);
    return selectOverlappingSubnets(subnets, changedSubnets).size === subnets.size;
  }

  /** Publishes a burst of events as one update. A Node that changes twice is published twice, so that no state goes unnoticed. */
  handleEvents(events: readonly NodeWatchEvent[]): void {
    const unpublishedNames = new Set<string>();
    const publish = () => {
      if (this.nodes !== null && unpublishedNames.size > 0)
        this.session.updateObserved({ nodes: this.toReadResult(this.nodes) });
      unpublishedNames.clear();
    };

    for (const event of events) {
      const name = getNodeName(event);
      if (name === ALL_NODES || unpublishedNames.has(name)) publish();
      if (this.applyEvent(event)) unpublishedNames.add(name);
      if (name === ALL_NODES) publish();
    }
    publish();
  }

  /** @returns whether the Nodes have changed */
  private applyEvent(event: NodeWatchEvent): boolean {
    const { session } = this;
    session.recordConnectionStatus('kubernetes', event.kind === 'lost' ? event.error : null);
    if (event.kind !== 'lost') this.#lastEventAt = session.clock.monotonicMs();
    if (event.kind === 'all') {
      this.nodes ??= new Map();
      this.#isRestarting = false;
      session.lastRelistAt = session.clock.monotonicMs();
    }
    if (this.nodes === null) return false;

    session.ledger.origins.recordNodes(event, this.nodes);
    return applyNodeEvent(this.nodes, event);
  }
}

function getNodeName(event: NodeWatchEvent): string {
  if (event.kind === 'changed') return event.node.name;
  return event.kind === 'gone' ? event.name : ALL_NODES;
}
