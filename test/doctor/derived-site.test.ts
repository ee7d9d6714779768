import { execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { bigipStoreJson, DEFAULT_TEST_NODES, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { ENTER } from '../support/cli/prompts.ts';
import { ETCD_READER_USER, enableV3Auth, FAST_BCRYPT_FLAG } from '../support/etcd/auth.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  connectThroughTunnel,
  ExistingSetup,
  NODES,
  PODS,
  putPool,
  serveCluster,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease } from '../support/sites.ts';

const startBigip = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;

/** Runs `init` and `apply`, and returns a setup in another directory, which has no site file. */
async function applySite(setup: ExistingSetup, initArgs: readonly string[], bigipKeys = '') {
  const flags = setup.flags.map((flag) => (flag.startsWith('https:') ? flag + bigipKeys : flag));
  expect(await setup.run(['init', '--yes', ...initArgs, ...flags])).toEndWith(0);
  expect(await setup.run(['apply', '--yes', ...setup.clusterFlags])).toEndWith(0);
  return new ExistingSetup(setup.devices, setup.clusterFlags, setup.readFile('store.json'));
}

describe('the site that doctor --bigip derives', () => {
  it('has the existing tunnel, although init recommends static routes for a new setup', async () => {
    const setup = connectThroughTunnel(await startBigip());
    expect((await setup.deriveSite()).bigips).toMatchObject([
      { subnet: '10.244.100.0/24', publicIP: '10.1.10.245', selfIP: '10.244.100.10' },
    ]);
    expect(await setup.diagnose()).toMatchObject({ code: 0, failures: [] });
  });

  it('has a tunnel that a site file could not manage', async () => {
    const bigip = await startBigip();
    bigip.put('auth/partition', { name: 'apps' });
    bigip.put('net/tunnels/vxlan', { name: 'overlay', port: 8472, floodingType: 'none' });
    const tunnel = { name: 'k8s-tunnel', partition: 'apps', profile: '/Common/overlay', key: 1 };
    bigip.put('net/tunnels/tunnel', { ...tunnel, localAddress: '10.1.10.245' });
    bigip.put('net/self', {
      name: 'pods',
      partition: 'apps',
      address: '10.244.100.10/16',
      vlan: '/apps/k8s-tunnel',
    });
    for (const { mac, number, subnet } of DEFAULT_TEST_NODES) {
      bigip.put('net/fdb/tunnel/~apps~k8s-tunnel/records', {
        name: mac,
        endpoint: `10.1.10.${number}`,
      });
      const ipAddress = subnet.replace(/0$/, '5');
      bigip.put('net/arp', { name: `k8s-${ipAddress}`, ipAddress, macAddress: mac });
    }
    putPool(bigip, 'web', Object.keys(PODS), 'up');

    const setup = new ExistingSetup([bigip], undefined, bigipStoreJson({ '10.244.100.0': MAC }));
    expect((await setup.deriveSite()).bigips).toMatchObject([
      { selfIP: '10.244.100.10', management: { partition: 'apps', tunnel: 'k8s-tunnel' } },
    ]);
    expect((await setup.diagnose()).failures).toEqual([]);
  });

  it("keeps etcd's allocation range, which fails if it includes the BIG-IP", async () => {
    const store = bigipStoreJson({ '10.244.100.0': MAC }).replace('10.244.99.0', '10.244.200.0');
    const setup = connectThroughTunnel(await startBigip(), store);
    const { code, failures } = await setup.diagnose();
    expect(code).toBe(2);
    expect(failures).toMatchObject([{ rule: 'range-includes-bigip' }]);

    for (const command of failures[0]?.fix ?? []) {
      expect(await setup.run([...command.split(' ').slice(1), '--yes'])).toEndWith(0);
    }
    expect((await setup.diagnose()).failures).toEqual([]);
  });

  it('reports a tunnel that was deleted although its lease remains', async () => {
    const setup = new ExistingSetup(
      [await startBigip()],
      undefined,
      bigipStoreJson({ '10.244.100.0': MAC }),
    );
    expect((await setup.diagnose()).failedIds).toEqual(['bigip-tunnel']);
  });

  it('ignores the lease of a BIG-IP that is not named', async () => {
    const store = bigipStoreJson({ '10.244.100.0': MAC, '10.244.101.0': OTHER_MAC });
    const report = await connectThroughTunnel(await startBigip(), store).diagnose();
    expect(report).toMatchObject({
      failures: [],
      nextStep: expect.stringMatching(/^No check failed, but doctor sent no client request/),
    });
  });

  it('fails if the lease has another MAC than the tunnel', async () => {
    const store = bigipStoreJson({ '10.244.100.0': OTHER_MAC });
    const { failures } = await connectThroughTunnel(await startBigip(), store).diagnose();
    expect(failures).toMatchObject([
      { id: 'etcd-bigip-lease', message: expect.not.stringContaining('site file') },
    ]);
  });

  it("has the tunnel of F5's guide, and the name of the BIG-IP's Node", async () => {
    const bigip = await startBigip();
    const macs = ['5a:7d:2e:91:00:97', '5a:7d:2e:91:00:98'] as const;
    configureVxlanManually(bigip, {
      records: { [macs[0]]: '10.1.10.151', [macs[1]]: '10.1.10.152' },
      arp: { '10.244.23.5': macs[0], '10.244.61.5': macs[1] },
    });
    putPool(bigip, 'web', Object.keys(PODS), 'up');
    const metadata = { name: 'bigip1', annotations: buildFlannelAnnotations('10.1.10.245', MAC) };
    const api = await serveFlannelCluster([
      ...NODES,
      { ...leaseNode(245, 100), metadata, status: {} },
    ]);

    const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
    expect((await setup.deriveSite()).bigips).toEqual([
      { name: 'bigip1', publicIP: '10.1.10.245', management: expect.anything() },
    ]);
    const report = await setup.diagnose();
    expect(report.failures).toEqual([]);
    expect(report.find('bigip-fdb')?.status).toBe('pass');
  });

  describe.each(['etcd', 'Kubernetes'])('with leases in %s', (store) => {
    const createSetup = async (devices: readonly BigIpSimulator[]) =>
      store === 'etcd' ? new ExistingSetup(devices) : (await serveCluster(devices)).setup;

    it('takes its name and route domain from the routes of an HA pair', async () => {
      const pair = [
        await startBigip({ hostname: 'a', peer: 'b', underlay: '10.1.10.245%2/24' }),
        await startBigip({
          hostname: 'b',
          peer: 'a',
          underlay: '10.1.10.246%2/24',
          failoverState: 'standby',
        }),
      ];
      const setup = await applySite(await createSetup(pair), ['--name', 'berlin']);
      const bigip = { mode: 'static-routes', management: { routeDomain: 2 } };
      expect(await setup.deriveSite()).toMatchObject({
        name: 'berlin',
        bigips: [
          { ...bigip, publicIP: '10.1.10.245' },
          { ...bigip, publicIP: '10.1.10.246' },
        ],
      });
      expect((await setup.diagnose()).failures).toEqual([]);

      const oneUnit = new ExistingSetup(pair.slice(0, 1), setup.clusterFlags);
      expect(await oneUnit.doctor()).toEndWith(0, { stdout: ['HA peer b, which was not checked'] });
    });

    it('has a tunnel without CIS, under the name in its owner tags', async () => {
      const keys =
        store === 'etcd'
          ? ',tunnel=overlay'
          : ',tunnel=overlay,subnet=10.244.100.0/24,selfIP=10.244.100.1';
      const original = await createSetup([await startBigip()]);
      const setup = await applySite(original, ['--name', 'berlin', '--without-cis'], keys);
      expect(await setup.deriveSite()).toMatchObject({
        name: 'berlin',
        bigips: [{ cis: false, management: { tunnel: 'overlay' } }],
      });
      expect((await setup.diagnose()).failures).toEqual([]);
    });
  });
});

describe("doctor --bigip without flannel's ConfigMap", () => {
  const NODE_MACS = ['5a:7d:2e:91:00:97', '5a:7d:2e:91:00:98'] as const;

  /** Builds a tunnel with port 4789, for Nodes that publish the given VNI. */
  async function createSetup(
    nodeVni: number | null,
    state: 'up' | 'unmonitored',
    tunnelVni = 4096,
  ) {
    const bigip = await startBigip({ role: 'manager' });
    configureVxlanManually(bigip, {
      port: 4789,
      key: tunnelVni,
      records: { [NODE_MACS[0]]: '10.1.10.151', [NODE_MACS[1]]: '10.1.10.152' },
      arp: { '10.244.23.5': NODE_MACS[0], '10.244.61.5': NODE_MACS[1] },
    });
    if (state === 'up') putPool(bigip, 'web', Object.keys(PODS), 'up');

    const vniField = nodeVni === null ? '' : `\\"VNI\\":${nodeVni},`;
    const nodes = JSON.parse(JSON.stringify(NODES).replaceAll('\\"VNI\\":1,', vniField));
    // Without a VNI in the annotations, only the pod IPs show that flannel stores its leases in Kubernetes.
    const pods = {
      ...PODS,
      '10.244.23.6': 'node-151',
      '10.244.23.7': 'node-151',
      '10.244.61.6': 'node-152',
    };
    const metadata = { name: 'bigip1', annotations: buildFlannelAnnotations('10.1.10.245', MAC) };
    const api = await serveFlannelCluster(
      [...nodes, { ...leaseNode(245, 100), metadata, status: {} }],
      [sliceOf('web', pods)],
    );
    api.configMaps.clear();
    return new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
  }

  it.each([
    [4096, 'UDP port 4789.', '--port 4789'],
    [null, 'UDP port 4789 and VNI 4096.', '--port 4789 --vni 4096'],
  ])('assumes what the Nodes do not publish (VNI %s)', async (nodeVni, assumed, initFlags) => {
    const report = await (await createSetup(nodeVni, 'unmonitored')).diagnose();
    expect(report.failures).toEqual([]);
    expect(report.checks).toContainEqual(
      expect.objectContaining({
        id: 'bigip-tunnel',
        status: 'warn',
        message: expect.stringContaining(`assumed to use the tunnel's ${assumed}`),
      }),
    );
    expect(report.nextStep).toContain(initFlags);
  });

  it('passes a tunnel that carries traffic, and still names the assumption', async () => {
    const report = await (await createSetup(4096, 'up')).diagnose();
    expect(report.checks).toContainEqual(
      expect.objectContaining({
        id: 'bigip-tunnel',
        status: 'pass',
        message: expect.stringContaining('assumed'),
      }),
    );
  });

  it("accepts Nodes that publish the tunnel's VNI modulo 65536", async () => {
    const report = await (await createSetup(34_464, 'unmonitored', 100_000)).diagnose();
    expect(report.failures).toEqual([]);
    expect(report.nextStep).toContain('--vni 100000');
  });

  it('fails if the Nodes publish another VNI', async () => {
    const { failures } = await (await createSetup(7, 'unmonitored')).diagnose();
    expect(failures[0]).toMatchObject({
      id: 'bigip-tunnel',
      message: expect.stringContaining('4096 instead of 7'),
    });
  });
});

describe('doctor --bigip in a dual-stack cluster', () => {
  const SUBNETS = [
    [151, 23],
    [152, 61],
  ] as const;

  async function createSetup(ipv6RoutedNodes: readonly number[]) {
    const bigip = await startBigip({ role: 'manager' });
    const vlan = bigip.list('net/self')[0]?.['vlan'];
    bigip.put('net/self', { name: 'underlay-v6', address: 'fd00:10::245/64', vlan });
    const nodes = SUBNETS.map(([number, subnet]) => {
      const [ipv4, ipv6] = [`10.1.10.${number}`, `fd00:10::${number}`];
      const podCIDRs = [`10.244.${subnet}.0/24`, `fd00:244:0:${subnet}::/64`];
      bigip.put('net/route', { name: `v4-${number}`, network: podCIDRs[0], gw: ipv4 });
      if (ipv6RoutedNodes.includes(number)) {
        bigip.put('net/route', { name: `v6-${number}`, network: podCIDRs[1], gw: ipv6 });
      }
      const node = leaseNode(number, subnet);
      const addresses = [ipv4, ipv6].map((address) => ({ type: 'InternalIP', address }));
      return { ...node, spec: { podCIDR: podCIDRs[0], podCIDRs }, status: { addresses } };
    });
    putPool(bigip, 'web', Object.keys(PODS), 'up');

    const api = await serveFlannelCluster(nodes);
    const config = {
      Network: '10.244.0.0/16',
      EnableIPv6: true,
      IPv6Network: 'fd00:244::/56',
      Backend: { Type: 'vxlan' },
    };
    api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', {
      'net-conf.json': JSON.stringify(config),
    });
    return new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
  }

  it('derives both self IPs', async () => {
    const setup = await createSetup([151, 152]);
    expect((await setup.deriveSite()).bigips).toMatchObject([
      { mode: 'static-routes', publicIP: '10.1.10.245', publicIPv6: 'fd00:10::245' },
    ]);
    expect((await setup.diagnose()).failures).toEqual([]);
  });

  it('fails for a missing IPv6 route, although the IPv4 members of the node are up', async () => {
    expect((await (await createSetup([151])).diagnose()).failures).toMatchObject([
      {
        message: expect.stringContaining('node-152 (fd00:244:0:61::/64)'),
        fix: [expect.stringContaining('gw fd00:10::152'), 'tmsh save sys config'],
      },
    ]);
  });
});

