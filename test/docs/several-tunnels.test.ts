/** Follows "Several clusters on one BIG-IP" in docs/reference/vxlan.md, on a BIG-IP that already has the first cluster's tunnel. */
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { nodeLease, storeWith } from '../support/sites.ts';
import { readPage } from './markdown.ts';

const startBigip = useBigipSimulators();
const FIRST_TUNNEL = '/Common/fl-tunnel 1 10.1.10.245';

const exampleSite =
  readPage('docs/reference/vxlan.md')
    .find(({ title }) => title === 'Several clusters on one BIG-IP')
    ?.blocks.find((block) => block.kind === 'fence' && block.info === 'yaml')?.text ?? '';

/** Sets up the first cluster, and writes the page's site file for the second cluster, with the given replacements. */
async function startClusters(replacements: Readonly<Record<string, string>> = {}) {
  const bigip = await startBigip();
  const first = new BigIpSite([bigip]);
  expect(await first.run(['apply', '--yes'])).toEndWith(0);
  bigip.put('auth/partition', { name: 'tunnel-b' });

  const edit = (text: string) =>
    Object.entries(replacements).reduce((result, [from, to]) => result.replaceAll(from, to), text);
  const siteText = exampleSite
    .replace('https://10.1.1.245', bigip.url)
    .replace('bigip-ca.pem', bigip.ca);
  const config =
    '{"Network":"10.245.0.0/16","SubnetMax":"10.245.99.0","Backend":{"Type":"vxlan","VNI":2}}';
  const lease = nodeLease('10.1.10.161', '5a:7d:2e:91:0c:61');
  const second = new BigIpSite([bigip], {
    'flannel-bigip.yaml': `${edit(siteText)}etcd: { endpoints: ["file:store.json"] }\n`,
    'store.json': storeWith({ config: edit(config) }, { [edit('subnets/10.245.23.0-24')]: lease }),
  });
  return { bigip, first, second };
}

function listVxlanTunnels(bigip: BigIpSimulator): string[] {
  return bigip
    .list('net/tunnels/tunnel')
    .filter(({ name }) => String(name).startsWith('fl-'))
    .map(
      ({ partition, name, key, localAddress }) => `/${partition}/${name} ${key} ${localAddress}`,
    );
}

const SAME_VNI = { 'VNI: 2': 'VNI: 1', '"VNI":2': '"VNI":1' };
const SECOND_ADDRESS = { 'publicIP: 10.1.10.245': 'publicIP: 10.1.10.246' };

it.each([
  ['another VNI, as on the page', {}, '/tunnel-b/fl-tunnel 2 10.1.10.245'],
  ['another self IP', { ...SAME_VNI, ...SECOND_ADDRESS }, '/tunnel-b/fl-tunnel 1 10.1.10.246'],
  ['another tunnel name', { 'partition: tunnel-b': 'tunnel: fl-b' }, '/Common/fl-b 2 10.1.10.245'],
])('a second cluster gets its own tunnel with %s', async (_, replacements, tunnel) => {
  const { bigip, first, second } = await startClusters(replacements);
  bigip.put('net/self', {
    name: 'second',
    partition: 'Common',
    address: '10.1.10.246/24',
    vlan: '/Common/internal',
  });

  expect(await second.run(['apply', '--yes'])).toEndWith(0);

  expect(listVxlanTunnels(bigip).toSorted()).toEqual([FIRST_TUNNEL, tunnel].toSorted());
  expect(await first.run(['diff'])).toEndWith(0);
  expect(await second.run(['diff'])).toEndWith(0);
});

it('a second cluster with the same pod network gets its tunnel in another route domain', async () => {
  const { bigip, first, second } = await startClusters({
    ...SAME_VNI,
    ...SECOND_ADDRESS,
    '10.245.': '10.244.',
  });
  bigip.put('net/vlan', { name: 'cluster-b', partition: 'Common' });
  bigip.put('net/route-domain', { name: 'b', id: 2, vlans: ['/Common/cluster-b'] });
  bigip.put('auth/partition', { name: 'tunnel-b', defaultRouteDomain: 2 });
  bigip.put('net/self', {
    name: 'second',
    partition: 'tunnel-b',
    address: '10.1.10.246%2/24',
    vlan: '/Common/cluster-b',
  });

  expect(await second.run(['apply', '--yes'])).toEndWith(0);

  expect(listVxlanTunnels(bigip)).toHaveLength(2);
  expect(await first.run(['diff'])).toEndWith(0);
  expect(await second.run(['diff'])).toEndWith(0);
});

it('another UDP port does not allow a second tunnel with the same VNI and address', async () => {
  const samePair = { 'VNI: 2': 'Port: 4789', '"VNI":2': '"Port":4789' };
  const { bigip, second } = await startClusters(samePair);
  const earlierWrites = listWriteRequests(bigip);

  expect(await second.run(['apply', '--yes'])).toEndWith(1, {
    stderr: /The tunnel \/Common\/fl-tunnel already uses key 1.*If another cluster uses/s,
  });
  expect(listWriteRequests(bigip)).toEqual(earlierWrites);
});

it.each([
  ['the same VNI', SAME_VNI],
  ['another VNI', {}],
])(
  "does not advise deleting the first cluster's self IP if a second site with %s names the same tunnel",
  async (_, replacements) => {
    const { bigip, second } = await startClusters({ ...replacements, ', partition: tunnel-b': '' });
    const firstPod = { ipAddress: '10.244.23.7', macAddress: '5a:7d:2e:91:0c:44' };
    bigip.put('net/arp', { name: 'k8s-10.244.23.7', ...firstPod });

    const { stdout, stderr } = await second.run(['diff']);

    expect(stdout + stderr).toMatch(/Another cluster may use the tunnel.*set management\.tunnel/s);
    expect(stdout + stderr).not.toMatch(/delete net self|Delete the self IP first/);
  },
);

it("still prints the deletion of an additional self IP in the cluster's own network", async () => {
  const { bigip, first } = await startClusters();
  bigip.put('net/self', { name: 'old', address: '10.244.101.10/24', vlan: '/Common/fl-tunnel' });

  const { stdout } = await first.run(['diff']);

  expect(stdout).toContain('tmsh delete net self old');
  expect(stdout).not.toContain('Another cluster');
});
