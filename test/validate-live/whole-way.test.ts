// A user keeps the network config in Git, and `validate` fails in CI. Every command, flag and range after that comes from the output.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { CONFIG_KEY, leaseKey } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE } from '../support/sites.ts';
import { configOf, leaseOfNode, type Range, readRange, subnetOf } from './cluster.ts';

const etcd = useEtcd({ v2: true });
beforeEach(() => emptyBothStores(etcd));

interface Cluster {
  readonly bigip: number;
  readonly nodes: readonly number[];
  readonly hasLease?: boolean;
  readonly range?: Range;
}

function extract(pattern: RegExp, screen: string): string {
  expect(screen).toMatch(pattern);
  return pattern.exec(screen)?.[1] ?? '';
}

const NEXT = /^Next: flannel-bigip (.*?)(?: {3}#.*)?$/m;
const ADVISED_ADD = /^ +flannel-bigip (add .*)$/m;
const IGNORE_FLAG = /in CI cannot see it, and needs (--ignore [\w-]+)/;
const ADDRESSES = '--public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e';

const fillPlaceholders = (line: string) => line.replace('--public-ip IP --vtep-mac MAC', ADDRESSES);

describe.each(['v2', 'v3'] as const)('with the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);

  async function startCluster({ bigip, nodes, hasLease, range }: Cluster) {
    await client.put(CONFIG_KEY, configOf(range));
    for (const node of nodes) await client.put(leaseKey(node), leaseOfNode(node), 3600);
    if (hasLease) await client.put(leaseKey(bigip), LEASE_VALUE);

    const cwd = temporaryFolder({ 'net-conf.json': configOf(range) });
    const run = (line: string) =>
      runBuiltCli(line.trim().split(/\s+/), { cwd, columns: 80, env: { NO_COLOR: '1' } });
    const readFile = () => readFileSync(path.join(cwd, 'net-conf.json'), 'utf8');
    const ciLine = `validate net-conf.json --strict --bigip-subnet ${subnetOf(bigip)}`;
    const endpoints = `--endpoints ${etcd.endpoints.join()}`;

    /** Follows the screens until `validate --live` passes. Only the first command gets etcd's address from the user. */
    async function followScreens(firstLine: string) {
      let line = `${firstLine} ${endpoints}`;
      const commands: string[] = [];
      for (let step = 0; step < 4; step++) {
        const keys = await client.keys();
        const { code, stdout } = await run(line);
        expect(await client.keys()).toEqual(keys);
        commands.push(line.includes('--fix') ? 'fix' : 'live');
        if (code === 0) return { commands, screen: stdout.replace(/\s+/g, ' ') };

        expect(code).toBe(3);
        if (NEXT.test(stdout)) {
          line = extract(NEXT, stdout);
          continue;
        }
        expect(await run(`${fillPlaceholders(extract(ADVISED_ADD, stdout))} --yes`)).toEndWith(0);
        commands.push('add');
      }
      throw new Error(`The screens go in a circle: ${commands}`);
    }
    return { run, readFile, ciLine, endpoints, followScreens };
  }

  it.each<[Cluster, Range, string]>([
    [{ bigip: 100, nodes: [12, 47, 88] }, [1, 99], 'live fix'],
    [{ bigip: 60, nodes: [23, 41, 57] }, [1, 59], 'live fix'],
    [{ bigip: 100, nodes: [7, 58, 102, 109], hasLease: true }, [1, 255], 'live'],
    [{ bigip: 100, nodes: [5, 81, 103] }, [1, 255], 'live add live'],
    [{ bigip: 100, nodes: [5, 23, 61], range: [10, 255] }, [5, 99], 'live fix'],
    [{ bigip: 100, nodes: [7, 23, 161], range: [1, 120] }, [1, 161], 'live add live fix'],
  ])('the screens lead from %j to the range %j', async (cluster, range, expectedCommands) => {
    const { run, readFile, ciLine, followScreens } = await startCluster(cluster);
    const failure = await run(ciLine);
    expect(failure).toEndWith(3);

    const { commands, screen } = await followScreens(extract(NEXT, failure.stdout));
    expect(commands.join(' ')).toBe(expectedCommands);
    expect(readRange(readFile())).toEqual(range);
    expect(screen).toContain(`Compared with etcd ${api} at ${etcd.endpoints[0]}`);
    expect(screen).toContain(
      `Checked ${cluster.nodes.length} nodes. With the compared config, every node keeps`,
    );
    expect(screen.includes('before flanneld restarts')).toBe(cluster.range !== undefined);

    const isRangeKept = cluster.bigip < range[1];
    expect(IGNORE_FLAG.test(screen)).toBe(isRangeKept);
    expect(await run(`${ciLine} ${isRangeKept ? extract(IGNORE_FLAG, screen) : ''}`)).toEndWith(0);
  });

  it.each([false, true])('the note of the offline --fix leads back (in etcd: %s)', async (isIn) => {
    const { run, readFile, ciLine, followScreens } = await startCluster({
      bigip: 60,
      nodes: [23, 41, 57],
    });
    const { stderr } = await run(`${ciLine} --fix`);
    expect(readRange(readFile())).toEqual([61, 255]);
    if (isIn) await client.put(CONFIG_KEY, readFile());

    const { screen } = await followScreens(extract(/`flannel-bigip (.*)`/, stderr));
    expect(readRange(readFile())).toEqual([23, 59]);
    expect(screen.includes('before flanneld restarts')).toBe(isIn);
    expect(await run(ciLine)).toEndWith(0);
  });

  it('a new BIG-IP between nodes can take the suggested subnet', async () => {
    const { run, readFile, endpoints } = await startCluster({ bigip: 100, nodes: [5, 81, 103] });
    const validate = `validate --live net-conf.json --fix ${endpoints} --bigip-subnet`;
    const { stdout } = await run(`${validate} ${subnetOf(100)}`);
    const subnet = extract(/such\s+as\s+(\S+\/24)/, stdout);

    expect(await run(`${validate} ${subnet}`)).toEndWith(0);
    expect(readRange(readFile())).toEqual([1, 254]);
  });

  it("the advised add removes the TTL of the BIG-IP's own lease", async () => {
    const { run, endpoints } = await startCluster({ bigip: 100, nodes: [23], range: [1, 99] });
    await client.put(leaseKey(100), LEASE_VALUE, 3600);
    const validate = `validate --live net-conf.json --bigip-subnet ${subnetOf(100)} ${endpoints}`;
    const failure = await run(validate);
    expect(failure).toEndWith(3, { stdout: ['10.1.10.245'] });

    const add = fillPlaceholders(extract(ADVISED_ADD, failure.stdout));
    expect(await run(`${add} --confirm /coreos.com/network`)).toEndWith(0);
    expect(await run(validate)).toEndWith(0);
  });

  it.each(['', `--etcd-api ${api}`])('a prefix without a config fails with "%s"', async (flag) => {
    const { run, readFile, ciLine, endpoints } = await startCluster({ bigip: 60, nodes: [23] });
    const validate = `${ciLine} --live --fix ${endpoints} ${flag} --prefix`;
    expect(await run(`${validate} /other`)).toEndWith(1, {
      stderr: ['no network config', '--prefix /coreos.com/network', 'omit --live'],
    });

    const keyAsPrefix = await run(`${validate} ${CONFIG_KEY}`);
    expect(keyAsPrefix).toEndWith(1, { stderr: ['--prefix /coreos.com/network\n'] });
    expect(keyAsPrefix.stderr).not.toContain('omit --live');
    expect(readFile()).toBe(configOf());
  });

  it('an empty store names the store that the nodes use', async () => {
    const { run, ciLine, endpoints } = await startCluster({ bigip: 60, nodes: [23] });
    const result = await run(`${ciLine} --live ${endpoints} --etcd-api v${api === 'v2' ? 3 : 2}`);
    expect(result).toEndWith(1, { stderr: [`--etcd-api ${api}`] });
    expect(result.stderr).not.toMatch(/omit --live|site file/);
  });

  describe('add', () => {
    const WIDENING_FLAGS = /((?:--subnet-m(?:in|ax) [\d.]+\d ?)+)/;
    const readEtcdRange = async () => readRange((await client.all())[CONFIG_KEY]?.value ?? '');

    async function prepareAdd(cluster: Cluster) {
      const { run, endpoints } = await startCluster(cluster);
      return async (flags: string) => {
        const result = await run(
          `add ${subnetOf(cluster.bigip)} ${ADDRESSES} ${endpoints} ${flags}`,
        );
        return { code: result.code, screen: (result.stdout + result.stderr).replace(/\s+/g, ' ') };
      };
    }

    it.each<[Cluster, Range]>([
      [{ bigip: 100, nodes: [5, 23, 61], range: [10, 255] }, [5, 99]],
      [{ bigip: 60, nodes: [23, 41, 57], range: [61, 255] }, [23, 59]],
      [{ bigip: 200, nodes: [5, 23, 61], range: [10, 50] }, [5, 61]],
      [{ bigip: 100, nodes: [7, 23, 161], range: [1, 120], hasLease: true }, [1, 161]],
    ])('gives the values that widen the range of %j', async (cluster, range) => {
      const add = await prepareAdd(cluster);
      const { screen } = await add('--dry-run');
      expect(screen).not.toContain('lease first');

      const result = await add(`--yes ${extract(WIDENING_FLAGS, screen)}`);
      expect(result.code).toBe(0);
      expect(result.screen).not.toContain('node-outside-config');
      expect(await readEtcdRange()).toEqual(range);
    });

    it.each(['', '--keep-range', '--subnet-max 10.244.161.0'])(
      'with "%s" says to write the lease before the range includes its subnet',
      async (flags) => {
        const add = await prepareAdd({ bigip: 100, nodes: [7, 23, 161], range: [1, 120] });
        const { screen } = await add(`--dry-run ${flags}`);
        expect(screen).toContain('write the lease first');
        const leaseFlag = extract(/(?:pass|in a run with) (--keep-range)/, screen);

        const lease = await add(`--yes ${leaseFlag}`);
        expect(lease.code).toBe(0);
        expect(lease.screen).not.toContain('validate');
        expect((await add(`--yes ${extract(WIDENING_FLAGS, lease.screen)}`)).code).toBe(0);
        expect(await readEtcdRange()).toEqual([1, 161]);
      },
    );

    it('advises no range for a node of another network', async () => {
      const add = await prepareAdd({ bigip: 100, nodes: [23] });
      await client.put(leaseKey(5).replace('244', '245'), leaseOfNode(5), 3600);
      const { screen } = await add('--dry-run');
      expect(screen).toContain('node-outside-config');
      expect(screen).not.toContain('--subnet-m');
    });

    it('does not claim with --keep-range that nodes are on both sides', async () => {
      const add = await prepareAdd({ bigip: 100, nodes: [12, 88] });
      const { screen } = await add('--dry-run --keep-range');
      expect(screen).toContain('range-includes-bigip');
      expect(screen).not.toContain('both sides');
    });
  });
});
