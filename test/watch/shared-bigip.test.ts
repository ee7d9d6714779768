import { describe, expect, it, vi } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import {
  findGateway,
  setMemberState,
  useWatchedSites,
} from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const { createSite, startWatch } = useWatchedSites();

const SLICES_PATH = '/apis/discovery.k8s.io/v1/endpointslices';
const MACHINE = { address: '10.244.61.77' };

async function startWithMachines(members: Parameters<typeof putPool>[2]) {
  const device = await startDevice();
  device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
  putPool(device, '/Common/machines', members);
  putVirtualServer(device, '/Common/legacy', { pool: '/Common/machines' });
  const created = await createSite([device]);
  const { server } = created;
  server.lists.set(SLICES_PATH, [sliceOf('web', { '10.244.23.5': 'node-151' })]);

  return {
    device,
    server,
    ...(await startWithholding(device, created, 'foreign-members-diverted')),
  };
}

async function startWithholding(
  device: BigIpSimulator,
  { site, server }: Awaited<ReturnType<typeof createSite>>,
  risk: string,
) {
  const watch = await startWatch(site);
  await watch.untilLogged(`"risk":"${risk}"`);
  /** A node that joins makes `watch` decide about all subnets again. */
  const addNode = async (subnet: number) => {
    server.store.create(leaseNode(100 + subnet, subnet));
    await watch.until('the route of the new node', () => findGateway(device, subnet));
  };
  return { watch, addNode };
}

describe('the route to the subnet of an unmonitored virtual machine', () => {
  it('stays withheld if the pool has a member that is forced offline in another subnet', async () => {
    const offlineMachine = { address: '10.244.77.77', state: 'user-down' } as const;
    const { device, addNode } = await startWithMachines([MACHINE, offlineMachine]);

    await addNode(88);

    expect(findGateway(device, 23)).toBe('10.1.10.151');
    expect(findGateway(device, 61)).toBeUndefined();
  });

  it('is written soon after the machine has left its pool', async () => {
    const { device, watch } = await startWithMachines([MACHINE]);

    putPool(device, '/Common/machines', [{ address: '192.0.2.77' }]);

    expect(await watch.until('the route', () => findGateway(device, 61))).toBe('10.1.10.152');
  });

  it('is written soon after the member turns out to be a pod of this cluster', async () => {
    const { device, server, watch } = await startWithMachines([MACHINE]);

    server.lists.set(SLICES_PATH, [sliceOf('web', { [MACHINE.address]: 'node-152' })]);

    expect(await watch.until('the route', () => findGateway(device, 61))).toBe('10.1.10.152');
  });

  it('stays withheld while the EndpointSlices are unreadable, and is written once the machine has left', async () => {
    const { device, server, addNode } = await startWithMachines([MACHINE]);

    server.listFailures.set(SLICES_PATH, 403);
    await addNode(88);
    expect(findGateway(device, 61)).toBeUndefined();

    server.listFailures.clear();
    putPool(device, '/Common/machines', [{ address: '192.0.2.77' }]);
    await addNode(89);
    expect(findGateway(device, 61)).toBe('10.1.10.152');
  });
});

it('routes a joining node promptly while LTM policies hang and Services fail', async () => {
  const { device, server, watch, addNode } = await startWithMachines([MACHINE]);
  // No request times out, so the node would never get its route if `watch` waited for the policies.
  vi.spyOn(watch.clock, 'timeoutSignal').mockImplementation(() => new AbortController().signal);
  device.fail({ path: '/ltm/policy', answer: 'hang', times: 100 });
  server.listFailures.set('/api/v1/services', 500);

  await addNode(88);

  expect(findGateway(device, 61)).toBeUndefined();
});

describe('the route to members that are up without a known path', () => {
  it('stays withheld while the pools are unreadable, and is written once the members are down', async () => {
    const device = await startDevice();
    setMemberState(device, 61, 'up');
    const created = await createSite([device]);
    const { addNode } = await startWithholding(device, created, 'unknown-path-in-use');

    let arePoolsDenied = true;
    device.before(({ path }) => {
      if (arePoolsDenied && path.includes('/ltm/pool')) device.fail({ path, answer: 'role' });
    });
    await addNode(88);
    expect(findGateway(device, 61)).toBeUndefined();

    arePoolsDenied = false;
    setMemberState(device, 61, 'down');
    await addNode(89);
    expect(findGateway(device, 61)).toBe('10.1.10.152');
  });
});

it('stops without writing a route while a read of the pools hangs', async () => {
  const device = await startDevice();
  device.fail({ path: '/ltm/pool', answer: 'hang', times: 100 });
  let poolReadCount = 0;
  device.before(({ path }) => {
    if (path.includes('/ltm/pool')) poolReadCount++;
  });
  const watch = await startWatch((await createSite([device])).site);
  watch.clock.freeze();
  await watch.until('the reads for the metrics and for the routes', () => poolReadCount >= 2);

  await watch.stop();

  expect(device.list('net/route')).toEqual([]);
  expect(watch.listRecords('"level":"warn"')).toEqual([]);
});
