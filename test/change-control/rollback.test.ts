import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';

const device = useBigipSimulators();
const MANUAL_ROUTE = {
  name: 'mine',
  partition: 'Common',
  network: '10.244.23.0/24',
  gw: '10.1.10.151',
};

const listRoutes = (bigip: BigIpSimulator) =>
  bigip.list('net/route').map(({ fullPath, gw }) => `${fullPath} ${gw}`);

/** Routes of a pair are in a folder that config-sync leaves alone. */
async function pair() {
  const [a, b] = ['a.example.com', 'b.example.com'];
  const active = await device({ hostname: a, peer: b });
  const peerOptions = { hostname: b, peer: a, underlay: '10.1.10.246/24' };
  return [active, await device({ ...peerOptions, failoverState: 'standby' })];
}

const listTunnels = (bigip: BigIpSimulator) =>
  bigip.list('net/tunnels/tunnel').map(({ name }) => name);

const listFolders = (bigip: BigIpSimulator) =>
  bigip.list('sys/folder').map(({ fullPath }) => fullPath);

/** Routes to the nodes on each unit, one of them taken over, and the words with which `apply` says how to undo that. */
async function applied(units: readonly BigIpSimulator[]) {
  for (const unit of units) unit.put('net/route', MANUAL_ROUTE);
  const text = bigipSiteYaml(units)
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  const site = new BigIpSite(units, { 'flannel-bigip.yaml': text });
  return { site, rollbackArgs: extractRollbackArgs(await site.run(['apply', '--adopt', '--yes'])) };
}

it('rolls back several BIG-IPs with one command, requires confirmation, and is idempotent', async () => {
  const units = await pair();
  const folders = units.map(listFolders);
  const { site, rollbackArgs } = await applied(units);
  expect(units.map(listFolders)).not.toEqual(folders);
  expect(await site.run([...rollbackArgs, '--yes'])).toEndWith(64, {
    stderr: ['bigip-1 would no longer reach the pods on 10.244.61.0-24', '--confirm site-a'],
  });
  const confirmed = [...rollbackArgs, '--confirm', 'site-a'];
  expect(await site.run(confirmed)).toEndWith(0, {
    stdout: ['The next `apply`, or a running `watch`, will make them again.'],
    stderr: '',
  });
  expect(units.map(listRoutes)).toEqual([
    ['/Common/mine 10.1.10.151'],
    ['/Common/mine 10.1.10.151'],
  ]);
  expect(units.map(listFolders)).toEqual(folders);
  expect(await site.run(confirmed)).toEndWith(0, { stdout: ['No changes'] });
});

it('keeps a folder that contains a newer route, and is idempotent', async () => {
  const units = await pair();
  const { site, rollbackArgs } = await applied(units);
  const joined = { number: 153, subnet: '10.244.77.0', mac: '5a:7d:2e:91:0c:53' };
  writeFileSync(`${site.folder}/store.json`, bigipStoreJson({}, [...DEFAULT_TEST_NODES, joined]));
  await site.run(['apply', '--yes']);
  const confirmed = [...rollbackArgs, '--confirm', 'site-a'];
  const folderWarning =
    'The folder /LOCAL_ONLY is not deleted, because it contains /LOCAL_ONLY/flannel-site-a-10.244.77.0-24';
  expect(await site.run(confirmed)).toEndWith(1, { stdout: [folderWarning] });
  expect(await site.run(confirmed)).toEndWith(1, { stdout: ['No changes'] });
  await units[1]?.stop();
  expect(await site.run(confirmed)).toEndWith(1, {
    stderr: ['Run the command again when bigip-2 can be read.'],
  });
  const files = listBackupFilesOfRun(site.folder, rollbackArgs);
  expect(await site.run(['restore', ...files, '--confirm', 'site-a'])).toEndWith(1, {
    stderr: ['To roll back without bigip-2, omit the corresponding backup file.'],
  });
});

