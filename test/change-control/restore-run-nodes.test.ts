import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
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

    const args = source === 'run' ? rollbackArgs : ['restore', ...files, ...connectionFlags];
    expect(await run(args)).toEndWith(0, {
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

  expect(await run(rollbackArgs)).toEndWith(0, {
    stdout: ['The annotations on the Nodes are not rolled back', 'The rollback is incomplete.'],
  });
  expect(readStore()).not.toContain('10.244.200.0-24');
  expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));

  expect(await run(extractRollbackArgs(second))).toEndWith(0);
  expect(await run(rollbackArgs)).toEndWith(0);
  expect(cluster.annotations()['node-21']).toEqual(INITIAL_NODE_ANNOTATIONS);
});
