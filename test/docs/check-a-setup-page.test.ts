import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { respondWith, useProbedShop } from '../doctor/probed-shop.ts';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { loadAs3Tenants } from '../support/bigip/as3.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { connectCluster, startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording, type Recording } from '../support/cis/recordings.ts';
import { useWatch } from '../support/cli/watch.ts';
import {
  connectThroughTunnel,
  ExistingSetup,
  NODES,
  PODS,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { ingressOf } from '../support/kubernetes/web-routes.ts';
import { startProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const startBigip = useBigipSimulators();
const startWatch = useWatch();
const createProbedShop = useProbedShop();

/** Lists the flannel-bigip commands in the sections with these titles, of the guides to diagnosis and to `watch`. */
function listCommands(...titles: string[]): string[][] {
  return ['docs/guides/diagnose.md', 'docs/guides/watch.md']
    .flatMap((page) => readPage(page))
    .filter(({ title }) => titles.includes(title))
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []));
}

/** Returns the first command of a section without `--bigip`, which the test's site adds. */
function readCommandWithoutBigip(title: string): string[] {
  const [command = []] = listCommands(title);
  expect(command).toContain('--bigip');
  return command.filter((word) => !['--bigip', 'https://10.1.1.245'].includes(word));
}

async function startSite(recording: Recording) {
  const site = await startRecordedSite(recording);
  onTestFinished(() => site.stop());
  return site;
}

it('with only a kubeconfig, the command finds a missing label', async () => {
  const site = await startSite(loadRecording('bad-no-f5cr-label'));
  const [command = []] = listCommands('With only a kubeconfig');
  const env = { KUBECONFIG: site.api.kubeconfig('admin') };

  expect(await new ExistingSetup([]).run(command, { env })).toEndWith(0, {
    stdout: ['f5cr=true', 'no BIG-IP was checked'],
  });
});

it('with an export, the command verifies traffic without a kubeconfig', async () => {
  const { device, folder } = await startSite(loadRecording('ok-vs-one-path'));
  const [command = []] = listCommands('With an export');
  const args = command.map((word) =>
    word.replace('https://10.1.1.245', `${device.url},ca=${device.ca}`),
  );

  expect(await new ExistingSetup([device]).run(args, { cwd: folder })).toEndWith(0, {
    stdout: ['1 resource published', 'Traffic is verified'],
  });
});

it('with a dump of etcd instead of an export, doctor verifies traffic', async () => {
  const device = await startBigip();
  const store = connectThroughTunnel(device).readFile('store.json');
  const entries = Object.entries<{ value: string }>(JSON.parse(store).keys);
  const dump = entries.map(([key, { value }]) => `${key}\n${value}\n`).join('');
  const setup = new ExistingSetup([device], ['--endpoints', 'file:dump.txt']);
  writeFileSync(path.join(setup.folder, 'dump.txt'), dump);

  expect(await setup.doctor()).toEndWith(0, { stdout: ['Traffic is verified'] });
});

describe('through an SSH tunnel', () => {
  /** Runs the page's command through a forwarded port, against a BIG-IP that has no pools and whose certificate is not for 127.0.0.1. */
  async function runThroughForwardedPort(cisUrl: string, trust: 'fingerprint' | 'ca') {
    const device = await startBigip({ certificate: 'misnamed', underlay: '192.0.2.5/24' });
    const [ownEntry] = device.list('cm/device');
    device.put('cm/device', {
      ...ownEntry,
      name: 'bigip-1.example.com',
      managementIp: '10.1.1.245',
    });
    const forward = await startProxy(device.url);
    onTestFinished(() => forward.stop());

    const objectsJson = JSON.stringify(loadRecording('ok-vs-one-path').objects);
    const api = await serveFlannelCluster([]);
    api.addObjects(JSON.parse(objectsJson.replaceAll('https://127.0.0.1:8443', cisUrl)));

    const [command = []] = listCommands('Through an SSH tunnel');
    const args = command.map((word) =>
      word
        .replace('127.0.0.1:8443', forward.host)
        .replace('fingerprint=FINGERPRINT', `${trust}=${device[trust]}`),
    );
    return new ExistingSetup([device]).run([...args, '--kubeconfig', api.kubeconfig('admin')]);
  }

  it.each(['https://10.1.1.245', 'https://bigip-1.example.com', 'https://192.0.2.5'])(
    'the command finds an unpublished resource of the CIS for %s',
    async (cisUrl) => {
      expect(await runThroughForwardedPort(cisUrl, 'fingerprint')).toEndWith(0, {
        stdout: ['Not published: VirtualServer/shop/front'],
      });
    },
  );

  it('the command does not compare the resources of a CIS that uses a DNS alias', async () => {
    const { stdout } = await runThroughForwardedPort('https://lb.example.com', 'fingerprint');
    expect(stdout).toContain('Connected to bigip-1');
    expect(stdout).not.toContain('Not published');
  });

  it('the CA does not replace the fingerprint', async () => {
    const result = await runThroughForwardedPort('https://10.1.1.245', 'ca');
    expect(result).toEndWith(2, { stdout: ['certificate is not valid for 127.0.0.1'] });
  });
});