it('writes the MAC of a recreated tunnel to the lease', async () => {
  const bigip = await device();
  const site = new BigIpSite([bigip]);
  const runForRollbackArgs = async (...args: string[]) =>
    extractRollbackArgs(await site.run([...args, '--yes']));
  const macs = () => [
    JSON.parse(readBigipLeaseValue(site) ?? '').BackendData.VtepMAC,
    bigip.macOf('/Common/fl-tunnel'),
  ];
  await runForRollbackArgs('apply');
  const fullRollback = await runForRollbackArgs('remove', 'bigip-1');
  await runForRollbackArgs(...fullRollback);
  expect(macs()).toEqual([TUNNEL_MACS[1], TUNNEL_MACS[1]]);
  // Its lease stays in etcd, with the MAC of the tunnel that goes.
  const deviceRollback = await runForRollbackArgs('remove', 'bigip-1', '--only', 'bigip-1');
  await runForRollbackArgs(...deviceRollback);
  expect(macs()).toEqual([TUNNEL_MACS[2], TUNNEL_MACS[2]]);
  for (const rollback of [deviceRollback, fullRollback]) {
    expect(await site.run([...rollback, '--yes'])).toEndWith(0, {
      stdout: ['Nothing is left to roll back.'],
    });
  }
  const withoutEtcd = [...deviceRollback, '--yes', '--endpoints', 'http://127.0.0.1:1'];
  expect(await site.run(withoutEtcd)).toEndWith(1, {
    stderr: ['Run the command again when etcd can be read.'],
  });
  await runForRollbackArgs('remove', 'bigip-1', '--only', 'bigip-1');
  expect(await site.run(withoutEtcd)).toEndWith(1, { stderr: ['Cannot connect to etcd'] });
  expect(bigip.list('net/tunnels/vxlan').map(({ name }) => name)).not.toContain('fl-vxlan');
});

it('removes the tunnel and the lease of a first apply, and keeps the lease while the BIG-IP is skipped', async () => {
  const bigip = await device();
  const site = new BigIpSite([bigip]);
  const confirmed = [
    ...extractRollbackArgs(await site.run(['apply', '--yes'])),
    '--confirm',
    'site-a',
  ];

  const env = { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' };
  expect(await site.run(confirmed, { env })).toEndWith(1, {
    stderr: ['The run changed bigip-1, which this command cannot read'],
  });
  expect(readBigipLeaseValue(site)).toContain(TUNNEL_MACS[0]);

  expect(await site.run(confirmed)).toEndWith(0);
  expect(readBigipLeaseValue(site)).toBeNull();
  expect(listTunnels(bigip)).not.toContain('fl-tunnel');
});

it('asks for the path of a piped site file if the rollback needs a BIG-IP', async () => {
  const bigip = await device();
  const site = new BigIpSite([bigip]);
  const input = readFileSync(`${site.folder}/flannel-bigip.yaml`, 'utf8');
  const applied = await site.run(['apply', '-f', '-', '--yes'], { input });
  expect(extractRollbackArgs(applied).slice(2)).toEqual(['--file', 'SITE_FILE']);
  expect(applied.stdout).toContain('Replace SITE_FILE with the path of the site file');
});

it.each(['tunnels/tunnel', 'net/self', 'sys/config'])(
  'rolls back a first apply together with the run that was killed at its write to %s',
  async (urlPart) => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const firstRun = site.start(['apply', '--yes']);
    bigip.before(async ({ method, path }) => {
      if (method !== 'POST' || !path.includes(urlPart)) return;
      bigip.fail({ method, path, answer: 'reset' });
      firstRun.child.kill('SIGKILL');
      await firstRun.result;
    });
    expect((await firstRun.result).signal).toBe('SIGKILL');
    bigip.before(null);

    const secondRun = await site.run(['apply', '--yes']);
    expect(secondRun).toEndWith(0, { stdout: ['continued earlier work that was interrupted'] });
    const confirmed = [...extractRollbackArgs(secondRun), '--confirm', 'site-a'];
    expect(await site.run(confirmed)).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBeNull();
    expect(listTunnels(bigip)).not.toContain('fl-tunnel');
    expect(bigip.list('net/tunnels/vxlan').map(({ name }) => name)).not.toContain('fl-vxlan');

    // The same writes again are a new run, and not the continuation of the killed one.
    expect(extractRollbackArgs(await site.run(['apply', '--yes']))).toHaveLength(2);
  },
);

it('does not roll back a route that was changed after the backup', async () => {
  const bigip = await device();
  const { site, rollbackArgs } = await applied([bigip]);
  const [name, network] = ['flannel-site-a-10.244.61.0-24', '10.244.61.0/24'];
  bigip.put('net/route', { name, network, gw: '10.1.10.99', partition: 'Common' });
  expect(await site.run([...rollbackArgs, '--confirm', 'site-a'])).toEndWith(1, {
    stdout: [
      `/Common/${name} changed after the backup, and will not be rolled back`,
      'The rollback is incomplete',
    ],
  });
  const repeated = await site.run([...rollbackArgs, '--confirm', 'site-a']);
  expect(repeated).toEndWith(1, { stdout: ['The rollback is incomplete'] });
  expect(repeated.stdout).not.toContain('Nothing is left');
  expect(listRoutes(bigip).toSorted()).toEqual([
    `/Common/${name} 10.1.10.99`,
    '/Common/mine 10.1.10.151',
  ]);
});

