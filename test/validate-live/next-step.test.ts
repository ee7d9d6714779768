// A pass of `validate --live` ends with the `add` line that writes the file, if that line is needed and safe to run.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { CONFIG_KEY, leaseKey, PEER_LEASE } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE } from '../support/sites.ts';
import { type Cluster, configOf, createWorkspace, leaseOfNode } from './cluster.ts';

const SUBNET = '--bigip-subnet 10.244.100.0/24';
const ADD = 'add 10.244.100.0/24 --network-config net-conf.json';
const PLACEHOLDERS = '--public-ip IP --vtep-mac MAC';
const LEASED_VALUES = '--public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e';
const NEW_RANGE = { nodes: [12, 47], file: configOf([5, 90]) };
const BETWEEN_NODES = { nodes: [12, 147], reserved: [100], file: configOf([1, 200]) };

const withSettings = (settings: object) =>
  JSON.stringify({ ...JSON.parse(configOf([5, 90])), ...settings });

async function readNextLine(workspace: ReturnType<typeof createWorkspace>, args: string) {
  const result = await workspace.run(`validate --live ${args}`, 80);
  expect(result).toEndWith(0);
  return /\nNext: flannel-bigip (.*?)(?: {3}#.*)?\n$/.exec(result.stdout)?.[1];
}

describe('the add line', () => {
  it.each<[string, Cluster, string, string]>([
    ['the range and the lease are missing', NEW_RANGE, '', PLACEHOLDERS],
    ['the lease is missing', { ...NEW_RANGE, config: NEW_RANGE.file }, '', PLACEHOLDERS],
    ['the range is missing', { ...NEW_RANGE, reserved: [100] }, '', LEASED_VALUES],
    ['--fix has written the range', { nodes: [12, 47] }, '--fix', PLACEHOLDERS],
    ['the range includes the subnet', BETWEEN_NODES, '', `${LEASED_VALUES} --keep-range`],
    [
      'that range is ignored',
      BETWEEN_NODES,
      '--strict --ignore range-includes-bigip',
      `${LEASED_VALUES} --keep-range`,
    ],
  ])('is printed and works if %s', async (_, cluster, flags, addFlags) => {
    const workspace = createWorkspace(cluster);
    const args = `net-conf.json ${SUBNET} ${flags}`;
    const line = await readNextLine(workspace, args);
    expect(line).toBe(`${ADD} ${addFlags}`);

    expect(await workspace.run(`${line?.replace(PLACEHOLDERS, LEASED_VALUES)} --yes`)).toEndWith(0);
    expect(await readNextLine(workspace, args)).toBeUndefined();
  });

  it("repeats etcd's options, and quotes the file", async () => {
    const workspace = createWorkspace(NEW_RANGE, 'a;b.json');
    expect(await readNextLine(workspace, `-f a;b.json ${SUBNET} --etcd-api v3`)).toBe(
      `add 10.244.100.0/24 --network-config 'a;b.json' ${PLACEHOLDERS} --etcd-api v3`,
    );
  });

  const DUAL_STACK = withSettings({ EnableIPv6: true, IPv6Network: 'fd00:10:244::/56' });
  it.each<[string, Cluster, string]>([
    ['no subnet', NEW_RANGE, ''],
    ['two subnets', NEW_RANGE, `${SUBNET},10.244.101.0/24`],
    ['a dry run', NEW_RANGE, `${SUBNET} --fix --dry-run`],
    ['a possible typo in the subnet', { ...NEW_RANGE, reserved: [101] }, SUBNET],
    [
      'an unchecked lease',
      {
        ...NEW_RANGE,
        config: configOf([1, 99]),
        reserved: [100],
        otherKeys: { 'subnets/10.244.101.0-24': PEER_LEASE },
      },
      SUBNET,
    ],
    [
      "a range that newly includes a lease that may be a BIG-IP's",
      {
        ...NEW_RANGE,
        config: configOf([1, 50]),
        reserved: [100],
        otherKeys: { 'subnets/10.244.70.0-24': PEER_LEASE },
      },
      SUBNET,
    ],
    ['an unreadable lease', { ...NEW_RANGE, otherNodes: { 'subnets/10.244.7.0-24': 'x' } }, SUBNET],
    [
      "a lease that has a node's IP, which add refuses",
      {
        ...NEW_RANGE,
        otherKeys: { 'subnets/10.244.100.0-24': LEASE_VALUE.replace('10.1.10.245', '10.1.11.12') },
      },
      SUBNET,
    ],
    [
      "a lease that has a node's MAC, which add refuses",
      {
        ...NEW_RANGE,
        otherKeys: {
          'subnets/10.244.100.0-24': leaseOfNode(12).replace('10.1.11.12', '10.1.10.245'),
        },
      },
      SUBNET,
    ],
    ['no node', { ...NEW_RANGE, nodes: [] }, SUBNET],
    [
      'another VNI',
      { ...NEW_RANGE, file: withSettings({ Backend: { Type: 'vxlan', VNI: 7 } }) },
      `${SUBNET} --ignore backend-differs`,
    ],
    [
      'a larger Network',
      { ...NEW_RANGE, file: withSettings({ Network: '10.244.0.0/15' }) },
      SUBNET,
    ],
    ['an invalid config in etcd', { ...NEW_RANGE, config: '{' }, SUBNET],
    [
      'an ignored error, which add would report',
      { ...NEW_RANGE, file: withSettings({ MaxSubnet: '10.244.99.0' }) },
      `${SUBNET} --ignore unknown-key`,
    ],
    [
      'a dual-stack network',
      {
        nodes: [],
        config: DUAL_STACK,
        otherNodes: { 'subnets/10.244.12.0-24&fd00:10:244:c::-64': leaseOfNode(12) },
      },
      SUBNET,
    ],
  ])('is not printed with %s', async (_, cluster, flags) => {
    expect(await readNextLine(createWorkspace(cluster), `net-conf.json ${flags}`)).toBeUndefined();
  });

  it.each([
    ['setup.sh', `#!/bin/sh\netcdctl set ${CONFIG_KEY} '${NEW_RANGE.file}'\n`],
    ['map.yaml', `kind: Job\nconfig: '${NEW_RANGE.file}'\n`],
    ['config.yaml', 'Network: 10.244.0.0/16\nSubnetMax: 10.244.90.0\nBackend:\n  Type: vxlan\n'],
  ])('is not printed for %s', async (name, file) => {
    const workspace = createWorkspace({ ...NEW_RANGE, file }, name);
    expect(await readNextLine(workspace, `${name} ${SUBNET}`)).toBeUndefined();
  });

  it('is not printed for standard input', async () => {
    const { cwd } = createWorkspace(NEW_RANGE);
    const line = `validate --live - ${SUBNET} --endpoints file:store.json`;
    const result = await runBuiltCli(line.split(' '), { cwd, input: NEW_RANGE.file, columns: 80 });
    expect(result).toEndWith(0);
    expect(result.stdout).not.toContain('Next:');
  });

  it('is not printed beside a site file', async () => {
    const workspace = createWorkspace(NEW_RANGE);
    writeFileSync(path.join(workspace.cwd, 'flannel-bigip.yaml'), DEFAULT_SITE_YAML);
    expect(await readNextLine(workspace, `net-conf.json ${SUBNET}`)).toBeUndefined();
  });

  it('is not printed for a dump', async () => {
    const encode = (text: string) => Buffer.from(text).toString('base64');
    const kvs = [
      { key: encode(CONFIG_KEY), value: encode(configOf()) },
      { key: encode(leaseKey(12)), value: encode(leaseOfNode(12)), lease: 7 },
      { key: encode(leaseKey(100)), value: encode(LEASE_VALUE) },
    ];
    const workspace = createWorkspace(NEW_RANGE);
    writeFileSync(path.join(workspace.cwd, 'dump.json'), JSON.stringify({ header: {}, kvs }));
    const args = `net-conf.json ${SUBNET} --endpoints file:dump.json`;
    expect(await readNextLine(workspace, args)).toBeUndefined();
  });

  it('is not printed after a failure of --strict', async () => {
    const line = `validate --live net-conf.json ${SUBNET} --strict`;
    const result = await createWorkspace(BETWEEN_NODES).run(line, 80);
    expect(result).toEndWith(3);
    expect(result.stdout).not.toContain('Next:');
    expect(result.stdout.replace(/\s+/g, ' ')).toMatch(
      /needs --ignore range-includes-bigip\. With --strict, this run needs that flag too/,
    );
  });
});
