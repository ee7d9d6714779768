import { expect, it } from 'vitest';
import type { BigIpOptions } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startDevice = useBigipSimulators();
const WITH_ADDRESS = 'Ask Bob <bob@example.test> first';

/** Adopts two manually created routes. The first one has the description. */
async function adoptRoutes(description: string, options: BigIpOptions = {}) {
  const device = await startDevice(options);
  device.put('net/route', {
    name: 'first',
    network: '10.244.23.0/24',
    gw: '10.1.10.151',
    description,
  });
  device.put('net/route', { name: 'second', network: '10.244.61.0/24', gw: '10.1.10.152' });
  const originalRoutes = device.list('net/route');
  const siteYaml = bigipSiteYaml([device])
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': siteYaml });

  const { stdout } = await site.run(['apply', '--adopt', '--yes']);
  const [, command = ''] = /To roll back, run:\n {2}flannel-bigip (.*)/.exec(stdout) ?? [];
  return {
    device,
    site,
    originalRoutes,
    rollBack: () => site.run([...command.split(' '), '--yes']),
  };
}

it.each([
  [WITH_ADDRESS, 'Ask Bob first'],
  ['<a@example.test> and <b@example.test>', 'and'],
  ['<bob@example.test>', undefined],
])(
  'restores a route without the refused part of %j, and quotes it',
  async (original, remainder) => {
    const { device, originalRoutes, rollBack } = await adoptRoutes(original);
    const [first, second] = originalRoutes;

    expect(await rollBack()).toEndWith(0, {
      stdout: ['Restored and verified'],
      stderr: ['warning: bigip-1 refuses', '/Common/first', `"${original}"`],
    });
    expect(device.list('net/route')).toEqual([{ ...first, description: remainder }, second]);

    const writes = listWriteRequests(device);
    expect(await rollBack()).toEndWith(0, { stdout: ['Nothing is left to roll back'] });
    expect(listWriteRequests(device)).toEqual(writes);
  },
);

it.each([
  [WITH_ADDRESS, { acceptsTagLikeText: true }],
  ['a -> b, MTU < 1500', {}],
])('restores the description %j exactly if the BIG-IP accepts it', async (original, options) => {
  const { device, originalRoutes, rollBack } = await adoptRoutes(original, options);

  expect(await rollBack()).toEndWith(0, { stderr: '' });
  expect(device.list('net/route')).toEqual(originalRoutes);
});
