import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { RollbackRecord } from '../../src/core/model/backup.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';

const startSimulator = useBigipSimulators();

const UNDERLAY = '/Common/internal';
const TUNNEL = '/Common/fl-tunnel';
const APPLY = ['apply', '--yes'];
const APPLY_TO_PAIR = [...APPLY, '--disable-configsync'];
const CONFIRM = ['--yes', '--confirm', 'site-a'];
const LIST_WRITE = 'PATCH net/route-domain/~Common~blue';

const readVlans = (device: BigIpSimulator) =>
  device.list('net/route-domain').find(({ id }) => id === 2)?.['vlans'];
const writeVlans = (device: BigIpSimulator, vlans: readonly string[]) =>
  device.put('net/route-domain', { name: 'blue', id: 2, vlans });
const hasSelfIpOnTunnel = (device: BigIpSimulator) =>
  device.list('net/self').some(({ vlan }) => vlan === TUNNEL);

async function startDevice(options: BigIpOptions = {}): Promise<BigIpSimulator> {
  const device = await startSimulator({ underlay: '10.1.10.245%2/24', macDelay: 0, ...options });
  writeVlans(device, [UNDERLAY]);
  return device;
}

function createSite(devices: readonly BigIpSimulator[]): BigIpSite {
  const siteFile = bigipSiteYaml(devices, { management: ['routeDomain: 2'] });
  return new BigIpSite(devices, { 'flannel-bigip.yaml': siteFile });
}

async function startStandalone() {
  const device = await startDevice();
  return { device, site: createSite([device]) };
}

