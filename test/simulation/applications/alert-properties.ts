/** Compares the alerts for a world with what the oracle's clients experience. */

import { createDiagnoser } from '../../../src/commands/watch/diagnoser.ts';
import { publishPoolMetrics } from '../../../src/commands/watch/pools/pool-metrics.ts';
import { summarizePools } from '../../../src/commands/watch/pools/pool-status.ts';
import { createWatchMetrics, renderMetrics } from '../../../src/commands/watch/status/metrics.ts';
import { RiskMetrics } from '../../../src/commands/watch/status/risk-metrics.ts';
import { NOT_REQUESTED } from '../../../src/core/model/reading.ts';
import type { Alert } from '../../support/promtool.ts';
import { WATCH_STATE } from '../../support/readings.ts';
import { CLOCK } from './agreement-properties.ts';
import { observeWorld } from './observe.ts';
import { type Outcome, sendClientRequests } from './oracle.ts';
import {
  describe,
  hasFaultyReadyNode,
  listRevealedCutOffNodes,
  mayBeLost,
  mayBlamePodOnNode,
  mayDoubtLearnedRoutes,
  reveals,
} from './verdict-properties.ts';
import {
  findNodeOfAddress,
  formatNodeName,
  type Unit,
  type World,
  type WorldApplication,
} from './world.ts';

/** Returns the metrics about traffic that `watch --dry-run` exports after it has read an unchanged world twice. */
export function scrapeDryRun(world: World): Promise<string> {
  const { site, observed } = observeWorld(world);
  // `watch` reads neither a sample of the pods nor flannel's ConfigMap.
  const watchedState = { ...observed, ...WATCH_STATE, flannelConfig: NOT_REQUESTED };
  const diagnosis = createDiagnoser(String, CLOCK).diagnose(site, watchedState);

  const statuses = [...diagnosis.trafficByBigip].map(([name, traffic]) => {
    const applications = diagnosis.applications.get(name) ?? [];
    const firstRead = summarizePools(traffic, applications, null);
    return [name, summarizePools(traffic, applications, firstRead)] as const;
  });
  const metrics = createWatchMetrics();
  metrics.ready.set(1);
  publishPoolMetrics(metrics.pools, new Map(statuses));
  new RiskMetrics(metrics.risks).publish(diagnosis);
  return renderMetrics(metrics.registry);
}

export function checkAlerts(world: World, alerts: readonly Alert[]): string[] {
  const [activeUnit, ...standbyUnits] = world.units as [Unit, ...Unit[]];
  const selectAlertsOf = ({ name }: Unit) => alerts.filter(({ bigip }) => bigip === name);
  const outcomes = sendClientRequests(world, activeUnit);
  return [
    ...outcomes.flatMap((outcome) => checkPoolAlerts(world, outcome, selectAlertsOf(activeUnit))),
    ...checkPaging(world, outcomes, alerts),
    ...world.units.flatMap((unit) => checkNodeAlerts(world, unit, selectAlertsOf(unit))),
    ...standbyUnits.flatMap((unit) => checkStandbyAlerts(world, unit, selectAlertsOf(unit))),
    ...checkSilence(world, alerts),
  ];
}

const isCritical = ({ severity }: Alert) => severity === 'critical';

const isAbout = (name: string) => (alert: Alert) => alert['alertname'] === `FlannelBigip${name}`;

function checkPoolAlerts(world: World, outcome: Outcome, allAlerts: readonly Alert[]): string[] {
  const { application, failures, servesClients } = outcome;
  const alerts = allAlerts.filter(({ pool }) => pool === application.pool);
  const violations: string[] = [];
  if (reveals(outcome, 'loss') && !alerts.some((alert) => !isAbout('PoolMembersStale')(alert)))
    violations.push('loss without an alert');

  const isTotalLoss = !servesClients && failures.every(({ revealed }) => revealed === 'loss');
  if (reveals(outcome, 'loss') && isTotalLoss && !alerts.some(isCritical))
    violations.push('total loss without a page');

  const selectsNobody = failures.some(
    ({ reason, revealed }) => reason === 'no-member' && revealed !== 'nothing',
  );
  if (selectsNobody && !alerts.some(isAbout('PoolDown')))
    violations.push('pool serves nobody, without an alert');

  if (alerts.some(isCritical) && !mayBeLost(world, outcome)) violations.push('false page');
  return violations.map((violation) => `${violation}: ${describe(outcome)}`);
}

