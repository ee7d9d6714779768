import { expect, it } from 'vitest';
import { buildRollbackRecord, type RollbackRecord } from '../../../../../src/core/model/backup.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Change } from '../../../../../src/core/model/change.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../src/core/plan/options.ts';
import { planObjectRollback } from '../../../../../src/core/plan/rollback/objects.ts';
import {
  applyChange,
  bootNode,
  buildWorldSite,
  MODES,
  type Mode,
  newWorld,
  observeWorld,
  type World,
  writeCisEntries,
} from './world.ts';

const OPTIONS = {
  ...DEFAULT_APPLY_OPTIONS,
  prune: true,
  replace: true,
  adopt: '',
  disableConfigsync: true,
};

/** What `apply` makes of a world, and what it keeps. */
function applied(world: World): { readonly world: World; readonly kept: RollbackRecord[] } {
  const observed = observeWorld(world);
  const { changes } = planApply(
    buildWorldSite(world),
    observed,
    (place) => place !== 'host',
    OPTIONS,
  );
  const at = { name: 'bigip-1', at: 'https://10.1.1.245' };
  const deviceChanges = changes.filter(({ place }) => place === at.name);
  const records = [buildRollbackRecord(at, deviceChanges, new Date(0)) ?? []].flat();
  return { world: carriedOut(world, changes, observed), kept: JSON.parse(JSON.stringify(records)) };
}

function carriedOut(
  world: World,
  changes: readonly Change[],
  observed: ReturnType<typeof observeWorld>,
) {
  return changes.reduce((current, change) => {
    const next = applyChange(current, change, observed);
    if (typeof next === 'string') throw new Error(`${change.object}: ${next}`);
    return next;
  }, world);
}

function rollBack(world: World, records: RollbackRecord[]) {
  const observed = observeWorld(world);
  const plan = planObjectRollback(records, buildWorldSite(world), observed);
  return { plan, world: carriedOut(world, [...plan.changes], observed) };
}

/** Without the order of objects, and the MAC that each tunnel gets anew. */
function normalizeDevice({ mac: _, ...device }: DeviceState) {
  const sorted = (value: unknown) =>
    Array.isArray(value) ? value.map((item) => JSON.stringify(item)).sort() : value;
  return Object.fromEntries(Object.entries(device).map(([key, value]) => [key, sorted(value)]));
}

const names = Object.keys(MODES) as Mode[];
const MODE_CHANGES = names.flatMap((from) => names.map((to) => [from, to] as const));

it.each(MODE_CHANGES)(
  'rolls back a mode change from %s to %s during which node IPs changed',
  (from, to) => {
    const start = writeCisEntries(applied({ ...newWorld('etcd'), mode: from }).world);
    const next = [12, 11].reduce(bootNode, { ...start, mode: to });
    const { world, kept } = applied(next);

    const rolledBack = rollBack(world, kept);

    expect(normalizeDevice(rolledBack.world.device)).toEqual(normalizeDevice(next.device));
    expect(rollBack(rolledBack.world, kept).plan.changes).toEqual([]);
  },
);

it.each(names)('rolls back the first apply completely (%s)', (mode) => {
  const start = { ...newWorld('etcd'), mode };
  const { world, kept } = applied(start);

  const rolledBack = rollBack(world, kept);

  expect(normalizeDevice(rolledBack.world.device)).toEqual(normalizeDevice(start.device));
});
