import { expect, it } from 'vitest';
import type { Change } from '../../../../../src/core/model/change.ts';
import { ExpectedRoutes } from '../../../../../src/core/plan/bigip/routes/route-covers.ts';
import { buildDeviceStep, stepsToChanges } from '../../../../../src/core/plan/bigip/step.ts';
import { buildDevice, planSituation } from './situation.ts';

it('expects a blackhole route that got a gateway to be an ordinary route when it covers a deletion', () => {
  const route = { path: '/Common/whole', network: '10.244.21.0/24', description: null };
  const half = { path: '/Common/half', network: '10.244.21.0/25', gateway: '10.1.10.21' };
  const device = buildDevice('down', { routes: [{ ...route, gateway: null, blackhole: true }] });
  const expectedRoutes = new ExpectedRoutes(planSituation([device]).observed);
  const [update, deletion] = stepsToChanges(
    'bigip-1',
    [
      buildDeviceStep('route', route.path, { blackhole: true }, { gateway: '10.1.10.21' }),
      buildDeviceStep('route', half.path, half, null),
    ],
    null,
  ) as [Change, Change];

  expectedRoutes.record(update);
  expect(expectedRoutes.listReplacementRoutes(deletion)).toEqual([
    { bigip: 'bigip-1', routes: [{ ...route, gateway: '10.1.10.21' }] },
  ]);
});
