// A user whose etcd has lost its keys may take a run's ID for its backup. The rollback then removes what still works, and restores no key.
import { describe, expect, it } from 'vitest';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  CONFIG_KEY,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();

const RUNNING_CLUSTER = buildFlannelKeys({ 11: 151, 12: 152 });
const ONLY_CONFIG = buildFlannelKeys({});
const ONLY_LEASES = Object.fromEntries(
  Object.entries(RUNNING_CLUSTER).filter(([key]) => key !== CONFIG_KEY),
);
const WARNING = 'A rollback brings back no lost key';

async function applyFirstRun(keys: Keyspace, ...flags: string[]) {
  await client.fill(keys);
  const { site, device, server, run } = await createSite({ etcd, nodes: [151, 152] });
  const applied = await run('apply', '--yes', ...flags);
  expect(applied).toEndWith(0);

  const rollback = extractRollbackArgs(applied);
  const hasTunnel = () =>
    device.list('net/tunnels/tunnel').some(({ name }) => name === 'fl-tunnel');
  const listAnnotations = () => server?.store.all().map(({ metadata }) => metadata.annotations);
  return { site, run, rollback, hasTunnel, listAnnotations };
}

function extractRestoreArgs({ stdout }: { readonly stdout: string }): string[] {
  return /^ +flannel-bigip (restore \S+\.json.*)$/m.exec(stdout)?.[1]?.split(' ') ?? [];
}

describe('restore RUN of a run on a running cluster', () => {
  it.each([
    ['all keys', {}],
    ['the node leases', ONLY_CONFIG],
    ['the network config', ONLY_LEASES],
  ])('is gated if etcd has lost %s, and prints the command for them', async (_, remainingKeys) => {
    const { run, rollback, hasTunnel, listAnnotations } = await applyFirstRun(RUNNING_CLUSTER);
    const [keys, annotations] = [await client.all(), listAnnotations()];
    await client.fill(remainingKeys);

    const result = await run(...rollback, '--other-cluster', '--yes');

    expect(result).toEndWith(64);
    expect(result.output).toContain(WARNING);
    expect(listAnnotations()).toEqual(annotations);
    expect(extractRestoreArgs(result)).toContain('--other-cluster');
    expect(await run(...extractRestoreArgs(result), '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(RUNNING_CLUSTER);
    expect(hasTunnel()).toBe(true);
    expect(await run('apply', '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('prints a command that finds the backup in the folder of --backup-dir', async () => {
    const { run, rollback } = await applyFirstRun(RUNNING_CLUSTER, '--backup-dir', 'saved');
    await client.fill({});

    const restore = extractRestoreArgs(await run(...rollback, '--yes'));

    expect(restore).not.toContain('--other-cluster');
    expect(await run(...restore, '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(RUNNING_CLUSTER);
  });

  it('removes the tunnel of a cluster that is gone with --confirm, and only once', async () => {
    const { run, rollback, hasTunnel } = await applyFirstRun(RUNNING_CLUSTER);
    await client.fill({});

    expect(await run(...rollback, '--confirm', 'site-a')).toEndWith(0);
    expect(hasTunnel()).toBe(false);

    const repeated = await run(...rollback, '--yes');
    expect(repeated).toEndWith(0, { stdout: ['Nothing is left'] });
    expect(repeated.output).not.toContain(WARNING);
  });

  it('prints the command even if nothing is left to roll back', async () => {
    const { run } = await applyFirstRun(RUNNING_CLUSTER);
    await client.remove(BIGIP_LEASE_KEY);
    const rollback = extractRollbackArgs(await run('apply', '--yes'));
    await client.fill({});

    const result = await run(...rollback, '--yes');

    expect(result).toEndWith(0, { stdout: ["but etcd still lacks flannel's keys"] });
    expect(result.output).not.toContain('--confirm');
    expect(await run(...extractRestoreArgs(result), '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(RUNNING_CLUSTER);
  });

  it('needs only --yes if the rollback brings back the last node leases', async () => {
    const { run } = await applyFirstRun(RUNNING_CLUSTER);
    const keys = await client.all();
    const removed = await run(
      'remove',
      '10.244.11.0/24',
      '10.244.12.0/24',
      '--force',
      '--confirm',
      'site-a',
    );

    expect(await run(...extractRollbackArgs(removed), '--yes')).toEndWith(0);
    expect(await client.all()).toEqual(keys);
  });

  it('needs only --yes if every node has a reservation by now', async () => {
    const { run, rollback } = await applyFirstRun(RUNNING_CLUSTER);
    for (const key of [11, 12].map(formatLeaseKey))
      await client.put(key, RUNNING_CLUSTER[key]?.value ?? '');

    expect(await run(...rollback, '--yes')).toEndWith(0);
  });
});

describe('a run on a cluster whose flanneld has never started', () => {
  it.each([
    ['no keys', {}],
    ['only the config', ONLY_CONFIG],
  ])('is rolled back with --yes, also again without the config: %s', async (_, keys) => {
    const { run, rollback, hasTunnel } = await applyFirstRun(keys);

    const first = await run(...rollback, '--yes');
    await client.remove(CONFIG_KEY);
    const second = await run(...rollback, '--yes');

    expect(first).toEndWith(0);
    expect(second).toEndWith(0);
    expect(first.output + second.output).not.toContain(WARNING);
    expect(hasTunnel()).toBe(false);
  });

  it('is rolled back by its files, although its backup of etcd has no keys', async () => {
    const { site, run, rollback, hasTunnel } = await applyFirstRun({});
    const files = listBackupFilesOfRun(site.folder, rollback);

    expect(await run('restore', ...files, '--confirm', 'site-a')).toEndWith(0);
    expect(hasTunnel()).toBe(false);
  });
});
