import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { StoredKey } from '../../../../../src/core/flannel/snapshot.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Named, StaticRoute } from '../../../../../src/core/model/bigip/objects.ts';
import type { Change, DeviceChange, Plan } from '../../../../../src/core/model/change.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { previewWrites } from '../../../../../src/core/plan/gate/gate.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { decideUnattended } from '../../../commands/watch/unattended.ts';
import { buildEtcdOnlyState, buildSite, buildSnapshot, node } from '../../../snapshots.ts';
import { applyDeviceChange, findDestination, findInvalidState } from './refusals.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

/** An HA pair whose `/Common` is in a device group, with automatic or manual ConfigSync. */
interface World {
  readonly units: readonly [DeviceState, DeviceState];
  readonly isAuto: boolean;
  /** Whether the site file names `/Common` for the routes. */
  readonly isShared: boolean;
  /** Whether each unit reaches nodes at other addresses, as with tunnels. */
  readonly hasOwnWays: boolean;
  /** How often all nodes got other addresses. */
  readonly moves: number;
  readonly leases: readonly StoredKey[];
}

const NAMES: readonly string[] = ['bigip-1', 'bigip-2'];

/** The address of a node that a unit can reach. */
function addressOf(n: number, unit: number, { hasOwnWays, moves }: World): string {
  return `10.1.10.${n + 20 * (moves % 2) + (hasOwnWays ? 50 * unit : 0)}`;
}

function buildWorldSite(world: World): Site {
  const { isShared } = world;
  const gateways = (i: number) =>
    Object.fromEntries([11, 12].map((n) => [`10.244.${n}.0/24`, addressOf(n, i, world)]));
  const bigips = NAMES.map((name, i) => ({
    gateways: gateways(i),
    ...{ name, mode: 'static-routes', publicIP: `10.1.10.${245 + i}` },
    management: { url: `https://10.1.1.${245 + i}`, ...(isShared ? { partition: 'Common' } : {}) },
  }));
  return buildSite({ bigips });
}

function observeWorld({ units, leases }: World): ObservedState {
  const bigips = new Map(
    NAMES.map((name, i) => [
      name,
      read({ device: units[i] ?? UNCONFIGURED_DEVICE, unsaved: null }),
    ]),
  );
  return { ...buildEtcdOnlyState(buildSnapshot({ leases })), bigips };
}

function buildUnit(i: number): DeviceState {
  const selfIps = UNCONFIGURED_DEVICE.selfIps.map((selfIp) => ({
    ...selfIp,
    address: `10.1.10.${245 + i}/24`,
  }));
  const hostname = (n: number) => `${NAMES[n]}.example.com`;
  const failoverState = i === 0 ? 'active' : 'standby';
  const peers = [{ hostname: hostname(1 - i), failoverState: null }];
  const folders = [{ path: '/Common', deviceGroup: '/Common/dg1', trafficGroup: '' }];
  return { ...UNCONFIGURED_DEVICE, hostname: hostname(i), failoverState, selfIps, peers, folders };
}

/** The other unit takes over. */
function failedOver(world: World): World {
  const [first, second] = world.units;
  const { failoverState } = first;
  return {
    ...world,
    units: [
      { ...first, failoverState: second.failoverState },
      { ...second, failoverState },
    ],
  };
}

function isShared({ path }: Named<object>): boolean {
  return path.startsWith('/Common/');
}

/** The unit after a sync from another one; null if it cannot have these routes, and stays as it is. */
function synced(unit: DeviceState, from: DeviceState): DeviceState | null {
  const routes = [
    ...unit.routes.filter((route) => !isShared(route)),
    ...from.routes.filter(isShared),
  ];
  const next = { ...unit, routes };
  return findInvalidState(next) === undefined ? next : null;
}

function withUnit(world: World, i: number, unit: DeviceState): World {
  const other = world.units[1 - i] ?? UNCONFIGURED_DEVICE;
  return { ...world, units: i === 0 ? [unit, other] : [other, unit] };
}

/** Copies the shared folder from one unit to the other. */
function copied(world: World, from: number): World {
  const [source = UNCONFIGURED_DEVICE, target = UNCONFIGURED_DEVICE] = [
    world.units[from],
    world.units[1 - from],
  ];
  return withUnit(world, 1 - from, synced(target, source) ?? target);
}

/** Each unit with the nodes that it reaches. */
function listReachableNodes(world: World): readonly string[] {
  return world.units.flatMap((unit, i) =>
    world.leases.flatMap(({ key }) => {
      const n = Number(/10\.244\.(\d+)\.0/.exec(key)?.[1]);
      // In either half.
      const ends = [7, 207].map((pod) => findDestination(unit, `10.244.${n}.${pod}`)?.node);
      return ends.every((end) => end === addressOf(n, i, world)) ? [`${NAMES[i]} ${n}`] : [];
    }),
  );
}

