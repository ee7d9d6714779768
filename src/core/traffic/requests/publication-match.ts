// Follows each publication through a BIG-IP as a request would travel: to a virtual server by its address, and to a pool by its host and
// path. The names of pools are only a fallback, because they change between releases of CIS.

import { groupBy } from '../../../util/group-by.ts';
import { once } from '../../../util/once.ts';
import { extractNamespace, findServicePort, type Publication } from '../../cis/publication.ts';
import { listSelectedServices } from '../../cis/readers/ingress-link.ts';
import { type DeviceState, findUnreadPart } from '../../model/bigip/device-state.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import type { PoolMember } from '../../model/bigip/objects.ts';
import type { KubeServicePort } from '../../model/service.ts';
import type { ClusterView } from '../cluster-view.ts';
import { createHiddenPartitionTest } from '../pools/hidden-partitions.ts';
import { PoolUsage } from '../pools/pool-usage.ts';
import { parseDestination } from './destination.ts';
import {
  type Listener,
  type PoolSelector,
  type Selection,
  selectDefaultPool,
} from './selection.ts';

/** The first hop that a publication is missing on the BIG-IP. */
type PublicationGap =
  | 'no-address'
  | 'no-virtual-server'
  | 'no-pool'
  /** The request reaches a pool of another Service, or of another port of its Service. */
  | 'other-service'
  /** The request reaches a pool whose members are outside this cluster. */
  | 'foreign-pool';

export interface PublicationMatch {
  readonly publication: Publication;
  /** `published` says only that requests reach the right pool. It does not say that the pool's members serve them. */
  readonly state: 'published' | 'unpublished' | 'not-checked';
  readonly gap: PublicationGap | null;
  readonly listener: Listener | null;
  readonly selection: Selection | null;
  /** The full paths of the pools that serve the publication. If it is `not-checked`, these are the pools of its Service. */
  readonly pools: readonly string[];
}

const STATES_BEST_FIRST: readonly PublicationMatch['state'][] = [
  'published',
  'not-checked',
  'unpublished',
];

const NOTHING_FOUND = { gap: null, listener: null, selection: null, pools: [] } as const;

export class PublicationMatcher {
  readonly device: DeviceState;
  readonly cluster: ClusterView;
  readonly selector: PoolSelector;
  readonly #membersByPool: ReadonlyMap<string, readonly PoolMember[]>;
  readonly #servicesByPool = new Map<string, ReadonlySet<string>>();

  constructor(device: DeviceState, cluster: ClusterView, selector: PoolSelector) {
    this.device = device;
    this.cluster = cluster;
    this.selector = selector;
    const emptyPools = (device.emptyPools ?? []).map((path): [string, PoolMember[]] => [path, []]);
    this.#membersByPool = new Map([...emptyPools, ...groupBy(device.members, ({ pool }) => pool)]);
  }

  match(publication: Publication): PublicationMatch {
    const match = this.matchVisibleObjects(publication);
    const mayBeHidden = match.state === 'unpublished' && this.mayBeHidden(match);
    return mayBeHidden ? { ...match, state: 'not-checked', gap: null } : match;
  }

  private mayBeHidden({ publication, listener, gap }: PublicationMatch): boolean {
    if (findUnreadPart(this.device, 'pools')) return true;
    // The resource itself shows that it has no address.
    if (gap === 'no-address') return false;

    const partition = publication.partition ?? (listener && getPartition(listener.path));
    return this.#getHiddenPartitionTest()(partition);
  }

  private matchVisibleObjects(publication: Publication): PublicationMatch {
    const { poolPath, address, isAddressHidden, host, port, partition } = publication;
    const base = { ...NOTHING_FOUND, publication };
    if (poolPath !== undefined) return this.matchLabelledPool(publication, poolPath);
    if (address === null && !isAddressHidden)
      return { ...base, state: 'unpublished', gap: 'no-address' };
    if (!this.selector.areListenersKnown)
      return {
        ...base,
        state: 'not-checked',
        pools: this.listPoolsOfService(publication, partition),
      };

    if (address !== null)
      return this.matchListeners(
        publication,
        this.selector.findListeners({ ...publication, address }),
      );
    // The BIG-IP has no rule for the host of a default backend, a TransportServer or an IngressLink.
    if (host !== null && publication.scheme !== null && !publication.isDefaultBackend) {
      const listeners = this.selector.findListenersByHost(host, port);
      if (listeners.length > 0 || this.selector.areHostsKnown())
        return this.matchListeners(publication, listeners);
    }
    return this.matchWithoutAddress(publication);
  }

