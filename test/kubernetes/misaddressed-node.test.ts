import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const PREFIX = 'flannel.alpha.coreos.com';
const TUNNEL_ADDRESS = '10.1.10.245';
const [OLD_MAC = '', NEW_MAC = ''] = TUNNEL_MACS;
const WRONG_ADDRESS = '10.1.14.7';
const SUBNET_LINES = 'subnet: 10.244.30.0/24\n    selfIP: 10.244.30.1';
const BOTH_ADDRESSES = [
  'Node lb-east has the tunnel MAC and the subnet of bigip-1',
  `its public-ip annotation is ${WRONG_ADDRESS}. The tunnel's local address is ${TUNNEL_ADDRESS}.`,
];

const device = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;
let site: BigIpSite;

function writeSiteFile(publicIP: string, extraLine = ''): void {
  const text = `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    publicIP: ${publicIP}
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
    ${extraLine}
`;
  writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
}

function createManualNode(publicIP: string, mac = bigip.macOf('/Common/fl-tunnel')): void {
  const annotations = {
    [`${PREFIX}/backend-data`]: JSON.stringify({ VtepMAC: mac }),
    [`${PREFIX}/backend-type`]: 'vxlan',
    [`${PREFIX}/kube-subnet-manager`]: 'true',
    [`${PREFIX}/public-ip`]: publicIP,
  };
  const metadata = { name: 'lb-east', labels: {}, annotations };
  const spec = { podCIDR: '10.244.30.0/24' };
  api.store.create({ apiVersion: 'v1', kind: 'Node', metadata, spec, status: {} });
}

const readNodeAddress = () =>
  api.store.get('lb-east').metadata.annotations?.[`${PREFIX}/public-ip`];
const readNodeData = () =>
  api.store.get('lb-east').metadata.annotations?.[`${PREFIX}/backend-data`];
const listNodeNames = () => api.store.all().map(({ metadata }) => metadata.name);

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  const config = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';
  api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': config });
  bigip = await device();
  site = new BigIpSite([bigip]);
  writeSiteFile(TUNNEL_ADDRESS, SUBNET_LINES);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  api.store.remove('bigip-1');
});
afterEach(() => api.stop());
const startWatch = useWatch();

describe.each([
  ['declares', SUBNET_LINES],
  ['omits', ''],
])("a Node with the tunnel's MAC and subnet, if the site file %s the subnet", (_, subnetLine) => {
  beforeEach(() => {
    writeSiteFile(TUNNEL_ADDRESS, subnetLine);
    createManualNode(WRONG_ADDRESS);
  });

  it('is reported with both addresses, corrected by apply, and restored by a rollback', async () => {
    expect(await site.run(['doctor'])).toEndWith(2, { stdout: BOTH_ADDRESSES });
    expect(await site.run(['diff'])).toEndWith(2, { stdout: BOTH_ADDRESSES });

    const applied = await site.run(['apply', '--yes']);
    expect(applied).toEndWith(0);
    expect(readNodeAddress()).toBe(TUNNEL_ADDRESS);
    expect(listNodeNames()).not.toContain('bigip-1');
    expect(await site.run(['diff'])).toEndWith(0);

    expect(await site.run([...extractRollbackArgs(applied), '--confirm', 'site-b'])).toEndWith(0);
    expect(readNodeAddress()).toBe(WRONG_ADDRESS);
  });

  it('is reported by watch, and changed by neither watch nor remove', async () => {
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('the finding', () =>
      watching.stderr().includes('which only `apply` makes'),
    );
    watching.sendSignal('SIGTERM');
    await watching.result;
    expect(await site.run(['remove', 'bigip-1', '--confirm', 'site-b'])).toEndWith(0);
    expect(readNodeAddress()).toBe(WRONG_ADDRESS);
    expect(listNodeNames()).not.toContain('bigip-1');
  });
});

it('is found by doctor without a site file, and corrected by init and apply', async () => {
  createManualNode(WRONG_ADDRESS);
  const flags = ['--kubeconfig', api.kubeconfig('admin'), '--bigip', `${bigip.url},ca=${bigip.ca}`];
  site = new BigIpSite([bigip]);
  expect(await site.run(['doctor', ...flags])).toEndWith(2, { stdout: BOTH_ADDRESSES });

  expect(await site.run(['init', '--yes', '--force', '--name', 'site-b', ...flags])).toEndWith(0);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  expect(readNodeAddress()).toBe(TUNNEL_ADDRESS);
  expect(listNodeNames()).not.toContain('bigip-1');
});

it('keeps a Node that matches the tunnel if the site file has the wrong address', async () => {
  createManualNode(TUNNEL_ADDRESS);
  writeSiteFile('10.1.10.246');
  const siteEdit = `Set publicIP: ${TUNNEL_ADDRESS} for bigip-1 in the site file.`;
  expect((await site.run(['doctor'])).stdout).toContain(siteEdit);
  expect(await site.run(['apply', '--replace', '--yes'])).toEndWith(64, { stdout: [siteEdit] });
  // Without --replace, the tunnel keeps its address, so the Node must keep it too.
  await site.run(['apply', '--confirm', 'site-b']);
  expect(readNodeAddress()).toBe(TUNNEL_ADDRESS);

  expect(await site.run(['apply', '--replace', '--confirm', 'site-b'])).toEndWith(1, {
    stdout: ['[local-address-no-self-ip]'],
  });
  expect(readNodeAddress()).toBe('10.1.10.246');
  bigip.put('net/self', { name: 'new', address: '10.1.10.246/24', vlan: '/Common/internal' });
  expect(await site.run(['diff'])).toEndWith(0);
});

