import { describe, expect, it } from 'vitest';
import { putPolicy, putPool, putVirtualServer } from '../support/bigip/applications.ts';
import type { AccountRestrictions } from '../support/bigip/restrictions.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const SLICES = '/apis/discovery.k8s.io/v1/endpointslices';
const POOL = '/k8s/Shared/web';
const PODS = { '10.244.23.5': 'node-151', '10.244.61.5': 'node-152' };
const MEMBERS = Object.keys(PODS).map((address) => ({ address, port: 8080 }));
const UP_MEMBERS = MEMBERS.map((member) => ({ ...member, state: 'up' as const }));

function buildLabelledService(name: string, tenant: string) {
  const labels = {
    'cis.f5.com/as3-tenant': tenant,
    'cis.f5.com/as3-app': 'Shared',
    'cis.f5.com/as3-pool': name,
  };
  return serviceOf(name, {}, { labels });
}

/** Creates a working site with the applications `web` and `cart`, each in its own partition. */
async function createSite() {
  const restrictions: AccountRestrictions = {};
  const device = await startDevice({ restrictions });
  const { site, server } = await createRoutedSite([device]);
  for (const name of ['k8s', 'team']) device.put('auth/partition', { name });
  putPool(device, POOL, UP_MEMBERS);
  putPolicy(device, '/k8s/Shared/paths', [POOL]);
  putVirtualServer(device, '/k8s/Shared/front', { policies: ['/k8s/Shared/paths'] });
  putPool(device, '/team/Shared/cart', [{ address: '10.244.77.5', port: 8080, state: 'up' }]);
  putVirtualServer(device, '/team/Shared/front', {
    pool: '/team/Shared/cart',
    destination: '192.0.2.81:443',
  });
  server.lists.set('/api/v1/services', [
    buildLabelledService('web', 'k8s'),
    buildLabelledService('cart', 'team'),
  ]);
  const setWebSlice = (slice: ReturnType<typeof sliceOf>) =>
    server.lists.set(SLICES, [slice, sliceOf('cart', { '10.244.77.5': 'node-153' })]);
  setWebSlice(sliceOf('web', PODS));

  const run = async (...args: string[]) => {
    const { code, stdout, stderr } = await site.run(['doctor', ...args]);
    return { code, text: (stdout + stderr).replace(/\s+/g, ' ') };
  };
  const diagnose = () => run('--only', 'bigip,nodes');
  const trace = (target: string) => run('trace', target);
  return { device, site, restrictions, setWebSlice, diagnose, trace };
}

const endsWith = (code: number, text = '') => ({ code, text: expect.stringContaining(text) });

it('an FQDN template does not serve in place of members that are down', async () => {
  const { device, trace } = await createSite();
  const template = { name: 'web.example.com:8080', address: 'any6', state: 'fqdn-up' };
  const members = [template, ...MEMBERS.map((member) => ({ ...member, state: 'down' }))];
  device.put('ltm/pool', { partition: 'k8s', subPath: 'Shared', name: 'web', members });
  const result = await trace(POOL);
  expect(result).toEqual(endsWith(2, 'loses all requests'));
  expect(result.text).not.toContain('any6');
});

it('a disabled virtual address disables its virtual server', async () => {
  const { device, trace } = await createSite();
  device.put('ltm/virtual-address', {
    partition: 'k8s',
    name: '192.0.2.80',
    address: '192.0.2.80',
    enabled: 'no',
  });
  expect(await trace(POOL)).toEqual(endsWith(2, 'disabled'));
});

it.each([false, true])(
  'a hidden partition proves no loss (remote account: %s)',
  async (isRemote) => {
    const { restrictions, diagnose, trace } = await createSite();
    Object.assign(restrictions, { partitions: ['k8s'], isRemote });
    expect(await diagnose()).toEqual(endsWith(0));
    const { text } = await trace('shop/cart');
    expect(text).toContain('Other partitions were not checked');
    expect(text).not.toContain('is not published');
  },
);

describe('a rejected $select', () => {
  it('is dropped from the request for the virtual servers', async () => {
    const { restrictions, trace } = await createSite();
    restrictions.rejectedSelect = 'ipProtocol';
    expect(await trace(POOL)).toEqual(endsWith(0, '/k8s/Shared/front'));
  });

  it('leaves open which virtual server has a policy', async () => {
    const { restrictions, diagnose, trace } = await createSite();
    restrictions.rejectedSelect = '';
    expect(await diagnose()).toEqual(endsWith(0, 'Cannot read the LTM policies'));
    expect(await trace(POOL)).toEqual(endsWith(0, 'selects the pool was not checked'));
  });
});

describe('a list with fewer objects than its totalItems', () => {
  it('is read to its end if only its pages are short', async () => {
    const { restrictions, diagnose } = await createSite();
    restrictions.maxPageSize = 2;
    expect(await diagnose()).toEqual(endsWith(0, 'Traffic is verified'));
  });

  it.each([
    ['ltm/pool', 0],
    ['ltm/pool', 1],
    ['ltm/virtual', 1],
    ['net/route', 2],
  ])('is named by doctor and trace if %s ends after %i', async (collection, limit) => {
    const { restrictions, diagnose, trace } = await createSite();
    restrictions.listLimits = { [collection]: limit };
    for (const { text } of [await diagnose(), await trace('shop/cart')]) {
      expect(text).toContain(`fewer objects for GET /mgmt/tm/${collection}`);
      expect(text).not.toMatch(/is lost|loses|not published/);
    }
  });

  it('makes watch report hidden pools, and monitor the others', async () => {
    const { site, restrictions } = await createSite();
    restrictions.listLimits = { 'ltm/pool': 1 };
    const watch = await startWatch(site);
    expect((await watch.untilLogged('Failed to read the pools'))['reason']).toContain('totalItems');
    await watch.untilMetric('pools_hidden{bigip="bigip-1"} 1');
    expect(await watch.fetchMetrics()).toContain(POOL);
  });
});

describe('a Service without a selector', () => {
  it.each([
    ['endpointslicemirroring-controller.k8s.io', '2/2'],
    ['operator.example.com', '2/2'],
    ['endpointslice-mirror-controller.k8s.ovn.org', '0/0'],
  ])('with a slice of %s has %s ready pods', async (controller, count) => {
    const { device, setWebSlice, trace } = await createSite();
    putPool(device, POOL, MEMBERS);
    setWebSlice(sliceOf('web', PODS, controller));
    expect((await trace(POOL)).text).toContain(`${count} pods ready`);
  });
});
