import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const device = useBigipSimulators();
const NODE_MAC = '5a:7d:2e:91:0c:44';

it('list bigip lists what a BIG-IP holds', async () => {
  const bigip = await device();
  configureVxlanManually(bigip, {
    records: { [NODE_MAC]: '10.1.10.151' },
    arp: { '10.244.23.4': NODE_MAC },
  });
  const route = { name: 'pods', network: '10.244.23.0/24', gw: '10.1.10.151' };
  bigip.put('net/route', { partition: 'Common', ...route });
  const site = new BigIpSite([bigip]);

  const result = await site.run(['list', 'bigip', '-o', 'json']);
  const table = await site.run(['list', 'bigip-1']);

  expect(result).toEndWith(0, { stderr: '' });
  expect(JSON.parse(result.stdout)).toEqual({
    units: [
      {
        name: 'bigip-1',
        url: bigip.url,
        version: '17.5.1',
        build: '0.0.9',
        hostname: 'bigip-1.example.com',
        failoverState: 'active',
        peers: [],
        configsync: 'enable',
        tunnel: {
          name: 'fl-tunnel',
          path: '/Common/fl-tunnel',
          key: 1,
          localAddress: '10.1.10.245',
          mac: '00:0c:29:2e:db:2e',
          profile: '/Common/fl-vxlan',
          port: 8472,
          flooding: 'none',
        },
        selfIPs: [
          {
            name: 'overlay',
            address: '10.244.100.10/16',
            vlan: '/Common/fl-tunnel',
            allowService: 'none',
            trafficGroup: '/Common/traffic-group-local-only',
          },
        ],
        fdb: [{ mac: NODE_MAC, endpoint: '10.1.10.151', description: null }],
        arp: [
          {
            name: 'k8s-10.244.23.4',
            ipAddress: '10.244.23.4',
            macAddress: NODE_MAC,
            description: null,
          },
        ],
        routes: [
          {
            ...{ name: 'pods', path: '/Common/pods' },
            ...{ network: '10.244.23.0/24', gateway: '10.1.10.151', description: null },
          },
        ],
      },
    ],
  });
  expect(table.stdout).toMatch(/^\/Common\/pods +10\.244\.23\.0\/24 +10\.1\.10\.151 +-$/m);
});

it('list bigip says why it cannot read a MAC, and shows the rest', async () => {
  const bigip = await device({ role: 'manager' });
  configureVxlanManually(bigip);

  const result = await new BigIpSite([bigip]).run(['list', 'bigip', '-o', 'json']);

  expect(result).toEndWith(0);
  expect(JSON.parse(result.stdout).units[0].tunnel).toEqual(
    expect.objectContaining({
      mac: null,
      macNote: expect.stringContaining("Cannot read the tunnel's MAC address."),
    }),
  );
});

describe('init fill', () => {
  const COMMENT = '# reserved for it';
  const withoutValues = (text: string) =>
    text
      .replace(/ +(publicIP|vtepMAC|selfIP): .*\n/g, '')
      .replace('subnet: 10.244.100.0/24', `$& ${COMMENT}`);
  const filled = `    subnet: 10.244.100.0/24 ${COMMENT}
    publicIP: 10.1.10.245
    vtepMAC: "00:0c:29:2e:db:2e"
    selfIP: 10.244.100.10
`;
  const changes = [
    { key: 'publicIP', before: null, after: '10.1.10.245' },
    { key: 'vtepMAC', before: null, after: '00:0c:29:2e:db:2e' },
    { key: 'selfIP', before: null, after: '10.244.100.10' },
  ];
  const readSiteFile = ({ folder }: BigIpSite) =>
    readFileSync(path.join(folder, 'flannel-bigip.yaml'), 'utf8');

  it('fills the site file with the values of a BIG-IP, and keeps comments', async () => {
    const bigip = await device();
    configureVxlanManually(bigip);
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': withoutValues(bigipSiteYaml([bigip])),
    });

    const result = await site.run(['init', 'fill', '-o', 'json']);

    expect(result).toEndWith(0);
    expect(JSON.parse(result.stdout)).toEqual({
      outcome: 'applied',
      file: 'flannel-bigip.yaml',
      units: [{ name: 'bigip-1', changes }],
    });
    expect(readSiteFile(site)).toContain(filled);
  });

  it('takes the values from what tmsh printed', async () => {
    const site = new BigIpSite([], {
      'flannel-bigip.yaml': withoutValues(readFileSync('examples/site.yaml', 'utf8')),
      'tmsh.txt': `net tunnels tunnel fl-tunnel {
    key 1
    local-address 10.1.10.245
    profile fl-vxlan
}
net self overlay {
    address 10.244.100.10/16
    vlan fl-tunnel
}
--------------------------
Net::Tunnel: other
--------------------------
MAC Address             00:0c:29:2e:db:99
--------------------------
Net::Tunnel: fl-tunnel
--------------------------
MAC Address             00:0c:29:2e:db:2e
`,
    });
    expect(await site.run(['init', 'fill', '--tmsh-output', 'tmsh.txt'])).toEndWith(0, {
      stderr: '',
    });
    expect(readSiteFile(site)).toContain(filled);
  });

  it('replaces another value only with --yes', async () => {
    const bigip = await device();
    configureVxlanManually(bigip);
    const text = bigipSiteYaml([bigip], { publicIP: '10.1.10.9' });
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    expect(await site.run(['init', 'fill'])).toEndWith(64);
    const before = readSiteFile(site);
    expect(await site.run(['init', 'fill', '--yes'])).toEndWith(0);
    expect(before).toEqual(text);
    expect(readSiteFile(site)).toEqual(bigipSiteYaml([bigip]));
  });
});

