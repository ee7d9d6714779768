import { describe, expect, it, onTestFinished } from 'vitest';
import { clusterKeys, WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { enableV2Auth, enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const EMPTY_LIST = /^No leases or network config found in .*\n$/;

const buildArgs = ({ endpoints }: Etcd, api: string) => [
  'list',
  '--endpoints',
  endpoints.join(','),
  '--etcd-api',
  api,
];

describe.each([
  ['v3', 'v2', enableV2Auth],
  ['v2', 'v3', enableV3Auth],
] as const)('list --etcd-api %s', skipWithoutV2Store(), (api, otherApi, protectOtherStore) => {
  const etcd = useEtcd({ v2: true });
  const store = createEtcdTestClient(etcd, api);
  const otherStore = createEtcdTestClient(etcd, otherApi);
  const warning = `its ${otherApi} store has flannel's keys`;

  it.each(['table', 'map', 'json'])(
    'names the other store on standard error only: %s',
    async (output) => {
      const args = [...buildArgs(etcd, api), '-o', output];
      await Promise.all([store.fill({}), otherStore.fill({})]);
      const withoutKeys = await runBuiltCli(args);
      expect(withoutKeys).toEndWith(0, { stderr: '' });

      await otherStore.put('/other/config', WIDE_CONFIG);
      expect(await runBuiltCli(args)).toEndWith(0, {
        stdout: withoutKeys.stdout,
        stderr:
          'warning: Another prefix has a network config. To use that network, pass:\n  --prefix /other\n',
      });

      await otherStore.fill(clusterKeys());
      const result = await runBuiltCli(args);
      expect(result).toEndWith(0, { stdout: withoutKeys.stdout, stderr: [warning] });

      const [, command = ''] = /^ {2}flannel-bigip (.*)/m.exec(result.stderr) ?? [];
      expect(await runBuiltCli(command.split(' '))).toEndWith(0, {
        stdout: ['10.244.23.0/24'],
        stderr: '',
      });
    },
  );

  it('does not advise writing to the empty store in a terminal', async () => {
    await Promise.all([store.fill({}), otherStore.fill(clusterKeys())]);
    const { screen } = await runWithPromptsInProcess(buildArgs(etcd, api), temporaryFolder());

    expect(screen.replace(/\s+/g, ' ')).toContain(warning);
    expect(screen).not.toMatch(/\b(add|restore|init)\b/);
  });

  it('does not warn if both stores have keys, as after a migration', async () => {
    await Promise.all([store.fill(clusterKeys()), otherStore.fill(clusterKeys())]);
    expect(await runBuiltCli(buildArgs(etcd, api))).toEndWith(0, { stderr: '' });
  });

  it('does not warn if the user may not read the other store', async () => {
    const protectedEtcd = await startEtcd({ v2: true, args: [FAST_BCRYPT_FLAG] });
    onTestFinished(() => protectedEtcd.stop());
    await createEtcdTestClient(protectedEtcd, otherApi).fill(clusterKeys());
    protectOtherStore(protectedEtcd);

    expect(await runBuiltCli(buildArgs(protectedEtcd, api))).toEndWith(0, {
      stdout: EMPTY_LIST,
      stderr: '',
    });
  });
});

describe('list on an etcd without a v2 store', () => {
  const etcd = useEtcd({ v2: false });

  it.each(['v3', 'auto'])('does not warn with --etcd-api %s', async (api) => {
    expect(await runBuiltCli(buildArgs(etcd, api))).toEndWith(0, {
      stdout: EMPTY_LIST,
      stderr: '',
    });
  });
});