it('leaves and names a route whose MTU was set after the adoption', async () => {
  const bigip = await device();
  const { site, rollbackArgs } = await applied([bigip]);
  const name = 'flannel-site-a-10.244.23.0-24';
  const adopted = bigip.list('net/route').find((route) => route['name'] === name);
  bigip.put('net/route', { ...adopted, name, mtu: 1400 });

  expect(await site.run([...rollbackArgs, '--confirm', 'site-a'])).toEndWith(1, {
    stdout: [`/Common/${name} changed after the backup`, 'The rollback is incomplete'],
  });
  expect(bigip.list('net/route')).toMatchObject([{ name, mtu: 1400 }]);
});

it('accepts an original route with an MTU that the backup does not record', async () => {
  const bigip = await device();
  const { site, rollbackArgs } = await applied([bigip]);
  const confirmed = [...rollbackArgs, '--confirm', 'site-a'];
  await site.run(confirmed);
  bigip.put('net/route', { ...MANUAL_ROUTE, mtu: 1400 });

  expect(await site.run(confirmed)).toEndWith(0, {
    stdout: ['Nothing is left to roll back.'],
  });
  expect(bigip.list('net/route')).toMatchObject([{ name: 'mine', mtu: 1400 }]);
});

it('does not report one unit of an HA pair as in sync if its rollback is held back', async () => {
  const { site, rollbackArgs } = await applied(await pair());
  const [file = ''] = listBackupFilesOfRun(site.folder, rollbackArgs);
  const oneUnit = ['restore', file, '--confirm', 'site-a'];
  await site.run(oneUnit);

  const json = await site.run([...oneUnit, '-o', 'json']);
  expect(JSON.parse(json.stdout)).toMatchObject({ outcome: 'differs', changes: [] });
  expect(json).toEndWith(1, { stderr: ['The rollback is incomplete'] });
  expect(await site.run([...oneUnit, '--dry-run'])).toEndWith(0, {
    stdout: ['The rollback is incomplete'],
  });
  const { stdout } = await site.run(oneUnit);
  expect(stdout.trimEnd().split('\n').at(-1)).toContain('The rollback is incomplete');
});

it('rejects a backup of another BIG-IP', async () => {
  const { site, rollbackArgs } = await applied([await device()]);
  const otherSite = new BigIpSite([await device()]);
  const backupDir = ['--backup-dir', `${site.folder}/state/flannel-bigip/backups`];
  expect(await otherSite.run([...rollbackArgs, ...backupDir, '--yes'])).toEndWith(1, {
    stderr: ['The backup of bigip-1 is from https://', 'pass --other-cluster'],
  });
});

function renameSite({ folder }: BigIpSite, name: string): void {
  const file = `${folder}/flannel-bigip.yaml`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^name: .*/m, `name: ${name}`));
}

it('restores the backup of another site on the same BIG-IP only with --other-cluster', async () => {
  const bigip = await device();
  const { site, rollbackArgs } = await applied([bigip]);
  const routes = listRoutes(bigip);
  renameSite(site, 'site-b');

  const confirmed = [...rollbackArgs, '--confirm', 'site-b'];
  expect(await site.run(confirmed)).toEndWith(1, {
    stderr: ['belongs to the site site-a, but the site file is for site-b', '--other-cluster'],
  });
  expect(listRoutes(bigip)).toEqual(routes);
  expect(await site.run([...confirmed, '--other-cluster'])).toEndWith(0);
  expect(listRoutes(bigip)).toEqual(['/Common/mine 10.1.10.151']);
});

it('undoes a rename with the site file that has the old name', async () => {
  const bigip = await device();
  const { site } = await applied([bigip]);
  const routes = listRoutes(bigip).toSorted();
  renameSite(site, 'site-b');
  const renamed = await site.run(['apply', '--adopt=site-a', '--confirm', 'site-b']);
  expect(listRoutes(bigip).join()).not.toContain('site-a');

  renameSite(site, 'site-a');
  expect(await site.run([...extractRollbackArgs(renamed), '--yes'])).toEndWith(0);
  expect(listRoutes(bigip).toSorted()).toEqual(routes);
});

