/** Tests what happens to a BIG-IP's working lease or Node while its entry in the site file has the subnet or IP of a node. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BACKEND_DATA, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import { BigIpSite, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { BIGIP_LEASE_KEY, CONFIG_KEY } from '../support/etcd/etcd-site.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const TUNNEL_IP = '10.1.10.245';
const NAT_IP = '192.0.2.10';
const NODE_IP = '10.1.10.151';
const [, NEW_MAC = ''] = TUNNEL_MACS;
const OWN_SUBNET = { subnet: '10.244.100.0/24', selfIP: '10.244.100.1' };
const NODE_SUBNET = { subnet: '10.244.23.0/24', selfIP: '10.244.23.1' };
const REJECTION = { stdout: ['[subnet-held-by-node]'] };
const END_OF_ROUND = 'Failed to reconcile the Node of bigip-1';

const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();

/**
 * Sets up a tunnel on `TUNNEL_IP`, and then gives the BIG-IP's lease or Node the public IP.
 *
 * @param storeLines the site file's keys that say where flannel stores its leases
 */
async function createSite(storeLines: string, place: 'etcd' | 'nodes', publicIP: string) {
  const device = await startDevice();
  const site = new BigIpSite([device]);
  const writeEntry = (keys: object, profile?: string) => {
    const management = { url: device.url, ca: device.ca, profile };
    const vtepMAC = place === 'etcd' ? 'device' : undefined;
    const entry = { name: 'bigip-1', publicIP, vtepMAC, management, ...keys };
    const text = `${siteFileHeader('prod')}${storeLines}\nbigips: [${JSON.stringify(entry)}]\n`;
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
  };

  writeEntry({ ...OWN_SUBNET, publicIP: TUNNEL_IP });
  expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(0);
  writeEntry(OWN_SUBNET);
  expect(await site.run(['apply', '--only', place, '--confirm', 'prod'])).toEndWith(0);
  return { site, writeEntry };
}

describe('with leases in Kubernetes', () => {
  async function createKubernetesSite(publicIP: string) {
    const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
    onTestFinished(() => api.stop());
    const storeLines = `subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan, Port: 8472 } }`;
    const findNode = (name = 'bigip-1') =>
      api.store.all().find(({ metadata }) => metadata.name === name);
    return { ...(await createSite(storeLines, 'nodes', publicIP)), api, findNode };
  }

  it.each([
    ["the tunnel's address", TUNNEL_IP],
    ['an address behind NAT', NAT_IP],
  ])('the run fails, and a Node with %s stays', async (_, publicIP) => {
    const { site, writeEntry, findNode } = await createKubernetesSite(publicIP);
    const node = structuredClone(findNode());
    writeEntry(NODE_SUBNET);

    expect(await site.run(['diff'])).toEndWith(2, REJECTION);
    expect(await site.run(['apply', '--yes'])).toEndWith(1, REJECTION);
    expect(findNode()).toEqual(node);

    const watch = await startWatch(site);
    await watch.untilLogged(END_OF_ROUND);
    expect((await watch.fetchReadiness()).ok).toBe(false);
    expect(findNode()).toEqual(node);
  });

  it('a Node behind NAT gets the MAC of a recreated tunnel, and keeps its address', async () => {
    const { site, writeEntry, findNode } = await createKubernetesSite(NAT_IP);
    writeEntry(NODE_SUBNET, 'other-profile');

    expect(await site.run(['apply', '--replace', '--confirm', 'prod'])).toEndWith(1, REJECTION);
    expect(findNode()?.metadata.annotations).toMatchObject({
      [PUBLIC_IP]: NAT_IP,
      [BACKEND_DATA]: expect.stringContaining(NEW_MAC),
    });
  });

  it("a manually created Node does not get the tunnel's address if the site file has another", async () => {
    const { site, writeEntry, api, findNode } = await createKubernetesSite(NAT_IP);
    api.store.remove('bigip-1');
    api.store.create({ metadata: { name: 'lb' }, spec: { podCIDR: OWN_SUBNET.subnet } });
    writeEntry(NODE_SUBNET);

    expect(await site.run(['apply', '--yes'])).toEndWith(1, REJECTION);
    const watch = await startWatch(site);
    await watch.untilLogged(END_OF_ROUND);
    expect(findNode('lb')?.metadata.annotations?.[PUBLIC_IP]).toBeUndefined();
    expect(findNode()).toBeUndefined();
  });

  it("another device's Node in the tunnel's subnet does not get the tunnel's MAC", async () => {
    const { site, api, findNode } = await createKubernetesSite(NAT_IP);
    const annotations = {
      ...findNode()?.metadata.annotations,
      [PUBLIC_IP]: '10.1.10.250',
      [BACKEND_DATA]: '{"VtepMAC":"00:0c:29:99:99:99"}',
    };
    api.store.remove('bigip-1');
    api.store.create({
      metadata: { name: 'other-lb', annotations },
      spec: { podCIDR: OWN_SUBNET.subnet },
    });

    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(1, REJECTION);
    expect(findNode('other-lb')?.metadata.annotations).toEqual(annotations);
  });

  it('watch restores a deleted Node with its former subnet if the tunnel has the publicIP', async () => {
    const { site, writeEntry, api, findNode } = await createKubernetesSite(TUNNEL_IP);
    const backendData = findNode()?.metadata.annotations?.[BACKEND_DATA];
    api.store.remove('bigip-1');
    writeEntry(NODE_SUBNET);

    const watch = await startWatch(site);
    expect(await watch.until('the Node', () => findNode())).toMatchObject({
      metadata: { annotations: { [PUBLIC_IP]: TUNNEL_IP, [BACKEND_DATA]: backendData } },
      spec: { podCIDR: OWN_SUBNET.subnet },
    });
  });
});

