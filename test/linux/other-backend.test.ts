import { expect, it } from 'vitest';
import { startHost } from '../support/network/host.ts';
import { siteFileHeader, storeWith } from '../support/sites.ts';
import { runAmongOwnProcesses } from './host-checks.ts';

const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"host-gw"}}';
const LEASE = '{"PublicIP":"10.1.10.151","BackendType":"host-gw"}';
const SITE = `${siteFileHeader('prod')}network: ${CONFIG}
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }]
`;

it.each([
  ['with', ['--file', 'site.yaml']],
  ['without', []],
])('doctor %s a site file does not ask for root on a host-gw node', async (_, flags) => {
  const store = storeWith({ config: CONFIG }, { 'subnets/10.244.23.0-24': LEASE });
  const host = await startHost({ 'etcd.json': store, 'site.yaml': SITE });
  const args = ['doctor', '--only', 'host', '--endpoints', 'file:etcd.json', ...flags];

  expect(await runAmongOwnProcesses(host, args)).toEndWith(0, {
    stdout: ['The flannel backend is not vxlan', '13 not checked\n'],
  });
});
