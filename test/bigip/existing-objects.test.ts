/** Tests that an existing self IP or Node that does the job is kept or completed. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { holdNextRequest } from '../support/bigip/held-requests.ts';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();

const listTunnelAddresses = (device: BigIpSimulator) =>
  device
    .list('net/self')
    .filter(({ vlan }) => vlan === '/Common/fl-tunnel')
    .map(({ address }) => address);

const putSelfIp = (device: BigIpSimulator, name: string, address: string) =>
  device.put('net/self', {
    name,
    partition: 'Common',
    address,
    vlan: '/Common/fl-tunnel',
    trafficGroup: '/Common/traffic-group-local-only',
  });

describe("the mask of the tunnel's self IP", () => {
  async function createSite(address: string) {
    const device = await startDevice();
    const site = new BigIpSite([device]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    putSelfIp(device, '10.244.100.10', address);
    return { device, site };
  }

  it('is kept if it is wider than the pod network, also beside an IPv6 self IP', async () => {
    const { device, site } = await createSite('10.244.100.10/12');
    putSelfIp(device, 'ipv6', 'fd00:10:244:100::a/32');
    expect(await site.run(['diff'])).toEndWith(0);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listTunnelAddresses(device)).toEqual(['10.244.100.10/12', 'fd00:10:244:100::a/32']);
  });

  it('passes doctor if it is wider than the pod network', async () => {
    const { site } = await createSite('10.244.100.10/12');
    const { checks } = JSON.parse(
      (await site.run(['doctor', '--only', 'bigip', '-o', 'json'])).stdout,
    );
    expect(checks).toContainEqual(expect.objectContaining({ id: 'bigip-self-ip', status: 'pass' }));
  });

  it('is widened for CIS if it does not cover the pod network', async () => {
    const { device, site } = await createSite('10.244.100.10/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listTunnelAddresses(device)).toEqual(['10.244.100.10/16']);
  });
});

describe('a Node without annotations', () => {
  const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';

  /** The tunnel has the self IP 10.244.100.10, and the site file names no subnet. */
  async function createSite(podCIDR: string, publicIP = '10.1.10.245') {
    const device = await startDevice();
    const site = new BigIpSite([device], { 'flannel-bigip.yaml': bigipSiteYaml([device]) });
    expect(await site.run(['apply', '--only', 'bigip', '--yes'])).toEndWith(0);

    const bareNode = { metadata: { name: 'lb' }, spec: { podCIDR, podCIDRs: [podCIDR] } };
    const api = await startApiServer([leaseNode(151, 23), bareNode]);
    onTestFinished(() => api.stop());
    const text = `${siteFileHeader('prod')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan, Port: 8472 } }
bigips:
  - { name: bigip-1, publicIP: ${publicIP}, management: { url: "${device.url}", ca: "${device.ca}" } }
`;
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
    const listPublicIps = () =>
      Object.fromEntries(
        api.store.all().map(({ metadata }) => [metadata.name, metadata.annotations?.[PUBLIC_IP]]),
      );
    return { device, site, listPublicIps };
  }
  const COMPLETED = { 'node-151': '10.1.10.151', lb: '10.1.10.245' };

  it("is completed by apply if it has the subnet of the tunnel's self IP", async () => {
    const { device, site, listPublicIps } = await createSite('10.244.100.0/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listPublicIps()).toEqual(COMPLETED);
    expect(listTunnelAddresses(device)).toEqual(['10.244.100.10/16']);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('is completed by watch', async () => {
    const { site, listPublicIps } = await createSite('10.244.100.0/24');
    const watch = await startWatch(site);
    await watch.until('the annotations', () => listPublicIps()['lb']);
    expect(listPublicIps()).toEqual(COMPLETED);
  });

  it("makes watch log no error about the tunnel's MAC while the BIG-IP's first read is in progress", async () => {
    const { device, site, listPublicIps } = await createSite('10.244.100.0/24');
    const firstRead = holdNextRequest(device, 'net/arp');
    const watch = await startWatch(site);
    watch.clock.skipTimersToo();
    await watch.untilLogged('Waiting for bigip-1');

    firstRead.release();
    await watch.until('the annotations', () => listPublicIps()['lb']);
    expect(watch.listRecords('"level":"error"')).toEqual([]);
  });

  it("makes watch report the missing MAC once the BIG-IP's first read has failed", async () => {
    const { device, site } = await createSite('10.244.100.0/24');
    await device.stop();
    const watch = await startWatch(site);
    expect(await watch.untilLogged('tunnel-missing')).toMatchObject({ level: 'error' });
  });

  it('is left alone by watch if the tunnel has another address than the site file', async () => {
    const { site, listPublicIps } = await createSite('10.244.100.0/24', '10.1.10.254');
    const watch = await startWatch(site);
    // Findings are logged before a round's writes, and this condition after them.
    await watch.untilLogged('Failed to reconcile the Node of bigip-1');
    expect(listPublicIps()).toEqual({ ...COMPLETED, lb: undefined });
  });

  it('is left alone if it has another subnet', async () => {
    const { site, listPublicIps } = await createSite('10.244.101.0/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listPublicIps()).toEqual({ ...COMPLETED, lb: undefined, 'bigip-1': '10.1.10.245' });
  });
});
