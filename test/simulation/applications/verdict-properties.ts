/** Compares a diagnosis with what the oracle's clients experience. Each function returns the violations that it finds. */

import { isHealthy } from '../../../src/commands/doctor/pure/check.ts';
import type { Diagnosis } from '../../../src/commands/doctor/pure/diagnose.ts';
import { listPoolRows, type PoolRow } from '../../../src/commands/doctor/pure/report/pool-table.ts';
import {
  type Failure,
  listCutOffNodes,
  mayRelyOnDefaultRoute,
  type Outcome,
  sendClientRequests,
} from './oracle.ts';
import { hasAnsweredMonitor, runMonitors } from './requests.ts';
import {
  findNodeOfAddress,
  TARGET_PORT,
  type Unit,
  type World,
  type WorldApplication,
} from './world.ts';

export function listOutcomes(world: World, unit: Unit, { pings }: Diagnosis): Outcome[] {
  return sendClientRequests(world, unit, pings.get(unit.name)?.answers);
}

export function checkVerdict(world: World, diagnosis: Diagnosis): string[] {
  const { verdict, checks } = diagnosis;
  const outcomesByUnit = world.units.map((unit) => listOutcomes(world, unit, diagnosis));
  const [outcomes = []] = outcomesByUnit;
  const isLost = verdict.traffic === 'lost';
  const isNamed = ({ application: { service, pool } }: Outcome) =>
    verdict.message.includes(service) || verdict.message.includes(pool);

  const violations = outcomes.flatMap((outcome) => {
    if (isLost) return [];
    if (reveals(outcome, 'loss')) return `missed loss: ${describe(outcome)}`;
    const needsMention = reveals(outcome, 'own-state', 'warning', 'symptom') && !isNamed(outcome);
    return needsMention ? `unnamed application: ${describe(outcome)}` : [];
  });
  // If no application is deployed, every request fails.
  if (isLost && outcomes.length > 0 && !outcomes.some((outcome) => mayBeLost(world, outcome)))
    violations.push('false loss');

  violations.push(...checkDefaultRoute(world, outcomes, diagnosis));

  const hasCutOffNode = world.units.some((unit) => listRevealedCutOffNodes(world, unit).length > 0);
  const isFailoverUnsafe = outcomesByUnit.flat().some((outcome) => reveals(outcome, 'loss'));
  const mustFail = isLost || hasCutOffNode || isFailoverUnsafe;
  if (mustFail && isHealthy(checks)) violations.push('exit status 0 despite a loss or a risk');
  if (mustFail && !isLost && !verdict.atRisk) violations.push('missed risk');

  const mayFail =
    !world.isCisRunning ||
    hasFaultyReadyNode(world) ||
    mayBlamePolicyOnNetwork(world) ||
    mayDoubtLearnedRoutes(world) ||
    mayBlamePodOnNode(world) ||
    outcomesByUnit.flat().some((outcome) => mayBeLost(world, outcome));
  if (!mayFail && (!isHealthy(checks) || verdict.atRisk)) violations.push('false alarm');
  return violations;
}

/** If requests get lost behind a default route that nothing tests, the report may be unsure, but must say so. */
function checkDefaultRoute(
  world: World,
  outcomes: readonly Outcome[],
  diagnosis: Diagnosis,
): string[] {
  const hasNoPath = outcomes.some(({ failures }) =>
    failures.some(({ reason }) => reason === 'no-path'),
  );
  if (!hasNoPath || !mayRelyOnDefaultRoute(world, world.units[0] as Unit)) return [];
  if (diagnosis.verdict.traffic === 'verified') return ['untested default route is verified'];
  const isReported = !isHealthy(diagnosis.checks) || warnsAboutDefaultRoute(diagnosis);
  return isReported ? [] : ['untested default route without a warning'];
}

export function warnsAboutDefaultRoute({ checks }: Diagnosis): boolean {
  return checks.some(({ message }) => message.includes('or the routes to the pods are missing'));
}

/** Checks the row of each application on each unit in the table of pools. */
export function checkPoolRows(world: World, diagnosis: Diagnosis): string[] {
  const rows = listPoolRows(diagnosis);
  return world.units.flatMap((unit) =>
    listOutcomes(world, unit, diagnosis).flatMap((outcome) => {
      const row = rows.find(
        ({ bigip, pool }) => bigip === unit.name && pool === outcome.application.pool,
      );
      const violation = checkPoolRow(world, outcome, row);
      return violation ? `${violation}: ${unit.name} ${describe(outcome)}` : [];
    }),
  );
}

function checkPoolRow(world: World, outcome: Outcome, row: PoolRow | undefined): string | null {
  const loss = row?.loss ?? null;
  if (loss === null && reveals(outcome, 'loss')) return 'row without its loss';
  if (loss !== null && !mayBeLost(world, outcome)) return 'row with a false loss';
  if (mayDoubtDetour(world, outcome) || mayBlameNeighbour(world, outcome)) return null;
  if (loss === 'all' && outcome.servesClients && !isServedOnlyByLeavingPods(outcome))
    return 'row exaggerates the loss';

  const isAllRevealed = outcome.failures.every(({ revealed }) => revealed === 'loss');
  if (loss === 'some' && !outcome.servesClients && isAllRevealed) return 'row understates the loss';
  if (row?.state === 'ok' && reveals(outcome, 'own-state', 'warning', 'symptom'))
    return 'row without its problem';
  return null;
}