function planWorld(world: World, only: string | null): Plan {
  const observed = observeWorld(world);
  const isSelected = (place: string) => only === null || place === only;
  return previewWrites(planApply(buildWorldSite(world), observed, isSelected), observed).plan;
}

function afterWrite(world: World, change: DeviceChange): World {
  const i = NAMES.indexOf(change.place);
  const device = world.units[i] ?? UNCONFIGURED_DEVICE;
  const isDone =
    change.action === 'delete' && !device.routes.some(({ path }) => path === change.object);
  const next = isDone ? device : applyDeviceChange(device, change);
  if (typeof next === 'string') throw new Error(`${change.place} refuses: ${next}`);
  const written = withUnit(world, i, next);
  if (!world.isAuto || !isShared({ path: change.object })) return written;
  expect(
    synced(written.units[1 - i] ?? UNCONFIGURED_DEVICE, next),
    `a sync after ${change.object}`,
  ).not.toBeNull();
  return copied(written, i);
}

/** Carries out changes, after each of which no unit may have lost a node. */
function written(world: World, changes: readonly Change[]): World {
  let [current, reached] = [world, listReachableNodes(world)];
  for (const change of changes) {
    if (change.kind !== 'device') continue;
    current = afterWrite(current, change);
    const stillReachable = listReachableNodes(current);
    const lost = reached.filter((pairedNode) => !stillReachable.includes(pairedNode));
    expect(lost, `lost by ${change.action} ${change.object} on ${change.place}`).toEqual([]);
    reached = stillReachable;
  }
  return current;
}

function applied(world: World, only: string | null = null, cut?: number): World {
  return written(world, planWorld(world, only).changes.slice(0, cut));
}

/** `watch` looks at each unit by itself. */
function watched(world: World): World {
  return NAMES.reduce((current, name) => {
    const { changes } = decideUnattended(planWorld(current, name), observeWorld(current));
    return written(current, changes);
  }, world);
}

/** An administrator starts a ConfigSync, which a pair with manual sync requires. */
function afterSync(world: World, from: number): World {
  const next = copied(world, from);
  // A shared folder is right on the first unit only.
  if (!world.isShared)
    expect(listReachableNodes(next)).toEqual(
      expect.arrayContaining([...listReachableNodes(world)]),
    );
  return next;
}

/** Once nothing interrupts them, both units reach every node, and there is nothing left to do. */
function finished(world: World): World {
  const first = applied(world);
  // With a shared folder, the other unit gets its routes by a sync.
  const synced = world.isShared ? applied(copied(first, 0)) : first;
  expect(planWorld(synced, null).changes).toEqual([]);
  expect(listReachableNodes(synced)).toHaveLength(2 * synced.leases.length);
  return synced;
}

function withNode(world: World, n: number): World {
  const others = world.leases.filter(({ key }) => !key.includes(`10.244.${n}.0`));
  const isGone = others.length < world.leases.length && world.leases.length > 1;
  return { ...world, leases: isGone ? others : [...others, node(n)] };
}

/** CIS writes its own routes, or an administrator deletes them. */
function withCis(world: World): World {
  const route = ({ key }: StoredKey, i: number): Named<StaticRoute> => {
    const network = `${/10\.244\.\d+\.0/.exec(key)?.[0]}/24`;
    const gateway = '10.1.10.99';
    return { path: `/Common/k8s-node-${i}-${gateway}`, network, gateway, description: null };
  };
  const isCisObject = ({ path }: Named<object>) => path.startsWith('/Common/k8s');
  const units = world.units.map((unit) => {
    const nonCisRoutes = unit.routes.filter((route) => !isCisObject(route));
    const taken = new Set(nonCisRoutes.map(({ network }) => network));
    const cisRoutes = world.leases.map(route).filter(({ network }) => !taken.has(network));
    return {
      ...unit,
      routes:
        nonCisRoutes.length < unit.routes.length ? nonCisRoutes : [...nonCisRoutes, ...cisRoutes],
    };
  });
  return { ...world, units: [units[0] ?? UNCONFIGURED_DEVICE, units[1] ?? UNCONFIGURED_DEVICE] };
}

const EVENTS: Readonly<Record<string, (world: World) => World>> = {
  apply: finished,
  'apply --only bigip-1': (world) => applied(world, 'bigip-1'),
  'apply --only bigip-2': (world) => applied(world, 'bigip-2'),
  watch: watched,
  'sync from bigip-1': (world) => afterSync(world, 0),
  'sync from bigip-2': (world) => afterSync(world, 1),
  ...Object.fromEntries(
    [1, 2, 3, 4, 5, 6, 8, 10, 13].map((cut) => [
      `apply, interrupted after ${cut}`,
      (world) => applied(world, null, cut),
    ]),
  ),
  // One route cannot be right for both.
  'the folder is another one': (world) => ({
    ...world,
    isShared: !world.isShared && !world.hasOwnWays,
  }),
  'the other unit takes over': failedOver,
  'nodes get other addresses': (world) => ({ ...world, moves: world.moves + 1 }),
  'node 11 comes or goes': (world) => withNode(world, 11),
  'node 12 comes or goes': (world) => withNode(world, 12),
};

