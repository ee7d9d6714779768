// `add` and `diff` with --network-config, on a real etcd with TLS.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DOWN, ENTER, type PromptResponse, runWithPrompts } from '../support/cli/prompts.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';
import { configOf, leaseOfNode, readRange } from '../validate-live/cluster.ts';
import { BIGIP_FLAGS, CONFIG_KEY, leaseKey, PEER_LEASE } from './keys.ts';

const tls = getTestCertificates();
const etcd = useEtcd({ v2: true, tls });
beforeEach(() => emptyBothStores(etcd));

const FILE_FLAGS = `--network-config net-conf.json ${BIGIP_FLAGS.join(' ')}`;
const ADD = `add 10.244.100.0/24 ${FILE_FLAGS}`;
const DIFF = `diff 10.244.100.0/24 ${FILE_FLAGS}`;
const CONFIRM = `--confirm ${ETCD_PREFIX}`;
const FIX_FILE = 'validate --live --fix net-conf.json --bigip-subnet 10.244.100.0/24';
const EXCLUDED_OPTIONS = /--network(?!-config)|--subnet-m/;
const APPROVE: PromptResponse = ['Apply these changes?', `y${ENTER}`];

const withSettings = (config: string, settings: object) =>
  JSON.stringify({ ...JSON.parse(config), ...settings });

const getEnvironment = () => ({
  ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
  ETCDCTL_CACERT: tls.ca,
  ETCDCTL_CERT: tls.client.cert,
  ETCDCTL_KEY: tls.client.key,
  NO_COLOR: '1',
});

interface Cluster {
  readonly file: string;
  readonly nodes?: readonly number[];
  readonly config?: string | null;
  readonly hasLease?: boolean;
}

