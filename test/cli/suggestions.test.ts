// An error for a likely guess names the command that does what the user meant.

import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BIGIP_FLAGS, clusterKeys, leaseKey, PEER_LEASE } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, LEASE_VALUE } from '../support/sites.ts';

const KEYS = clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE, 101: PEER_LEASE });

const etcd = useEtcd();
const store = createEtcdTestClient(etcd, 'v3');

const run = (line: string, cwd = temporaryFolder()) => runBuiltCli(line.split(' '), { cwd });
const runOnEtcd = (line: string, cwd?: string) =>
  run(`${line} --endpoints ${etcd.endpoints.join(',')}`, cwd);

/** Lists the commands that an error prints on lines of their own. */
const listCommands = ({ stderr }: { readonly stderr: string }) =>
  [...stderr.matchAll(/^ {2}flannel-bigip (.*)/gm)].map(([, line = '']) => line);

describe('validate', () => {
  it('answers --endpoints with a doctor command that works as printed', async () => {
    await store.fill(KEYS);
    const result = await runOnEtcd('validate --etcd-api v3');
    expect(result).toEndWith(64, { stderr: ['--endpoints requires --live.'] });

    const [command = ''] = listCommands(result);
    expect(command).toMatch(/^doctor --only etcd --endpoints \S+ --etcd-api v3$/);
    expect(await run(command)).toEndWith(0);
  });

  it('repeats no password', async () => {
    const { stderr } = await run(
      'validate --endpoints https://root:secret@127.0.0.1:1 --user root:secret',
    );
    expect(stderr).toContain('doctor --only etcd');
    expect(stderr).not.toContain('secret');
  });

  it('still corrects a misspelled option of its own', async () => {
    expect(await run('validate --fixx')).toEndWith(64, { stderr: ['Did you mean --fix?'] });
  });
});

it.each([
  ['add --mac 00:50:56:00:00:01', '--vtep-mac'],
  ['add --ip 10.1.10.245', '--public-ip or --bigip-self-ip'],
  ['validate --subnet 10.244.100.0/24', '--bigip-subnet'],
  ['list --json', '--output json'],
  ['validate --sarif', '--output sarif'],
  ['list --etcd-prefix /a', '--prefix'],
  ['list --wacth', '--watch'],
])('%s suggests %s', async (line, suggestion) => {
  expect(await run(line)).toEndWith(64, { stderr: [`Did you mean ${suggestion}?`] });
});

it("does not take the site file of add for etcd's password file", async () => {
  const result = await run('add --file site.yaml');
  expect(result).toEndWith(64, { stderr: ['add takes no site file', 'apply --file'] });
  expect(result.stderr).not.toContain('password');
});

it('suggests no format that the command does not have', async () => {
  expect(await run('list --sarif')).toEndWith(64, { stderr: ['list --help'] });
});

