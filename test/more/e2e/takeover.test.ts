import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { callsIn } from '../../main/docs/command-lines.ts';
import { readPage } from '../../main/docs/markdown.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { runBuiltCli } from '../../support/cli/built-cli.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import { createEtcdTestClient } from '../../support/etcd/test-client.ts';
import { useEtcd } from '../../support/etcd/use-etcd.ts';
import { startApiServer } from '../../support/kubernetes/api-server.ts';
import { nodeObject } from '../../support/kubernetes/nodes.ts';
import { nodeLease } from '../../support/sites.ts';

const PREFIX = '/coreos.com/network';
const CONFIG = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };
const BIGIP_COLLECTIONS = ['net/tunnels/vxlan', 'net/tunnels/tunnel', 'net/self', 'net/arp'];

const LISTING = `net tunnels vxlan overlay-profile {
    flooding-type none
    port otv
}
net tunnels tunnel flannel_vxlan {
    key 1
    local-address 10.1.10.245
    profile overlay-profile
}
net tunnels tunnel http-tunnel {
    description "Tunnel for http-explicit profile"
    profile tcp-forward
}
net tunnels tunnel other-cluster {
    key 7
    local-address 10.1.20.245
    profile overlay-profile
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
    vlan flannel_vxlan
}
`;

const etcd = useEtcd({ v2: true });
const startBigip = useBigipSimulators();

/** Starts a BIG-IP with the objects that `LISTING` shows for this cluster. */
async function startConfiguredBigip() {
  const bigip = await startBigip();
  const partition = 'Common';
  const profile = { name: 'overlay-profile', partition, port: 8472, floodingType: 'none' };
  bigip.put('net/tunnels/vxlan', profile);
  bigip.put('net/tunnels/tunnel', {
    name: 'flannel_vxlan',
    partition,
    profile: '/Common/overlay-profile',
    key: 1,
    localAddress: '10.1.10.245',
  });
  bigip.put('net/self', {
    name: 'pods',
    partition,
    address: '10.244.100.10/16',
    vlan: '/Common/flannel_vxlan',
    allowService: 'all',
  });
  bigip.save();
  return bigip;
}

/** Builds a manual setup. The BIG-IP has 10.244.100.0/24, node-151 has 10.244.23.0/24, and node-152 has a lease without TTL. */
async function createManualSetup(reservedNodeSubnet: string) {
  const bigip = await startConfiguredBigip();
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
    ...lease('10.244.100.0', '10.1.10.245', bigip.macOf('/Common/flannel_vxlan') ?? '', false),
  });

  const cwd = temporaryFolder();
  writeFileSync(path.join(cwd, 'tmsh.txt'), LISTING);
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
      const input = args.includes('--tmsh') ? LISTING : '';
      const result = await runBuiltCli([...args, ...confirmation], { cwd, env, input });
      expect(result).toEndWith(args.join(' ') === 'diff' ? 2 : 0);
    }
  }

  return {
    followSection,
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
  ['docs/flannel-vxlan.md', 'Takeover with REST access'],
  ['docs/flannel-vxlan.md', 'Takeover without REST access'],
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
});
