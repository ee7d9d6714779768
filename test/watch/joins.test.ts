import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  deleteRoute,
  findGateway,
  replaceNodes,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createRoutedSite, startWatch } = useWatchedSites();

const CREATE_ROUTE = 'POST /mgmt/tm/net/route';
const DEFAULT_ROUTE = { name: 'default', network: 'default', gw: '10.1.10.1' };

const startPair = () =>
  Promise.all([
    startDevice({ hostname: 'a', peer: 'b' }),
    startDevice({ hostname: 'b', peer: 'a', failoverState: 'standby', underlay: '10.1.10.246/24' }),
  ]);

/** Starts `watch`, and lets one node join, because the first join may also read the BIG-IP. No poll is due for an hour. */
async function startSettledWatch(devices: readonly BigIpSimulator[]) {
  const { site, server } = await createRoutedSite(devices);
  const watch = await startWatch(site, '--interval', '1h');
  await watch.untilLogged('In sync with the site file');
  server.store.create(leaseNode(160, 80));
  await watch.until('the saves', () => watch.listRecords('Saved').length === devices.length);

  /** Adds a Node, and returns the requests to each BIG-IP until `watch` has created the routes and planned again. */
  const join = async (nodeNumber: number, subnet: number) => {
    const earlierCounts = devices.map(({ requests }) => requests.length);
    const creationCount = watch.listRecords('"action":"create"').length + devices.length;
    server.store.create(leaseNode(nodeNumber, subnet));
    await waitUntil(
      'the routes',
      () => watch.listRecords('"action":"create"').length === creationCount,
    );
    await watch.untilMetric('nodes_not_reached{bigip="bigip-1"} 0');
    return devices.map(({ requests }, index) =>
      requests.slice(earlierCounts[index]).map(({ method, path }) => `${method} ${path}`),
    );
  };
  return { watch, server, join };
}

it('takes one request for the route of a new node', async () => {
  const device = await startDevice();
  const { join } = await startSettledWatch([device]);

  expect(await join(161, 81)).toEqual([[CREATE_ROUTE]]);
  expect(await join(162, 82)).toEqual([[CREATE_ROUTE]]);
  expect(findGateway(device, 82)).toBe('10.1.10.162');
});

it('takes one request for each unit of an HA pair', async () => {
  const [active, standby] = await startPair();
  const { join } = await startSettledWatch([active, standby]);

  expect(await join(161, 81)).toEqual([[CREATE_ROUTE], [CREATE_ROUTE]]);
});

describe('if the known state has a route to a new subnet', () => {
  async function startWithDepartedNode() {
    const device = await startDevice();
    const { watch, server } = await startSettledWatch([device]);
    server.store.remove('node-153');
    await watch.untilMetric('stale_routes{bigip="bigip-1"} 1');
    return { device, watch, server };
  }

  it('reads only that route again', async () => {
    const { device, watch, server } = await startWithDepartedNode();
    const earlierCount = device.requests.length;

    server.store.create(leaseNode(153, 77));
    await watch.untilMetric('stale_routes{bigip="bigip-1"} 0');
    expect(device.requests.slice(earlierCount).map(({ path }) => path)).toEqual([
      '/mgmt/tm/net/route/~Common~flannel-site-b-10.244.77.0-24',
    ]);
  });

  it('creates the route if another client has deleted it', async () => {
    const { device, watch, server } = await startWithDepartedNode();
    deleteRoute(device, 77);

    server.store.create(leaseNode(153, 77));
    await watch.until('the route', () => findGateway(device, 77) === '10.1.10.153');
  });
});

