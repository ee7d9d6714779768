/** The healthy setups that look most like a second cluster that takes the first one's tunnel. None of them needs a confirmation. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { putPool } from '../support/bigip/applications.ts';
import {
  createSecondSite,
  FIRST_NODE,
  type FirstClusterSettings,
  formatNodeMac,
  type SecondSiteSettings,
  STATIC_ROUTES,
  setUpFirstCluster,
} from '../support/bigip/shared-tunnel.ts';
import { BigIpSite, bigipStoreJson } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { deleteRoute, findGateway } from '../support/kubernetes/watched-site.ts';
import { nodeLease } from '../support/sites.ts';

const startDevice = useBigipSimulators();

const NODES = { 55: 160, 61: 161 };
/** The tunnel's entries lead to the site's own node, which has the pod's subnet. */
const OWN_NODE = { host: 160, mac: formatNodeMac(160) };
const OWN_SUBNET = { subnet: '10.244.101.0/24', selfIP: '10.244.101.10' };

async function startSite(tunnel: FirstClusterSettings, settings: SecondSiteSettings) {
  const device = await startDevice({ macDelay: 0 });
  const isPodReachable = setUpFirstCluster(device, tunnel);
  return {
    device,
    isPodReachable,
    ...(await createSecondSite(device, { nodes: NODES, ...settings })),
  };
}

async function expectApplied(site: BigIpSite, ...flags: string[]) {
  const result = await site.run(['apply', '--yes', ...flags]);
  expect(result).toEndWith(0, { stdout: /Applied and verified/ });
  expect(result.stdout).not.toContain('[other-cluster]');
}

describe('a site that has moved to static routes, and whose pods have no monitor', () => {
  const oldEntries = { node: { ...OWN_NODE, mac: FIRST_NODE.mac }, state: 'unmonitored' } as const;

  it.each(['fl-tunnel', 'flannel_vxlan'])(
    'gets a deleted route back, because the old FDB records of %s point to its nodes',
    async (tunnel) => {
      const { device, site } = await startSite({ ...oldEntries, tunnel }, { entry: STATIC_ROUTES });
      await expectApplied(site);
      deleteRoute(device, 55);

      await expectApplied(site);

      expect(findGateway(device, 55)).toBe('10.1.10.160');
    },
  );

  it('gets a deleted route back if the old tunnel is in another partition', async () => {
    const { device, site } = await startSite(
      { ...oldEntries, partition: 'tunnel-a' },
      { entry: STATIC_ROUTES },
    );
    await expectApplied(site);
    deleteRoute(device, 55);

    await expectApplied(site);

    expect(findGateway(device, 55)).toBe('10.1.10.160');
  });

  it('gets a deleted route back after its node was replaced, because Kubernetes lists the pod', async () => {
    const { device, site, listFirstPodOn } = await startSite(
      { state: 'unmonitored' },
      { store: 'kubernetes', entry: STATIC_ROUTES },
    );
    listFirstPodOn(160);
    await expectApplied(site);
    deleteRoute(device, 55);

    await expectApplied(site);

    expect(findGateway(device, 55)).toBe('10.1.10.160');
  });
});

it('annotates the Nodes if all of them have new IPs and MACs, and Kubernetes lists the unmonitored pod', async () => {
  const { site, api, listFirstPodOn } = await startSite(
    { state: 'unmonitored' },
    { hasKubeconfig: true },
  );
  listFirstPodOn(160);

  await expectApplied(site);

  expect(JSON.stringify(api.store.get('node-160'))).toContain(OWN_NODE.mac);
});

describe('after etcd has lost its leases', () => {
  const peerLease = { 'subnets/10.244.102.0-24': nodeLease('10.1.10.246', '00:0c:29:2e:db:4e') };

  it.each<[string, SecondSiteSettings]>([
    ['there is no kubeconfig', {}],
    ['only the lease of the HA peer is back', { reservations: peerLease }],
  ])("writes the BIG-IP's lease if %s", async (_, settings) => {
    const { site } = await startSite({ node: OWN_NODE }, { leases: {}, ...settings });

    await expectApplied(site);
  });

  it("writes the BIG-IP's lease if only the Nodes show that the tunnel is the cluster's", async () => {
    const leases = { 'subnets/10.244.61.0-24': nodeLease('10.1.10.161', formatNodeMac(161)) };
    const { site, readWrites } = await startSite(
      { node: OWN_NODE },
      { leases, hasKubeconfig: true },
    );

    const result = await site.run(['apply', '--yes']);

    expect(result.stdout).not.toContain('[other-cluster]');
    expect(readWrites().etcd).toContain('10.244.100.0-24');
  });

  it('writes the leases of both units of an HA pair', async () => {
    const devices = [
      await startDevice({ macDelay: 0 }),
      await startDevice({ macDelay: 0, underlay: '10.1.10.246/24', macs: ['00:0c:29:2e:db:4e'] }),
    ];
    const site = new BigIpSite(devices);
    await expectApplied(site);
    for (const device of devices) {
      const record = { name: FIRST_NODE.mac, endpoint: '10.1.10.152' };
      device.put('net/fdb/tunnel/~Common~fl-tunnel/records', record);
      device.put('net/arp', {
        name: 'k8s-10.244.61.4',
        ipAddress: '10.244.61.4',
        macAddress: FIRST_NODE.mac,
      });
      putPool(device, '/Common/web', [{ address: '10.244.61.4', port: 80, state: 'up' }]);
    }
    writeFileSync(path.join(site.folder, 'store.json'), bigipStoreJson({}, []));

    await expectApplied(site);

    expect(readFileSync(path.join(site.folder, 'store.json'), 'utf8')).toMatch(
      /100\.0-24.*101\.0-24/s,
    );
  });
});

