import { describe, expect, it } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup, NODES, serveFlannelCluster } from '../support/existing-setup.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { buildCluster, UNSUPPORTED_CLUSTERS } from '../support/kubernetes/unsupported-clusters.ts';

const startBigip = useBigipSimulators();

const WEB_IP = '10.244.23.5';
const API_IP = '10.244.61.5';

/** Serves two applications. The BIG-IP has a route to the node of shop/web, but not to that of shop/api. */
async function serveShop(): Promise<ExistingSetup> {
  const bigip = await startBigip({ isAnswering: (address) => !address.startsWith('10.244.61.') });
  bigip.put('net/route', { name: 'node-151', network: '10.244.23.0/24', gw: '10.1.10.151' });
  putPool(bigip, '/Common/web', [{ address: WEB_IP, port: 8080, state: 'up' }]);
  putPool(bigip, '/Common/api', [{ address: API_IP, port: 8080, state: 'down' }]);
  putVirtualServer(bigip, '/Common/web_vs', { destination: '192.0.2.80:443', pool: '/Common/web' });
  putVirtualServer(bigip, '/Common/api_vs', { destination: '192.0.2.81:443', pool: '/Common/api' });

  const api = await serveFlannelCluster(NODES, [
    sliceOf('web', { [WEB_IP]: 'node-151' }),
    sliceOf('api', { [API_IP]: 'node-152' }),
  ]);
  api.lists.set(
    '/api/v1/services',
    ['web', 'api', 'db'].map((name) => serviceOf(name)),
  );
  return new ExistingSetup([bigip], ['--kubeconfig', api.kubeconfig('admin')]);
}

describe('doctor trace', () => {
  it('exits with 0 for an application that works, and with 2 for any other', async () => {
    const setup = await serveShop();
    expect(await setup.run(['doctor', 'trace', ...setup.flags, 'shop/web'])).toEndWith(0, {
      stdout: [
        '/Common/web_vs (192.0.2.80:443)',
        'Service shop/web has 1 serving member and no broken hop',
      ],
    });
    expect(await setup.doctor(['trace', '192.0.2.81'])).toEndWith(2, {
      stdout: ['No correct route to node-152', 'Failed check: bigip-routes'],
    });
    expect(await setup.doctor(['trace', 'shop/db'])).toEndWith(2, {
      stdout: ['Service shop/db has no pool'],
    });
    expect(await setup.doctor(['trace', 'shop/wbe\u001b'])).toEndWith(2, {
      stderr: ['matches "shop/wbe\\u001b"'],
    });
  });

  it('prints the same JSON for a support bundle as for the live state', async () => {
    const setup = await serveShop();
    const live = await setup.doctor(['trace', 'shop/api', '-o', 'json']);
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    const bundled = await setup.run('doctor trace shop/api --from case.tar.gz -o json'.split(' '));

    expect(bundled).toEndWith(2);
    const { ok, message, pools } = JSON.parse(live.stdout);
    expect(pools).toMatchObject([{ pool: '/Common/api', loss: 'all', problem: 'no-path' }]);
    expect(JSON.parse(bundled.stdout)).toMatchObject({ ok, message, pools });
  });

  it('names the missing kubeconfig, and not --namespace, if there is nothing to read', async () => {
    const setup = await serveShop();
    const env = { KUBECONFIG: 'missing.yaml' };
    expect(await setup.run(['doctor', 'trace', 'web', '-n', 'shop'], { env })).toEndWith(64, {
      stderr: ['missing.yaml does not exist'],
    });
  });

  it('works with a site file', async () => {
    const setup = await serveShop();
    expect(await setup.run(['init', '--yes', ...setup.flags])).toEndWith(0);
    expect(await setup.run(['doctor', 'trace', 'shop/web', ...setup.clusterFlags])).toEndWith(0);
  });
});

describe('doctor ping --bigip', () => {
  it('pings a pod from the BIG-IP without a site file', async () => {
    const setup = await serveShop();
    expect(await setup.doctor(['ping', WEB_IP])).toEndWith(0, { stdout: [WEB_IP] });
    expect(await setup.doctor(['ping', API_IP])).toEndWith(2, { stdout: ['bigip-routes'] });
  });

  it('pings a pod that has an address of the cloud network', async () => {
    const { nodes, slices } = buildCluster(UNSUPPORTED_CLUSTERS['AWS VPC CNI']);
    const api = await serveFlannelCluster(nodes, slices);
    const setup = new ExistingSetup(
      [await startBigip()],
      ['--kubeconfig', api.kubeconfig('admin')],
    );
    const podIP = slices[0]?.endpoints[0]?.addresses[0] ?? '';
    expect(await setup.doctor(['ping', podIP])).toEndWith(0, { stdout: ['1/1 replies'] });
  });

  it('does not advise on a site file if no ping can be sent', async () => {
    const setup = await serveShop();
    const env = { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' };
    const result = await setup.doctor(['ping', WEB_IP], { env });
    expect(result).toEndWith(1, { stderr: ['BIGIP_USERNAME'] });
    expect(result.stderr).not.toContain('site file');
  });
});
