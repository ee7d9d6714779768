import { describe, expect, it } from 'vitest';
import type { RollbackRecord } from '../../../../../src/core/model/backup.ts';
import { selectBackupsOfInterruptedRuns } from '../../../../../src/core/plan/bigip/rollback/continued-runs.ts';
import { manualRoute, NODE_NUMBERS, RouteLab, type Topology } from './route-lab.ts';

const MANUAL_ROUTES = NODE_NUMBERS.map(manualRoute);

/** Adopts the routes to completion, and returns the backups that the rollback command names. */
function finishAdoption(lab: RouteLab): RollbackRecord[] {
  const earlier = [...lab.backups];
  lab.apply('');
  const current = lab.backups.slice(earlier.length);
  const units = [...lab.devices.keys()].map((name) => ({
    current: current.find(({ place }) => place === name),
    earlier: earlier.filter(({ place }) => place === name),
  }));
  return [...selectBackupsOfInterruptedRuns(units), ...current];
}

describe.each<Topology>(['single', 'auto-sync'])('topology: %s', (topology) => {
  it.each([[[]], [[6]]])(
    'selects the backups that restore the original routes, with further interruptions at %j',
    (laterWriteLimits: number[]) => {
      const writeCount = new RouteLab(topology, MANUAL_ROUTES).planApply('').changes.length;
      for (let writes = 1; writes < writeCount; writes++) {
        const lab = new RouteLab(topology, MANUAL_ROUTES);
        for (const limit of [writes, ...laterWriteLimits]) lab.apply('', limit);
        if (lab.planApply('').changes.length === 0) continue;

        lab.write(lab.planRollback(finishAdoption(lab)).changes);

        for (const { routes } of lab.devices.values()) {
          const sorted = routes.toSorted((a, b) => a.path.localeCompare(b.path));
          expect(sorted, `stopped after ${writes} writes`).toEqual(MANUAL_ROUTES);
        }
      }
    },
  );

  it('does not select an earlier adoption that finished and was rolled back', () => {
    const lab = new RouteLab(topology, MANUAL_ROUTES);
    lab.apply('');
    lab.rollBack();
    const unrelatedCount = lab.backups.length;
    lab.apply('', 3);

    expect(new Set(finishAdoption(lab))).toEqual(new Set(lab.backups.slice(unrelatedCount)));
  });
});

it('selects the interrupted run if the current run only saves the configuration', () => {
  const lab = new RouteLab('single', MANUAL_ROUTES);
  lab.apply('');
  const [adoption] = lab.backups as [RollbackRecord];
  const save = { object: 'sys config', target: 'saved-config', before: {}, after: null } as const;

  const current = { ...adoption, objects: [save] };

  expect(selectBackupsOfInterruptedRuns([{ current, earlier: [adoption] }])).toEqual([adoption]);
});