it('creates the first tunnel although an ARP entry named k8s-api is on an ordinary VLAN', async () => {
  const device = await startDevice({ macDelay: 0 });
  device.put('net/arp', { name: 'k8s-api', ipAddress: '10.1.10.50', macAddress: FIRST_NODE.mac });
  putPool(device, '/Common/api', [{ address: '10.1.10.50', port: 6443, state: 'up' }]);
  const { site } = await createSecondSite(device);

  await expectApplied(site);
});

describe("a site whose manually created tunnel leads to the site's own nodes", () => {
  it.each<[string, FirstClusterSettings, SecondSiteSettings]>([
    ['takes the tunnel over', {}, {}],
    ['takes the tunnel over, with leases in Kubernetes', {}, { store: 'kubernetes' }],
    ['moves to static routes', {}, { entry: STATIC_ROUTES }],
    [
      'moves to static routes from a tunnel with another name',
      { tunnel: 'flannel_vxlan' },
      { entry: STATIC_ROUTES },
    ],
    ['moves to another subnet', {}, { entry: OWN_SUBNET }],
  ])('%s', async (_, tunnel, settings) => {
    const { site } = await startSite({ node: OWN_NODE, ...tunnel }, settings);

    await expectApplied(site);
  });

  it("learns the tunnel's name if the site file omits it", async () => {
    const settings = { entry: { ...OWN_SUBNET, publicIP: '10.1.10.246' } };
    const { runWithoutWrites } = await startSite(
      { node: OWN_NODE, tunnel: 'flannel_vxlan' },
      settings,
    );

    const { output } = await runWithoutWrites('apply', '--yes');

    expect(output).toMatch(/\[self-ip-elsewhere\] If .* set tunnel: flannel_vxlan/);
  });

  it("moves to static routes with an account that cannot read the other tunnel's FDB, because the ARP entries have its nodes' MACs", async () => {
    const device = await startDevice({ restrictions: { deniedPaths: ['flannel_vxlan/records'] } });
    setUpFirstCluster(device, { node: OWN_NODE, tunnel: 'flannel_vxlan' });
    const { site } = await createSecondSite(device, { nodes: NODES, entry: STATIC_ROUTES });

    await expectApplied(site);
  });

  it('prunes the tunnel after its move to static routes', async () => {
    const { site, device } = await startSite({ node: OWN_NODE }, { entry: STATIC_ROUTES });
    await expectApplied(site);

    await expectApplied(site, '--prune');

    expect(device.list('net/arp')).toEqual([]);
  });

  it('gets a larger network', async () => {
    const { site, device } = await startSite({ node: OWN_NODE }, {});
    await expectApplied(site);
    for (const name of ['flannel-bigip.yaml', 'store.json']) {
      const file = path.join(site.folder, name);
      writeFileSync(file, readFileSync(file, 'utf8').replace('10.244.0.0/16', '10.244.0.0/15'));
    }

    await expectApplied(site);

    expect(device.list('net/self').map(({ address }) => address)).toContain('10.244.100.10/15');
  });
});

it('lets a rebuilt cluster inherit a tunnel whose members are down', async () => {
  const { site } = await startSite({ state: 'down' }, {});

  await expectApplied(site);
});

describe('a second cluster that leaves the first tunnel alone', () => {
  const otherNodes = { nodes: { 60: 160, 61: 161 }, backend: { VNI: 2 } };

  it.each<[string, SecondSiteSettings]>([
    [
      'its own partition and VNI',
      { networkPrefix: '10.245.', management: { partition: 'tunnel-b' } },
    ],
    [
      'no CIS, and its own tunnel and VNI',
      { networkPrefix: '10.245.', entry: { cis: false }, management: { tunnel: 'second' } },
    ],
    [
      "no CIS, and a self IP inside the first tunnel's network",
      { entry: { ...OWN_SUBNET, cis: false }, management: { tunnel: 'second' } },
    ],
  ])('is set up and removed with %s', async (_, settings) => {
    const { device, site, isPodReachable } = await startSite({}, { ...otherNodes, ...settings });
    device.put('auth/partition', { name: 'tunnel-b' });

    await expectApplied(site);
    expect(await site.run(['diff'])).toEndWith(0);
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);

    expect(isPodReachable()).toBe(true);
  });

  it("uses CIS in the partition of another team's tunnel, whose entries CIS does not delete", async () => {
    const settings = { ...otherNodes, networkPrefix: '10.245.', management: { tunnel: 'second' } };
    const { device, site } = await startSite({}, settings);
    device.drop('net/arp/~Common~k8s-10.244.55.4');
    device.put('net/arp', { name: 'server', ipAddress: '10.244.55.4', macAddress: FIRST_NODE.mac });

    await expectApplied(site);
  });
});

it('no longer warns once a confirmed site has had its CIS write to the tunnel', async () => {
  const { device, site, runWithoutWrites } = await startSite({}, {});
  expect(await site.run(['apply', '--confirm', 'second'])).toEndWith(0);
  const { output } = await runWithoutWrites('diff');
  expect(output).toContain('[other-cluster]');
  expect(output).not.toContain('--confirm');

  device.put('net/fdb/tunnel/~Common~fl-tunnel/records', {
    name: OWN_NODE.mac,
    endpoint: '10.1.10.160',
  });

  expect((await runWithoutWrites('diff')).output).not.toContain('[other-cluster]');
});
