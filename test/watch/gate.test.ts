import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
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

const IN_SYNC = 'In sync with the site file';
const OTHER_NODES = [leaseNode(151, 23), leaseNode(152, 61)];

async function startWatchInSync(nodes?: readonly NodeObject[], ...flags: string[]) {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device], nodes);
  const watch = await startWatch(site, ...flags);
  await watch.untilLogged(IN_SYNC);
  const untilGateway = (subnet: number, gateway: string) =>
    watch.until(`the route via ${gateway}`, () => findGateway(device, subnet) === gateway);
  const untilWithheld = (risk: string) => watch.untilLogged(`"risk":"${risk}"`);
  return { device, site, server, watch, untilGateway, untilWithheld };
}

/** Returns `node-153` with the address 10.1.10.N. */
function createNode153(addressNumber: number, uid: string): NodeObject {
  const node = leaseNode(addressNumber, 77);
  return { ...node, metadata: { ...node.metadata, name: 'node-153', uid } };
}

function markNotReady(node: NodeObject): NodeObject {
  const conditions = [{ type: 'Ready', status: 'Unknown' }];
  return { ...node, status: { ...(node['status'] as object), conditions } };
}

const listPoolReads = (device: BigIpSimulator) =>
  device.requests.map(({ path }) => path).filter((path) => path.includes('/ltm/pool'));

describe('after Kubernetes is restored from a snapshot', () => {
  it('withholds a redirect while a member is up, and writes it within 10 s after the member goes down', async () => {
    // With a long interval, no periodic read of all pools occurs among the reads that are checked.
    const { device, server, watch, untilGateway, untilWithheld } = await startWatchInSync(
      undefined,
      '--interval=1h',
    );
    setMemberState(device, 23, 'up');
    setMemberState(device, 77, 'up');

    await replaceNodes(server, [...OTHER_NODES, leaseNode(159, 77), leaseNode(154, 88)]);
    expect(await untilWithheld('members-redirected')).toMatchObject({
      level: 'warn',
      reason: expect.stringContaining('10.244.77.5 (from 10.1.10.153 to 10.1.10.159)'),
    });
    await untilGateway(88, '10.1.10.154');
    const readiness = await watch.fetchReadiness();
    expect([readiness.status, await readiness.text()]).toEqual([
      200,
      expect.stringContaining('Withholding routes'),
    ]);

    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 1');

    const earlierReads = listPoolReads(device).length;
    const untilNextPoolRead = () => {
      const count = listPoolReads(device).length;
      return watch.until('a read of a pool', () => listPoolReads(device).length > count);
    };
    await untilNextPoolRead();
    await untilNextPoolRead();
    expect(findGateway(device, 77)).toBe('10.1.10.153');
    expect(watch.listRecords('members-redirected')).toHaveLength(1);
    await waitUntil('the response', () =>
      device.requests.every(({ status }) => status !== 'reset'),
    );

    setMemberState(device, 77, 'down');
    const wentDownAt = watch.clock.monotonicMs();
    watch.clock.advance(4_000);
    await waitUntil('the redirect', () => findGateway(device, 77) === '10.1.10.159');
    expect(watch.clock.monotonicMs() - wentDownAt).toBeLessThan(10_000);
    expect(new Set(listPoolReads(device).slice(earlierReads))).toEqual(
      new Set(['/mgmt/tm/ltm/pool/~Common~pool-77/members']),
    );
    await watch.until('the end of the warning', async () => {
      return (await (await watch.fetchReadiness()).text()) === 'ok\n';
    });
    await watch.untilMetric('withheld_changes{bigip="bigip-1"} 0');
    await watch.untilMetric('routes_written_total{bigip="bigip-1"} 2');
  });

  it('does not trust the Ready status of a Node from the snapshot', async () => {
    const nodes = [...OTHER_NODES, leaseNode(153, 77), leaseNode(154, 88)];
    const { device, server, untilWithheld } = await startWatchInSync(nodes);
    setMemberState(device, 77, 'up');

    await replaceNodes(server, [...OTHER_NODES, leaseNode(153, 88), leaseNode(154, 77)]);

    await untilWithheld('members-redirected');
    expect(findGateway(device, 77)).toBe('10.1.10.153');
  });
});