describe.each(['v2', 'v3'] as const)('with the %s store', (api) => {
  // The client needs the certificates of the running etcd.
  let client: ReturnType<typeof createEtcdTestClient>;
  beforeAll(() => {
    client = createEtcdTestClient(etcd, api);
  });
  const readConfig = async () => (await client.all())[CONFIG_KEY]?.value ?? '';

  async function startCluster({ file, nodes = [12, 47], config = configOf(), hasLease }: Cluster) {
    if (config !== null) await client.put(CONFIG_KEY, config);
    if (hasLease) await client.put(leaseKey(100), LEASE_VALUE);
    for (const node of nodes) await client.put(leaseKey(node), leaseOfNode(node), 3600);
    const cwd = temporaryFolder({ 'net-conf.json': file });
    const env = getEnvironment();

    async function run(line: string) {
      const { code, stdout, stderr } = await runBuiltCli(line.split(' '), { cwd, env });
      const screen = (stdout + stderr).replace(/\s+/g, ' ');
      expect(screen).not.toMatch(EXCLUDED_OPTIONS);
      return { code, stdout, screen };
    }
    async function runRefused(line: string) {
      const keys = await client.all();
      const { code, screen } = await run(line);
      expect(code).toBe(1);
      expect(await client.all()).toEqual(keys);
      return screen;
    }
    const runInTerminal = (line: string, responses: readonly PromptResponse[] = []) =>
      runWithPromptsInProcess(line.split(' '), cwd, responses, { env });
    return { cwd, env, run, runRefused, runInTerminal };
  }

  it('takes a config from Git to etcd in two commands, in a terminal', async () => {
    const { cwd, env, run } = await startCluster({ file: configOf() });
    const validation = await runWithPrompts(FIX_FILE.split(' '), cwd, [], { env });
    expect(validation.code).toBe(0);

    const nextLine = /Next: flannel-bigip (add [^#\r]*[^#\s])/.exec(validation.screen)?.[1] ?? '';
    const addLine = nextLine.replace('--public-ip IP --vtep-mac MAC', BIGIP_FLAGS.join(' '));
    expect(addLine).toBe(ADD);
    const { code, screen } = await runWithPrompts(addLine.split(' '), cwd, [APPROVE], { env });
    expect(code).toBe(0);
    expect(screen).not.toMatch(/etcdctl|restart\s+flanneld/);

    const file = readFileSync(path.join(cwd, 'net-conf.json'), 'utf8');
    expect(readRange(file)).toEqual([1, 99]);
    expect(JSON.parse(await readConfig())).toEqual(JSON.parse(file));
    expect((await client.all())[leaseKey(100)]).toEqual({ value: LEASE_VALUE, expires: false });
    expect((await run(DIFF)).code).toBe(0);
  });

  it('changes only the range of a stored config, and can be rolled back', async () => {
    const config = withSettings(configOf(), { Comment: 'prod', Networks: ['10.244.0.0/16'] });
    const file = withSettings(configOf([5, 90]), { Backend: { Type: 'vxlan', VNI: 1 } });
    const { run } = await startCluster({ file, config });
    const keys = await client.all();
    expect((await run(DIFF)).code).toBe(2);

    const { code, screen } = await run(`${ADD} --yes`);
    expect(code).toBe(0);
    expect(JSON.parse(await readConfig())).toEqual({
      ...JSON.parse(config),
      SubnetMin: '10.244.5.0',
      SubnetMax: '10.244.90.0',
    });
    expect((await run(`${ADD} --yes`)).screen).toContain('No changes.');

    expect((await run(`${/restore \w{8}/.exec(screen)?.[0]} --yes`)).code).toBe(0);
    expect(await client.all()).toEqual(keys);
  });

  it('removes an end of the range that the file omits', async () => {
    const file = withSettings(configOf(), { SubnetMax: '10.244.90.0' });
    const { run } = await startCluster({ file, config: configOf([5, 90]) });
    expect((await run(`${ADD} --yes`)).code).toBe(0);
    expect(JSON.parse(await readConfig())).toEqual(JSON.parse(file));
  });

  it('shows a range that differs from the file as drift, and names add with the file', async () => {
    const cluster = { file: configOf([5, 90]), config: configOf([1, 99]), hasLease: true };
    const { code, screen } = await (await startCluster(cluster)).runInTerminal(DIFF);
    expect(code).toBe(2);
    expect(screen).toMatch(/Next: flannel-bigip add .*--network-config net-conf\.json/);
  });

  describe('without a config in etcd', () => {
    const file = `${JSON.stringify(JSON.parse(configOf([5, 90])), null, 2)}\n`;

    it.each([[[]], [[12, 47]]])('writes the text as it is, with the nodes %j', async (nodes) => {
      const { run } = await startCluster({ file, nodes, config: null });
      expect((await run(DIFF)).code).toBe(2);
      expect((await run(`${ADD} --etcd-api ${api} --yes`)).code).toBe(0);
      expect(await readConfig()).toBe(file);
    });

    it('asks for the store and the missing values, but not for a network', async () => {
      const { runInTerminal, runRefused } = await startCluster({ file, nodes: [], config: null });
      expect(await runRefused(`${ADD} --yes`)).toContain('--etcd-api');

      const { code } = await runInTerminal('add --network-config net-conf.json', [
        ['Which etcd API version', `${api === 'v2' ? DOWN : ''}${ENTER}`],
        ["The BIG-IP's public IP:", `10.1.10.245${ENTER}`],
        ["The tunnel's MAC address:", `00:0c:29:2e:db:2e${ENTER}`],
        ["The tunnel's self IP:", `10.244.100.10${ENTER}`],
        APPROVE,
      ]);
      expect(code).toBe(0);
      expect(Object.keys(await client.keys()).toSorted()).toEqual([CONFIG_KEY, leaseKey(100)]);
    });
  });

  describe('a file that differs in another setting', () => {
    it.each([
      [
        { Backend: { Type: 'vxlan', GBP: true } },
        'Backend.GBP is true in the file, but not set in etcd.',
      ],
      [{ Backend: { Type: 'vxlan', VNI: 7 } }, 'Backend.VNI is 7 in the file, but 1 in etcd.'],
      [{ Backend: { Type: 'host-gw' } }, 'Backend.Type is host-gw in the file, but vxlan in etcd.'],
      [{ EnableNFTables: true }, 'EnableNFTables is true in the file, but not set in etcd.'],
      [
        { Network: '10.244.0.0/15', SubnetLen: 24, Backend: { Type: 'vxlan', GBP: false } },
        'Network is 10.244.0.0/15 in the file, but 10.244.0.0/16 in etcd [',
      ],
    ])('is refused with %j, and is drift for diff', async (settings, difference) => {
      const { run, runRefused } = await startCluster({
        file: withSettings(configOf([5, 90]), settings),
        config: withSettings(configOf(), { Comment: 'prod' }),
      });
      const screen = await runRefused(`${ADD} ${CONFIRM}`);
      expect(screen).toContain(difference.replace(/\.$/, ''));
      expect(screen).toMatch(/\[network-differs\].*site file.*apply/);
      expect(screen.split('error:')[1]).not.toMatch(/Comment|SubnetM|SubnetLen/);

      const { code, stdout } = await run(`${DIFF} -o json`);
      expect(code).toBe(2);
      expect(JSON.parse(stdout).problems).toMatchObject([{ rule: 'network-differs' }]);
    });

    it('is refused before any question', async () => {
      const file = withSettings(configOf([5, 90]), { EnableNFTables: true });
      const { runInTerminal } = await startCluster({ file });
      const { code, screen } = await runInTerminal('add --network-config net-conf.json');
      expect(code).toBe(1);
      expect(screen).toContain('[network-differs]');
    });

    it('does not show a secret', async () => {
      const Backend = { Type: 'wireguard', PSK: 'hunter2' };
      const { runRefused } = await startCluster({ file: withSettings(configOf(), { Backend }) });
      const screen = await runRefused(`${ADD} --yes`);
      expect(screen).toContain('Backend.PSK');
      expect(screen).not.toContain('hunter2');
    });
  });

  const IPV6 = { EnableIPv6: true, IPv6Network: 'fd00:10:244::/56' };
  const DUAL_STACK = withSettings(configOf([5, 90]), IPV6);
  const HOST_GW = withSettings(configOf([5, 90]), { Backend: { Type: 'host-gw' } });
  it.each([
    ['family-mismatch', DUAL_STACK, DUAL_STACK],
    ['family-mismatch', DUAL_STACK, null],
    ['backend-not-vxlan', HOST_GW, HOST_GW],
    ['backend-not-vxlan', HOST_GW, null],
    ['config-unreadable', configOf([5, 90]), '{'],
  ])('keeps the refusal %s', async (rule, file, config) => {
    const { runRefused } = await startCluster({ file, config });
    expect(await runRefused(`${ADD} ${CONFIRM}`)).toContain(`[${rule}]`);
  });

  describe("the file's range", () => {
    it('needs --confirm if it excludes a node', async () => {
      const { run } = await startCluster({ file: configOf([20, 90]) });
      const refusal = await run(`${ADD} --yes`);
      expect(refusal.code).not.toBe(0);
      expect(refusal.screen).toContain('1 running node would get a different subnet');
      expect(refusal.screen).toContain('Set SubnetMin: 10.244.12.0 and SubnetMax: 10.244.90.0 in');
      expect(await readConfig()).toBe(configOf());

      expect((await run(`${ADD} ${CONFIRM}`)).code).toBe(0);
      expect(readRange(await readConfig())).toEqual([20, 90]);
    });

    it.each<[string, Omit<Cluster, 'file'>, string]>([
      ['nodes', {}, FIX_FILE],
      ['the lease', { hasLease: true }, FIX_FILE],
      ['no node', { nodes: [] }, FIX_FILE.replace(' --live', '')],
      ['no config', { config: null }, FIX_FILE.replace(' --live', '')],
    ])('is refused if it includes the subnet, and etcd has %s', async (_, cluster, fixLine) => {
      const { run, runRefused } = await startCluster({ ...cluster, file: configOf([1, 200]) });
      const screen = await runRefused(`${ADD} ${CONFIRM}`);
      expect(screen).toContain('[range-includes-bigip]');
      expect(screen).toContain(`flannel-bigip ${fixLine}`);
      expect((await run(DIFF)).code).toBe(2);

      expect((await run(fixLine)).code).toBe(0);
      expect((await run(`${ADD} ${CONFIRM}`)).code).toBe(0);
    });

    it.each([
      [
        [10, 161],
        'SubnetMin: 10.244.1.0 and SubnetMax: 10.244.161.0 in the file, and pass --keep-range.',
      ],
      [[161, 170], 'SubnetMin: 10.244.101.0 and SubnetMax: 10.244.170.0 in the file.'],
    ])('gets values that add accepts, if it excludes the nodes %j', async (nodes, values) => {
      const { run } = await startCluster({ file: configOf([1, 99]), nodes });
      expect((await run(`${ADD} --dry-run`)).screen).toContain(`Set ${values}`);
    });

    it('is written with --keep-range, although it includes the subnet', async () => {
      const { run } = await startCluster({ file: configOf([1, 200]), config: configOf([1, 99]) });
      const { code, screen } = await run(`${ADD} --keep-range --yes`);
      expect(code).toBe(0);
      expect(screen).toContain('[range-includes-bigip]');
      expect(readRange(await readConfig())).toEqual([1, 200]);
    });

    it('may include a lease that already lies between nodes', async () => {
      const cluster = { file: configOf([1, 200]), nodes: [12, 147], hasLease: true };
      expect((await (await startCluster(cluster)).run(`${ADD} --yes`)).code).toBe(0);
      expect(readRange(await readConfig())).toEqual([1, 200]);
    });

    it('needs --keep-range for a new lease between nodes', async () => {
      const { runRefused } = await startCluster({ file: configOf([1, 200]), nodes: [12, 147] });
      const screen = await runRefused(`${ADD} --yes`);
      expect(screen).toMatch(/such as 10\.244\.255\.0\/24.*--keep-range/);
      expect(screen).not.toContain('only the lease');
    });

    it("warns if it newly includes another BIG-IP's lease", async () => {
      const { run } = await startCluster({ file: configOf([1, 99]), config: configOf([1, 90]) });
      await client.put(leaseKey(95), PEER_LEASE);
      expect((await run(`${ADD} --dry-run`)).screen).toContain('includes the lease 10.244.95.0-24');
    });
  });

  describe('in a terminal', () => {
    it.each([
      [configOf(), 'Keep the range, and write only the lease?', [1, 255]],
      [configOf([1, 200]), "Write the file's range and the lease?", [1, 200]],
    ])('offers to keep %s between nodes', async (file, question, range) => {
      const { runInTerminal } = await startCluster({ file, nodes: [12, 147] });
      expect((await runInTerminal(ADD, [[question, `y${ENTER}`], APPROVE])).code).toBe(0);
      expect(readRange(await readConfig())).toEqual(range);
    });

    it('does not offer to keep a range that could exclude the subnet', async () => {
      const { runInTerminal } = await startCluster({ file: configOf(), config: configOf([1, 99]) });
      const { code, screen } = await runInTerminal(ADD);
      expect(code).toBe(1);
      expect(screen).toContain(FIX_FILE);
      expect(screen).not.toContain('both sides');
    });
  });

  describe('a proposed subnet', () => {
    it.each([
      [[5, 90], 255],
      [[5, 255], 4],
    ] as const)("lies outside the file's range %j", async (range, octet) => {
      const { run } = await startCluster({ file: configOf(range) });
      expect((await run(`add ${FILE_FLAGS} --yes`)).code).toBe(0);
      expect(Object.keys(await client.keys())).toContain(leaseKey(octet));
      expect(readRange(await readConfig())).toEqual(range);
    });

    it.each([
      `add ${FILE_FLAGS} --yes`,
      `add ${FILE_FLAGS} --keep-range --yes`,
      `add 10.244.47.0/24 ${FILE_FLAGS} --yes`,
    ])("is missing from `%s` if the file's range fills the network", async (line) => {
      const screen = await (await startCluster({ file: configOf() })).runRefused(line);
      expect(screen).toContain("No subnet is free outside the file's allocation range");
      expect(screen).not.toContain('such as');
    });
  });
});

describe('before etcd is contacted', () => {
  const UNREACHABLE = { ETCDCTL_ENDPOINTS: 'http://127.0.0.1:1' };
  const config = configOf([5, 90]);
  const run = (line: string, files: Record<string, string> = {}) =>
    runBuiltCli(line.split(' '), { cwd: temporaryFolder(files), env: UNREACHABLE, input: config });

  it.each([
    ['a misspelled key', config.replace('SubnetMax', 'SubnetMaxx')],
    ['a syntax error', config.replace(/\}$/, ',}')],
    ['a byte order mark', `\ufeff${config}`],
    ['a range that flannel rejects', config.replace('90.0', '90.7')],
    ['no text', ''],
  ])('a file with %s gets the findings of validate', async (_, text) => {
    const files = { 'net-conf.json': text };
    const validation = await run('validate net-conf.json', files);
    const [findings = ''] = validation.stdout.split('1 file checked');
    expect(findings).toContain('error');
    for (const line of [`${ADD} --yes`, DIFF])
      expect(await run(line, files)).toEndWith(3, { stderr: [findings] });
  });

  it.each([
    ['config.yaml', 'Network: 10.244.0.0/16\nSubnetMax: 10.244.90.0\nBackend:\n  Type: vxlan\n'],
    ['setup.sh', `#!/bin/sh\netcdctl set /coreos.com/network/config '${config}'\n`],
    ['map.yaml', `apiVersion: v1\nkind: ConfigMap\ndata:\n  net-conf.json: '${config}'\n`],
    ['site.yaml', DEFAULT_SITE_YAML],
    ['flannel-bigip.yaml', DEFAULT_SITE_YAML],
    ['-', config],
  ])('%s gets an error that says what is needed', async (name, text) => {
    const result = await run(`${ADD.replace('net-conf.json', name)} --yes`, { [name]: text });
    expect(result).toEndWith(3, { stderr: ['one flannel network config in JSON'] });
  });

  it('a missing file is named', async () => {
    expect(await run(`${ADD} --yes`)).toEndWith(3, { stderr: ['net-conf.json'] });
  });

  it.each(['--network 10.244.0.0/16', '--subnet-min 10.244.5.0', '--subnet-max 10.244.90.0'])(
    '%s is a usage error',
    async (flag) => {
      for (const line of [ADD, DIFF]) {
        const result = await run(`${line} ${flag}`, { 'net-conf.json': config });
        expect(result).toEndWith(64, { stderr: ['--network-config cannot be used with'] });
      }
    },
  );

  it.each([
    ['apply net-conf.json', 64],
    ['apply --file net-conf.json', 3],
    ['add --file net-conf.json', 64],
  ])('`%s` names the option', async (line, code) => {
    const result = await run(line, { 'net-conf.json': config });
    expect(result).toEndWith(code, { stderr: ['add --network-config'] });
  });

  it('`apply site.yaml` does not name the option', async () => {
    expect((await run('apply site.yaml')).stderr).not.toContain('--network-config');
  });
});