/** Someone is paged if several members lose traffic. Nobody is paged for one member whose pool still serves. */
function checkPaging(world: World, outcomes: readonly Outcome[], alerts: readonly Alert[]) {
  const countMembers = (isCounted: (revealed: string) => boolean) =>
    new Set(
      outcomes.flatMap(({ application, failures }) =>
        failures
          .filter(({ revealed }) => isCounted(revealed))
          .map(({ member }) => `${application.pool} ${member}`),
      ),
    ).size;
  const pages = alerts.filter((alert) => isCritical(alert) && !isAbout('NodesUnreachable')(alert));
  if (countMembers((revealed) => revealed === 'loss') > 1 && pages.length === 0)
    return ['several members lose traffic, without a page'];

  const hasDetour = world.units.some(({ pathFaults }) =>
    [...pathFaults.values()].includes('detour'),
  );
  const isMinor =
    countMembers(() => true) <= 1 &&
    outcomes.every((outcome) => outcome.servesClients || !mayBeLost(world, outcome));
  return isMinor && !hasDetour && pages.length > 0 ? ['page for at most one member'] : [];
}

function checkNodeAlerts(world: World, unit: Unit, alerts: readonly Alert[]): string[] {
  const namedNodes = alerts.filter(isAbout('NodesUnreachable')).map(({ node }) => node);
  const faultyNodes = world.nodes
    .filter(
      ({ id, isReady }) => isReady && (unit.pathFaults.has(id) || mayDoubtLearnedRoutes(world)),
    )
    .map(({ id }) => formatNodeName(id));
  const hasOnlyNodePorts =
    world.applications.every(({ exposure }) => exposure !== 'pods') &&
    world.applications.some((application) => showsNodePorts(world, application));
  return [
    ...listRevealedCutOffNodes(world, unit)
      .filter((id) => unit.pathFaults.get(id) !== 'detour')
      .filter((id) => !namedNodes.includes(formatNodeName(id)))
      .map((id) => `cut-off node without an alert: ${unit.name} ${id}`),
    ...namedNodes
      .filter((node) => hasOnlyNodePorts || !faultyNodes.includes(node ?? ''))
      .map((node) => `alert for a node whose path works or is not needed: ${unit.name} ${node}`),
  ];
}

/** Allowance: a pool of replaced nodes shows nothing about this cluster if another cluster serves it, or if its port is no node port. */
function showsNodePorts(
  world: World,
  { members, nodePort, sharedWith }: WorldApplication,
): boolean {
  return members.some(
    ({ address, port }) =>
      findNodeOfAddress(world, address) !== undefined ||
      (port === nodePort && sharedWith !== 'other-cluster'),
  );
}

function checkStandbyAlerts(world: World, unit: Unit, alerts: readonly Alert[]): string[] {
  if (alerts.some(isCritical)) return ['page for the standby unit'];
  const wouldLoseTraffic = sendClientRequests(world, unit).some((outcome) =>
    reveals(outcome, 'loss'),
  );
  return wouldLoseTraffic && alerts.length === 0 ? ['broken standby unit without an alert'] : [];
}

/** A site on which nothing fails raises no alert about traffic, whatever else its BIG-IPs hold. */
function checkSilence(world: World, alerts: readonly Alert[]): string[] {
  const bystanderPools = world.bystanders.map(({ pool }) => pool);
  if (alerts.some(({ pool }) => bystanderPools.includes(pool ?? '')))
    return ['alert for a bystander'];

  const hasFailure = world.units.some((unit) =>
    sendClientRequests(world, unit).some(({ failures }) => failures.length > 0),
  );
  const mayAlert =
    hasFailure ||
    !world.isCisRunning ||
    mayDoubtLearnedRoutes(world) ||
    hasFaultyReadyNode(world) ||
    mayBlamePodOnNode(world);
  const hasAlert = alerts.some((alert) => !isAbout('PoolMembersStale')(alert));
  return hasAlert && !mayAlert ? ['alert for a healthy site'] : [];
}
