// A user keeps the network config in Git, and `validate` fails in CI. Every command, flag and range after that comes from the output.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  configWithRange,
  leaseKey,
  permanent,
  WIDE_CONFIG,
} from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE, nodeLease } from '../support/sites.ts';

const BOTH_SIDES = 'on both sides';
const ADDRESSES = BIGIP_FLAGS.join(' ');

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

/** Subnets are given by their third octet. */
interface Cluster {
  readonly bigip: number;
  readonly nodes: readonly number[];
  readonly hasLease?: boolean;
  readonly config?: string;
}

async function startCluster({ bigip, nodes, hasLease, config = WIDE_CONFIG }: Cluster) {
  await client.fill({ [CONFIG_KEY]: permanent(config) });
  for (const [index, node] of nodes.entries()) {
    await client.put(
      leaseKey(node),
      nodeLease(`10.1.10.${node}`, `5a:7d:2e:91:0c:0${index}`),
      3600,
    );
  }
  if (hasLease) await client.put(leaseKey(bigip), LEASE_VALUE);

  const cwd = temporaryFolder({ 'net-conf.json': WIDE_CONFIG });
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join() };
  const run = (line: string) => runBuiltCli(line.trim().split(' '), { cwd, env });

  /** Writes the plan's range to the file and, as the user's automation does, to etcd. */
  const commitRange = async (plan: string) => {
    const min = Number(extract(/(?:New|Unchanged) allocation range 10\.244\.(\d+)\.0 to/, plan));
    const max = Number(
      extract(/(?:New|Unchanged) allocation range \S+ to 10\.244\.(\d+)\.0/, plan),
    );
    expect(nodes.filter((node) => node < min || node > max)).toEqual([]);
    writeFileSync(path.join(cwd, 'net-conf.json'), configWithRange(min, max));
    await client.put(CONFIG_KEY, configWithRange(min, max));
    return [min, max];
  };
  return { run, commitRange };
}

function extract(pattern: RegExp, screen: string): string {
  expect(screen).toMatch(pattern);
  return pattern.exec(screen)?.[1] ?? '';
}

const formatCiLine = (subnet: string) => `validate net-conf.json --strict --bigip-subnet ${subnet}`;

async function failInCi(cluster: Cluster) {
  const { run, commitRange } = await startCluster(cluster);
  const ciLine = formatCiLine(`10.244.${cluster.bigip}.0/24`);
  const failure = await run(ciLine);
  expect(failure).toEndWith(3);

  const advised = extract(
    /running cluster, copy the range from `flannel-bigip (.*)`/,
    failure.stdout,
  );
  expect(await run(advised)).toEndWith(64, { stderr: ['requires --public-ip and --vtep-mac'] });
  return { run, commitRange, ciLine, dryRunLine: `${advised} ${ADDRESSES}` };
}

describe('with all nodes on one side of the subnet', () => {
  it.each([
    [{ bigip: 100, nodes: [12, 47, 88] }, [1, 99]],
    [{ bigip: 60, nodes: [23, 41, 57] }, [1, 59]],
    [{ bigip: 60, nodes: [23, 41, 57], hasLease: true, config: configWithRange(1, 59) }, [1, 59]],
  ])('the screens lead from %j to the range %j', async (cluster, range) => {
    const { run, commitRange, ciLine, dryRunLine } = await failInCi(cluster);
    const plan = await run(dryRunLine);
    expect(plan).toEndWith(0);
    expect(plan.stdout).not.toContain('--ignore');

    expect(await commitRange(plan.stdout)).toEqual(range);
    expect(await run(ciLine)).toEndWith(0);
  });

  it('the plan says to widen a range in etcd that already excludes the nodes', async () => {
    const cluster = { bigip: 60, nodes: [23, 41, 57], config: configWithRange(61, 255) };
    const { run, commitRange, ciLine, dryRunLine } = await failInCi(cluster);
    const flag = extract(/widen the range with (\S+)/, (await run(dryRunLine)).stdout);
    const plan = await run(`${dryRunLine} ${flag} 10.244.1.0`);
    expect(plan.stdout).not.toContain('widen the range');

    expect(await commitRange(plan.stdout)).toEqual([1, 59]);
    expect(await run(ciLine)).toEndWith(0);
  });

  it('--keep-range does not claim that nodes are on both sides', async () => {
    const { run } = await startCluster({ bigip: 100, nodes: [12, 88] });
    const plan = await run(`add --dry-run 10.244.100.0/24 ${ADDRESSES} --keep-range`);
    expect(plan).toEndWith(0, { stdout: ['--ignore range-includes-bigip'] });
    expect(plan.stdout).not.toContain(BOTH_SIDES);
  });
});

describe('with nodes on both sides of the subnet', () => {
  const IGNORE_FLAG = /Once the lease exists, pass (--ignore \S+) to the validate command/;
  const WITHOUT_LEASE = { bigip: 100, nodes: [5, 81, 103] };

  it('a BIG-IP with a lease keeps the range, and CI ignores only that rule', async () => {
    const cluster = { bigip: 100, nodes: [7, 58, 102, 109], hasLease: true };
    const { run, commitRange, ciLine, dryRunLine } = await failInCi(cluster);
    const plan = await run(dryRunLine);
    expect(plan).toEndWith(0, { stdout: [BOTH_SIDES] });

    expect(await commitRange(plan.stdout)).toEqual([1, 255]);
    const newCiLine = `${ciLine} ${extract(IGNORE_FLAG, plan.stdout)}`;
    expect(await run(newCiLine)).toEndWith(0);
    expect(await run(`${newCiLine} --bigip-subnet 10.245.100.0/24`)).toEndWith(3);
  });

  it('a new BIG-IP can keep its subnet', async () => {
    const { run, commitRange, ciLine, dryRunLine } = await failInCi(WITHOUT_LEASE);
    const refusal = await run(dryRunLine);
    const keepLine = `${dryRunLine} ${extract(/To keep \S+, pass (\S+),/, refusal.stderr)}`;
    const plan = await run(keepLine);
    expect(plan).toEndWith(0, { stdout: [BOTH_SIDES] });
    expect(await run(keepLine.replace('--dry-run', '--yes'))).toEndWith(0);

    expect(await commitRange(plan.stdout)).toEqual([1, 255]);
    expect(await run(`${ciLine} ${extract(IGNORE_FLAG, plan.stdout)}`)).toEndWith(0);
  });

  it('a new BIG-IP can take the suggested subnet', async () => {
    const { run, commitRange, dryRunLine } = await failInCi(WITHOUT_LEASE);
    const refusal = await run(dryRunLine);
    const subnet = extract(/(10\.244\.(?!100\.)\d+\.0\/24)/, refusal.stderr);
    const plan = await run(dryRunLine.replace('10.244.100.0/24', subnet));

    await commitRange(plan.stdout);
    expect(await run(formatCiLine(subnet))).toEndWith(0);
  });
});

it.each([
  ['add --dry-run', true],
  ['add --dry-run --subnet-max 10.244.58.0', false],
  ['add --dry-run -o json', false],
  ['add --yes', false],
  ['diff', false],
])('%s shows the unchanged range: %s', async (command, isShown) => {
  const { run } = await startCluster({ bigip: 60, nodes: [23], config: configWithRange(1, 59) });
  const { stdout } = await run(`${command} 10.244.60.0/24 ${ADDRESSES}`);
  expect(stdout).toContain('subnets/10.244.60.0-24');
  expect(stdout.includes('Unchanged allocation range')).toBe(isShown);
});