it.each(['up', 'unchecked'] as const)(
  'writes nothing for another cluster that matches one stale route, with members that are %s',
  async (state) => {
    const nodes = [...OTHER_NODES, leaseNode(153, 77), leaseNode(154, 88)];
    const { device, server, watch, untilWithheld } = await startWatchInSync(nodes);
    for (const subnet of [23, 61, 77]) setMemberState(device, subnet, state);
    server.store.remove('node-154');
    await watch.untilLogged('has stale routes');
    const earlierWrites = listWriteRequests(device);

    const otherCluster = [leaseNode(161, 23), leaseNode(162, 61), leaseNode(163, 77)];
    await replaceNodes(server, [...otherCluster, leaseNode(154, 88), leaseNode(165, 99)]);

    expect(await untilWithheld('most-routes-redirected')).toMatchObject({
      level: 'error',
      fix: expect.stringContaining('--confirm'),
    });
    await watch.untilMetric('ready 0');
    await watch.stop();
    expect(listWriteRequests(device)).toEqual(earlierWrites);
  },
);

describe('if a Node gets a new address while a member is up', () => {
  const nodes = [...OTHER_NODES, createNode153(153, 'first')];

  it('follows a watch event at once', async () => {
    const { device, server, watch, untilGateway } = await startWatchInSync(nodes);
    setMemberState(device, 77, 'up');

    server.store.update(createNode153(159, 'first'));

    await untilGateway(77, '10.1.10.159');
    expect(watch.listRecords('Withholding')).toEqual([]);
  });

  it('follows the only Node of a cluster', async () => {
    const { device, server, untilGateway } = await startWatchInSync([createNode153(153, 'first')]);
    setMemberState(device, 77, 'up');

    server.store.update(createNode153(159, 'first'));

    await untilGateway(77, '10.1.10.159');
  });

  it('does not follow a new list of the Nodes', async () => {
    const { device, server, untilWithheld } = await startWatchInSync(nodes);
    setMemberState(device, 77, 'up');

    await replaceNodes(server, [...OTHER_NODES, createNode153(159, 'first')]);

    await untilWithheld('members-redirected');
    expect(findGateway(device, 77)).toBe('10.1.10.153');
  });

  it('does not follow a Node with another UID', async () => {
    const { device, server, untilWithheld } = await startWatchInSync(nodes);
    setMemberState(device, 77, 'up');

    server.store.update(createNode153(159, 'second'));

    await untilWithheld('members-redirected');
    expect(findGateway(device, 77)).toBe('10.1.10.153');
  });
});

describe('if a subnet moves to another Node while a member is up', () => {
  it('follows at once if both Nodes are Ready', async () => {
    const { device, server, watch, untilGateway } = await startWatchInSync();
    setMemberState(device, 77, 'up');

    server.store.update(leaseNode(153, 78));
    server.store.create(leaseNode(154, 77));

    await untilGateway(77, '10.1.10.154');
    expect(watch.listRecords('Withholding')).toEqual([]);
  });

  it('waits until the new Node is Ready', async () => {
    const { device, server, untilGateway, untilWithheld } = await startWatchInSync();
    setMemberState(device, 77, 'up');

    server.store.update(leaseNode(153, 78));
    server.store.create(markNotReady(leaseNode(154, 77)));
    await untilWithheld('members-redirected');
    expect(findGateway(device, 77)).toBe('10.1.10.153');

    server.store.update(leaseNode(154, 77));
    await untilGateway(77, '10.1.10.154');
  });
});

describe('if a wider route covers a subnet', () => {
  const addWiderRoute = (device: BigIpSimulator) =>
    device.put('net/route', { name: 'pods', network: '10.244.0.0/16', gw: '10.1.10.1' });

  it('routes the new and the formerly routed subnets that have no monitored member up', async () => {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    addWiderRoute(device);
    for (const subnet of [77, 81]) setMemberState(device, subnet, 'unchecked');
    setMemberState(device, 82, 'up');
    const watch = await startWatch(site);
    await watch.untilLogged(IN_SYNC);

    deleteRoute(device, 77);
    server.store.create(leaseNode(161, 81));
    server.store.create(leaseNode(162, 82));

    await watch.untilLogged('"risk":"wider-route-in-use"');
    await watch.until('two routes', () => findGateway(device, 77) && findGateway(device, 81));
    expect(findGateway(device, 82)).toBeUndefined();
  });

  it('does not take unmonitored members off that route because a new node got its own', async () => {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    addWiderRoute(device);
    for (const subnet of [80, 81]) setMemberState(device, subnet, 'unchecked');
    server.store.create(leaseNode(160, 80));
    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"wider-route-unmonitored"');

    server.store.create(leaseNode(161, 81));
    await watch.until('the route of the new node', () => findGateway(device, 81));
    server.store.create(leaseNode(162, 82));
    await watch.until('the next route', () => findGateway(device, 82));

    expect(findGateway(device, 80)).toBeUndefined();
  });

  it('routes a node that joined before watch started, if its neighbour has members and a route', async () => {
    const device = await startDevice();
    const { site, server } = await createRoutedSite([device]);
    addWiderRoute(device);
    for (const subnet of [77, 80]) setMemberState(device, subnet, 'unchecked');
    setMemberState(device, 82, 'up');
    server.store.create(leaseNode(160, 80));
    server.store.create(leaseNode(162, 82));

    const watch = await startWatch(site);

    await watch.until('the route', () => findGateway(device, 80));
    await watch.untilLogged('"risk":"wider-route-in-use"');
    expect(findGateway(device, 82)).toBeUndefined();
  });
});

