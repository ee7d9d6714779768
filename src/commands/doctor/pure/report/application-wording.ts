/** Puts the problems of applications into words, for the table of pools, the checks and `doctor trace`. */

import { stripRouteDomainAndMask } from '../../../../core/model/bigip/addresses.ts';
import type { Application, PoolProblem } from '../../../../core/traffic/applications.ts';
import { isMarkedDown } from '../../../../core/traffic/member-state.ts';
import { findCniTunnel } from '../../../../core/traffic/paths/untested-paths.ts';
import { hasOnlyDisabledVirtualServers } from '../../../../core/traffic/pools/member-service.ts';
import { usesSnat } from '../../../../core/traffic/pools/pool-usage.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';

/** Ends a sentence about the requests that a draining application loses. */
export const ONCE_PODS_STOP = 'once the terminating pods stop, unless the pool is updated';

/** Names an application by its Service, or by its pool if the Service is unknown. */
export function nameApplication({ pool }: Pick<Application, 'pool'>): string {
  return pool.service?.name ?? pool.path;
}

/** A healthy cluster has such problems too: idle connections are reset, and applications are scaled to zero or removed on purpose. */
const OFTEN_HARMLESS_PROBLEMS: readonly (PoolProblem | null)[] = [
  'one-way',
  'no-endpoints',
  'empty-without-service',
  'disabled',
  'virtual-server-disabled',
  'retired',
];

/** Orders problems that lose no traffic, so that harmless ones cannot push an outage off a shortened list. A lower rank comes first. */
export function rankProblem(problem: PoolProblem | null): number {
  if (problem === 'pods-not-ready') return 0;
  if (!OFTEN_HARMLESS_PROBLEMS.includes(problem)) return 1;
  return 2 + OFTEN_HARMLESS_PROBLEMS.indexOf(problem);
}

/** Returns whether monitors mark all pods as down, so that members of lower priority get the clients. They may be a sorry server, or another site. */
export function isServedByLowerPriority({ servingCount, members }: Application): boolean {
  return servingCount === 0 && members.some(({ isServing }) => isServing);
}

/**
 * Describes the loss of an application whose monitors have taken every affected member out of rotation, as the rest of a sentence about
 * the application. The other members then get all its requests. Returns null if requests fail.
 *
 * @param losingPools the application's pools that have a loss
 */
export function describeLostMembers(losingPools: readonly Application[]): string | null {
  const servesAllRequests = ({ pool, loss, members }: Application) =>
    loss === 'some' &&
    !hasOnlyDisabledVirtualServers(pool) &&
    members.every(({ member, losesTraffic }) => !losesTraffic || isMarkedDown(member));
  const [first, ...otherPools] = losingPools;
  if (first === undefined) return null;
  if (losingPools.every(isServedByLowerPriority))
    return 'is served only by members of lower priority';
  if (!losingPools.every(servesAllRequests)) return null;
  // Several pools may hold the same pods, so their members cannot be added up.
  if (otherPools.length > 0) return 'has lost some members';

  const downCount = first.members.filter(({ member }) => isMarkedDown(member)).length;
  return `has lost ${downCount} of ${first.members.length} members`;
}

/** Each clause ends a sentence about empty pools. */
export const SERVICE_STATE_CLAUSES = {
  unread: (services: string) => `and the endpoints of ${services} were not read`,
  'no-ready-pod': (services: string) => `and no ready pod is listed for ${services}`,
  'ready-pods': (services: string) => `although ready pods are listed for ${services}`,
};

/**
 * An empty pool also has the problem `empty-without-service` if its Service is known, but the endpoints were not read, or are not all pods.
 * Returns what is known about that Service. Returns null for any other pool.
 */
export function classifyServiceOfEmptyPool(
  { problem, pool }: Application,
  { cluster }: Traffic,
): keyof typeof SERVICE_STATE_CLAUSES | null {
  if (problem !== 'empty-without-service' || pool.service === null) return null;
  const pods = cluster.getEndpoints()?.listPods(...pool.services);
  if (pods === undefined) return 'unread';
  return pods.some(({ isReady }) => isReady) ? 'ready-pods' : 'no-ready-pod';
}

