import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BIGIP_FLAGS, WIDE_CONFIG } from '../add/keys.ts';
import { configOf, createWorkspace, leaseOfNode, readRange, subnetOf } from './cluster.ts';

const bigip = (...octets: number[]) => `--bigip-subnet ${octets.map(subnetOf).join()}`;
const IGNORE = '--ignore range-includes-bigip';
const RANGE_ERROR = 'error range-includes-bigip';
const NODE_ERROR = 'error node-outside-config';

describe("a range that includes the BIG-IP's subnet", () => {
  it.each([[[]], [[100]]])('gets a range that has every node, with leases %j', async (reserved) => {
    const { rules, text } = await createWorkspace({ nodes: [12, 47, 88], reserved }).validate(
      `${bigip(100)} ${IGNORE}`,
    );
    expect(rules).toEqual([RANGE_ERROR]);
    expect(text).toContain('Set SubnetMin: 10.244.1.0 and SubnetMax: 10.244.99.0.');
    expect(text).toContain('96 free subnets');
  });

  it('is a warning between nodes while the subnet has its lease', async () => {
    const { validate } = createWorkspace({ nodes: [7, 102], reserved: [100] });
    expect(await validate(bigip(100))).toMatchObject({
      code: 0,
      rules: ['warning range-includes-bigip'],
      text: expect.stringContaining(IGNORE),
    });
    expect((await validate(`${bigip(100)} --strict`)).code).toBe(3);

    const ignored = await validate(`${bigip(100)} --strict ${IGNORE}`);
    expect(ignored).toMatchObject({ code: 0, rules: [] });
    expect(ignored.report.files[0].ignored).toHaveLength(1);
  });

  it('cannot be ignored after the lease was deleted', async () => {
    const result = await createWorkspace({ nodes: [7, 102] }).validate(`${bigip(100)} ${IGNORE}`);
    expect(result).toMatchObject({ code: 3, rules: [RANGE_ERROR] });
    expect(result.text).toContain(
      'flannel-bigip add 10.244.100.0/24 --keep-range --public-ip IP --vtep-mac MAC',
    );
    expect(result.text).toContain('such as 10.244.255.0/24');
  });

  it('cannot be ignored after a node took the subnet', async () => {
    const { validate, isFileUnchanged } = createWorkspace({ nodes: [7, 100] });
    const result = await validate(`${bigip(100)} ${IGNORE} --fix`);
    expect(result).toMatchObject({ code: 3, rules: [RANGE_ERROR] });
    expect(result.text).toContain('10.1.11.100');
    expect(isFileUnchanged()).toBe(true);
  });

  it('is judged for each subnet separately', async () => {
    const { validate, readFile } = createWorkspace({ nodes: [7, 102], reserved: [100] });
    const { problems, rules } = await validate(bigip(100, 250));
    expect(rules).toEqual([RANGE_ERROR, 'warning range-includes-bigip']);
    expect(problems.map(({ message }) => message.includes('both sides'))).toEqual([false, true]);

    expect((await validate(`${bigip(100, 250)} --fix`)).code).toBe(0);
    expect(readRange(readFile())).toEqual([1, 249]);
  });
});

it('never counts --ignore range-includes-bigip as unused, but any other rule', async () => {
  const { validate } = createWorkspace({ nodes: [7], config: configOf([1, 99]) });
  expect((await validate(`${bigip(100)} ${IGNORE}`)).rules).toEqual([]);
  expect((await validate('--ignore key-case')).rules).toEqual(['warning unused-ignore']);
});

it('does not widen the range over a lease with a TTL that has the subnet', async () => {
  const { validate } = createWorkspace({ nodes: [7, 100], config: configOf([1, 99]) });
  const result = await validate(bigip(100));
  expect(result).toMatchObject({ code: 3, rules: ['error subnet-held-by-node'] });
  expect(result.text).not.toContain('SubnetMin:');
});

it.each(['10.244.101.128/25', '10.244.100.0/23'])('names a node that overlaps %s', async (cidr) => {
  const workspace = createWorkspace({ nodes: [7, 101], config: configOf([1, 99]) });
  const { rules, text } = await workspace.validate(`--bigip-subnet ${cidr} --fix`);
  expect(rules).toContain('error subnet-held-by-node');
  expect(text).toContain('10.244.101.0/24 (10.1.11.101) uses');
  expect(workspace.isFileUnchanged()).toBe(true);
});