it('with access to both, the commands find a missing route, and change nothing', async () => {
  const bigip = await startBigip({ isAnswering: (address) => !address.startsWith('10.244.61.') });
  bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
  putPool(bigip, '/Common/web', [
    { address: '10.244.23.5', port: 8080, state: 'up' },
    { address: '10.244.61.5', port: 8080, state: 'down' },
  ]);
  putVirtualServer(bigip, '/Common/web_vs', { pool: '/Common/web' });
  const api = await serveFlannelCluster(NODES, [sliceOf('web', PODS)]);
  api.lists.set('/api/v1/services', [serviceOf('web')]);
  const setup = new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
  const commands = listCommands('With access to both', 'Monitor without writing');
  const [doctor = [], init = [], watchArgs = []] = commands.map((args) =>
    [...args, ...setup.clusterFlags].map((word) =>
      word
        .replace('https://10.1.1.245', `${bigip.url},fingerprint=${bigip.fingerprint}`)
        .replace(':9100', ':0'),
    ),
  );
  expect(commands).toHaveLength(3);

  for (const args of [doctor, ['doctor', 'trace', 'shop/web', ...doctor.slice(1)]]) {
    expect(await setup.run(args)).toEndWith(2, {
      stdout: ['shop/web', 'No correct route to node-152'],
    });
  }
  expect(await setup.run([...init, '--yes'])).toEndWith(0);
  const watch = startWatch(watchArgs, { cwd: setup.folder, env: setup.env });
  await waitUntil('watch to log the missing route', () => /Would .*node-152/.test(watch.stderr()));
  await watch.stop();

  expect(listWriteRequests(bigip).filter((request) => request !== 'POST util/ping')).toEqual([]);
});

it('the trace of a URL finds a missing route, and so does a support bundle without any access', async () => {
  const { objects, acceptedTenants } = loadRecording('ok-vs-one-path');
  const device = await startBigip({
    underlay: '192.0.2.5/24',
    isAnswering: (address) => !address.startsWith('10.244.2.'),
  });
  device.put('net/route', { name: 'worker-1', network: '10.244.1.0/24', gw: '192.0.2.11' });
  loadAs3Tenants(device, acceptedTenants);
  const site = await connectCluster(device, objects);
  onTestFinished(() => site.api.stop());
  putPool(device, '/k8s/Shared/web_ui_80_shop_shop_example_test', [
    { address: '10.244.1.10', port: 8080, state: 'up' },
    { address: '10.244.2.10', port: 8080, state: 'down' },
  ]);
  const missingRoute = { stdout: ['bigip-routes', 'cannot reach the pods on worker-2'] };

  expect(await site.run(...readCommandWithoutBigip('Trace one URL'))).toEndWith(2, missingRoute);

  expect(await site.run(...readCommandWithoutBigip('Create a support bundle'))).toEndWith(0);
  const [, ...offlineCommands] = listCommands('Create a support bundle');
  expect(offlineCommands).toHaveLength(2);
  for (const args of offlineCommands)
    expect(await site.runOffline(...args)).toEndWith(2, missingRoute);
});

it('the trace through an ingress controller finds a Service without a ready pod', async () => {
  const site = await startSite(loadRecording('ok-ingresslink'));
  const unreadyPod = {
    addresses: ['10.244.1.30'],
    targetRef: { kind: 'Pod' },
    conditions: { ready: false },
  };
  site.api.addObjects([
    ingressOf({ '/cart': 'cart' }, { address: '198.51.100.25' }),
    serviceOf('cart'),
    { ...sliceOf('cart', {}), endpoints: [unreadyPod] },
  ]);

  expect(await site.run(...readCommandWithoutBigip('Through an ingress controller'))).toEndWith(2, {
    stdout: ['shop/cart has no ready pod'],
  });
});

it('the trace with real requests finds an application that fails behind working hops', async () => {
  const { trace, port } = await createProbedShop(respondWith(503));
  const [, , url, ...flags] = readCommandWithoutBigip('With real requests');

  expect(await trace(`${url}:${port}`, '--address', '127.0.0.1', ...flags)).toEndWith(2, {
    stdout: ['HTTP 503', 'no broken hop in its configuration'],
  });
});
