// Sums up the members of each pool of this cluster, to tell which applications work. An application is a pool with its virtual servers
// and its Service.

import type { ClusterView } from './cluster-view.ts';
import { isMarkedDown, isSelectable } from './member-state.ts';
import {
  hasLowerPriority,
  hasOnlyDisabledVirtualServers,
  MemberEvaluator,
  type MemberProblem,
  type MemberService,
  type PoolBackend,
} from './pools/member-service.ts';
import type { PodNode } from './pools/pool-memory.ts';
import type { Member } from './pools/pools.ts';
import { type ServicePod, toCanonicalIP } from './pools/service-index.ts';
import { excuseUnusedBackends } from './splits.ts';
import type { Traffic } from './traffic.ts';

/** What is wrong with a whole pool. If only members have a problem, the pool has that of its worst member. */
export type PoolProblem =
  | MemberProblem
  | 'retired'
  | 'virtual-server-disabled'
  /** Only members outside this cluster serve. */
  | 'served-elsewhere'
  /** The pool serves, but lacks ready pods of its Service. */
  | 'missing-pods'
  /** The pool has no member, although its Service has ready pods. */
  | 'empty'
  | 'empty-without-service'
  /** Every member is down, although nothing shows a fault of the pods or of the path. */
  | 'all-down'
  | 'pods-lost-with-nodes'
  /** The Service's pods are on Ready nodes, but none of them is ready. */
  | 'pods-not-ready'
  | 'no-endpoints';

export interface Application extends PoolBackend {
  readonly members: readonly MemberService[];
  /** The number of members that serve clients, including foreign ones, but not a sorry server that has replaced ready pods. */
  readonly servingCount: number;
  readonly problem: PoolProblem | null;
  /** How much of the application's traffic is lost if this BIG-IP is active. A problem without a loss is a warning. */
  readonly loss: 'all' | 'some' | null;
  /** True if the pool's backend has a weight of 0, and another pool of the split serves the clients. */
  readonly hasZeroWeight?: true;
  /** True if the BIG-IP selects only pods that are shutting down, and may still serve. The loss is certain only once they stop. */
  readonly isDraining?: boolean;
}

type Conclusion = Pick<Application, 'problem' | 'loss' | 'isDraining'>;

const PODS_LOST: Conclusion = { problem: 'pods-lost-with-nodes', loss: 'all' };

/** The problems of members, worst first. The others are normal, unless the pool serves no client or the BIG-IP selects the member. */
const MEMBER_PROBLEMS: readonly MemberProblem[] = [
  'no-path',
  'misplaced',
  'obstructed',
  'node-silent',
  'one-way',
  'other-service',
  'wrong-port',
  'monitor-down',
  'stale',
  'closed-node-port',
  'not-ready',
  'node-not-ready',
  'unused-node-port',
];

/** Members with these problems do no harm once a monitor has marked them as down. */
export const HARMLESS_IF_DOWN: readonly (PoolProblem | null)[] = [
  'stale',
  'closed-node-port',
  'not-ready',
  'node-not-ready',
];

/** An obstruction explains these problems. A member with any other problem would not serve without the obstruction either. */
const OBSTRUCTION_SYMPTOMS: readonly (MemberProblem | null)[] = [
  null,
  'node-silent',
  'one-way',
  'wrong-port',
  'monitor-down',
  'unused-node-port',
];

/** Returns whether something that the model cannot see keeps clients from a member. */
export type ObstructionFinder = (member: Member) => boolean;

