/** Evaluates one read of a BIG-IP's pools as `doctor` does, and summarizes the result for the log and the metrics. Nothing here does I/O. */

import type { Lease } from '../../flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { resolveSite } from '../../leases/resolve-site.ts';
import { getKnownNodes, getObservedDevice, type ObservedState } from '../../model/state.ts';
import { findNodeNamesByLease } from '../../plan/nodes/node-names.ts';
import { viewCluster } from '../../plan/nodes/node-reservations.ts';
import type { Site } from '../../site/site.ts';
import { formatMemberKey, isMarkedDown } from '../../traffic/member-state.ts';
import type { PoolDifference } from '../../traffic/pool-differences.ts';
import type { Member, Pool } from '../../traffic/pools.ts';
import { listDownNodes, Traffic } from '../../traffic/traffic.ts';

/** A node or pool whose monitored members are all down. */
export interface Outage {
  /** `unready-pool` is a pool that is down because Kubernetes reports that its pods are not ready. */
  readonly kind: 'node' | 'pool' | 'unready-pool';
  /** The name of the node, or the full path of the pool. */
  readonly name: string;
  /** The pool, address and port of each member that is down. */
  readonly members: readonly string[];
  /**
   * The number of `members` that were also down in the previous read. A single read can mistake a starting or stopping pod for a network
   * outage, because a BIG-IP monitor reacts faster than the pod's readiness probe, and EndpointSlices are read later than pools.
   */
  readonly confirmedCount: number;
}

export interface PoolStatus {
  /** The pools with members in this cluster. */
  readonly pools: readonly Pool[];
  /** The paths of the pools that are ours, so that the next read still knows them if they have become empty. */
  readonly ownedPools: ReadonlySet<string>;
  /** The names of the nodes on which a member is up. */
  readonly upNodes: ReadonlySet<string>;
  readonly outages: readonly Outage[];
  /** How each pool's members differ from the pods of its Service. Null if the EndpointSlices were not read. */
  readonly differences: readonly PoolDifference[] | null;
}

/**
 * @param observed includes the BIG-IP's pool members
 * @param previous the result of the previous read
 */
export function summarizePools(
  bigipName: string,
  siteFromFile: Site,
  observed: ObservedState,
  previous: PoolStatus | null,
): PoolStatus {
  const site = resolveSite(siteFromFile, observed);
  const bigip = site.bigips.find(({ name }) => name === bigipName);
  const device = getObservedDevice(observed, bigipName);
  if (!bigip || !device) throw new Error(`${bigipName} was not read`);

  const cluster = viewCluster(observed, site);
  const traffic = new Traffic(bigip, device, cluster, { rememberedPools: previous?.ownedPools });
  const nodeNames = mapLeaseNamesToNodeNames(site, observed, cluster.leases);
  const nameNode = (leaseName: string) => nodeNames.get(leaseName) ?? leaseName;

  const previousMembers = new Map(
    previous?.outages.map((outage) => [formatOutageKey(outage), new Set(outage.members)]),
  );
  const toOutage = (kind: Outage['kind'], name: string, evidence: readonly Member[]) => {
    const members = evidence.filter(isMarkedDown).map(formatMemberKey);
    const earlierMembers = previousMembers.get(formatOutageKey({ kind, name }));
    const confirmedCount = members.filter((member) => earlierMembers?.has(member)).length;
    return { kind, name, members, confirmedCount };
  };
  const nodeOutages = listDownNodes(traffic).map(({ node, evidence }) =>
    toOutage('node', nameNode(node), evidence.members),
  );
  const poolOutages = traffic.clusterPools
    .filter(({ state }) => state === 'down' || state === 'not-ready')
    .map(({ path, state, clusterMembers }) =>
      toOutage(state === 'down' ? 'pool' : 'unready-pool', path, clusterMembers),
    );

  const upNodes = [...traffic.nodes.values()].filter(({ evidence }) => evidence.monitor === 'up');
  return {
    pools: traffic.clusterPools,
    ownedPools: collectOwnedPools(traffic),
    upNodes: new Set(upNodes.map(({ node }) => nameNode(node))),
    outages: [...nodeOutages, ...poolOutages],
    differences: traffic.poolDifferences,
  };
}

export function collectOwnedPools({ pools }: Traffic): ReadonlySet<string> {
  return new Set(pools.filter(({ owner }) => owner === 'ours').map(({ path }) => path));
}

export function formatOutageKey({ kind, name }: Pick<Outage, 'kind' | 'name'>): string {
  return `${kind} ${name}`;
}

/** Maps the names of leases in etcd, which are subnets, to Node names. Leases in Kubernetes already have Node names, so their map is empty. */
function mapLeaseNamesToNodeNames(
  site: Site,
  { nodes }: ObservedState,
  podLeases: readonly Lease[],
): ReadonlyMap<string, string> {
  if (storesSubnetsInKubernetes(site)) return new Map();

  const namesByKey = findNodeNamesByLease(podLeases, getKnownNodes(nodes), site);
  return new Map(podLeases.map(({ name, object }) => [name, namesByKey.get(object) ?? name]));
}
