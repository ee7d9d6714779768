import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { callsIn } from '../docs/command-lines.ts';
import { readPage } from '../docs/markdown.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { nodeLease } from '../support/sites.ts';

const PREFIX = '/coreos.com/network';
const CONFIG = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };
const BIGIP_COLLECTIONS = ['net/tunnels/vxlan', 'net/tunnels/tunnel', 'net/self', 'net/arp'];

interface TunnelPaths {
  readonly tunnel: string;
  readonly profile: string;
}

const USUAL_PATHS = { tunnel: '/Common/flannel_vxlan', profile: '/Common/overlay-profile' };
const RESERVED_NAME_PATHS = { ...USUAL_PATHS, tunnel: '/Common/k8s-tunnel' };

/** tmsh lists an object in `/Common` by its name. The listing has the full path of any other object. */
const toTmshName = (fullPath: string) => fullPath.replace(/^\/Common\/(?!.*\/)/, '');

const buildListing = ({
  tunnel,
  profile,
}: TunnelPaths) => `net tunnels vxlan ${toTmshName(profile)} {
    flooding-type none
    port otv
}
net tunnels tunnel ${toTmshName(tunnel)} {
    key 1
    local-address 10.1.10.245
    profile ${toTmshName(profile)}
}
net tunnels tunnel http-tunnel {
    description "Tunnel for http-explicit profile"
    profile tcp-forward
}
net tunnels tunnel other-cluster {
    key 7
    local-address 10.1.20.245
    profile ${toTmshName(profile)}
}
net self internal {
    address 10.1.10.245/24
    traffic-group traffic-group-local-only
    vlan internal
}
net self pods {
    address 10.244.100.10/16
    allow-service all
    traffic-group traffic-group-local-only
    vlan ${toTmshName(tunnel)}
}
`;

const etcd = useEtcd({ v2: true });
const startBigip = useBigipSimulators();

function splitPath(fullPath: string) {
  const [, partition = '', ...segments] = fullPath.split('/');
  const name = segments.pop() ?? '';
  return { name, partition, ...(segments.length > 0 && { subPath: segments.join('/') }) };
}

/** Starts a BIG-IP with the objects that `buildListing` shows for this cluster. */
async function startConfiguredBigip({ tunnel, profile }: TunnelPaths) {
  const bigip = await startBigip();
  const { partition } = splitPath(tunnel);
  if (partition !== 'Common') bigip.put('auth/partition', { name: partition });
  bigip.put('net/tunnels/vxlan', { ...splitPath(profile), port: 8472, floodingType: 'none' });
  bigip.put('net/tunnels/tunnel', {
    ...splitPath(tunnel),
    profile,
    key: 1,
    localAddress: '10.1.10.245',
  });
  bigip.put('net/self', {
    name: 'pods',
    partition,
    address: '10.244.100.10/16',
    vlan: tunnel,
    allowService: 'all',
  });
  bigip.save();
  return bigip;
}