it('doctor --bigip names a pod whose Node object is gone, also from a support bundle', async () => {
  const api = await serveFlannelCluster(NODES, [
    sliceOf('web', { ...PODS, '10.244.77.5': 'node-177' }),
  ]);
  const setup = new ExistingSetup([await startBigip()], ['--kubeconfig', api.kubeconfig('admin')]);
  const { checks } = await setup.diagnose();
  expect(checks.map(({ message }) => message).join()).toContain('no Node object for node-177');

  expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
  const replay = await setup.run(['doctor', '--from', 'case.tar.gz', '-o', 'json']);
  expect(replay.stdout).toContain('no Node object for node-177');
});

describe('doctor --bigip with an etcd that requires a password', () => {
  const etcd = useEtcd({ args: [FAST_BCRYPT_FLAG] });
  const { user, password } = ETCD_READER_USER;
  beforeAll(() => {
    etcd.etcdctl(3, 'put', '/site/config', CONFIG_VALUE);
    enableV3Auth(etcd);
  });
  const createSetup = async () =>
    new ExistingSetup(
      [await startBigip()],
      ['--endpoints', etcd.endpoints.join(), '--prefix', '/site', '--user', user],
    );

  it('prompts for the password once', async () => {
    const { flags, folder, env } = await createSetup();
    const args = ['doctor', '--only', 'etcd-reachable', ...flags];
    const { code } = await runWithPromptsInProcess(args, folder, [['Password', password + ENTER]], {
      env,
    });
    expect(code).toBe(0);
  });

  it('reads the password from a pipe, also for a support bundle', async () => {
    const setup = await createSetup();
    const pipe = path.join(setup.folder, 'password');
    execFileSync('mkfifo', [pipe]);
    const writer = spawn('sh', ['-c', 'echo "$0" > "$1"', password, pipe]);
    onTestFinished(() => void writer.kill());

    expect(await setup.doctor(['bundle', 'case.tar.gz', '--password-file', pipe])).toEndWith(0);
    expect((await readSupportBundle('case.tar.gz', setup.folder)).etcd.state).toBe('read');
  });
});

