import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const startBigip = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

const listGatewayRoutes = () =>
  bigip.list('net/route').flatMap(({ network, gw }) => (gw ? network : []));

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  bigip = await startBigip();
  const partition = 'Common';
  const vlan = '/Common/overlay';
  bigip.put('net/self', { partition, name: 'overlay', address: '10.1.6.34/24', vlan });
  bigip.put('net/route', { partition, name: 'pods', network: '10.244.0.0/16', tmInterface: vlan });
  const members = [{ name: '10.244.23.5:80', address: '10.244.23.5', state: 'up' }];
  bigip.put('ltm/pool', { partition, name: 'web', members });
  site = new BigIpSite([bigip], {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('reader')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`,
  });
});
afterEach(() => api.stop());
const startWatch = useWatch();

describe('a wider route that carries traffic to pods', () => {
  it('is named by diff, doctor and list, and apply needs confirmation to bypass it', async () => {
    expect((await site.run(['diff'])).stdout).toContain(
      '2/2 nodes routed. Traffic currently uses the existing route /Common/pods.',
    );
    const { checks } = JSON.parse((await site.run(['doctor', '-o', 'json'])).stdout);
    expect(checks).toContainEqual(expect.objectContaining({ rule: 'wider-route', status: 'pass' }));
    expect(checks).toContainEqual(
      expect.objectContaining({
        id: 'bigip-self-ip',
        message: expect.stringMatching(/from 10\.1\.6\.34 .*10\.1\.6\.34\/32.*10\.1\.10\.245\/32/),
      }),
    );
    expect((await site.run(['list', 'bigip'])).stdout).toMatch(/\/16 +\/Common\/overlay/);

    expect((await site.run(['apply', '--yes'])).code).not.toBe(0);
    expect(listGatewayRoutes()).toEqual([]);
    expect(await site.run(['apply', '--confirm', 'site-b'])).toEndWith(0);
    expect(listGatewayRoutes()).toHaveLength(2);
  });

  it('needs confirmation even if another pool is deleted between two pages', async () => {
    // The pool with live traffic follows these, so a shift by one position can hide it.
    for (let index = 0; index < 500; index++) bigip.put('ltm/pool', { name: `idle-${index}` });
    let pageCount = 0;
    bigip.before(({ path }) => {
      if (path.endsWith('/net/route')) {
        pageCount = 0;
        bigip.put('ltm/pool', { name: 'idle-0' });
      }
      if (path.endsWith('/ltm/pool') && ++pageCount === 2) bigip.drop('ltm/pool/~Common~idle-0');
    });

    expect(await site.run(['apply', '--yes'])).toEndWith(64, { stderr: ['--confirm'] });
    expect(listGatewayRoutes()).toEqual([]);
  });

  it('keeps its live traffic under watch, which still serves the other nodes', async () => {
    const running = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await running.clock.advanceUntil('the report', () =>
      running.stderr().includes('Withholding routes'),
    );
    expect(running.stderr()).toContain('changes from 10.1.6.34 to 10.1.10.245');
    expect(listGatewayRoutes()).toEqual(['10.244.61.0/24']);
  });
});
