import { expect, it, onTestFinished } from 'vitest';
import type { Attributes } from '../../src/core/model/bigip/attributes.ts';
import { buildDeviceStep, stepToChange } from '../../src/core/plan/bigip/step.ts';
import { applyDeviceChange } from '../../src/providers/bigip/apply-change.ts';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startDevice = useBigipSimulators();
const network = '10.244.23.0/24';
const STORED_ROUTE = { name: 'r1', partition: 'Common', fullPath: '/Common/r1', network, mtu: 0 };

async function writeRoute(device: BigIpSimulator, before: Attributes | null, after: Attributes) {
  const { url, ca, user, password } = device;
  const trust = { ca, fingerprint: null, insecure: false };
  const client = new DeviceClient({
    url,
    ...trust,
    user,
    password,
    timeout: 5_000,
    clock: systemClock,
  });
  onTestFinished(() => client.close());
  await client.open();
  const step = buildDeviceStep('route', STORED_ROUTE.fullPath, before, after);
  await applyDeviceChange(client, stepToChange('bigip-1', step));
}

it.each([
  [
    { gateway: '10.1.10.151', mtu: 1400 },
    { gw: '10.1.10.151', mtu: 1400 },
  ],
  [{ pool: '/Common/gateways' }, { pool: '/Common/gateways' }],
  [{ interface: '/Common/internal' }, { tmInterface: '/Common/internal' }],
  [{ blackhole: true }, { blackhole: true }],
])('creates a route with %j', async (attributes, restFields) => {
  const device = await startDevice();
  device.put('ltm/pool', { name: 'gateways' });

  await writeRoute(device, null, { network, gateway: null, description: null, ...attributes });

  expect(device.list('net/route')).toEqual([{ ...STORED_ROUTE, ...restFields }]);
});

it('removes the description and the MTU of a route in place', async () => {
  const device = await startDevice();
  const attributes = { description: 'flannel-bigip site-a', mtu: 1400 };
  device.put('net/route', { ...STORED_ROUTE, gw: '10.1.10.151', ...attributes });

  await writeRoute(device, attributes, { description: null, mtu: null });

  expect(device.list('net/route')).toEqual([{ ...STORED_ROUTE, gw: '10.1.10.151' }]);
});