describe('doctor --bigip with an etcd that serves both v2 and v3', () => {
  const etcd = useEtcd({ v2: true });

  async function createSetup(prefix: string, apis: readonly ('v2' | 'v3')[]) {
    for (const client of apis.map((api) => createEtcdTestClient(etcd, api))) {
      await client.put(`${prefix}/config`, CONFIG_VALUE);
      await client.put(`${prefix}/subnets/10.244.100.0-24`, LEASE_VALUE);
      for (const { subnet, number, mac } of DEFAULT_TEST_NODES) {
        await client.put(
          `${prefix}/subnets/${subnet}-24`,
          nodeLease(`10.1.10.${number}`, mac),
          86_400,
        );
      }
    }
    const { devices } = connectThroughTunnel(await startBigip());
    return new ExistingSetup(devices, [
      '--endpoints',
      etcd.endpoints.join(','),
      '--prefix',
      prefix,
    ]);
  }

  it.each(['v2', 'v3'] as const)('finds the leases in %s', async (api) => {
    const setup = await createSetup(`/${api}`, [api]);
    expect(await setup.doctor()).toEndWith(0, { stdout: [`etcd ${api}`, 'No check failed, but'] });
  });

  it('requires --etcd-api if both stores have keys', async () => {
    const setup = await createSetup('/both', ['v2', 'v3']);
    expect(await setup.doctor()).toEndWith(64, { stderr: ['--etcd-api v2'] });
    expect((await setup.diagnose(['--etcd-api', 'v2'])).find('etcd-reachable')?.message).toContain(
      'etcd v2',
    );
  });
});