describe("a manually named Node with the tunnel's address but another MAC", () => {
  beforeEach(() => createManualNode(TUNNEL_ADDRESS, NEW_MAC));

  it("gets the tunnel's MAC from watch if the site file has that address", async () => {
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('the repair', () => !readNodeData()?.includes(NEW_MAC));
    expect(readNodeData()).toContain(OLD_MAC);
  });

  it('is left alone by watch if the site file has another address', async () => {
    writeSiteFile('10.1.10.246', SUBNET_LINES);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('the end of the round', () =>
      watching.stderr().includes('Failed to reconcile the Node of bigip-1'),
    );
    expect(readNodeData()).toContain(NEW_MAC);
  });
});

describe('a manually named Node whose tunnel was recreated on another IP', () => {
  const NEW_ADDRESS = '10.1.10.246';

  /** Replaces the simulator with one that has the underlay addresses, and a tunnel on the new one. */
  async function recreateTunnel(mac: string, selfIp: string, addresses: string[]): Promise<void> {
    const oldMac = bigip.macOf('/Common/fl-tunnel');
    bigip = await device({ macs: [mac] });
    for (const { name } of bigip.list('net/self')) bigip.drop(`net/self/~Common~${name}`);
    for (const address of addresses)
      bigip.put('net/self', { name: address, address: `${address}/24`, vlan: '/Common/internal' });
    writeSiteFile(NEW_ADDRESS, `subnet: ${selfIp.replace(/\d+$/, '0/24')}\n    selfIP: ${selfIp}`);
    await site.run(['apply', '--only', 'bigip', '--confirm', 'site-b']);
    expect(bigip.macOf('/Common/fl-tunnel')).toBe(mac);
    createManualNode(TUNNEL_ADDRESS, oldMac);
    writeSiteFile(NEW_ADDRESS);
  }

  it.each([OLD_MAC, NEW_MAC])('is corrected if the tunnel has the MAC %s', async (mac) => {
    await recreateTunnel(mac, '10.244.30.1', [TUNNEL_ADDRESS, NEW_ADDRESS]);

    expect(await site.run(['apply', '--yes'])).toEndWith(0, { stdout: ['[bigip-node-address]'] });
    expect(readNodeAddress()).toBe(NEW_ADDRESS);
    expect(readNodeData()).toContain(mac);
    expect(listNodeNames()).not.toContain('bigip-1');
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it.each([
    ["lacks the Node's IP", '10.244.30.1', [NEW_ADDRESS]],
    ['has its self IP in another subnet', '10.244.31.1', [TUNNEL_ADDRESS, NEW_ADDRESS]],
  ])('is left alone if the device %s', async (_, selfIp, addresses) => {
    await recreateTunnel(NEW_MAC, selfIp, addresses);

    const { changes } = JSON.parse((await site.run(['diff', '-o', 'json'])).stdout);
    const nodeChanges = changes.filter(({ place }: { place: string }) => place === 'nodes');
    expect(nodeChanges).toMatchObject([{ action: 'create', object: 'bigip-1' }]);
  });
});

it("gives a manually named Node its tunnel's new MAC when a move is rolled back", async () => {
  bigip.put('net/self', { name: 'new', address: '10.1.10.246/24', vlan: '/Common/internal' });
  createManualNode(TUNNEL_ADDRESS);
  writeSiteFile('10.1.10.246', SUBNET_LINES);
  const move = await site.run(['apply', '--replace', '--confirm', 'site-b']);
  expect(readNodeAddress()).toBe('10.1.10.246');

  expect(await site.run([...extractRollbackArgs(move), '--confirm', 'site-b'])).toEndWith(0);
  writeSiteFile(TUNNEL_ADDRESS, SUBNET_LINES);
  expect(await site.run(['diff'])).toEndWith(0);
  expect(listNodeNames()).not.toContain('bigip-1');
});

describe('a manually named Node that is replaced together with the tunnel', () => {
  async function replaceBoth(newMac: string) {
    bigip = await device({ macs: [OLD_MAC, newMac] });
    writeSiteFile(TUNNEL_ADDRESS, SUBNET_LINES);
    await site.run(['apply', '--only', 'bigip', '--confirm', 'site-b']);
    createManualNode(TUNNEL_ADDRESS);
    bigip.drop('net/self/~Common~10.244.30.1');
    bigip.drop('net/tunnels/tunnel/~Common~fl-tunnel');
    writeSiteFile(TUNNEL_ADDRESS, SUBNET_LINES.replaceAll('.30.', '.31.'));
    return site.run(['apply', '--confirm', 'site-b']);
  }

  it('passes its MAC on to the new Node', async () => {
    expect(await replaceBoth(OLD_MAC)).toEndWith(0);
    expect(listNodeNames()).toContain('bigip-1');
    expect(listNodeNames()).not.toContain('lb-east');
  });

  it('stays if the new Node is rejected', async () => {
    expect(await replaceBoth('01:00:5e:00:00:01')).toEndWith(1, {
      stderr: ['not a valid unicast'],
    });
    expect(listNodeNames()).toContain('lb-east');
  });
});
