import { expect } from 'vitest';
import { isHealthy } from '../../src/commands/doctor/pure/check.ts';
import type { Diagnosis } from '../../src/commands/doctor/pure/diagnose.ts';
import { listPoolRows } from '../../src/commands/doctor/pure/report/pool-table.ts';
import { testInBatches } from '../support/batches.ts';
import { listFiringAlerts } from '../support/promtool.ts';
import { ADDITIONS, withAdditions } from './applications/additions.ts';
import {
  checkInvariance,
  checkList,
  checkStatusPage,
  checkTrace,
} from './applications/agreement-properties.ts';
import { checkAlerts, scrapeDryRun } from './applications/alert-properties.ts';
import { FAULTS } from './applications/faults.ts';
import { buildWorld, generateRecipe, type Recipe } from './applications/generate.ts';
import { checkNaming } from './applications/naming-property.ts';
import { observeWorld, probeWorld, runDoctor } from './applications/observe.ts';
import { runMonitors, sendPing, sendRequest } from './applications/requests.ts';
import { checkPoolRows, checkVerdict, listOutcomes } from './applications/verdict-properties.ts';
import type { Unit, World, WorldApplication } from './applications/world.ts';

const SEED_COUNT = Number(process.env['APPLICATION_SEEDS'] ?? 100);

/** A run must meet each of these, so that no property holds only because its condition never does. */
const REQUIRED_FEATURES = [
  ...FAULTS.map((fault) => `fault ${fault}`),
  ...ADDITIONS.map((addition) => `addition ${addition}`),
  ...['loss', 'own-state', 'warning', 'symptom', 'nothing'].map((level) => `revealed ${level}`),
  ...['lost', 'verified', 'not-verified'].map((traffic) => `verdict ${traffic}`),
  ...['ok', 'warning', 'at-risk', 'lost'].map((state) => `row ${state}`),
  ...['config-map', 'as3-labels', 'virtual-servers', 'transport-servers'].map(
    (kind) => `publishing ${kind}`,
  ),
  ...['second-virtual-server', 'second-service', 'other-cluster'].map(
    (user) => `shared with ${user}`,
  ),
  ...['only-common', 'no-pools', 'no-virtual-servers'].map((access) => `access ${access}`),
  ...['paths bgp', 'iRule', 'failing application: named', 'failing application: denied read named'],
  ...['ICMP monitor', 'problem one-way', 'idle resets'],
  ...['inband monitor: hides a failure', 'inband monitor: shows a failure', 'pings but no port'],
  ...['no failure', 'only at risk', 'exit 0', 'exit 2', 'loss all', 'loss some'],
];

const REQUIRED_ALERTS = [
  ...['PoolDown', 'TrafficLost', 'NodesUnreachable', 'NodePodsDown'].flatMap((name) => [
    `FlannelBigip${name} critical`,
    `FlannelBigip${name} warning`,
  ]),
  'FlannelBigipTrafficAtRisk warning',
];

testInBatches(
  'doctor, trace, the status page and list tell what happens to the clients of generated sites',
  { caseCount: SEED_COUNT, batchSize: 15, checkCoverage: checkRequiredFeatures },
  async (seeds) => {
    const metFeatures: string[] = [];
    for (const seed of seeds) {
      const recipe = await generateRecipe(seed);
      const { violations, features } = await examineSite(recipe);
      expect.soft(violations, `Seed ${seed}: ${JSON.stringify(recipe)}`).toEqual([]);
      metFeatures.push(...features);
    }
    return metFeatures;
  },
);

function checkRequiredFeatures(features: readonly string[]): void {
  const countByFeature = new Map<string, number>();
  for (const feature of features)
    countByFeature.set(feature, (countByFeature.get(feature) ?? 0) + 1);

  if (process.env['APPLICATION_SEEDS']) console.log([...countByFeature].sort().join('\n'));
  expect(REQUIRED_FEATURES.filter((feature) => !countByFeature.has(feature))).toEqual([]);
}

testInBatches(
  'the shipped alert rules page for the outages of generated sites, and for nothing else',
  { caseCount: SEED_COUNT, batchSize: 20, checkCoverage: checkRequiredAlerts },
  async (seeds) => {
    const recipes = await Promise.all(seeds.map((seed) => generateRecipe(seed)));
    const worlds = recipes.map((recipe) => withAdditions(buildWorld(recipe), recipe.additions));
    const alertsBySite = listFiringAlerts(await Promise.all(worlds.map(scrapeDryRun)));

    for (const [index, world] of worlds.entries()) {
      const alerts = alertsBySite[index] ?? [];
      const context = `Seed ${seeds[index]}: ${JSON.stringify(recipes[index])}, ${JSON.stringify(alerts)}`;
      expect.soft(checkAlerts(world, alerts), context).toEqual([]);
      if (recipes[index]?.faults.length === 0)
        expect
          .soft(
            alerts.filter(({ severity }) => severity === 'critical'),
            context,
          )
          .toEqual([]);
    }
    return alertsBySite;
  },
);

