import { expect, it } from 'vitest';
import { isSameConfiguration } from '../../../../src/commands/watch/same-configuration.ts';
import type { DeviceState } from '../../../../src/core/model/bigip/device-state.ts';
import { device, read } from '../doctor/pure/observations.ts';

const buildRoute = (n: number, gateway = `10.1.10.${n}`) => ({
  path: `/Common/route-${n}`,
  network: `10.244.${n}.0/24`,
  gateway,
  description: null,
});
const routes = [buildRoute(2), buildRoute(1)];
const readDevice = (parts: Partial<DeviceState>) =>
  read({ device: device({ routes, ...parts }), unsaved: null });

it('ignores the order in which a BIG-IP lists its routes', () => {
  expect(isSameConfiguration(readDevice({}), readDevice({ routes: routes.toReversed() }))).toBe(
    true,
  );
});

it.each([
  ['an added route', { routes: [...routes, buildRoute(3)] }],
  ['a replaced route', { routes: [buildRoute(1), buildRoute(3)] }],
  ['a changed gateway', { routes: [buildRoute(1), buildRoute(2, '10.1.10.9')] }],
  ['deleted self IPs', { selfIps: [] }],
])('notices %s', (_, parts) => {
  expect(isSameConfiguration(readDevice({}), readDevice(parts))).toBe(false);
});