describe('init on an existing setup', () => {
  it('says that CIS already maintains the routes, and what taking over means', async () => {
    const bigip = await startBigip();
    const { setup } = await serveCluster([bigip]);
    const runInit = async () => {
      const { stderr } = await setup.run(['init', '--yes', '--force', ...setup.flags]);
      return stderr.replace(/\s+/g, ' ');
    };
    bigip.put('net/route', {
      name: 'k8s-other-10.1.10.9',
      network: '10.244.23.0/24',
      gw: '10.1.10.9',
    });
    expect(await runInit()).not.toContain('CIS already maintains');

    bigip.put('net/route', {
      name: 'k8s-node-152-10.1.10.152',
      network: '10.244.61.0/24',
      gw: '10.1.10.152',
    });
    expect(await runInit()).toMatch(/CIS already maintains the routes.*watch` must then run/);
  });

  it("chooses static routes if only flannel's public IPs are in the BIG-IP's network", async () => {
    const nodeList = path.resolve('test/data/cases/internal-ip-in-pod-subnet.json');
    const setup = new ExistingSetup([await startBigip()], ['--node-list', nodeList]);
    expect(await setup.run(['init', '--yes', ...setup.flags])).toEndWith(0);
    expect(await setup.run(['diff'])).toEndWith(2, {
      stdout: ['2 static routes', '2/2 after apply'],
    });
  });
});
