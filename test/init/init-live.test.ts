import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { freePorts } from '../support/network/ports.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease } from '../support/sites.ts';

const BIGIP = ['--bigip-public-ip', '10.1.10.9', '--bigip-vtep-mac', '00:0c:29:2e:db:99'];

describe('init with an etcd that serves both v2 and v3', () => {
  const etcd = useEtcd({ v2: true });
  const init = (prefix: string, ...extraArgs: string[]) =>
    runBuiltCli([
      'init',
      '--endpoints',
      etcd.endpoints.join(','),
      '--prefix',
      prefix,
      '-f',
      '-',
      ...extraArgs,
    ]);

  it.each(['v2', 'v3'] as const)('imports the config and reservations from %s', async (api) => {
    const client = createEtcdTestClient(etcd, api);
    await client.put(`/${api}/config`, CONFIG_VALUE);
    await client.put(`/${api}/subnets/10.244.100.0-24`, LEASE_VALUE);
    await client.put(
      `/${api}/subnets/10.244.23.0-24`,
      nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'),
      3600,
    );
    const bigip = {
      name: 'bigip-1',
      subnet: '10.244.100.0/24',
      publicIP: '10.1.10.245',
      vtepMAC: '00:0c:29:2e:db:2e',
    };

    const live = await init(`/${api}`, '--from-live', '--yes');
    const added = await init(`/${api}`, ...BIGIP);

    expect(live).toEndWith(0, {
      stderr: expect.stringMatching(
        /^warning: Assuming that 10.1.10.245 is a BIG-IP.*\nwarning: Node annotations for CIS are not managed.*\n$/,
      ),
    });
    expect(added).toEndWith(0);
    expect(parse(live.stdout)).toMatchObject({
      etcd: { endpoints: etcd.endpoints, api, prefix: `/${api}` },
      network: JSON.parse(CONFIG_VALUE),
      bigips: [bigip],
    });
    expect(parse(added.stdout)).toMatchObject({
      etcd: { api },
      bigips: [{ subnet: '10.244.255.0/24', publicIP: '10.1.10.9' }],
    });
  });

  it('requires --etcd-api if both APIs or neither have flannel keys', async () => {
    for (const api of ['v2', 'v3'] as const)
      await createEtcdTestClient(etcd, api).put('/both/config', CONFIG_VALUE);

    const bothApisResult = await init('/both', ...BIGIP);
    const unusedPrefixResult = await init('/unused', ...BIGIP);
    const explicitApiResult = await init('/both', ...BIGIP, '--etcd-api', 'v2');

    const missing = (flags: string, cause: string) =>
      `error: Missing required values in non-interactive mode: ${flags}. Nothing was written. Pass the missing values as flags.\n${cause} flannel keys, so init cannot tell which one flanneld uses. Choose v2 for flannel up to 0.17, or v3 for later releases.\n`;
    expect(bothApisResult).toEndWith(64);
    expect(
      bothApisResult.stderr.endsWith(
        missing('--etcd-api', "Both of etcd's stores, v2 and v3, have"),
      ),
    ).toBe(true);
    expect(unusedPrefixResult).toEndWith(64);
    expect(
      unusedPrefixResult.stderr.endsWith(
        missing('--etcd-api, --network', "Neither of etcd's stores, v2 and v3, has"),
      ),
    ).toBe(true);
    expect(explicitApiResult).toEndWith(0);
    expect(parse(explicitApiResult.stdout).etcd.api).toBe('v2');
  });
});

describe('init with an unreachable etcd', () => {
  it.each([
    [
      'warns and continues without etcd',
      ['--network', '10.244.0.0/16', ...BIGIP],
      0,
      ['site.yaml'],
    ],
    ['fails with --from-live', ['--from-live', '--yes'], 1, []],
  ])('%s', async (_, args, expected, files) => {
    const [port] = await freePorts(1);
    const cwd = temporaryFolder();
    const connectionArgs = ['--endpoints', `127.0.0.1:${port}`, '-f', 'site.yaml'];
    expect(await runBuiltCli(['init', ...connectionArgs, ...args], { cwd })).toEndWith(expected, {
      stderr: [`Cannot connect to etcd at 127.0.0.1:${port}: the connection was refused`],
    });
    expect(readdirSync(cwd)).toEqual(files);
  });
});
