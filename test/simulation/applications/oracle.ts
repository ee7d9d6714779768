/**
 * Sends client requests through a world, and says which of them fail. It shares no code with `src/`.
 *
 * Each failure also says how much of it the observations reveal. Those rules speak of what an engineer could conclude from the same
 * data, never of the product's thresholds.
 */

import type { BigipPingResults } from '../../../src/core/model/state.ts';
import {
  hasAnsweredMonitor,
  hasPathToPods,
  type RequestError,
  readCounters,
  runMonitors,
  selectMembers,
  sendRequest,
} from './requests.ts';
import {
  findNode,
  findNodeOfAddress,
  isPodAddress,
  isPodReady,
  TARGET_PORT,
  type Unit,
  usesTunnel,
  type World,
  type WorldApplication,
  type WorldMember,
} from './world.ts';

export interface Failure {
  readonly reason: RequestError | 'virtual-server-disabled' | 'no-member';
  readonly member?: string;
  /**
   * `loss`: the observations prove a loss of traffic. `own-state`: they show that the application itself, or its administrator, is the
   * cause. `warning`: they show a rollout, or a member that is down on a working path. `symptom`: they show that something is wrong
   * with the application, but not whether traffic is lost. `nothing`: they hide the failure.
   */
  readonly revealed: 'loss' | 'own-state' | 'warning' | 'symptom' | 'nothing';
}

export interface Outcome {
  readonly application: WorldApplication;
  /** The failures of client requests, and of requests to ready members that the BIG-IP no longer selects. */
  readonly failures: readonly Failure[];
  /** True if some request to a member succeeds. */
  readonly servesClients: boolean;
}

type PingAnswers = BigipPingResults['answers'];

interface Scene {
  readonly world: World;
  readonly unit: Unit;
  readonly application: WorldApplication;
  /** Undefined if neither pings nor counters were observed, as in `watch`. */
  readonly answers: PingAnswers | undefined;
}

/** Returns what happens to the clients of each application if `unit` is active. */
export function sendClientRequests(world: World, unit: Unit, answers?: PingAnswers): Outcome[] {
  return world.applications
    .filter(({ isDeployed }) => isDeployed)
    .map((application) => {
      const scene = { world, unit, application, answers };
      const selectedMembers = application.isEnabled ? selectMembers(world, unit, application) : [];
      const results = application.members
        .filter((member) => selectedMembers.includes(member) || isReadyMember(scene, member))
        .flatMap((member) =>
          [...new Set(sendRequest(world, unit, application, member))].map((error) => ({
            member,
            error,
          })),
        );
      const failures = results.flatMap(({ member, error }): Failure[] =>
        error === null
          ? []
          : [
              {
                reason: error,
                member: member.address,
                revealed: revealError(scene, member, error),
              },
            ],
      );
      const isServedElsewhere = application.sharedWith === 'other-cluster';
      if (!application.isEnabled) {
        const revealed =
          isPoolRecognizable(scene) && !application.isSelectedByIrule ? 'own-state' : 'nothing';
        failures.push({ reason: 'virtual-server-disabled', revealed });
      } else if (selectedMembers.length === 0 && !isServedElsewhere) {
        failures.push({ reason: 'no-member', revealed: revealLackOfMembers(scene) });
      }
      return {
        application,
        failures,
        servesClients: isServedElsewhere || results.some(({ error }) => error === null),
      };
    });
}

/** Lists the Ready nodes on which a new pod would be cut off from a unit. */
export function listCutOffNodes(world: World, unit: Unit): number[] {
  return world.nodes
    .filter(({ id, isReady }) => isReady && !hasPathToPods(world, unit, id))
    .map(({ id }) => id);
}

/**
 * Returns whether a unit looks like one whose router knows the pod subnets: no unit has a route to any node, an inband monitor is
 * up, and at most one ready pod is down, which may be broken itself.
 */