/** Builds a manual setup. The BIG-IP has 10.244.100.0/24, node-151 has 10.244.23.0/24, and node-152 has a lease without TTL. */
async function createManualSetup(reservedNodeSubnet: string, paths: TunnelPaths = USUAL_PATHS) {
  const bigip = await startConfiguredBigip(paths);
  const listing = buildListing(paths);
  const api = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => api.stop());

  const lease = (subnet: string, ip: string, mac: string, expires: boolean) => ({
    [`${PREFIX}/subnets/${subnet}-24`]: { value: nodeLease(ip, mac), expires },
  });
  const store = createEtcdTestClient(etcd, 'v2');
  await store.fill({
    [`${PREFIX}/config`]: { value: JSON.stringify(CONFIG), expires: false },
    ...lease('10.244.23.0', '10.1.10.151', '5a:7d:2e:91:0c:44', true),
    ...lease(reservedNodeSubnet, '10.1.10.152', '5a:7d:2e:91:0c:45', false),
    ...lease('10.244.100.0', '10.1.10.245', bigip.macOf(paths.tunnel) ?? '', false),
  });

  const cwd = temporaryFolder();
  writeFileSync(path.join(cwd, 'tmsh.txt'), listing);
  const env = {
    ETCDCTL_ENDPOINTS: etcd.endpoints.join(','),
    BIGIP_USERNAME: bigip.user,
    BIGIP_PASSWORD: bigip.password,
  };

  /** Runs the commands of a section of the manual, accepts their prompts, and expects that only `diff` finds something to do. */
  async function followSection(page: string, title: string): Promise<void> {
    const commands = readPage(page)
      .filter((section) => section.title === title)
      .flatMap(({ blocks }) => blocks)
      .flatMap((block) => (block.kind === 'fence' ? callsIn(block.text) : []));
    expect(commands.at(-1)).toEqual(['apply']);

    for (const command of commands) {
      const args = command.map((word) =>
        word
          .replace('https://10.1.1.245', `${bigip.url},fingerprint=${bigip.fingerprint}`)
          .replace('/etc/kubernetes/admin.conf', api.kubeconfig('admin')),
      );
      const confirmation = ['init', 'apply'].includes(args[0] ?? '') ? ['--yes'] : [];
      const input = args.includes('--tmsh') ? listing : '';
      const result = await runBuiltCli([...args, ...confirmation], { cwd, env, input });
      expect(result).toEndWith(args.join(' ') === 'diff' ? 2 : 0);
    }
  }

  return {
    bigip,
    followSection,
    kubeconfig: api.kubeconfig('admin'),
    bigipFlag: `--bigip=${bigip.url},fingerprint=${bigip.fingerprint}`,
    diffListing: () => runBuiltCli(['diff', '--tmsh'], { cwd, env, input: listing }),
    editSiteFile(edit: (text: string) => string) {
      const file = path.join(cwd, 'flannel-bigip.yaml');
      writeFileSync(file, edit(readFileSync(file, 'utf8')));
    },
    run: (...args: string[]) => runBuiltCli(args, { cwd, env }),
    readSiteFile: () => parse(readFileSync(path.join(cwd, 'flannel-bigip.yaml'), 'utf8')),
    async readState() {
      const { [`${PREFIX}/config`]: config, ...leases } = await store.keys();
      const bigipObjects = BIGIP_COLLECTIONS.map((collection) => bigip.list(collection));
      return structuredClone({ config: JSON.parse(config?.value ?? ''), leases, bigipObjects });
    },
  };
}

describe.each([
  ['docs/guides/flannel-site-file.md', 'Takeover with REST access'],
  ['docs/guides/flannel-site-file.md', 'Takeover without REST access'],
  ['docs/zh/quick-start.md', '可以使用 REST 接口'],
  ['docs/zh/quick-start.md', '无法使用 REST 接口'],
])('%s, %s', (page, title) => {
  it('leaves the BIG-IP and every lease unchanged, and narrows the range around the nodes', async () => {
    const setup = await createManualSetup('10.244.61.0');
    const before = await setup.readState();

    await setup.followSection(page, title);

    expect(setup.readSiteFile().bigips).toMatchObject([
      { subnet: '10.244.100.0/24', publicIP: '10.1.10.245', selfIP: '10.244.100.10' },
    ]);
    expect(await setup.readState()).toEqual({
      ...before,
      config: { ...CONFIG, SubnetMin: '10.244.1.0', SubnetMax: '10.244.99.0' },
    });
    expect(await setup.run('diff')).toEndWith(0);
  });

  it("keeps the range if nodes have subnets on both sides of the BIG-IP's", async () => {
    const setup = await createManualSetup('10.244.161.0');
    const before = await setup.readState();

    await setup.followSection(page, title);

    expect(await setup.readState()).toEqual(before);
    expect(await setup.run('validate', '--fix')).toEndWith(0);
    expect(await setup.run('diff')).toEndWith(0);
  });

  it('keeps a tunnel whose name starts with k8s', async () => {
    const setup = await createManualSetup('10.244.161.0', RESERVED_NAME_PATHS);
    const before = await setup.readState();

    await setup.followSection(page, title);

    expect(setup.readSiteFile().bigips).toMatchObject([{ selfIP: '10.244.100.10' }]);
    expect(await setup.readState()).toEqual(before);
    expect(setup.bigip.list('net/route')).toEqual([]);
  });
});