/** Describes the problem of a pool in a short sentence without a full stop. Returns null if it has none. */
export function describePoolProblem(application: Application, traffic: Traffic): string | null {
  const { problem, pool, pods, members } = application;
  const affected = members
    .filter((member) => member.problem === problem)
    .map(({ member }) => member);
  const count = (verbs: readonly [singular: string, plural: string]) =>
    `${pluralize(affected.length, 'member')} ${verbs[affected.length === 1 ? 0 : 1]}`;
  const nodes = () => truncatedList(listDistinctNodes(affected, traffic), 3);
  // The route to a borrowed address leads to the node that has the subnet.
  const nameRouteTarget = (member: Member) =>
    (traffic.cluster.hasBorrowedAddress(member) && member.node) ||
    nameNodeOfMember(member, traffic);
  const routeTargets = () => truncatedList([...new Set(affected.map(nameRouteTarget))], 3);
  const readyCount = pods?.filter(({ isReady }) => isReady).length ?? 0;
  const emptiness = members.length > 0 ? 'No member is in this cluster' : 'The pool is empty';

  const descriptions: Record<PoolProblem, () => string> = {
    'no-path': () =>
      affected.every(
        ({ address }) => traffic.findPath(stripRouteDomainAndMask(address))?.mayBeLearned,
      )
        ? `No route to ${routeTargets()}, or the packets are dropped`
        : `No ${usesTunnel(traffic) ? 'path' : 'correct route'} to ${routeTargets()}`,
    'node-silent': () => describeSilentNodes(affected, traffic),
    obstructed: () => `The path to ${nodes()} is broken`,
    'one-way': () => {
      if (application.loss === null) return `No packets return from ${nodes()}`;
      return usesSnat(pool, 'none')
        ? 'Replies do not return, and there is no SNAT'
        : `Clients get no replies from ${nodes()}`;
    },
    misplaced: () => `${count(['is', 'are'])} in another route domain`,
    'monitor-down': () => `${count(['is', 'are'])} down on ${nodes()}`,
    stale: () => `${count(['has', 'have'])} no pod`,
    'other-service': () => `${count(['belongs', 'belong'])} to another Service`,
    'wrong-port': () => `${count(['has', 'have'])} the wrong port`,
    'not-ready': () => `${count(['is', 'are'])} not ready, but still selected`,
    'node-not-ready': () => `Members on NotReady nodes are still selected: ${nodes()}`,
    'closed-node-port': () => `Closed node ports are still selected: ${nodes()}`,
    'unused-node-port': () => 'No Service has the node port',
    disabled: () => 'The members are disabled',
    retired: () => describeRetirement(pool),
    'virtual-server-disabled': () => 'The virtual server is disabled',
    'served-elsewhere': () => 'Only members outside this cluster serve',
    'missing-pods': () => 'Ready pods of the Service are not members',
    empty: () =>
      `${emptiness}, but ${pluralize(readyCount, 'pod')} ${readyCount === 1 ? 'is' : 'are'} ready`,
    'empty-without-service': () => {
      const serviceState = classifyServiceOfEmptyPool(application, traffic);
      if (serviceState === null) return `${emptiness}, and no Service was found for it`;
      return `${emptiness}, ${SERVICE_STATE_CLAUSES[serviceState]('its Service')}`;
    },
    'all-down': () => {
      if (application.isDraining) return 'Only terminating pods are selected';
      if (isServedByLowerPriority(application))
        return 'The pods are down, and only members of lower priority respond';
      return members.some(({ member }) => isMarkedDown(member))
        ? 'Every member is down'
        : 'No member serves';
    },
    'pods-lost-with-nodes': () => 'The pods were lost with their nodes',
    'pods-not-ready': () => 'No pod is ready',
    'no-endpoints': () => 'The Service has no endpoints',
  };
  return problem && descriptions[problem]();
}

/** Says who has answered pings on the nodes of silent members. The pinged pod of a node may belong to any Service. */
function describeSilentNodes(members: readonly Member[], traffic: Traffic): string {
  const { cluster, options } = traffic;
  const answers = { ...options.pings?.downMemberPings?.answers, ...options.pings?.answers };
  const formatNodes = (selected: readonly Member[]) =>
    truncatedList(listDistinctNodes(selected, traffic), 3);
  const nodes = formatNodes(members);

  const replying = members.filter(({ address }) => answers[stripRouteDomainAndMask(address)]);
  if (replying.length === members.length)
    return `The pods on ${nodes} answer pings, but fail their monitors`;
  if (replying.length > 0) {
    const ips = [...new Set(replying.map(({ address }) => address))];
    return `Members on ${nodes} fail, but ${truncatedList(ips, 3)} ${ips.length === 1 ? 'answers' : 'answer'} pings`;
  }

  const besideReplies = members.filter(
    ({ node }) => traffic.nodes.get(node ?? '')?.evidence.proof === 'pings',
  );
  if (besideReplies.length === 0) return `Nothing responds on ${nodes}`;

  const replyingNodes = new Set(besideReplies.map(({ node }) => node));
  const services = Object.keys(answers)
    .filter((ip) => answers[ip] && replyingNodes.has(cluster.findNodeByPodAddress(ip) ?? ''))
    .flatMap((ip) => cluster.findPod(ip)?.service ?? []);
  const responders =
    services.length > 0 ? `pods of ${truncatedList([...new Set(services)], 3)}` : 'other addresses';
  return `Members on ${nodes} fail, but ${responders} on ${formatNodes(besideReplies)} answer pings`;
}

function usesTunnel(traffic: Traffic): boolean {
  return traffic.bigip.mode === 'vxlan' || findCniTunnel(traffic.paths, traffic) !== null;
}

export function listDistinctNodes(members: readonly Member[], traffic: Traffic): string[] {
  return [...new Set(members.map((member) => nameNodeOfMember(member, traffic)))];
}

/** Names a member's Node if that is known, and otherwise its lease or its address. */
export function nameNodeOfMember({ node, address }: Member, { cluster }: Traffic): string {
  return cluster.getEndpoints()?.findNodeOfPod(toCanonicalIP(address)) ?? node ?? address;
}

function describeRetirement({ mayBeRetired, mayBeSelectedByRule }: Application['pool']): string {
  if (mayBeRetired) return 'Serves no client, and may be retired';
  return mayBeSelectedByRule
    ? 'Retired, unless an iRule selects it'
    : 'Retired: no Service and no virtual server uses it';
}
