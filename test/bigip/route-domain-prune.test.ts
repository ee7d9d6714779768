import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startSimulator = useBigipSimulators();

const UNDERLAY = '/Common/internal';
const TUNNEL = '/Common/fl-tunnel';
const CONFIRM = ['--yes', '--confirm', 'site-a'];

it('apply --prune takes the old tunnel out of its route domain after a switch to static routes', async () => {
  const device = await startSimulator({ underlay: '10.1.10.245%2/24', macDelay: 0 });
  device.put('net/route-domain', { name: 'blue', id: 2, vlans: [UNDERLAY] });
  const readVlans = () => device.list('net/route-domain').find(({ id }) => id === 2)?.['vlans'];
  const listTunnels = () => device.list('net/tunnels/tunnel').map(({ fullPath }) => fullPath);

  const vxlanSite = bigipSiteYaml([device], { management: ['routeDomain: 2'] });
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': vxlanSite });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  const routedSite = vxlanSite
    .replace(/subnet: .*/, 'mode: static-routes')
    .replace(/ +(vtepMAC|selfIP): .*\n/g, '');
  writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), routedSite);
  expect(await site.run(['apply', ...CONFIRM])).toEndWith(0, {
    stdout: ['Objects of the old VXLAN tunnel remain'],
  });
  expect(readVlans()).toEqual([UNDERLAY, TUNNEL]);

  expect(await site.run(['apply', '--prune', ...CONFIRM])).toEndWith(0, {
    stdout: ['- 1 VLAN list entry in route domain /Common/blue'],
  });
  expect(readVlans()).toEqual([UNDERLAY]);
  expect(listTunnels()).not.toContain(TUNNEL);
  expect(device.list('net/route').map(({ network }) => network)).toEqual([
    '10.244.23.0%2/24',
    '10.244.61.0%2/24',
  ]);
  expect(await site.run(['diff', '--prune'])).toEndWith(0, { stdout: ['No changes'] });
});
