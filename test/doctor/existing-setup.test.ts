import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { bigipStoreJson, DEFAULT_TEST_NODES, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { ENTER } from '../support/cli/prompts.ts';
import {
  connectThroughTunnel,
  ExistingSetup,
  NODES,
  PODS,
  putPool,
  serveCluster,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import {
  buildCluster,
  type ClusterShape,
  UNSUPPORTED_CLUSTERS,
} from '../support/kubernetes/unsupported-clusters.ts';

const startBigip = useBigipSimulators();
const [MAC = ''] = TUNNEL_MACS;

const listFiles = (folder: string) => readdirSync(folder, { recursive: true }).toSorted();
const countLogins = ({ requests }: BigIpSimulator) =>
  requests.filter(({ path }) => path.includes('authn/login')).length;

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

describe('the report of doctor --bigip', () => {
  it('starts a fix with init, and the fix works as printed', async () => {
    const bigip: BigIpSimulator = await startBigip({
      isAnswering: () => bigip.list('net/route').length > 0,
    });
    const { setup } = await serveCluster([bigip]);
    const { failures, nextStep } = await setup.diagnose();
    expect(nextStep).toContain(`flannel-bigip doctor ${setup.flags.join(' ')}`);

    const commands = (failures[0]?.fix ?? []).map((command) => command.split(' ').slice(1));
    expect(commands.map(([name]) => name)).toEqual(['init', 'apply']);
    for (const args of commands) expect(await setup.run([...args, '--yes'])).toEndWith(0);

    putPool(bigip, 'web', Object.keys(PODS), 'up');
    expect(await setup.diagnose()).toMatchObject({
      code: 0,
      nextStep: expect.stringMatching(/^No check failed, but doctor sent no client request/),
    });
  });

  it('is the same from a support bundle, and has the next step in text and HTML', async () => {
    const { setup } = await serveCluster([await startBigip({ isAnswering: () => false })]);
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
  )('evaluates the pools of a cluster with %s', async (name, shape) => {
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
    expect(healthy).toMatchObject({
      code: 0,
      nextStep: expect.stringMatching(/^No check failed, but doctor sent no client request/),
    });
    expect(healthy.find('bigip-pools')?.status).toBe('pass');
    expect(healthy.find('bigip-routes')?.message).toContain(name);

    isAnswering = false;
    putPool(bigip, 'web', podIPs, 'down');
    const broken = await setup.diagnose();
    expect(broken.code).toBe(2);
    expect(JSON.stringify(broken.checks)).toContain('/Common/web');
    expect(JSON.stringify(broken)).not.toMatch(/flannel-bigip (init|apply)/);
  });

  it.each(['AWS VPC CNI', 'GKE'] as const)(
    'trusts the monitors if a cloud with %s drops pings',
    async (name) => {
      const { nodes, slices } = buildCluster(UNSUPPORTED_CLUSTERS[name]);
      const api = await serveFlannelCluster(nodes, slices);
      const bigip = await startBigip({ isAnswering: () => false });
      bigip.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.254' });
      putPool(
        bigip,
        'web',
        slices.flatMap(({ endpoints }) => endpoints.flatMap(({ addresses }) => addresses)),
        'up',
      );
      const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
      expect(await setup.doctor()).toEndWith(0, { stdout: ['Traffic is verified'] });
    },
  );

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

  describe('at a terminal, with an untrusted certificate', () => {
    const QUESTION = 'Trust this certificate for this run?';
    const diagnose = (setup: ExistingSetup, url: string, answer: string) =>
      runWithPromptsInProcess(
        ['doctor', '--bigip', url, ...setup.clusterFlags],
        setup.folder,
        [[QUESTION, `${answer}${ENTER}`]],
        { env: setup.env, columns: 300 },
      );

    it('runs the checks after a yes, and prints commands with the fingerprint', async () => {
      const bigip = await startBigip({ selfSigned: true, isAnswering: () => false });
      const { setup: setupWithoutRoutes } = await serveCluster([bigip]);
      const result = await diagnose(setupWithoutRoutes, bigip.url, 'y');
      expect(result).toEndWith(2);
      const [warning] = result.screen.split(QUESTION);
      expect(warning).toContain(bigip.fingerprint);
      expect(warning).not.toContain('site file');
      expect(bigip.requests).not.toEqual([]);
      expect(result.screen).toContain(`--bigip ${bigip.url},fingerprint=${bigip.fingerprint}`);
    });

    it('sends no request if the user only presses Enter', async () => {
      const bigip = await startBigip({ selfSigned: true });
      const result = await diagnose(new ExistingSetup([bigip]), bigip.url, '');
      expect(result).toEndWith(64);
      expect(result.screen).toContain('no credentials were sent');
      expect(bigip.requests).toEqual([]);
    });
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
    'fails only for the missing credentials, with leases in %s',
    async (store) => {
      const bigip = await startBigip();
      const setup =
        store === 'etcd' ? connectThroughTunnel(bigip) : (await serveCluster([bigip])).setup;
      const report = await setup.diagnose([], { env: { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' } });
      expect(report.code).toBe(2);
      expect(report.checks.filter(({ status }) => status === 'fail')).toMatchObject([
        { id: 'bigip-reachable', advice: expect.stringContaining('Set BIGIP_USERNAME') },
      ]);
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
