import type { V1Deployment } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import { putDataGroup, putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const CIS_UNAVAILABLE = 'cis_unavailable{deployment="kube-system/cis"} 1';

function buildCis(bigipUrl: string, availableReplicas: number): V1Deployment {
  const args = [`--bigip-url=${bigipUrl}`, '--bigip-partition=k8s', '--pool-member-type=cluster'];
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.2', args }];
  return {
    metadata: { namespace: 'kube-system', name: 'cis' },
    spec: { replicas: 1, selector: {}, template: { spec: { containers } } },
    status: { replicas: 1, availableReplicas },
  };
}

async function startWithCis({ hasPool }: { hasPool: boolean }) {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.deployments.push(buildCis(device.url, 1));
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [
    sliceOf('web', { '10.244.23.5': 'node-151' }),
  ]);
  if (hasPool) {
    putPool(device, '/k8s/Shared/web', [{ address: '10.244.23.5', state: 'up' }]);
    putVirtualServer(device, '/k8s/Shared/web_443', { rules: ['/k8s/Shared/web_443_tls_irule'] });
    putDataGroup(device, '/k8s/Shared/web_443_ssl_passthrough_servername_dg', { 'a.test': 'web' });
  }

  const watch = await startWatch(site);
  await watch.untilLogged('In sync');
  return { device, server, watch };
}

it.each([true, false])(
  'reports a CIS that stops and returns, and stays ready (with a pool: %s)',
  async (hasPool) => {
    const { device, server, watch } = await startWithCis({ hasPool });
    expect(await watch.fetchMetrics()).not.toContain(CIS_UNAVAILABLE);

    server.deployments[0] = buildCis(device.url, 0);
    watch.clock.advance(120_000);
    await watch.untilMetric(CIS_UNAVAILABLE);
    expect(await watch.fetchPage()).toContain('has no available replica');
    expect(await watch.fetchMetrics()).not.toContain('check_failed{');
    expect((await watch.fetchReadiness()).status).toBe(200);

    server.deployments[0] = buildCis(device.url, 1);
    watch.clock.advance(120_000);
    await watch.until(
      'the recovery',
      async () => !(await watch.fetchMetrics()).includes(CIS_UNAVAILABLE),
    );
  },
);

it('shows the virtual server of a pool that only a data group names', async () => {
  const { watch } = await startWithCis({ hasPool: true });
  await watch.until('the address', async () =>
    (await watch.fetchPage()).includes('192.0.2.80:443'),
  );
});