export function mayRelyOnDefaultRoute(world: World, unit: Unit): boolean {
  const { setup, units, nodes, applications } = world;
  const showsNeedForRoutes =
    usesTunnel(setup) ||
    (setup.paths === 'cis-routes' && setup.canReadCis) ||
    units.some(({ pathFaults }) => nodes.some(({ id }) => pathFaults.get(id) !== 'missing'));
  if (!setup.hasDefaultRoute || setup.paths === 'bgp' || showsNeedForRoutes) return false;

  const results = applications
    .filter(({ exposure, isDeployed }) => exposure === 'pods' && isDeployed)
    .flatMap((application) =>
      application.members.map((member) => ({
        address: member.address,
        isReady: application.pods.some(
          (pod) => pod.ip === member.address && isPodReady(world, pod),
        ),
        hasTargetPort: member.port === TARGET_PORT,
        result: runMonitors(world, unit, application, member),
      })),
    );
  const downPods = results.filter(
    ({ result, isReady, hasTargetPort }) => result === 'down' && isReady && hasTargetPort,
  );
  return (
    results.some(({ result }) => result === 'up') &&
    new Set(downPods.map(({ address }) => address)).size <= 1
  );
}

/** Returns whether a member is enabled, and Kubernetes promises a ready pod behind it. */
function isReadyMember(scene: Scene, member: WorldMember): boolean {
  const { world, application } = scene;
  if (member.session !== 'enabled') return false;
  const node = findNodeOfAddress(world, member.address);
  // Without the EndpointSlices, being in the pool is the only sign of readiness.
  if (application.exposure === 'pods' && !world.setup.canReadSlices) return node?.isReady === true;

  // If a pool's Service is unknown, any Service's pod may be meant.
  const mayBeAnyPod = application.exposure === 'pods' && !arePodsKnown(scene);
  const pods = mayBeAnyPod ? world.applications.flatMap((other) => other.pods) : application.pods;
  const readyPods = pods.filter((pod) => isPodReady(world, pod));
  if (application.exposure === 'pods') return readyPods.some(({ ip }) => ip === member.address);
  const isLocal = application.exposure === 'local-node-ports';
  return node?.isReady === true && readyPods.some((pod) => !isLocal || pod.node === node.id);
}

/** A pool is this cluster's if a member is on one of its nodes, or if the pool is in the partition of its CIS. */
function isPoolRecognizable(scene: Scene): boolean {
  const { world, unit, application } = scene;
  // Without a Service, a pool that only an iRule selects looks unused.
  if (application.isSelectedByIrule && !arePodsKnown(scene)) return false;

  const { canReadCis, canReadSlices, hasBigipAlias, publishing, paths } = world.setup;
  const isOnNode = ({ address }: WorldMember) => {
    const node = findNodeOfAddress(world, address);
    if (node === undefined) return false;
    // Without a path to it, an address that is not a pod's may be a virtual machine's.
    return (
      !isPodAddress(address) || !canReadSlices || (paths !== 'bgp' && !unit.pathFaults.has(node.id))
    );
  };
  const podCount = application.members.filter(({ address }) => isPod(world, address)).length;
  return (
    (application.isManagedByCis && canReadCis && !hasBigipAlias && publishing !== 'as3-labels') ||
    application.members.some(isOnNode) ||
    (canReadSlices && podCount * 2 > application.members.length)
  );
}

function isPod({ applications }: World, address: string): boolean {
  return applications.some(({ pods }) => pods.some(({ ip }) => ip === address));
}

/** Returns whether the observations tie a pool to its Service, and list the pods of that Service. */
function arePodsKnown({ world, application }: Scene): boolean {
  const { canReadSlices, canReadServices } = world.setup;
  const { isManagedByCis, exposure, members, pods, nodePort } = application;
  if (!canReadSlices) return false;
  if (isManagedByCis && canReadServices) return true;
  if (exposure !== 'pods') return canReadServices && members.some(({ port }) => port === nodePort);
  const podMembers = members.filter(({ address }) => isPod(world, address));
  return (
    podMembers.length > 0 &&
    podMembers.every(({ address }) => pods.some(({ ip }) => ip === address))
  );
}

