/** The setups in test/data/cases rebuild public reports. Each runs with the site file that `init` writes, and with `doctor --bigip`. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { locateCaseFile, serveCaseCluster } from '../support/kubernetes/case-cluster.ts';

const startDevice = useBigipSimulators();

interface Case {
  readonly selfIp: string;
  /** Creates the objects on the BIG-IP. */
  readonly configure: (device: BigIpSimulator) => void;
  /** Matches the addresses that reply to the BIG-IP's pings. */
  readonly replying: RegExp;
  readonly initFlags?: readonly string[];
  /** Changes the site file that `init` has written. */
  readonly editSiteFile?: (text: string) => string;
  /** The result of `doctor`, with and without a site file. */
  readonly exitCode: 0 | 2;
  readonly exitCodeWithoutSiteFile?: 0 | 2;
  readonly says: readonly RegExp[];
  readonly neverSays?: RegExp;
}

function putPool(device: BigIpSimulator, name: string, ips: readonly string[], state: string) {
  const members = ips.map((address) => ({ name: `${address}:8080`, address, port: 8080, state }));
  device.put('ltm/pool', { name, monitor: '/Common/http', members });
}

/** Creates the routes to the nodes n1, n2 and so on. Node N has the subnet `PODS.N.0/24` and the address `NODES.2N`. */
function putRoutes(
  device: BigIpSimulator,
  owner: 'k8s' | 'manual',
  pods: string,
  nodes: string,
  count = 3,
) {
  for (let number = 1; number <= count; number++) {
    const gw = `${nodes}.2${number}`;
    device.put('net/route', {
      name: `${owner}-n${number}-${gw}`,
      network: `${pods}.${number}.0/24`,
      gw,
    });
  }
}

const listPods = (network: string, host: number) =>
  [1, 2, 3].map((node) => `${network}.${node}.${host}`);

const CASES = {
  'leftover-ovn-annotation': {
    selfIp: '10.54.0.245',
    configure: () => undefined,
    replying: /^10\.54\.0\.5[123]$/,
    initFlags: ['--network', '100.96.0.0/11'],
    exitCode: 2,
    says: [
      /! nodes-lease .*Kube-OVN.* on Node tkg-cp-x5d2k/,
      /First failure: bigip-routes\n.*tkg-cp-x5d2k \(100\.96\.0\.0\/24\)/,
    ],
  },
  'internal-ip-in-pod-subnet': {
    selfIp: '10.1.10.245',
    configure: () => undefined,
    replying: /^10\.1\.10\.2[12]$/,
    exitCode: 2,
    says: [/First failure: bigip-routes\n.* w1 \(10\.244\.1\.0\/24\), w2 \(10\.244\.2\.0\/24\)/],
    neverSays: /tunnel/,
  },
  'cis-static-routes': {
    selfIp: '10.44.10.5',
    configure(device) {
      putRoutes(device, 'k8s', '10.244', '10.44.10');
      putPool(device, 'web_8080_shop', listPods('10.244', 10), 'up');
    },
    replying: /^10\.44\.10\.2[123]$|^10\.244\.[123]\.(0|3|10)$/,
    exitCode: 0,
    says: [
      /✓ bigip-routes .*CIS maintains the routes/,
      /0 warnings/,
      /Traffic is verified for 1 pool on 3 nodes\. Not read: the Services, AS3 ConfigMaps\.\n$/,
    ],
    neverSays: /flannel-bigip apply/,
  },
  'calico-bgp': {
    selfIp: '10.43.20.5',
    configure(device) {
      device.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
      putPool(device, 'web_8080_shop', ['172.28.221.205', '172.28.180.5', '172.28.127.5'], 'up');
    },
    replying: /^10\.43\.20\.2[012]$|^172\.28\.(221\.20|180\.|127\.)[35]$/,
    exitCode: 0,
    says: [
      /✓ bigip-routes .*\(BGP\) maintains the routes/,
      /0 warnings/,
      /Traffic is verified for 1 pool on 3 nodes\. Not read: the Services, AS3 ConfigMaps\.\n$/,
    ],
    neverSays: /flannel-bigip apply/,
  },
  'tunnel-without-flannel-name': {
    selfIp: '10.45.20.4',
    configure(device) {
      configureVxlanManually(device, {
        localAddress: '10.45.20.4',
        address: '10.244.30.4/16',
        allowService: 'all',
      });
      putPool(device, 'web_8080_shop', listPods('10.244', 10), 'down');
    },
    replying: /^10\.45\.20\.2[123]$/,
    exitCode: 2,
    says: [
      /First failure: bigip-fdb\n.* n1 .* n2 .* n3 .*FDB records.*\n {2}Run CIS with --flannel-name=\/Common\/fl-tunnel\./,
      /\n1 failure,/,
    ],
    neverSays: /allowService|lockdown|caused by bigip-self-ip/,
  },
  'cilium-dead-pool': {
    selfIp: '10.47.10.5',
    configure(device) {
      putRoutes(device, 'manual', '10.207', '10.47.10');
      putPool(device, 'web_8080_shop', listPods('10.207', 10), 'down');
      putPool(device, 'dns_8080_kube_system', listPods('10.207', 3), 'up');
    },
    replying: /^10\.47\.10\.2[123]$|^10\.207\.([123]\.(3|110)|1\.50)$/,
    exitCode: 2,
    says: [
      /First failure: bigip-pools\n.*every member of pool \/Common\/web_8080_shop as down/,
      /Traffic is lost/,
    ],
    neverSays: /dns_8080_kube_system/,
  },
  'nodes-left-out': {
    selfIp: '10.49.10.5',
    configure(device) {
      putRoutes(device, 'manual', '10.244', '10.49.10', 2);
      putPool(device, 'web_8080_shop', ['10.244.1.10', '10.244.2.10'], 'up');
    },
    replying: /^10\.49\.10\.2[12]$|^10\.244\.[12]\.(0|3|10)$/,
    // The site file is older than CIS's node selector.
    editSiteFile: (text) => text.replace(/^ {2}ignoreNodes: .*\n/m, ''),
    // A derived site already ignores the Nodes that CIS leaves out.
    exitCode: 2,
    exitCodeWithoutSiteFile: 0,
    says: [/n3, n4.*--node-label-selector.*ignoreNodes.*edge!=yes/],
    neverSays: /has no Node object/,
  },
  'node-without-podcidr': {
    selfIp: '10.1.10.245',
    configure: (device) =>
      device.put('net/route', { name: 'w1', network: '10.21.0.0/25', gw: '10.1.10.21' }),
    replying: /^10\.1\.10\.2[12]$|^10\.21\.0\.0$/,
    exitCode: 2,
    says: [/First failure: nodes-lease\n {2}Node w2 has no podCIDR/],
  },
} satisfies Record<string, Case>;

