/** Words the message and the advice for pools that have the same problem. */

import { usesNodesAsMembers } from '../../../../../core/cis/deployment.ts';
import { type Advice, advise } from '../../../../../core/model/advice.ts';
import { parseRouteDomain } from '../../../../../core/model/bigip/addresses.ts';
import { AUDITOR_ADVICE } from '../../../../../core/model/bigip/restricted-access.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { resolveDeviceNames } from '../../../../../core/site/route-domain.ts';
import type { Application, PoolProblem } from '../../../../../core/traffic/applications.ts';
import { isMarkedDown } from '../../../../../core/traffic/member-state.ts';
import type { Member } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import type { CheckDetails } from '../../findings.ts';
import { formatObjectCommand, formatPodsCommand } from '../../fixes/kubectl-command.ts';
import { describeCause } from '../../publications/cause-wording.ts';
import type { PublicationResult } from '../../publications/results.ts';
import {
  classifyServiceOfEmptyPool,
  isServedByLowerPriority,
  nameApplication,
  SERVICE_STATE_CLAUSES,
} from '../../report/application-wording.ts';
import {
  describeMembersWithoutNode,
  describeMissingPodNodes,
  describeUnusedNodePorts,
} from './node-members.ts';
import {
  adviseOnOutdatedPools,
  describeUnitWithRightMembers,
  ROLLOUT_NOTE,
} from './outdated-pools.ts';
import { adviseOnWrongPorts, suggestFixForDownMembers } from './pool-advice.ts';
import {
  AS3_LABELS_ADVICE,
  formatPools,
  suggestMovingMembersToRouteDomain,
} from './pool-members.ts';
import { suggestIgnoringPools } from './possible-pools.ts';
import { describeUnansweredClients } from './unanswered-clients.ts';

type Wording = Pick<CheckDetails, 'message' | 'advice'>;

interface AffectedPools {
  readonly applications: readonly Application[];
  /** The members that have the problem. The list is empty for a problem of whole pools. */
  readonly members: readonly Member[];
  readonly traffic: Traffic;
  readonly context: CheckContext;
}

