import { describe, expect, it, vi } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import {
  deleteRoute,
  findGateway,
  replaceNodes,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const { createSite, createRoutedSite, startWatch } = useWatchedSites();

const IN_SYNC = 'In sync with the site file';
const SUBNETS = [23, 61, 77];
const OLD_GATEWAYS = ['10.1.10.151', '10.1.10.152', '10.1.10.153'];
const TWO_NEW_NODES = [leaseNode(151, 23), leaseNode(162, 61), leaseNode(163, 77)];
const ALL_NEW_NODES = TWO_NEW_NODES.with(0, leaseNode(161, 23));

type Watch = Awaited<ReturnType<typeof startWatch>>;

const listGateways = (device: BigIpSimulator) =>
  SUBNETS.map((subnet) => findGateway(device, subnet));

const countPoolReads = (device: BigIpSimulator) =>
  device.requests.filter(({ path }) => path.includes('/ltm/pool')).length;

function listPods(server: ApiServer, pods: Record<string, string>): void {
  server.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [sliceOf('web', pods)]);
}

/** Returns the Node `node-NAME` after it has moved to the address 10.1.10.N. */
function readdressNode(name: number, addressNumber: number, subnet: number): NodeObject {
  const node = leaseNode(addressNumber, subnet);
  return { ...node, metadata: { ...node.metadata, name: `node-${name}` } };
}

async function untilMorePoolReads(watch: Watch, device: BigIpSimulator): Promise<void> {
  for (let read = 1; read <= 3; read++) {
    const count = countPoolReads(device);
    await watch.until('another read of the pools', () => countPoolReads(device) > count);
  }
}

/** Lets ten seconds pass at most, and expects that to be enough for a route to change. */
async function expectRouteWithin10s(watch: Watch, device: BigIpSimulator, gateway: string) {
  watch.clock.advance(9_000);
  await waitUntil('the redirect', () => findGateway(device, 77) === gateway);
}

async function createSiteWithMembers(state: 'up' | 'down' | 'unchecked') {
  const device = await startDevice();
  const created = await createRoutedSite([device]);
  for (const subnet of SUBNETS) setMemberState(device, subnet, state);
  return { device, ...created };
}

describe('if two of three nodes are replaced', () => {
  it('follows the events even without monitors', async () => {
    const { device, site, server } = await createSiteWithMembers('unchecked');
    const watch = await startWatch(site);
    await watch.untilLogged(IN_SYNC);

    for (const name of ['node-152', 'node-153']) server.store.remove(name);
    for (const node of TWO_NEW_NODES.slice(1)) server.store.create(node);

    await watch.until('both routes', () => findGateway(device, 77) === '10.1.10.163');
    expect(listGateways(device)).toEqual(['10.1.10.151', '10.1.10.162', '10.1.10.163']);
    expect(watch.listRecords('most-routes-redirected')).toEqual([]);
  });

  it('follows a list within 10 s after the last member goes down', async () => {
    const { device, site, server } = await createSiteWithMembers('up');
    await replaceNodes(server, TWO_NEW_NODES);
    const watch = await startWatch(site, '--interval=1h');
    await watch.untilLogged('"risk":"most-routes-redirected"');

    setMemberState(device, 77, 'down');
    await untilMorePoolReads(watch, device);
    expect(listGateways(device)).toEqual(OLD_GATEWAYS);

    setMemberState(device, 61, 'down');
    await watch.until('both routes', () => findGateway(device, 77) === '10.1.10.163');
    await watch.untilMetric('ready 1');
  });

  it('routes a node that joins while the others are withheld, and keeps withholding those', async () => {
    const { device, site, server } = await createSiteWithMembers('unchecked');
    await replaceNodes(server, TWO_NEW_NODES);
    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"most-routes-redirected"');

    server.store.create(leaseNode(164, 88));

    await watch.until('the new route', () => findGateway(device, 88));
    await untilMorePoolReads(watch, device);
    expect(listGateways(device)).toEqual(OLD_GATEWAYS);
  });
});

