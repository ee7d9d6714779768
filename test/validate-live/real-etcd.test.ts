// Acts on the last lines of `validate --live`, with both of etcd's stores.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { CONFIG_KEY, leaseKey, WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient, emptyBothStores } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { LEASE_VALUE } from '../support/sites.ts';
import { type Cluster, configOf, HEALTHY, leaseOfNode, subnetOf } from './cluster.ts';

const etcd = useEtcd({ v2: true });
const etcdWithoutV2 = useEtcd({ v2: false });
beforeEach(() => emptyBothStores(etcd));

async function fillStore(api: 'v2' | 'v3', cluster: Cluster, server = etcd) {
  const client = createEtcdTestClient(server, api);
  await client.put(CONFIG_KEY, cluster.config ?? WIDE_CONFIG);
  for (const node of cluster.nodes) await client.put(leaseKey(node), leaseOfNode(node), 3600);
  for (const octet of cluster.reserved ?? []) await client.put(leaseKey(octet), LEASE_VALUE);
}

function createFile(name: string, text: string, bigip = 100, server = etcd) {
  const cwd = temporaryFolder({ [name]: text });
  const line = `validate --live ${name} --strict --bigip-subnet ${subnetOf(bigip)} --endpoints ${server.endpoints.join()}`;
  return {
    cwd,
    validate: (flags = '') => runBuiltCli(`${line} ${flags}`.trim().split(' '), { cwd }),
    readFile: () => readFileSync(path.join(cwd, name), 'utf8'),
  };
}

describe.each([
  ['v2', 'v3'],
  ['v3', 'v2'],
] as const)('with the %s store', (api, otherApi) => {
  it.each([
    ['a new VNI', HEALTHY, HEALTHY.config.replace('"vxlan"', '"vxlan","VNI":2'), 100],
    ['a full range', { nodes: [1, 2], reserved: [3], config: configOf([1, 2]) }, HEALTHY.config, 3],
  ])('the printed --ignore accepts %s', async (_, cluster, file, bigip) => {
    await fillStore(api, cluster);
    const { validate, readFile } = createFile('net-conf.json', file, bigip);
    const failure = await validate();
    expect(failure).toEndWith(3);

    const [ignore] = /--ignore [\w-]+/.exec(failure.stdout) ?? [];
    expect(await validate(`${ignore} --fix`)).toEndWith(0);
    expect(readFile()).toBe(file);
  });

  it.each(['/atomic.io/network', 'atomic.io/network'])(
    'the printed --prefix finds the nodes under %s',
    async (prefix) => {
      await fillStore(api, { nodes: [23] });
      const client = createEtcdTestClient(etcd, api);
      const folder = api === 'v2' ? path.posix.join('/', prefix) : prefix;
      await client.put(`${folder}/config`, WIDE_CONFIG);
      await client.put(`${folder}/subnets/10.244.157.0-24`, leaseOfNode(157), 3600);
      const script = `etcdctl ${api === 'v2' ? 'set' : 'put'} ${prefix}/config '${WIDE_CONFIG}'\n`;
      const { validate, readFile } = createFile('setup.sh', script);

      const failure = await validate('--fix');
      expect(failure).toEndWith(3);
      expect(readFile()).toBe(script);

      const [flag] = /--prefix \S+\w/.exec(failure.stdout) ?? [];
      expect(await validate(`--fix ${flag}`)).toEndWith(0);
      expect(readFile()).toContain('"SubnetMin": "10.244.101.0"');
    },
  );

  it('a node that only the other store has is named, with the flag that checks it', async () => {
    await fillStore(api, HEALTHY);
    await fillStore(otherApi, { ...HEALTHY, nodes: [...HEALTHY.nodes, 95] });
    const { validate } = createFile('net-conf.json', configOf([1, 90]));

    const pass = await validate(`--etcd-api ${api}`);
    expect(pass).toEndWith(0, { stdout: ['Checked 3 nodes.', ': 10.244.95.0/24 (10.1.11.95).'] });
    expect(pass.stdout).not.toContain('every node');

    const [flag] = /--etcd-api v\d/.exec(pass.stdout) ?? [];
    expect(await validate(flag)).toEndWith(3, { stdout: ['excludes 1 node'] });
  });

  it("the manual's commands write what is not in etcd yet", async () => {
    await fillStore(api, { nodes: HEALTHY.nodes });
    const { cwd, validate } = createFile('net-conf.json', WIDE_CONFIG);
    expect(await validate('--fix')).toEndWith(0, { stdout: ['no lease for', 'not in etcd yet'] });

    const guide = readFileSync('docs/guides/ci.md', 'utf8').replaceAll('\\\n', '');
    const [add = ''] = /(?<=flannel-bigip )add .*/.exec(guide) ?? [];
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join() };
    expect(await runBuiltCli([...add.split(/ +/), '--yes'], { cwd, env })).toEndWith(0);
    expect((await validate()).stdout).toMatch(/every node keeps its subnet\.\n$/);
  });

  it('old copies in the other store get no line', async () => {
    await fillStore(api, HEALTHY);
    await fillStore(otherApi, { ...HEALTHY, reserved: [95, 100] });
    const result = await createFile('net-conf.json', HEALTHY.config).validate(`--etcd-api ${api}`);
    expect(result).toEndWith(0);
    expect(result.stdout).toMatch(/every node keeps its subnet\.\n$/);
  });
});

it('passes if the other store cannot be read', async () => {
  await fillStore('v3', HEALTHY, etcdWithoutV2);
  const { validate } = createFile('net-conf.json', HEALTHY.config, 100, etcdWithoutV2);
  expect(await validate('--etcd-api v3')).toEndWith(0, { stdout: ['every node'], stderr: '' });
});
