import { spawn } from 'node:child_process';
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { STORE_POLL_INTERVAL_MS } from '../../src/providers/etcd/watch.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import {
  captureStdoutLines,
  QUOTED_CLI_COMMAND,
  runCli,
  startCli,
  temporaryFolder,
} from '../support/cli/process.ts';
import { useWatch } from '../support/cli/watch.ts';
import {
  ETCD_READER_USER,
  ETCD_ROOT_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { cleanEnvironment, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const NODE_KEY = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const BIGIP_KEY = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');

const startWatch = useWatch();

describe.each(['v2', 'v3'] as const)('list --watch on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const etcdClient = createEtcdTestClient(etcd, api);
  let cwd: string;
  const buildEtcdFlags = (endpoint = etcd.endpoints[0] ?? '') => [
    '--endpoints',
    endpoint,
    '--etcd-api',
    api,
  ];

  beforeEach(async () => {
    cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    for (const key of Object.keys(await etcdClient.all())) await etcdClient.remove(key);
    await etcdClient.put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
    await etcdClient.put(BIGIP_KEY, LEASE_VALUE);
  });

  it('prints one JSON object per change, and exits with status 130 on SIGINT', async () => {
    const running = startCli(['list', '--watch', '-o', 'json', ...buildEtcdFlags()], { cwd });
    const lines = captureStdoutLines(running);
    await waitUntil('the first lines', () => lines().length === 2);
    await etcdClient.put(NODE_KEY, NODE_VALUE);
    await waitUntil('the new lease', () => lines().length === 3);
    await etcdClient.put(
      `${ETCD_PREFIX}/config`,
      CONFIG_VALUE.replace('10.244.99.0', '10.244.22.0'),
    );
    await waitUntil('the changed config and lease', () => lines().length === 5);
    await etcdClient.remove(NODE_KEY);
    await waitUntil('the removal', () => lines().length === 6);
    running.child.kill('SIGINT');
    expect(await running.result).toEndWith(130, { stderr: '' });

    const list = await runCliFast(['list', '-o', 'json', ...buildEtcdFlags()], { cwd });
    const [bigip] = JSON.parse(list.stdout);
    const events = lines().map((line) => JSON.parse(line));
    const node = events[2].lease;
    const config = JSON.parse(CONFIG_VALUE);
    expect(events).toEqual([
      { event: 'config', config },
      { event: 'added', lease: bigip },
      {
        event: 'added',
        lease: { ...node, kind: 'reservation', key: NODE_KEY, inAllocationRange: true },
      },
      { event: 'config', config: { ...config, SubnetMax: '10.244.22.0' } },
      { event: 'changed', lease: { ...node, inAllocationRange: false } },
      { event: 'removed', lease: { ...node, inAllocationRange: false } },
    ]);
  });

  it('prints rows of one table in a pipe', async () => {
    const running = startCli(['list', '-w', ...buildEtcdFlags()], { cwd });
    const lines = captureStdoutLines(running);
    await waitUntil('the first lines', () => lines().length === 3);
    await etcdClient.put(NODE_KEY, NODE_VALUE);
    await waitUntil('the new lease', () => lines().length === 4);
    await etcdClient.remove(NODE_KEY);
    await waitUntil('the removal', () => lines().length === 5);
    running.child.kill('SIGTERM');
    expect(await running.result).toEndWith(130);
    expect(lines()).toEqual([
      'EVENT    SUBNET              PUBLIC IP        BACKEND  VTEP MAC           VNI  EXPIRES  KIND         NAME     IN RANGE  PROBLEMS',
      'config   10.244.0.0/16       -                -        -                  -    -        -            -        -         -',
      'added    10.244.100.0/24     10.1.10.245      vxlan    00:0c:29:2e:db:2e  -    never    bigip        bigip-1  no        -',
      'added    10.244.23.0/24      10.1.10.151      vxlan    5a:7d:2e:91:0c:44  1    never    reservation  -        yes       -',
      'removed  10.244.23.0/24      10.1.10.151      vxlan    5a:7d:2e:91:0c:44  1    never    reservation  -        yes       -',
    ]);
  });

  it('exits silently when its output pipe is closed', async () => {
    const command = `${QUOTED_CLI_COMMAND} list -w ${buildEtcdFlags().join(' ')} | head -1`;
    const shell = spawn('bash', ['-c', `set -o pipefail; ${command}`], {
      cwd,
      env: cleanEnvironment(),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    for (const stream of [shell.stdout, shell.stderr]) {
      stream.on('data', (chunk) => {
        output += chunk;
      });
    }
    const exitCode = new Promise((done) => shell.once('close', done));
    await waitUntil('the header', () => output.includes('PROBLEMS'));
    // Only a write reveals that head has exited, and head takes a moment to exit.
    let changes = 0;
    await waitUntil('the shell to exit', async () => {
      if (shell.exitCode === null) await etcdClient.put(NODE_KEY, NODE_VALUE, 60 + changes++);
      return shell.exitCode !== null;
    });
    expect(await exitCode).toBe(0);
    expect(output).toMatch(/^EVENT .*PROBLEMS\n$/);
  });
});

describe.each(['v2', 'v3'] as const)('list --watch on etcd %s with users', (api) => {
  it('fails when the read permission is revoked', async () => {
    const etcdWithAuth = await startEtcd({ args: [FAST_BCRYPT_FLAG], v2: api === 'v2' });
    onTestFinished(() => etcdWithAuth.stop());
    (api === 'v2' ? enableV2Auth : enableV3Auth)(etcdWithAuth);
    const cwd = temporaryFolder({ password: ETCD_READER_USER.password });
    const credentialFlags = [
      '--user',
      ETCD_READER_USER.user,
      '--password-file',
      'password',
      '--prefix',
      '/site',
    ];
    const server = ['--endpoints', etcdWithAuth.endpoints[0] ?? '', '--etcd-api', api];
    const running = startWatch(['list', '--watch', ...server, ...credentialFlags], { cwd });
    const lines = running.stdoutLines;
    await waitUntil('the first line', () => lines().length > 0);
    const root = `${ETCD_ROOT_USER.user}:${ETCD_ROOT_USER.password}`;
    if (api === 'v2') {
      etcdWithAuth.etcdctl(2, '--username', root, 'user', 'revoke', 'reader', '--roles', 'reader');
    } else etcdWithAuth.etcdctl(3, '--user', root, 'user', 'revoke-role', 'reader', 'reader');
    running.clock.advance(STORE_POLL_INTERVAL_MS);
    expect(await running.result).toEndWith(1, {
      stderr: /^error: etcd at \S+ denied (access|permission)/,
    });
  });
});

describe('list --watch', () => {
  it('follows a store file that other processes replace or modify', async () => {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    const store = ['--endpoints', 'file:store.json'];
    const running = startWatch(['list', '-w', '-o', 'json', ...store], { cwd });
    const lines = running.stdoutLines;
    await waitUntil('the first line', () => lines().length === 1);
    const applied = await runCli(['apply', '--yes', ...store], { cwd });
    await running.clock.advanceUntil('what apply wrote', () => lines().length >= 3);
    writeFileSync(path.join(cwd, 'new.json'), '{"flannelBigipStore":1,"revision":9,"keys":{}}');
    renameSync(path.join(cwd, 'new.json'), path.join(cwd, 'store.json'));
    await running.clock.advanceUntil('the removal of all keys', () => lines().length >= 5);
    writeFileSync(path.join(cwd, 'store.json'), 'no JSON');
    await running.clock.advanceUntil('the lost connection', () =>
      running.stderr().includes('Lost the connection'),
    );
    writeFileSync(path.join(cwd, 'store.json'), '{"flannelBigipStore":1,"revision":9,"keys":{}}');
    await running.clock.advanceUntil('the reconnection', () =>
      running.stderr().includes('Reconnected to'),
    );
    await running.stop();

    expect(applied).toEndWith(0);
    const file = path.join(cwd, 'store.json');
    const storeDescription = `file ${file} (does not exist yet), prefix ${ETCD_PREFIX}`;
    expect(lines().map((line) => JSON.parse(line).event)).toEqual([
      'config',
      'config',
      'added',
      'config',
      'removed',
    ]);
    expect(running.stderr()).toBe(
      `Lost the connection to ${storeDescription}. ${file} is neither a flannel-bigip store file nor an etcd dump. Retrying.\nReconnected to ${storeDescription}.\n`,
    );
  });

  it.each([
    [
      64,
      ['-o', 'map'],
      'error: --watch cannot be used with --ttl, and supports only -o table and -o json.\n',
    ],
    [
      1,
      ['--endpoints', 'http://127.0.0.1:1', '--etcd-api', 'v3'],
      'error: Cannot connect to etcd at 127.0.0.1:1: the connection was refused. Check the endpoint address, and make sure that etcd is running.\n',
    ],
  ])('fails with %i at once with %j', async (code, args, stderr) => {
    const cwd = temporaryFolder();
    expect(await runCliFast(['list', '--watch', ...args], { cwd })).toEqual({
      code,
      signal: null,
      stdout: '',
      stderr,
    });
  });
});