/** Explains why a Service has no ready pod. Returns null if it has one. */
function revealLackOfPods({ world, application: { pods } }: Scene): 'loss' | 'own-state' | null {
  if (pods.some((pod) => isPodReady(world, pod))) return null;
  const areNodesLost = pods.length > 0 && pods.every(({ node }) => !findNode(world, node)?.isReady);
  return areNodesLost ? 'loss' : 'own-state';
}

function revealLackOfMembers(scene: Scene): Failure['revealed'] {
  const { members } = scene.application;
  if (!isPoolRecognizable(scene)) return 'nothing';
  const enabledCount = members.filter(({ session }) => session === 'enabled').length;
  if (enabledCount < members.length) return enabledCount === 0 ? 'own-state' : 'symptom';
  if (!arePodsKnown(scene)) return 'symptom';

  const lackOfPods = revealLackOfPods(scene);
  // Members without pods may be all that is left of the pods of a lost node.
  const isAmbiguous = lackOfPods === 'own-state' && hasMemberOnLostNode(scene);
  return isAmbiguous ? 'symptom' : (lackOfPods ?? 'loss');
}

function hasMemberOnLostNode({ world, application }: Scene): boolean {
  return application.members.some(({ address }) => !findNodeOfAddress(world, address)?.isReady);
}

function revealError(scene: Scene, member: WorldMember, error: RequestError): Failure['revealed'] {
  const { world, unit, application } = scene;
  if (!isPoolRecognizable(scene)) return 'nothing';

  const revealedByCounters = revealUnansweredClients(scene, member, error);
  if (revealedByCounters !== null) return revealedByCounters;

  const isMarkedDown = runMonitors(world, unit, application, member) === 'down';
  const isUnreadyPod = application.pods.some(
    (pod) => pod.ip === member.address && !isPodReady(world, pod),
  );
  if (isUnreadyPod && world.setup.canReadSlices) return revealUnreadyMember(scene, error);

  const mayRouterForward = error === 'no-path' && mayRelyOnDefaultRoute(world, unit);
  const revealed = mayRouterForward ? 'nothing' : REVEAL_BY_ERROR[error](scene, member);
  if (!isMarkedDown || revealed === 'loss') return revealed;

  // Without the Service, a node port that is down looks like one that `externalTrafficPolicy: Local` closes.
  if (application.exposure !== 'pods') return world.setup.canReadServices ? 'symptom' : 'nothing';
  return hasPodUpBeside(scene, member) ? 'warning' : 'symptom';
}

/** Returns null if the member's counters were not read, show replies, or have a harmless explanation. */
function revealUnansweredClients(
  scene: Scene,
  member: WorldMember,
  error: RequestError,
): Failure['revealed'] | null {
  const { world, unit, application, answers } = scene;
  const { unanswered, hasAnyReply } = readCounters(world, unit, application);
  if (answers === undefined || !unanswered.includes(member)) return null;
  // An address outside the cluster may be another owner's.
  if (findNodeOfAddress(world, member.address) === undefined) return null;
  // Behind an iRule, only the Service shows that the clients use TCP.
  if (application.isSelectedByIrule && !(arePodsKnown(scene) && world.setup.canReadServices))
    return null;

  if (mayBeInRollout(scene, member)) return null;
  if (error === 'no-endpoint' && revealLackOfPods(scene) !== null) return null;

  const isMonitorUp =
    application.hasMonitor && runMonitors(world, unit, application, member) === 'up';
  const mayUseSnat = application.hasSnat || application.isSelectedByIrule;
  return isMonitorUp && hasAnyReply && mayUseSnat ? 'symptom' : 'loss';
}

function mayBeInRollout(
  { world, application: { pods } }: Scene,
  { address }: WorldMember,
): boolean {
  const pod = pods.find(({ ip }) => ip === address);
  if (pod !== undefined) return pod.state === 'terminating';
  return isPodAddress(address) && pods.some((other) => !isPodReady(world, other));
}

