import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Plan } from '../../../../../src/core/model/change.ts';
import { testPropertyInBatches } from '../../../../support/batches.ts';
import {
  manualRoute,
  NODE_NUMBERS,
  type Route,
  RouteLab,
  routeOfSite,
  subnetOf,
  type Topology,
} from './route-lab.ts';

const MANUAL_ROUTES = NODE_NUMBERS.map(manualRoute);
const MOVED_NODE = 12;
const NEW_ADDRESS = '10.1.10.112';
const SITE_NAME = new RouteLab('single', []).site.name;

interface Operation {
  readonly adopt: string | null;
  originalRoute(number: number): Route;
}

const OPERATIONS = {
  adopt: { adopt: '', originalRoute: (number) => ({ ...manualRoute(number), mtu: 1400 }) },
  'adopt routes of another cluster': {
    adopt: '',
    originalRoute: (number) => ({ ...manualRoute(number), gateway: `10.1.10.${number + 50}` }),
  },
  rename: { adopt: 'old', originalRoute: (number) => routeOfSite('old', number) },
  'rename local routes': {
    adopt: 'old',
    originalRoute: (number) => routeOfSite('old', number, '/LOCAL_ONLY'),
  },
  move: { adopt: null, originalRoute: (number) => routeOfSite(SITE_NAME, number) },
} satisfies Record<string, Operation>;

const WRITE_LIMIT = fc.nat(30);
const SCENARIOS = fc.record({
  topology: fc.constantFrom<Topology>('single', 'manual sync', 'auto-sync'),
  operation: fc.constantFrom(...(Object.keys(OPERATIONS) as (keyof typeof OPERATIONS)[])),
  firstWriteLimits: fc.array(WRITE_LIMIT, { minLength: 1, maxLength: 2 }),
  movedNode: fc.constantFrom('none', 'none', 'routes not updated', 'routes updated'),
  ending: fc.constantFrom('apply', 'roll back', 'roll back'),
  lastWriteLimits: fc.array(WRITE_LIMIT, { maxLength: 2 }),
});

const listRuleIds = ({ findings }: Plan) => findings.map(({ rule }) => rule);

/** Checks that no write has cut off a node that was reachable at the start and is reachable now. */
function expectNoOutage(lab: RouteLab, reachableAtStart: readonly string[]): void {
  const required = lab.reachable().filter((pair) => reachableAtStart.includes(pair));
  for (const reachable of lab.reachability) {
    expect(required.filter((pair) => !reachable.includes(pair))).toEqual([]);
  }
}

function expectDesiredRoutes(lab: RouteLab): void {
  expect(lab.planApply(null).changes).toEqual([]);
  for (const [number, gateway] of lab.addresses) {
    const desired = {
      network: subnetOf(number),
      gateway,
      description: `flannel-bigip ${SITE_NAME}`,
    };
    for (const routes of lab.routesInto(number)) expect(routes).toMatchObject([desired]);
  }
}

/** A node whose routes have followed it to a new address keeps one route. All other routes are as they were. */
function expectOriginalRoutes(
  lab: RouteLab,
  operation: Operation,
  followedNode: number | null,
): void {
  expect(lab.planRollback().changes).toEqual([]);
  for (const number of NODE_NUMBERS) {
    for (const routes of lab.routesInto(number)) {
      if (number === followedNode) expect(routes).toMatchObject([{ network: subnetOf(number) }]);
      else expect(routes).toEqual([operation.originalRoute(number)]);
    }
  }
}

function finishRollback(lab: RouteLab, operation: Operation, writeLimits: readonly number[]): void {
  const isFollowed = lab
    .routesInto(MOVED_NODE)
    .flat()
    .some(({ gateway }) => gateway === NEW_ADDRESS);
  const pathsToMovedNode = lab.reachable().filter((pair) => pair.endsWith(` ${MOVED_NODE}`));

  for (const limit of writeLimits) lab.rollBack(limit);
  lab.rollBack();

  expectOriginalRoutes(lab, operation, isFollowed ? MOVED_NODE : null);
  if (isFollowed) expect(lab.reachable()).toEqual(expect.arrayContaining(pathsToMovedNode));
}

