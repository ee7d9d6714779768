// Recovery after etcd has lost its keys. The tests run the commands that flannel-bigip prints.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  CONFIG_KEY,
  formatLeaseKey,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { CONFIG_VALUE, siteFileHeader } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const etcd = useEtcd({ v2: true });

const OLD_DEVICE = { publicIP: '10.1.10.245', vtepMAC: '00:0c:29:2e:db:2e' };
const NEW_DEVICE = { publicIP: '10.1.10.246', vtepMAC: '00:0c:29:2e:db:99' };
const NODES = { 11: 151, 12: 152 };
const FIRST_NODE = formatLeaseKey(11);
const SECOND_NODE = formatLeaseKey(12);
const BOTH_STEPS =
  /1\. .*`flannel-bigip apply --only etcd[^`]*`.* 2\. .*restart flanneld on every node/i;
const START_OR_RESTART = /start flanneld on the nodes, or restart it where it runs/gi;

/** Applies a site with two annotated Nodes, and takes a backup. */
async function createSite(api: 'v2' | 'v3') {
  const client = createEtcdTestClient(etcd, api);
  await emptyBothStores(etcd);
  await client.fill(buildFlannelKeys(NODES));
  const server = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => server.stop());

  const folder = temporaryFolder();
  const siteFile = path.join(folder, 'flannel-bigip.yaml');
  const kubeconfig = server.kubeconfig('admin');
  const declare = (device: object) => {
    const sections = {
      etcd: { endpoints: etcd.endpoints, api },
      kubernetes: { kubeconfig },
      network: JSON.parse(CONFIG_VALUE),
      bigips: [{ name: 'bigip-1', subnet: '10.244.100.0/24', ...device }],
    };
    const lines = Object.entries(sections).map(
      ([key, value]) => `${key}: ${JSON.stringify(value)}`,
    );
    writeFileSync(siteFile, `${siteFileHeader('site-a')}${lines.join('\n')}\n`);
  };
  const run = async (...args: string[]) => {
    const result = await runCliFast(args, { cwd: folder });
    return { ...result, output: `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ') };
  };

  /** Runs the `restore` command in some output, with a backup in place of BACKUP. */
  const followRepair = (output: string, backup = 'keys.json', ...flags: string[]) => {
    const [, command = ''] = /`flannel-bigip (restore BACKUP[^`]*)`/.exec(output) ?? [];
    expect(output).toContain('the file of its newest backup');
    return run(...command.replace('BACKUP', backup).split(' '), '--yes', ...flags);
  };
  const repair = async (backup?: string, ...flags: string[]) =>
    followRepair((await run('diff')).output, backup, ...flags);

  const findNewestBackup = () => {
    const backups = path.join(folder, 'state/flannel-bigip/backups');
    const files = readdirSync(backups).map((name) => path.join(backups, name));
    return files
      .sort()
      .findLast((file) => JSON.parse(readFileSync(file, 'utf8')).kind === 'Backup');
  };

  declare(OLD_DEVICE);
  expect(await run('apply', '--yes')).toEndWith(0);
  expect(await run('backup', 'keys.json')).toEndWith(0);
  const keys = await client.all();
  const site = { client, server, siteFile, kubeconfig, keys };
  return { ...site, declare, run, followRepair, repair, findNewestBackup };
}

describe.each(['v2', 'v3'] as const)('an emptied %s store', skipWithoutV2Store(), (api) => {
  it('gets the leases that the Nodes confirm, and the restore ends with both steps', async () => {
    const { client, keys, run } = await createSite(api);
    await client.fill({});

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0);
    expect(await client.all()).toEqual(keys);
    expect(result.output).toMatch(BOTH_STEPS);
    expect(result.output).not.toContain('--include-nodes');
    expect(await run('apply', '--only', 'etcd', '--yes')).toEndWith(0);
    expect(await run('diff')).toEndWith(0);
  });

  it("gets the nodes' leases from the repair that apply prints once it has created the config", async () => {
    const { client, keys, run, followRepair } = await createSite(api);
    await client.fill({});

    const { output } = await run('apply', '--yes');

    expect(output.match(START_OR_RESTART)).toHaveLength(1);
    expect(await followRepair(output)).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('gets the other leases after apply has run, and one node has its lease again', async () => {
    const { client, keys, run, followRepair } = await createSite(api);
    await client.fill({});
    const { output } = await run('apply', '--yes');
    await client.put(FIRST_NODE, keys[FIRST_NODE]?.value ?? '', 3600);

    expect(await followRepair(output)).toEndWith(0, {
      stdout: ['Restored and verified: 1 change'],
    });
    expect(await client.all()).toEqual(keys);
    expect(await followRepair(output)).toEndWith(0, { stdout: ['No changes'] });
  });

  it('is not restored from the backup that apply has made of it', async () => {
    const { client, keys, run, followRepair, findNewestBackup } = await createSite(api);
    await client.fill({});
    const { output } = await run('apply', '--yes');

    const result = await followRepair(output, findNewestBackup());

    expect(result).toEndWith(1, { stdout: '', stderr: ['has no keys', 'backup list'] });
    expect(await followRepair(result.output)).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });
});

describe("restore FILE and the nodes' leases", skipWithoutV2Store(), () => {
  it('leaves out the lease of a node that has rebooted since the backup', async () => {
    const { client, keys, run, repair } = await createSite('v2');
    const rebooted = buildFlannelKeys(NODES, '77')[SECOND_NODE]?.value ?? '';
    await client.put(SECOND_NODE, rebooted, 3600);
    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);
    await client.fill({});

    const result = await repair();

    expect(result).toEndWith(0);
    expect(await client.all()).toEqual({ ...keys, [SECOND_NODE]: undefined });
    expect(result.output).toMatch(
      /10\.244\.12\.0-24.*--include-nodes only for flannel before v0\.8, or if no running node has rebooted or joined/,
    );
  });

  it('restores the others if one node has renewed its lease, and advises one restart', async () => {
    const { client, keys, repair } = await createSite('v2');
    await client.fill({});
    await client.put(FIRST_NODE, keys[FIRST_NODE]?.value ?? '', 3600);

    const { output } = await repair();

    expect(await client.all()).toEqual(keys);
    expect(output).toMatch(BOTH_STEPS);
    expect(output.match(/restart flanneld on every node/gi)).toHaveLength(1);
  });

  it('goes on without the Nodes if the API server is down', async () => {
    const { client, server, keys, run } = await createSite('v2');
    await client.fill({});
    await server.stop();

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0, { stdout: ['node-lease-not-restored'] });
    expect(result.output).toContain('The Nodes could not be read');
    expect(Object.keys(await client.all()).sort()).toEqual([CONFIG_KEY, BIGIP_LEASE_KEY]);
    expect(await run('restore', 'keys.json', '--yes', '--include-nodes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('names --kubeconfig and add without a site file', async () => {
    const { client, siteFile, kubeconfig, keys, run } = await createSite('v2');
    await client.fill({});
    rmSync(siteFile);
    const restore = ['restore', 'keys.json', '--endpoints', etcd.endpoints.join(), '--yes'];

    expect((await run(...restore, '--dry-run')).output).toContain('--kubeconfig');
    const { output } = await run(...restore, '--kubeconfig', kubeconfig);

    expect(await client.all()).toEqual(keys);
    expect(output).toMatch(/1\. .*`flannel-bigip add`.* 2\. Restart flanneld on every node/);
  });

  it('prints both steps to standard error with JSON', async () => {
    const { client, run } = await createSite('v2');
    await client.fill({});

    const { stdout, stderr } = await run('restore', 'keys.json', '--yes', '-o', 'json');

    expect(JSON.parse(stdout).outcome).toBe('applied');
    expect(stderr).toMatch(/apply --only etcd.*restart flanneld on every node/is);
  });
});

describe("restore FILE while etcd has its config and another node's lease", () => {
  const NOT_RESTORED = /leaves out 1 node lease.*10\.244\.12\.0-24.*restart its flanneld/;

  it("brings back only the BIG-IP's lease if the other Node is not Ready", async () => {
    const { client, server, keys, run } = await createSite('v3');
    const node = server.store.get('node-152');
    const conditions = [{ type: 'Ready', status: 'Unknown' }];
    server.store.update({ ...node, status: { ...(node['status'] as object), conditions } });
    await client.remove(SECOND_NODE);
    await client.remove(BIGIP_LEASE_KEY);

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0);
    expect(await client.all()).toEqual({ ...keys, [SECOND_NODE]: undefined });
    expect(result.output).not.toMatch(/warning|restart|--only etcd|--include-nodes/i);
  });

  it('says nothing about the former lease of a node that has another subnet by now', async () => {
    const { client, run } = await createSite('v3');
    await client.remove(SECOND_NODE);
    await client.put(formatLeaseKey(13), buildFlannelKeys(NODES)[SECOND_NODE]?.value ?? '', 3600);

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0, { stdout: ['No changes'] });
    expect(result.output).not.toContain('warning');
  });

  it('warns about the lease of a Ready Node that has rebooted since the backup', async () => {
    const { client, keys, run } = await createSite('v3');
    await client.put(SECOND_NODE, buildFlannelKeys(NODES, '77')[SECOND_NODE]?.value ?? '', 3600);
    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);
    await client.remove(SECOND_NODE);

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0);
    expect(result.output).toMatch(NOT_RESTORED);
    expect(await client.all()).toEqual({ ...keys, [SECOND_NODE]: undefined });
  });

  it('warns about a missing lease if the Nodes cannot be read', async () => {
    const { client, server, run } = await createSite('v3');
    await client.remove(SECOND_NODE);
    await server.stop();

    const result = await run('restore', 'keys.json', '--yes');

    expect(result).toEndWith(0);
    expect(result.output).toMatch(NOT_RESTORED);
    expect(result.output).toContain('The Nodes could not be read');
  });
});

describe('the advice for lost keys, without a backup', skipWithoutV2Store(), () => {
  const findCommand = (output: string) =>
    /Without a backup, let `flannel-bigip ([^`]*)`/.exec(output)?.[1];

  it.each(['diff', 'doctor'])('names apply in %s, which then advises the restart', async (name) => {
    const { client, keys, run } = await createSite('v2');
    for (const hasRenewedLease of [false, true]) {
      await client.fill({});
      if (hasRenewedLease) await client.put(FIRST_NODE, keys[FIRST_NODE]?.value ?? '', 3600);

      expect(findCommand((await run(name)).output)).toBe('apply');

      const { output } = await run('apply', '--yes');
      expect(output).toMatch(/restart (it where it runs|flanneld on every node)/);
      expect((await client.all())[CONFIG_KEY]).toEqual(keys[CONFIG_KEY]);
    }
  });

  it('names add if there is no site file', async () => {
    const { client, siteFile, run } = await createSite('v2');
    await client.fill({});
    rmSync(siteFile);

    const { output } = await run('list', '--endpoints', etcd.endpoints.join());

    expect(findCommand(output)).toMatch(/^add --endpoints /);
  });

  it.each(['diff', 'doctor'])('names no command in %s if the config is unmanaged', async (name) => {
    const { client, siteFile, run } = await createSite('v2');
    await client.fill({});
    const site = readFileSync(siteFile, 'utf8');
    writeFileSync(siteFile, site.replace('"api":', '"manageConfig":false,"api":'));

    const { output } = await run(name);

    expect(output).toContain('Without a backup, write the network config again');
    expect(findCommand(output)).toBeUndefined();
  });

  it('names only the restart once apply has created the config', async () => {
    const { client, run } = await createSite('v2');
    await client.fill({});

    const [, steps = ''] = (await run('apply', '--yes')).output.split('Applied and verified');

    expect(steps).toMatch(
      /if you have one\. Do that before you restart any flanneld\. Start flanneld/,
    );
    expect(findCommand(steps)).toBeUndefined();
  });
});