describe('nodes outside the range', () => {
  it('get one error with their number and the first few', async () => {
    const cluster = { nodes: [2, 3, 4, 5, 6, 40], config: configOf([10, 99]) };
    const { rules, text, problems } = await createWorkspace(cluster).validate(bigip(100));
    expect(rules).toEqual([NODE_ERROR]);
    expect(problems).toMatchObject([{ path: '/SubnetMin' }]);
    expect(text).toMatch(/ 5 nodes: 10\.244\.2\.0\/24 \(10\.1\.11\.2\), .* and 2 more\./);
    expect(text).toContain('Set SubnetMin: 10.244.2.0 and SubnetMax: 10.244.99.0.');
  });

  it('are not the nodes at both ends of the range', async () => {
    const cluster = { nodes: [10, 99], config: configOf([10, 99]) };
    expect(await createWorkspace(cluster).validate(bigip(100))).toMatchObject({
      code: 0,
      rules: [],
    });
  });

  it("include a node with the network's first subnet", async () => {
    const { validate, readFile } = createWorkspace({
      nodes: [0, 23],
      config: configOf([0, 99]),
      file: configOf([1, 99]),
    });
    expect((await validate(bigip(100))).text).not.toContain('SubnetLen');
    expect((await validate(`${bigip(100)} --fix`)).code).toBe(0);
    expect(readRange(readFile())).toEqual([0, 99]);
  });

  it.each(['', '--bigip-subnet 10.245.100.0/24'])(
    'get no range from --fix without the subnet of a BIG-IP in this network (%s)',
    async (flag) => {
      const workspace = createWorkspace({ nodes: [7, 161], config: configOf([1, 99]) });
      const { code, text } = await workspace.validate(`--fix ${flag}`);
      expect(code).toBe(3);
      expect(text).toMatch(/SubnetMax: 10\.244\.161\.0.*--fix does not write.*--bigip-subnet/);
      expect(workspace.isFileUnchanged()).toBe(true);
    },
  );

  it.each([99, 120])('get a range, but need the lease first, with the end .%i', async (max) => {
    const workspace = createWorkspace({ nodes: [7, 161], config: configOf([1, max]) });
    const { problems, text } = await workspace.validate(`${bigip(100)} --fix`);
    const { fix } = problems.find(({ rule }) => rule === 'node-outside-config') ?? {};
    expect(fix).toMatch(/SubnetMax: 10\.244\.161\.0.*10\.244\.100\.0\/24, which has no lease/);
    expect(text.split('flannel-bigip add')).toHaveLength(2);
    expect(workspace.isFileUnchanged()).toBe(true);
  });
});

