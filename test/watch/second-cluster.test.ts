/** `watch` runs for a second cluster, on a BIG-IP whose tunnel serves a first one. */
import { describe, expect, it } from 'vitest';
import { RESYNC_INTERVAL_MS } from '../../src/commands/watch/timing.ts';
import {
  createSecondSite,
  FIRST_NODE,
  FIRST_POD,
  type FirstClusterSettings,
  type SecondSiteSettings,
  STATIC_ROUTES,
  setFirstPodState,
  setUpFirstCluster,
} from '../support/bigip/shared-tunnel.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { deleteRoute, findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { startWatch } = useWatchedSites();

const WITHHELD = 'Members of /first/web';
const OVERLAPPING_NODES = { 55: 160, 61: 161 };

async function startClusters(first: FirstClusterSettings, second: SecondSiteSettings = {}) {
  const device = await startDevice({ macDelay: 0 });
  const isFirstPodReachable = setUpFirstCluster(device, first);
  const settings = { store: 'kubernetes', entry: STATIC_ROUTES, ...second } as const;
  return { device, isFirstPodReachable, ...(await createSecondSite(device, settings)) };
}

describe.each<[string, FirstClusterSettings]>([
  ['the default name', {}],
  ['another name', { tunnel: 'flannel_vxlan' }],
  ['another partition', { partition: 'tunnel-a' }],
  ['pods without a monitor', { state: 'unmonitored' }],
])('if the first tunnel has %s', (_, first) => {
  it('withholds all routes of a new site that overlaps, until the member is down', async () => {
    const { device, site, isFirstPodReachable } = await startClusters(first, {
      nodes: OVERLAPPING_NODES,
    });
    const watch = await startWatch(site);

    const record = await watch.untilLogged(WITHHELD);

    expect(record).toMatchObject({
      risk: 'other-cluster',
      fix: expect.stringContaining('management.routeDomain'),
    });
    expect(watch.stderr()).not.toContain('--confirm');
    expect(device.list('net/route')).toEqual([]);
    expect(isFirstPodReachable()).toBe(true);

    setFirstPodState(device, 'down');
    expect(await watch.until('the route', () => findGateway(device, 55))).toBe('10.1.10.160');
  });

  it('withholds only the route of a new node that overlaps, and repairs the others', async () => {
    const { device, site, api, isFirstPodReachable } = await startClusters(first);
    const watch = await startWatch(site);
    await watch.untilLogged('In sync');

    api.store.create(leaseNode(162, 55));
    await watch.untilLogged(WITHHELD);
    deleteRoute(device, 60);
    api.store.create(leaseNode(163, 63));
    watch.clock.advance(RESYNC_INTERVAL_MS);

    await watch.until('both routes', () => findGateway(device, 60) && findGateway(device, 63));
    expect(isFirstPodReachable()).toBe(true);
  });
});

it.each(['fl-tunnel', 'flannel_vxlan'])(
  "puts back a deleted route over the old entries of the site's former tunnel %s",
  async (tunnel) => {
    const oldEntries = {
      tunnel,
      node: { ...FIRST_NODE, host: 160 },
      state: 'unmonitored',
    } as const;
    const { device, site } = await startClusters(oldEntries, {
      nodes: OVERLAPPING_NODES,
    });
    const watch = await startWatch(site);
    await watch.untilLogged('Saved the running configuration');

    deleteRoute(device, 55);
    watch.clock.advance(RESYNC_INTERVAL_MS);

    expect(await watch.until('the route', () => findGateway(device, 55))).toBe('10.1.10.160');
  },
);

it('adds the route over the entries of a replaced node, once Kubernetes lists the unmonitored pod', async () => {
  const { device, site, listFirstPodOn } = await startClusters(
    { state: 'unmonitored' },
    { nodes: OVERLAPPING_NODES },
  );
  const watch = await startWatch(site);
  await watch.untilLogged(WITHHELD);

  listFirstPodOn(160);

  expect(await watch.until('the route', () => findGateway(device, 55))).toBe('10.1.10.160');
});

it('reads the pools before it adds a route over a tunnel without ARP entries', async () => {
  const { device, site, api } = await startClusters({ tunnel: 'flannel_vxlan' });
  device.drop(`net/arp/~Common~k8s-${FIRST_POD}`);
  const watch = await startWatch(site);
  await watch.untilLogged('In sync');

  api.store.create(leaseNode(162, 55));

  await watch.untilLogged(WITHHELD);
  expect(findGateway(device, 55)).toBeUndefined();
});

describe('for a site that uses CIS with the default names', () => {
  const withCis = { store: 'etcd', entry: {}, hasKubeconfig: true } as const;

  it('warns about the first cluster, and does not advise --confirm', async () => {
    const { site, isFirstPodReachable } = await startClusters({}, withCis);
    const watch = await startWatch(site);

    const record = await watch.untilLogged(WITHHELD);

    expect(record).toMatchObject({
      level: 'warn',
      fix: expect.stringContaining('management.partition'),
    });
    expect(watch.stderr()).not.toContain('--confirm');
    expect(isFirstPodReachable()).toBe(true);
  });

  it('does not warn if the members behind the tunnel are down', async () => {
    const { site } = await startClusters({ state: 'down' }, withCis);
    const watch = await startWatch(site);

    await watch.untilLogged('has no path to the pods');

    expect(watch.stderr()).not.toContain('other-cluster');
  });
});
