import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startDevice = useBigipSimulators();
const ROUTE = { network: '10.244.23.0/24', gw: '10.1.10.151' };

/** Runs a command, and returns the arguments of the rollback command that it prints. */
async function runForRollback(site: BigIpSite, args: readonly string[]): Promise<string[]> {
  const result = await site.run([...args, '--confirm', 'site-a']);
  expect(result).toEndWith(0);
  const [, rollback = ''] = /flannel-bigip (restore .*)/.exec(result.stdout) ?? [];
  return [...rollback.split(' '), '--confirm', 'site-a'];
}

async function startDeviceWithSubfolders(): Promise<BigIpSimulator> {
  const device = await startDevice();
  device.put('sys/folder', { name: 'net.app', subPath: '/Common' });
  device.put('sys/folder', { name: 'pods', subPath: '/Common/net.app' });
  return device;
}

it.each([
  { name: '10.244.23.0/24' },
  { name: 'pods_10.244.23.0/24' },
  { name: 'r2', subPath: 'net.app' },
  { name: 'r2', subPath: 'net.app/pods' },
  { name: '10.244.23.0/24', subPath: 'net.app' },
])('rolls back the adoption of the route %j under its original name', async (identity) => {
  const device = await startDeviceWithSubfolders();
  device.put('net/route', { ...identity, ...ROUTE, mtu: 1400 });
  const original = device.list('net/route');
  const routedSite = bigipSiteYaml([device])
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': routedSite });

  const rollback = await runForRollback(site, ['apply', '--adopt']);
  expect(device.list('net/route')).not.toContainEqual(original[0]);

  expect(await site.run(rollback)).toEndWith(0);
  expect(device.list('net/route')).toEqual(original);
});

it.each([{ name: '10.244.100.10/16' }, { name: 'overlay', subPath: 'net.app' }])(
  'rolls back the removal of the self IP %j under its original name',
  async (identity) => {
    const device = await startDeviceWithSubfolders();
    const site = new BigIpSite([device]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const created = device.list('net/self').find(({ vlan }) => vlan === '/Common/fl-tunnel');
    device.drop(`net/self/~Common~${created?.['name']}`);
    device.put('net/self', { ...created, ...identity });
    const original = device.list('net/self');

    const rollback = await runForRollback(site, ['remove', 'bigip-1']);
    expect(device.list('net/self')).toHaveLength(original.length - 1);

    expect(await site.run(rollback)).toEndWith(0);
    expect(device.list('net/self')).toEqual(original);
  },
);