it('withholds a redirect while the pools cannot be read, but creates a route that nothing covers', async () => {
  const { device, server, watch, untilGateway, untilWithheld } = await startWatchInSync();
  let arePoolsReadable = false;
  device.before(({ path }) => {
    if (!arePoolsReadable && path.includes('/ltm/pool')) device.fail({ path, answer: 'role' });
  });

  server.store.remove('node-153');
  server.store.create(leaseNode(159, 77));
  await untilWithheld('pools-unknown');
  server.store.create(leaseNode(154, 88));
  await untilGateway(88, '10.1.10.154');
  expect(findGateway(device, 77)).toBe('10.1.10.153');
  await watch.untilMetric('ready 1');

  arePoolsReadable = true;
  await untilGateway(77, '10.1.10.159');
});

it('creates the route of a new Node without reading the pools', async () => {
  const { device, server, untilGateway } = await startWatchInSync();
  const earlierReads = listPoolReads(device);

  server.store.create(leaseNode(154, 88));

  await untilGateway(88, '10.1.10.154');
  expect(listPoolReads(device)).toEqual(earlierReads);
});

it('does not override a routing protocol through which a member is up', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  device.put('net/route-domain', { name: '0', id: 0, routingProtocol: ['BGP'] });
  setMemberState(device, 88, 'up');
  const watch = await startWatch(site);
  await watch.untilLogged(IN_SYNC);

  server.store.create(leaseNode(154, 88));
  server.store.create(leaseNode(155, 99));
  const { reason } = await watch.untilLogged('"risk":"dynamic-route-overridden"');
  expect(reason).toContain('BGP');
  await watch.until('the route without members', () => findGateway(device, 99));
  expect(findGateway(device, 88)).toBeUndefined();

  // Such a hold may last for ever, so only the regular read of the pools ends it.
  setMemberState(device, 88, 'down');
  watch.clock.advance(60_000);
  await watch.until('the withheld route', () => findGateway(device, 88));
});

it('restores the route of a node that returns just after apply has deleted the route', async () => {
  const { device, site, server, watch, untilGateway } = await startWatchInSync();
  server.store.remove('node-153');
  await watch.untilLogged('has stale routes');
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  expect(findGateway(device, 77)).toBeUndefined();

  server.store.create(leaseNode(153, 77));

  await untilGateway(77, '10.1.10.153');
});

it('restores the route of a node that left and returned while the API server was unreachable', async () => {
  const { device, server, watch, untilGateway } = await startWatchInSync();
  await server.goOffline();
  await watch.untilLogged('Failed to read from kubernetes');
  server.store.remove('node-153');
  deleteRoute(device, 77);
  server.store.create(leaseNode(153, 77));

  await server.listen();

  await untilGateway(77, '10.1.10.153');
});

it('saves the changes of a watch that was killed before it could save them', async () => {
  const device = await startDevice();
  const { site, server } = await createRoutedSite([device]);
  server.store.create(leaseNode(154, 88));
  device.fail({ method: 'POST', path: '/net/route', answer: 'hang', afterwards: true });
  const killed = site.start(['watch']);
  await waitUntil('the route', () => findGateway(device, 88)).finally(() => {
    killed.child.kill('SIGKILL');
  });
  await killed.result;

  const successor = await startWatch(site);
  await successor.untilLogged('Saved the running configuration');
  await successor.stop();
  device.reboot();
  expect(findGateway(device, 88)).toBe('10.1.10.154');

  const nextWatch = await startWatch(site);
  await nextWatch.untilLogged(IN_SYNC);
  await nextWatch.stop();
  expect(nextWatch.listRecords('Saved')).toEqual([]);
});
