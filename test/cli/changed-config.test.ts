import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { nodeLease, siteFileHeader, storeWith } from '../support/sites.ts';

const NETWORK = { Network: '10.244.0.0/16', SubnetMax: '10.244.99.0', Backend: { Type: 'vxlan' } };
const BIGIP = { name: 'bigip-1', publicIP: '10.1.10.245' };
const TUNNEL = { ...BIGIP, subnet: '10.244.200.0/24', vtepMAC: '00:0c:29:2e:db:2e' };
const ROUTED = { ...BIGIP, mode: 'static-routes' };

const device = useBigipSimulators();

function createSite(network: object, liveConfig: object, bigip: object = TUNNEL): BigIpSite {
  const leases = { 'subnets/10.244.61.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44') };
  return new BigIpSite([], {
    'flannel-bigip.yaml': `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: ${JSON.stringify(network)}
bigips: [${JSON.stringify(bigip)}]
`,
    'store.json': storeWith({ config: JSON.stringify(liveConfig) }, leases),
  });
}

const withBackend = (Backend: object) => ({ ...NETWORK, Backend: { Type: 'vxlan', ...Backend } });

describe('a network config in etcd that only --confirm would replace', () => {
  it.each([
    ['port', NETWORK, withBackend({ Port: 4789 }), 'Set Port: 4789 under network.Backend in the'],
    ['default port', withBackend({ Port: 4789 }), NETWORK, 'Remove Port from network.Backend in'],
    [
      'VNI and port',
      withBackend({ VNI: 5 }),
      withBackend({ port: 4789, Comment: 'ignored by flannel' }),
      'Set Port: 4789 under network.Backend, and remove VNI from network.Backend in the',
    ],
    [
      'range',
      { ...NETWORK, SubnetMax: '10.244.50.0' },
      NETWORK,
      'Set SubnetMax: 10.244.99.0 under network in the site file.\n',
    ],
    [
      "range, which includes the BIG-IP's subnet",
      { ...NETWORK, SubnetMax: '10.244.50.0' },
      { ...NETWORK, SubnetMax: undefined },
      'Remove SubnetMax from network in the site file. The allocation range in etcd includes the subnet of bigip-1',
    ],
    [
      'port, but not a range that the site file narrows safely',
      NETWORK,
      { ...withBackend({ Port: 4789 }), SubnetMax: undefined },
      'instead. Set Port: 4789 under network.Backend in the site file.\n',
    ],
    [
      'address family',
      NETWORK,
      { ...NETWORK, EnableIPv6: true, IPv6Network: 'fd00:10::/56' },
      'Set EnableIPv6: true, IPv6Network: "fd00:10::/56" under network in the site file. bigip-1 then needs IPv6 settings',
    ],
    [
      'backend',
      NETWORK,
      withBackend({ Type: 'host-gw' }),
      'Set Type: host-gw under network.Backend, and change the entry for bigip-1 to { name: bigip-1, mode: static-routes',
    ],
    [
      'default backend',
      NETWORK,
      { ...NETWORK, Backend: undefined },
      'Remove Backend from network, and change the entry',
    ],
  ])('is offered as an edit of the site file: %s', async (_, network, liveConfig, edit) => {
    const site = createSite(network, liveConfig);
    expect((await site.run(['diff'])).stdout).toContain(edit);
    expect((await site.run(['doctor'])).stdout).toContain(edit);
  });

  it('is offered without its secrets', async () => {
    const secret = 'k'.repeat(96);
    const site = createSite(NETWORK, withBackend({ Type: 'ipsec', PSK: secret }), ROUTED);
    for (const command of ['diff', 'doctor']) {
      const { stdout } = await site.run([command, '-o', 'json']);
      expect(stdout).toContain('Set Type: ipsec, PSK: ');
      expect(stdout).toContain('Replace ******** with the value in etcd.');
      expect(stdout).not.toContain(secret);
    }
  });
});

it("offers the edit with the first failure of a working site, after the cluster's port was changed", async () => {
  const bigip = await device();
  const siteFile = `${bigipSiteYaml([bigip])}    cis: false\n`;
  const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': siteFile });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const storePath = path.join(site.folder, 'store.json');
  const store = JSON.parse(readFileSync(storePath, 'utf8'));
  const config = store.keys['/coreos.com/network/config'];
  config.value = config.value.replace('"vxlan"', '"vxlan","Port":4789');
  writeFileSync(storePath, JSON.stringify(store));

  const edit = 'Set Port: 4789 under network.Backend in the site file.';
  expect(await site.run(['doctor'])).toEndWith(2, { stdout: [edit] });
  expect(await site.run(['diff'])).toEndWith(2, { stdout: [edit] });

  const [profile] = bigip.list('net/tunnels/vxlan').filter(({ name }) => name === 'fl-vxlan');
  bigip.put('net/tunnels/vxlan', { ...profile, port: 4789 });
  expect(await site.run(['doctor'])).toEndWith(2, { stdout: ['fl-vxlan is out of sync', edit] });

  const sitePath = path.join(site.folder, 'flannel-bigip.yaml');
  writeFileSync(sitePath, readFileSync(sitePath, 'utf8').replace('vxlan }', 'vxlan, Port: 4789 }'));
  expect(await site.run(['diff'])).toEndWith(0);
});

it.each([
  ['matches the site file', NETWORK],
  ['can be replaced with --yes', { ...NETWORK, SubnetMax: '10.244.120.0' }],
])('offers no edit for a config that %s', async (_, liveConfig) => {
  const { stdout } = await createSite(NETWORK, liveConfig).run(['diff']);
  expect(stdout).toContain('Plan: 1 to add');
  expect(stdout).not.toContain('network-differs');
});
