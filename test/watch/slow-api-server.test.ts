/** Tests which writes of `watch` wait for a slow API server, whose Nodes and DaemonSets show whether the leases in etcd are leftovers. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { nodeLease } from '../support/sites.ts';

const NODES = '/api/v1/nodes';
const DAEMON_SETS = '/apis/apps/v1/daemonsets';
const NODE_IP = '10.1.10.151';
const OLD_MAC = '5a:7d:2e:91:00:97';
const NEW_MAC = '5a:7d:2e:91:0c:99';
const WRITE = '"action":';
const LEFTOVERS = 'Not copying the leases in etcd';
const FLANNEL_ON_KUBERNETES = {
  metadata: { name: 'flannel', namespace: 'kube-system' },
  spec: { template: { spec: { containers: [{ name: 'flannel', args: ['--kube-subnet-mgr'] }] } } },
  status: { currentNumberScheduled: 1, numberReady: 1 },
};

const etcd = useEtcd();
const etcdClient = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const { startWatch } = useWatchedSites();

let api: ApiServer;
let setup: Awaited<ReturnType<typeof createSite>>;
let watch: Awaited<ReturnType<typeof startWatch>>;

beforeEach(async () => {
  await etcdClient.fill(buildFlannelKeys({ 23: 151 }));
  const annotations = buildFlannelAnnotations(NODE_IP, OLD_MAC);
  api = await startApiServer([nodeObject(151, { annotations })]);
  onTestFinished(() => api.stop());
  api.lists.set(DAEMON_SETS, []);
  setup = await createSite({ etcd, cis: false });
  expect(await setup.run('apply', '--yes')).toEndWith(0);
});

/** No request times out during a test, so only the limits of `watch` end a wait. */
async function start(): Promise<void> {
  const flags = ['--kubeconfig', api.kubeconfig('admin'), '--timeout=5m', '--interval=5s'];
  watch = await startWatch(setup.site, ...flags);
  watch.clock.skipTimersToo();
  await watch.untilLogged('Connected to etcd');
  await watch.untilLogged('Connected to bigip-1');
}

/** Delays the responses for a path until the returned function is called. */
function holdList(path: string): () => void {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  api.listDelays.set(path, promise);
  return release;
}

/** Keeps each timer from ending that is longer than a limit, so that a write that waits for one never happens. */
function stopTimersLongerThan(limitMs: number): void {
  const startTimer = watch.clock.startTimer.bind(watch.clock);
  vi.spyOn(watch.clock, 'startTimer').mockImplementation((delayMs, onTimeout) =>
    delayMs > limitMs ? () => undefined : startTimer(delayMs, onTimeout),
  );
}

const countDaemonSetLists = () =>
  api.requestedUrls.filter((url) => url.includes(DAEMON_SETS)).length;
const findArpEntry = (mac: string) =>
  setup.device.list('net/arp').find(({ macAddress }) => macAddress === mac);
const isNodeAnnotatedWith = (mac: string) => JSON.stringify(api.store.all()).includes(mac);
const writeNodeLease = (mac: string) =>
  etcdClient.put(formatLeaseKey(23), nodeLease(NODE_IP, mac), 3_600);

/** Each poll makes `watch` plan the BIG-IP's entries, so a write that nothing holds back is done after a few of them. */
async function untilPolledRepeatedly(): Promise<void> {
  const countPolls = () =>
    setup.device.requests.filter(({ path }) => path.endsWith('cm/device')).length;
  for (let round = 0; round < 4; round++) {
    const earlierCount = countPolls();
    await watch.until('a poll', () => countPolls() > earlierCount);
  }
}

/** The node has rebooted after a move to `--kube-subnet-mgr`, and an operator has given the BIG-IP the node's new MAC. */
function moveToKubernetes(): void {
  api.lists.set(DAEMON_SETS, [FLANNEL_ON_KUBERNETES]);
  const { metadata, ...node } = api.store.get('node-151');
  const annotations = buildFlannelAnnotations(NODE_IP, NEW_MAC);
  api.store.update({ ...node, metadata: { ...metadata, annotations } });
  setup.device.put('net/arp', { ...findArpEntry(OLD_MAC), macAddress: NEW_MAC });
}

