import { expect, it } from 'vitest';
import { filterDeviceChanges, type Plan } from '../../../../../src/core/model/change.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { describeRoute } from '../../../../../src/io/output/plan/route-lines.ts';
import { RouteLab, routeOfSite } from './route-lab.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

it.each([
  ['blackhole', { blackhole: true }],
  ['/Common/routers', { pool: '/Common/routers' }],
  ['/Common/internal', { interface: '/Common/internal' }],
] as const)(
  'replaces the next hop %s in place, shows both, and rolls it back',
  (label, nextHop) => {
    const [desired, other] = [routeOfSite('site-a', 11), routeOfSite('site-a', 12)];
    const original = { ...desired, gateway: null, ...nextHop };
    const lab = new RouteLab('single', [other, original]);
    const listRouteChanges = ({ changes }: Plan) =>
      filterDeviceChanges(changes, 'bigip-1').filter(({ target }) => target === 'route');

    const updates = listRouteChanges(lab.planApply(null));
    expect(updates.map((change) => describeRoute(change))).toEqual([`via ${label} -> 10.1.10.11`]);
    expect(updates).toMatchObject([{ before: { gateway: null, ...nextHop } }]);
    lab.apply(null);
    expect(lab.routesInto(11)).toEqual([[desired]]);

    const reversals = listRouteChanges(lab.planRollback());
    expect(reversals.map((change) => describeRoute(change))).toEqual([
      `via 10.1.10.11 -> ${label}`,
    ]);
    const device = { ...UNCONFIGURED_DEVICE, routes: [desired] };
    expect(simulateChanges(device, reversals).routes).toEqual([original]);
  },
);
