/**
 * If a client's request fails, the report must name the application, its pool, or what `doctor` could not read.
 *
 * This property uses no rule of the product, and none of the grades in `oracle.ts`. It sends requests, and compares observations.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Diagnosis } from '../../../src/commands/doctor/pure/diagnose.ts';
import { buildPoolTable } from '../../../src/commands/doctor/pure/report/pool-table.ts';
import { findExemption } from './exemptions.ts';
import { observeWorld, probeWorld, runDoctor } from './observe.ts';
import { DENIALS } from './observe-cluster.ts';
import { BIGIP_DENIAL } from './observe-pools.ts';
import { listClientErrors } from './requests.ts';
import { listServices, type Setup, type Unit, type World, type WorldApplication } from './world.ts';

const ALL_PERMISSIONS: Partial<Setup> = {
  bigipAccess: 'everything',
  canReadSlices: true,
  canReadServices: true,
  canReadCis: true,
  canReadResources: true,
  canPing: true,
};

const observe = (world: World) => probeWorld(world, observeWorld(world));

/** Returns the violations, and one result for each other application whose requests fail. */
export async function checkNaming(world: World, diagnosis: Diagnosis) {
  const violations: string[] = [];
  const results: string[] = [];
  for (const application of world.applications) {
    const errors = listClientErrors(world, world.units[0] as Unit, application);
    if (errors.length === 0) continue;

    const result = await classifyReport(world, application, diagnosis);
    if (result === null) violations.push(`unreported failure: ${application.service} [${errors}]`);
    else results.push(`failing application: ${result}`);
  }
  return { violations, results };
}

async function classifyReport(
  world: World,
  application: WorldApplication,
  diagnosis: Diagnosis,
): Promise<string | null> {
  if (namesApplication(diagnosis, application)) return 'named';
  if (listsPoolInJson(diagnosis, application))
    return 'exempt, counted in the text and named only in JSON';

  // A missing permission excuses the report only if the property holds with all permissions.
  if (namesDeniedRead(diagnosis)) {
    const openWorld = { ...world, setup: { ...world.setup, ...ALL_PERMISSIONS } };
    const openDiagnosis = runDoctor(openWorld, await observe(openWorld));
    if (namesApplication(openDiagnosis, application) || listsPoolInJson(openDiagnosis, application))
      return 'denied read named';
    return excuseSilence(openWorld, application);
  }
  return excuseSilence(world, application);
}

async function excuseSilence(world: World, application: WorldApplication): Promise<string | null> {
  if (await looksLikeWorkingSite(world, application)) return 'same observations as a working site';
  const errors = listClientErrors(world, world.units[0] as Unit, application);
  const exemption = findExemption({ world, application, errors });
  return exemption ? `exempt, ${exemption}` : null;
}

/** A name counts only in the verdict, in the table of pools with problems, or in a failed, warning or inconclusive check. */
function namesApplication(diagnosis: Diagnosis, application: WorldApplication): boolean {
  const problems = diagnosis.checks.filter(({ status, outcome }) =>
    ['fail', 'warn', 'inconclusive'].includes(outcome ?? status),
  );
  const texts = [
    diagnosis.verdict.message,
    ...buildPoolTable(diagnosis).rows.flatMap(({ cells }) => cells),
    ...problems.flatMap(({ message, found = '' }) => [message, found]),
  ];
  const names = [application.pool, ...listServices(application).map(({ name }) => name)];
  return texts.some((text) => names.some((name) => text.includes(name)));
}

/** A message shortens a long list of pools to "and 2 more". */
function listsPoolInJson({ checks }: Diagnosis, { pool }: WorldApplication): boolean {
  return checks.some(
    ({ status, pools }) => (status === 'fail' || status === 'warn') && pools?.includes(pool),
  );
}

function namesDeniedRead({ checks }: Diagnosis): boolean {
  const denials = [...Object.values(DENIALS), BIGIP_DENIAL, 'other partitions were not checked'];
  return checks.some(
    ({ rule, message }) =>
      rule === 'read-denied' || denials.some((denial) => message.includes(denial)),
  );
}

/** Repairs what the application's requests run into, and returns whether they then succeed although no observation has changed. */
async function looksLikeWorkingSite(world: World, original: WorldApplication): Promise<boolean> {
  const twin = structuredClone(world);
  const unit = twin.units[0] as Unit;
  const application = twin.applications[world.applications.indexOf(original)] as WorldApplication;
  repairUnlistedFaults(twin, unit, application);

  const isWorking = listClientErrors(twin, unit, application).length === 0;
  return (
    isWorking && isDeepStrictEqual(await observeWithoutEtcd(twin), await observeWithoutEtcd(world))
  );
}

/** No repair changes a lease, but two snapshots of the fake etcd are never equal. */
async function observeWithoutEtcd(world: World) {
  const observations = await observe(world);
  return { ...observations, observed: { ...observations.observed, etcd: null } };
}

/** Repairs the faults that no API lists. Monitors, pings or counters may still show them. */
function repairUnlistedFaults(world: World, unit: Unit, application: WorldApplication): void {
  const failsWith = (error: string) =>
    listClientErrors(world, unit, application).some((candidate) => candidate === error);

  if (failsWith('no-path') && world.setup.paths === 'bgp')
    for (const { node } of application.pods) unit.pathFaults.delete(node);
  if (failsWith('node-dead') || failsWith('no-path'))
    for (const node of world.nodes) node.isRunning ||= node.isReady;
  if (failsWith('pod-not-listening'))
    for (const pod of application.pods.filter(({ state }) => state === 'hung')) pod.state = 'ready';
  if (failsWith('wrong-port') && !application.isManagedByCis) application.hasHostListener = true;
  if (failsWith('no-reply'))
    Object.assign(application, { hasReturnRoute: true, dropsClients: false });
}