it('waits one second at most for a hanging list of DaemonSets after a change in etcd, and annotates the Node afterwards', async () => {
  await start();
  await watch.untilLogged('Connected to kubernetes');
  const release = holdList(DAEMON_SETS);
  stopTimersLongerThan(1_000);

  for (const mac of ['5a:7d:2e:91:0c:01', '5a:7d:2e:91:0c:02', NEW_MAC]) {
    await writeNodeLease(mac);
    await watch.until('the ARP entry', () => findArpEntry(mac));
  }
  await etcdClient.remove(BIGIP_LEASE_KEY);
  await watch.untilLogged('"place":"etcd","action"');
  expect(isNodeAnnotatedWith(OLD_MAC)).toBe(true);

  release();
  await watch.until('the annotation', () => isNodeAnnotatedWith(NEW_MAC));
  // One list hung, and one more serves all the changes since. The first annotation may lead to a third.
  expect(countDaemonSetLists()).toBeLessThanOrEqual(3);
});

it('still takes the leases for leftovers while the next list of DaemonSets hangs', async () => {
  moveToKubernetes();
  await start();
  await watch.untilLogged(LEFTOVERS);
  holdList(DAEMON_SETS);

  await etcdClient.remove(BIGIP_LEASE_KEY);
  await watch.until('the next list', () => countDaemonSetLists() > 1);
  await untilPolledRepeatedly();
  expect(watch.listRecords(WRITE)).toEqual([]);
});

describe('after a list of DaemonSets has shown leftovers', () => {
  /** Makes each further list fail, and lets the lease of a former node expire, so that `watch` lists the DaemonSets again. */
  async function failNextList(status: number): Promise<void> {
    await etcdClient.put(formatLeaseKey(24), nodeLease('10.1.10.160', '5a:7d:2e:91:00:a0'), 3_600);
    moveToKubernetes();
    await start();
    await watch.untilLogged(LEFTOVERS);

    api.listFailures.set(DAEMON_SETS, status);
    await etcdClient.remove(formatLeaseKey(24));
    await watch.until('the next list', () => countDaemonSetLists() > 1);
    await untilPolledRepeatedly();
  }

  // Unlike the other server errors, 501 is not retried until the timeout.
  it.each([501, 403])('writes nothing if the next list fails with %i', async (status) => {
    await failNextList(status);
    expect(watch.listRecords(WRITE)).toEqual([]);
  });

  it('repeats a failed list after a minute, and follows its answer without another change in etcd', async () => {
    await failNextList(501);
    expect(findArpEntry(OLD_MAC)).toBeUndefined();

    api.lists.set(DAEMON_SETS, []);
    api.listFailures.clear();
    watch.clock.advance(60_000);
    await watch.until('the ARP entry', () => findArpEntry(OLD_MAC));
  });

  it.each([
    ['a new MAC', '5a:7d:2e:91:0c:01'],
    ['the same MAC', OLD_MAC],
  ])('stops waiting for a denied list once a node writes its lease with %s', async (_, mac) => {
    await failNextList(403);
    expect(findArpEntry(mac)).toBeUndefined();

    await writeNodeLease(mac);
    await watch.until('the ARP entry', () => findArpEntry(mac));
  });
});

it.each([
  ['Nodes', NODES],
  ['DaemonSets', DAEMON_SETS],
])('replaces nothing on a BIG-IP before its first list of %s', async (_, path) => {
  moveToKubernetes();
  const release = holdList(path);
  await start();
  await untilPolledRepeatedly();
  expect(findArpEntry(NEW_MAC)).toBeDefined();

  release();
  await watch.untilLogged(LEFTOVERS);
  expect(watch.listRecords(WRITE)).toEqual([]);
});

it("repairs a BIG-IP's entry once the first list of Nodes agrees with the leases", async () => {
  setup.device.put('net/arp', { ...findArpEntry(OLD_MAC), macAddress: NEW_MAC });
  const release = holdList(NODES);
  await start();

  release();
  await watch.until('the ARP entry', () => findArpEntry(OLD_MAC));
});
