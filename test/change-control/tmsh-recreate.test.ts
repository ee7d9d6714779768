import path from 'node:path';
import { expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const device = useBigipSimulators();
const EXPECTED = [
  'Run the commands below, which delete and recreate the tunnel. Impact of the fix: all traffic',
  '\ndelete net tunnels tunnel fl-tunnel\n',
];

it('diff --tmsh warns that its lines recreate the tunnel of a managed BIG-IP', async () => {
  const bigip = await device();
  configureVxlanManually(bigip, { key: 2 });

  const result = await new BigIpSite([bigip]).run(['diff', '--tmsh']);

  expect(result).toEndWith(2, { stdout: EXPECTED });
  expect(result.stdout).not.toContain('--replace');
});

it('diff --tmsh warns that its lines recreate a tunnel from pasted tmsh output', async () => {
  const input = `net tunnels vxlan fl-vxlan {
    flooding-type none
    port 8472
}
net tunnels tunnel fl-tunnel {
    key 2
    local-address 10.1.10.245
    profile fl-vxlan
}
net self external {
    address 10.1.10.245/24
    vlan external
}
`;
  const args = ['diff', '--tmsh', '-f', path.resolve('examples/site.yaml')];

  const result = await new BigIpSite([]).run(args, { input });

  expect(result).toEndWith(2, { stdout: EXPECTED });
  expect(result.stdout).not.toContain('--replace');
});
