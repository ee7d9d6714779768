// kube-controller-manager does not start while a Node has a podCIDR that does not fit --cluster-cidr. No object here shows that flag.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();
const WITHHELD = 'Failed to reconcile the Node of bigip-1';

/** Creates a BIG-IP with a tunnel in 10.70.0.0/16, but without a Node. Each list of podCIDRs belongs to one machine. */
async function createSite(...podCidrLists: string[][]) {
  const api = await startApiServer([]);
  onTestFinished(() => api.stop());
  const device = await startDevice({ macDelay: 0 });
  const site = new BigIpSite([device]);
  const writeSiteFile = (prefix: string, subnet = `subnet: ${prefix}.100.0/24,`) =>
    writeFileSync(
      path.join(site.folder, 'flannel-bigip.yaml'),
      `${siteFileHeader('prod')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: ${prefix}.0.0/16, Backend: { Type: vxlan } }
bigips:
  - { name: bigip-1, publicIP: 10.1.10.245, ${subnet} management: { url: "${device.url}", ca: "${device.ca}" } }
`,
    );
  writeSiteFile('10.70');
  await site.run(['apply', '--only', 'bigip-1', '--yes']);
  expect(device.macOf('/Common/fl-tunnel')).not.toBe(null);

  for (const [index, podCIDRs] of podCidrLists.entries())
    api.store.create({ ...leaseNode(151 + index, 0), spec: { podCIDR: podCIDRs[0], podCIDRs } });
  const listBigipNodes = () =>
    api.store.all().filter(({ metadata }) => metadata.name === 'bigip-1');
  return { api, device, site, writeSiteFile, listBigipNodes };
}

describe("a cluster that has moved out of the site's network", () => {
  const MOVED = [['10.80.1.0/24'], ['10.80.2.0/24']];

  it('gets no Node from apply, even with --confirm, until the site file has the new network', async () => {
    const { site, writeSiteFile, listBigipNodes } = await createSite(...MOVED);
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(1, {
      stdout: ['[outside-cluster-cidr]', 'network.Network'],
    });
    expect(listBigipNodes()).toEqual([]);

    writeSiteFile('10.80');
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);
    expect(listBigipNodes()).toMatchObject([{ spec: { podCIDR: '10.80.100.0/24' } }]);
  });

  it('gets no Node from watch, which says why', async () => {
    const { site, listBigipNodes } = await createSite(...MOVED);
    const watch = await startWatch(site);
    const record = await watch.untilLogged(WITHHELD);
    expect(record['reason']).toContain('kube-controller-manager');
    expect(record['fix']).toContain('network.Network');
    expect(listBigipNodes()).toEqual([]);
  });
});