/** Allowance: a terminating pod still answers for a few seconds, which only a monitor of its port would show. */
function isServedOnlyByLeavingPods({ application, failures }: Outcome): boolean {
  const { members, pods, hasMonitor, sharedWith } = application;
  const isLeavingOrFailing = ({ address }: { readonly address: string }) =>
    failures.some(({ member }) => member === address) ||
    pods.some(({ ip, state }) => ip === address && state === 'terminating');
  return !hasMonitor && sharedWith !== 'other-cluster' && members.every(isLeavingOrFailing);
}

export function reveals({ failures }: Outcome, ...levels: Failure['revealed'][]): boolean {
  return failures.some(({ revealed }) => levels.includes(revealed));
}

/** Traffic may count as lost if a request fails, unless the observations show the application's own state or a mere warning. */
export function mayBeLost(world: World, outcome: Outcome): boolean {
  const servesNobody = reveals(outcome, 'warning') && !outcome.servesClients;
  return (
    servesNobody ||
    reveals(outcome, 'loss', 'symptom', 'nothing') ||
    mayDoubtDetour(world, outcome) ||
    mayBlameNeighbour(world, outcome)
  );
}

/** Allowance: a route through another node works, but without a monitor or a ping it looks like any other wrong route. */
function mayDoubtDetour({ units }: World, { application }: Outcome): boolean {
  const usesDetour = application.pods.some(({ node }) =>
    units.some(({ pathFaults }) => pathFaults.get(node) === 'detour'),
  );
  return usesDetour && application.exposure === 'pods' && !application.hasMonitor;
}

/** The paths to the pods matter only while a pool holds pod addresses. A detour through a dead node looks like one that works. */
export function listRevealedCutOffNodes(world: World, unit: Unit): number[] {
  const hasPodPool = world.applications.some(
    ({ exposure, members, pods }) =>
      exposure === 'pods' &&
      members.length > 0 &&
      members.every(({ address }) => pods.some(({ ip }) => ip === address)),
  );
  // The BIG-IP does not list its learned routes.
  const mayHaveHiddenPaths = world.setup.paths === 'bgp' || mayRelyOnDefaultRoute(world, unit);
  return hasPodPool && !mayHaveHiddenPaths ? listCutOffNodes(world, unit) : [];
}

/** Returns whether a new pod on some Ready node would be cut off, now or after another node's reboot. */
export function hasFaultyReadyNode({ nodes, units }: World): boolean {
  return nodes.some(
    ({ id, isReady, isRunning }) =>
      isReady && (!isRunning || units.some(({ pathFaults }) => pathFaults.has(id))),
  );
}

/** Allowance: the BIG-IP does not list its learned routes, so a pod subnet in which no monitor succeeds may seem to have no route. */
export function mayDoubtLearnedRoutes(world: World): boolean {
  if (world.setup.paths !== 'bgp') return false;
  return world.units.some((unit) => {
    const results = listPodMonitorResults(world, unit);
    return (
      !results.some(({ result }) => result === 'up') ||
      world.nodes.some(({ id }) => areAllMonitorsDown(world, unit, id))
    );
  });
}

/** Allowance: over BGP, a node whose monitored pods are all down may seem cut off, along with its pods that have no monitor. */
function mayBlameNeighbour(world: World, { application }: Outcome): boolean {
  const { exposure, hasMonitor, pods } = application;
  if (world.setup.paths !== 'bgp' || exposure !== 'pods' || hasMonitor) return false;
  return pods.some(({ node }) => world.units.some((unit) => areAllMonitorsDown(world, unit, node)));
}

function areAllMonitorsDown(world: World, unit: Unit, nodeId: number): boolean {
  const results = listPodMonitorResults(world, unit).filter(({ node }) => node === nodeId);
  return results.length > 0 && results.every(({ result }) => result === 'down');
}

function listPodMonitorResults(world: World, unit: Unit) {
  return world.applications
    .filter(({ exposure }) => exposure === 'pods')
    .flatMap((application) =>
      application.members.map((member) => ({
        node: findNodeOfAddress(world, member.address)?.id,
        result: runMonitors(world, unit, application, member),
        hasAnswered: hasAnsweredMonitor(world, unit, application, member),
      })),
    )
    .filter(({ result, hasAnswered }) => result === 'down' || hasAnswered);
}

/** Allowance: if no monitor gets a reply from any pod, a network policy that drops pings looks like a broken network. */
function mayBlamePolicyOnNetwork(world: World): boolean {
  const { applications, units } = world;
  const hasPodUp = (unit: Unit) =>
    applications.some(
      (application) =>
        application.exposure === 'pods' &&
        application.members.some((member) => hasAnsweredMonitor(world, unit, application, member)),
    );
  return applications.some(({ dropsPings }) => dropsPings) && !units.every(hasPodUp);
}

/** Allowance: without the EndpointSlices, a member whose pod is gone or crashing looks like a node that is cut off, even if it is disabled. */
export function mayBlamePodOnNode({ applications, setup }: World): boolean {
  const hasDeadMember = ({ exposure, members, pods }: WorldApplication) =>
    exposure === 'pods' &&
    members.some(
      ({ address, port, session }) =>
        session !== 'enabled' &&
        !pods.some(({ ip, state }) => ip === address && state === 'ready' && port === TARGET_PORT),
    );
  return !setup.canReadSlices && applications.some(hasDeadMember);
}

export function describe({ application, failures }: Outcome): string {
  const details = failures.map(
    ({ reason, member = '', revealed }) => `${reason} ${member} (${revealed})`,
  );
  return `${application.service} [${details.join(', ')}]`;
}
