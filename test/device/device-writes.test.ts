/** Runs the device suite's assumptions about writes with both answers that a real BIG-IP might give. */
import { describe, expect, it } from 'vitest';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import {
  findResult,
  rememberConfiguration,
  runSuite,
  useLabDevices,
} from '../support/bigip/lab-device.ts';
import { listWriteRequests } from '../support/bigip/site.ts';

const startLabDevice = useLabDevices();

/** Returns the exit status, the result and the details, and checks that the configuration is as before. */
async function runTest(device: BigIpSimulator, id: string) {
  const expectRestored = rememberConfiguration(device);
  const { code, stdout } = await runSuite(device, {}, { args: ['--only', id] });
  expectRestored();
  return [code, ...findResult(stdout, id)];
}

it.each<[string, BigIpOptions, number, string, string]>([
  ['arp-before-self-ip', { arpEntriesBlockSelfIpDeletion: true }, 0, 'confirmed', 'rejects'],
  ['arp-before-self-ip', { arpEntriesBlockSelfIpDeletion: false }, 0, 'confirmed', 'also accepts'],
  ['save-as-resource-admin', { letsResourceAdminSave: true }, 0, 'confirmed', ''],
  ['save-as-resource-admin', { letsResourceAdminSave: false }, 2, 'refuted', 'sys/config'],
  ['tunnel-keeps-ip-options', { tunnelsEnableIpOptions: false }, 0, 'confirmed', ''],
  ['tunnel-keeps-ip-options', { tunnelsEnableIpOptions: true }, 2, 'refuted', 'switched it on'],
])('%s with %j exits with %i, and is %s', async (id, options, code, result, detail) => {
  expect(await runTest(await startLabDevice(options), id)).toEqual([
    code,
    result,
    expect.stringContaining(detail),
  ]);
});

it.each([
  ['/Common/0', 0, 'confirmed'],
  ['0', 2, 'refuted'],
])(
  'bgp-instances with the route domain %s exits with %i, and is %s',
  async (routeDomain, code, result) => {
    const device = await startLabDevice();
    device.put('net/routing/bgp', { name: 'peering', localAs: 64512, routeDomain });
    expect(await runTest(device, 'bgp-instances')).toEqual([code, result, expect.any(String)]);
  },
);

describe('accept-ip-options', () => {
  it('is also reset after a tunnel that `apply` creates', async () => {
    const device = await startLabDevice({ tunnelsEnableIpOptions: true });
    expect(await runTest(device, 'lifecycle-vxlan')).toEqual([0, 'confirmed', expect.any(String)]);
  });

  it('is not written if it was already enabled', async () => {
    const device = await startLabDevice({ tunnelsEnableIpOptions: true });
    device.put('ltm/global-settings', { name: 'traffic-control', acceptIpOptions: 'enabled' });
    expect(await runTest(device, 'tunnel-keeps-ip-options')).toEqual([
      0,
      'not testable',
      expect.stringContaining('enabled'),
    ]);
    expect(listWriteRequests(device).join()).not.toContain('traffic-control');
  });

  it('makes the cleanup incomplete if it cannot be reset', async () => {
    const device = await startLabDevice({ tunnelsEnableIpOptions: true });
    device.fail({ method: 'PATCH', path: 'traffic-control', answer: 'role', times: 99 });
    const { code, stderr } = await runSuite(device, {}, { args: ['--only', 'tunnel-entries'] });
    expect(code).toBe(1);
    expect(stderr).toContain(
      'tmsh modify ltm global-settings traffic-control accept-ip-options disabled\n',
    );
  });
});