const WALKS = fc.array(fc.constantFrom(...Object.keys(EVENTS)), { minLength: 2, maxLength: 10 });
const PAIR: World = {
  ...{
    units: [buildUnit(0), buildUnit(1)],
    isAuto: true,
    isShared: true,
    hasOwnWays: false,
    moves: 0,
  },
  leases: [node(11), node(12)],
};

async function walkFrom(start: World): Promise<void> {
  await fc.assert(
    fc.property(WALKS, (walk) => {
      walk.reduce((world, name) => EVENTS[name]?.(world) ?? world, start);
    }),
    { seed: 1, numRuns: 80 },
  );
}

it.each([true, false])(
  'moving routes to another folder keeps every node reachable from both units (auto-sync: %s)',
  (isAuto) => walkFrom(finished({ ...PAIR, isAuto })),
);

it.each([true, false])(
  'the routes of a unit stay correct when it gets a peer with different gateways (auto-sync: %s)',
  async (isAuto) => {
    const pairWithOwnGateways = { ...PAIR, isAuto, hasOwnWays: true };
    const alone = copied(applied(pairWithOwnGateways, 'bigip-1'), 0);
    expect(listReachableNodes(alone)).toEqual(['bigip-1 11', 'bigip-1 12']);
    await walkFrom({ ...alone, isShared: false });
  },
);

it.each([
  ['bigip-2', PAIR],
  ['bigip-1', failedOver(PAIR)],
])('the standby unit %s is written before the active unit', (standby, world) => {
  const { changes } = planWorld({ ...world, isShared: false }, null);
  const places = [...new Set(changes.map(({ place }) => place))];
  expect(places).toEqual([standby, ...NAMES.filter((name) => name !== standby)]);
  const needs = changes.map((change) => [change.place, change.needs]);
  expect(needs).toEqual(
    changes.map(({ place }) => [place, place === standby ? undefined : [standby]]),
  );
});

it('a standby unit whose plan is rejected does not block the active unit', () => {
  const [active, standby] = PAIR.units;
  const folders = [{ path: '/LOCAL_ONLY', deviceGroup: '/Common/dg1', trafficGroup: '' }];
  const world = { ...PAIR, isShared: false, units: [active, { ...standby, folders }] } as const;
  const { changes, findings } = planWorld(world, null);
  expect(findings).toMatchObject([{ rule: 'folder-synchronised', place: 'bigip-2' }]);
  expect(changes.flatMap(({ needs = [] }) => needs)).toEqual([]);
});

it('the routes of CIS can be deleted without interrupting traffic', () => {
  const worldWithCis = applied(withCis({ ...PAIR, isShared: false }));
  expect(listReachableNodes(worldWithCis)).toHaveLength(4);
  const alone = watched(withCis(worldWithCis));
  expect(listReachableNodes(alone)).toHaveLength(4);
  expect(finished(alone).units[0].routes).toHaveLength(2);
});

it.each([
  ['that were created manually', '', 'worker-', null],
  ['of the site by its old name', 'old', 'flannel-old-', 'flannel-bigip old'],
])('routes %s are adopted without interrupting traffic', (_, adopt, prefix, description) => {
  const world = { ...PAIR, isShared: false };
  const units = PAIR.units.map((unit, i) => {
    const routes = [11, 12].map((n) => {
      const network = `10.244.${n}.0/24`;
      return {
        path: `/Common/${prefix}${n}`,
        network,
        gateway: addressOf(n, i, world),
        description,
      };
    });
    return { ...unit, routes };
  });
  const before = {
    ...world,
    units: [units[0] ?? UNCONFIGURED_DEVICE, units[1] ?? UNCONFIGURED_DEVICE],
  } as const;
  expect(planWorld(before, null).changes).toEqual([]);
  expect(listReachableNodes(before)).toHaveLength(4);
  const options = { ...DEFAULT_APPLY_OPTIONS, adopt };
  const observed = observeWorld(before);
  const plan = planApply(buildWorldSite(before), observed, () => true, options);
  const { changes } = previewWrites(plan, observed).plan;
  // What a run has made that was interrupted follows the nodes.
  const cut = changes.findIndex(({ action }) => action === 'delete');
  const interrupted = written(before, changes.slice(0, cut));
  expect(listReachableNodes(applied({ ...interrupted, moves: 1 }))).toHaveLength(4);
  const localRoutePaths = [11, 12].map((n) => `/LOCAL_ONLY/flannel-site-a-10.244.${n}.0-24`);
  expect(finished(written(before, changes)).units[0].routes.map(({ path }) => path)).toEqual(
    localRoutePaths,
  );
});
