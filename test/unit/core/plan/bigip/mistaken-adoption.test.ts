import { describe, expect, it } from 'vitest';
import { manualRoute, NODE_NUMBERS, RouteLab, type Topology } from './route-lab.ts';

const ROUTES_OF_OTHER_CLUSTER = NODE_NUMBERS.map((number) => ({
  ...manualRoute(number),
  gateway: `10.1.10.${number + 50}`,
}));

function adoptByMistake(topology: Topology): RouteLab {
  const lab = new RouteLab(topology, ROUTES_OF_OTHER_CLUSTER);
  lab.apply('');
  return lab;
}

describe.each<Topology>(['single', 'auto-sync'])('topology: %s', (topology) => {
  it('reports a risk if apply would reverse an interrupted rollback of a mistaken adoption', () => {
    const writeCount = adoptByMistake(topology).planRollback().changes.length;
    for (let writes = 1; writes < writeCount; writes++) {
      const lab = adoptByMistake(topology);
      lab.rollBack(writes);
      const reachableBefore = lab.reachable();

      const { changes, risks } = lab.planApply(null);
      if (risks.length === 0) lab.write(changes);

      expect(lab.reachable(), `rollback stopped after ${writes} writes`).toEqual(reachableBefore);
    }
  });

  it('reports no risk if a node moves while a correct adoption is interrupted', () => {
    const startLab = () => new RouteLab(topology, NODE_NUMBERS.map(manualRoute));
    const writeCount = startLab().planApply('').changes.length;
    for (let writes = 1; writes < writeCount; writes++) {
      const lab = startLab();
      lab.apply('', writes);
      lab.moveNode(11, '10.1.10.111');

      expect(lab.planApply('').risks, `adoption stopped after ${writes} writes`).toEqual([]);
    }
  });
});