/** Returns whether the monitor of some pod proves the path to a member's node. */
function hasPodUpBeside({ world, unit }: Scene, { address }: WorldMember): boolean {
  const node = findNodeOfAddress(world, address);
  return world.applications.some((application) =>
    application.members.some(
      (member) =>
        isPodAddress(member.address) &&
        findNodeOfAddress(world, member.address) === node &&
        hasAnsweredMonitor(world, unit, application, member),
    ),
  );
}

/** A pod that is not ready may still respond, and is selected for a moment in every rollout. */
function revealUnreadyMember(scene: Scene, error: RequestError): Failure['revealed'] {
  if (!arePodsKnown(scene)) return 'nothing';
  if (revealLackOfPods(scene) === 'loss') return 'loss';
  if (error === 'pod-not-listening') return 'own-state';
  return scene.application.hasMonitor ? 'nothing' : 'symptom';
}

const REVEAL_BY_ERROR: Record<
  RequestError,
  (scene: Scene, member: WorldMember) => Failure['revealed']
> = {
  'no-path': (scene, member) => {
    const { world, unit } = scene;
    const node = findNodeOfAddress(world, member.address);
    if (!isPod(world, member.address)) return revealMissingPod(scene, member);
    if (!isReadyMember(scene, member)) return 'nothing';
    // The BIG-IP does not list its learned routes.
    if (world.setup.paths === 'bgp') return 'nothing';
    // A detour through a dead node looks like one that works.
    return node && unit.pathFaults.get(node.id) === 'detour' ? 'nothing' : 'loss';
  },
  'node-dead': ({ world, application, answers = {} }, { address }) => {
    if (findNodeOfAddress(world, address)?.isReady === false) return 'symptom';
    const doesSiblingReply = application.pods.some(({ ip }) => answers[ip]);
    const isOwnPod = application.pods.some(({ ip }) => ip === address);
    return isOwnPod && answers[address] === false && doesSiblingReply ? 'loss' : 'nothing';
  },
  'pod-gone': revealMissingPod,
  // The pod may listen on a port that its Service does not use.
  'wrong-port': (scene) => (arePodsKnown(scene) ? 'symptom' : 'nothing'),
  'pod-not-listening': () => 'nothing',
  'other-service': (scene) => (arePodsKnown(scene) ? revealUnlessRollout(scene) : 'nothing'),
  'no-endpoint': (scene) => {
    if (!arePodsKnown(scene)) return 'nothing';
    return revealLackOfPods(scene) ?? 'loss';
  },
  // Only the counters show this.
  'no-reply': () => 'nothing',
};

function revealMissingPod(scene: Scene, { address }: WorldMember): Failure['revealed'] {
  const { world } = scene;
  // An address outside all pod subnets may be another owner's.
  const mayBeForeign = findNodeOfAddress(world, address) === undefined;
  if (!world.setup.canReadSlices) return 'nothing';
  // A deleted node's address, or a route that still leads to it, looks like another cluster's.
  const hasLeftoverPath = scene.unit.leftoverPaths.some((node) =>
    address.startsWith(`10.244.${node}.`),
  );
  if (!isPodAddress(address) || hasLeftoverPath) return 'nothing';
  if (!arePodsKnown(scene)) return mayBeForeign ? 'nothing' : 'symptom';
  return revealUnlessRollout(scene);
}

/** Beside a pod that is not ready, an outdated member may be part of a rollout. A rollout is certain only if it accounts for the member. */
function revealUnlessRollout({ world, application }: Scene): Failure['revealed'] {
  const { pods, members } = application;
  if (pods.every((pod) => isPodReady(world, pod))) return 'loss';
  const outdatedMembers = members.filter(({ address }) => !pods.some(({ ip }) => ip === address));
  return outdatedMembers.length === 1 ? 'warning' : 'symptom';
}