describe('init', () => {
  const INIT = ['init', '--yes', '--endpoints', 'file:store.json', '-f', 'new.yaml'];
  const written = ({ folder }: BigIpSite) =>
    parse(readFileSync(path.join(folder, 'new.yaml'), 'utf8')).bigips;

  it('writes down a BIG-IP with its tunnel, and apply then writes its lease', async () => {
    const bigip = await device();
    const partition = 'Common';
    const [profile, vlan] = ['/Common/vx', '/Common/flannel_vxlan'];
    bigip.put('net/tunnels/vxlan', { name: 'vx', partition, port: 8472, floodingType: 'none' });
    const tunnel = { profile, key: 1, localAddress: '10.1.10.245' };
    bigip.put('net/tunnels/tunnel', { name: 'flannel_vxlan', partition, ...tunnel });
    bigip.put('net/self', { name: 'overlay', partition, address: '10.244.100.10/16', vlan });
    const site = new BigIpSite([bigip], {
      'ca.pem': readFileSync(bigip.ca, 'utf8'),
      pw: bigip.password,
    });
    const password = ['--bigip-password-file', 'pw'];
    const env = { BIGIP_PASSWORD: '' };
    const init = [...INIT, '--bigip', `${bigip.url},ca=ca.pem,mode=vxlan`, ...password];
    expect(await site.run(init, { env })).toEndWith(0);
    expect(await site.run(['apply', ...INIT.slice(1), ...password], { env })).toEndWith(0, {
      stdout: ['+ subnets/10.244.100.0-24'],
    });
    expect(written(site)).toEqual([
      {
        name: 'bigip-1',
        subnet: '10.244.100.0/24',
        publicIP: '10.1.10.245',
        selfIP: '10.244.100.10',
        management: { url: bigip.url, ca: 'ca.pem', tunnel: 'flannel_vxlan', profile: 'vx' },
      },
    ]);
    expect(listWriteRequests(bigip)).toEqual([]);
  });

  it('takes the IPv6 addresses of the only BIG-IP', async () => {
    const site = new BigIpSite([]);
    const values = {
      name: 'b',
      mode: 'vxlan',
      publicIP: '10.1.10.245',
      vtepMAC: '00:0c:29:2e:db:2e',
      ipv6Subnet: 'fd00:10:244:64::/64',
      publicIPv6: '2001:db8::5',
      vtepMACv6: '00:0c:29:2e:db:2f',
      selfIPv6: 'fd00:10:244:64::a',
    };
    const pairs = Object.entries(values).map(([key, value]) => `${key}=${value}`);
    const options = ['--bigip', pairs.join(',')];
    expect(await site.run([...INIT, '--ipv6-network', 'fd00:10:244::/48', ...options])).toEndWith(
      0,
    );
    expect(written(site)).toEqual([
      {
        name: 'b',
        subnet: '10.244.255.0/24',
        publicIP: '10.1.10.245',
        vtepMAC: '00:0c:29:2e:db:2e',
        selfIP: '10.244.255.1',
        ipv6Subnet: 'fd00:10:244:64::/64',
        publicIPv6: '2001:db8::5',
        vtepMACv6: '00:0c:29:2e:db:2f',
        selfIPv6: 'fd00:10:244:64::a',
      },
    ]);
  });
});