it('lists the site, command and run of each backup, and prunes whole runs', async () => {
  const { site, rollbackArgs } = await applied(await pair());
  await site.run([...rollbackArgs, '--confirm', 'site-a']);
  expect(await site.run(['backup', 'prune', '--keep', '1'])).toEndWith(0, {
    stdout: ['Deleted 2 of 4 backups'],
  });

  const backups = JSON.parse((await site.run(['backup', 'list', '-o', 'json'])).stdout);
  const origin = { site: 'site-a', command: 'restore', run: backups[0].run };
  expect(origin.run).toMatch(/^[0-9a-f]{8}$/);
  expect(backups).toMatchObject([origin, origin]);
});

it('cannot tell without its state folder whether a rollback is saved, and saves with --save', async () => {
  const bigip = await device();
  const { site, rollbackArgs } = await applied([bigip]);
  const confirmed = [...rollbackArgs, '--confirm', 'site-a'];
  const countSaves = () =>
    listWriteRequests(bigip).filter((line) => /sys\/config/.test(line)).length;
  await site.run(confirmed);
  expect((await site.run(confirmed)).stdout).not.toContain('Cannot tell');

  rmSync(`${site.folder}/state/flannel-bigip/unsaved`, { recursive: true });
  const earlierSaves = countSaves();
  expect(await site.run(confirmed)).toEndWith(0, {
    stdout: ['Cannot tell whether bigip-1 has saved its configuration', 'again with --save'],
  });
  expect(countSaves()).toBe(earlierSaves);

  const saved = await site.run([...confirmed, '--save']);
  expect(saved).toEndWith(0);
  expect(saved.stdout).not.toContain('Cannot tell');
  expect(countSaves()).toBe(earlierSaves + 1);
});

it.each([
  ['blackhole', { blackhole: true }],
  ['/Common/routers', { pool: '/Common/routers' }],
])('brings back the next hop %s that apply replaced', async (label, nextHop) => {
  const bigip = await device();
  const { site } = await applied([bigip]);
  const [name, network] = ['flannel-site-a-10.244.61.0-24', '10.244.61.0/24'];
  const findRoute = () => bigip.list('net/route').find((route) => route['name'] === name);
  const description = 'flannel-bigip site-a';
  bigip.put('ltm/pool', { name: 'routers' });
  bigip.put('net/route', { name, partition: 'Common', network, description, mtu: 0, ...nextHop });
  const original = findRoute();

  const replaced = await site.run(['apply', '--confirm', 'site-a']);
  expect(replaced).toEndWith(0, { stdout: [`via ${label} -> 10.1.10.152`, '2/2 after apply'] });
  const restored = await site.run([...extractRollbackArgs(replaced), '--confirm', 'site-a']);
  expect(restored).toEndWith(0, { stdout: [`via 10.1.10.152 -> ${label}`] });
  expect(restored.stdout).not.toContain('changed after the backup');
  expect(findRoute()).toEqual(original);
});

it('remove warns that watch would recreate the routes, and shows the lost reachability', async () => {
  const { site } = await applied(await pair());
  expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0, {
    stdout: [
      'The folder /LOCAL_ONLY was not deleted from bigip-1, because other objects may use it.',
      'First remove bigip-1 from the site file that `watch` reads',
      'bigip-1 (active): 2/2 nodes routed now, 0/2 after remove.',
    ],
  });
});

it('remove reports the routes that it keeps because the site did not create them', async () => {
  const bigip = await device();
  const { site } = await applied([bigip]);
  await site.run(['remove', 'bigip-1', '--yes']);
  bigip.put('net/route', MANUAL_ROUTE);
  expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0, {
    stdout: [
      'such as /Common/mine. Such routes are not deleted.',
      'No changes. bigip-1 has no objects that belong to this site.',
    ],
  });
});

it('remove suggests how to restore the entry of a BIG-IP that is no longer in the site file', async () => {
  const units = [await device(), await device()];
  const { site } = await applied(units);
  const file = `${site.folder}/flannel-bigip.yaml`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/ {2}- name: bigip-2[\s\S]*/, ''));
  const init = `flannel-bigip init --bigip ${units[1]?.url} --file ${file}`;
  expect(await site.run(['remove', 'bigip-2', '--yes', '--file', file])).toEndWith(1, {
    stderr: [`add it back to the site file with \`${init}\``],
  });
});
