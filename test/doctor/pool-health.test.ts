import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Check } from '../../src/commands/doctor/pure/check.ts';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { siteFileHeader } from '../support/sites.ts';

const [WEB_POD, CMS_POD, OLD_POD] = ['10.244.23.5', '10.244.23.6', '10.244.23.77'];
const startDevice = useBigipSimulators();
let api: ApiServer;
let bigip: Awaited<ReturnType<typeof startDevice>>;

function readySlice(service: string, address: string) {
  return { ...sliceOf(service, { [address]: 'node-151' }), ports: [{ name: 'http', port: 8080 }] };
}

function createSite(extraKeys = ''): BigIpSite {
  const siteFile = `${siteFileHeader('site-b')}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
${extraKeys}
`;
  return new BigIpSite([bigip], { 'flannel-bigip.yaml': siteFile });
}

async function runChecks(ids: string, extraKeys = ''): Promise<Check[]> {
  const { stdout } = await createSite(extraKeys).run(['doctor', '--only', ids, '-o', 'json']);
  return JSON.parse(stdout).checks;
}

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23)]);
  api.lists.set(ENDPOINT_SLICES_PATH, [readySlice('web', WEB_POD), readySlice('cms', CMS_POD)]);
  bigip = await startDevice();
  expect(await createSite().run(['apply', '--yes'])).toEndWith(0);
  bigip.put('ltm/pool', { name: 'web', members: [{ address: WEB_POD, port: 8080, state: 'up' }] });
  bigip.put('ltm/pool', { name: 'empty', members: [] });
});
afterEach(() => api.stop());

it('doctor fails for a pool of old pod IPs, and passes once the site file ignores the pool', async () => {
  bigip.put('ltm/pool', {
    name: 'cms',
    members: [{ address: OLD_POD, port: 8080, state: 'down' }],
  });
  expect(await createSite().run(['doctor'])).toEndWith(2, { stdout: ['pool /Common/cms as down'] });

  expect(await createSite('ignorePools: [/Common/cms]').run(['doctor'])).toEndWith(0);
});

it('rejects an ignored pool that is not a full path', async () => {
  expect(await createSite('ignorePools: [cms]').run(['validate'])).toEndWith(3);
});

it.each([
  [{ port: 8080, state: 'checking' }, 'have no result yet'],
  [{ port: 8080, state: 'user-down' }, 'disabled or forced offline'],
  [{ port: 80, state: 'up' }, 'uses port 80,'],
  [{ name: 'cms-1:81', state: 'up' }, 'uses port 81,'],
  [{ name: 'fd00::5%2.82', state: 'up' }, 'uses port 82,'],
  [{ port: 0, state: 'up' }, '2 pools match'],
])('doctor reads the member %j', async (member, text) => {
  bigip.put('ltm/pool', { name: 'cms', members: [{ address: CMS_POD, ...member }] });
  const checks = await runChecks('bigip-pools,bigip-pool-members');
  expect(checks.map(({ message }) => message).join('\n')).toContain(text);
});

it("the suggested NetworkPolicy allows the SNAT pools of this cluster's virtual servers", async () => {
  bigip.put('ltm/pool', { name: 'intranet', members: [{ address: '192.0.2.7' }] });
  bigip.put('ltm/snat-translation', { name: 'second', address: '10.1.10.61' });
  bigip.put('ltm/snatpool', { name: 'web', members: ['/Common/10.1.10.60', '/Common/second'] });
  bigip.put('ltm/snatpool', { name: 'intranet', members: ['/Common/10.1.10.70'] });
  for (const name of ['web', 'intranet']) {
    const pool = `/Common/${name}`;
    bigip.put('ltm/virtual', { name, pool, sourceAddressTranslation: { type: 'snat', pool } });
  }
  bigip.put('ltm/virtual', {
    name: 'direct',
    pool: '/Common/web',
    sourceAddressTranslation: { type: 'none' },
  });

  const [{ message = '' } = {}] = await runChecks('bigip-self-ip');
  const allowed = [...message.matchAll(/cidr: "(.*?)"/g)].map(([, cidr]) => cidr);
  expect(allowed).toEqual(['10.1.10.245/32', '10.1.10.60/32', '10.1.10.61/32']);
  expect(message).toMatch(/no SNAT: \/Common\/direct$/);
});