describe('with leases in etcd', () => {
  async function createEtcdSite(publicIP: string) {
    const storeLines = `etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, SubnetMin: 10.244.30.0, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }`;
    const { site, writeEntry } = await createSite(storeLines, 'etcd', publicIP);
    const storeFile = path.join(site.folder, 'store.json');
    const readStore = () => JSON.parse(readFileSync(storeFile, 'utf8'));
    const deleteKey = (key: string) => {
      const store = readStore();
      delete store.keys[key];
      writeFileSync(storeFile, JSON.stringify(store));
    };
    return { site, writeEntry, readStore, deleteKey };
  }

  describe.each([
    ["the tunnel's address", TUNNEL_IP],
    ['an address behind NAT', NAT_IP],
  ])('a lease with %s', (_, publicIP) => {
    describe.each([
      ['subnet', NODE_SUBNET, REJECTION],
      ['IP', { ...OWN_SUBNET, publicIP: NODE_IP }, { stdout: ['[public-ip-of-node]'] }],
    ])("and an entry with a node's %s", (_key, entry, rejection) => {
      it('stays, and is not offered for pruning', async () => {
        const { site, writeEntry, readStore } = await createEtcdSite(publicIP);
        const store = readStore();
        writeEntry(entry);

        const result = await site.run(['apply', '--yes']);
        expect(result).toEndWith(1, rejection);
        expect(result.stdout).not.toContain('--prune');
        expect(await site.run(['apply', '--prune', '--confirm', 'prod'])).toEndWith(1, rejection);
        expect(readStore()).toEqual(store);
      });

      it('gets the MAC of a recreated tunnel, and keeps its address', async () => {
        const { site, writeEntry, readStore } = await createEtcdSite(publicIP);
        writeEntry(entry, 'other-profile');

        expect(await site.run(['apply', '--replace', '--confirm', 'prod'])).toEndWith(1, rejection);
        expect(JSON.parse(readStore().keys[BIGIP_LEASE_KEY].value)).toMatchObject({
          PublicIP: publicIP,
          BackendData: { VtepMAC: NEW_MAC },
        });
      });
    });
  });

  it("an entry with a node's IP does not keep apply from restoring lost keys", async () => {
    const { site, writeEntry, readStore, deleteKey } = await createEtcdSite(TUNNEL_IP);
    deleteKey(CONFIG_KEY);
    deleteKey(BIGIP_LEASE_KEY);
    writeEntry({ ...OWN_SUBNET, publicIP: NODE_IP });

    expect(await site.run(['apply', '--confirm', 'prod'])).toEndWith(1);
    expect(readStore().keys).toMatchObject({
      [CONFIG_KEY]: { value: expect.stringContaining('10.244.0.0/16') },
      [BIGIP_LEASE_KEY]: { value: expect.stringContaining(TUNNEL_IP) },
    });
  });

  it("a missing lease behind NAT is not created with the tunnel's address", async () => {
    const { site, writeEntry, readStore, deleteKey } = await createEtcdSite(NAT_IP);
    deleteKey(BIGIP_LEASE_KEY);
    writeEntry(NODE_SUBNET);

    expect(await site.run(['apply', '--yes'])).toEndWith(1, REJECTION);
    expect(readStore().keys).not.toHaveProperty([BIGIP_LEASE_KEY]);
  });
});