  private matchLabelledPool(publication: Publication, poolPath: string): PublicationMatch {
    const base = { ...NOTHING_FOUND, publication };
    const members = this.#membersByPool.get(poolPath);
    if (members === undefined) return { ...base, state: 'unpublished', gap: 'no-pool' };

    const directory = this.cluster.getServiceDirectory();
    return directory.isDisplaced(publication.resource.name, poolPath, members)
      ? { ...base, state: 'unpublished', gap: 'other-service' }
      : { ...base, state: 'published', pools: [poolPath] };
  }

  /** A pool of the Service may belong to another resource, so it leaves the result open. */
  private matchWithoutAddress(publication: Publication): PublicationMatch {
    const mayUsePort = (pool: string) => {
      const frontends = this.#getUsage().listFrontends(pool);
      const ports = frontends.map(({ destination = '' }) => parseDestination(destination)?.port);
      return (
        ports.length === 0 || publication.port === null || ports.includes(`${publication.port}`)
      );
    };
    const pools = this.listPoolsOfService(publication, publication.partition).filter(mayUsePort);
    return pools.length > 0
      ? { ...NOTHING_FOUND, publication, state: 'not-checked', pools }
      : { ...NOTHING_FOUND, publication, state: 'unpublished', gap: 'no-pool' };
  }

  private matchListeners(
    publication: Publication,
    listeners: readonly Listener[],
  ): PublicationMatch {
    const matches = listeners.map((listener) => this.matchListener(publication, listener));
    const [best] = STATES_BEST_FIRST.flatMap((state) =>
      matches.filter((match) => match.state === state),
    );
    return (
      best ?? { ...NOTHING_FOUND, publication, state: 'unpublished', gap: 'no-virtual-server' }
    );
  }

  private matchListener(publication: Publication, listener: Listener): PublicationMatch {
    const selection = this.select(publication, listener);
    const base = { ...NOTHING_FOUND, publication, listener, selection };
    const selectedPools = selection.pools.map(({ path }) => path);

    // CIS leaves a backend without weight out of the split, which is what the resource asks for.
    if (publication.weight === 0 && selection.isSplit && selectedPools.length > 0)
      return { ...base, state: 'published' };

    const pools = this.filterServingPools(publication, listener, selectedPools);
    if (pools.length > 0) return { ...base, state: 'published', pools };

    if (selection.doubt !== null) {
      const candidates = this.listPoolsOfService(publication, getPartition(listener.path));
      if (candidates.length > 0 || selection.doubt === 'unread')
        return { ...base, state: 'not-checked', pools: candidates };
    }
    return {
      ...base,
      state: 'unpublished',
      gap: selectedPools.length > 0 ? 'other-service' : 'no-pool',
    };
  }

  /** A default backend is published if it is the default pool, even while the rules leave it no request. */
  private select(publication: Publication, listener: Listener): Selection {
    if (!publication.isDefaultBackend || listener.pool === null)
      return this.selector.select(listener, publication);
    return selectDefaultPool(listener);
  }

  /** Prefers the pools that are known to belong to the Service. Without one, a pool that belongs to no known Service will do. */
  private filterServingPools(
    publication: Publication,
    listener: Listener,
    pools: readonly string[],
  ): readonly string[] {
    const { service } = publication;
    const poolsOfService = pools.filter(
      (pool) => this.isPoolOfBackend(pool, publication) && !this.isForOtherPort(pool, publication),
    );
    if (poolsOfService.length > 0) return poolsOfService;

    const isInOtherCluster =
      service === null && publication.watchers.some((cis) => cis.multiCluster);
    if (isInOtherCluster) return pools;

    // CIS creates a pool in the partition of its virtual server.
    const partition = getPartition(listener.path);
    return pools.filter(
      (pool) => this.listServices(pool).size === 0 && getPartition(pool) === partition,
    );
  }

