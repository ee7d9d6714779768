import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { siteFileHeader } from '../support/sites.ts';

const SITE = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }
`;
const BASE_CONFIG = readFileSync('test/data/cases/ha-pair-bigip_base.conf', 'utf8');
const ROUTE = 'net route default { gw 10.1.10.1 network default }\n';
const MEMBERS = 'devices { lb-a.example.com { } lb-b.example.com { } }';
const FAILOVER_GROUP = `cm device-group failover { ${MEMBERS} type sync-failover }\n`;
const DEVICES =
  'cm device lb-a.example.com { self-device true }\ncm device lb-b.example.com { self-device false }\n';
const PROMPT = 'root@(lb-b)(cfg-sync In Sync)(Standby)(/)(tmos)#';

const diff = (input: string, site = SITE, ...args: string[]) =>
  new BigIpSite([], { 'flannel-bigip.yaml': site }).run(['diff', '--tmsh', ...args], { input });

describe('diff --tmsh with one BIG-IP in the site file', () => {
  it.each([
    ['a configuration file', BASE_CONFIG, 'lb-b.example.com'],
    [
      'a configuration file without `self-device`',
      BASE_CONFIG.replace('self-device true', ''),
      'lb-b.example.com',
    ],
    ['the devices and their group', DEVICES + FAILOVER_GROUP, 'lb-b.example.com'],
    ['the devices alone', DEVICES, 'lb-b.example.com'],
    ['the group alone', FAILOVER_GROUP, 'another BIG-IP'],
    ["the group's type alone", 'cm device-group failover { type sync-failover }', 'another BIG-IP'],
    [
      'the group below a prompt',
      `${PROMPT} list net route recursive\n${PROMPT} list cm device-group recursive\n${FAILOVER_GROUP}`,
      'lb-a.example.com',
    ],
  ])('finds the HA peer in %s, and keeps the routes out of ConfigSync', async (_, input, peer) => {
    const result = await diff(ROUTE + input);
    expect(result).toEndWith(2, {
      stdout: [
        '# bigip-1, as tmsh list shows it\n',
        'create net route /LOCAL_ONLY/flannel-site-a-',
      ],
    });
    const output = result.stdout + result.stderr;
    expect(output.match(/(another )?\S+(?= is an HA peer of bigip-1)/g)).toEqual([peer]);
    expect(output).not.toContain('name: another');
  });

  it.each([
    ['the trust group', `${DEVICES}cm device-group device_trust_group { ${MEMBERS} }`],
    ['a sync-only group', DEVICES + FAILOVER_GROUP.replace('sync-failover', 'sync-only')],
    ['a sync-only group named sync-failover', `cm device-group sync-failover { ${MEMBERS} }`],
    ['a failover group with one member', FAILOVER_GROUP.replace('lb-b.example.com { }', '')],
    ['an empty failover group', FAILOVER_GROUP.replace(MEMBERS, 'devices none')],
    [
      'the failover group of other devices',
      `cm device dns { self-device true }\n${FAILOVER_GROUP}`,
    ],
  ])('finds no peer in %s', async (_, input) => {
    expect(await diff(ROUTE + input)).toEndWith(2, {
      stdout: [', without a peer\n', 'create net route flannel-site-a-'],
    });
  });

  it('does not create /LOCAL_ONLY if the configuration has that folder', async () => {
    const { stdout } = await diff(`${BASE_CONFIG}sys folder /LOCAL_ONLY { device-group none }`);
    expect(stdout).toContain('create net route /LOCAL_ONLY/');
    expect(stdout).not.toContain('create sys folder');
  });

  it('asks for all folders and the peer again if only the routes in /Common were listed', async () => {
    const input = `tmsh list net route\n${ROUTE}tmsh list cm device-group\n${FAILOVER_GROUP}`;
    expect(await diff(input)).toEndWith(3, {
      stderr: [
        'tmsh -q -c "cd /; list net route recursive; list cm device recursive; list cm device-group recursive"',
      ],
    });
  });
});

it('diff --tmsh takes the second BIG-IP of the site file for the listed peer', async () => {
  const site = `${SITE}  - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.246 }\n`;
  const { stdout, stderr } = await diff(BASE_CONFIG, site, '--only', 'bigip-1');
  expect(stdout).toContain('create net route /LOCAL_ONLY/');
  expect(stdout + stderr).not.toContain('is an HA peer');
});