describe('if no route matches a Node', () => {
  it('waits for a member that is down, and then writes within 10 s', async () => {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    await replaceNodes(server, ALL_NEW_NODES);
    const watch = await startWatch(site, '--interval=1h');
    expect(await watch.untilLogged('"risk":"other-cluster"')).toMatchObject({
      reason: expect.stringContaining('is cut off because no route leads to its Node'),
    });

    setMemberState(device, 77, 'down');

    await expectRouteWithin10s(watch, device, '10.1.10.163');
  });

  it('lets apply --yes write once the members are down and each pool has a pod of the cluster', async () => {
    const { device, site, server } = await createSiteWithMembers('down');
    await replaceNodes(server, ALL_NEW_NODES);

    listPods(server, { '10.244.23.200': 'node-161' });
    expect(await site.run(['apply', '--yes'])).toEndWith(64);

    listPods(server, { '10.244.23.5': 'node-161' });
    const rejected = await site.run(['apply', '--yes']);
    expect(rejected).toEndWith(64);
    expect(rejected.stderr).toContain('/Common/pool-61, /Common/pool-77');

    listPods(server, {
      '10.244.23.5': 'node-161',
      '10.244.61.5': 'node-162',
      '10.244.77.5': 'node-163',
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listGateways(device)).toEqual(['10.1.10.161', '10.1.10.162', '10.1.10.163']);
  });

  it('gives no route to a node that joins the other cluster', async () => {
    const { device, site, server } = await createSiteWithMembers('unchecked');
    await replaceNodes(server, ALL_NEW_NODES);
    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"other-cluster"');
    const writeCount = listWriteRequests(device).length;

    server.store.create(leaseNode(164, 88));

    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 4');
    expect(listWriteRequests(device)).toHaveLength(writeCount);
  });
});

it.each([
  ['no node', ALL_NEW_NODES],
  ['one node address', TWO_NEW_NODES],
])('does not follow a cluster that shares %s while the only member restarts', async (_, nodes) => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  setMemberState(device, 77, 'up');
  await replaceNodes(server, nodes);
  listPods(server, { '10.244.77.200': 'node-163' });
  const watch = await startWatch(site);
  await watch.untilLogged('"risk":"most-routes-redirected"');

  setMemberState(device, 77, 'down');

  await watch.untilLogged('None of the pods that the cluster lists');
  await untilMorePoolReads(watch, device);
  expect(listGateways(device)).toEqual(OLD_GATEWAYS);
});

it('does not follow another cluster whose own Node is deleted, so that fewer routes differ', async () => {
  const { device, site, server } = await createSiteWithMembers('unchecked');
  await replaceNodes(server, TWO_NEW_NODES);
  const watch = await startWatch(site);
  await watch.untilLogged('"risk":"most-routes-redirected"');

  server.store.remove('node-162');

  await watch.untilLogged('has stale routes');
  await untilMorePoolReads(watch, device);
  expect(listGateways(device)).toEqual(OLD_GATEWAYS);
});

it('stops taking the routes back from another site with the same name', async () => {
  const { device, site } = await createSiteWithMembers('down');
  const rival = await createSite([device], ALL_NEW_NODES);
  const watch = await startWatch(site, '--interval=5s');
  await watch.untilMetric('ready 1');

  for (let round = 1; round <= 3; round++) {
    expect(await rival.site.run(['apply', '--confirm', 'site-b'])).toEndWith(0);
    await watch.untilMetric(`routes_written_total{bigip="bigip-1"} ${round * 3}`);
  }
  expect(await rival.site.run(['apply', '--confirm', 'site-b'])).toEndWith(0);

  await watch.untilLogged('"risk":"other-cluster"');
  expect(findGateway(device, 77)).toBe('10.1.10.163');
});

it('logs a withheld redirect once, although it polls one of the pools', async () => {
  const { device, site, server } = await createSiteWithMembers('up');
  await replaceNodes(server, ALL_NEW_NODES);
  const watch = await startWatch(site);
  await watch.untilLogged('"risk":"members-redirected"');

  await untilMorePoolReads(watch, device);

  expect(watch.listRecords('"risk":"members-redirected"')).toHaveLength(1);
});

