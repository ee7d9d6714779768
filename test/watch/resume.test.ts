import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { CniName } from '../../src/core/model/kube-node.ts';
import { KubernetesClient } from '../../src/providers/kubernetes/client.ts';
import { watchNodes } from '../../src/providers/kubernetes/watch-nodes.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { createNodesTestClient } from '../support/kubernetes/client.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { startProxy, type TcpProxy } from '../support/network/proxy.ts';
import { waitUntil } from '../support/wait.ts';

const IDLE_TIMEOUT_MS = 35_000;

let api: ApiServer;
let proxy: TcpProxy;
let controller: AbortController;
let clock: FakeClock;

beforeEach(async () => {
  clock = new FakeClock();
  api = await startApiServer([nodeObject(1)]);
  api.lists.set('/apis/crd.projectcalico.org/v1/blockaffinities', []);
  api.lists.set('/apis/cilium.io/v2/ciliumnodes', []);
  proxy = await startProxy(api.url);
  controller = new AbortController();
});

afterEach(async () => {
  controller.abort();
  await Promise.all([proxy.stop(), api.stop()]);
});

/** Watches the Nodes through the proxy, and records the events, the delays and the successful requests. */
function startWatch(cni: CniName = 'flannel') {
  const server = `https://${proxy.host}`;
  const { kubeconfig, timeout } = createNodesTestClient(api.kubeconfig('admin'), { server });
  const client = new KubernetesClient(kubeconfig, timeout, clock, cni);
  const send = vi.spyOn(client.requests, 'send');
  const findQueriesWith = (parameter: string) =>
    send.mock.calls
      .filter((_, index) => send.mock.settledResults[index]?.type === 'fulfilled')
      .map(([{ path }]) => new URL(path, server).searchParams)
      .filter((query) => query.has(parameter));

  const events: string[] = [];
  const delays: number[] = [];
  clock.sleep = async (delayMs) => void delays.push(delayMs);
  void (async () => {
    for await (const { kind } of watchNodes(client, controller.signal)) events.push(kind);
  })();

  return {
    events,
    delays,
    countLists: () => findQueriesWith('limit').length,
    listWatchedVersions: () =>
      findQueriesWith('watch').map((query) => query.get('resourceVersion')),
    untilWatchCount: (count: number) =>
      waitUntil(`${count} watches`, () => findQueriesWith('watch').length >= count),
  };
}

async function closeIdleConnections(): Promise<void> {
  await clock.advance(IDLE_TIMEOUT_MS);
  proxy.cut();
}

it.each([
  ['flannel', 1],
  ['calico', 2],
  ['cilium', 2],
] as const)('resumes the watches for %s that a proxy closes', async (cni, collections) => {
  const watch = startWatch(cni);
  for (const round of [1, 2, 3, 4]) {
    await watch.untilWatchCount(round * collections);
    await closeIdleConnections();
  }
  api.store.create(nodeObject(2));
  await watch.untilWatchCount(5 * collections);
  await waitUntil('the new Node', () => watch.events.includes('changed'));

  expect(watch.events).toEqual(['all', 'changed']);
  expect(watch.countLists()).toBe(collections);
  expect(watch.delays).toEqual([]);
});

it('resumes from the resource version of the last event', async () => {
  const watch = startWatch();
  await watch.untilWatchCount(1);
  const listedVersion = String(api.store.revision);
  api.store.create(nodeObject(2));
  await waitUntil('the new Node', () => watch.events.includes('changed'));
  await closeIdleConnections();
  await watch.untilWatchCount(2);

  expect(watch.listWatchedVersions()).toEqual([listedVersion, String(api.store.revision)]);
});

it('lists again without a failure if the resource version has expired', async () => {
  const watch = startWatch();
  await watch.untilWatchCount(1);
  await closeIdleConnections();
  api.store.create(nodeObject(2));
  api.store.compact();
  await watch.untilWatchCount(3);

  expect(watch.events).toEqual(['all', 'all']);
  expect(watch.delays).toEqual([500]);
});

it('reports an outage behind the proxy, and lists again afterwards', async () => {
  const watch = startWatch();
  await watch.untilWatchCount(1);
  await api.goOffline();
  await waitUntil('the outage', () => watch.events.includes('lost'));
  await api.listen();

  await expect.poll(() => watch.events.at(-1)).toBe('all');
});

it('does not keep Node events in memory while the custom resources are idle', async () => {
  const { kubeconfig, timeout } = createNodesTestClient(api.kubeconfig('admin'));
  const events = watchNodes(
    new KubernetesClient(kubeconfig, timeout, clock, 'calico'),
    controller.signal,
  );
  await events.next();

  const references: WeakRef<object>[] = [];
  for (let nodeNumber = 2; nodeNumber < 22; nodeNumber++) {
    api.store.create(nodeObject(nodeNumber));
    references.push(new WeakRef((await events.next()).value as object));
  }
  setFlagsFromString('--expose-gc');
  const countRetainedEvents = () => {
    runInNewContext('gc()');
    return references.filter((reference) => reference.deref()).length;
  };

  await expect.poll(countRetainedEvents).toBeLessThan(5);
});