describe('a tunnel in a route domain', () => {
  it('is added to the VLAN list by apply, and taken out by remove', async () => {
    const { device, site } = await startStandalone();
    expect(await site.run(APPLY)).toEndWith(0, {
      stdout: ['+ 1 VLAN list entry in route domain /Common/blue'],
      stderr: '',
    });
    expect(readVlans(device)).toEqual([UNDERLAY, TUNNEL]);
    expect(await site.run(['diff'])).toEndWith(0, { stdout: ['No changes'] });

    expect(await site.run(['remove', 'bigip-1', ...CONFIRM])).toEndWith(0);
    expect(readVlans(device)).toEqual([UNDERLAY]);
    expect(listWriteRequests(device).filter((write) => write === LIST_WRITE)).toHaveLength(2);
  });

  it('keeps a VLAN that another user adds after planning, also in a rollback', async () => {
    const { device, site } = await startStandalone();
    device.put('net/vlan', { name: 'dmz' });
    device.before(({ method, path }) => {
      if (method === 'POST' && path.endsWith('/tunnels/tunnel'))
        writeVlans(device, [UNDERLAY, '/Common/dmz']);
    });
    const applied = await site.run(APPLY);
    expect(readVlans(device)).toEqual([UNDERLAY, '/Common/dmz', TUNNEL]);

    const restore = [...extractRollbackArgs(applied), ...CONFIRM];
    expect(await site.run(restore)).toEndWith(0, { stdout: ['- 1 VLAN list entry'] });
    expect(readVlans(device)).toEqual([UNDERLAY, '/Common/dmz']);
    expect(await site.run(restore)).toEndWith(0, { stdout: ['No changes'] });
  });

  it('is not written again if the list already has it at the time of the write', async () => {
    const { device, site } = await startStandalone();
    device.before(({ path }) => {
      if (path.endsWith('~blue')) writeVlans(device, [UNDERLAY, TUNNEL]);
    });
    expect(await site.run(APPLY)).toEndWith(0);
    expect(listWriteRequests(device)).not.toContain(LIST_WRITE);
  });

  it('is listed once after a lost reply, and gets its self IP once the BIG-IP is ready', async () => {
    const { device, site } = await startStandalone();
    device.fail({ method: 'PATCH', path: 'route-domain', answer: 'reset', afterwards: true });
    device.fail({ method: 'POST', path: 'net/self', answer: '400-vlan-not-ready' });
    expect(await site.run(APPLY)).toEndWith(0);
    expect([readVlans(device), hasSelfIpOnTunnel(device)]).toEqual([[UNDERLAY, TUNNEL], true]);
  });

  it.each([
    ['apply', 'PATCH', 'route-domain', APPLY],
    ['apply', 'POST', 'net/self', APPLY],
    ['a saved plan', 'PATCH', 'route-domain', ['apply', '--plan', 'plan.json']],
    ['a saved plan', 'POST', 'net/self', ['apply', '--plan', 'plan.json']],
  ])('is completed by repeating %s that stopped at %s %s', async (_, method, path, args) => {
    const { device, site } = await startStandalone();
    expect(await site.run(['diff', '--only', 'bigip', '--save', 'plan.json'])).toEndWith(2);
    device.fail({ method, path, answer: 'role' });
    expect((await site.run(args)).code).not.toBe(0);

    expect(await site.run(args)).toEndWith(0);
    expect(readVlans(device)).toEqual([UNDERLAY, TUNNEL]);
    expect(await site.run(['diff', '--only', 'bigip'])).toEndWith(0);
  });

  it('is reported by doctor while it is missing from the list', async () => {
    const { device, site } = await startStandalone();
    await site.run(APPLY);
    writeVlans(device, [UNDERLAY]);
    expect((await site.run(['doctor', '-o', 'json'])).stdout).toContain(
      `the entry for ${TUNNEL} in the VLAN list of route domain /Common/blue is missing`,
    );
  });

  it('rejoins the list when it is recreated, and when that is rolled back', async () => {
    const { device, site } = await startStandalone();
    await site.run(APPLY);
    const tunnel = device.list('net/tunnels/tunnel').find(({ fullPath }) => fullPath === TUNNEL);
    device.put('net/tunnels/tunnel', { ...tunnel, key: 7 });

    const replaced = await site.run(['apply', '--replace', ...CONFIRM]);
    expect(replaced).toEndWith(0);
    expect(await site.run([...extractRollbackArgs(replaced), ...CONFIRM])).toEndWith(0);
    expect(device.list('net/tunnels/tunnel')).toContainEqual({ ...tunnel, key: 7 });
    expect([readVlans(device), hasSelfIpOnTunnel(device)]).toEqual([[UNDERLAY, TUNNEL], true]);
  });

  it.each([
    ['records the list entry', []],
    ['does not record the list entry, as in release 0.5', ['route-domain-vlan']],
  ])('is restored from a backup of remove that %s', async (_, omittedKinds: string[]) => {
    const { device, site } = await startStandalone();
    await site.run(APPLY);
    const restore = extractRollbackArgs(await site.run(['remove', 'bigip-1', ...CONFIRM]));
    const files = listBackupFilesOfRun(site.folder, restore);
    const file = files.find((name) => name.endsWith('bigip-1.json')) ?? '';
    const backup: RollbackRecord = JSON.parse(readFileSync(file, 'utf8'));
    const objects = backup.objects.filter(({ target = '' }) => !omittedKinds.includes(target));
    writeFileSync(file, JSON.stringify({ ...backup, objects }));

    expect(await site.run(['restore', ...files, ...CONFIRM])).toEndWith(0);
    expect([readVlans(device), hasSelfIpOnTunnel(device)]).toEqual([[UNDERLAY, TUNNEL], true]);
  });

  it('is not created if the route domain does not exist', async () => {
    const { device, site } = await startStandalone();
    device.drop('net/route-domain/~Common~blue');
    const { code, stdout, stderr } = await site.run(APPLY);
    expect(code).not.toBe(0);
    expect(stdout + stderr).toContain('The BIG-IP lists no route domain with the ID 2.');
    expect(listWriteRequests(device)).toEqual([]);
  });

  it('gets no self IP from the simulator unless it is in the list', async () => {
    const { device, site } = await startStandalone();
    device.before(({ method, path }) => {
      if (method === 'POST' && path.endsWith('net/self')) writeVlans(device, [UNDERLAY]);
    });
    expect(await site.run(APPLY)).toEndWith(1, {
      stderr: [
        'Add the tunnel to its route domain',
        '  tmsh modify net route-domain blue vlans add { /Common/fl-tunnel }\n',
      ],
    });
    expect(hasSelfIpOnTunnel(device)).toBe(false);
  });
});