function checkRequiredAlerts(alertsBySite: Readonly<ReturnType<typeof listFiringAlerts>>): void {
  const firedAlerts = alertsBySite
    .flat()
    .map((alert) => `${alert['alertname']} ${alert['severity']}`);
  expect(REQUIRED_ALERTS.filter((alert) => !firedAlerts.includes(alert))).toEqual([]);
  expect(alertsBySite).toContainEqual([]);
}

async function examineSite(recipe: Recipe) {
  const world = buildWorld(recipe);
  const diagnosis = runDoctor(world, await probeWorld(world, observeWorld(world)));

  const busyWorld = withAdditions(world, recipe.additions);
  const observations = observeWorld(busyWorld);
  const busyDiagnosis = runDoctor(busyWorld, await probeWorld(busyWorld, observations));
  const passiveDiagnosis = runDoctor(busyWorld, observations);

  const explain = (view: string, result: Diagnosis, violations: readonly string[]) =>
    violations.map((violation) => `${violation} | ${view}: ${result.verdict.message}`);
  const naming = await checkNaming(busyWorld, busyDiagnosis);
  const violations = [
    ...explain('with additions', busyDiagnosis, naming.violations),
    ...explain('doctor', diagnosis, [
      ...checkVerdict(world, diagnosis),
      ...checkPoolRows(world, diagnosis),
      ...checkTrace(world, diagnosis),
    ]),
    ...explain(
      'with additions',
      busyDiagnosis,
      checkInvariance([world, diagnosis], [busyWorld, busyDiagnosis]),
    ),
    ...explain('with additions, without pings', passiveDiagnosis, [
      ...checkVerdict(busyWorld, passiveDiagnosis),
      ...checkPoolRows(busyWorld, passiveDiagnosis),
      ...checkList(busyWorld, observations, passiveDiagnosis),
      // `watch` needs a site file.
      ...(world.setup.hasSiteFile ? checkStatusPage(observations, passiveDiagnosis) : []),
    ]),
  ];
  const features = [...new Set(listFeatures(recipe, world, diagnosis)), ...naming.results];

  const bigipAccess = recipe.restrictedAccess;
  if (bigipAccess !== null) {
    const restrictedWorld = { ...busyWorld, setup: { ...world.setup, bigipAccess } };
    const result = runDoctor(
      restrictedWorld,
      await probeWorld(restrictedWorld, observeWorld(restrictedWorld)),
    );
    const restrictedNaming = await checkNaming(restrictedWorld, result);
    violations.push(...explain(bigipAccess, result, restrictedNaming.violations));
    if (recipe.faults.length === 0 && result.verdict.traffic === 'lost')
      violations.push(...explain(bigipAccess, result, ['healthy site is lost']));
    features.push(`access ${bigipAccess}`, ...restrictedNaming.results);
  }
  return { violations, features };
}

function listFeatures(recipe: Recipe, world: World, diagnosis: Diagnosis): string[] {
  const { traffic, atRisk } = diagnosis.verdict;
  const failures = listOutcomes(world, world.units[0] as Unit, diagnosis).flatMap(
    (outcome) => outcome.failures,
  );
  return [
    `paths ${recipe.setup.paths}`,
    `publishing ${recipe.setup.publishing}`,
    ...world.applications.map(({ sharedWith }) => `shared with ${sharedWith}`),
    ...world.applications.flatMap(({ isSelectedByIrule }) => (isSelectedByIrule ? 'iRule' : [])),
    ...world.applications.flatMap(({ hasIcmpMonitor }) => (hasIcmpMonitor ? 'ICMP monitor' : [])),
    ...(recipe.setup.hasIdleResets && !recipe.setup.hasClients ? ['idle resets'] : []),
    ...world.applications.flatMap((application) => listMemberFeatures(world, application)),
    `verdict ${traffic}`,
    `exit ${isHealthy(diagnosis.checks) ? 0 : 2}`,
    ...(atRisk && traffic !== 'lost' ? ['only at risk'] : []),
    ...(failures.length === 0 ? ['no failure'] : []),
    ...recipe.faults.map(({ kind }) => `fault ${kind}`),
    ...recipe.additions.map((addition) => `addition ${addition}`),
    ...failures.flatMap(({ reason, revealed }) => [`failure ${reason}`, `revealed ${revealed}`]),
    ...listPoolRows(diagnosis).flatMap(({ state, loss, problem }) => [
      `row ${state}`,
      ...(loss ? [`loss ${loss}`] : []),
      ...(problem ? [`problem ${problem}`] : []),
    ]),
  ];
}

function listMemberFeatures(world: World, application: WorldApplication): string[] {
  const unit = world.units[0] as Unit;
  const { exposure, hasMonitor, hasIcmpMonitor, hasInbandMonitor } = application;
  const hasOnlyInband = hasInbandMonitor && !hasMonitor && !hasIcmpMonitor;
  return application.members.flatMap((member) => {
    const [error] = sendRequest(world, unit, application, member);
    if (error === null || exposure !== 'pods') return [];
    const isDown = runMonitors(world, unit, application, member) === 'down';
    const answersOnlyPings = isDown && hasMonitor && sendPing(world, unit, member.address);
    return [
      ...(hasOnlyInband ? [`inband monitor: ${isDown ? 'shows' : 'hides'} a failure`] : []),
      ...(answersOnlyPings ? ['pings but no port'] : []),
    ];
  });
}