describe('a cluster whose first podCIDRs are IPv6', () => {
  const IPV6_FIRST = [
    ['fd00:70:0:1::/64', '10.70.1.0/24'],
    ['fd00:70:0:2::/64', '10.70.2.0/24'],
  ];

  it('gets a Node with a chosen subnet only after a confirmation, and needs none for a repair', async () => {
    const { api, site, listBigipNodes } = await createSite(...IPV6_FIRST);
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ['kube-controller-manager may not restart', 'Kubernetes can allocate'],
    });
    expect(listBigipNodes()).toEqual([]);
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);

    const node = api.store.get('bigip-1');
    api.store.update({ ...node, metadata: { ...node.metadata, annotations: {} } });
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['Applied and verified'] });
  });

  it('gets a Node with both podCIDRs by the steps in the risk, and the run can be rolled back', async () => {
    const { api, device, site, writeSiteFile, listBigipNodes } = await createSite(...IPV6_FIRST);
    const listTunnelSelfIps = () =>
      device.list('net/self').filter(({ vlan }) => vlan === '/Common/fl-tunnel');
    device.put('net/self', {
      name: 'overlay',
      address: '10.70.100.1/16',
      vlan: '/Common/fl-tunnel',
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ['Remove the subnet key from the site file.', "Delete the tunnel's self IP"],
    });

    writeSiteFile('10.70', '');
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: [expect.not.stringContaining('site file'), "Delete the tunnel's self IP"],
    });

    device.drop('net/self/~Common~overlay');
    allocatePodCidrs(api.store, 'fd00:70:0:9::/64,10.70.9.0/24');
    const result = await site.run(['apply', '--yes']);
    expect(result).toEndWith(0, { stdout: ['allocated the pod subnet 10.70.9.0/24'] });
    expect(listTunnelSelfIps()).toMatchObject([{ address: '10.70.9.1/16' }]);
    expect(await site.run(['diff'])).toEndWith(0);

    const [, run = ''] = /flannel-bigip restore (\w+)/.exec(result.stdout) ?? [];
    expect(await site.run(['restore', run, '--confirm', 'prod'])).toEndWith(0);
    expect(listBigipNodes()).toEqual([]);
  });

  it('names the routes that keep the self IP from being deleted, and apply creates them again', async () => {
    const { api, device, site, writeSiteFile } = await createSite(...IPV6_FIRST);
    writeSiteFile('10.70', 'cis: false,');
    allocatePodCidrs(api.store, 'fd00:70:0:9::/64,10.70.9.0/24');
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);

    api.store.remove('bigip-1');
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ["delete the site's routes and static ARP entries, and then"],
    });

    const selfIps = device.list('net/self').filter(({ vlan }) => vlan === '/Common/fl-tunnel');
    const objectsByCollection = {
      'net/route': device.list('net/route'),
      'net/arp': device.list('net/arp'),
      'net/self': selfIps,
    };
    for (const [collection, objects] of Object.entries(objectsByCollection)) {
      for (const { fullPath } of objects)
        device.drop(`${collection}/${String(fullPath).replaceAll('/', '~')}`);
    }
    allocatePodCidrs(api.store, 'fd00:70:0:a::/64,10.70.10.0/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['2/2 after apply'] });
    expect(api.store.get('bigip-1')['spec']).toMatchObject({ podCIDR: 'fd00:70:0:a::/64' });
  });

  it('advises no deletion on the BIG-IP if its Node already has a working subnet', async () => {
    const { api, site, writeSiteFile } = await createSite(...IPV6_FIRST);
    writeSiteFile('10.70', 'cis: false,');
    allocatePodCidrs(api.store, 'fd00:70:0:9::/64,10.70.9.0/24');
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);

    writeSiteFile('10.70', 'cis: false, subnet: 10.70.100.0/24,');
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ['remove the subnet key', expect.not.stringContaining('elete the tunnel')],
    });

    writeSiteFile('10.70', 'cis: false,');
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('says to delete a Node with only an IPv4 podCIDR, whose subnet apply would keep', async () => {
    const { api, site, writeSiteFile } = await createSite(...IPV6_FIRST);
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);

    writeSiteFile('10.70', 'subnet: 10.70.101.0/24,');
    expect(await site.run(['apply', '--yes'])).toEndWith(64, {
      stderr: ['Remove the subnet key', 'delete node bigip-1'],
    });

    writeSiteFile('10.70', '');
    api.store.remove('bigip-1');
    allocatePodCidrs(api.store, 'fd00:70:0:9::/64,10.70.9.0/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(api.store.get('bigip-1')['spec']).toMatchObject({ podCIDR: 'fd00:70:0:9::/64' });
  });

  it('needs confirmation to give a Node with both podCIDRs an unverified MAC', async () => {
    const { api, site, writeSiteFile } = await createSite(...IPV6_FIRST);
    writeSiteFile('10.70', '');
    allocatePodCidrs(api.store, 'fd00:70:0:9::/64,10.70.9.0/24');
    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);

    writeSiteFile('10.70', 'vtepMAC: "00:0c:29:00:00:01",');
    expect(await site.run(['apply', '--only', 'nodes', '--yes'])).toEndWith(64);
  });

  it('gets no Node from watch, which says why', async () => {
    const { site, listBigipNodes } = await createSite(...IPV6_FIRST);
    const watch = await startWatch(site);
    expect(await watch.untilLogged(WITHHELD)).toMatchObject({
      risk: 'first-pod-cidr-ipv6',
      reason: expect.stringContaining('kube-controller-manager may not restart'),
      fix: expect.stringContaining('apply --confirm prod'),
    });
    expect(listBigipNodes()).toEqual([]);
  });
});

it.each([
  ['has no other Node', []],
  ["still has one machine in the site's network", [['10.70.1.0/24'], ['10.80.2.0/24']]],
  ['lists IPv4 first', [['10.70.1.0/24', 'fd00:70:0:1::/64']]],
])('creates the Node with --yes in a cluster that %s', async (_, podCidrLists) => {
  const { site, listBigipNodes } = await createSite(...podCidrLists);
  await site.run(['apply', '--yes']);
  expect(listBigipNodes()).toMatchObject([{ spec: { podCIDR: '10.70.100.0/24' } }]);
});