export function evaluateApplications(traffic: Traffic): Application[] {
  const pools = traffic.ownPools;
  if (pools.length === 0) return [];

  const evaluator = new MemberEvaluator(traffic);
  const endpoints = traffic.cluster.getEndpoints();
  const differences = traffic.poolDifferences ?? [];
  const incompletePools = new Set(
    differences.filter(({ missing }) => missing.length > 0).map(({ pool }) => pool),
  );
  const applications = pools.map((pool): Application => {
    const arePodsKnown = pool.service && endpoints?.areAllEndpointsPods(...pool.services);
    const pods = endpoints && arePodsKnown ? endpoints.listPods(...pool.services) : null;
    const backend = { pool, pods };
    const members = pool.members.map((member) => evaluator.evaluate(member, backend));
    const application = sumUpMembers(backend, members, traffic);
    const isOnlyIncomplete = application.problem === null && incompletePools.has(pool.path);
    return isOnlyIncomplete ? { ...application, problem: 'missing-pods' } : application;
  });
  return excuseUnusedBackends(applications, traffic);
}

/** Adds the faults that the checks of `doctor` have found outside the BIG-IP's routes. */
export function addObstructions(
  application: Application,
  isObstructed: ObstructionFinder,
  traffic: Traffic,
): Application {
  if (application.isDraining && application.members.some(({ member }) => isObstructed(member)))
    return { ...application, isDraining: false };

  const isAffected = ({ member, problem }: MemberService) =>
    member.kind !== 'foreign' && OBSTRUCTION_SYMPTOMS.includes(problem) && isObstructed(member);
  if (application.hasZeroWeight || !application.members.some(isAffected)) return application;

  const members = application.members.map(
    (service): MemberService =>
      isAffected(service)
        ? { ...service, problem: 'obstructed', isServing: false, losesTraffic: true }
        : service,
  );
  return sumUpMembers(application, members, traffic);
}

function sumUpMembers(
  backend: PoolBackend,
  members: readonly MemberService[],
  traffic: Traffic,
): Application {
  const sorryServers = listActiveSorryServers(members, backend);
  const realMembers = members.filter((service) => !sorryServers.includes(service));
  const servingCount = realMembers.filter(({ isServing }) => isServing).length;
  const ownMembers = realMembers.filter(
    ({ member }) => member.kind !== 'foreign' || backend.pool.declaredMembers.includes(member),
  );
  return {
    pool: backend.pool,
    pods: backend.pods,
    members,
    servingCount,
    ...conclude(backend, ownMembers, servingCount, traffic),
  };
}

/** A sorry server has a lower priority than the application's pods, and gets their clients once monitors mark all of them as down. */
function listActiveSorryServers(
  members: readonly MemberService[],
  { pods }: PoolBackend,
): MemberService[] {
  const downMembers = members
    .map(({ member }) => member)
    .filter((member) => member.kind !== 'foreign' && isMarkedDown(member));
  if (downMembers.length === 0 || !pods?.some(({ isReady }) => isReady)) return [];

  const podIPs = new Set(pods.map(({ ip }) => ip));
  const isOutsideApplication = ({ kind, address }: Member) =>
    kind === 'foreign' || (kind === 'pod' && !podIPs.has(toCanonicalIP(address)));
  const isSorryServer = ({ member }: MemberService) =>
    isOutsideApplication(member) &&
    downMembers.every((downMember) => hasLowerPriority(member, downMember));
  const servingMembers = members.filter(({ isServing }) => isServing);
  return servingMembers.every(isSorryServer) ? servingMembers : [];
}

function conclude(
  backend: PoolBackend,
  members: readonly MemberService[],
  servingCount: number,
  traffic: Traffic,
): Conclusion {
  const { isRetired, mayBeRetired } = backend.pool;
  if (isRetired || (mayBeRetired && servingCount === 0)) return { problem: 'retired', loss: null };

  const losingMembers = members.filter(({ losesTraffic }) => losesTraffic);
  if (losingMembers.length > 0)
    return { problem: findWorstProblem(losingMembers), loss: servingCount > 0 ? 'some' : 'all' };
  if (hasOnlyDisabledVirtualServers(backend.pool))
    return { problem: 'virtual-server-disabled', loss: null };

  const suspectMembers = members.filter(
    ({ member, problem }) =>
      problem !== null &&
      problem !== 'disabled' &&
      (isSelectable(member) || !HARMLESS_IF_DOWN.includes(problem)),
  );
  // A static member does not make up for pods that exist, but do not serve.
  const hasPods = Boolean(backend.pods?.length);
  const isIdle = !members.some(
    ({ member, isServing }) => isServing && !(hasPods && member.kind === 'foreign'),
  );
  if (
    isIdle &&
    suspectMembers.length === 0 &&
    members.some(({ problem }) => problem === 'disabled')
  )
    return { problem: 'disabled', loss: null };
  if (servingCount === 0) return explainWhyNobodyIsServed(backend, members, traffic);
  return { problem: isIdle ? 'served-elsewhere' : findWorstProblem(suspectMembers), loss: null };
}

