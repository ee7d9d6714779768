import { beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { type CliProcess, startCli, temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ProxyChunk, startProxy } from '../support/network/proxy.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  HA_PAIR_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  withReplacedList,
} from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const OTHER_SITE = DEFAULT_SITE_YAML.replace('00:0c:29:2e:db:2e', '00:0c:29:2e:db:77');
const SECOND_LEASE = `${ETCD_PREFIX}/subnets/10.244.101.0-24`;
const NODE = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const SECOND_VALUE =
  '{"PublicIP":"10.1.10.246","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:3e"}}';
const OLD_VALUE = LEASE_VALUE.replace('2e:db:2e', '2e:db:99');
const FOREIGN: Keyspace = {
  '/somebody/else': { value: 'untouched', expires: false },
  [NODE]: { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires: true },
};
const DESIRED_KEYS: Keyspace = {
  ...FOREIGN,
  [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
  [LEASE]: { value: LEASE_VALUE, expires: false },
  [SECOND_LEASE]: { value: SECOND_VALUE, expires: false },
};

/** Of all that is sent to etcd, only what is written has these words. */
const isWrite = ({ to, data }: ProxyChunk) => to === 'server' && /Network|PublicIP/.test(`${data}`);

describe.each(['v2', 'v3'] as const)('writing to etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  const connectionArgs = (endpoint: string) => ['--endpoints', endpoint, '--etcd-api', api];

  beforeEach(async () => {
    await client.fill({});
  });

  /** A proxy before etcd that calls back before each write, and waits for what is answered. */
  function proxyWith(before: (count: number) => unknown) {
    let count = 0;
    const pass = async (piece: ProxyChunk) => {
      if (isWrite(piece)) await before(++count);
      return undefined;
    };
    return startProxy(etcd.endpoints[0] ?? '', { pass });
  }

  /** A folder with a site of two BIG-IPs, whose network has a node. */
  async function site(): Promise<string> {
    await client.fill(FOREIGN);
    return temporaryFolder({ 'flannel-bigip.yaml': HA_PAIR_SITE_YAML });
  }

  it('lets exactly one of two concurrent runs succeed, and the other names the conflicting key', async () => {
    // Both have read the same empty store before either may write.
    const { promise: bothHaveRead, resolve: release } = Promise.withResolvers<void>();
    let waiting = 0;
    const hold = (count: number) => {
      if (count === 1) waiting += 1;
      return bothHaveRead;
    };
    const proxies = await Promise.all([1, 2].map(() => proxyWith(hold)));
    const running = proxies.map((proxy, i) =>
      runBuiltCli(['apply', '--yes', ...connectionArgs(proxy.endpoint)], {
        cwd: temporaryFolder({ 'flannel-bigip.yaml': i === 0 ? DEFAULT_SITE_YAML : OTHER_SITE }),
      }),
    );
    await waitUntil('both to stand before their first write', () => waiting === 2);
    release();
    const results = await Promise.all(running);
    await Promise.all(proxies.map((proxy) => proxy.stop()));

    expect(results.map((result) => result.code).sort()).toEqual([0, 1]);
    const loser = results.find((result) => result.code === 1);
    const loserFlags = connectionArgs(proxies[results[0]?.code === 1 ? 0 : 1]?.endpoint ?? '');
    expect(loser?.stderr).toBe(
      `error: ${ETCD_PREFIX}/config was not overwritten, because another client changed it after it was read. Nothing was changed. Run \`flannel-bigip diff ${loserFlags.join(' ')}\` to review the current state, then run the same command again.\n`,
    );
    const winner = results[0]?.code === 0 ? LEASE_VALUE : LEASE_VALUE.replace('db:2e', 'db:77');
    expect(await client.all()).toEqual({
      [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
      [LEASE]: { value: winner, expires: false },
    });
  });

  it.each([
    [
      'the config',
      `${ETCD_PREFIX}/config`,
      '{"Network":"10.99.0.0/16","Backend":{"Type":"vxlan"}}',
    ],
    [
      'the lease',
      LEASE,
      '{"PublicIP":"10.1.10.9","BackendType":"vxlan","BackendData":{"VtepMAC":"02:00:00:00:00:09"}}',
    ],
  ])(
    'does not overwrite %s if another client changed it after the plan was shown',
    async (_, key, concurrentValue) => {
      await client.put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
      await client.put(LEASE, LEASE_VALUE.replace('db:2e', 'db:99'));
      const before = await client.all();
      const proxy = await proxyWith(async (count) => {
        if (count === 1) await client.put(key, concurrentValue);
      });
      const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
      const result = await runBuiltCli(
        ['apply', '--confirm=site-a', ...connectionArgs(proxy.endpoint)],
        {
          cwd,
        },
      );
      await proxy.stop();

      if (api === 'v2' && key.endsWith('/config')) {
        // One key is all that v2 can compare: the lease went out, and reading back shows the rest.
        expect(result.stderr).toContain(
          `All changes were written (${LEASE}), but verification failed. Another client may have changed ${ETCD_PREFIX}/config`,
        );
      } else {
        expect(result.stderr).toContain(
          `${key} was not overwritten, because another client changed it after it was read. Nothing was changed`,
        );
        expect(await client.all()).toEqual({
          ...before,
          [key]: { value: concurrentValue, expires: false },
        });
      }
      expect(result).toEndWith(1);
      expect((await client.all())[key]?.value).toBe(concurrentValue);
    },
  );

  it('stops between two keys on SIGINT, and lists the applied changes', async () => {
    const folder = await site();
    let running: CliProcess | undefined;
    const proxy = await proxyWith(async (count) => {
      if (count !== 2) return;
      running?.child.kill('SIGINT');
      await waitUntil('the signal to be heeded', () => running?.stderr().includes('Stopping'));
    });
    running = startCli(['apply', '--yes', ...connectionArgs(proxy.endpoint)], { cwd: folder });
    const result = await running.result;
    await proxy.stop();

    expect(result).toEndWith(130, {
      stderr: `Stopping after the current write. Press Ctrl-C again to stop immediately.\nerror: Interrupted. 2 of 3 changes were applied (${ETCD_PREFIX}/config, ${LEASE}). Run the same command again to continue.\n`,
    });
    expect(Object.keys(await client.all())).not.toContain(SECOND_LEASE);
    expect(
      await runBuiltCli(['apply', '--yes', ...connectionArgs(etcd.endpoints[0] ?? '')], {
        cwd: folder,
      }),
    ).toEndWith(0);
    expect(await client.all()).toEqual(DESIRED_KEYS);
  });

  it('names the backup file if etcd becomes unreachable before verification', async () => {
    const folder = await site();
    await client.put(LEASE, OLD_VALUE);
    let writes = 0;
    const proxy = await startProxy(etcd.endpoints[0] ?? '', {
      pass: (piece) => {
        if (isWrite(piece)) writes += 1;
        else if (writes === 3 && piece.to === 'server' && piece.data.includes(ETCD_PREFIX))
          return 0;
        return undefined;
      },
    });
    const args = [
      'apply',
      '--confirm=site-a',
      ...connectionArgs(proxy.endpoint),
      '--timeout',
      '1s',
    ];
    const result = await runBuiltCli(args, { cwd: folder });
    await proxy.stop();

    expect(result).toEndWith(1, {
      stderr:
        /^error: All changes were written \(\S+\/config, \S+\/10\.244\.100\.0-24, \S+\), but verification failed\. .*\. The previous values are backed up in \S+\.json\. Run `flannel-bigip diff --endpoints [^`]+` to see the current state\.\n$/,
    });
    expect((await client.all())[LEASE]?.value).toBe(
      withReplacedList(LEASE_VALUE, '00:0c:29:2e:db:99'),
    );
  });
});