describe('remove with an IP address', () => {
  it('changes nothing, and prints a command that removes the lease with that public IP', async () => {
    await store.fill(KEYS);
    const result = await runOnEtcd('remove 10.1.10.245 --yes');
    expect(result).toEndWith(1, { stderr: ['10.1.10.245 is the public IP of a lease.'] });
    expect(result.stderr).not.toContain('--force');
    expect(await store.all()).toEqual(KEYS);

    const [command = ''] = listCommands(result);
    expect(command).toMatch(/^remove 10\.244\.100\.0\/24 --endpoints \S+$/);
    expect(await run(`${command} --yes`)).toEndWith(0);
    expect(Object.keys(await store.all())).not.toContain(leaseKey(100));
  });

  it("says that the lease is a node's, and leaves its protection in place", async () => {
    await store.fill(KEYS);
    const result = await runOnEtcd('remove 10.1.10.151 --yes');
    expect(result).toEndWith(1, { stderr: ["10.1.10.151 is the public IP of a node's lease."] });

    const refusal = await run(`${listCommands(result)[0]} --yes`);
    expect(refusal.stdout + refusal.stderr).toContain('the lease of a node that may be running');
    expect(await store.all()).toEqual(KEYS);
  });

  it.each([
    ['10.1.10.245 10.1.10.246', PEER_LEASE],
    ['10.1.10.245', PEER_LEASE.replace('.246', '.245')],
  ])('prints a command for each lease of %s', async (targets, secondLease) => {
    await store.fill(clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE, 101: secondLease }));
    const commands = listCommands(await runOnEtcd(`remove ${targets} --yes`));
    expect(commands.map((line) => line.split(' ')[1])).toEqual([
      '10.244.100.0/24',
      '10.244.101.0/24',
    ]);
  });

  it.each(['10.244.100.0', '10.244.100.10'])(
    'prints a command for the subnet that contains %s',
    async (ip) => {
      await store.fill(KEYS);
      const result = await runOnEtcd(`remove ${ip} --yes --force`);
      expect(result).toEndWith(1, {
        stderr: [`${ip} is in 10.244.100.0/24`, 'public IP 10.1.10.245'],
      });
      expect(result.stderr).not.toMatch(/--force|--yes|node/);
      expect(await store.all()).toEqual(KEYS);

      expect(await run(`${listCommands(result)[0]} --yes`)).toEndWith(0);
      expect(await store.all()).toEqual(clusterKeys(CONFIG_VALUE, { 101: PEER_LEASE }));
    },
  );

  it("does not suggest removing a node's lease for the address of a pod", async () => {
    await store.fill(KEYS);
    const result = await runOnEtcd('remove 10.244.23.5 --yes');
    expect(result).toEndWith(1, { stderr: ['is in 10.244.23.0/24', 'probably belongs to a node'] });
    expect(result.stderr).not.toMatch(/flannel-bigip remove|--force/);
  });

  it('removes nothing with --ignore-not-found', async () => {
    await store.fill(KEYS);
    expect(await runOnEtcd('remove 10.244.100.10 --yes --ignore-not-found')).toEndWith(0);
    expect(await store.all()).toEqual(KEYS);
  });

  // The IPv6 address has the same numeric value as 10.244.100.10.
  it.each(['10.1.10.24', '10.244.102.0', '::af4:640a'])(
    'points to list if no lease has the address %s',
    async (ip) => {
      await store.fill(KEYS);
      const result = await runOnEtcd(`remove ${ip} --yes`);
      expect(result).toEndWith(1, { stderr: ['to see all leases'] });
      expect(listCommands(result)).toEqual([]);
      expect(result.stderr).not.toContain('--force');
    },
  );
});

it.each([
  ['ls', 'Did you mean list?'],
  ['leases list', 'Did you mean list?'],
  ['delete 10.244.100.0/24', 'Did you mean remove?'],
  ['rm 10.244.100.0/24', 'Did you mean remove?'],
  ['list --etcd-endpoints file:store.json', 'Did you mean --endpoints?'],
  ['add --etcd-prefix=/kube', 'Did you mean --prefix?'],
  ['list --etcd-cafile ca.pem', 'Did you mean --cacert?'],
  ['list --etcd-ap v3', 'Did you mean --etcd-api?'],
  ['backup list --etcd-endpoints file:store.json', 'backup list --help'],
  ['list --self-ip 10.1.10.245', 'list --help'],
  ['undo', 'Did you mean restore?'],
  ['wizard', 'Did you mean add (for a lease in etcd) or init (for a site file)?'],
  ['add --subnet', '`flannel-bigip add SUBNET`'],
  ['add --subnet-mn 10.244.1.0', 'Did you mean --subnet-min?'],
])('%s is rejected with a suggestion', async (line, suggestion) => {
  expect(await run(line)).toEndWith(64, { stderr: [suggestion] });
});

it('add --subnet says that the subnet is an argument', async () => {
  expect(await run(`add --subnet 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')}`)).toEndWith(64, {
    stderr: ['Unknown option --subnet.', '`flannel-bigip add 10.244.100.0/24`'],
  });
});