type CaseName = keyof typeof CASES;

const WAYS = ['a site file', '--bigip'] as const;

async function startCase(name: CaseName) {
  const { selfIp, configure, replying, initFlags = [], editSiteFile }: Case = CASES[name];
  const network = { replying };
  const device = await startDevice({
    underlay: `${selfIp}/24`,
    macDelay: 0,
    isAnswering: (address) => network.replying.test(address),
  });
  configure(device);
  device.save();
  const api = await serveCaseCluster(name, device.url);
  const setup = new ExistingSetup([device], ['--kubeconfig', api.kubeconfig('admin')]);
  const init = async () => {
    const result = await setup.run([
      'init',
      '--yes',
      '--name',
      'site-a',
      ...setup.flags,
      ...initFlags,
    ]);
    expect(result).toEndWith(0);
    const file = 'flannel-bigip.yaml';
    if (editSiteFile)
      writeFileSync(path.join(setup.folder, file), editSiteFile(setup.readFile(file)));
    return result;
  };
  return { device, api, network, setup, init };
}

/** Starts a case, and returns the function that runs `doctor` on it in one of the two ways. */
async function startDoctor(name: CaseName, way: (typeof WAYS)[number]) {
  const started = await startCase(name);
  const { setup, init } = started;
  if (way === '--bigip') return { ...started, doctor: () => setup.doctor() };

  await init();
  return { ...started, doctor: () => setup.run(['doctor']) };
}

function listRoutes(device: BigIpSimulator): string[] {
  return device.list('net/route').map(({ network, gw }) => `${network} via ${gw}`);
}

describe.each(WAYS)('doctor with %s', (way) => {
  it.each(Object.keys(CASES) as CaseName[])('diagnoses %s', async (name) => {
    const { exitCode, exitCodeWithoutSiteFile = exitCode, says, neverSays }: Case = CASES[name];
    const { doctor, device } = await startDoctor(name, way);

    const result = await doctor();
    expect(result).toEndWith(way === '--bigip' ? exitCodeWithoutSiteFile : exitCode);
    for (const pattern of says) expect(result.stdout).toMatch(pattern);
    if (neverSays) expect(result.stdout).not.toMatch(neverSays);
    expect(listWriteRequests(device).filter((request) => !request.includes('util/ping'))).toEqual(
      [],
    );
  });

  it('passes for tunnel-without-flannel-name once CIS has written its entries', async () => {
    const { doctor, device, api, network } = await startDoctor('tunnel-without-flannel-name', way);
    for (const { spec } of api.deployments)
      spec?.template.spec?.containers[0]?.args?.push('--flannel-name=/Common/fl-tunnel');
    const pods = listPods('10.244', 10);
    for (const [index, ipAddress] of pods.entries()) {
      const macAddress = `6a:11:22:33:44:0${index + 1}`;
      const endpoint = `10.45.20.2${index + 1}`;
      device.put('net/fdb/tunnel/~Common~fl-tunnel/records', { name: macAddress, endpoint });
      device.put('net/arp', { name: `k8s-${ipAddress}`, ipAddress, macAddress });
    }
    putPool(device, 'web_8080_shop', pods, 'up');
    network.replying = /^10\.45\.20\.2[123]$|^10\.244\.[123]\.10$/;

    const result = await doctor();
    expect(result).toEndWith(0, {
      stdout: ['CIS maintains the records', 'Traffic is verified for 1 pool on 3 nodes.'],
    });
  });
});