describe('the network and its address families', () => {
  const dualStack = (extraKeys = '') =>
    WIDE_CONFIG.replace('{', `{"EnableIPv6":true,"IPv6Network":"fd00:10::/56",${extraKeys}`);
  const dualStackLease = (octet: number) =>
    JSON.stringify({
      ...JSON.parse(leaseOfNode(octet)),
      PublicIPv6: `fd01::${octet}`,
      BackendV6Data: { VNI: 1, VtepMAC: `5a:7d:2e:91:0d:${octet}` },
    });
  const dualStackNodes = (...octets: number[]) =>
    Object.fromEntries(
      octets.map((n) => [`subnets/10.244.${n}.0-24&fd00:10:0:${n}::-64`, dualStackLease(n)]),
    );
  const DUAL_STACK_CLUSTER = { nodes: [], otherNodes: dualStackNodes(23, 41), config: dualStack() };

  it.each([
    ['Network', { nodes: [23], file: WIDE_CONFIG.replace('0.0/16', '32.0/19') }],
    ['SubnetLen', { nodes: [23], file: WIDE_CONFIG.replace('{', '{"SubnetLen":25,') }],
    ['IPv6 that is turned on', { nodes: [23], file: dualStack() }],
    ['IPv6 that is turned off', { ...DUAL_STACK_CLUSTER, file: WIDE_CONFIG }],
  ])('a node that does not fit gets an error without a range: %s', async (_, cluster) => {
    const workspace = createWorkspace(cluster);
    const { rules, text, report } = await workspace.validate(`${bigip(60)} --fix`);
    expect(rules.filter((rule) => rule === NODE_ERROR)).toHaveLength(1);
    expect(text).toMatch(/--prefix.*left over/);
    expect(text).not.toContain('SubnetMin:');
    expect(report.live.join()).not.toContain('keeps');
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it('add agrees that a config without IPv6 excludes dual-stack nodes', async () => {
    const { run } = createWorkspace({ ...DUAL_STACK_CLUSTER, config: WIDE_CONFIG });
    const { stdout } = await run(`add ${subnetOf(100)} ${BIGIP_FLAGS.join(' ')} --yes`);
    expect(stdout).toMatch(/excludes 2 nodes: .* restart cuts off running pods/);
  });

  it('a dual-stack network gets both ranges', async () => {
    const { validate, readFile } = createWorkspace(DUAL_STACK_CLUSTER);
    const result = await validate(`--fix ${bigip(60)},fd00:10:0:60::/64`);
    expect(result).toMatchObject({ code: 0, rules: [] });
    expect(JSON.parse(readFile())).toMatchObject({
      SubnetMax: '10.244.59.0',
      IPv6SubnetMax: 'fd00:10:0:5f::',
    });
  });

  it('a dual-stack BIG-IP between nodes gets its lease as advised', async () => {
    const { run, cwd, validate } = createWorkspace(DUAL_STACK_CLUSTER);
    const flags = `${bigip(30)},fd00:10:0:30::/64`;
    const { stdout } = await run(`validate --live -f net-conf.json ${flags}`);
    expect(stdout).not.toMatch(/flannel-bigip add|--file/);

    const [, init = ''] = /^ +flannel-bigip (init .*)/m.exec(stdout) ?? [];
    expect(await run(`${init} --yes`)).toEndWith(0);
    appendFileSync(
      path.join(cwd, 'flannel-bigip.yaml'),
      `bigips:
  - { name: bigip-1, subnet: 10.244.30.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e",
      ipv6Subnet: "fd00:10:0:30::/64", publicIPv6: "fd01::245", vtepMACv6: "00:0c:29:2e:db:2f" }
ignore: [{ rule: range-includes-bigip, reason: Nodes are on both sides. }]
`,
    );
    expect(await run('apply --yes')).toEndWith(0, { stdout: ['1 change'] });
    expect(await validate(`${flags} ${IGNORE}`)).toMatchObject({ code: 0, rules: [] });
  });

  it("the IPv6 half of a BIG-IP's lease is watched if only its IPv4 subnet is given", async () => {
    const cluster = {
      ...DUAL_STACK_CLUSTER,
      config: dualStack('"SubnetMax":"10.244.59.0","IPv6SubnetMax":"fd00:10:0:5f::",'),
      file: dualStack('"SubnetMax":"10.244.59.0",'),
      otherKeys: { 'subnets/10.244.60.0-24&fd00:10:0:60::-64': dualStackLease(60) },
    };
    const { rules, text } = await createWorkspace(cluster).validate(bigip(60));
    expect(rules).toEqual(['warning undeclared-reservation']);
    expect(text).toContain('fd00:10:0:60::/64');
  });

  it("an IPv6 range is not written without the BIG-IP's IPv6 subnet", async () => {
    const file = dualStack('"IPv6SubnetMax":"fd00:10:0:30::",');
    const workspace = createWorkspace({ ...DUAL_STACK_CLUSTER, file });
    const { text } = await workspace.validate(`--fix ${bigip(60)}`);
    expect(text).toMatch(/IPv6SubnetMax: fd00:10:0:41::.*--fix does not write/);
    expect(JSON.parse(workspace.readFile()).IPv6SubnetMax).toBe('fd00:10:0:30::');
  });
});

describe('leases without a TTL', () => {
  it.each([[[]], [[23, 41, 77]]])('are no nodes: %j', async (reserved) => {
    const workspace = createWorkspace({ nodes: [], reserved });
    const { rules, text } = await workspace.validate(`${bigip(60)} --fix`);
    expect(rules).toEqual([RANGE_ERROR, 'warning no-node-leases']);
    expect(text).not.toContain('SubnetMin:');
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it('do not let a pass claim that nodes were checked', async () => {
    const { run } = createWorkspace({ nodes: [], config: configOf([1, 59]) });
    const result = await run(`validate --live net-conf.json ${bigip(60)}`);
    expect(result).toEndWith(0, { stdout: ['No node was checked'] });
    expect(result.stdout).not.toContain('keep');
  });

  it("are dropped by --fix only if they are a given BIG-IP's", async () => {
    const workspace = createWorkspace({ nodes: [23], reserved: [60, 61] });
    const { code, text } = await workspace.validate(`${bigip(60)} --fix`);
    expect(code).toBe(3);
    expect(text).toMatch(/--fix does not write.*10\.244\.61\.0\/24/);
    expect(workspace.isFileUnchanged()).toBe(true);

    expect(await workspace.validate(`${bigip(60, 61)} --fix`)).toMatchObject({
      code: 0,
      rules: [],
    });
    expect(readRange(workspace.readFile())).toEqual([1, 59]);
  });

  it.each([
    [99, 59, /leaves out.*10\.244\.77\.0\/24.*node's/],
    [59, 99, /includes.*10\.244\.77\.0\/24.*BIG-IP's/],
  ])('get a warning if the end moves from .%i to .%i', async (before, after, message) => {
    const cluster = { nodes: [23], config: configOf([1, before]), file: configOf([1, after]) };
    const flags = `${bigip(100)} ${IGNORE}`;
    const result = await createWorkspace({ ...cluster, reserved: [77] }).validate(flags);
    expect(result).toMatchObject({ code: 0, rules: ['warning undeclared-reservation'] });
    expect(result.text).toMatch(message);

    const unaffected = await createWorkspace({ ...cluster, reserved: [5, 200] }).validate(flags);
    expect(unaffected.rules).toEqual([]);
  });
});

describe('a suggested range that is nearly full', () => {
  const CLUSTER = { nodes: [58, 59], file: configOf([61, 255]) };

  it("is extended towards the end of etcd's range", async () => {
    const { validate, readFile } = createWorkspace({ ...CLUSTER, config: configOf([10, 255]) });
    expect(await validate(`${bigip(60)} --fix`)).toMatchObject({ code: 0, rules: [] });
    expect(readRange(readFile())).toEqual([10, 59]);
  });

  it('is not extended over another lease without TTL', async () => {
    const workspace = createWorkspace({ ...CLUSTER, reserved: [30], config: configOf([10, 255]) });
    const { text } = await workspace.validate(`${bigip(60)} --fix`);
    expect(text).toContain('SubnetMin: 10.244.31.0 and SubnetMax: 10.244.59.0');
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it.each(['', '--fix'])('gets a warning if that is impossible, with "%s"', async (flag) => {
    const { validate } = createWorkspace({ ...CLUSTER, config: CLUSTER.file });
    expect((await validate(`${bigip(60)} ${flag}`)).rules).toContain(
      'warning range-nearly-exhausted',
    );
  });
});

it('uses the leases alone if the config in etcd is invalid', async () => {
  const { run, readFile } = createWorkspace({ nodes: [23], config: '{', file: WIDE_CONFIG });
  expect(await run(`validate --live net-conf.json --fix ${bigip(60)}`)).toEndWith(0, {
    stdout: ['Checked 1 node.', 'config in etcd is invalid'],
  });
  expect(readRange(readFile())).toEqual([1, 59]);
});

it('passes with --strict a file that etcd still needs, and says so', async () => {
  const cluster = { nodes: [5, 23], config: configOf([10, 99]), file: configOf([5, 99]) };
  const { run } = createWorkspace(cluster);
  expect(await run(`validate --live net-conf.json --strict ${bigip(100)}`)).toEndWith(0, {
    stdout: ['10.244.5.0/24 (10.1.11.5)', 'Write this file to etcd before flanneld restarts'],
  });
});