describe('a tunnel name that starts with k8s', () => {
  const IGNORE_LINE = 'ignore: [{ rule: tunnel-name-reserved, reason: The tunnel already exists }]';

  it('gets an ignore entry and a warning from init if the tunnel exists', async () => {
    const setup = await createManualSetup('10.244.61.0', RESERVED_NAME_PATHS);
    expect(await setup.run('init', setup.bigipFlag, '--yes')).toEndWith(0, {
      stderr: ['ignores the rule tunnel-name-reserved'],
    });
    expect(setup.readSiteFile()).toMatchObject({
      bigips: [{ management: { tunnel: 'k8s-tunnel' } }],
      ignore: [{ rule: 'tunnel-name-reserved', reason: expect.stringContaining('k8s-tunnel') }],
    });
  });

  it('is rejected by init for a new tunnel', async () => {
    const setup = await createManualSetup('10.244.61.0');
    const result = await setup.run('init', `${setup.bigipFlag},mode=vxlan,tunnel=k8s-new`, '--yes');
    expect(result).toEndWith(3, { stderr: ['[tunnel-name-reserved]'] });
  });

  it('is proposed together with the ignore entry that makes the site file valid', async () => {
    const setup = await createManualSetup('10.244.61.0', RESERVED_NAME_PATHS);
    expect(
      await setup.run('init', '--from-live', '--kubeconfig', setup.kubeconfig, '--yes'),
    ).toEndWith(0);
    expect(await setup.run('init', 'fill', '--tmsh-output', 'tmsh.txt')).toEndWith(0);
    const names = 'tunnel: k8s-tunnel, profile: overlay-profile';
    expect(await setup.diffListing()).toEndWith(0, { stdout: [names, IGNORE_LINE] });

    const { url, fingerprint } = setup.bigip;
    const access = `url: "${url}", fingerprint: "${fingerprint}"`;
    setup.editSiteFile((text) =>
      text.replace(/^ +selfIP:.*$/m, `$&\n    management: { ${access} }`),
    );
    expect(await setup.run('diff')).toEndWith(2, { stdout: [names, IGNORE_LINE] });

    setup.editSiteFile((text) => `${text.replace(access, `${access}, ${names}`)}${IGNORE_LINE}\n`);
    expect(await setup.run('validate')).toEndWith(0);
  });
});

describe.each([
  [{ ...USUAL_PATHS, tunnel: '/Common/net/overlay' }, 'it is in a subfolder'],
  [
    { ...USUAL_PATHS, tunnel: '/apps/overlay' },
    'its profile /Common/overlay-profile is in another partition',
  ],
])('the tunnel $tunnel, which a site file cannot manage', (paths, cause) => {
  const explanation = `cannot manage the tunnel ${paths.tunnel}, because ${cause}.`;

  it('is named by init, with the way to keep it', async () => {
    const setup = await createManualSetup('10.244.61.0', paths);
    expect(await setup.run('init', setup.bigipFlag, '--yes')).toEndWith(0, {
      stderr: [explanation, 'To keep the tunnel'],
    });
  });

  it('is named by init fill, and is left alone without REST access', async () => {
    const setup = await createManualSetup('10.244.161.0', paths);
    const before = await setup.readState();
    expect(
      await setup.run('init', '--from-live', '--kubeconfig', setup.kubeconfig, '--yes'),
    ).toEndWith(0);
    expect(await setup.run('init', 'fill', '--tmsh-output', 'tmsh.txt')).toEndWith(3, {
      stderr: [explanation],
    });
    expect(await setup.run('apply', '--yes')).toEndWith(0);
    expect(await setup.readState()).toEqual(before);
  });
});

describe('a Node whose lease has no TTL', () => {
  it('counts as a node, and fails doctor if its FDB record is missing', async () => {
    const setup = await createManualSetup('10.244.61.0');
    const records = 'net/fdb/tunnel/~Common~flannel_vxlan/records';
    setup.bigip.put(records, { name: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151' });
    await setup.followSection('docs/guides/flannel-site-file.md', 'Takeover with REST access');
    const diagnose = () => setup.run('doctor', '--only', 'etcd,bigip,nodes', '-o', 'json');
    const findFdbChecks = async () =>
      JSON.parse((await diagnose()).stdout).checks.filter(
        ({ id }: { id: string }) => id === 'bigip-fdb',
      );

    expect(await setup.run('diff')).toEndWith(0, {
      stdout: ['1/2 nodes', 'Not reachable: 10.244.61.0-24'],
    });
    expect(await findFdbChecks()).toMatchObject([
      { status: 'fail', message: expect.stringContaining('10.244.61.0/24') },
    ]);
    expect((await diagnose()).stdout).not.toContain('ethtool');

    setup.bigip.put(records, { name: '5a:7d:2e:91:0c:45', endpoint: '10.1.10.152' });
    expect(await setup.run('diff')).toEndWith(0, { stdout: ['2/2 nodes'] });
    expect(await findFdbChecks()).toMatchObject([{ status: 'pass' }]);
  });
});