describe("restore FILE and a BIG-IP's missing lease", skipWithoutV2Store(), () => {
  it('skips the values of a replacement that was rolled back', async () => {
    const { client, keys, declare, run, repair, findNewestBackup } = await createSite('v2');
    declare(NEW_DEVICE);
    const replacement = await run('apply', '--confirm', 'site-a');
    declare(OLD_DEVICE);
    expect(await run(...extractRollbackArgs(replacement), '--confirm', 'site-a')).toEndWith(0);
    await client.fill({});

    const result = await repair(findNewestBackup());

    expect(result).toEndWith(0);
    expect(result.output).toMatch(/10\.244\.100\.0-24 is not restored.*`flannel-bigip apply/);
    expect(await client.all()).toEqual({ ...keys, [BIGIP_LEASE_KEY]: undefined });
    expect(await run('apply', '--only', 'etcd', '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it.each([
    ['another IP', { ...OLD_DEVICE, publicIP: NEW_DEVICE.publicIP }],
    ['another MAC', { ...OLD_DEVICE, vtepMAC: NEW_DEVICE.vtepMAC }],
  ])('claims no match with the backup if the site file has %s', async (_, device) => {
    const { client, declare, run } = await createSite('v2');
    await client.remove(BIGIP_LEASE_KEY);
    declare(device);

    const { output } = await run('restore', 'keys.json', '--yes');

    expect(output).toContain('is not restored');
    expect(output).not.toContain('match the backup');
    expect((await client.all())[BIGIP_LEASE_KEY]).toBeUndefined();
  });

  it('has the outcome differs while it skips the lease, and in-sync once the lease exists', async () => {
    const { client, keys, declare, run } = await createSite('v2');
    const restore = () => run('restore', 'keys.json', '--yes', '-o', 'json');
    await client.remove(BIGIP_LEASE_KEY);
    declare(NEW_DEVICE);

    expect(await restore()).toEndWith(0, { stdout: ['"outcome": "differs"'] });
    expect(await run('restore', 'keys.json', '--yes')).toEndWith(0, {
      stdout: ["No changes. A BIG-IP's lease is still missing."],
    });

    await client.put(BIGIP_LEASE_KEY, keys[BIGIP_LEASE_KEY]?.value ?? '');
    expect(await restore()).toEndWith(0, { stdout: ['"outcome": "in-sync"'] });
  });

  it("restores it for an entry with vtepMAC: device and the backup's IP", async () => {
    const { client, keys, declare, run } = await createSite('v2');
    await client.remove(BIGIP_LEASE_KEY);
    declare({ ...OLD_DEVICE, vtepMAC: 'device', management: { url: 'https://127.0.0.1:1' } });

    expect(await run('restore', 'keys.json', '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it.each([
    ['IP', { ...OLD_DEVICE, vtepMAC: NEW_DEVICE.vtepMAC }],
    ['MAC', { ...OLD_DEVICE, publicIP: NEW_DEVICE.publicIP }],
  ])('skips the lease from before a move to another subnet, by its %s', async (_, device) => {
    const { client, declare, run } = await createSite('v2');
    await client.fill({});
    declare({ ...device, subnet: '10.244.101.0/24' });

    const { output } = await run('restore', 'keys.json', '--yes');

    expect(output).toContain('10.244.100.0-24 is not restored');
    expect(await run('apply', '--only', 'etcd', '--yes')).toEndWith(0);
    expect((await client.all())[BIGIP_LEASE_KEY]).toBeUndefined();
  });

  it("restores another site's reservation, although the BIG-IP has no lease", async () => {
    const { client, keys, declare, run } = await createSite('v2');
    await client.fill({});
    declare({ ...NEW_DEVICE, subnet: '10.244.101.0/24' });

    expect(await run('restore', 'keys.json', '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('has the next apply read the MAC of an entry with vtepMAC: device', async () => {
    const { client, declare, run } = await createSite('v2');
    await client.fill({});
    declare({ ...OLD_DEVICE, vtepMAC: 'device', management: { url: 'https://127.0.0.1:1' } });

    const { output } = await run('restore', 'keys.json', '--yes');

    expect(output).toMatch(/1\. .*`flannel-bigip apply --only etcd,bigip-1[ `]/);
  });

  it('still overwrites a lease that exists', async () => {
    const { client, keys, declare, run } = await createSite('v2');
    declare(NEW_DEVICE);
    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0);

    expect(await run('restore', 'keys.json', '--confirm', 'site-a')).toEndWith(0);
    const list = `,"Replaced":${JSON.stringify([NEW_DEVICE.publicIP, NEW_DEVICE.vtepMAC])}}`;
    const lease = keys[BIGIP_LEASE_KEY];
    const restoredLease = { ...lease, value: lease?.value.replace(/}$/, list) };
    expect(await client.all()).toEqual({ ...keys, [BIGIP_LEASE_KEY]: restoredLease });
  });
});

describe('a run that creates the network config', skipWithoutV2Store(), () => {
  const ADD = `add 10.244.100.0/24 --public-ip ${OLD_DEVICE.publicIP} --vtep-mac ${OLD_DEVICE.vtepMAC} --network 10.244.0.0/16 --etcd-api v2`;

  it.each(['apply --only etcd', 'apply --only etcd -o json', 'apply --plan plan.json'])(
    'says once to start or restart flanneld: %s',
    async (command) => {
      const { client, run } = await createSite('v2');
      await client.fill({});
      await run('diff', '--only', 'etcd', '--save', 'plan.json');

      const result = await run(...command.split(' '), '--yes');

      expect(result).toEndWith(0);
      expect(result.output.match(START_OR_RESTART)).toHaveLength(1);
    },
  );

  it.each([true, false])('says so once in add, with a kubeconfig: %s', async (hasKubeconfig) => {
    const { client, siteFile, kubeconfig, run } = await createSite('v2');
    await client.fill({});
    rmSync(siteFile);
    const flags = ['--endpoints', etcd.endpoints.join(), '--confirm', '/coreos.com/network'];
    if (hasKubeconfig) flags.push('--kubeconfig', kubeconfig);

    const { output } = await run(...ADD.split(' '), ...flags);

    expect(output.match(START_OR_RESTART)).toHaveLength(1);
  });

  it('differs from a run that changes only the range, which needs no restart', async () => {
    const { client, run } = await createSite('v2');
    const value = JSON.stringify({ ...JSON.parse(CONFIG_VALUE), SubnetMax: '10.244.200.0' });
    await client.fill({ [CONFIG_KEY]: { value, expires: false } });

    const { output } = await run('apply', '--yes');

    expect(output).toContain('Applied and verified');
    expect(output).not.toMatch(START_OR_RESTART);
  });
});