describe('with a default route', () => {
  async function startDeviceWithDefaultRoute() {
    const device = await startDevice();
    device.put('net/route', DEFAULT_ROUTE);
    return device;
  }

  it('does not read the pools again for a subnet that had no members at the last poll', async () => {
    const { join } = await startSettledWatch([await startDeviceWithDefaultRoute()]);

    expect(await join(161, 81)).toEqual([[CREATE_ROUTE]]);
  });

  it('does not wait for a poll of the pools that has just begun', async () => {
    const device = await startDeviceWithDefaultRoute();
    const { watch, join } = await startSettledWatch([device]);
    const heldReads: (() => void)[] = [];
    device.before(async ({ path }) => {
      if (path.endsWith('/ltm/pool')) await new Promise<void>((release) => heldReads.push(release));
    });
    watch.clock.advance(3_600_001);
    await waitUntil('the poll', () => heldReads.length > 0);

    await join(161, 81);
    device.before(null);
    for (const release of heldReads) release();
    expect(heldReads).toHaveLength(1);
  });

  it('reads the pools in the background if a node joins while their poll is late', async () => {
    const device = await startDeviceWithDefaultRoute();
    const { watch, join } = await startSettledWatch([device]);
    const heldPaths: string[] = [];
    const releases: (() => void)[] = [];
    device.before(async ({ method, path }) => {
      if (method !== 'GET' || !/\/(net\/route|ltm\/pool)$/.test(path)) return;
      heldPaths.push(path);
      await new Promise<void>((release) => releases.push(release));
    });
    watch.clock.advance(3_600_001);
    await waitUntil('the poll of the configuration', () => heldPaths.length > 0);

    await join(161, 81);
    await waitUntil('the read of the pools', () => heldPaths.length > 1);
    device.before(null);
    for (const release of releases) release();
    expect(heldPaths).toEqual(['/mgmt/tm/net/route', '/mgmt/tm/ltm/pool']);
  });

  it('reads the pools again for a subnet that had a member', async () => {
    const device = await startDeviceWithDefaultRoute();
    setMemberState(device, 81, 'unchecked');
    const { watch, server } = await startSettledWatch([device]);
    setMemberState(device, 81, 'up');

    server.store.create(leaseNode(161, 81));
    await watch.untilLogged('"risk":"wider-route-in-use"');
    expect(findGateway(device, 81)).toBeUndefined();
  });

  it('reads the pools again for a route that another client has deleted', async () => {
    const device = await startDeviceWithDefaultRoute();
    const { site, server } = await createRoutedSite([device]);
    const watch = await startWatch(site, '--interval', '1h');
    await watch.untilLogged('In sync with the site file');
    deleteRoute(device, 77);
    setMemberState(device, 77, 'up');

    // A new list of the Nodes makes `watch` read the configuration, while the pools are still recent.
    await replaceNodes(server, [...server.store.all(), leaseNode(161, 81)]);
    await watch.untilLogged('"risk":"wider-route-in-use"');
    expect(findGateway(device, 77)).toBeUndefined();
  });

  it('reads the pools again if their last read has failed', async () => {
    const device = await startDeviceWithDefaultRoute();
    const { watch, server } = await startSettledWatch([device]);
    setMemberState(device, 81, 'up');
    device.fail({ method: 'GET', path: '/ltm/pool', answer: 'role' });
    watch.clock.advance(3_600_001);
    await watch.untilLogged('Failed to read the pools');

    server.store.create(leaseNode(161, 81));
    await watch.untilLogged('"risk":"wider-route-in-use"');
    expect(findGateway(device, 81)).toBeUndefined();
  });
});

it('writes the route of a new node during a slow poll, and does not write it again after that poll', async () => {
  const device = await startDevice();
  const { watch, join } = await startSettledWatch([device]);
  // The onboarding endpoint is the last request of a poll, so the routes were listed before the write.
  let releasePoll: (() => void) | undefined;
  device.before(({ path }) => {
    if (!path.includes('onboarding')) return undefined;
    const { promise, resolve } = Promise.withResolvers<void>();
    releasePoll = resolve;
    return promise;
  });
  watch.clock.advance(3_600_000);
  await waitUntil('the poll', () => releasePoll);
  const earlierCount = device.requests.length;

  await join(161, 81);
  releasePoll?.();
  await waitUntil('the read of the pools', () =>
    device.requests.slice(earlierCount).some(({ path }) => path.endsWith('/ltm/pool')),
  );
  await join(162, 82);
  expect(watch.listRecords('10.244.81.0')).toHaveLength(1);
});

it('writes the active unit after one timeout if the standby unit has fallen silent, and the standby unit when it responds', async () => {
  const [active, standby] = await startPair();
  const { site, server } = await createRoutedSite([active, standby]);
  const watch = await startWatch(site, '--timeout', '2s');
  await watch.untilLogged('In sync with the site file');
  standby.fail({ method: 'POST', path: '/net/route', answer: 'hang' });

  server.store.create(leaseNode(161, 81));
  await waitUntil('the route on the active unit', () => findGateway(active, 81));
  expect(watch.listRecords('Not waiting for bigip-2')).toHaveLength(1);
  await watch.until('the route on the standby unit', () => findGateway(standby, 81));
});

it('reports a failing write although another node joins during every attempt', async () => {
  const device = await startDevice();
  const { watch, server } = await startSettledWatch([device]);
  let joinCount = 0;
  const addNode = () => server.store.create(leaseNode(161 + joinCount, 81 + joinCount++));
  device.fail({ method: 'POST', path: '/net/route', answer: 'role', times: 100 });
  device.before(({ method }) => {
    if (method === 'POST' && joinCount < 20) addNode();
  });

  addNode();
  await waitUntil('the report', () => watch.listRecords('Failed to reconcile')[0]);
  expect(joinCount).toBeLessThan(20);
});

it('routes a node that joined during a reboot of the BIG-IP long before the next poll', async () => {
  const device = await startDevice();
  const { server, watch } = await startSettledWatch([device]);
  await device.stop();
  server.store.create(leaseNode(171, 91));
  await watch.untilMetric('connected{source="bigip-1"} 0');

  await device.listen();
  await watch.until('the new route', () => findGateway(device, 91) === '10.1.10.171');
});