it('follows new addresses at once if its routes lie beside those of CIS', async () => {
  const device = await startDevice();
  for (const [index, subnet] of SUBNETS.entries()) {
    const network = `10.244.${subnet}.0/24`;
    const name = `k8s-node-${151 + index}-${OLD_GATEWAYS[index]}`;
    device.put('net/route', { name, network, gw: OLD_GATEWAYS[index] });
    setMemberState(device, subnet, 'up');
  }
  const { site, server } = await createSite([device]);
  expect(await site.run(['apply', '--confirm', 'site-b'])).toEndWith(0);
  const watch = await startWatch(site);
  await watch.untilMetric('ready 1');

  server.store.update(readdressNode(152, 162, 61));
  server.store.update(readdressNode(153, 163, 77));

  const listHalfGateways = () =>
    device
      .list('net/route')
      .filter(({ network }) => String(network).endsWith('/25'))
      .map(({ gw }) => gw);
  await waitUntil('four new gateways', () => {
    return listHalfGateways().filter((gateway) => /\.16[23]$/.test(String(gateway))).length === 4;
  });
});

it('polls the pool of its own route domain, if another has a member with the same address', async () => {
  const { device, site, server } = await createSiteWithMembers('up');
  const members = [{ name: '10.244.77.5%2:80', address: '10.244.77.5%2', state: 'up' }];
  device.put('ltm/pool', { name: 'another-cluster', members });
  await replaceNodes(server, [leaseNode(151, 23), leaseNode(152, 61), leaseNode(163, 77)]);
  const watch = await startWatch(site, '--interval=1h');
  await watch.untilLogged('"risk":"members-redirected"');

  setMemberState(device, 77, 'down');

  await expectRouteWithin10s(watch, device, '10.1.10.163');
});

it('does not revert the route of another client while its API connection is silent', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  const openWatch = vi.spyOn(server.store, 'watch').mockReturnValueOnce(() => undefined);
  const watch = await startWatch(site);
  await watch.untilLogged(IN_SYNC);
  await waitUntil('the silent watch', () => openWatch.mock.calls.length > 0);

  server.store.update(readdressNode(153, 163, 77));
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const writeCount = listWriteRequests(device).length;

  watch.clock.advance(60_000);
  await watch.untilLogged('Listing the Nodes again');
  await waitUntil('a new watch', () => openWatch.mock.calls.length > 1);
  expect(listWriteRequests(device)).toHaveLength(writeCount);

  server.store.create(leaseNode(154, 88));
  await watch.until('the new route', () => findGateway(device, 88));
  expect(findGateway(device, 77)).toBe('10.1.10.163');
});

describe("another user's route that is in conflict", () => {
  async function startWithConflict() {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    deleteRoute(device, 61);
    const network = '10.244.61.0/24';
    device.put('net/route', { name: 'manual', partition: 'Common', network, gw: '10.1.10.9' });

    const watch = await startWatch(site, '--interval', '1h');
    await watch.untilLogged('created by another user');
    const countReads = () => device.requests.filter(({ path }) => path.includes('/net/arp')).length;
    const skipTimeOfEarlyPolls = () => {
      const dueAt = watch.clock.monotonicMs() + 12_000;
      return watch.until('the time of two early polls', () => watch.clock.monotonicMs() >= dueAt);
    };
    return { server, watch, countReads, skipTimeOfEarlyPolls };
  }

  it('causes no extra poll while nothing changes', async () => {
    const { countReads, skipTimeOfEarlyPolls } = await startWithConflict();
    const readCount = countReads();

    await skipTimeOfEarlyPolls();
    expect(countReads()).toBe(readCount);
  });

  it('causes only one extra poll per interval while its node keeps moving', async () => {
    const { server, watch, countReads, skipTimeOfEarlyPolls } = await startWithConflict();
    const moveNode = async (number: number) => {
      server.store.update(readdressNode(152, number, 61));
      await watch.untilLogged(`instead of 10.1.10.${number}`);
    };
    const readCountAtStart = countReads();
    await moveNode(171);
    await watch.until('the extra poll', () => countReads() > readCountAtStart);
    await skipTimeOfEarlyPolls();
    const readCount = countReads();

    await moveNode(172);
    await skipTimeOfEarlyPolls();
    expect(countReads()).toBe(readCount);
  });
});
