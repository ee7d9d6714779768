import path from 'node:path';
import { afterEach, expect, it } from 'vitest';
import {
  buildFlannelKeys,
  formatLeaseKey,
  readClusterId,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const etcd = useEtcd({ v2: true });
const createSite = useEtcdSites();

let restored: Etcd | undefined;
afterEach(() => restored?.stop());

/** Sets up a site with a backup, and then points it at an etcd that was restored from a snapshot. */
async function createRestoredSite(store: 'v2' | 'v3', api: 'auto' | 'v2' | 'v3') {
  const client = createEtcdTestClient(etcd, store);
  await client.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
  const clusterId = readClusterId(etcd);
  const created = await createSite({ etcd, api, clusterId, cis: false, nodes: [151, 152] });
  expect(await created.run('apply', '--yes')).toEndWith(0);
  expect(await created.run('backup', 'keys.json')).toEndWith(0);

  const snapshotFile = path.join(created.site.folder, 'snapshot.db');
  etcd.etcdctl(3, 'snapshot', 'save', snapshotFile);
  restored = await startEtcd({ v2: true, snapshotFile });
  created.editSiteFile({ etcd: restored });
  return { ...created, keys: await client.all(), client: createEtcdTestClient(restored, store) };
}

it.each(['v2', 'auto'] as const)(
  'names the restore command that brings back the v2 keys, with api: %s',
  skipWithoutV2Store(),
  async (api) => {
    const { run, keys, client } = await createRestoredSite('v2', api);
    expect(await client.all()).toEqual({});

    const commands = [];
    for (const { output } of [await run('diff'), await run('doctor')]) {
      expect(output).not.toMatch(
        /subnetManager|restart flanneld on|Check that flanneld is running/i,
      );
      commands.push(/`flannel-bigip (restore [^`]+)`/.exec(output)?.[1] ?? '');
    }

    const report = JSON.parse((await run('diff', '--etcd-api', 'v2', '-o', 'json')).stdout);
    expect(report.problems[0]).toMatchObject({ rule: 'new-network' });

    const [command = '', doctorsCommand] = commands;
    expect(doctorsCommand).toBe(command);
    expect(await run(...command.replace('BACKUP', 'keys.json').split(' '), '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
    expect(await run('diff')).toEndWith(0);
  },
);

it(
  'names the restore command after one node has renewed its v2 lease',
  skipWithoutV2Store(),
  async () => {
    const { run, keys, client } = await createRestoredSite('v2', 'v2');
    await client.put(formatLeaseKey(11), keys[formatLeaseKey(11)]?.value ?? '', 3600);

    const { problems } = JSON.parse((await run('diff', '-o', 'json')).stdout);
    expect(problems[0]).toMatchObject({ rule: 'config-missing' });
    const command = 'restore BACKUP --other-cluster';
    expect(problems[0].fix).toContain(command);
    expect((await run('doctor')).output).toContain(command);
    expect(await run(...command.replace('BACKUP', 'keys.json').split(' '), '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  },
);

it('says to restart flanneld after a v3 snapshot was restored', async () => {
  const { run } = await createRestoredSite('v3', 'v3');
  const result = await run('apply', '--yes');
  expect(result).toEndWith(0);
  expect(result.output).toContain('If etcd was restored, also restart flanneld on every node');
});