  /** An IngressLink names no Service if its selector matches several, or if the Services were not read. */
  private isPoolOfBackend(pool: string, { service, resource }: Publication): boolean {
    const poolServices = this.listServices(pool);
    if (service !== null) return poolServices.has(service);
    if (resource.serviceSelector === undefined) return false;

    return poolServices
      .values()
      .filter((name) => extractNamespace(name) === extractNamespace(resource.name))
      .map((name) => this.cluster.getServiceDirectory().get(name))
      .some((candidate) => !candidate || listSelectedServices(resource, [candidate]).length > 0);
  }

  private isForOtherPort(pool: string, publication: Publication): boolean {
    const directory = this.cluster.getServiceDirectory();
    const service = directory.get(publication.service ?? '');
    const wantedPort = service && findServicePort(service, publication.servicePort);
    // The number of a named target port is not in the Service.
    if (!service || typeof wantedPort?.targetPort !== 'number') return false;

    const members = this.#membersByPool.get(pool) ?? [];
    const isUsed = ({ targetPort, nodePort }: KubeServicePort) =>
      members.some(({ port }) => port !== undefined && (port === targetPort || port === nodePort));
    // Several Services can select the same pods on different ports.
    const knownPorts = [...this.listServices(pool)].flatMap(
      (name) => directory.get(name)?.ports ?? [],
    );
    return !isUsed(wantedPort) && knownPorts.some(isUsed);
  }

  private listPoolsOfService({ service }: Publication, partition: string | null): string[] {
    const pools = (this.#getPoolsByService().get(service ?? '') ?? []).map(({ pool }) => pool);
    return pools.filter((pool) => partition === null || getPartition(pool) === partition);
  }

  /** Lists the Services to which a pool's labels, name or members tie it. */
  private listServices(pool: string): ReadonlySet<string> {
    const { cluster } = this;
    return this.#servicesByPool.getOrInsertComputed(pool, () =>
      cluster
        .getServiceDirectory()
        .listPossibleServices(pool, this.#membersByPool.get(pool) ?? [], cluster.isNodeAddress),
    );
  }

  readonly #getHiddenPartitionTest = once(() => createHiddenPartitionTest(this.device));

  readonly #getUsage = once(() => new PoolUsage(this.device));

  readonly #getPoolsByService = once(() => {
    const ties = [...this.#membersByPool.keys()].flatMap((pool) =>
      [...this.listServices(pool)].map((service) => ({ pool, service })),
    );
    return groupBy(ties, ({ service }) => service);
  });
}

/** Indexes the publications that are on the BIG-IP by the pools that serve them. */
export function indexPublicationsByPool(
  matches: readonly PublicationMatch[],
): ReadonlyMap<string, readonly Publication[]> {
  const publicationsByPool = new Map<string, Publication[]>();
  for (const { publication, pools } of matches.filter(({ state }) => state === 'published')) {
    for (const pool of pools) {
      publicationsByPool.getOrInsert(pool, []).push(publication);
    }
  }
  return publicationsByPool;
}

/** A standby cluster can have the same manifests as the cluster that the BIG-IP serves. Only in multi-cluster mode are foreign pools intended. */
export function rejectForeignPools(
  match: PublicationMatch,
  foreignPools: ReadonlySet<string>,
): PublicationMatch {
  const { state, pools, publication } = match;
  const isServedElsewhere = pools.length > 0 && pools.every((pool) => foreignPools.has(pool));
  const isMultiCluster = publication.watchers.some(({ multiCluster }) => multiCluster);
  return state === 'published' && isServedElsewhere && !isMultiCluster
    ? { ...match, state: 'unpublished', gap: 'foreign-pool' }
    : match;
}
