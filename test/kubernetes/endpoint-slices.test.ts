import { afterEach, beforeEach, expect, it } from 'vitest';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import { KubernetesProvider } from '../../src/providers/kubernetes/provider.ts';
import { systemClock } from '../../src/system-clock.ts';
import { BigIpSite, bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { siteFileHeader } from '../support/sites.ts';

const PAGE_SIZE = 250;
const startDevice = useBigipSimulators();
let api: ApiServer;

function readySlice(service: string, addresses: readonly string[]) {
  return sliceOf(service, Object.fromEntries(addresses.map((ip) => [ip, 'node-151'])));
}

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23)]);
  const pageWithoutPods = Array.from({ length: PAGE_SIZE }, (_, index) =>
    sliceOf(`idle-${index}`, {}),
  );
  const dnsPods = [11, 12, 13, 14, 15].map((host) => `10.244.23.${host}`);
  api.lists.set(ENDPOINT_SLICES_PATH, [
    ...pageWithoutPods,
    readySlice('dns', dnsPods),
    ...pageWithoutPods,
    readySlice('web', ['10.244.23.5', '10.244.23.6']),
  ]);
});
afterEach(() => api.stop());

it('a sample ends with the first page at which enough pods are known', async () => {
  const kubeconfig = api.kubeconfig('admin');
  const provider = new KubernetesProvider({
    kubeconfig,
    env: {},
    stderr: process.stderr,
    lendTerminal: null,
    timeout: 10_000,
    clock: systemClock,
    pods: 'sample',
  });
  const { pods, serviceSlices } = await provider.readClusterDetails(await provider.read());

  expect(pods).toMatchObject({ state: 'read', value: { length: 5 } });
  expect(serviceSlices).toBeUndefined();
});

it('doctor names stale and missing pool members, also from a support bundle', async () => {
  const bigip = await startDevice();
  const members = ['10.244.23.5', '10.244.23.77'].map((address) => ({
    name: `${address}:80`,
    address,
  }));
  bigip.put('ltm/pool', { name: 'shop', members });
  const siteFile = `${siteFileHeader('site-b')}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`;
  const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': siteFile });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  await site.run(['doctor', 'bundle', 'case.tar.gz']);

  for (const source of [[], ['--from', 'case.tar.gz']]) {
    const result = await site.run([
      'doctor',
      ...source,
      '--only',
      'bigip-pool-members',
      '-o',
      'json',
    ]);
    expect(result).toEndWith(0);
    expect(JSON.parse(result.stdout).checks).toMatchObject([
      { status: 'warn', message: expect.stringMatching(/10\.244\.23\.77 .* 10\.244\.23\.6 /) },
    ]);
  }
});

it.each([
  ['admin', 'warn', '10.244.23.6'],
  ['reader', 'skip', 'no permission to list endpointslices'],
])('with leases in etcd, the pool check as %s has status %s', async (user, status, text) => {
  const bigip = await startDevice();
  bigip.put('ltm/pool', {
    name: 'shop',
    members: [{ name: '10.244.23.5:80', address: '10.244.23.5' }],
  });
  const site = new BigIpSite([bigip], { 'store.json': bigipStoreJson({}) });

  const args = ['--kubeconfig', api.kubeconfig(user), '--only', 'bigip-pool-members', '-o', 'json'];
  const { checks } = JSON.parse((await site.run(['doctor', ...args])).stdout);
  expect(checks).toMatchObject([{ status, message: expect.stringContaining(text) }]);
});
