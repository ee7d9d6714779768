import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  listWriteRequests,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import {
  applyBigipsOnly,
  diffBigipsOnly,
  EXPECTED_VXLAN_OBJECTS,
  readBigipLeaseValue,
  readVxlanObjects,
} from '../support/bigip/vxlan-site.ts';

const device = useBigipSimulators();
const PROFILE = '/mgmt/tm/net/tunnels/vxlan/~Common~fl-vxlan';

const CREATE_REQUESTS = [
  'POST net/tunnels/vxlan',
  'POST net/tunnels/tunnel',
  'POST net/self',
  'POST sys/config',
];

describe('apply on an unconfigured BIG-IP', () => {
  it('creates the profile, tunnel and self IP in order, saves once, and is idempotent', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    expect(await applyBigipsOnly(site)).toEndWith(0, {
      stdout: ['Applied and verified: 4 changes.\n'],
      stderr: '',
    });
    bigip.reboot();
    expect(readVxlanObjects(bigip)).toEqual(EXPECTED_VXLAN_OBJECTS);
    expect(await applyBigipsOnly(site)).toEndWith(0, {
      stdout: ['No changes.\n', 'Compared only bigip-1.'],
    });
    expect(await diffBigipsOnly(site)).toEndWith(0);
    expect(listWriteRequests(bigip)).toEqual(CREATE_REQUESTS);
    expect(bigip.saves).toBe(1);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('prints the same plan as diff and writes nothing with --dry-run', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    expect(await site.run(['apply', '--only', 'bigip', '--dry-run'])).toEndWith(0, {
      stdout: `${(await diffBigipsOnly(site)).stdout}\nDry run: nothing was written.\n`,
    });
    expect(listWriteRequests(bigip)).toEqual([]);
  });

  it("takes port, VNI and mask from flannel's config, and the names from the site file", async () => {
    const bigip = await device();
    const parts = {
      network: '10.128.0.0/9',
      backend: '{ Type: vxlan, VNI: 77, Port: 4789 }',
      management: ['partition: Common', 'tunnel: overlay', 'profile: overlay-profile'],
    };
    const text = bigipSiteYaml([bigip], parts).replaceAll('10.244.', '10.200.');
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    // etcd still has the default port and VNI.
    expect(await site.run(['apply', '--only', 'bigip', '--confirm', 'site-a'])).toEndWith(0);
    expect(
      bigip.list('net/tunnels/vxlan').find(({ name }) => name === 'overlay-profile'),
    ).toMatchObject({ port: 4789, floodingType: 'none' });
    expect(bigip.list('net/tunnels/tunnel').find(({ name }) => name === 'overlay')).toMatchObject({
      key: 77,
      profile: '/Common/overlay-profile',
    });
    expect(bigip.list('net/self').find(({ name }) => name === '10.200.100.10')).toMatchObject({
      address: '10.200.100.10/9',
      vlan: '/Common/overlay',
    });
  });

  it('reports in JSON what it did', async () => {
    const bigip = await device();
    const result = await applyBigipsOnly(new BigIpSite([bigip]), '-o', 'json');
    const createdChange = (object: string, after: object) => {
      const rest = { about: 'bigip-1', before: null, ttl: null, status: 'done', error: null };
      return { place: 'bigip-1', action: 'create', object, after, ...rest };
    };
    const { trafficGroup, ...selfIP } = EXPECTED_VXLAN_OBJECTS.selfIP;
    expect(result).toEndWith(0);
    expect(JSON.parse(result.stdout)).toMatchObject({
      outcome: 'applied',
      site: 'site-a',
      places: [{ name: 'bigip-1', at: bigip.url, error: null }],
      changes: [
        createdChange('/Common/fl-vxlan', { port: 8472, flooding: 'none' }),
        createdChange('/Common/fl-tunnel', EXPECTED_VXLAN_OBJECTS.tunnel),
        createdChange('/Common/10.244.100.10', { ...selfIP, allowService: 'none', trafficGroup }),
        { ...createdChange('sys config', {}), action: 'update', after: null },
      ],
      problems: [],
      dangers: [],
      backups: [expect.stringContaining('bigip-1')],
    });
  });
});

