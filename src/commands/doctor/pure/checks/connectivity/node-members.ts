/** Explains the members of node-port pools that match no node or no Service of this cluster. */

import { hasAnsweredMonitor, isSelectable } from '../../../../../core/traffic/member-state.ts';
import type { Member, Pool } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { formatPools } from './pool-members.ts';

/** The default of kube-apiserver's `--service-node-port-range`. Any other port may be a host port. */
const NODE_PORT_RANGE = { first: 30000, last: 32767 };

/**
 * Reports the members that match no node or no Service, in pools that still get clients. The result is inconclusive, because such a member
 * may belong to another cluster or to a process on the host.
 */
export function reportUnmatchedNodeMembers(traffic: Traffic, { report }: CheckContext): void {
  const { name } = traffic.bigip;
  const pools = traffic.ownPools.filter(
    ({ isRetired, members }) => !isRetired && members.some(isSelectable),
  );
  const untestedMembers = pools
    .flatMap(({ clusterMembers }) => clusterMembers)
    .filter((member) => isSelectable(member) && !hasAnsweredMonitor(member));

  const notes = [
    describeMembersWithoutNode(pools, traffic),
    ...describeUnusedNodePorts(selectUnusedNodePorts(untestedMembers, traffic)),
  ].filter((note) => note !== null);
  for (const note of notes)
    report.inconclusive('bigip-pools', { message: `${name}: ${note}`, subjects: [name] });
}

/** Describes the members that use a node port of their pool's Service at an address that no node has, unless they respond. Null if there are none. */
export function describeMembersWithoutNode(
  pools: readonly Pool[],
  { cluster }: Traffic,
): string | null {
  const directory = cluster.getServiceDirectory();
  const strayMembers = pools.flatMap(({ members, services }) => {
    const ports = services.flatMap((service) => directory.get(service)?.ports ?? []);
    const nodePorts = ports.flatMap(({ nodePort }) => nodePort ?? []);
    return members
      .filter(({ kind, port = 0 }) => kind === 'foreign' && nodePorts.includes(port))
      .filter((member) => !hasAnsweredMonitor(member));
  });
  if (strayMembers.length === 0) return null;

  const addresses = truncatedList([...new Set(strayMembers.map(({ address }) => address))]);
  return `These members of ${formatPoolsOfMembers(strayMembers)} are not nodes of this cluster: ${addresses}. If nodes were replaced, the members need the addresses of the new nodes.`;
}

/** Selects the members whose node port no Service has. The list is empty if the current Services are unknown. */
export function selectUnusedNodePorts(members: readonly Member[], { cluster }: Traffic): Member[] {
  const { services, areSlicesFromExport } = cluster.state;
  if (typeof services !== 'object' || areSlicesFromExport) return [];

  const usedPorts = new Set(services.flatMap(({ ports }) => ports.map(({ nodePort }) => nodePort)));
  const isUnused = (port: number) =>
    port >= NODE_PORT_RANGE.first && port <= NODE_PORT_RANGE.last && !usedPorts.has(port);
  return members.filter(
    ({ kind, endpoint, port = 0 }) => kind === 'node' && endpoint === 'unknown' && isUnused(port),
  );
}

export function describeUnusedNodePorts(members: readonly Member[]): string[] {
  if (members.length === 0) return [];
  const ports = [...new Set(members.map(({ port }) => String(port)))];
  return [
    `No Service has node ${ports.length === 1 ? 'port' : 'ports'} ${truncatedList(ports)}, which the members of ${formatPoolsOfMembers(members)} use. A Service that is recreated gets new node ports, unless its manifest sets them.`,
  ];
}

function formatPoolsOfMembers(members: readonly Member[]): string {
  return formatPools([...new Set(members.map(({ pool }) => pool))]);
}
