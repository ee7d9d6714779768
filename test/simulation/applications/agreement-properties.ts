/** Checks that the views of one set of observations agree, and that bystanders change nothing. Each function returns its violations. */

import { isHealthy, type Observations } from '../../../src/commands/doctor/pure/check.ts';
import type { Diagnosis } from '../../../src/commands/doctor/pure/diagnose.ts';
import {
  buildPoolTable,
  listPoolRows,
} from '../../../src/commands/doctor/pure/report/pool-table.ts';
import { traceApplication } from '../../../src/commands/doctor/pure/trace/trace.ts';
import { listLeases } from '../../../src/commands/list/pure/lease-list.ts';
import { addRoutesToRows } from '../../../src/commands/list/pure/node-routes.ts';
import { createDiagnoser } from '../../../src/commands/watch/diagnoser.ts';
import { createWatchPage } from '../../../src/commands/watch/page.ts';
import type { Clock } from '../../../src/util/clock.ts';
import { mayRelyOnDefaultRoute } from './oracle.ts';
import { listOutcomes, warnsAboutDefaultRoute } from './verdict-properties.ts';
import { findNodeOfAddress, type Unit, usesTunnel, type World } from './world.ts';

export const CLOCK = { now: () => new Date(0) } as Clock;

export function checkTrace(world: World, diagnosis: Diagnosis): string[] {
  const activeUnit = world.units[0] as Unit;
  const rows = listPoolRows(diagnosis).filter(({ bigip }) => bigip === activeUnit.name);

  return listOutcomes(world, activeUnit, diagnosis).flatMap(({ application, failures }) => {
    const row = rows.find(({ pool }) => pool === application.pool);
    // Allowance: a trace cannot follow an iRule, so it may find no virtual server for a working pool.
    const seemsEnabled = application.isEnabled || application.isSelectedByIrule;
    const isWorking = seemsEnabled && row?.loss === null && row.serving > 0;
    const poolsOfService = diagnosis.applications
      .get(activeUnit.name)
      ?.filter(({ pool }) => pool.services.includes(row?.service ?? ''));
    const hasOnlyThisPool = poolsOfService?.length === 1;
    const targets = [
      application.pool,
      ...(row?.virtualServers ?? []),
      ...(row?.service && hasOnlyThisPool ? [row.service] : []),
    ];

    const mustFail = failures.some(
      ({ reason, revealed }) => revealed === 'loss' || reason === 'no-member',
    );
    return targets.flatMap((target) => {
      const { ok, message } = traceApplication(diagnosis, target);
      if (!ok && application.isSelectedByIrule) return [];
      if (ok !== isWorking) return `trace disagrees with doctor: ${target}: ${message}`;
      return ok && mustFail ? `trace passes a broken application: ${target}: ${message}` : [];
    });
  });
}

/** @param diagnosis the result of `doctor` without pings, which `watch` does not send */
export function checkStatusPage({ site, observed }: Observations, diagnosis: Diagnosis): string[] {
  const page = createWatchPage(CLOCK);
  const isInSync = page.update(createDiagnoser(String, CLOCK).diagnose(site, observed), []);
  const html = page.render([], [], false);
  const text = html.replaceAll(/<[^>]*>/g, '').replaceAll(/&#(39|x27);|&apos;/g, "'");

  const { rows, notes } = buildPoolTable(diagnosis);
  const expectedTexts = [
    diagnosis.verdict.statement,
    ...rows.flatMap(({ cells }) => cells),
    ...notes,
  ];
  return [
    ...expectedTexts.flatMap((expected) =>
      text.includes(expected) ? [] : `status page disagrees with doctor: it lacks "${expected}"`,
    ),
    ...(isInSync && !isHealthy(diagnosis.checks)
      ? ['status page is in sync, but doctor fails']
      : []),
  ];
}

/** @param diagnosis the result of `doctor` without pings, which `list` does not send */
export function checkList(world: World, { site, observed }: Observations, diagnosis: Diagnosis) {
  if (usesTunnel(world.setup) || world.setup.paths === 'bgp') return [];
  const routes = addRoutesToRows(listLeases(observed, site).leases, observed, site).flatMap(
    (row) => row.routes ?? [],
  );
  if (routes.length !== world.nodes.length * world.units.length) return ['list omits a route'];

  return routes.flatMap(({ bigip, subnet, state }) => {
    const node = findNodeOfAddress(world, subnet.replace('/24', ''));
    const unit = world.units.find(({ name }) => name === bigip) as Unit;
    const fault = unit.pathFaults.get(node?.id ?? 0);
    const isListedAsBroken = state === 'missing' || state === 'wrong';
    const isUnverified =
      (state === 'unknown' || state === 'down') &&
      warnsAboutDefaultRoute(diagnosis) &&
      mayRelyOnDefaultRoute(world, unit);
    if (fault !== 'detour' && !isUnverified && isListedAsBroken !== (fault !== undefined))
      return `list disagrees with the world: ${bigip} ${subnet} is ${state}`;

    const members = (diagnosis.applications.get(bigip) ?? [])
      .flatMap((application) => application.members)
      .filter(
        ({ member }) => member.kind === 'pod' && findNodeOfAddress(world, member.address) === node,
      );
    const disagrees = isListedAsBroken
      ? members.some(({ isServing }) => isServing) && fault !== 'detour'
      : members.some(({ problem }) => problem === 'no-path');
    return disagrees ? `list disagrees with doctor: ${bigip} ${subnet} is ${state}` : [];
  });
}

export function checkInvariance(
  [world, before]: readonly [World, Diagnosis],
  [busyWorld, after]: readonly [World, Diagnosis],
): string[] {
  const hasPool = before.applications
    .values()
    .every((applications) => applications.some(({ members }) => members.length > 0));
  const summarize = ({ verdict: { traffic, atRisk }, checks }: Diagnosis) =>
    JSON.stringify({ traffic, atRisk, ok: isHealthy(checks) });
  // An added node with a route shows that the default route is not the intended path.
  const isInDoubt = (site: World) => site.units.some((unit) => mayRelyOnDefaultRoute(site, unit));
  const isDoubtResolved =
    isInDoubt(world) &&
    !isInDoubt(busyWorld) &&
    warnsAboutDefaultRoute(before) &&
    !isHealthy(after.checks);
  return hasPool && !isDoubtResolved && summarize(before) !== summarize(after)
    ? [`additions change the verdict: ${summarize(before)} becomes ${summarize(after)}`]
    : [];
}