describe('apply on a BIG-IP with drift', () => {
  async function startConfiguredDevice(parts: Parameters<typeof configureVxlanManually>[1]) {
    const bigip = await device();
    configureVxlanManually(bigip, parts);
    return bigip;
  }

  it('updates the netmask and port in place regardless of the self IP name, and backs up the old values', async () => {
    const bigip = await startConfiguredDevice({
      port: 4789,
      address: '10.244.100.10/24',
      allowService: ['default'],
    });
    const site = new BigIpSite([bigip]);
    expect(await diffBigipsOnly(site)).toEndWith(2, {
      stdout: [
        `  ~ /Common/fl-vxlan    VXLAN profile
      port                   4789 -> 8472
  ~ /Common/overlay    self IP
      address                10.244.100.10/24 -> 10.244.100.10/16
  ~ sys config    save the running configuration

Plan: 0 to add, 3 to change, 0 to remove.
`,
      ],
    });
    const result = await applyBigipsOnly(site);
    expect(result).toEndWith(0);
    expect(listWriteRequests(bigip)).toEqual([
      `PATCH ${PROFILE.replace('/mgmt/tm/', '')}`,
      'PATCH net/self/~Common~overlay',
      'POST sys/config',
    ]);
    const [, file = ''] = /The previous values are backed up in (\S+)/.exec(result.stdout) ?? [];
    expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({
      kind: 'ReplacedObjects',
      place: 'bigip-1',
      objects: [
        { object: '/Common/fl-vxlan', before: { port: 4789 } },
        { object: '/Common/overlay', before: { address: '10.244.100.10/24' } },
      ],
    });
    expect(await diffBigipsOnly(site)).toEndWith(0);
    // It is listed, restored and deleted like the backups of etcd.
    const listed = await site.run(['backup', 'list', '-o', 'json']);
    expect(JSON.parse(listed.stdout)).toMatchObject([{ file, place: 'bigip-1', objects: 2 }]);
    expect(await site.run(['restore', path.basename(file), '--yes'])).toEndWith(0);
    expect(readVxlanObjects(bigip).profile).toMatchObject({ port: 4789 });
    await site.run(['backup', 'prune', '--keep', '0']);
    expect(existsSync(file)).toBe(false);
  });

  it('exits with status 2 if --only leaves the old MAC of a recreated tunnel in the lease', async () => {
    const bigip = await startConfiguredDevice({ key: 2 });
    const store = bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[0] ?? '' });
    const site = new BigIpSite([bigip], { 'store.json': store });
    const args = ['apply', '--only', 'bigip-1', '--replace', '--yes'];
    expect(await site.run(args)).toEndWith(2, { stderr: ['apply --only etcd,bigip-1'] });
    expect(readBigipLeaseValue(site)).toContain(`"VtepMAC":"${TUNNEL_MACS[0]}"`);
    expect(await site.run(['apply', '--only', 'etcd,bigip-1', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toContain(`"VtepMAC":"${TUNNEL_MACS[1]}"`);
  });

  it('exits with status 0 if a recreated tunnel keeps the MAC in its lease', async () => {
    const mac = '00:0c:29:2e:db:2e';
    const bigip = await device({ macs: [mac, mac] });
    configureVxlanManually(bigip, { key: 2 });
    const site = new BigIpSite([bigip], { 'store.json': bigipStoreJson({ '10.244.100.0': mac }) });
    const args = ['apply', '--only', 'bigip-1', '--replace', '--yes'];
    expect(await site.run(args)).toEndWith(0, { stderr: '' });
  });

  it('recreates its tunnel only with --replace, restores FDB records, and gives the lease the new MAC', async () => {
    const bigip = await startConfiguredDevice({
      key: 2,
      floodingType: 'multipoint',
      records: { '5a:7d:2e:91:0c:44': '10.1.10.151' },
    });
    const site = new BigIpSite([bigip], {
      'store.json': bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[0] ?? '' }),
    });
    expect(await applyBigipsOnly(site)).toEndWith(1, {
      stderr:
        'error: Cannot apply the plan to bigip-1, so nothing was changed there. The tunnel /Common/fl-tunnel must be recreated, because its key is 2 instead of 1, and its flooding type is multipoint instead of none. Run `flannel-bigip apply --replace`. Impact of the fix: all traffic through the tunnel is interrupted, and its MAC may change.\n',
    });
    expect(listWriteRequests(bigip)).toEqual([]);
    expect([...bigip.tokens]).toEqual([]);
    expect(await site.run(['apply', '--yes', '--replace'])).toEndWith(0, { stderr: '' });
    expect(readBigipLeaseValue(site)).toContain(`"VtepMAC":"${TUNNEL_MACS[1]}"`);
    expect(readVxlanObjects(bigip).tunnel).toEqual(EXPECTED_VXLAN_OBJECTS.tunnel);
    expect(bigip.list('net/fdb/tunnel/~Common~fl-tunnel/records')).toMatchObject([
      { name: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151' },
    ]);
    expect(listWriteRequests(bigip)).toEqual([
      'DELETE net/self/~Common~overlay',
      'PATCH net/fdb/tunnel/~Common~fl-tunnel',
      'DELETE net/tunnels/tunnel/~Common~fl-tunnel',
      'PATCH net/tunnels/vxlan/~Common~fl-vxlan',
      'POST net/tunnels/tunnel',
      'POST net/self',
      'PATCH net/fdb/tunnel/~Common~fl-tunnel',
      'POST sys/config',
    ]);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it.each([['all'], [['default']], [['default', 'tcp:443']]])(
    'keeps the port lockdown %j when it updates, recreates, removes and restores the self IP',
    async (allowService) => {
      const bigip = await startConfiguredDevice({ address: '10.244.100.10/24', allowService });
      const site = new BigIpSite([bigip]);
      const expectLockdown = () =>
        expect(
          bigip.list('net/self').find(({ vlan }) => vlan === '/Common/fl-tunnel'),
        ).toMatchObject({ allowService });
      const runAndRollBack = async (args: readonly string[], afterRun = () => {}) => {
        const result = await site.run([...args, '--only', 'bigip-1', '--confirm', 'site-a']);
        expect(result).toEndWith(0);
        afterRun();
        const [, file = ''] = /restore (\S+)/.exec(result.stdout) ?? [];
        expect(await site.run(['restore', file, '--confirm', 'site-a'])).toEndWith(0);
        expectLockdown();
      };

      await runAndRollBack(['apply'], expectLockdown);
      await runAndRollBack(['remove', 'bigip-1']);
      configureVxlanManually(bigip, { key: 2, allowService });
      await runAndRollBack(['apply', '--replace'], expectLockdown);
    },
  );

  it('keeps the port lockdown if the run that recreates the tunnel is interrupted', async () => {
    const bigip = await startConfiguredDevice({ key: 2, allowService: 'all' });
    const site = new BigIpSite([bigip]);
    bigip.fail({ method: 'POST', path: 'net/tunnels/tunnel', answer: '403-page' });
    expect(await applyBigipsOnly(site, '--replace')).toEndWith(1);
    expect(bigip.list('net/self')).toHaveLength(1);

    expect(await applyBigipsOnly(site)).toEndWith(0);
    expect(bigip.list('net/self').find(({ vlan }) => vlan === '/Common/fl-tunnel')).toMatchObject({
      allowService: 'all',
    });
  });

  it('reuses a tunnel with other names once the site file has the suggested names', async () => {
    const bigip = await device();
    const inCommon = { partition: 'Common' };
    bigip.put('net/tunnels/vxlan', { ...inCommon, name: 'vx', port: 8472, floodingType: 'none' });
    bigip.put('net/tunnels/tunnel', {
      ...inCommon,
      name: 'flannel_vxlan',
      profile: '/Common/vx',
      key: 1,
      localAddress: '10.1.10.245',
    });
    const { stderr } = await applyBigipsOnly(new BigIpSite([bigip]));
    const [, names = ''] = /to reuse that tunnel, set (.*) under management/.exec(stderr) ?? [];
    expect({ names, writesOf: listWriteRequests(bigip) }).toEqual({
      names: 'tunnel: flannel_vxlan, profile: vx',
      writesOf: [],
    });
    const text = bigipSiteYaml([bigip], { management: names.split(', ') });
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    expect(await applyBigipsOnly(site)).toEndWith(0);
    expect(listWriteRequests(bigip)).toEqual(['POST net/self', 'POST sys/config']);
  });

  it('rejects changes that would affect another tunnel or an undeclared self IP', async () => {
    const first = await startConfiguredDevice({ port: 4789 });
    first.put('net/tunnels/tunnel', {
      name: 'other',
      partition: 'Common',
      profile: '/Common/fl-vxlan',
      key: 9,
      localAddress: '10.1.10.245',
    });
    expect(await applyBigipsOnly(new BigIpSite([first]))).toEndWith(1, {
      stderr:
        'error: Cannot apply the plan to bigip-1, so nothing was changed there. The tunnel /Common/fl-tunnel needs different settings in the profile /Common/fl-vxlan, but that profile is also used by /Common/other. Set management.profile to a different profile name in the site file.\n',
    });
    const second = await startConfiguredDevice({ key: 2 });
    second.put('net/self', {
      name: 'second',
      partition: 'Common',
      address: '10.244.100.11/16',
      vlan: '/Common/fl-tunnel',
    });
    expect(await applyBigipsOnly(new BigIpSite([second]), '--replace')).toEndWith(1, {
      stderr: [
        'The tunnel has the self IP /Common/second (10.244.100.11/16), which flannel-bigip does not manage. Delete the self IP first, because it will not be recreated with the tunnel.',
      ],
    });
    expect(listWriteRequests(second)).toEqual([]);
  });

  it('does not overwrite an object that another client changes during the run', async () => {
    const bigip = await startConfiguredDevice({ port: 4789, address: '10.244.100.10/24' });
    bigip.before(({ method, path: requestPath }) => {
      if (method === 'PATCH' && requestPath.includes('vxlan')) {
        bigip.put('net/self', {
          name: 'overlay',
          partition: 'Common',
          address: '10.244.100.10/20',
          vlan: '/Common/fl-tunnel',
        });
      }
    });
    expect(await applyBigipsOnly(new BigIpSite([bigip]))).toEndWith(1, {
      stderr:
        /^error: \/Common\/overlay on the BIG-IP at \S+ was not overwritten, because another client changed it after it was read\. 1 of 3 changes was applied \(\/Common\/fl-vxlan\)\. The previous values are backed up in \S+\. Run `flannel-bigip diff` to review the current state, then run the same command again\.\n$/,
    });
    expect(bigip.saves).toBe(0);
  });
});

describe('apply on an HA pair', () => {
  it('creates no tunnel until ConfigSync for tunnels is disabled on both units', async () => {
    const first = await device({ peer: 'bigip-2.example.com' });
    const second = await device({
      hostname: 'bigip-2.example.com',
      peer: 'bigip-1.example.com',
      underlay: '10.1.10.246/24',
      failoverState: 'standby',
      macs: [TUNNEL_MACS[1] ?? ''],
    });
    const order: string[] = [];
    for (const [name, unit] of Object.entries({ one: first, two: second })) {
      unit.before(({ method, path: requestPath }) => {
        if (method !== 'GET' && /sys\/db|net\/tunnels\/tunnel$/.test(requestPath)) {
          order.push(`${name} ${method} ${requestPath.replace('/mgmt/tm/', '')}`);
        }
      });
    }
    const site = new BigIpSite([first, second]);
    const rejected = await applyBigipsOnly(site);
    expect(rejected.stderr.match(/ConfigSync is enabled for tunnels/g)).toHaveLength(1);
    expect(rejected).toEndWith(1, {
      stderr: [
        "ConfigSync is enabled for tunnels (sys db iptunnel.configsync). It copies the tunnel, including this unit's local address, to the HA peer (bigip-2.example.com). The tunnel then works on only one unit.",
        'Pass --disable-configsync. This disables ConfigSync for all tunnels on every unit before any tunnel is created.',
      ],
    });
    expect(order).toEqual([]);
    expect(await applyBigipsOnly(site, '--disable-configsync')).toEndWith(0);
    expect(order).toEqual([
      'two PATCH sys/db/iptunnel.configsync',
      'one PATCH sys/db/iptunnel.configsync',
      'two POST net/tunnels/tunnel',
      'one POST net/tunnels/tunnel',
    ]);
    expect(first.db('iptunnel.configsync')).toBe('disable');
    expect(second.db('iptunnel.configsync')).toBe('disable');
    expect(await diffBigipsOnly(site)).toEndWith(0);
  });

  it('continues with the other unit when one fails, and exits with status 1', async () => {
    const first = await device({ password: 'another' });
    const second = await device({ underlay: '10.1.10.246/24' });
    const site = new BigIpSite([second]);
    const pairSite = new BigIpSite([first, second]);
    expect(await pairSite.run(['apply', '--yes'], { env: site.env })).toEndWith(1, {
      stderr:
        /^error: Failed to read bigip-1\. The BIG-IP at \S+ rejected the user name or password\. .*\. To continue without bigip-1, pass --only etcd,bigip-2\.\n$/,
    });
    expect(second.saves).toBe(1);
    expect(readBigipLeaseValue(pairSite, '10.244.101.0')).toContain(TUNNEL_MACS[0] ?? '');
    // One try, and no more.
    expect(first.requests.map(({ path: requestPath, status }) => [requestPath, status])).toEqual([
      ['/mgmt/shared/authn/login', 401],
    ]);
  });

  it('changes only the units that --only selects', async () => {
    const [first, second] = [await device(), await device({ underlay: '10.1.10.246/24' })];
    const site = new BigIpSite([first, second]);
    for (const name of ['bigip-2', 'bigip/bigip-2']) {
      expect(await site.run(['apply', '--only', name, '--yes'])).toEndWith(0);
      expect(first.requests.length).toBe(0);
      expect(second.saves).toBe(1);
    }
    expect(await site.run(['apply', '--only', 'bigip-3', '--yes'])).toEndWith(64, {
      stderr: ['--only bigip-3 does not match any target of this site'],
    });
  });
});