export function describeProblem(problem: PoolProblem, affected: AffectedPools): Wording {
  const { applications, members, traffic, context } = affected;
  const { name } = traffic.bigip;
  const pools = formatPoolsOf(applications);
  const serviceNames = [...new Set(applications.map(nameApplication))];
  const services = truncatedList(serviceNames);
  const poolsServeNoClient = `${pools} ${applications.length === 1 ? 'serves' : 'serve'} no client`;
  const addresses = truncatedList([...new Set(members.map(({ address }) => address))]);
  const affectedPools = applications.map(({ pool }) => pool);
  const adviseOnOutdated = () => adviseOnOutdatedPools(affectedPools, traffic, context);
  const adviseOnRollout = () => `${ROLLOUT_NOTE} ${adviseOnOutdated()}`;
  const downMembers = applications
    .flatMap(({ pool }) => [...pool.clusterMembers, ...pool.declaredMembers])
    .filter(isMarkedDown);
  const adviseOnIdleMembers = () =>
    downMembers.length > 0
      ? suggestFixForDownMembers(downMembers, traffic, context)
      : adviseOnOutdated();
  const noMember = applications.some(({ pool }) => pool.members.length > 0)
    ? 'no member of this cluster'
    : 'no member';

  switch (problem) {
    case 'no-path':
      return {
        message: `${name} has no route to these members of ${pools}: ${addresses}.`,
        advice:
          'Add a self IP in their network, or a route to it. If the members have the wrong addresses, correct the pool instead. CIS uses the InternalIP of each Node unless it runs with --use-node-internal=false.',
      };
    case 'misplaced':
      return describeMisplacedPools(pools, members, traffic);
    case 'one-way':
      return describeUnansweredClients(applications, members, traffic, adviseOnOutdated);
    case 'monitor-down':
      return {
        message: `${name} marks ${addresses} in ${pools} as down. Other members serve.`,
        advice: suggestFixForDownMembers(members, traffic, context),
      };
    case 'stale':
      return {
        message: `${name} sends clients of ${pools} to members whose pods are gone: ${addresses}. No monitor marks them as down.`,
        advice: adviseOnOutdated(),
      };
    case 'other-service':
      return {
        message: `${name} sends clients of ${services} to pods of another Service: ${addresses} in ${pools}.`,
        advice: adviseOnOutdated(),
      };
    case 'wrong-port':
      return {
        message: `These members of ${pools} on ${name} have the wrong port for ${services}: ${addresses}.`,
        advice: adviseOnWrongPorts(members, traffic),
      };
    case 'not-ready':
      return {
        message: `${name} still selects members of ${pools} whose pods are not ready: ${addresses}.`,
        advice: adviseOnRollout(),
      };
    case 'node-not-ready':
      return {
        message: `${name} still selects members on nodes that are NotReady, in ${pools}: ${addresses}.`,
        advice: adviseOnMonitor(members),
      };
    case 'closed-node-port':
      return {
        message: `${name} sends clients of ${services} to nodes without one of its pods: ${addresses}. With externalTrafficPolicy: Local, these nodes drop the connections.`,
        advice: [...describeMissingPodNodes(affectedPools, traffic), adviseOnMonitor(members)].join(
          '\n',
        ),
      };
    case 'unused-node-port':
      return { message: `${name}: ${describeUnusedNodePorts(members).join(' ')}` };
    case 'disabled':
      return {
        message: `${name}: every available member of ${pools} in this cluster is disabled or forced offline.`,
        advice:
          'These members serve no new clients. Unless that is intended, enable them on the BIG-IP, or in the declaration that manages the pool.',
      };
    case 'virtual-server-disabled':
      return {
        message: `${name}: every virtual server of ${pools} is disabled, or its virtual address is.`,
        advice:
          'Unless that is intended, enable it on the BIG-IP, or in the declaration that manages it.',
      };
    case 'retired':
      return describeRetiredPools(affected);
    case 'served-elsewhere':
      return describePoolsServedElsewhere(affected, adviseOnIdleMembers);
    case 'empty':
      return {
        message: `${name} has ${noMember} in ${pools}, although ${formatServicesHave(listServicesWithReadyPods(applications, traffic))} ready pods.`,
        advice:
          describeUnitWithRightMembers(affectedPools, traffic, context) ??
          adviseFromPublication(affected) ??
          adviseOnEmptyPools(affected),
      };
    case 'empty-without-service':
      return describePoolsWithUnknownPods(`${name} has ${noMember} in ${pools}`, affected);
    case 'pods-lost-with-nodes':
      return {
        message: `${name}: ${poolsServeNoClient}, because the pods of ${services} were lost with their nodes.`,
        advice:
          'Restore the nodes, or make room for the pods on other nodes. To see their state, run:\n  kubectl get nodes',
      };
    case 'pods-not-ready':
      return {
        message: `${services}: none of ${serviceNames.length === 1 ? 'its' : 'their'} pods is ready.`,
        advice: adviseOnUnreadyPods(affected),
      };
    case 'no-endpoints':
      return {
        message: `${name}: ${poolsServeNoClient}, because ${formatServicesHave(serviceNames)} no endpoints.`,
        advice: `Unless it is scaled to zero on purpose, check the Service's selector:${formatExamplePodsCommand(affected)}`,
      };
    default:
      if (applications.every(({ isDraining }) => isDraining)) {
        return {
          message: `${name} selects only terminating pods in ${pools}.`,
          advice: adviseOnRollout(),
        };
      }
      return {
        message: applications.every(isServedByLowerPriority)
          ? `${name}: only members of lower priority serve the clients of ${pools}.`
          : `${name}: ${poolsServeNoClient}.`,
        advice: adviseOnIdleMembers(),
      };
  }
}

