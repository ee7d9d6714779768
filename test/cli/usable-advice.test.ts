// Runs every command in the situations that make shared code give advice, and checks that the user of that command can follow it.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BIGIP_FLAGS, CONFIG_KEY, clusterKeys } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { findAdvice, listUnusableAdvice } from '../support/cli/usable-advice.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { requireNamespaces, startHost } from '../support/network/host.ts';
import { startProxy } from '../support/network/proxy.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const ADD = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')} --network 10.244.0.0/16 --yes`;

/** These commands read etcd, and also work without a site file. */
const ETCD_COMMANDS = [
  ADD,
  `${ADD} --kubeconfig kubeconfig`,
  'init --from-live --yes',
  'list',
  'remove 10.244.23.0/24 --yes',
  'remove 10.244.23.5 10.244.100.10 --yes',
  'remove --only nodes --kubeconfig kubeconfig --yes',
  'backup new.json',
  'restore backup.json --yes',
  'apply --plan backup.json',
  'migrate --from v2 --to v3 --yes',
  'migrate --from v2 --to v3 --cutover',
  'migrate --retire v2 --yes',
  'node annotate --node node-151 --kubeconfig kubeconfig --yes',
];
const SITE_COMMANDS = [
  'diff --kubeconfig kubeconfig',
  'apply --kubeconfig kubeconfig --yes',
  'doctor --only etcd,nodes --kubeconfig kubeconfig',
];
/** These commands inspect the host, so they run in a network namespace. */
const HOST_COMMANDS = [
  'node repair --dry-run',
  'node pin-mac --state-dir state --dry-run',
  'doctor --only host',
  'doctor ping',
  'doctor ping 10.244.100.10 --count 1',
];

const SITE_FILE = { 'flannel-bigip.yaml': DEFAULT_SITE_YAML };
const RUNS = [
  ...[...ETCD_COMMANDS, ...SITE_COMMANDS].map((line) => ({ line, hasSiteFile: false })),
  ...[...ETCD_COMMANDS, ...SITE_COMMANDS].map((line) => ({ line, hasSiteFile: true })),
];

interface Situation {
  readonly v2?: Keyspace;
  readonly v3?: Keyspace;
  /** The value of --etcd-api, for the commands that have that flag. */
  readonly api?: 'v2' | 'v3';
  /** The text of a file that replaces etcd. */
  readonly dump?: string;
  readonly isEtcdOffline?: true;
  readonly isKubernetesOffline?: true;
  readonly hasLeasesInKubernetes?: true;
  /** The keys that another client writes just before the command's first write reaches etcd. */
  readonly concurrentKeys?: Readonly<Record<string, string>>;
}

const SITUATIONS: Readonly<Record<string, Situation>> = {
  'both stores are empty': {},
  'the selected store is empty': { api: 'v3' },
  'the cluster is healthy': { v3: clusterKeys() },
  'the cluster uses the v2 store': { v2: clusterKeys() },
  'the nodes use the other store': { v2: clusterKeys(), api: 'v3' },
  'both stores have nodes': { v2: clusterKeys(), v3: clusterKeys() },
  'both stores have nodes, and one is selected': {
    v2: clusterKeys(),
    v3: clusterKeys(),
    api: 'v3',
  },
  'a reservation is not in the backup': { v3: clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE }) },
  'the config is invalid': { v3: clusterKeys('{') },
  'a lease is invalid': { v3: clusterKeys(CONFIG_VALUE, { 120: '{' }) },
  'flannel stores its leases in Kubernetes': { api: 'v3', hasLeasesInKubernetes: true },
  'etcd is offline': { isEtcdOffline: true },
  'Kubernetes is offline': { v3: clusterKeys(), isKubernetesOffline: true },
  'the dump has Kubernetes objects': { dump: '{"apiVersion":"v1","kind":"List","items":[]}' },
  'another client changes the config': {
    v2: clusterKeys(),
    api: 'v2',
    concurrentKeys: { [CONFIG_KEY]: CONFIG_VALUE },
  },
  'another client changes the config while only a lease is written': {
    v2: clusterKeys(CONFIG_VALUE),
    api: 'v2',
    concurrentKeys: { [CONFIG_KEY]: CONFIG_VALUE.replace('10.244.99.0', '10.244.200.0') },
  },
};

function listEtcdFlags(line: string, { api, dump }: Situation, endpoint: string): string[] {
  const apiFlags = api && !line.startsWith('migrate') ? ['--etcd-api', api] : [];
  return ['--endpoints', dump ? 'file:dump.json' : endpoint, '--settle', '1ms', ...apiFlags];
}

/** Without any advice, a test would pass although it has checked nothing. */
function expectAdviceIn(outputs: readonly string[]): void {
  const { commandLines, flags } = findAdvice(outputs.join('\n'));
  expect(commandLines, 'the cited commands').not.toEqual([]);
  expect(flags, 'the flags in prose').not.toEqual([]);
}

describe('advice can be followed', skipWithoutV2Store(), () => {
  const etcd = useEtcd({ v2: true });
  const v2 = createEtcdTestClient(etcd, 'v2');
  const v3 = createEtcdTestClient(etcd, 'v3');

  async function createBackup(): Promise<string> {
    await v3.fill(clusterKeys());
    const file = path.join(temporaryFolder(), 'backup.json');
    const connection = ['--endpoints', etcd.endpoints.join(','), '--etcd-api', 'v3'];
    expect(await runBuiltCli(['backup', file, ...connection])).toEndWith(0);
    return file;
  }

  it.each(Object.entries(SITUATIONS))('if %s', async (_, situation) => {
    const { v2: v2Keys = {}, v3: v3Keys = {}, concurrentKeys = {} } = situation;
    const backup = await createBackup();
    const nodes = situation.hasLeasesInKubernetes ? [leaseNode(151, 23)] : [nodeObject(151)];
    const kubernetes = await startApiServer(nodes);
    onTestFinished(() => kubernetes.stop());
    if (situation.isKubernetesOffline) await kubernetes.goOffline();
    const filesByWord: Record<string, string> = {
      kubeconfig: kubernetes.kubeconfig('admin'),
      'backup.json': backup,
    };

    let pendingKeys: [string, string][] = [];
    const proxy = await startProxy(etcd.endpoints[0] ?? '', {
      async pass({ to, data }) {
        if (to !== 'server' || !/Network|PublicIP/.test(`${data}`)) return undefined;
        for (const [key, value] of pendingKeys.splice(0)) await v2.put(key, value);
        return undefined;
      },
    });
    if (situation.isEtcdOffline) await proxy.stop();
    else onTestFinished(() => proxy.stop());

    const problems: string[] = [];
    const outputs: string[] = [];
    for (const { line, hasSiteFile } of RUNS) {
      await Promise.all([v2.fill(v2Keys), v3.fill(v3Keys)]);
      pendingKeys = Object.entries(concurrentKeys);
      const cwd = temporaryFolder(hasSiteFile ? SITE_FILE : {});
      if (situation.dump) writeFileSync(path.join(cwd, 'dump.json'), situation.dump);
      const args = [
        ...line.split(' ').map((word) => filesByWord[word] ?? word),
        ...listEtcdFlags(line, situation, proxy.endpoint),
      ];

      const { stdout, stderr } = await runBuiltCli(args, { cwd });

      outputs.push(stdout + stderr);
      const found = await listUnusableAdvice(args, stdout + stderr, hasSiteFile);
      problems.push(...found.map((problem) => `${problem}\nin ${line}:\n${stdout}${stderr}`));
    }
    expect(problems).toEqual([]);
    expectAdviceIn(outputs);
  });
});

describe('advice on a node without a site file can be followed', requireNamespaces(), () => {
  it.each([
    ['nothing listens on the default endpoint', null, [ADD, 'list', 'backup new.json']],
    ['etcd is empty', storeWith({}), []],
    [
      'the device has no entries',
      storeWith(
        { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
        { 'subnets/10.244.23.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44') },
      ),
      [],
    ],
  ])('if %s', async (_, store, otherCommands) => {
    const host = await startHost(store === null ? {} : { 'store.json': store });
    host.addFlannelInterface('5a:7d:2e:91:0c:44');
    host.ip('address', 'add', '10.244.23.0/32', 'dev', 'flannel.1');
    host.ip('link', 'set', 'flannel.1', 'up');

    const problems: string[] = [];
    const outputs: string[] = [];
    for (const line of [...HOST_COMMANDS, ...otherCommands]) {
      const args = [...line.split(' '), ...(store ? ['--endpoints', 'file:store.json'] : [])];
      const { stdout, stderr } = await host.run(...args);
      outputs.push(stdout + stderr);
      const found = await listUnusableAdvice(args, stdout + stderr, false);
      problems.push(...found.map((problem) => `${problem}\nin ${line}:\n${stdout}${stderr}`));
    }
    expect(problems).toEqual([]);
    expectAdviceIn(outputs);
  });
});