function finishApply(lab: RouteLab, { adopt }: Operation, writeLimits: readonly number[]): void {
  for (const limit of writeLimits) lab.apply(adopt, limit);
  lab.apply(adopt);

  expectDesiredRoutes(lab);
}

testPropertyInBatches(
  'reaches the desired or the original routes after any interruption, without an outage',
  SCENARIOS,
  { seed: 20_260_101, caseCount: 200, batchSize: 50 },
  (scenario) => {
    const operation: Operation = OPERATIONS[scenario.operation];
    const lab = new RouteLab(scenario.topology, NODE_NUMBERS.map(operation.originalRoute));
    let reachableAtStart = lab.reachable();

    for (const limit of scenario.firstWriteLimits) lab.apply(operation.adopt, limit);
    if (scenario.movedNode !== 'none') {
      expectNoOutage(lab, reachableAtStart);
      lab.moveNode(MOVED_NODE, NEW_ADDRESS);
      if (scenario.movedNode === 'routes updated') lab.updateGateways(MOVED_NODE);
      lab.reachability.length = 0;
      reachableAtStart = lab.reachable();
    }
    const finish = scenario.ending === 'apply' ? finishApply : finishRollback;
    finish(lab, operation, scenario.lastWriteLimits);

    expectNoOutage(lab, reachableAtStart);
  },
);

describe('a rollback', () => {
  it('removes the temporary routes of an adoption that stopped before it replaced a route', () => {
    const lab = new RouteLab('single', MANUAL_ROUTES);
    lab.apply('', 3);

    expect(lab.planRollback().risks).toEqual([]);
    lab.rollBack();

    expect(lab.devices.get('bigip-1')?.routes).toEqual(MANUAL_ROUTES);
  });

  it('leaves the route of a moved node alone and names it', () => {
    const lab = new RouteLab('single', MANUAL_ROUTES);
    lab.apply('');
    lab.moveNode(MOVED_NODE, NEW_ADDRESS);
    lab.updateGateways(MOVED_NODE);

    lab.rollBack();

    expect(lab.reachable()).toHaveLength(2);
    expect(lab.planRollback().findings).toMatchObject([
      { rule: 'object-differs', object: routeOfSite(SITE_NAME, 12).path },
    ]);
  });

  it('of one unit of an HA pair does not move routes into a synchronized folder', () => {
    const lab = new RouteLab('auto-sync', MANUAL_ROUTES);
    lab.apply('');

    const plan = lab.planRollback(lab.backups.slice(0, 1));

    expect(plan.changes).toEqual([]);
    expect(listRuleIds(plan)).toContain('routes-stay');
  });

  it('keeps a route whose original has no recorded next hop', () => {
    const lab = new RouteLab('single', MANUAL_ROUTES);
    lab.apply('');
    const backups = JSON.stringify(lab.backups).replaceAll(
      '"gateway":"10.1.10.12","description":null',
      '"gateway":null,"description":null',
    );

    const plan = lab.planRollback(JSON.parse(backups));
    lab.write(plan.changes);

    expect(listRuleIds(plan)).toContain('rollback-incomplete');
    expect(lab.routesInto(11)).toEqual([[manualRoute(11)]]);
    expect(lab.routesInto(12)).toEqual([[routeOfSite(SITE_NAME, 12)]]);
  });

  it('restores moved routes from a backup of release 0.3, which has only replaced values', () => {
    const originals = NODE_NUMBERS.map((number) => routeOfSite(SITE_NAME, number));
    const lab = new RouteLab('auto-sync', originals);
    lab.apply(null);
    const backups = lab.backups.map((backup) => ({
      ...backup,
      objects: backup.objects.flatMap(({ object, before }) => (before ? [{ object, before }] : [])),
    }));

    lab.write(lab.planRollback(backups).changes);

    for (const { routes } of lab.devices.values()) expect(routes).toEqual(originals);
  });
});