/** @param emptiness the start of the message, which says that the pools have no member */
function describePoolsWithUnknownPods(emptiness: string, affected: AffectedPools): Wording {
  const { applications, traffic } = affected;
  const [first] = applications;
  const serviceState = first && classifyServiceOfEmptyPool(first, traffic);
  // With a known cause, the warning of `cis-publications` has the advice.
  const isCauseKnown = adviseFromPublication(affected) !== undefined;
  if (!serviceState) {
    const advice = `Check that the resource which declares the pool names an existing Service and one of its ports. ${AS3_LABELS_ADVICE}`;
    return {
      message: `${emptiness}, and no Service is known to belong to ${applications.length === 1 ? 'it' : 'them'}.`,
      advice: isCauseKnown ? undefined : advice,
    };
  }

  const services = truncatedList([...new Set(applications.map(nameApplication))]);
  const note =
    serviceState === 'unread'
      ? ''
      : 'Some endpoints refer to no pod, so their readiness was not checked. ';
  const advice = `${note}To see the ready endpoints, run:${formatObjectCommand('describe', 'service', nameApplication(first))}`;
  return {
    message: `${emptiness}, ${SERVICE_STATE_CLAUSES[serviceState](services)}.`,
    advice: isCauseKnown ? undefined : advice,
  };
}

function adviseOnUnreadyPods(affected: AffectedPools): string {
  return `Look at their events and logs:${formatExamplePodsCommand(affected)}`;
}

/** The first application stands for the others. */
function formatExamplePodsCommand({ applications, traffic }: AffectedPools): string {
  const [service] = applications.flatMap(({ pool }) => pool.service?.name ?? []);
  return service ? formatPodsCommand(service, traffic) : '';
}

function formatServicesHave(names: readonly string[]): string {
  return `${truncatedList(names)} ${names.length === 1 ? 'has' : 'have'}`;
}

/** A pool can have several Services, and the one that names the application may have no pods. */
function listServicesWithReadyPods(
  applications: readonly Application[],
  { cluster }: Traffic,
): string[] {
  const hasReadyPod = (service: string) =>
    cluster
      .getEndpoints()
      ?.listPods(service)
      .some(({ isReady }) => isReady);
  const names = applications.map(
    (application) =>
      [nameApplication(application), ...application.pool.services].find(hasReadyPod) ??
      nameApplication(application),
  );
  return [...new Set(names)];
}

const MONITOR_WEAKNESSES: Partial<Record<Member['monitorKind'], string>> = {
  icmp: 'only pings the members',
  inband: 'is inband, and notices a failure only after client connections have failed',
  'other-address': 'tests another address',
  'other-port': 'tests another port',
};

function adviseOnMonitor(members: readonly Member[]): string {
  if (members.every(({ isChecking }) => isChecking))
    return "The pool's health monitor has no result for these members yet, and the BIG-IP selects them until it has one. Run doctor again after the monitor's timeout.";
  const [weakness] = members.flatMap(({ monitorKind }) => MONITOR_WEAKNESSES[monitorKind] ?? []);
  return weakness
    ? `The pool's monitor ${weakness}. Add a TCP or HTTP monitor of the members' own port, so that the BIG-IP stops selecting them.`
    : 'Add a health monitor to the pool, so that the BIG-IP stops selecting these members.';
}

function describeMisplacedPools(
  pools: string,
  members: readonly Member[],
  { bigip }: Traffic,
): Wording {
  const siteDomain = resolveDeviceNames(bigip).routeDomain;
  const domains = [...new Set(members.map(({ address }) => parseRouteDomain(address)))].join(
    ' and ',
  );
  return {
    message: `${bigip.name} cannot reach members of ${pools}. The members are in route domain ${domains}, which has no route to the pods. The routes to this cluster are in route domain ${siteDomain}.`,
    advice: suggestMovingMembersToRouteDomain(siteDomain),
  };
}

/** Finds the first resource behind these pools that has a cause for an empty pool. */
export function findResultOfEmptyPools(
  applications: readonly Application[],
  traffic: Traffic,
  context: CheckContext,
): PublicationResult | undefined {
  const paths = new Set(listPoolPaths(applications));
  return context.publications.find(
    ({ bigip, isEmpty, match, cause }) =>
      bigip === traffic.bigip.name &&
      isEmpty &&
      cause !== null &&
      match?.pools.some((pool) => paths.has(pool)),
  );
}