function explainWhyNobodyIsServed(
  backend: PoolBackend,
  members: readonly MemberService[],
  traffic: Traffic,
): Conclusion {
  const { pods } = backend;
  const werePodsLost = werePodsLostWithNodes(
    listPodNodes(backend, members, traffic),
    traffic.cluster,
  );
  if (pods === null && members.length === 0) {
    return werePodsLost ? PODS_LOST : { problem: 'empty-without-service', loss: null };
  }
  // A pod whose readiness is unknown counts as ready, and so does a static member.
  const hasStaticMember = members.some(({ member }) => member.kind === 'foreign');
  if (pods === null || hasStaticMember || pods.some(({ isReady }) => isReady)) {
    const worstProblem = findWorstProblem(members);
    if (worstProblem === null) return { problem: 'empty', loss: 'all' };
    const isOutdated = ['stale', 'other-service', 'wrong-port'].includes(worstProblem);
    if (isOutdated) return { problem: worstProblem, loss: 'all' };

    const selectedMembers = members.filter(({ member }) => isSelectable(member));
    const isDraining =
      selectedMembers.length > 0 && selectedMembers.every((service) => service.isDraining);
    return { problem: 'all-down', loss: 'all', isDraining };
  }

  if (werePodsLost) return PODS_LOST;
  return { problem: pods.length > 0 ? 'pods-not-ready' : 'no-endpoints', loss: null };
}

function werePodsLostWithNodes(nodes: readonly PodNode[], cluster: ClusterView): boolean {
  const isLost = (node: PodNode) => (node ? cluster.isNodeLost(node) : cluster.leases.length > 0);
  return nodes.length > 0 && nodes.every(isLost);
}

/**
 * Lists the nodes of a pool's pods. Once Kubernetes has deleted the pods of a lost node, only the members that are left in the pool show
 * where they ran. Once CIS has removed those too, only an earlier read does.
 */
function listPodNodes(
  { pool, pods }: PoolBackend,
  members: readonly MemberService[],
  { cluster, options }: Traffic,
): readonly PodNode[] {
  const findNode = ({ ip, node }: ServicePod) =>
    node ?? cluster.findNodeByPodAddress(ip) ?? cluster.findNodeByAddress(ip) ?? null;
  if (pods?.length) return pods.map(findNode);

  const podMembers = members.map(({ member }) => member).filter(({ kind }) => kind === 'pod');
  if (podMembers.length > 0) return podMembers.map(({ node }) => node);
  return options.formerPodNodes?.get(pool.path) ?? [];
}

/** Lists where the pods of each pool run, or ran until they were lost. A Service that was scaled to zero while its nodes worked has no entry. */
export function listFormerPodNodes(
  applications: readonly Application[],
  traffic: Traffic,
): ReadonlyMap<string, readonly PodNode[]> {
  const withPods = applications.filter(
    ({ problem }) => problem !== 'no-endpoints' && problem !== 'empty-without-service',
  );
  return new Map(
    withPods.map((application) => [
      application.pool.path,
      [...new Set(listPodNodes(application, application.members, traffic))],
    ]),
  );
}

function findWorstProblem(members: readonly MemberService[]): MemberProblem | null {
  const problems = new Set(members.map(({ problem }) => problem));
  return MEMBER_PROBLEMS.find((problem) => problems.has(problem)) ?? null;
}
