import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../../../src/flannel/annotations.ts';
import type { BigIpSimulator } from '../../../support/bigip/device.ts';
import { configureVxlanManually } from '../../../support/bigip/manual-setup.ts';
import { bigipStoreJson, DEFAULT_TEST_NODES, TUNNEL_MACS } from '../../../support/bigip/site.ts';
import { useBigipSimulators } from '../../../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../../../support/cli/built-cli.ts';
import { ENTER } from '../../../support/cli/prompts.ts';
import { ExistingSetup, putPool, serveFlannelCluster } from '../../../support/existing-setup.ts';
import { FastForwardClock } from '../../../support/fast-forward-clock.ts';
import { leaseNode } from '../../../support/kubernetes/nodes.ts';
import { sliceOf } from '../../../support/kubernetes/slices.ts';
import {
  buildCluster,
  type ClusterShape,
  UNSUPPORTED_CLUSTERS,
} from '../../../support/kubernetes/unsupported-clusters.ts';

const startBigip = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const NODES = [leaseNode(151, 23), leaseNode(152, 61)];
const PODS = { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' };

const listFiles = (folder: string) => readdirSync(folder, { recursive: true }).toSorted();
const countLogins = ({ requests }: BigIpSimulator) =>
  requests.filter(({ path }) => path.includes('authn/login')).length;

/** Creates the tunnel of F5's guide, with the entries that CIS writes and a healthy pool. */
function connectThroughTunnel(
  bigip: BigIpSimulator,
  store = bigipStoreJson({ '10.244.100.0': MAC }),
) {
  configureVxlanManually(bigip, {
    records: { [NODE_1.mac]: '10.1.10.151', [NODE_2.mac]: '10.1.10.152' },
    arp: { '10.244.23.5': NODE_1.mac, '10.244.61.5': NODE_2.mac },
  });
  putPool(bigip, 'web', Object.keys(PODS), 'up');
  return new ExistingSetup([bigip], undefined, store);
}

async function serveCluster(devices: readonly BigIpSimulator[], user = 'admin') {
  const api = await serveFlannelCluster(NODES, [sliceOf('web', PODS)]);
  return { api, setup: new ExistingSetup(devices, ['--kubeconfig', api.kubeconfig(user)]) };
}

/** Runs `init` and `apply`, and returns a setup in another directory, which has no site file. */
async function applySite(setup: ExistingSetup, initArgs: readonly string[], bigipKeys = '') {
  const flags = setup.flags.map((flag) => (flag.startsWith('https:') ? flag + bigipKeys : flag));
  expect(await setup.run(['init', '--yes', ...initArgs, ...flags])).toEndWith(0);
  expect(await setup.run(['apply', '--yes', ...setup.clusterFlags])).toEndWith(0);
  return new ExistingSetup(setup.devices, setup.clusterFlags, setup.readFile('store.json'));
}

describe('doctor --bigip is read-only', () => {
  it.each(['etcd', 'Kubernetes'])(
    'writes no file and sends only reads, with leases in %s',
    async (store) => {
      const bigip = await startBigip();
      const { api, setup: kubernetesSetup } = await serveCluster([bigip]);
      configureVxlanManually(bigip);
      putPool(bigip, 'web', Object.keys(PODS), 'down');
      const etcdFlags = ['--endpoints', 'file:store.json', ...kubernetesSetup.clusterFlags];
      const setup = store === 'etcd' ? new ExistingSetup([bigip], etcdFlags) : kubernetesSetup;
      const before = [listFiles(setup.folder), setup.readFile('store.json')];

      expect(await setup.doctor()).toEndWith(2);

      expect([listFiles(setup.folder), setup.readFile('store.json')]).toEqual(before);
      expect(listFiles(setup.home)).toEqual([]);
      expect([...api.methods]).toEqual(['GET']);
      const otherRequests = bigip.requests
        .filter(({ method }) => method !== 'GET')
        .map(({ method, path }) => `${method} ${path}`)
        .filter(
          (line) =>
            !/^\w+ \/mgmt\/shared\/(authn\/login|authz\/tokens\/)|^POST \/mgmt\/tm\/util\/(ping|bash)$/.test(
              line,
            ),
        );
      expect(otherRequests).toEqual([]);
      expect(bigip.shellCommands).toEqual(
        expect.arrayContaining([expect.stringContaining('show net tunnels')]),
      );
      expect(
        bigip.shellCommands.filter((command) => !/^-c 'tmsh -c "show [^;"]*"'$/.test(command)),
      ).toEqual([]);
      expect([bigip.saves, ...bigip.tokens]).toEqual([0]);
    },
  );

  it("reports the tunnel's MAC as not checked for a read-only role", async () => {
    const report = await connectThroughTunnel(await startBigip({ role: 'manager' })).diagnose();
    expect(report.failures).toEqual([]);
    expect(report.find('etcd-bigip-lease')).toMatchObject({
      status: 'skip',
      message: expect.stringContaining('MAC'),
    });
    expect(report.find('bigip-pools')?.status).toBe('pass');
  });

  it('works with a read-only role and permission to list only Nodes', async () => {
    const bigip = await startBigip({ role: 'manager' });
    const { setup } = await serveCluster([bigip], 'reader');
    for (const { number, subnet } of DEFAULT_TEST_NODES) {
      const gw = `10.1.10.${number}`;
      bigip.put('net/route', { name: `k8s-node-${number}-${gw}`, network: `${subnet}/24`, gw });
    }
    const report = await setup.diagnose();
    expect(report.failures).toEqual([]);
    expect(report.find('bigip-to-pods')?.status).toBe('skip');
  });
});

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
    expect(report).toMatchObject({ failures: [], nextStep: 'Nothing to do.' });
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

describe('the report of doctor --bigip', () => {
  it('starts a fix with init, and the fix works as printed', async () => {
    const bigip = await startBigip();
    const { setup } = await serveCluster([bigip]);
    const { failures, nextStep } = await setup.diagnose();
    expect(nextStep).toContain(`flannel-bigip doctor ${setup.flags.join(' ')}`);

    const commands = (failures[0]?.fix ?? []).map((command) => command.split(' ').slice(1));
    expect(commands.map(([name]) => name)).toEqual(['init', 'apply']);
    for (const args of commands) expect(await setup.run([...args, '--yes'])).toEndWith(0);

    putPool(bigip, 'web', Object.keys(PODS), 'up');
    expect(await setup.diagnose()).toMatchObject({ code: 0, nextStep: 'Nothing to do.' });
  });

  it('is the same from a support bundle, and has the next step in text and HTML', async () => {
    const { setup } = await serveCluster([await startBigip()]);
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    const replay = await setup.run(['doctor', '--from', 'case.tar.gz', ...setup.clusterFlags]);
    expect(replay).toEndWith(2, { stdout: ['Next step:'] });
    expect(replay.stdout).toBe((await setup.doctor()).stdout);
    expect(await setup.doctor(['-o', 'html'])).toEndWith(2, { stdout: ['<h2>Next step</h2>'] });
    expect(await setup.doctor(['-o', 'junit'])).toEndWith(2, { stdout: ['<failure'] });
  });

  it('has only the checks that --only selects', async () => {
    const report = await connectThroughTunnel(await startBigip()).diagnose(['--only', 'bigip-fdb']);
    expect(report.checks).toMatchObject([{ id: 'bigip-fdb', status: 'pass' }]);
  });

  it('reports a missing lease with --only etcd', async () => {
    const setup = connectThroughTunnel(await startBigip(), bigipStoreJson());
    expect((await setup.diagnose(['--only', 'etcd'])).failedIds).toEqual(['etcd-bigip-lease']);
  });

  it('notices a tunnel that is created during --wait', async () => {
    const bigip = await startBigip();
    const setup = new ExistingSetup([bigip], undefined, bigipStoreJson({ '10.244.100.0': MAC }));
    bigip.before(() => {
      if (countLogins(bigip) < 2) return;
      bigip.before(null);
      bigip.put('net/tunnels/vxlan', { name: 'vx', port: 8472, floodingType: 'none' });
      bigip.put('net/tunnels/tunnel', {
        name: 'late',
        profile: '/Common/vx',
        key: 1,
        localAddress: '10.1.10.245',
      });
    });
    const args = ['--only', 'bigip-tunnel', '--wait', '2m'];
    const report = await setup.diagnose(args, { clock: new FastForwardClock() });
    expect(report.find('bigip-tunnel')).toMatchObject({
      status: 'pass',
      message: expect.stringContaining('/Common/late'),
    });
  });

  it.each(
    Object.entries(UNSUPPORTED_CLUSTERS as Record<string, ClusterShape>).filter(
      ([, { podIp }]) => podIp,
    ),
  )('judges the pools of a cluster with %s', async (name, shape) => {
    const { nodes, slices } = buildCluster(shape);
    const readySlices = JSON.parse(
      JSON.stringify(slices).replaceAll('"ready":false', '"ready":true'),
    );
    const api = await serveFlannelCluster(nodes, readySlices);
    if (shape.objects) api.lists.set(shape.objects.path, shape.objects.items);
    let isAnswering = true;
    const bigip = await startBigip({ isAnswering: () => isAnswering });
    const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
    const podIPs = slices.flatMap(({ endpoints }) =>
      endpoints.flatMap(({ addresses }) => addresses),
    );

    putPool(bigip, 'web', podIPs, 'up');
    const healthy = await setup.diagnose();
    expect(healthy).toMatchObject({ code: 0, nextStep: 'Nothing to do.' });
    expect(healthy.find('bigip-pools')?.status).toBe('pass');
    expect(healthy.find('bigip-routes')?.message).toContain(name);

    isAnswering = false;
    putPool(bigip, 'web', podIPs, 'down');
    const broken = await setup.diagnose();
    expect(broken.code).toBe(2);
    expect(JSON.stringify(broken.checks)).toContain('/Common/web');
    expect(JSON.stringify(broken)).not.toMatch(/flannel-bigip (init|apply)/);
  });

  it('waits for an API server that is still starting', async () => {
    const { api, setup } = await serveCluster([await startBigip()]);
    api.fail({ verb: 'list', times: 1, answer: 403 });
    const args = ['--only', 'nodes-reachable', '--wait', '1m'];
    expect(await setup.doctor(args, { clock: new FastForwardClock() })).toEndWith(0);
  });

  it('reads a node list from standard input', async () => {
    const setup = new ExistingSetup([await startBigip()], ['--node-list', '-']);
    const input = JSON.stringify({ kind: 'List', items: NODES });
    expect((await setup.diagnose([], { input })).find('nodes-reachable')?.status).toBe('pass');
  });
});

describe('the connection of doctor --bigip', () => {
  it('sends no request to a BIG-IP whose certificate is not trusted', async () => {
    const bigip = await startBigip({ selfSigned: true });
    const setup = new ExistingSetup([bigip]);
    const run = (value: string) => setup.run(['doctor', '--bigip', value, ...setup.clusterFlags]);
    expect(await run(bigip.url)).toEndWith(64, {
      stderr: [`--bigip ${bigip.url},fingerprint=${bigip.fingerprint}`],
    });
    expect(await run(`${bigip.url},fingerprint=${'00'.repeat(32)}`)).toEndWith(2, {
      stdout: ['First failure: bigip-reachable'],
    });
    expect(await run(`${bigip.url},ca=${bigip.otherCa}`)).toEndWith(2, {
      stdout: ['First failure: bigip-reachable'],
    });
    expect(bigip.requests).toEqual([]);
  });

  it('accepts a CA file, and warns once about --insecure', async () => {
    const bigip = await startBigip();
    const setup = connectThroughTunnel(bigip);
    expect(
      await setup.run(['doctor', '--bigip', `${bigip.url},ca=${bigip.ca}`, ...setup.clusterFlags]),
    ).toEndWith(0);
    const insecure = await setup.run([
      'doctor',
      '--bigip',
      bigip.url,
      '--insecure',
      ...setup.clusterFlags,
    ]);
    expect(insecure).toEndWith(0);
    expect(insecure.stderr.match(/--insecure disables/g)).toHaveLength(1);
  });

  it('does not repeat a rejected login, even with --wait', async () => {
    const [bigip, reference] = [await startBigip(), await startBigip()];
    const options = { env: { BIGIP_PASSWORD: 'wrong' }, clock: new FastForwardClock() };
    const report = await new ExistingSetup([bigip]).diagnose(['--wait', '2m'], options);
    expect(report.failedIds).toEqual(['bigip-reachable']);

    const initSetup = new ExistingSetup([reference]);
    await initSetup.run(['init', '--yes', ...initSetup.flags], options);
    expect(countLogins(bigip)).toBe(countLogins(reference));
  });

  it.each(['etcd', 'Kubernetes'])(
    'exits with 0 without credentials, with leases in %s',
    async (store) => {
      const bigip = await startBigip();
      const setup =
        store === 'etcd' ? connectThroughTunnel(bigip) : (await serveCluster([bigip])).setup;
      const report = await setup.diagnose([], { env: { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' } });
      expect(report).toMatchObject({
        code: 0,
        nextStep: expect.stringContaining('Set BIGIP_USERNAME'),
      });
      expect(report.checks.filter(({ status }) => status === 'warn')).toEqual([]);
    },
  );

  it('prompts once for the credentials', async () => {
    const bigip = await startBigip();
    const setup = connectThroughTunnel(bigip);
    const { code } = await runWithPromptsInProcess(['doctor', ...setup.flags], setup.folder, [
      ['User name for', bigip.user + ENTER],
      ['Password', bigip.password + ENTER],
    ]);
    expect(code).toBe(0);
  });

  it.each([
    [['--file', 'site.yaml'], 'file'],
    [['--from', 'case.tar.gz'], 'from'],
    [['--bigip', 'name=x'], 'has no management URL'],
    [['--bigip', 'https://admin:secret@127.0.0.1'], 'must not contain credentials'],
  ])('rejects %j', async (args, message) => {
    const result = await new ExistingSetup([await startBigip()]).doctor(args);
    expect(result).toEndWith(64, { stderr: [message] });
    expect(result.stderr).not.toContain('secret');
  });

  it('explains an etcd without a network config', async () => {
    const setup = new ExistingSetup([await startBigip()], ['--endpoints', 'file:empty.json']);
    expect(await setup.doctor()).toEndWith(1, { stderr: ['no valid flannel network config'] });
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
