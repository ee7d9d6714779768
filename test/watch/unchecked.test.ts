import { expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

it('names a BIG-IP that --only excludes in the log and on the page, and stays ready', async () => {
  const { site } = await createRoutedSite([await startDevice()]);
  const watch = await startWatch(site, '--only', 'nodes');

  expect(await watch.untilLogged('In sync')).toMatchObject({
    level: 'info',
    msg: 'In sync as far as checked. Not checked: bigip-1',
    reason: 'bigip-1: Excluded by --only.',
  });
  expect(await watch.fetchPage()).toContain('bigip-1 not checked: Excluded by --only.');
  expect((await watch.fetchReadiness()).status).toBe(200);
});

it('names nothing if every system that the site needs is read', async () => {
  const { site } = await createRoutedSite([await startDevice()]);
  const watch = await startWatch(site);

  expect(await watch.untilLogged('In sync')).toHaveProperty('msg', 'In sync with the site file');
  expect(await watch.fetchPage()).not.toContain(' not checked: ');
});

it('names a BIG-IP without a management URL, and the annotations that CIS needs', async () => {
  const device = await startDevice();
  const siteYaml = bigipSiteYaml([device])
    .replace(/ {4}management:.*\n(?: {6}.*\n)*/, '')
    .replace('vtepMAC: device', `vtepMAC: "${TUNNEL_MACS[0]}"`);
  const watch = await startWatch(new BigIpSite([device], { 'flannel-bigip.yaml': siteYaml }));

  const { msg, reason } = await watch.untilLogged('In sync');
  expect(msg).toBe('In sync as far as checked. Not checked: bigip-1, Node annotations');
  expect(reason).toMatch(/management\.url.*--kubeconfig/);
  expect(await watch.fetchPage()).toContain('Node annotations not checked: No kubeconfig');
});

it('names a tunnel MAC that the account cannot read', async () => {
  const device = await startDevice({ role: 'manager' });
  configureVxlanManually(device);
  for (const { mac, number } of DEFAULT_TEST_NODES)
    device.put('net/fdb/tunnel/~Common~fl-tunnel/records', {
      name: mac,
      endpoint: `10.1.10.${number}`,
    });
  const store = bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[0] ?? '' });
  const watch = await startWatch(new BigIpSite([device], { 'store.json': store }), '--dry-run');

  const { msg } = await watch.untilLogged('In sync');
  expect(msg).toContain("bigip-1's tunnel MAC");
});

it('names the ConfigSync settings if the account cannot read them', async () => {
  const restrictions = { deniedPaths: [] as string[] };
  const device = await startDevice({ restrictions });
  const { site } = await createRoutedSite([device]);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  // The device groups are read only if the BIG-IP trusts another device.
  device.put('cm/device', { name: 'dns-1', hostname: 'dns-1', selfDevice: 'false' });
  device.put('cm/device-group', { name: 'dns', type: 'sync-only' });
  restrictions.deniedPaths = ['/cm/device-group'];
  const watch = await startWatch(site);

  expect(await watch.untilLogged('In sync')).toMatchObject({
    msg: "In sync as far as checked. Not checked: bigip-1's ConfigSync settings",
    reason: expect.stringContaining('/cm/device-group'),
  });
});
