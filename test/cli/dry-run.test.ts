// Each command runs with `--dry-run=client`, and then with `--dry-run=none`, which shows that there was something to write.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { BIGIP_FLAGS, clusterKeys, leaseKey, WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { SWITCHES } from '../support/cli/switches.ts';
import { useWatch } from '../support/cli/watch.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startCluster } from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const NODE_MAC = '5a:7d:2e:91:0c:44';

const ETCD_AND_FILE_LINES = {
  add: `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')} --yes`,
  validate: 'validate --fix net-conf.json --bigip-subnet 10.244.100.0/24',
  apply: 'apply -f site.yaml --yes',
  remove: 'remove 10.244.57.0/24 --force --confirm /coreos.com/network',
  backup: 'backup new.json',
  'backup prune': 'backup prune --keep 0',
  restore: 'restore with-lease.json --yes',
  migrate: 'migrate --from v3 --to v2 --yes',
};
const HOST_LINES = {
  'node pin-mac': 'node pin-mac --state-dir pinned',
  'node repair': 'node repair --yes --endpoints file:etcd.json',
};

function readFiles(folder: string) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => [name, readFileSync(path.join(parentPath, name), 'utf8')]);
}

async function expectWriteOnlyWithoutDryRun(
  run: (dryRunFlag: string) => Promise<{ code: number | null }>,
  readState: () => unknown,
) {
  const before = structuredClone(await readState());
  expect((await run('--dry-run=client')).code).toBeOneOf([0, 2, 3]);
  expect(await run('--dry-run=clinet')).toEndWith(64);
  expect(await run('--dry-run=')).toEndWith(64);
  expect(await readState()).toEqual(before);

  expect(await run('--dry-run=none')).toEndWith(0);
  expect(await readState()).not.toEqual(before);
}

it('this file tests every command that has --dry-run', () => {
  const tested = [
    ...Object.keys({ ...ETCD_AND_FILE_LINES, ...HOST_LINES }),
    'watch',
    'node annotate',
  ];
  const commands = SWITCHES.filter(({ name }) => name === 'dry-run').map(({ words }) => words);
  expect(tested.toSorted()).toEqual(commands.toSorted());
});

describe('a dry run changes neither etcd nor a file', skipWithoutV2Store(), () => {
  const etcd = useEtcd({ v2: true });
  const v2 = createEtcdTestClient(etcd, 'v2');
  const v3 = createEtcdTestClient(etcd, 'v3');
  const startWatch = useWatch();

  let options: { cwd: string; env: Record<string, string> };
  const run = (line: string) => runBuiltCli(line.split(' '), options);
  const readState = async () => [await v2.keys(), await v3.keys(), readFiles(options.cwd)];

  beforeEach(async () => {
    const cwd = temporaryFolder({ 'site.yaml': DEFAULT_SITE_YAML, 'net-conf.json': WIDE_CONFIG });
    options = { cwd, env: { ETCDCTL_ENDPOINTS: etcd.endpoints.join() } };
    await v2.fill({});
    await v3.fill(clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE }));
    expect(await run('backup with-lease.json')).toEndWith(0);
    expect(await run('remove 10.244.100.0/24 --yes')).toEndWith(0);
  });

  it.each([...Object.values(ETCD_AND_FILE_LINES), 'apply --only etcd -f site.yaml --yes'])(
    '%s',
    (line) => expectWriteOnlyWithoutDryRun((flag) => run(`${line} ${flag}`), readState),
  );

  it('watch', async () => {
    const before = await readState();
    const dryRun = startWatch(['watch', '-f', 'site.yaml', '--dry-run=client'], options);
    await dryRun.clock.advanceUntil('the change', () => dryRun.stderr().includes(leaseKey(100)));
    await dryRun.stop();
    expect(await readState()).toEqual(before);

    const { clock } = startWatch(['watch', '-f', 'site.yaml', '--dry-run=none'], options);
    await clock.advanceUntil('the lease', async () => leaseKey(100) in (await v3.keys()));
  });
});

it.each(['node annotate', 'annotate --self', 'node annotate --node node-21'])(
  'a dry run of %s does not change the Node',
  async (line) => {
    const cluster = await startCluster([nodeObject(21)], [21]);
    onTestFinished(() => cluster.api.stop());
    await expectWriteOnlyWithoutDryRun(
      (flag) => cluster.runAs('system:node:node-21', [...line.split(' '), '--yes', flag]),
      () => cluster.annotations(),
    );
  },
);

it.each(Object.values(HOST_LINES))('a dry run of %s does not change the host', async (line) => {
  const store = storeWith(
    { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
    { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', NODE_MAC) },
  );
  const host = await startHost({ 'etcd.json': store });
  host.addFlannelInterface(NODE_MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');

  await expectWriteOnlyWithoutDryRun(
    (flag) => host.run(...line.split(' '), flag),
    () => [
      host.ip('route'),
      host.bridge('fdb', 'show', 'dev', 'flannel.1'),
      readFiles(host.folder),
    ],
  );
});
