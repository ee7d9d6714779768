import { expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startDevice = useBigipSimulators();
const ADOPT = ['apply', '--adopt', '--yes'];

it('prints a rollback command that restores the routes from before an interrupted adoption', async () => {
  const device = await startDevice();
  device.put('net/route', { name: 'first', network: '10.244.23.0/24', gw: '10.1.10.151' });
  device.put('net/route', { name: 'second', network: '10.244.61.0/24', gw: '10.1.10.152' });
  const originalRoutes = device.list('net/route');
  const siteYaml = bigipSiteYaml([device])
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': siteYaml });

  const firstRun = site.start(ADOPT);
  device.before(async ({ method, path }) => {
    if (method !== 'DELETE' || !path.includes('net/route')) return;
    firstRun.child.kill('SIGKILL');
    await firstRun.result;
  });
  expect((await firstRun.result).signal).toBe('SIGKILL');
  const { stdout } = await site.run(ADOPT);
  const [, rollback = ''] = /To roll back, run:\n {2}flannel-bigip (.*)/.exec(stdout) ?? [];

  expect(await site.run([...rollback.split(' '), '--yes'])).toEndWith(0);
  expect(device.list('net/route')).toEqual(originalRoutes);
});