describe('other commands', () => {
  it('leftover-ovn-annotation: apply creates three routes, and warns about the Node', async () => {
    const { init, setup, device } = await startCase('leftover-ovn-annotation');
    await init();
    expect(setup.readFile('flannel-bigip.yaml')).toContain('cni: pod-cidr');

    const result = await setup.run(['apply', '--yes']);
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).toMatch(/warning: .*Kube-OVN.* Node tkg-cp-x5d2k/);
    expect(listRoutes(device)).toEqual([
      '100.96.0.0/24 via 10.54.0.51',
      '100.96.1.0/24 via 10.54.0.52',
      '100.96.2.0/24 via 10.54.0.53',
    ]);
  });

  it('configmap-with-range: validate warns that the range allocates nothing', async () => {
    const result = await runCliFast(['validate', locateCaseFile('configmap-with-range')]);
    const stdout = ['SubnetMin', 'SubnetMax', 'SubnetLen'].map(
      (key) => `warning: ${key} does not affect the nodes' subnets`,
    );
    expect(result).toEndWith(0, { stdout });
  });

  it("internal-ip-in-pod-subnet: init chooses static routes, which lead to flannel's public IPs", async () => {
    const { init, setup, device, network } = await startCase('internal-ip-in-pod-subnet');
    await init();
    expect(await setup.run(['apply', '--yes'])).toEndWith(0);
    expect(listRoutes(device)).toEqual([
      '10.244.1.0/24 via 10.1.10.21',
      '10.244.2.0/24 via 10.1.10.22',
    ]);

    network.replying = /^10\.1\.10\.2[12]$|^10\.244\.[12]\.[015]$/;
    const stdout = ['Traffic is verified on 2 nodes.'];
    expect(await setup.run(['doctor'])).toEndWith(0, { stdout });
    expect(await setup.doctor()).toEndWith(0, { stdout });
  });

  it('cis-static-routes: init names CIS, and diff and apply say that they take over', async () => {
    const { init, setup } = await startCase('cis-static-routes');
    expect((await init()).stderr).toContain('CIS already maintains the routes');

    const stdout = [
      'CIS maintains the route to 10.244.1.0/24',
      'flannel-bigip takes over',
      'Keep `flannel-bigip watch` running',
    ];
    expect(await setup.run(['diff'])).toEndWith(2, { stdout });
    expect(await setup.run(['apply', '--yes'])).toEndWith(0, { stdout });
  });

  it('calico-bgp: diff counts the nodes as reachable, and apply needs --confirm', async () => {
    const { init, setup, device } = await startCase('calico-bgp');
    await init();
    expect(await setup.run(['diff'])).toEndWith(2, {
      stdout: ['3/3 nodes reachable. Traffic currently uses routes from BGP.'],
    });

    expect(await setup.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ['BGP', '--confirm site-a'],
    });
    expect(listRoutes(device)).toEqual([]);
    expect(await setup.run(['apply', '--confirm', 'site-a'])).toEndWith(0);
    expect(listRoutes(device)).toHaveLength(3);
  });

  it('nodes-left-out: doctor passes with the setting that it offers', async () => {
    const { init, setup } = await startCase('nodes-left-out');
    await init();
    const { stdout } = await setup.run(['doctor']);
    const [setting = ''] = /ignoreNodes: "?edge!=yes"?/.exec(stdout) ?? [];
    const siteFile = setup
      .readFile('flannel-bigip.yaml')
      .replace(/^kubernetes:\n/m, `$&  ${setting}\n`);
    writeFileSync(path.join(setup.folder, 'flannel-bigip.yaml'), siteFile);

    expect(await setup.run(['doctor'])).toEndWith(0, {
      stdout: ['Traffic is verified for 1 pool on 2 nodes.'],
    });
  });
});