/** Returns the cause and the fix that the resource behind an empty pool shows, if any. */
function adviseFromPublication({
  applications,
  traffic,
  context,
}: AffectedPools): string | undefined {
  const result = findResultOfEmptyPools(applications, traffic, context);
  if (!result?.cause) return undefined;
  const { message, advice } = describeCause(result.cause, result.publication);
  return `${message} ${advice}`;
}

/** In NodePort mode, CIS leaves the pool of a Service without node ports empty. */
function adviseOnEmptyPools({ applications, traffic, context }: AffectedPools): string {
  const { cluster } = traffic;
  const deployments = listReadItems(context.cisDeployments);
  const pools = applications.map(({ pool }) => pool);
  const strayMembers = describeMembersWithoutNode(pools, traffic);
  if (strayMembers !== null)
    return `${strayMembers} ${adviseOnOutdatedPools(pools, traffic, context)}`;

  const isNodePortMode = deployments.length > 0 && deployments.every(usesNodesAsMembers);
  const services = applications.flatMap(
    ({ pool }) => cluster.getServiceDirectory().get(pool.service?.name ?? '') ?? [],
  );
  const names = services
    .filter(({ ports }) => ports.some(({ nodePort }) => nodePort === undefined))
    .map(({ name }) => name);
  if (isNodePortMode && names.length > 0)
    return `CIS runs in NodePort mode, but ${truncatedList([...new Set(names)])} has no node ports. Change its type to NodePort.`;
  return `Check that the resource which declares the pool names a port of the Service. ${adviseOnOutdatedPools(pools, traffic, context)}`;
}

function describeRetiredPools({ applications, traffic, context }: AffectedPools): Wording {
  if (applications.some(({ pool }) => pool.mayBeRetired))
    return {
      message: `${traffic.bigip.name}: no member works in ${formatPoolsOf(applications)}, which no Service uses. The account cannot see whether a virtual server sends clients there.`,
      advice: AUDITOR_ADVICE,
    };

  const message = `${traffic.bigip.name}: no Service, virtual server or policy uses ${formatPoolsOf(applications)}.`;
  const alternative = advise` It can also be ignored. ${suggestIgnoringPools(listPoolPaths(applications), context)}`;
  if (!applications.some(({ pool }) => pool.mayBeSelectedByRule))
    return {
      message,
      advice: advise`If the pool is no longer needed, its owner can delete it.${alternative}`,
    };
  return {
    message: `${message} An iRule may still select such a pool, which was not checked.`,
    advice: advise`Search the iRules for the pool's name, to find out whether the pool has clients.${alternative}`,
  };
}

function describePoolsServedElsewhere(
  affected: AffectedPools,
  adviseOnIdleMembers: () => Advice,
): Wording {
  const { applications, traffic } = affected;
  const isStatic = applications.every(isServedByStaticMembers);
  const servers = isStatic
    ? 'Only static members serve clients'
    : 'Only members outside the cluster serve clients, so another cluster may serve the pool';
  const mayHaveReadyPod = applications.some(
    ({ pods }) => pods?.some(({ isReady }) => isReady) ?? true,
  );
  return {
    message: `${traffic.bigip.name}: no member of ${formatPoolsOf(applications)} in this cluster is available. ${servers}: ${truncatedList(listServingAddresses(applications))}.`,
    advice:
      isStatic && !mayHaveReadyPod
        ? `No pod is ready. ${adviseOnUnreadyPods(affected)}`
        : adviseOnIdleMembers(),
  };
}

function isServedByStaticMembers({ pool, members }: Application): boolean {
  return members.every(
    ({ member, isServing }) => !isServing || pool.declaredMembers.includes(member),
  );
}

function listServingAddresses(applications: readonly Application[]): string[] {
  const servingMembers = applications.flatMap(({ members }) =>
    members.filter(({ isServing }) => isServing),
  );
  return [...new Set(servingMembers.map(({ member }) => member.address))];
}

export function formatPoolsOf(applications: readonly Application[]): string {
  return formatPools(listPoolPaths(applications));
}

export function listPoolPaths(applications: readonly Application[]): string[] {
  return applications.map(({ pool }) => pool.path);
}