describe('an HA pair in a route domain', () => {
  /** `writes` records the writes of both units in order, such as `standby POST self`. */
  async function startPair() {
    const active = await startDevice({ hostname: 'a', peer: 'b' });
    const standby = await startDevice({
      hostname: 'b',
      peer: 'a',
      underlay: '10.1.10.246%2/24',
      failoverState: 'standby',
      macs: ['00:0c:29:2e:db:5e'],
    });
    const writes: string[] = [];
    for (const [name, device] of Object.entries({ active, standby })) {
      device.before(({ method, path }) => {
        const [, kind] = /net\/(tunnels\/tunnel|route-domain|self)/.exec(path) ?? [];
        if (kind && method !== 'GET') writes.push(`${name} ${method} ${kind}`);
      });
    }
    return { active, standby, writes, site: createSite([active, standby]) };
  }

  it('changes a VLAN list only while both units have the tunnel', async () => {
    const { site, writes } = await startPair();
    const applied = await site.run(APPLY_TO_PAIR);
    expect(applied).toEndWith(0, { stderr: '' });
    expect(applied.stdout).not.toContain('ConfigSync copies the VLAN list');
    expect(writes.splice(0)).toEqual([
      'standby POST tunnels/tunnel',
      'active POST tunnels/tunnel',
      'standby PATCH route-domain',
      'standby POST self',
      'active PATCH route-domain',
      'active POST self',
    ]);
    expect(await site.run(['diff'])).toEndWith(0, { stdout: ['No changes'] });

    expect(await site.run([...extractRollbackArgs(applied), ...CONFIRM])).toEndWith(0);
    expect(writes).toEqual([
      'standby DELETE self',
      'active DELETE self',
      'standby PATCH route-domain',
      'active PATCH route-domain',
      'standby DELETE tunnels/tunnel',
      'active DELETE tunnels/tunnel',
    ]);
  });

  it('changes no list if one tunnel cannot be created, and finishes on the next run', async () => {
    const { site, active, standby } = await startPair();
    active.fail({ method: 'POST', path: 'tunnels/tunnel', answer: 'role' });
    expect((await site.run(APPLY_TO_PAIR)).code).not.toBe(0);
    expect([active, standby].map(readVlans)).toEqual([[UNDERLAY], [UNDERLAY]]);

    expect(await site.run(APPLY_TO_PAIR)).toEndWith(0);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('deletes both self IPs before remove changes a VLAN list', async () => {
    const { site, writes } = await startPair();
    await site.run(APPLY_TO_PAIR);
    writes.length = 0;
    expect(await site.run(['remove', 'bigip-1', 'bigip-2', ...CONFIRM])).toEndWith(0);
    expect(writes).toEqual([
      'standby DELETE self',
      'active DELETE self',
      'standby PATCH route-domain',
      'active PATCH route-domain',
      'standby DELETE tunnels/tunnel',
      'active DELETE tunnels/tunnel',
    ]);
  });

  it('warns if only one unit is selected', async () => {
    const { site } = await startPair();
    expect(await site.run([...APPLY_TO_PAIR, '--dry-run', '--only', 'bigip-1'])).toEndWith(0, {
      stdout: ['ConfigSync copies the VLAN list of route domain 2'],
    });
  });
});

describe('diff --tmsh in a route domain', () => {
  const SITE_FILE = `${bigipSiteYaml([])}  - { name: bigip-1, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e", selfIP: 10.244.100.10, management: { routeDomain: 2 } }\n`;
  const TUNNEL_LISTING = `net tunnels vxlan fl-vxlan { flooding-type none port 8472 }
net tunnels tunnel fl-tunnel { key 1 local-address 10.1.10.245%2 profile fl-vxlan }
net self underlay { address 10.1.10.245%2/24 vlan internal }
`;
  const diff = (input: string) =>
    new BigIpSite([], { 'flannel-bigip.yaml': SITE_FILE }).run(['diff', '--tmsh'], { input });
  const listRouteDomain = (vlans: string) =>
    `${TUNNEL_LISTING}net route-domain blue {\n    id 2\n    vlans {\n        ${vlans}\n    }\n}\n`;

  it('adds the tunnel before its self IP, and prints the rollback', async () => {
    const { stdout } = await diff(listRouteDomain('internal'));
    expect(stdout).toContain(
      `modify net route-domain blue vlans add { ${TUNNEL} }\ncreate net self`,
    );
    expect(stdout).toContain(`# modify net route-domain blue vlans delete { ${TUNNEL} }`);
  });

  it('assumes that the route domain is named after its ID if it is not listed', async () => {
    const { stdout } = await diff(TUNNEL_LISTING);
    expect(stdout).toContain('# Assuming that route domain 2 is named /Common/2');
    expect(stdout).toContain(`modify net route-domain 2 vlans add { ${TUNNEL} }`);
  });

  it.each([
    ['the list has the tunnel', listRouteDomain('internal fl-tunnel'), 2],
    [
      'the tunnel has its self IP',
      `${TUNNEL_LISTING}net self overlay { address 10.244.100.10%2/16 traffic-group traffic-group-local-only vlan fl-tunnel }\n`,
      0,
    ],
  ])('leaves the list alone if %s', async (_, listing, exitCode) => {
    const result = await diff(listing);
    expect(result).toEndWith(exitCode);
    expect(result.stdout).not.toContain('route-domain');
  });
});
