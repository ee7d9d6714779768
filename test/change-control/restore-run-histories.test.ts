// `restore RUN` after something else has happened: another etcd, an earlier rollback, or a later BIG-IP.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  configWithRange,
  leaseKey,
  PEER_FLAGS,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliResult, temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { reservePort } from '../support/network/ports.ts';
import { startProxy } from '../support/network/proxy.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';

/** With etcd's default peer URL, the cluster gets the default ID. The member still listens on a free port. */
const DEFAULT_PEER_ARGS = [
  '--initial-advertise-peer-urls=http://localhost:2380',
  '--initial-cluster=m1=http://localhost:2380',
];
const ADDED_KEYS = clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE });
const COMPLETE = /The rollback is complete\.\n$/;
const INCOMPLETE = /The rollback is incomplete\. The warnings above list what remains\.\n$/;

describe.each(['v2', 'v3'] as const)('restore RUN on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2', args: DEFAULT_PEER_ARGS });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;
  let endpoint: string;
  beforeEach(async () => {
    folder = temporaryFolder();
    endpoint = etcd.endpoints[0] ?? '';
    await client.fill(clusterKeys());
  });

  const run = (...args: string[]) =>
    runCliFast([...args, '--yes', '--etcd-api', api, '--settle', '1ms'], {
      cwd: folder,
      env: { ETCDCTL_ENDPOINTS: endpoint },
    });
  const add = (...args: string[]) => run('add', '10.244.100.0/24', ...BIGIP_FLAGS, ...args);
  const addPeer = (...args: string[]) => run('add', '10.244.101.0/24', ...PEER_FLAGS, ...args);
  const getRunId = (result: CliResult) => extractRollbackArgs(result)[1] ?? '';
  const restore = (result: CliResult, ...args: string[]) =>
    run('restore', getRunId(result), ...args);
  const runAdvisedCommand = ({ stdout }: CliResult) => {
    const [, words = ''] = /Then run:\n\s+flannel-bigip (.*) --etcd-api/.exec(stdout) ?? [];
    return run(...words.split(' '));
  };

  const backupFolder = () => path.join(folder, 'state/flannel-bigip/backups');
  function editBackups(
    edit: (backup: { origin: Record<string, unknown> } & Record<string, unknown>) => void,
  ) {
    for (const name of readdirSync(backupFolder())) {
      const file = path.join(backupFolder(), name);
      const backup = JSON.parse(readFileSync(file, 'utf8'));
      edit(backup);
      writeFileSync(file, JSON.stringify(backup));
    }
  }

  describe('at other endpoints, with the default cluster ID', () => {
    const otherEtcd = useEtcd({ v2: api === 'v2', args: DEFAULT_PEER_ARGS });
    const otherClient = createEtcdTestClient(otherEtcd, api);

    it('needs --other-cluster if that etcd has other nodes, even in the same subnets', async () => {
      const added = await add();
      const otherKeys = {
        [CONFIG_KEY]: permanent(configWithRange(1, 99)),
        [leaseKey(23)]: { value: nodeLease('10.2.10.151', '5a:7d:2e:91:0d:44'), expires: true },
      };
      await otherClient.fill(otherKeys);
      endpoint = otherEtcd.endpoints[0] ?? '';

      expect(await restore(added)).toEndWith(1, {
        stderr: ['none of the same nodes', etcd.endpoints[0], '--other-cluster'],
      });
      expect(await otherClient.all()).toEqual(otherKeys);
      expect(await run('restore', ...readdirSync(backupFolder()), '--dry-run')).toEndWith(1, {
        stderr: ['none of the same nodes'],
      });
      expect(await restore(added, '--other-cluster')).toEndWith(0, {
        stdout: ['verified: 1 change.'],
      });
    });

    it("names the run's endpoint if that etcd has no nodes, and still rolls back the right etcd afterwards", async () => {
      const added = await add();
      await otherClient.fill({ [CONFIG_KEY]: permanent(WIDE_CONFIG) });
      endpoint = otherEtcd.endpoints[0] ?? '';
      expect(await restore(added)).toEndWith(0, {
        stdout: [
          `The run used etcd ${api} at ${etcd.endpoints[0]}`,
          'Nothing was rolled back. This may not be the etcd',
        ],
      });

      expect(JSON.parse((await restore(added, '-o', 'json')).stdout).complete).toBe(false);

      endpoint = etcd.endpoints[0] ?? '';
      expect(await restore(added)).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
    });

    it('rolls back the same etcd through a proxy, although a node has rebooted and another has left', async () => {
      const added = await add();
      await client.put(leaseKey(23), nodeLease('10.1.10.151', '5a:7d:2e:91:0c:99'), 3600);
      await client.remove(leaseKey(57));
      const proxy = await startProxy(endpoint);
      onTestFinished(() => proxy.stop());
      endpoint = proxy.endpoint;

      expect(await restore(added)).toEndWith(0, { stdout: ['verified: 2 changes.'] });
    });

    it('does not warn at the same endpoints, although all nodes were replaced', async () => {
      const added = await add();
      await client.remove(leaseKey(23));
      await client.put(leaseKey(57), nodeLease('10.1.10.160', '5a:7d:2e:91:0c:60'), 3600);
      expect(await restore(added)).toEndWith(0, { stdout: COMPLETE });
    });
  });

  describe('after an earlier rollback of the run', () => {
    it('leaves the lease of a second add, and prints the rollback of that run', async () => {
      const first = await add();
      expect(await restore(first)).toEndWith(0, { stdout: COMPLETE });
      const second = await add();

      const repeated = await restore(first);
      expect(repeated).toEndWith(1, {
        stdout: [`flannel-bigip restore ${getRunId(second)}`, INCOMPLETE],
      });
      expect(await client.all()).toEqual(ADDED_KEYS);

      expect(await runAdvisedCommand(repeated)).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
      expect(await restore(first)).toEndWith(0, {
        stdout: ['Nothing is left to roll back.', COMPLETE],
      });
    });

    it('leaves a lease that another host has recreated, and prints remove', async () => {
      const added = await add();
      await restore(added);
      await client.put(leaseKey(100), LEASE_VALUE);

      const repeated = await restore(added);
      expect(repeated).toEndWith(1, { stdout: ['flannel-bigip remove', INCOMPLETE] });
      expect(await client.all()).toHaveProperty([leaseKey(100)]);
      expect(await runAdvisedCommand(repeated)).toEndWith(0);
      expect(await client.all()).toEqual(clusterKeys());
    });

    it('rolls the run back again if that rollback was itself rolled back, and not if that was undone too', async () => {
      const added = await add();
      const redone = await restore(await restore(added));
      expect(await client.all()).toEqual(ADDED_KEYS);
      expect(await restore(added, '--dry-run')).toEndWith(0, { stdout: ['1 to remove'] });

      await restore(redone);
      await add();
      expect(await restore(added)).toEndWith(1, { stdout: INCOMPLETE });
      expect(await client.all()).toEqual(ADDED_KEYS);
    });

    it('repeats an incomplete rollback, but not for a lease that it has deleted once', async () => {
      const first = await add();
      const peer = await addPeer();
      expect(await restore(first)).toEndWith(1, { stdout: INCOMPLETE });
      const second = await add();
      await restore(peer);

      expect(await restore(first)).toEndWith(1, { stdout: INCOMPLETE });
      expect(await client.all()).toEqual(ADDED_KEYS);
      await restore(second);
      expect(await restore(first)).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
    });

    it('repeats an incomplete rollback, but not for a config that it has reverted once', async () => {
      const wideConfig = configWithRange(1, 200);
      await client.fill(clusterKeys(wideConfig));
      const first = await run(
        'add',
        '10.244.254.0/24',
        ...BIGIP_FLAGS,
        '--subnet-max',
        '10.244.99.0',
      );
      const writtenConfig = (await client.all())[CONFIG_KEY]?.value ?? '';
      await client.put(leaseKey(254), LEASE_VALUE.replace('db:2e', 'db:99'));
      expect(await restore(first)).toEndWith(1, { stdout: INCOMPLETE });
      expect(await client.all()).toMatchObject({ [CONFIG_KEY]: permanent(wideConfig) });

      await client.put(CONFIG_KEY, writtenConfig);
      expect(await restore(first)).toEndWith(1, { stdout: ['already rolled back', INCOMPLETE] });
      expect(await client.all()).toMatchObject({ [CONFIG_KEY]: permanent(writtenConfig) });
    });

    it('counts a rollback that found nothing left to write as finished, but not a dry run', async () => {
      const first = await add();
      await client.fill(clusterKeys());
      await restore(first, '--dry-run');
      expect(readdirSync(backupFolder())).toHaveLength(1);
      expect(await restore(first)).toEndWith(0, { stdout: ['Nothing is left to roll back.'] });

      await add();
      await restore(first);
      expect(await client.all()).toEqual(ADDED_KEYS);
    });

    it('does not count a rollback that found nothing in another etcd behind the same endpoint', async () => {
      const added = await add();
      await client.fill({ [CONFIG_KEY]: permanent(WIDE_CONFIG) });
      await restore(added);
      await client.fill(ADDED_KEYS);

      expect(await restore(added)).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
    });

    it('counts a rollback that reached the same etcd at another endpoint', async () => {
      const added = await add();
      const proxy = await startProxy(endpoint);
      onTestFinished(() => proxy.stop());
      await restore(added, '--endpoints', proxy.endpoint);
      await add();

      expect(await restore(added)).toEndWith(1, { stdout: INCOMPLETE });
      expect(await client.all()).toEqual(ADDED_KEYS);
    });

    it('prints a command that rolls the run back again if another host has rewritten the config too', async () => {
      const added = await add();
      await restore(added);
      await client.fill(ADDED_KEYS);

      expect(await runAdvisedCommand(await restore(added))).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
    });

    it('rolls back by the values if the record of that rollback is from 0.10', async () => {
      const added = await add();
      await restore(added);
      editBackups(({ origin }) =>
        Object.assign(origin, { undoes: undefined, incomplete: undefined }),
      );
      await client.fill(ADDED_KEYS);

      expect(await restore(added)).toEndWith(0, { stdout: COMPLETE });
      expect(await client.all()).toEqual(clusterKeys());
    });
  });

  describe('of a run that only annotated Nodes', () => {
    async function annotateNodes() {
      const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
      onTestFinished(() => cluster.stop());
      const flags = ['--kubeconfig', cluster.kubeconfig('admin')];
      await add();
      const annotated = await add(...flags);
      return {
        cluster,
        rollBack: (...args: string[]) => restore(annotated, ...flags, ...args),
        isAnnotated: () => JSON.stringify(cluster.store.get('node-151')).includes('VtepMAC'),
      };
    }

    it.each([
      ['outside', 101],
      ['inside', 80],
    ])(
      'keeps the annotations while a later BIG-IP has a lease %s the range',
      async (_, thirdOctet) => {
        const { rollBack, isAnnotated } = await annotateNodes();
        await client.put(leaseKey(thirdOctet), PEER_LEASE);
        expect(await rollBack()).toEndWith(1, {
          stdout: [`10.244.${thirdOctet}.0-24`, INCOMPLETE],
        });
        expect(isAnnotated()).toBe(true);

        await client.remove(leaseKey(thirdOctet));
        expect(await rollBack()).toEndWith(0, { stdout: COMPLETE });
        expect(isAnnotated()).toBe(false);
      },
    );

    it("removes them if the later lease without TTL has a Node's IP", async () => {
      const { cluster, rollBack, isAnnotated } = await annotateNodes();
      cluster.store.create(nodeObject(153));
      await client.put(leaseKey(120), nodeLease('10.1.10.153', '5a:7d:2e:91:0c:46'));
      expect(await rollBack()).toEndWith(0, { stdout: COMPLETE });
      expect(isAnnotated()).toBe(false);
    });

    it('warns and proceeds if etcd cannot be read', async () => {
      const { rollBack, isAnnotated } = await annotateNodes();
      endpoint = `http://127.0.0.1:${await reservePort()}`;
      expect(await rollBack('--timeout', '1s')).toEndWith(0, { stdout: ['[rollback-unverified]'] });
      expect(isAnnotated()).toBe(false);
    });

    it('expects the etcd prefix for --confirm', async () => {
      const { rollBack } = await annotateNodes();
      expect(await rollBack('--confirm', 'prod')).toEndWith(64, {
        stderr: [`The expected value is ${ETCD_PREFIX}.`],
      });
      expect(await rollBack('--confirm', ETCD_PREFIX)).toEndWith(0, { stdout: COMPLETE });
    });

    it('needs no etcd, and accepts --confirm, if the run is from 0.10', async () => {
      const { rollBack, isAnnotated } = await annotateNodes();
      editBackups((backup) => Object.assign(backup, { reservations: undefined }));
      endpoint = `http://127.0.0.1:${await reservePort()}`;
      expect(await rollBack('--confirm', ETCD_PREFIX)).toEndWith(0, { stdout: COMPLETE });
      expect(isAnnotated()).toBe(false);
    });
  });

  it("removes the annotations of a run that removed the TTL of the BIG-IP's lease", async () => {
    const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => cluster.stop());
    const flags = ['--kubeconfig', cluster.kubeconfig('admin')];
    await client.put(leaseKey(100), LEASE_VALUE, 3600);
    const added = await add(...flags, '--confirm', ETCD_PREFIX);
    expect(JSON.stringify(cluster.store.get('node-151'))).toContain('VtepMAC');

    expect(await restore(added, ...flags)).toEndWith(1);
    expect(JSON.stringify(cluster.store.get('node-151'))).not.toContain('VtepMAC');
  });

  it('expects a slash for --confirm if the prefix is the root', async () => {
    const addAtRoot = (name: string) =>
      add('--prefix', '/', '--network', '10.244.0.0/16', '--confirm', name);
    expect(await addAtRoot('prod')).toEndWith(64, { stderr: ['The expected value is /.'] });
    expect(await addAtRoot('/')).toEndWith(0);
  });

  it('annotates the Nodes again when a rollback is rolled back', async () => {
    const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => cluster.stop());
    const flags = ['--kubeconfig', cluster.kubeconfig('admin')];

    const undone = await restore(await add(...flags), ...flags);
    expect(await restore(undone, ...flags)).toEndWith(0, { stdout: COMPLETE });
    expect(JSON.stringify(cluster.store.get('node-151'))).toContain('VtepMAC');
  });

  it.each([
    [true, configWithRange(1, 99)],
    [false, configWithRange(1, 98)],
  ])('reports complete: %s in JSON', async (complete, config) => {
    const added = await add();
    await client.put(CONFIG_KEY, config);
    const result = await restore(added, '-o', 'json');
    expect(result).toEndWith(complete ? 0 : 1);
    expect(JSON.parse(result.stdout)).toMatchObject({ outcome: 'applied', complete });
  });

  it('finds a run in the default folder if --backup-dir names the folder for its own backup', async () => {
    const added = await add();
    const restored = await restore(added, '--backup-dir', 'writable');
    expect(restored).toEndWith(0, { stdout: COMPLETE });
    expect(readdirSync(backupFolder())).toHaveLength(1);

    await add();
    await restore(added, '--backup-dir', 'writable');
    expect(await client.all()).toEqual(ADDED_KEYS);
    const [oldestFile = ''] = readdirSync(backupFolder());
    expect(await run('restore', oldestFile, '--backup-dir', 'writable')).toEndWith(0);
  });
});
