import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';
import {
  clusterStoreJson,
  expectedNodeAnnotations,
  type FakeCluster,
  INITIAL_NODE_ANNOTATIONS,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const ADD = [
  'add',
  '10.244.200.0/24',
  '--public-ip',
  '10.1.10.250',
  '--vtep-mac',
  '00:0c:29:2e:db:50',
];

let cluster: FakeCluster;
let folder: string;
let connectionFlags: string[];
let rollbackArgs: string[];
const run = (args: readonly string[]) => runCliFast([...args, '--yes'], { cwd: folder });
const readStore = () => readFileSync(path.join(folder, 'store.json'), 'utf8');

beforeEach(async () => {
  cluster = await startCluster([nodeObject(21), nodeObject(22)], [21, 22]);
  folder = temporaryFolder({ 'store.json': clusterStoreJson([21, 22]) });
  connectionFlags = [
    '--endpoints',
    'file:store.json',
    '--kubeconfig',
    cluster.api.kubeconfig('annotator'),
  ];
  rollbackArgs = extractRollbackArgs(await run([...ADD, ...connectionFlags]));
});
afterEach(() => cluster.api.stop());

it('rolls back the lease and the annotations of a run without a site file', async () => {
  expect(rollbackArgs.slice(2)).toEqual(connectionFlags);
  expect(readStore()).toContain('10.244.200.0-24');
  expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));

  const restored = await run(rollbackArgs);
  expect(restored).toEndWith(0, { stderr: '' });
  expect(restored.stdout).not.toContain('[still-declared]');
  expect(readStore()).not.toContain('10.244.200.0-24');
  expect(cluster.annotations()).toEqual({
    'node-21': INITIAL_NODE_ANNOTATIONS,
    'node-22': INITIAL_NODE_ANNOTATIONS,
  });
  expect(await run(rollbackArgs)).toEndWith(0, { stdout: ['Nothing is left to roll back.'] });
});

it.each([
  ['with', 0],
  ['without', 2],
])('rolls back remove --only nodes %s etcd, and needs no confirmation', async (_, firstFlag) => {
  const removed = await run(['remove', '--only', 'nodes', ...connectionFlags.slice(firstFlag)]);
  expect(cluster.annotations()['node-21']).toEqual(INITIAL_NODE_ANNOTATIONS);

  expect(await run(extractRollbackArgs(removed))).toEndWith(0, {
    stdout: ['The rollback is complete.'],
  });
  expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));
});

it.each(['run', 'file'])(
  'leaves all annotations of a Node that has a new MAC since, if it restores a %s',
  async (source) => {
    const backendData = '{"VtepMAC":"aa:aa:aa:aa:aa:aa"}';
    const rebooted = {
      ...expectedNodeAnnotations(21),
      'flannel.alpha.coreos.com/backend-data': backendData,
    };
    cluster.api.store.update(nodeObject(21, { annotations: rebooted }));
    const files = listBackupFilesOfRun(folder, rollbackArgs).filter((file) =>
      file.endsWith('nodes.json'),
    );

    const args =
      source === 'run'
        ? rollbackArgs
        : ['restore', ...files, ...connectionFlags, '--confirm', 'yes'];
    expect(await run(args)).toEndWith(1, {
      stdout: ['Annotations on node-21 were modified', 'The rollback is incomplete.'],
    });
    expect(cluster.annotations()).toEqual({
      'node-21': rebooted,
      'node-22': INITIAL_NODE_ANNOTATIONS,
    });
  },
);

it('keeps the annotations until the lease of a BIG-IP that was added later is gone', async () => {
  const peer = ['10.244.201.0/24', '--public-ip', '10.1.10.251', '--vtep-mac', '00:0c:29:2e:db:51'];
  const second = await run(['add', ...peer, ...connectionFlags]);

  expect(await run(rollbackArgs)).toEndWith(1, {
    stdout: ['The annotations on the Nodes are not rolled back', 'The rollback is incomplete.'],
  });
  expect(readStore()).not.toContain('10.244.200.0-24');
  expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));

  expect(await run(extractRollbackArgs(second))).toEndWith(0);
  expect(await run(rollbackArgs)).toEndWith(0);
  expect(cluster.annotations()['node-21']).toEqual(INITIAL_NODE_ANNOTATIONS);
});

describe("the rollback of the repair of a rebooted node's annotation", () => {
  const DEAD_MAC = '5a:7d:2e:91:0c:ff';

  async function repairAndRollBack(
    command: readonly string[],
    oldAnnotations: Record<string, string>,
    ...flags: string[]
  ) {
    cluster.api.store.update(nodeObject(21, { annotations: oldAnnotations }));
    const repair = await run([...command, ...connectionFlags, '-o', 'json']);
    return run(['restore', JSON.parse(repair.stdout).run, ...connectionFlags, ...flags]);
  }

  it.each([[ADD], [['apply', '--only', 'nodes']]])(
    'warns after %j, and writes the old MAC only with --confirm',
    async (command) => {
      const oldAnnotations = expectedNodeAnnotations(21, DEAD_MAC);
      expect(await repairAndRollBack(command, oldAnnotations)).toEndWith(64);
      const confirmation = ['--confirm', '/coreos.com/network'];
      expect(await repairAndRollBack(command, oldAnnotations, ...confirmation)).toEndWith(0, {
        stdout: [
          /MAC of node-21 differs from the node's lease.*become unreachable.*\[rollback-mac-differs\]/,
          /The rollback is complete, but pods may now be unreachable.*\n$/,
        ],
      });
      expect(cluster.annotations()['node-21']).toEqual(oldAnnotations);
    },
  );

  it("does not warn if the old annotation has the lease's MAC in another format", async () => {
    const annotations = expectedNodeAnnotations(21);
    const key = 'flannel.alpha.coreos.com/backend-data';
    const oldAnnotations = { ...annotations, [key]: annotations[key].replace('{', '{"VNI":1,') };
    const result = await repairAndRollBack(ADD, oldAnnotations);

    expect(result).toEndWith(0, { stdout: ['The rollback is complete.'] });
    expect(cluster.annotations()['node-21']).toEqual(oldAnnotations);
  });
});