it('add --self-ip tells the two self IPs apart', async () => {
  expect(await runOnEtcd('add --self-ip 10.244.100.10')).toEndWith(64, {
    stderr:
      /Unknown option --self-ip\. .*--public-ip.*nodes' network, not the tunnel's.*--bigip-self-ip/s,
  });
});

describe("restore with the start of a run's ID", () => {
  /** Creates a folder whose subfolder `kept` has one backup of a removal for each ID. */
  async function createRuns(...ids: string[]): Promise<string> {
    const cwd = temporaryFolder();
    await store.fill(KEYS);
    const removal = await runOnEtcd('remove 10.244.100.0/24 --yes --backup-dir kept -o json', cwd);
    const { run: id, backups } = JSON.parse(removal.stdout);
    const [file] = backups;
    const text = readFileSync(file, 'utf8');
    rmSync(file);
    for (const [index, newId] of ids.entries())
      writeFileSync(file.replace(/\.json$/, `${index}.json`), text.replace(id, newId));
    return cwd;
  }
  const restore = (names: string, cwd: string) =>
    runOnEtcd(`restore ${names} --backup-dir kept --yes`, cwd);

  it('changes nothing, and names the run', async () => {
    const cwd = await createRuns('9f3c21ab');
    expect(await restore('9f3c', cwd)).toEndWith(3, {
      stderr: /Did you mean the run 9f3c21ab \(remove, \d{4}-.*\)\?/,
    });
    expect(Object.keys(await store.all())).not.toContain(leaseKey(100));

    expect(await restore('9f3c21ab', cwd)).toEndWith(0);
    expect(await store.all()).toEqual(KEYS);
  });

  it('names a run that has several backups, also beside a whole ID', async () => {
    const cwd = await createRuns('9f3c21ab', '9f3c21ab', '11112222');
    expect(await restore('11112222 9f3c', cwd)).toEndWith(64, {
      stderr: ['Did you mean the run 9f3c21ab'],
    });
  });

  it('does not choose between several runs', async () => {
    const result = await restore('9f3c', await createRuns('9f3c21ab', '9f3c77cd'));
    expect(result).toEndWith(3, {
      stderr: [
        'The IDs of 2 runs start with 9f3c.',
        '`flannel-bigip backup list --backup-dir kept`',
      ],
    });
    expect(result.stderr).not.toMatch(/9f3c\w/);
  });

  it('suggests no run whose ID only contains the text', async () => {
    const result = await restore('21ab', await createRuns('9f3c21ab'));
    expect(result).toEndWith(3, { stderr: ['21ab does not exist.'] });
    expect(result.stderr).not.toContain('9f3c');
  });

  it('still reports the missing file if the backup folder cannot be read', async () => {
    expect(await restore('9f3c', temporaryFolder({ kept: '' }))).toEndWith(3, {
      stderr: ['9f3c does not exist.'],
    });
  });

  it('restores a file with that name', async () => {
    const cwd = await createRuns('9f3c21ab');
    expect(await runOnEtcd('backup 9f3c', cwd)).toEndWith(0);
    expect(await restore('9f3c', cwd)).toEndWith(0);
  });
});

describe('restore last', () => {
  it.each([
    ['restore last', '`flannel-bigip backup list`'],
    ['restore latest --backup-dir kept', '`flannel-bigip backup list --backup-dir kept`'],
  ])('%s says how to find the ID of the run', async (line, command) => {
    expect(await run(line)).toEndWith(3, { stderr: ['does not exist.', command, 'restore RUN'] });
  });

  it.each([
    ['the working directory', 'last', 'restore last'],
    ['the backup folder', 'kept/last', 'restore last --backup-dir kept'],
  ])('restores a file with that name in %s', async (_, file, line) => {
    const cwd = temporaryFolder();
    mkdirSync(path.join(cwd, 'kept'));
    await store.fill(KEYS);
    expect(await runOnEtcd(`backup ${file}`, cwd)).toEndWith(0);
    await store.remove(leaseKey(100));

    expect(await runOnEtcd(`${line} --yes`, cwd)).toEndWith(0);
    expect(await store.all()).toEqual(KEYS);
  });
});
