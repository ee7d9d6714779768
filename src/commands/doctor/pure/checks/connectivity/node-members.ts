/** Compares the members of node-port pools with the nodes of this cluster. */

import { filterManagedNodes } from '../../../../../core/leases/from-nodes.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { isSelectable, provesPort } from '../../../../../core/traffic/member-state.ts';
import type { Member, Pool } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { listMaintainingCis } from '../../cis-availability.ts';
import { adviseOnOutdatedPools } from './outdated-pools.ts';
import { formatPoolsOfMembers } from './pool-members.ts';

/**
 * Reports the members that match no node, in pools that still get clients. CIS adds only this cluster's nodes, unless it runs in
 * multi-cluster mode. In any other pool, such a member may belong to another cluster, so the result is inconclusive.
 */
export function reportUnmatchedNodeMembers(traffic: Traffic, context: CheckContext): void {
  const { name } = traffic.bigip;
  const pools = traffic.ownPools.filter(
    (pool) =>
      !pool.isRetired &&
      pool.members.some(isSelectable) &&
      listStrayMembers(pool, traffic).length > 0,
  );
  const cisPools = pools.filter((pool) => isFilledByLocalCis(pool, traffic));
  const difference = describeMembersWithoutNode(cisPools, traffic);
  if (difference !== null) {
    context.report.warn('bigip-pool-members', {
      message: `${name}: ${difference}`,
      subjects: [name],
      pools: cisPools.map(({ path }) => path),
      advice: adviseOnOutdatedPools(cisPools, traffic, context),
    });
  }

  const doubt = describeMembersWithoutNode(
    pools.filter((pool) => !cisPools.includes(pool)),
    traffic,
  );
  if (doubt !== null)
    context.report.inconclusive('bigip-pools', { message: `${name}: ${doubt}`, subjects: [name] });
}

function isFilledByLocalCis(pool: Pool, traffic: Traffic): boolean {
  const instances = listMaintainingCis([pool], traffic);
  return instances.length > 0 && instances.every(({ multiCluster }) => !multiCluster);
}

/** Lists the members that use a node port of their pool's Service at an address that no node has. */
function listStrayMembers(pool: Pool, traffic: Traffic): Member[] {
  const foreignMembers = pool.members.filter(({ kind }) => kind === 'foreign');
  if (foreignMembers.length === 0) return [];

  const directory = traffic.cluster.getServiceDirectory();
  const ports = pool.services.flatMap((service) => directory.get(service)?.ports ?? []);
  const nodePorts = ports.flatMap(({ nodePort }) => nodePort ?? []);
  return foreignMembers
    .filter(({ port = 0 }) => nodePorts.includes(port))
    .filter((member) => !provesPort(member) || isFilledByLocalCis(pool, traffic));
}

/** Names the stray members of some pools, and the Ready nodes that those pools lack. Returns null if there is no stray member. */
export function describeMembersWithoutNode(
  pools: readonly Pool[],
  traffic: Traffic,
): string | null {
  const affectedPools = pools.filter((pool) => listStrayMembers(pool, traffic).length > 0);
  if (affectedPools.length === 0) return null;

  const { site, state } = traffic.cluster;
  const readyNodes = filterManagedNodes(getKnownNodes(state.nodes), site)
    .filter(({ isReady }) => isReady)
    .map(({ name }) => name);
  const missingNodes = affectedPools.flatMap((pool) => selectNonMembers(readyNodes, pool, traffic));
  const strayMembers = affectedPools.flatMap((pool) => listStrayMembers(pool, traffic));

  const addresses = truncatedList([...new Set(strayMembers.map(({ address }) => address))]);
  const strayNote = `These members of ${formatPoolsOfMembers(strayMembers)} are not nodes of this cluster: ${addresses}.`;
  return missingNodes.length === 0
    ? strayNote
    : `${strayNote} These Ready nodes are not members: ${truncatedList([...new Set(missingNodes)])}.`;
}

/** With `externalTrafficPolicy: Local`, only the nodes that run a ready pod answer. Returns a paragraph for each pool that lacks such a node. */
export function describeMissingPodNodes(pools: readonly Pool[], traffic: Traffic): string[] {
  const { cluster } = traffic;
  return pools.flatMap((pool) => {
    const service = cluster.getServiceDirectory().get(pool.service?.name ?? '');
    if (!service?.isTrafficPolicyLocal) return [];

    const pods = cluster.getEndpoints()?.listPods(service.name) ?? [];
    const podNodes = new Set(pods.flatMap(({ isReady, node }) => (isReady && node) || []));
    const missingNodes = selectNonMembers([...podNodes], pool, traffic);
    if (missingNodes.length === 0) return [];
    return `${service.name} has externalTrafficPolicy: Local, so only the nodes that run one of its pods answer. These nodes have a ready pod, but are not members of pool ${pool.path}: ${truncatedList(missingNodes)}. Add them to the pool, or change the policy to Cluster.`;
  });
}

/** @param nodeNames the names of Nodes, which differ from the members' `node` if the leases are in etcd */
function selectNonMembers(
  nodeNames: readonly string[],
  { clusterMembers }: Pool,
  { cluster }: Traffic,
): string[] {
  const memberNodes = new Set(clusterMembers.map(({ node }) => node));
  return nodeNames.filter(
    (name) => !cluster.listNodeAliases(name).some((alias) => memberNodes.has(alias)),
  );
}

export function describeUnusedNodePorts(members: readonly Member[]): string[] {
  if (members.length === 0) return [];
  const ports = [...new Set(members.map(({ port }) => String(port)))];
  return [
    `No Service has node ${ports.length === 1 ? 'port' : 'ports'} ${truncatedList(ports)}, which the members of ${formatPoolsOfMembers(members)} use. A Service that is recreated gets new node ports, unless its manifest sets them.`,
  ];
}
