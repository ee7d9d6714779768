/** Each cluster rebuilds a public report, with invented names and addresses. In all of them, clients cannot reach shop/web. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { TUNNEL_MACS } from '../support/bigip/site.ts';
import { connectCluster, type RecordedSite } from '../support/cis/recorded-site.ts';
import { locateCaseFile } from '../support/kubernetes/case-cluster.ts';
import { parseDoctorReport } from './doctor-report.ts';

const SELF_IP = '10.66.1.5';
const NODES = [1, 2, 3];
const WEB_RESOURCE = 'VirtualServer/shop/web';

const getNodeIp = (node: number) => `10.66.1.2${node}`;
const getNodeMac = (node: number) => `7e:21:40:5a:00:0${node}`;
const isNodeIp = (address: string) => address.startsWith('10.66.1.');

/** Returns one pod on each node. `host` is the last octet of the pod IPs. */
const listPodMembers = (host: number, state: 'up' | 'down') =>
  NODES.map((node) => ({ address: `10.244.${node}.${host}`, port: 8080, state }));

async function startCase(
  name: string,
  isAnswering: (address: string) => boolean = () => true,
): Promise<RecordedSite> {
  const device = await startBigIp({
    underlay: `${SELF_IP}/24`,
    macs: TUNNEL_MACS,
    macDelay: 0,
    isAnswering,
  });
  const { items } = JSON.parse(readFileSync(locateCaseFile(name), 'utf8'));
  const site = await connectCluster(device, items);
  onTestFinished(() => site.stop());
  return site;
}

/** Creates a tunnel with FDB records, but without ARP entries. */
function putTunnel(device: BigIpSimulator): void {
  device.put('net/tunnels/vxlan', { name: 'fl-vxlan', port: 8472, floodingType: 'none' });
  device.put('net/tunnels/tunnel', {
    name: 'overlay',
    profile: '/Common/fl-vxlan',
    key: 1,
    localAddress: SELF_IP,
  });
  device.put('net/self', { name: 'overlay', address: '10.244.40.5/16', vlan: '/Common/overlay' });
  for (const node of NODES) {
    device.put('net/fdb/tunnel/~Common~overlay/records', {
      name: getNodeMac(node),
      endpoint: getNodeIp(node),
    });
  }
}

const putApplication: typeof putPool = (device, pool, members) => {
  putPool(device, pool, members);
  putVirtualServer(device, `${pool}_vs`, { destination: '10.99.1.1:80', pool });
};

async function diagnose(site: RecordedSite) {
  return {
    report: parseDoctorReport(await site.run('doctor', '-o', 'json')),
    text: (await site.run('doctor')).stdout,
    trace: await site.run('doctor', 'trace', 'shop/web'),
  };
}

describe('doctor --bigip and doctor trace', () => {
  it('blame the ARP entries if all of them are missing', async () => {
    const site = await startCase('arp-wiped', isNodeIp);
    putTunnel(site.device);
    putApplication(site.device, '/kubernetes/Shared/ingress_shop_web', listPodMembers(10, 'down'));
    const { report, text, trace } = await diagnose(site);

    expect(report).toMatchObject({ code: 2, verdict: { traffic: 'lost' } });
    expect(text).toContain('First failure: bigip-arp');
    expect(trace).toEndWith(2, { stdout: ['bigip-arp'] });
  });

  it('report lost traffic if every member of an AS3 pool is a former pod', async () => {
    const site = await startCase('members-lag-rollout', (address) => !address.endsWith('.10'));
    site.device.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
    putApplication(site.device, '/retail/web/web_pool', listPodMembers(10, 'down'));
    const { report, text, trace } = await diagnose(site);

    expect(report).toMatchObject({
      code: 2,
      verdict: { traffic: 'lost' },
      pools: [{ problem: 'stale' }],
    });
    expect(text).not.toContain('Is this the right Kubernetes context?');
    expect(trace).toEndWith(2, { stdout: ['/retail/web/web_pool'] });
  });

  it('report lost traffic if an unmonitored member has the Service port instead of the target port', async () => {
    const site = await startCase('lb-member-port');
    const address = '10.244.2.10';
    putTunnel(site.device);
    site.device.put('net/arp', {
      name: `k8s-${address}`,
      ipAddress: address,
      macAddress: getNodeMac(2),
    });
    putApplication(site.device, '/kubernetes/Shared/shop_web_80', [{ address, port: 80 }]);
    const { report, text, trace } = await diagnose(site);

    expect(report).toMatchObject({
      code: 2,
      verdict: { traffic: 'lost' },
      pools: [{ problem: 'wrong-port' }],
    });
    expect(text).toContain('9100');
    expect(trace).toEndWith(2, { stdout: ['9100'] });
  });

  it('blame a CIS that is not running, and ask for no routes in nodeport mode', async () => {
    const { report, text, trace } = await diagnose(await startCase('cis-crashloop', isNodeIp));

    expect(report).toMatchObject({
      code: 2,
      failedIds: ['cis-running'],
      verdict: { atRisk: true },
    });
    expect(report.causes).toEqual({ 'Ingress/shop/web': 'cis-unavailable' });
    expect(report.warnedIds).not.toContain('bigip-routes');
    expect(text).not.toContain('flannel-bigip apply');
    expect(trace).toEndWith(2, { stdout: ['kube-system/cis'] });
  });

  it('report a ClusterIP Service in nodeport mode as unpublished', async () => {
    const site = await startCase('clusterip-in-nodeport-mode', isNodeIp);
    const members = NODES.map((node) => ({
      address: getNodeIp(node),
      port: 30081,
      state: 'up' as const,
    }));
    putApplication(site.device, '/kubernetes/Shared/cart_8080_shop', members);
    const { report, text, trace } = await diagnose(site);

    expect(report).toMatchObject({ code: 0, verdict: { unpublished: 1 } });
    expect(report.causes).toEqual({ [WEB_RESOURCE]: 'no-node-port' });
    expect(text).not.toContain('No check failed, but');
    expect(trace).toEndWith(2, { stdout: [WEB_RESOURCE, 'node port'] });
  });

  it('quote the status of a new resource if AS3 rejects every declaration', async () => {
    const site = await startCase('as3-rejects-all');
    for (const node of NODES) {
      const gw = getNodeIp(node);
      site.device.put('net/route', {
        name: `k8s-n${node}-${gw}`,
        network: `10.244.${node}.0/26`,
        gw,
      });
    }
    putApplication(
      site.device,
      '/kubernetes/Shared/cart_80_shop_cart_example_test',
      listPodMembers(11, 'up'),
    );
    const { report, text, trace } = await diagnose(site);

    expect(report).toMatchObject({ code: 0, verdict: { unpublished: 1 } });
    expect(report.causes).toEqual({
      [WEB_RESOURCE]: 'status',
      'VirtualServer/shop/cart': 'status',
    });
    expect(text).toContain('empty schemaVersion');
    expect(text).not.toContain('No check failed, but');
    expect(trace).toEndWith(2, { stdout: [WEB_RESOURCE, 'empty schemaVersion'] });
  });
});
