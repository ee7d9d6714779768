import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ENTER, runWithPrompts } from '../support/cli/prompts.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  configWithRange,
  leaseKey,
  NODE_LEASES,
  PEER_FLAGS,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

const SUBNET = '10.244.100.0/24';
const CONFIRM = ['--confirm', ETCD_PREFIX];

describe.each(['v2', 'v3'] as const)('add on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  let folder: string;
  beforeEach(() => {
    folder = temporaryFolder();
  });

  const connection = () => [
    ...['--endpoints', etcd.endpoints.join(','), '--etcd-api', api],
    ...['--settle', '1ms'],
  ];
  const run = (...args: string[]) => runCliFast([...args, ...connection()], { cwd: folder });
  const add = (...args: string[]) => run('add', ...args, '--yes');

  /** Runs `add` on the given keys, checks that no key was written, and returns the result. */
  async function addWithoutWrites(keys: Keyspace, ...args: string[]) {
    await client.fill(keys);
    const before = await client.keys();
    const result = await add(...args);
    expect(await client.keys()).toEqual(before);
    return result;
  }

  describe('the allocation range', () => {
    it('is not written if it excludes the subnet', async () => {
      const config =
        '{ "network": "10.244.0.0/16", "SubnetMax": "10.244.99.0",\n"Backend": {"Type": "vxlan"} }';
      await client.fill(clusterKeys(config));
      const configBefore = (await client.keys())[CONFIG_KEY];

      const result = await add(SUBNET, ...BIGIP_FLAGS);

      expect(result).toEndWith(0, { stdout: ['Applied and verified: 1 change.'], stderr: '' });
      expect(result.stdout).not.toContain('restart flanneld');
      expect(await client.all()).toEqual(clusterKeys(config, { 100: LEASE_VALUE }));
      expect((await client.keys())[CONFIG_KEY]).toEqual(configBefore);
    });

    it('is narrowed if it includes the subnet, and every other key of the config survives', async () => {
      const otherKeys =
        '"Owner":{"team":"net","id":12345678901234567890},"Backend":{"Type":"vxlan","x":null}';
      await client.fill(
        clusterKeys(`{"network":"10.244.0.0/16","subnetmax":"10.244.200.0",${otherKeys}}`),
      );

      expect(await add(SUBNET, ...BIGIP_FLAGS)).toEndWith(0, {
        stdout: ['10.244.1.0 to 10.244.99.0: room for 99 nodes, 2 in use'],
      });
      const config = `{"network":"10.244.0.0/16","SubnetMin":"10.244.1.0","SubnetMax":"10.244.99.0",${otherKeys}}`;
      expect(await client.all()).toEqual(clusterKeys(config, { 100: LEASE_VALUE }));
    });

    it('is never widened at its other end', async () => {
      await client.fill(clusterKeys(configWithRange(20, 200)));
      expect(await add(SUBNET, ...BIGIP_FLAGS)).toEndWith(0);
      expect(await client.all()).toEqual(
        clusterKeys(configWithRange(20, 99), { 100: LEASE_VALUE }),
      );
    });

    it('gets the ends that the flags name', async () => {
      await client.fill(clusterKeys());
      const bounds = ['--subnet-min', '10.244.10.0', '--subnet-max', '10.244.60.0'];
      expect(await add(SUBNET, ...BIGIP_FLAGS, ...bounds)).toEndWith(0, {
        stdout: ['room for 51 nodes, 2 in use'],
      });
      expect(await client.all()).toEqual(
        clusterKeys(configWithRange(10, 60), { 100: LEASE_VALUE }),
      );
    });

    it('lies above the subnet if --subnet-min alone says so', async () => {
      await client.fill({ [CONFIG_KEY]: permanent(WIDE_CONFIG) });
      expect(await add(SUBNET, ...BIGIP_FLAGS, '--subnet-min', '10.244.101.0')).toEndWith(0, {
        stdout: ['10.244.101.0 to 10.244.255.0'],
      });
    });

    it('is refused if the flags make it include the subnet', async () => {
      const args = [SUBNET, ...BIGIP_FLAGS, '--subnet-max', '10.244.200.0'];
      expect(await addWithoutWrites(clusterKeys(), ...args)).toEndWith(1, {
        stderr: ['flannel could allocate 10.244.100.0/24 to a node'],
      });
    });

    it('needs --confirm if the flags exclude a node', async () => {
      const args = [SUBNET, ...BIGIP_FLAGS, '--subnet-max', '10.244.30.0'];
      expect(await addWithoutWrites(clusterKeys(), ...args)).toEndWith(64, {
        stdout: ['1 running node would get a different subnet'],
        stderr: [`--confirm ${ETCD_PREFIX}`],
      });
    });

    it("gets a warning if the flags widen it over another BIG-IP's lease", async () => {
      await client.fill(clusterKeys(configWithRange(1, 79), { 80: PEER_LEASE }));
      expect(await add(SUBNET, ...BIGIP_FLAGS, '--subnet-max', '10.244.99.0')).toEndWith(0, {
        stdout: ['The new allocation range includes the lease 10.244.80.0-24'],
      });
    });
  });

  describe('the network config', () => {
    it('is created by --network, and the same command then changes nothing', async () => {
      await client.fill({});
      const args = [SUBNET, ...BIGIP_FLAGS, '--network', '10.244.0.0/16'];
      expect(await add(...args)).toEndWith(0, { stdout: ['room for 99 nodes, 0 in use'] });
      expect(await client.all()).toEqual({
        [CONFIG_KEY]: permanent(configWithRange(1, 99)),
        [leaseKey(100)]: permanent(LEASE_VALUE),
      });
      expect(await add(...args)).toEndWith(0, { stdout: ['No changes.'] });
    });

    it('is required, and the error names a network under another prefix', async () => {
      const keys = { '/atomic.io/network/config': permanent(WIDE_CONFIG) };
      expect(await addWithoutWrites(keys, SUBNET, ...BIGIP_FLAGS)).toEndWith(1, {
        stderr: ['--prefix /atomic.io/network', '--network'],
      });
    });

    it('can be created beside the network of another cluster', async () => {
      await client.fill({ '/cluster-b/config': permanent(WIDE_CONFIG) });
      expect(await add(SUBNET, ...BIGIP_FLAGS, '--network', '10.244.0.0/16')).toEndWith(0, {
        stdout: ['--prefix /cluster-b', 'Applied and verified: 2 changes.'],
      });
    });

    it.each([
      ['has another CIDR than --network', WIDE_CONFIG, 'Omit --network'],
      ['is invalid', '{"Network":"10.9.0.0/16"', 'flannel-bigip init'],
      [
        'is dual-stack',
        '{"Network":"10.9.0.0/16","EnableIPv6":true,"IPv6Network":"fd00:9::/56","Backend":{"Type":"vxlan"}}',
        'flannel-bigip init',
      ],
      [
        'has another backend',
        '{"Network":"10.9.0.0/16","Backend":{"Type":"host-gw"}}',
        'mode=static-routes',
      ],
    ] as const)('is left alone if it %s', async (_, config, advice) => {
      const args = ['10.9.100.0/24', ...BIGIP_FLAGS, '--network', '10.9.0.0/16'];
      const result = await addWithoutWrites({ [CONFIG_KEY]: permanent(config) }, ...args);
      expect(result).toEndWith(1, { stderr: [advice] });
    });
  });

  describe('the subnet', () => {
    it.each([
      ["is a node's", '10.244.57.0/24', 'in use by the node with the lease 10.244.57.0-24'],
      ["contains a node's", '10.244.56.0/23', 'in use by the node with the lease 10.244.57.0-24'],
      ['lies between nodes', '10.244.40.0/24', 'lies between the subnets of nodes'],
    ])('is refused if it %s, and the proposed one works', async (_, subnet, reason) => {
      const result = await addWithoutWrites(clusterKeys(), subnet, ...BIGIP_FLAGS);
      expect(result).toEndWith(1, { stderr: [reason] });

      const [, proposal = ''] = /such as ([\d./]+)\./.exec(result.stderr) ?? [];
      expect(await add(proposal, ...BIGIP_FLAGS)).toEndWith(0, {
        stdout: ['Applied and verified'],
      });
    });

    it('may lie between nodes if it already has the lease, and the range then stays', async () => {
      const keys = clusterKeys(WIDE_CONFIG, { 40: LEASE_VALUE });
      expect(await addWithoutWrites(keys, '10.244.40.0/24', ...BIGIP_FLAGS)).toEndWith(0, {
        stdout: ['Do not delete the lease', 'No changes.'],
      });
    });

    it('gets a warning about subnet.env with --keep-range, but only on the v2 store', async () => {
      await client.fill(clusterKeys());
      const result = await add('10.244.40.0/24', ...BIGIP_FLAGS, '--keep-range');
      expect(result).toEndWith(0, { stdout: ['Do not delete the lease'] });
      expect(/v0\.8 to v0\.17 .*subnet\.env/.test(result.stdout)).toBe(api === 'v2');
    });

    it('is excluded from the range if it already has the lease, but lies above all nodes', async () => {
      await client.fill(clusterKeys(WIDE_CONFIG, { 100: LEASE_VALUE }));
      expect(await add(SUBNET, ...BIGIP_FLAGS)).toEndWith(0, { stdout: ['verified: 1 change.'] });
      expect(await client.all()).toEqual(clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE }));
    });

    it('defaults to that of the lease with this public IP', async () => {
      const keys = clusterKeys(configWithRange(1, 99), { 100: PEER_LEASE, 120: LEASE_VALUE });
      expect(await addWithoutWrites(keys, ...BIGIP_FLAGS)).toEndWith(0, {
        stdout: ['No changes.', '10.244.120.0/24', 'doctor ping SELF-IP'],
      });
    });

    it('is proposed for both units of an HA pair, without advice to prune the peer', async () => {
      await client.fill(clusterKeys());
      expect(await add(...BIGIP_FLAGS)).toEndWith(0, { stdout: ['free subnet 10.244.255.0/24'] });
      const second = await add(...PEER_FLAGS);

      expect(second).toEndWith(0, { stdout: ['free subnet 10.244.254.0/24'] });
      expect(second.stdout).not.toMatch(/prune|undeclared/);
      const reservations = { 254: PEER_LEASE, 255: LEASE_VALUE };
      expect(await client.all()).toEqual(clusterKeys(configWithRange(1, 253), reservations));
    });

    it('is not proposed if nodes have both ends of the network', async () => {
      const keys = {
        ...clusterKeys(),
        [leaseKey(1)]: { value: nodeLease('10.1.10.1', '5a:7d:2e:91:0c:01'), expires: true },
        [leaseKey(255)]: { value: nodeLease('10.1.10.2', '5a:7d:2e:91:0c:02'), expires: true },
      };
      expect(await addWithoutWrites(keys, ...BIGIP_FLAGS)).toEndWith(1, {
        stderr: ['no free subnet above or below'],
      });
    });
  });

  describe('other leases', () => {
    it.each([
      ['10.1.10.151', '00:0c:29:2e:db:2e', '10.244.23.0-24'],
      ['10.1.10.245', '5A-7D-2E-91-0C-45', '10.244.57.0-24'],
      ['10.1.10.246', '00:0c:29:2e:db:2e', '10.244.101.0-24'],
      ['10.1.10.245', '00:0c:29:2e:db:3e', '10.244.101.0-24'],
    ])('refuse the public IP %s with the MAC %s, and name %s', async (ip, mac, lease) => {
      const keys = clusterKeys(configWithRange(1, 99), { 101: PEER_LEASE });
      const result = await addWithoutWrites(keys, SUBNET, '--public-ip', ip, '--vtep-mac', mac);
      expect(result).toEndWith(1, { stderr: [`the lease ${lease}`] });
    });

    it('refuse a subnet that overlaps a lease without TTL', async () => {
      const keys = clusterKeys(configWithRange(1, 99), { 100: PEER_LEASE });
      expect(await addWithoutWrites(keys, '10.244.100.128/25', ...BIGIP_FLAGS)).toEndWith(1, {
        stderr: ['the lease 10.244.100.0-24'],
      });
    });

    it("refuse a node's subnet also with that node's public IP", async () => {
      const args = [
        '10.244.57.0/24',
        '--public-ip',
        '10.1.10.152',
        '--vtep-mac',
        '00:0c:29:2e:db:2e',
      ];
      expect(await addWithoutWrites(clusterKeys(), ...args)).toEndWith(1);
    });
  });

  describe('an existing lease of the subnet', () => {
    it('stays if it has the same values in another spelling', async () => {
      const lease =
        '{ "BackendType": "vxlan", "PublicIP": "10.1.10.245", "BackendData": { "VNI": 1, "VtepMAC": "00:0C:29:2E:DB:2E" } }';
      const keys = clusterKeys(configWithRange(1, 99), { 100: lease });
      expect(await addWithoutWrites(keys, SUBNET, ...BIGIP_FLAGS)).toEndWith(0, {
        stdout: ['No changes.'],
      });
    });

    it('gets advice that works without a site file if its VNI is too large', async () => {
      const config = configWithRange(1, 99).replace('"vxlan"', '"vxlan","VNI":100000');
      const lease = LEASE_VALUE.replace('"VtepMAC"', '"VNI":100000,"VtepMAC"');
      const result = await addWithoutWrites(clusterKeys(config, { 100: lease }), ...BIGIP_FLAGS);
      expect(result).toEndWith(0);
      expect(result.stdout).toMatch(/init .*--from-live.*apply .*--rewrite.*correct the lease/);

      expect(await run('init', '--from-live', '--yes')).toEndWith(0);
      expect(await run('apply', '--rewrite', '--yes')).toEndWith(0);
      expect(await client.all()).toEqual(clusterKeys(config, { 100: LEASE_VALUE }));
    });

    it.each([
      ['another public IP and MAC', permanent(PEER_LEASE), ['10.1.10.246', '00:0c:29:2e:db:3e']],
      ['another MAC', permanent(LEASE_VALUE.replace('db:2e', 'db:99')), ['00:0c:29:2e:db:99']],
      ['another public IP', permanent(LEASE_VALUE.replace('.245', '.99')), ['10.1.10.99']],
      ['an invalid value', permanent('{'), undefined],
      ['the same values, but a TTL', { value: LEASE_VALUE, expires: true }, undefined],
    ])('is replaced only with --confirm if it has %s', async (_, lease, replaced) => {
      const keys = { ...clusterKeys(configWithRange(1, 99)), [leaseKey(100)]: lease };
      expect(await addWithoutWrites(keys, SUBNET, ...BIGIP_FLAGS)).toEndWith(64, {
        stderr: [`--confirm ${ETCD_PREFIX}`],
      });

      expect(await run('add', SUBNET, ...BIGIP_FLAGS, ...CONFIRM)).toEndWith(0);
      const value = JSON.stringify({ ...JSON.parse(LEASE_VALUE), Replaced: replaced });
      expect(await client.all()).toEqual(clusterKeys(configWithRange(1, 99), { 100: value }));
    });
  });

  describe('the command line', () => {
    it('writes nothing in a dry run, and does not list the remaining steps', async () => {
      const result = await addWithoutWrites(clusterKeys(), SUBNET, ...BIGIP_FLAGS, '--dry-run');
      expect(result).toEndWith(0, { stdout: ['Plan: 1 to add, 1 to change', 'Dry run'] });
      expect(result.stdout).not.toContain('Remaining steps');
    });

    it('reports writes and refusals in the JSON format of apply', async () => {
      await client.fill(clusterKeys());
      const report = async (subnet: string) =>
        JSON.parse((await add(subnet, ...BIGIP_FLAGS, '-o', 'json')).stdout);

      expect(await report('10.244.57.0/24')).toMatchObject({
        outcome: 'refused',
        changes: [],
        problems: [{ rule: 'subnet-held-by-node', severity: 'error' }],
      });
      expect(await report(SUBNET)).toMatchObject({
        outcome: 'applied',
        site: null,
        changes: [CONFIG_KEY, leaseKey(100)].map((object) => ({ object, status: 'done' })),
      });
    });

    it("accepts init's spellings of the flags", async () => {
      await client.fill(clusterKeys());
      const args = [
        ...['--bigip-subnet', SUBNET, '--bigip-public-ip', '10.1.10.245'],
        ...['--bigip-vtep-mac', '00:0c:29:2e:db:2e', '--bigip-name', 'edge-1'],
        ...['--bigip-self-ip', '10.244.100.10'],
      ];
      expect(await add(...args)).toEndWith(0, { stdout: ['edge-1', '10.244.100.10/16'] });
      expect(await client.all()).toEqual(clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE }));
    });

    it.each([
      [['10.245.0.0/24', ...BIGIP_FLAGS], 'outside the pod network'],
      [['10.244.100.1/24', ...BIGIP_FLAGS], 'host bits'],
      [[SUBNET, '--public-ip', '10.244.3.3', '--vtep-mac', '00:0c:29:2e:db:2e'], '--public-ip'],
      [[SUBNET, '--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29'], '--vtep-mac'],
      [[SUBNET, '--public-ip', '10.1.10.245', '--vtep-mac', 'device'], '--vtep-mac'],
      [[SUBNET, ...BIGIP_FLAGS, '--subnet-max', '99'], 'SubnetMax'],
    ])('rejects the invalid values %j', async (args, reason) => {
      expect(await addWithoutWrites(clusterKeys(), ...args)).toEndWith(3, { stderr: [reason] });
    });

    it('names a missing flag without a terminal', async () => {
      const result = await addWithoutWrites(clusterKeys(), SUBNET, '--public-ip', '10.1.10.245');
      expect(result).toEndWith(64, { stderr: ['add requires --vtep-mac.', 'tmsh show'] });
    });

    it('advises no site file, but one that init imports afterwards has no drift', async () => {
      await client.fill(clusterKeys());
      const { stdout } = await add(SUBNET, ...BIGIP_FLAGS);
      expect(stdout).not.toContain('flannel-bigip init');

      const args = ['init', '--from-live', '--endpoints', etcd.endpoints.join(), '--etcd-api', api];
      expect(await runCliFast(args, { cwd: folder })).toEndWith(0);
      expect(await runCliFast(['diff'], { cwd: folder })).toEndWith(0, { stdout: ['No changes.'] });
    });

    it('is refused beside a site file, with the entry to add to that file', async () => {
      folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
      const flags = [...PEER_FLAGS, '--bigip-self-ip', '10.244.101.10/16'];
      expect(await addWithoutWrites(clusterKeys(), '10.244.101.0/24', ...flags)).toEndWith(64, {
        stderr: [
          'flannel-bigip init',
          '    subnet: 10.244.101.0/24\n    publicIP: 10.1.10.246',
          'selfIP: 10.244.101.10\n',
        ],
      });
    });
  });

  describe('in a terminal', () => {
    it('asks for each missing value, says where to find it, and asks again after a typo', async () => {
      await client.fill(NODE_LEASES);
      const { code, screen } = await runWithPrompts(
        ['add', ...connection()],
        folder,
        [
          ['Cluster CIDR', `10.244.0.0/16${ENTER}`],
          ["The BIG-IP's public IP:", `10.1.10.24x${ENTER}`],
          ['is not an IPv4 address', `\u007f5${ENTER}`],
          ["The tunnel's MAC address:", `00:0c:29:2e:db:2e${ENTER}`],
          ["The tunnel's self IP:", ENTER],
          ['Apply these changes?', `y${ENTER}`],
        ],
        { columns: 80 },
      );

      expect(code, screen).toBe(0);
      expect(screen).toContain('tmsh list net tunnels tunnel local-address');
      expect(screen).toContain('tmsh show net tunnels tunnel NAME all-properties');
      expect(await client.all()).toEqual(
        clusterKeys(configWithRange(1, 254), { 255: LEASE_VALUE }),
      );
    });

    it('keeps a key that another client adds to the config during the prompt', async () => {
      await client.fill(clusterKeys());
      const terminal = openTerminal(['add', SUBNET, ...BIGIP_FLAGS, ...connection()], folder);
      let offset = await terminal.waitForText('Apply these changes?');
      const withMtu = (config: string) => config.replace('"vxlan"', '"vxlan","MTU":1400');
      await client.put(CONFIG_KEY, withMtu(WIDE_CONFIG));
      terminal.sendKeys(`y${ENTER}`);

      offset = await terminal.waitForText('the plan was made again', offset);
      await terminal.waitForText('Apply these changes?', offset);
      terminal.sendKeys(`y${ENTER}`);

      expect(await terminal.ended).toMatchObject({ code: 0 });
      const config = withMtu(configWithRange(1, 99));
      expect(await client.all()).toEqual(clusterKeys(config, { 100: LEASE_VALUE }));
    });
  });
});

it.each(['--public-ip', '--bigip-subnet'])('apply with %s suggests add', async (flag) => {
  expect(await runCliFast(['apply', SUBNET, flag, '10.1.10.245'])).toEndWith(64, {
    stderr: ['flannel-bigip add'],
  });
});
